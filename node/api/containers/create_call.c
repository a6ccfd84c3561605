/* node/api/containers/create_call.c - The request POST /containers/create: what concerns this host, then the runtime. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/err.h"
#include "node/api/containers/change.h"
#include "node/api/containers/create.h"
#include "node/api/containers/standalone.h"
#include "node/api/http/server.h"
#include "node/control/plan/names.h"
#include "node/local/local.h"
#include "node/local/ports.h"
#include "runtime/spec/shared_mounts.h"

struct creation {
    char id[CONTAINER_ID_LEN_MAX + 1];
    char name[OBJECT_NAME_LEN_MAX + 1]; /* generated; "" = the client has given one */
    struct container_create msg;        /* until the image has been inspected */
};

static void on_created(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct creation *c = r->state;
    const struct local_record *record = local_record(r->api->cfg.local, c->id);

    if (record != NULL && ports_published_count(record) > 0 &&
        !local_is_external(r->api->cfg.local, record))
        (void)json_array_append_new(r->warnings,
                                    json_string("Published ports are discarded with network mode "
                                                "host or none, and on internal networks"));
    reply_result_json(r, err, message, MHD_HTTP_CREATED,
                      err < 0 ? NULL
                              : json_pack("{s:s,s:O}", "Id", c->id, "Warnings", r->warnings));
}

/* "container", "container:ro" */
static int take_volumes_from(struct runtime *rt, const struct str_list *names,
                             struct container_spec *spec, struct fault *err)
{
    for (size_t i = 0; i < names->count; i++) {
        const char *text = names->items[i];
        size_t len = strcspn(text, ":");
        const char *mode = text[len] == ':' ? text + len + 1 : "rw";
        const struct container_info *info;
        char name[CONTAINER_NAME_LEN_MAX + 1];
        int rc;

        (void)snprintf(name, sizeof(name), "%.*s", (int)MIN(len, sizeof(name) - 1), text);
        info = runtime_container_inspect(rt, name);
        if (info == NULL)
            return fault_set(err, ERR_NOT_FOUND, "No such container: %s", name);
        if (strcmp(mode, "ro") != 0 && strcmp(mode, "rw") != 0)
            return fault_set(err, ERR_INVALID,
                             "HostConfig.VolumesFrom: '%.64s': mode must be ro or rw", text);
        rc = container_mounts_from(info->spec, info->volumes, strcmp(mode, "ro") == 0, spec);
        if (rc < 0)
            return fault_set(err, rc, "out of memory");
    }
    return 0;
}

/* There is one OCI runtime; /info has its name. */
static int check_runtime(struct runtime *rt, const char *name, struct fault *err)
{
    const struct runtime_host *host = runtime_host(rt);
    const char *ours = host == NULL || host->oci_runtime == NULL ? "" : host->oci_runtime;
    size_t len = strcspn(ours, " ");

    if (str_is_empty(name) || (strlen(name) == len && strncmp(name, ours, len) == 0))
        return 0;
    return fault_set(err, ERR_INVALID, "unknown or invalid runtime name: %.64s; this host has %.*s",
                     name, (int)len, ours);
}

static int check_host(struct request *r, struct runtime *rt, const struct create_host *host,
                      struct container_spec *spec)
{
    int rc = check_runtime(rt, host->runtime, &r->err);

    if (rc == 0)
        rc = container_create_access(rt, host, &spec->access, &r->err);
    container_warn_of_limits(r, &spec->limits);
    return rc < 0 ? rc : take_volumes_from(rt, &host->volumes_from, spec, &r->err);
}

/* Other requests count too: the runtime gets their containers only after the record has been saved. */
static bool is_name_taken(const struct request *r, const char *name)
{
    LIST_EACH (it, &r->api->requests) {
        const struct request *other = CONTAINER_OF(it, struct request, link);
        const struct creation *c = other->state;

        if (other != r && other->route == r->route && c != NULL && strcmp(c->name, name) == 0)
            return true;
    }
    return runtime_container_inspect(r->api->cfg.runtime, name) != NULL;
}

static const char *choose_name(struct request *r)
{
    const char *given = request_query(r, "name");
    struct creation *c = r->state;
    unsigned attempt = 0;

    if (given != NULL && given[0] != '\0')
        return given;
    do
        name_make(&r->api->ids, attempt++, c->name);
    while (is_name_taken(r, c->name));
    return c->name;
}

static int build_spec(struct request *r, struct runtime *rt, const char *id,
                      struct container_create *msg, struct container_spec *spec)
{
    int rc = container_create_spec(msg, id, choose_name(r), spec, &r->err);

    if (rc < 0)
        return rc;
    rc = check_host(r, rt, &msg->host, spec);
    if (rc < 0)
        fields_deinit(&container_spec_type, spec);
    return rc;
}

/* On success on_created() follows. */
static int create(struct request *r, struct container_create *msg, const char *image_config)
{
    const struct creation *c = r->state;
    struct runtime *rt = r->api->cfg.runtime;
    struct local *local = r->api->cfg.local;
    struct local_record record = { 0 };
    struct container_spec spec = { 0 };
    int rc =
        local == NULL ? 0 : standalone_record(r->json, &msg->host, image_config, &record, &r->err);

    if (rc == 0)
        rc = build_spec(r, rt, c->id, msg, &spec);
    if (rc == 0 && local != NULL)
        local_container_create(local, &spec, &record, on_created, r);
    else if (rc == 0)
        runtime_container_create(rt, &spec, on_created, r);
    fields_deinit(&container_spec_type, &spec);
    fields_deinit(&local_record_type, &record);
    return rc;
}

/* The image has the ports that -P publishes. The runtime reports a missing one, after errors of the request. */
static void on_image(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    struct container_create msg = ((struct creation *)r->state)->msg; /* the answer may free `r` */
    int rc = request_is_over(r) ? ERR_CLOSED : create(r, &msg, err < 0 ? NULL : image->config);

    (void)message;
    fields_deinit(&container_create_type, &msg);
    if (rc < 0)
        on_created(r, rc, r->err.text);
}

void handle_container_create(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    struct creation *c = rt != NULL ? request_state(r, sizeof(*c)) : NULL;
    unsigned char random[CONTAINER_ID_LEN_MAX / 2];

    if (c == NULL || !request_parse(r, &container_create_type, &c->msg))
        return;
    randombytes_buf(random, sizeof(random));
    (void)sodium_bin2hex(c->id, sizeof(c->id), random, sizeof(random));
    request_hold(r);
    runtime_image_inspect(rt, c->msg.image, on_image, r);
}
