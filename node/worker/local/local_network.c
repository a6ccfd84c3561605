/* node/worker/local/local_network.c - Creates, finds and removes this host's own networks. The overlay
 * gets one when its first container starts. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/worker/local/local_impl.h"
#include "overlaynet/address/egress_subnet.h"

#define HOST_ROUTES_MAX 4096

/* Shorter keys are too likely to be meant as names. */
#define ID_PREFIX_MIN 6

/* --- Reading */

const struct network_list *local_networks(const struct local *l)
{
    static const struct network_list none;

    return l == NULL ? &none : &l->networks;
}

const struct network *local_network_named(const struct local *l, const char *name)
{
    const struct network_list *all = local_networks(l);

    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i].spec.name, name) == 0)
            return &all->items[i];
    return NULL;
}

const struct network *local_network(const struct local *l, const char *key)
{
    const struct network_list *all = local_networks(l);
    const struct network *found = local_network_named(l, key);
    size_t len = strlen(key);

    for (size_t i = 0; i < all->count; i++) /* a whole id comes before a name */
        if (strcmp(all->items[i].id.text, key) == 0)
            return &all->items[i];
    if (found != NULL || len < ID_PREFIX_MIN)
        return found;
    for (size_t i = 0; i < all->count; i++) {
        if (strncmp(all->items[i].id.text, key, len) != 0)
            continue;
        if (found != NULL)
            return NULL;
        found = &all->items[i];
    }
    return found;
}

const struct network *local_endpoint_network(const struct local *l, const struct local_endpoint *e)
{
    if (!e->is_of_cluster)
        return local_network_named(l, e->network);
    return l->phase == LOCAL_CLOSING ? NULL : l->cfg.assigned_network(l->cfg.ctx, &e->network_id);
}

const char *local_network_user(const struct local *l, const struct network *n)
{
    struct map_iter it = { 0 };

    while (l != NULL && map_next(&l->containers, &it)) {
        const struct standalone *c = it.value;

        if ((c->record.is_connected || c->is_restarting) &&
            record_endpoint(&c->record, n->spec.name) != NULL)
            return c->record.id;
    }
    if (l == NULL)
        return NULL;
    LIST_EACH (link, &l->guests) {
        const struct local_record *r = &CONTAINER_OF(link, struct local_guest, link)->place.record;

        if (r->is_connected && record_endpoint(r, n->spec.name) != NULL)
            return r->id;
    }
    return NULL;
}

/* --- The overlay */

int local_open_networks(struct local *l, struct errmsg *why)
{
    int rc = 0;

    if (l->phase == LOCAL_CLOSING)
        return errmsg_set(why, ERR_CLOSED, "the daemon is stopping");
    if (l->overlay == NULL)
        rc = l->cfg.open_networks(l->cfg.ctx, &l->overlay, &l->services, why);
    return rc < 0 ? errmsg_prefix(why, rc, "cannot set up the networks of this host") : 0;
}

int local_network_set(struct local *l, const struct network *n, struct errmsg *why)
{
    const struct ipam_network *subnets = ipam_network_get(l->ipam, slice_of_str(n->spec.name));
    struct overlay_network network = { .id = n->id,
                                       .subnet4 = subnets->subnet4,
                                       .subnet6 = subnets->subnet6,
                                       .gateway4 = subnets->gateway4,
                                       .gateway6 = subnets->gateway6,
                                       .mtu = n->mtu,
                                       .internal = n->spec.internal,
                                       .local = true,
                                       .isolates = subnets_isolates(&n->spec) };
    int rc = local_open_networks(l, why);

    if (rc < 0)
        return rc;
    (void)snprintf(network.name, sizeof(network.name), "%s", n->spec.name);
    rc = overlay_network_set(l->overlay, &network);
    return rc < 0 ? errmsg_system(why, rc, "network %s", n->spec.name) : 0;
}

/* --- Changes */

static void forget(struct local *l, const struct network *n)
{
    size_t index = (size_t)(n - l->networks.items);
    struct network *slot = &l->networks.items[index];

    if (!str_is_empty(n->spec.name))
        ipam_network_remove(l->ipam, slice_of_str(n->spec.name));
    fields_deinit(&network_type, slot);
    memmove(slot, slot + 1, (--l->networks.count - index) * sizeof(*slot));
}

