/* node/worker/local/local_admit.c - Checks the networks of a standalone container, so that a request is
 * refused before anything is created. An unknown network is ERR_INVALID in a creation:
 * clients take ERR_NOT_FOUND for a missing image, and pull it. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "node/worker/local/interface.h"
#include "node/worker/local/local_impl.h"
#include "node/worker/local/policy.h"
#include "runtime/spec/names.h"
#include "runtime/spec/spec.h"

static int check_aliases(const struct local_endpoint *e, struct errmsg *why)
{
    if (e->aliases.count > 0 && strcmp(e->network, LOCAL_DEFAULT_NETWORK) == 0)
        return errmsg_set(why, ERR_INVALID,
                          "network-scoped aliases are only supported for user-defined networks");
    for (size_t i = 0; i < e->aliases.count; i++)
        if (!names_is_word(e->aliases.items[i]))
            return errmsg_set(why, ERR_INVALID, "alias \"%s\": must be a host name",
                              e->aliases.items[i]);
    return 0;
}

/* On a worker the managers check it, when the container starts. */
static int use_cluster_network(const struct local *l, struct local_endpoint *e,
                               const struct network **out, struct errmsg *why)
{
    int rc = l->cfg.attachable_network(l->cfg.ctx, e->network, out, why);
    size_t len = 0;

    for (size_t i = 0; i < e->aliases.count; i++)
        len += strlen(e->aliases.items[i]);
    if (rc == 0 && len > CLAIM_ALIASES_LEN_MAX)
        return errmsg_set(
            why, ERR_INVALID,
            "aliases on a network of the cluster: must be at most %d characters together",
            CLAIM_ALIASES_LEN_MAX);
    e->is_of_cluster = true;
    if (*out != NULL)
        e->network_id = (*out)->id;
    return rc;
}

static void replace_endpoint(struct local_endpoint *old, struct local_endpoint *e)
{
    if (!interface_is_named(e))
        e->interface = old->interface;
    fields_deinit(&local_endpoint_type, old);
    *old = *e;
    *e = (struct local_endpoint){ 0 };
}

int local_admit_endpoint(const struct local *l, struct local_record *r, struct local_endpoint *e,
                         bool replaces, struct errmsg *why)
{
    const struct network *n = local_network(l, e->network);
    struct local_endpoint *old;
    int rc = 0;

    if (id_is_none(&r->sandbox_id))
        return errmsg_set(
            why, ERR_INVALID, "%s; create it again without network mode %s",
            strcmp(r->mode, "none") == 0
                ? "container cannot be connected to multiple networks with one of the "
                  "networks in private (none) mode"
                : "container sharing network namespace with another container or host "
                  "cannot be connected to any other network",
            r->mode);
    if (n == NULL && (strlen(e->network) > OBJECT_NAME_LEN_MAX || !names_is_word(e->network)))
        return errmsg_set(why, ERR_NOT_FOUND, "network %.100s not found", e->network);
    if (n == NULL)
        rc = use_cluster_network(l, e, &n, why);
    if (rc == 0 && n != NULL)
        rc = str_set(&e->network, n->spec.name);
    old = rc == 0 ? record_endpoint(r, e->network) : NULL;
    if (old != NULL && !(replaces && e->is_of_cluster))
        rc = errmsg_set(why, ERR_FORBIDDEN,
                        e->is_of_cluster
                            ? "container %.12s is already attached to network %s"
                            : "endpoint of container %.12s already exists in network %s",
                        r->id, e->network);
    if (rc == 0 && n != NULL && n->subnets.count > 0)
        rc = subnets_check(n, e, why);
    if (rc == 0)
        rc = check_aliases(e, why);
    if (rc == 0)
        rc = names_check_links(l, e, why);
    if (rc == 0)
        rc = interface_admit(r, n, e, why);
    if (rc == 0 && old != NULL && old->interface == LOCAL_UNNUMBERED) {
        record_remove_endpoint(r, old); /* it has no number to pass on */
        old = NULL;
    }
    if (rc == 0 && old != NULL)
        replace_endpoint(old, e);
    else if (rc == 0)
        rc = record_add_endpoint(r, e);
    return rc == ERR_FULL
               ? errmsg_set(why, ERR_INVALID, "networks of a container: must be at most %d",
                            LOCAL_ENDPOINTS_MAX)
               : rc;
}

static int admit_endpoints(const struct local *l, struct local_record *r, struct errmsg *why)
{
    struct local_record given = { .endpoints = r->endpoints };
    int rc = 0;

    r->endpoints = (struct local_endpoint_list){ 0 };
    for (int pass = 0; pass < 2; pass++) { /* those that name their interface choose first */
        for (size_t i = 0; rc == 0 && i < given.endpoints.count; i++) {
            struct local_endpoint *e = &given.endpoints.items[i];

            e->interface = 0;
            if (pass == 0 ? interface_is_named(e) : !str_is_empty(e->network))
                rc = local_admit_endpoint(l, r, e, /*replaces=*/false, why);
        }
    }
    fields_deinit(&local_record_type, &given);
    return rc == ERR_NOT_FOUND ? ERR_INVALID : rc;
}

/* The container asks our resolver, and that asks the name servers of the request. On the default
 * network, where Docker has no resolver, programs expect to find those in resolv.conf too. */
static int use_sandbox(const struct local *l, struct container_spec *spec, struct local_record *r,
                       struct errmsg *why)
{
    bool is_default = r->endpoints.count == 1 && record_endpoint(r, LOCAL_DEFAULT_NETWORK) != NULL;
    char path[OVERLAY_PATH_MAX];
    int rc;

