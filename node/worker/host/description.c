/* node/worker/host/description.c - Finds this machine's name, platform, resources and addresses. */
#include "node/worker/host/description.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <uv.h>

#include "base/err.h"
#include "base/previous/announce.h"
#include "base/version.h"
#include "node/shared/object/generic.h"
#include "node/shared/object/host_access.h"
#include "node/worker/host/daemon_options.h"
#include "node/worker/host/host_address.h"

static int64_t cpu_count(void)
{
#if UV_VERSION_HEX >= 0x012c00 /* 1.44 */
    return uv_available_parallelism();
#else
    return sysconf(_SC_NPROCESSORS_ONLN);
#endif
}

static int describe_addresses(const struct machine_addresses *a, struct node_description *out)
{
    char text[HOST_ADDRESS_LEN];
    int rc;

    host_address_with_port(a->advertise, a->listen, 0, text);
    rc = str_list_append(&out->link_addrs, text);
    host_address_with_port(a->advertise, a->gossip, GOSSIP_PORT, text);
    if (rc == 0)
        rc = str_set(&out->gossip_addr, text);
    host_address_with_port(a->data, "", a->data_port, text);
    if (rc == 0)
        rc = str_list_append(&out->data_addrs, text);
    return rc;
}

static int add_plugin(struct engine *engine, const char *type, const char *name)
{
    struct engine_plugin *p = LIST_ADD(&engine->plugins);

    return p == NULL || str_set(&p->type, type) < 0 ? -ENOMEM : str_set(&p->name, name);
}

int describe_engine(struct node_description *out)
{
    static const struct {
        const char *type, *name;
    } plugins[] = {
        { "Log", "json-file" }, { "Log", "none" }, { "Network", "overlay" }, { "Volume", "local" }
    };
    int rc = str_set(&out->engine.version, shoal_version);

    for (size_t i = 0; i < ARRAY_LEN(plugins) && rc == 0; i++)
        rc = add_plugin(&out->engine, plugins[i].type, plugins[i].name);
    for (size_t i = 0; previous_features[i] != NULL && rc == 0; i++)
        rc = add_plugin(&out->engine, PREVIOUS_FEATURE_TYPE, previous_features[i]);
    out->has_policies = PREVIOUS_EXPECTS;
    return rc;
}

int description_of_machine(const struct machine_addresses *a, struct node_description *out)
{
    struct utsname machine;
    int rc;

    *out = (struct node_description){ 0 };
    if (uname(&machine) < 0)
        return -errno;
    rc = str_set(&out->hostname, a->hostname != NULL ? a->hostname : machine.nodename);
    if (rc == 0)
        rc = str_set(&out->platform.architecture, machine.machine);
    if (rc == 0)
        rc = str_set(&out->platform.os, "linux");
    out->resources.nano_cpus = cpu_count() * INT64_C(1000000000);
    out->resources.memory_bytes = (int64_t)uv_get_total_memory();
    if (rc == 0 && a->generic != NULL)
        rc = generic_parse(a->generic, &out->resources.generic, &(struct errmsg){ "" });
    if (rc == 0)
        rc = describe_engine(out);
    if (rc == 0)
        rc = host_access_announce(a->allows_privileged, a->allowed_devices, out);
    if (rc == 0)
        rc = describe_addresses(a, out);
    if (rc < 0)
        fields_deinit(&node_description_type, out);
    return rc;
}
