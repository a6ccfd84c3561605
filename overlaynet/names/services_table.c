/* A changed entry is a new object that replaces the old one, so that a rejected change has no effect.
 * Empty groups and networks are removed with their last content. */
#include "overlaynet/names/services_table.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text/scan.h"

#define NODES_MAX OVERLAY_PEERS_MAX

bool services_is_name(const char *name)
{
    size_t len = 0, label = 0;

    if (name == NULL)
        return false;
    for (; name[len] != '\0'; len++) {
        char c = ascii_lower(name[len]);

        if (len == SERVICES_NAME_MAX)
            return false;
        if (c == '.') {
            if (label == 0)
                return false;
            label = 0;
            continue;
        }
        if (!((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_') ||
            ++label > 63)
            return false;
    }
    return label > 0;
}

bool services_is_interface(const char *name)
{
    return strlen(name) < OVERLAY_IFNAME_MAX && services_is_name(name) &&
           ascii_lower(name[0]) >= 'a' && ascii_lower(name[0]) <= 'z';
}

/* --- Names ----------------------------------------------------------------------------------- */

static void names_free(struct names *n)
{
    for (size_t i = 0; n->texts != NULL && i < n->count; i++)
        free(n->texts[i]);
    free(n->texts);
    free(n->owners);
    *n = (struct names){ 0 };
}

static char *lower_copy(const char *text)
{
    size_t len = strlen(text);
    char *out = malloc(len + 1);

    if (out == NULL)
        return NULL;
    for (size_t i = 0; i <= len; i++)
        out[i] = ascii_lower(text[i]);
    return out;
}

/* Copies; an empty one of `own` is left out. They cannot be looked up yet. */
static int names_copy(struct names *n, const char *const *own, size_t own_count,
                      const char *const *aliases, size_t count)
{
    size_t max = own_count + count;

    if (count > OVERLAY_ALIASES_MAX)
        return ERR_INVALID;
    n->texts = calloc(max, sizeof(*n->texts));
    n->owners = calloc(max, sizeof(*n->owners));
    if (n->texts == NULL || n->owners == NULL)
        goto fail;
    for (size_t i = 0; i < max; i++) {
        const char *text = i < own_count ? own[i] : aliases[i - own_count];

        if (i < own_count && str_is_empty(text))
            continue;
        if (!services_is_name(text)) {
            names_free(n);
            return ERR_INVALID;
        }
        n->texts[n->count] = lower_copy(text);
        if (n->texts[n->count] == NULL)
            goto fail;
        list_init(&n->owners[n->count].link);
        n->count++;
        n->own_count += i < own_count;
    }
    return 0;
fail:
    names_free(n);
    return -ENOMEM;
}

static void names_hide(struct service_net *net, struct names *n)
{
    for (size_t i = 0; i < n->count; i++) {
        struct slice key = slice_of_str(n->texts[i]);
        struct name_entry *e = map_get(&net->names, key);

        if (!list_is_linked(&n->owners[i].link))
            continue;
        list_remove(&n->owners[i].link);
        if (--e->owner_count == 0)
            free(map_remove(&net->names, key));
    }
}

static int name_show(struct service_net *net, const char *text, struct name_owner *owner)
{
    struct name_entry *e = map_get(&net->names, slice_of_str(text));

    if (e == NULL) {
        int rc;

        e = calloc(1, sizeof(*e));
        if (e == NULL)
            return -ENOMEM;
        list_init(&e->owners);
        rc = map_set(&net->names, slice_of_str(text), e);
        if (rc < 0) {
            free(e);
            return rc;
        }
    }
    list_push_back(&e->owners, &owner->link);
    e->owner_count++;
    return 0;
}

static int names_show(struct service_net *net, struct names *n, struct service_group *group,
                      struct backend *backend)
{
    for (size_t i = 0; i < n->count; i++) {
        int rc;

        n->owners[i].group = group;
        n->owners[i].backend = backend;
        rc = name_show(net, n->texts[i], &n->owners[i]);
        if (rc < 0) {
            names_hide(net, n);
            return rc;
        }
    }
    return 0;
}

static bool names_equal(const struct names *a, const struct names *b)
{
    if (a->count != b->count || a->own_count != b->own_count)
        return false;
    for (size_t i = 0; i < a->count; i++)
        if (strcmp(a->texts[i], b->texts[i]) != 0)
            return false;
    return true;
}

const struct name_entry *service_net_find(const struct service_net *net, struct slice name)
{
    char text[SERVICES_NAME_MAX];

    if (name.len > sizeof(text))
        return NULL;
    for (size_t i = 0; i < name.len; i++)
        text[i] = ascii_lower((char)name.ptr[i]);
    return map_get(&net->names, slice_of(text, name.len));
}

/* --- Networks and groups --------------------------------------------------------------------- */

struct service_net *services_table_net(const struct services_table *t, const struct id *network_id)
{
    return map_get(&t->nets, id_slice(network_id));
}

void services_table_name(struct services_table *t, const struct id *network_id, const char *name)
{
    struct service_net *net = services_table_net(t, network_id);

    if (net != NULL)
        (void)snprintf(net->name, sizeof(net->name), "%s", name);
}

static int make_net(struct services_table *t, const struct id *id, struct service_net **out)
{
    struct service_net *net = services_table_net(t, id);
    int rc;

    if (net == NULL) {
        net = calloc(1, sizeof(*net));
        if (net == NULL)
            return -ENOMEM;
        net->id = *id;
        map_init(&net->groups, &t->seed, SERVICES_MAX);
        map_init(&net->backends, &t->seed, SERVICES_BACKENDS_MAX);
        map_init(&net->names, &t->seed, 4 * (size_t)SERVICES_BACKENDS_MAX);
        rc = map_set(&t->nets, id_slice(id), net);
        if (rc < 0) {
            free(net);
            return rc;
        }
    }
    *out = net;
    return 0;
}

static void drop_net_if_empty(struct services_table *t, struct service_net *net)
{
    if (net->groups.count > 0 || net->backends.count > 0)
        return;
    CHECK(net->names.count == 0);
    (void)map_remove(&t->nets, id_slice(&net->id)); /* `net` itself */
    map_deinit(&net->groups);
    map_deinit(&net->backends);
    map_deinit(&net->names);
    free(net);
}

/* Ids that are no service's, such as that of a gateway, are their own group. */
static int make_group(struct service_net *net, const struct id *service_id,
                      struct service_group **out)
{
    struct service_group *g = map_get(&net->groups, id_slice(service_id));
    int rc;

    if (g == NULL) {
        g = calloc(1, sizeof(*g));
        if (g == NULL)
            return -ENOMEM;
        g->net = net;
        g->service_id = *service_id;
        list_init(&g->backends);
        rc = map_set(&net->groups, id_slice(service_id), g);
        if (rc < 0) {
            free(g);
            return rc;
        }
    }
    *out = g;
    return 0;
}

static void unstate_group(struct service_group *g)
{
    names_hide(g->net, &g->names);
    names_free(&g->names);
    free(g->ports);
    g->ports = NULL;
    g->port_count = 0;
    g->vip = (struct ip_addr){ 0 };
    g->is_stated = false;
}

static void drop_group_if_empty(struct service_group *g)
{
    if (g->is_stated || !list_is_empty(&g->backends))
        return;
    (void)map_remove(&g->net->groups, id_slice(&g->service_id)); /* `g` itself */
    free(g);
}

/* --- Services -------------------------------------------------------------------------------- */

static int check_service(const struct overlay_service *s)
{
    if (id_is_none(&s->service_id) || id_is_none(&s->network_id) || str_is_empty(s->name) ||
        s->port_count > OVERLAY_PORTS_MAX)
        return ERR_INVALID;
    for (size_t i = 0; i < s->port_count; i++) {
        const struct overlay_published *p = &s->ports[i];

        if ((p->protocol != 6 && p->protocol != 17) || p->published_port == 0 ||
            p->target_port == 0 || (p->ifname[0] != '\0' && !services_is_interface(p->ifname)))
            return ERR_INVALID;
    }
    return 0;
}

static bool ports_equal(const struct service_group *g, const struct overlay_service *s)
{
    if (g->port_count != s->port_count)
        return false;
    for (size_t i = 0; i < g->port_count; i++)
        if (g->ports[i].protocol != s->ports[i].protocol ||
            g->ports[i].published_port != s->ports[i].published_port ||
            g->ports[i].target_port != s->ports[i].target_port ||
            g->ports[i].spares_loopback != s->ports[i].spares_loopback ||
            !ip_equal(&g->ports[i].addr, &s->ports[i].addr) ||
            strcmp(g->ports[i].ifname, s->ports[i].ifname) != 0)
            return false;
    return true;
}

static int set_group(struct service_group *g, const struct overlay_service *s)
{
    struct overlay_published *ports = NULL;
    struct names names = { 0 }, old = g->names;
    int rc = names_copy(&names, &s->name, 1, s->aliases, s->alias_count);

    if (rc < 0)
        return rc;
    if (g->is_stated && g->mode == s->mode && ip_equal(&g->vip, &s->vip) && ports_equal(g, s) &&
        g->prefers_local == s->prefers_local && names_equal(&g->names, &names) &&
        strcmp(g->stack, str_or_empty(s->stack)) == 0) {
        names_free(&names);
        return 0;
    }
    rc = -ENOMEM;
    ports = calloc(s->port_count + 1, sizeof(*ports));
    if (ports == NULL)
        goto fail;
    rc = names_show(g->net, &names, g, NULL);
    if (rc < 0)
        goto fail;
    names_hide(g->net, &old);
    names_free(&old);
    for (size_t i = 0; i < s->port_count; i++)
        ports[i] = s->ports[i];
    free(g->ports);
    g->ports = ports;
    g->port_count = s->port_count;
    g->names = names;
    (void)snprintf(g->stack, sizeof(g->stack), "%s", str_or_empty(s->stack));
    g->mode = s->mode;
    g->prefers_local = s->prefers_local;
    g->vip = s->vip;
    g->is_stated = true;
    return 1;
fail:
    free(ports);
    names_free(&names);
    return rc;
}

int services_table_set(struct services_table *t, const struct overlay_service *service)
{
    struct service_group *g;
    struct service_net *net;
    int rc = check_service(service);

    if (rc == 0)
        rc = make_net(t, &service->network_id, &net);
    if (rc < 0)
        return rc;
    rc = make_group(net, &service->service_id, &g);
    if (rc == 0) {
        rc = set_group(g, service);
        drop_group_if_empty(g);
    }
    drop_net_if_empty(t, net);
    return rc;
}

int services_table_remove(struct services_table *t, const struct id *network_id,
                          const struct id *service_id)
{
    struct service_net *net = services_table_net(t, network_id);
    struct service_group *g = net == NULL ? NULL : map_get(&net->groups, id_slice(service_id));

    if (g == NULL || !g->is_stated)
        return 0;
    unstate_group(g);
    drop_group_if_empty(g);
    drop_net_if_empty(t, net);
    return 1;
}

/* --- Backends -------------------------------------------------------------------------------- */

static bool is_ready_primary(const struct backend *b)
{
    return b->ready && b->primary;
}

static void free_backend(struct backend *b)
{
    struct service_group *g = b->group;

    names_hide(g->net, &b->names);
    names_free(&b->names);
    list_remove(&b->link);
    g->net->gateway_count -= b->gateway;
    g->ready_count -= b->ready;
    g->primary_count -= is_ready_primary(b);
    free(b);
    drop_group_if_empty(g);
}

static bool backend_equal(const struct backend *a, const struct backend *b)
{
    return a->group == b->group && id_equal(&a->node_id, &b->node_id) &&
           ip_equal(&a->ip4, &b->ip4) && ip_equal(&a->ip6, &b->ip6) && a->slot == b->slot &&
           a->ready == b->ready && a->starting == b->starting && a->gateway == b->gateway &&
           a->fallback == b->fallback && a->primary == b->primary && a->replica == b->replica &&
           memcmp(a->mac, b->mac, OVERLAY_MAC_LEN) == 0 && names_equal(&a->names, &b->names) &&
           a->target_count == b->target_count &&
           memcmp(a->targets, b->targets, a->target_count * sizeof(*a->targets)) == 0;
}

static int make_backend(struct service_net *net, const struct overlay_backend *in,
                        struct backend **out)
{
    const char *const own[] = { in->task_name, in->short_id, in->hostname };
    struct backend *b = calloc(1, sizeof(*b) + in->target_count * sizeof(*b->targets));
    int rc;

    if (b == NULL)
        return -ENOMEM;
    *b = (struct backend){ .endpoint_id = in->endpoint_id,
                           .node_id = in->node_id,
                           .ip4 = in->ip4,
                           .ip6 = in->ip6,
                           .slot = in->slot,
                           .ready = in->ready,
                           .starting = in->starting,
                           .fallback = in->fallback,
                           .gateway = in->gateway,
                           .primary = in->primary,
                           .replica = in->replica,
                           .target_count = in->target_count };
    for (size_t i = 0; i < in->target_count; i++)
        b->targets[i] = in->targets[i];
    list_init(&b->link);
    memcpy(b->mac, in->mac, OVERLAY_MAC_LEN);
    rc = names_copy(&b->names, own, ARRAY_LEN(own), in->aliases, in->alias_count);
    if (rc == 0)
        rc = make_group(net, id_is_none(&in->service_id) ? &in->endpoint_id : &in->service_id,
                        &b->group);
    if (rc < 0) {
        names_free(&b->names);
        free(b);
        return rc;
    }
    if (in->service_name.len > 0 && in->service_name.len < sizeof(b->group->service_name))
        (void)snprintf(b->group->service_name, sizeof(b->group->service_name), "%.*s",
                       (int)in->service_name.len, (const char *)in->service_name.ptr);
    list_push_back(&b->group->backends, &b->link);
    net->gateway_count += b->gateway;
    b->group->ready_count += b->ready;
    b->group->primary_count += is_ready_primary(b);
    *out = b;
    return 0;
}

static int set_backend(struct service_net *net, const struct overlay_backend *in)
{
    struct backend *old = map_get(&net->backends, id_slice(&in->endpoint_id)), *b;
    int rc = make_backend(net, in, &b);

    if (rc < 0)
        return rc;
    if (old != NULL && backend_equal(old, b)) {
        free_backend(b);
        return 0;
    }
    rc = names_show(net, &b->names, NULL, b);
    if (rc == 0)
        rc = map_set(&net->backends, id_slice(&b->endpoint_id), b);
    if (rc < 0) {
        free_backend(b);
        return rc;
    }
    if (old != NULL)
        free_backend(old);
    return 1;
}

int services_table_set_backend(struct services_table *t, const struct overlay_backend *backend)
{
    struct service_net *net;
    int rc;

    if (id_is_none(&backend->endpoint_id) || id_is_none(&backend->network_id) ||
        (ip_is_none(&backend->ip4) && ip_is_none(&backend->ip6)) ||
        (!ip_is_none(&backend->ip4) && backend->ip4.len != IP4_LEN) ||
        (!ip_is_none(&backend->ip6) && backend->ip6.len != IP6_LEN))
        return ERR_INVALID;
    rc = make_net(t, &backend->network_id, &net);
    if (rc < 0)
        return rc;
    rc = set_backend(net, backend);
    drop_net_if_empty(t, net);
    return rc;
}

int services_table_remove_backend(struct services_table *t, const struct id *network_id,
                                  const struct id *endpoint_id)
{
    struct service_net *net = services_table_net(t, network_id);
    struct backend *b = net == NULL ? NULL : map_remove(&net->backends, id_slice(endpoint_id));

    if (b == NULL)
        return 0;
    free_backend(b);
    drop_net_if_empty(t, net);
    return 1;
}

uint16_t backend_target(const struct backend *b, const struct overlay_published *port)
{
    for (size_t i = 0; i < b->target_count; i++)
        if (b->targets[i].protocol == port->protocol &&
            b->targets[i].published_port == port->published_port)
            return b->targets[i].target_port;
    return port->target_port;
}

static bool is_in_reach(const struct services_table *t, const struct backend *b)
{
    return !b->gateway &&
           (t->unreachable.count == 0 || map_get(&t->unreachable, id_slice(&b->node_id)) == NULL) &&
           (t->cut.count == 0 || map_get(&t->cut, id_slice(&b->node_id)) == NULL);
}

bool services_table_takes(const struct services_table *t, const struct backend *b)
{
    return b->ready && is_in_reach(t, b);
}

bool services_table_falls_back(const struct services_table *t, const struct backend *b)
{
    return b->fallback && b->group->ready_count == 0 && is_in_reach(t, b);
}

bool services_table_starts(const struct services_table *t, const struct backend *b)
{
    return b->starting && map_get(&t->unreachable, id_slice(&b->node_id)) == NULL;
}

bool backend_is_barred(const struct backend *b)
{
    return b->replica || b->group->primary_count > (is_ready_primary(b) ? 1u : 0u);
}

static bool is_suspect(const struct services_table *t, const struct backend *b)
{
    return t->suspect.count > 0 && map_get(&t->suspect, id_slice(&b->node_id)) != NULL;
}

bool services_table_prefers(const struct services_table *t, const struct backend *b)
{
    if (backend_is_barred(b))
        return false;
    if (services_table_falls_back(t, b))
        return true;
    if (!is_suspect(t, b))
        return services_table_takes(t, b);
    LIST_EACH (link, &b->group->backends) {
        const struct backend *other = CONTAINER_OF(link, struct backend, link);

        if (services_table_takes(t, other) && !is_suspect(t, other) && !backend_is_barred(other))
            return false;
    }
    return services_table_takes(t, b);
}

static int set_member(struct map *nodes, const struct id *node_id, bool is_member)
{
    int rc;

    if (!is_member)
        return map_remove(nodes, id_slice(node_id)) != NULL;
    if (map_get(nodes, id_slice(node_id)) != NULL)
        return 0;
    rc = map_set(nodes, id_slice(node_id), nodes);
    return rc < 0 ? rc : 1;
}

int services_table_reachable(struct services_table *t, const struct id *node_id, bool reachable)
{
    return set_member(&t->unreachable, node_id, !reachable);
}

int services_table_cut(struct services_table *t, const struct id *node_id, bool is_cut)
{
    return set_member(&t->cut, node_id, is_cut);
}

int services_table_suspect(struct services_table *t, const struct id *node_id, bool suspect)
{
    return set_member(&t->suspect, node_id, suspect);
}

/* --- Life ------------------------------------------------------------------------------------ */

void services_table_init(struct services_table *t, const struct hash_seed *seed)
{
    t->seed = *seed;
    map_init(&t->nets, seed, OVERLAY_NETWORKS_MAX);
    map_init(&t->unreachable, seed, NODES_MAX);
    map_init(&t->suspect, seed, NODES_MAX);
    map_init(&t->cut, seed, NODES_MAX);
}

void services_table_forget(struct services_table *t, struct service_net *net)
{
    struct map_iter it = { 0 };

    while (map_next(&net->backends, &it))
        free_backend(map_remove(&net->backends, it.key));
    it = (struct map_iter){ 0 };
    while (map_next(&net->groups, &it)) {
        struct service_group *g = it.value;

        unstate_group(g);
        drop_group_if_empty(g);
    }
    drop_net_if_empty(t, net);
}

void services_table_deinit(struct services_table *t)
{
    struct map_iter it = { 0 };

    while (map_next(&t->nets, &it))
        services_table_forget(t, it.value);
    map_deinit(&t->nets);
    map_deinit(&t->unreachable);
    map_deinit(&t->suspect);
    map_deinit(&t->cut);
}
