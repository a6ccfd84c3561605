/* node/daemon/api/containers/access.c - Reads from a request to create a container which devices it gets
 * and whose namespaces it joins. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/daemon/api/containers/create.h"
#include "runtime/spec/access.h"
#include "runtime/spec/carry.h"

/* What makes a driver's device ids CDI names; NULL: unknown. */
static const char *cdi_prefix(const char *driver)
{
    if (str_is_empty(driver) || strcmp(driver, "nvidia") == 0)
        return "nvidia.com/gpu=";
    if (strcmp(driver, "amd") == 0)
        return "amd.com/gpu=";
    return strcmp(driver, "cdi") == 0 ? "" : NULL;
}

static int add_name(struct str_list *names, const char *prefix, const char *id)
{
    char name[256];

    (void)snprintf(name, sizeof(name), "%s%s", prefix, id);
    return str_list_append(names, name);
}

static int add_request(struct str_list *names, const struct create_devices *request,
                       struct errmsg *err)
{
    const char *prefix = cdi_prefix(request->driver);
    int rc = 0;

    if (prefix == NULL)
        return errmsg_set(err, ERR_INVALID,
                          "could not select device driver \"%s\": must be cdi, nvidia or amd",
                          request->driver);
    if (request->ids.count > 0 && request->count != 0)
        return errmsg_set(err, ERR_INVALID,
                          "cannot set both Count and DeviceIDs on device request");
    if (request->ids.count == 0 && request->count <= 0) /* Compose omits the count for all */
        return add_name(names, prefix, "all");
    for (size_t i = 0; rc == 0 && i < request->ids.count; i++)
        rc = add_name(names, prefix, request->ids.items[i]);
    for (int i = 0; rc == 0 && i < request->count; i++) {
        char index[16];

        (void)snprintf(index, sizeof(index), "%d", i);
        rc = add_name(names, prefix, index);
    }
    return rc;
}

/* A name can change, so the id is kept. */
static int resolve_joined(struct runtime *rt, char **mode, struct errmsg *err)
{
    const char *name = access_joined(*mode);
    const struct container_info *info;
    char text[sizeof(ACCESS_JOIN_PREFIX) + CONTAINER_ID_LEN_MAX];

    if (name == NULL)
        return 0;
    info = runtime_container_inspect(rt, name);
    if (info == NULL) /* not 404, at which clients pull the image */
        return errmsg_set(err, ERR_INVALID, "No such container: %s", name);
    (void)snprintf(text, sizeof(text), ACCESS_JOIN_PREFIX "%s", info->spec->id);
    return str_set(mode, text);
}

int container_create_access(struct runtime *rt, const struct create_host *host,
                            struct container_access *out, struct errmsg *err)
{
    int rc = CARRY(create_host, host, container_access, out, NULL);

    if (rc == 0)
        rc = resolve_joined(rt, &out->pid_mode, err);
    if (rc == 0)
        rc = resolve_joined(rt, &out->ipc_mode, err);
    for (size_t i = 0; rc == 0 && i < host->device_requests.count; i++)
        rc = add_request(&out->cdi_devices, &host->device_requests.items[i], err);
    return rc == -ENOMEM ? errmsg_set(err, rc, "out of memory") : rc;
}