    if (spec->dns_servers.count > OVERLAY_SERVERS_MAX)
        return errmsg_set(why, ERR_INVALID, "name servers: must be at most %d",
                          OVERLAY_SERVERS_MAX);
    for (size_t i = 0; i < spec->dns_servers.count; i++)
        if (subnets_addr(spec->dns_servers.items[i]).len == 0)
            return errmsg_set(why, ERR_INVALID, "name server %.64s: must be an IP address",
                              spec->dns_servers.items[i]);
    r->name_servers = spec->dns_servers;
    spec->dns_servers = (struct str_list){ 0 };
    r->sandbox_id = local_new_id();
    overlay_sandbox_netns(l->overlay, &r->sandbox_id, path);
    if (str_set(&spec->netns_path, path) < 0)
        return -ENOMEM;
    rc = str_list_append(&spec->dns_servers, OVERLAY_RESOLVER_ADDRESS);
    for (size_t i = 0; rc == 0 && is_default && i < r->name_servers.count; i++)
        rc = str_list_append(&spec->dns_servers, r->name_servers.items[i]);
    return rc;
}

/* Programs report under the name of the network stack that they share. */
static int share_hostname(struct container_spec *spec, const char *name)
{
    if (!str_is_empty(spec->hostname) || !str_is_empty(spec->access.uts_mode) ||
        !container_hostname_is_valid(name))
        return 0;
    return str_set(&spec->hostname, name);
}

static int use_host(struct container_spec *spec)
{
    char name[256] = "";
    int rc = str_set(&spec->netns_path, "host");

    return rc < 0 || gethostname(name, sizeof(name) - 1) < 0 ? rc : share_hostname(spec, name);
}

int local_share_network(const struct container_spec *other, struct container_spec *spec,
                        struct errmsg *why)
{
    char hostname[64];
    int rc;

    if (str_is_empty(other->netns_path))
        return errmsg_set(why, ERR_INVALID,
                          "container %s has no network to share; connect it to an internal network",
                          str_or(other->name, other->id));
    rc = str_set(&spec->netns_path, other->netns_path);
    if (rc == 0)
        rc = share_hostname(spec, spec_hostname(other, hostname));
    for (size_t i = 0; rc == 0 && i < other->dns_servers.count; i++)
        rc = str_list_append(&spec->dns_servers, other->dns_servers.items[i]);
    return rc;
}

static bool joins_later(const struct local *l, const struct container_spec *spec)
{
    const struct local_record *r = local_record(l, spec->id);

    return r != NULL && record_shared_container(r) != NULL && str_is_empty(spec->netns_path);
}

/* One that does not exist yet is looked up at the start. */
static int use_container(const struct local *l, struct container_spec *spec, struct local_record *r,
                         struct errmsg *why)
{
    const char *key = record_shared_container(r);
    const struct container_info *other = runtime_container_inspect(l->cfg.runtime, key);
    int rc;

    if (other == NULL && strcmp(key, str_or_empty(spec->name)) == 0)
        return errmsg_set(
            why, ERR_INVALID,
            "network mode: cannot join own network namespace; name another container");
    if (ports_published_count(r) > 0)
        return errmsg_set(why, ERR_INVALID, LOCAL_CONFLICT("port publishing"), key);
    if (spec->dns_servers.count > 0 || r->gateway_names.count > 0)
        return errmsg_set(why, ERR_INVALID, LOCAL_CONFLICT("dns or host-gateway"), key);
    if (other == NULL)
        return name_is_valid(key)
                   ? 0
                   : errmsg_set(why, ERR_INVALID, "network mode: No such container: %s", key);
    if (joins_later(l, other->spec))
        return errmsg_set(why, ERR_INVALID,
                          "container %s has not joined its network yet; start it first", key);
    rc = local_share_network(other->spec, spec, why);
    return rc < 0 ? rc : record_share_container(r, other->spec->id);
}

static int use_mode(struct local *l, struct container_spec *spec, struct local_record *r,
                    struct errmsg *why)
{
    int rc;

    if (strcmp(r->mode, "none") == 0)
        return 0;
    if (strcmp(r->mode, "host") == 0)
        return use_host(spec);
    if (record_shared_container(r) != NULL)
        return use_container(l, spec, r, why);
    rc = local_open_networks(l, why);
    return rc < 0 ? rc : use_sandbox(l, spec, r, why);
}

int local_admit_container(struct local *l, struct container_spec *spec, struct local_record *r,
                          struct errmsg *why)
{
    int rc = policy_check(r, &r->restart, why);

    if (r->ports.count > LOCAL_PORTS_MAX)
        return errmsg_set(why, ERR_INVALID, "ports: must be at most %d", LOCAL_PORTS_MAX);
    for (size_t i = 0; i < r->gateway_names.count; i++)
        if (!names_is_word(r->gateway_names.items[i]))
            return errmsg_set(why, ERR_INVALID, "extra host \"%.64s\": must be a host name",
                              r->gateway_names.items[i]);
    if (rc == 0)
        rc = str_set(&r->id, spec->id);
    if (rc == 0)
        rc = use_mode(l, spec, r, why);
    if (rc == 0)
        rc = admit_endpoints(l, r, why);
    return rc < 0 ? rc : fields_validate(&local_record_type, r, why); /* or no save would succeed */
}
