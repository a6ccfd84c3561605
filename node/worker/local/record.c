/* node/worker/local/record.c - Implements the stored records of this host's own networks and standalone
 * containers. */
#include "node/worker/local/record.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"

FIELDS_ENUM_DEFINE(local_policy, LOCAL_POLICY_ENUM);
FIELDS_DEFINE(local_restart, LOCAL_RESTART_FIELDS);
FIELDS_DEFINE(local_port, LOCAL_PORT_FIELDS);
FIELDS_DEFINE(local_addrs, LOCAL_ADDRS_FIELDS);
FIELDS_DEFINE(local_endpoint, LOCAL_ENDPOINT_FIELDS);
FIELDS_DEFINE(local_record, LOCAL_RECORD_FIELDS);
FIELDS_DEFINE(local_file, LOCAL_FILE_FIELDS);

const char *record_shared_container(const struct local_record *r)
{
    static const char prefix[] = "container:";

    return strncmp(r->mode, prefix, strlen(prefix)) == 0 ? r->mode + strlen(prefix) : NULL;
}

int record_share_container(struct local_record *r, const char *id)
{
    char mode[80];

    (void)snprintf(mode, sizeof(mode), "container:%s", id);
    return str_set(&r->mode, mode);
}

bool record_has_networks(const struct local_record *r)
{
    return strcmp(r->mode, "none") != 0 && strcmp(r->mode, "host") != 0 &&
           record_shared_container(r) == NULL;
}

struct local_endpoint *record_endpoint(const struct local_record *r, const char *network)
{
    for (size_t i = 0; i < r->endpoints.count; i++)
        if (strcmp(r->endpoints.items[i].network, network) == 0 ||
            strcmp(r->endpoints.items[i].network_id.text, network) == 0)
            return &r->endpoints.items[i];
    return NULL;
}

static bool has_interface(const struct local_record *r, uint32_t interface)
{
    for (size_t i = 0; i < r->endpoints.count; i++)
        if (r->endpoints.items[i].interface == interface)
            return true;
    return false;
}

int record_add_endpoint(struct local_record *r, struct local_endpoint *e)
{
    struct local_endpoint *added;

    if (r->endpoints.count == LOCAL_ENDPOINTS_MAX)
        return ERR_FULL;
    while (e->interface != LOCAL_UNNUMBERED && has_interface(r, e->interface))
        e->interface++;
    added = LIST_ADD(&r->endpoints);
    if (added == NULL)
        return -ENOMEM;
    *added = *e;
    *e = (struct local_endpoint){ 0 };
    return 0;
}

void record_remove_endpoint(struct local_record *r, struct local_endpoint *e)
{
    size_t after = --r->endpoints.count - (size_t)(e - r->endpoints.items);

    fields_deinit(&local_endpoint_type, e);
    memmove(e, e + 1, after * sizeof(*e));
}