static int add(struct local *l, const struct network_spec *spec, struct id id, struct errmsg *why)
{
    struct ip_prefix routes[HOST_ROUTES_MAX];
    bool names_subnet = spec->ipam != NULL && spec->ipam->configs.count > 0;
    int route_count = overlay_host_routes(names_subnet ? OVERLAY_MAIN_TABLE : OVERLAY_ALL_TABLES,
                                          routes, ARRAY_LEN(routes)),
        rc;
    struct network *n;

    if (route_count < 0)
        return errmsg_system(why, route_count, "routes of this host");
    if (local_network_named(l, spec->name) != NULL)
        return errmsg_set(why, ERR_EXISTS, "network with name %s already exists", spec->name);
    if (l->networks.count == LOCAL_NETWORKS_MAX)
        return errmsg_set(why, ERR_FULL, "this host has %d networks already; remove some",
                          LOCAL_NETWORKS_MAX);
    if (spec->enable_ipv6 && !overlay_services_ip6())
        return errmsg_set(why, ERR_INVALID, "the kernel of this host has no IPv6; omit --ipv6");
    n = LIST_ADD(&l->networks);
    if (n == NULL)
        return -ENOMEM;
    n->id = id;
    n->created_at = clock_wall();
    rc = fields_copy(&network_spec_type, spec, &n->spec);
    if (rc == 0)
        rc = str_set(&n->spec.driver, "bridge");
    if (rc == 0)
        rc = subnets_admit(l->ipam, n, routes, (size_t)route_count, why);
    if (rc < 0)
        forget(l, n);
    return rc;
}

static bool hides_route(const struct local *l, const struct network *n)
{
    struct ip_prefix routes[HOST_ROUTES_MAX];
    int count = overlay_host_routes(OVERLAY_ALL_TABLES, routes, ARRAY_LEN(routes));
    const struct ipam_network *subnets = ipam_network_get(l->ipam, slice_of_str(n->spec.name));

    return count > 0 && egress_subnet_conflict(&subnets->subnet4, routes, (size_t)count) != NULL;
}

/* No user chose its subnet, so it makes way for a new route, such as that of dockerd's bridge. */
int local_default_network(struct local *l, struct errmsg *why)
{
    const struct network *n = local_network_named(l, LOCAL_DEFAULT_NETWORK);
    char name[] = LOCAL_DEFAULT_NETWORK;

    if (n != NULL && (local_network_user(l, n) != NULL || !hides_route(l, n)))
        return 0;
    if (n != NULL && l->overlay != NULL && overlay_network_remove(l->overlay, &n->id) < 0)
        return 0; /* its last container is still being disconnected */
    if (n != NULL)
        forget(l, n);
    return add(l, &(struct network_spec){ .name = name }, local_new_id(), why);
}

struct creation {
    struct local *local;
    struct id id;
    runtime_done done;
    void *owner;
};

static void on_saved(void *owner, int err, const char *message)
{
    struct creation *c = owner;
    const struct network *n = local_network(c->local, c->id.text);

    if (err < 0 && n != NULL && local_network_user(c->local, n) == NULL)
        forget(c->local, n);
    c->done(c->owner, err, message);
    free(c);
}

void local_network_create(struct local *l, const struct network_spec *spec, struct id *out_id,
                          runtime_done done, void *owner)
{
    struct creation *c = malloc(sizeof(*c));
    struct errmsg why = { "" };
    struct id id = local_new_id();
    /* First, so that the subnet of external connectivity is among the host's routes. */
    int rc = c == NULL ? -ENOMEM : local_open_networks(l, &why);

    if (rc == 0)
        rc = add(l, spec, id, &why);
    if (rc != 0) {
        free(c);
        done(owner, rc, why.text);
        return;
    }
    *c = (struct creation){ .local = l, .id = id, .done = done, .owner = owner };
    *out_id = id;
    local_save(l, on_saved, c);
}

int local_network_remove(struct local *l, const struct network *n, struct errmsg *why)
{
    const char *user = local_network_user(l, n);
    int rc;

    if (strcmp(n->spec.name, LOCAL_DEFAULT_NETWORK) == 0)
        return errmsg_set(why, ERR_FORBIDDEN, "%s is a pre-defined network and cannot be removed",
                          n->spec.name);
    if (user != NULL)
        return errmsg_set(why, ERR_FORBIDDEN,
                          "error while removing network: network %s has active endpoints; stop or "
                          "disconnect container %.12s",
                          n->spec.name, user);
    rc = local_network_set(l, n, why); /* an earlier run may have left it in the kernel */
    if (rc < 0)
        return rc;
    rc = overlay_network_remove(l->overlay, &n->id);
    if (rc < 0)
        return errmsg_system(why, rc, "network %s", n->spec.name);
    forget(l, n);
    local_changed(l);
    return 0;
}
