/* First a name is resolved to backends or a virtual IP, then the reply is written. */
#include "overlaynet/names/resolver_answer.h"

#include "base/text/parse.h"
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct choice {
    const struct services_table *table;
    const struct id *asker; /* its endpoint */
    const char *stack;      /* only its services and their backends count; NULL = all */
    struct prng *random;
    uint8_t family; /* IP4_LEN or IP6_LEN; 0 = a type that is no address */
    bool is_known;
    uint32_t ttl_s;
    const struct ip_addr *addrs[RESOLVER_ANSWERS_MAX];
    size_t count, seen; /* seen: also those that were not chosen */
};

/* Algorithm R (Vitter 1985): every backend is among the chosen with the same probability. */
static void add_address(struct choice *c, const struct ip_addr *addr)
{
    uint64_t at;

    if (c->family == 0 || addr->len != c->family)
        return;
    c->seen++;
    if (c->count < RESOLVER_ANSWERS_MAX) {
        c->addrs[c->count++] = addr;
        return;
    }
    at = prng_below(c->random, c->seen);
    if (at < RESOLVER_ANSWERS_MAX)
        c->addrs[at] = addr;
}

static void add(struct choice *c, const struct backend *b)
{
    add_address(c, c->family == IP6_LEN ? &b->ip6 : &b->ip4);
}

static void choose(struct choice *c, const struct backend *b)
{
    if (services_table_takes(c->table, b))
        add(c, b);
}

static void choose_starting(struct choice *c, const struct backend *b)
{
    if (services_table_starts(c->table, b))
        add(c, b);
}

static void choose_group(struct choice *c, const struct service_group *g)
{
    LIST_EACH (it, &g->backends)
        choose(c, CONTAINER_OF(it, struct backend, link));
}

/* The owner after `last`, or the first one; NULL = no more. One that has the name twice counts once. */
static const struct name_owner *next_owner(const struct choice *c, const struct name_entry *e,
                                           const struct name_owner *last)
{
    if (e == NULL)
        return NULL;
    for (struct list *it = last == NULL ? e->owners.next : last->link.next; it != &e->owners;
         it = it->next) {
        const struct name_owner *o = CONTAINER_OF(it, struct name_owner, link);
        const struct service_group *g = o->group != NULL ? o->group : o->backend->group;

        if ((last == NULL || o->group != last->group || o->backend != last->backend) &&
            (c->stack == NULL || strcmp(g->stack, c->stack) == 0))
            return o;
    }
    return NULL;
}

#define EACH_OWNER(o, c, e) \
    for (const struct name_owner *o = next_owner(c, e, NULL); o != NULL; o = next_owner(c, e, o))

static bool has_ready_backend(const struct choice *c, const struct service_group *g)
{
    LIST_EACH (it, &g->backends)
        if (services_table_takes(c->table, CONTAINER_OF(it, struct backend, link)))
            return true;
    return false;
}

static bool has_vip(const struct service_group *g)
{
    return g->mode == OVERLAY_VIP && !ip_is_none(&g->vip);
}

static bool has_prefix(struct slice name, const char *prefix)
{
    size_t len = strlen(prefix);

    if (name.len <= len)
        return false;
    for (size_t i = 0; i < len; i++)
        if ((name.ptr[i] | 0x20) != (prefix[i] | 0x20))
            return false;
    return true;
}

/* "3.web": the number, and what follows the dot. */
static bool read_slot(struct slice name, uint64_t *slot, struct slice *rest)
{
    size_t i = leading_digits(name, 18, slot);

    if (i == 0 || i + 1 >= name.len || name.ptr[i] != '.')
        return false;
    *rest = slice_of(name.ptr + i + 1, name.len - i - 1);
    return *slot != 0;
}

/* An alias is shared like a service's name, so it never leads to a backend that is not ready. */
static void choose_backends(struct choice *c, const struct name_entry *e)
{
    EACH_OWNER (o, c, e)
        choose(c, o->backend);
    if (c->count > 0)
        return;
    EACH_OWNER (o, c, e)
        if (o < o->backend->names.owners + o->backend->names.own_count)
            choose_starting(c, o->backend);
}

/* Returns whether to answer a query with the address of `asker`, the task that sent it. That is
 * done when a task looks up its own service, and the service has no ready backend. Without this
 * rule, a health check that connects to the service's name could never pass, so no task would
 * become ready.
 *
 * The exception is a service with primary and replica roles. Its name must lead to the primary, so
 * a task with the role `replica` does not get its own address. */
static bool means_asker(const struct choice *c, const struct name_entry *e,
                        const struct backend *asker)
{
    bool is_own = false;

    if (asker == NULL || asker->replica)
        return false;
    EACH_OWNER (o, c, e) {
        if (o->group != NULL ? has_ready_backend(c, o->group)
                             : services_table_takes(c->table, o->backend))
            return false;
        is_own = is_own || o->group == asker->group;
    }
    return is_own;
}

static void choose_fallbacks(struct choice *c, const struct service_group *g)
{
    LIST_EACH (it, &g->backends)
        if (services_table_falls_back(c->table, CONTAINER_OF(it, struct backend, link)))
            add(c, CONTAINER_OF(it, struct backend, link));
}

/* Tasks repeat the aliases of their service, so of the backends only standalone containers count.
 * With nothing ready the name still resolves, to a virtual IP that will lead somewhere later. */
static void choose_services(struct choice *c, const struct name_entry *e)
{
    const struct ip_addr *vip = NULL;
    size_t count = 0;

    EACH_OWNER (o, c, e) {
        if (o->group == NULL && o->backend->group->is_stated)
            continue;
        count++;
        if (o->group == NULL) {
            choose(c, o->backend);
        } else if (!has_vip(o->group)) {
            choose_group(c, o->group);
        } else {
            vip = vip != NULL ? vip : &o->group->vip;
            if (has_ready_backend(c, o->group))
                add_address(c, &o->group->vip);
        }
    }
    if (vip != NULL && c->count == 0)
        add_address(c, vip);
    if (vip != NULL && c->count > 0 && count == 1)
        c->ttl_s = RESOLVER_TTL_VIP_S;
    EACH_OWNER (o, c, e)
        if (c->count == 0 && o->group != NULL && !has_vip(o->group))
            choose_fallbacks(c, o->group);
}

static bool has_service(const struct choice *c, const struct name_entry *e)
{
    EACH_OWNER (o, c, e)
        if (o->group != NULL)
            return true;
    return false;
}

/* Owners of the name itself: services, or tasks by their names and aliases. */
static bool choose_owners(struct choice *c, const struct service_net *net, struct slice name)
{
    const struct name_entry *e = service_net_find(net, name);
    const struct backend *asker = map_get(&net->backends, id_slice(c->asker));

    if (means_asker(c, e, asker))
        add(c, asker);
    else if (has_service(c, e))
        choose_services(c, e);
    else
        choose_backends(c, e);
    return next_owner(c, e, NULL) != NULL;
}

static bool choose_tasks(struct choice *c, const struct service_net *net, struct slice name)
{
    const struct name_entry *e;
    const struct backend *asker;

    if (!has_prefix(name, "tasks."))
        return false;
    e = service_net_find(net, slice_of(name.ptr + 6, name.len - 6));
    asker = map_get(&net->backends, id_slice(c->asker));
    EACH_OWNER (o, c, e) {
        if (o->group == NULL)
            continue;
        choose_group(c, o->group);
        if (asker != NULL && asker->group == o->group)
            LIST_EACH (it, &o->group->backends)
                choose_starting(c, CONTAINER_OF(it, struct backend, link));
    }
    return has_service(c, e);
}

static bool choose_slot(struct choice *c, const struct service_net *net, struct slice name,
                        bool *is_ours)
{
    const struct backend *starting = NULL;
    const struct name_entry *e;
    bool found = false;
    struct slice rest;
    uint64_t slot;

    if (!read_slot(name, &slot, &rest))
        return false;
    e = service_net_find(net, rest);
    EACH_OWNER (o, c, e) {
        if (o->group == NULL)
            continue;
        *is_ours = true;
        LIST_EACH (it, &o->group->backends) {
            const struct backend *b = CONTAINER_OF(it, struct backend, link);

            if (b->slot != slot)
                continue;
            found = true;
            choose(c, b);
            if (starting == NULL && services_table_starts(c->table, b))
                starting = b;
        }
    }
    if (c->count == 0 && starting != NULL)
        add(c, starting);
    return found;
}

static void shuffle(struct choice *c)
{
    for (size_t i = c->count; i > 1; i--) {
        size_t k = (size_t)prng_below(c->random, i);
        const struct ip_addr *a = c->addrs[i - 1];

        c->addrs[i - 1] = c->addrs[k];
        c->addrs[k] = a;
    }
}

/* "web.shop" in network "shop": what is before the network's name. */
static bool cut_network(struct slice name, const struct service_net *net, struct slice *rest)
{
    size_t len = strlen(net->name);

    if (len == 0 || name.len < len + 2 || name.ptr[name.len - len - 1] != '.' ||
        strncasecmp((const char *)name.ptr + name.len - len, net->name, len) != 0)
        return false;
    *rest = slice_of(name.ptr, name.len - len - 1);
    return true;
}

static bool choose_in(struct choice *c, const struct service_net *net, struct slice name,
                      bool *is_ours)
{
    return choose_owners(c, net, name) || choose_tasks(c, net, name) ||
           choose_slot(c, net, name, is_ours);
}

static bool search_networks(struct choice *c, const struct resolver_view *view, struct slice name)
{
    bool is_ours = false;

    for (size_t i = 0; i < view->network_count; i++) {
        const struct service_net *net = services_table_net(view->table, &view->networks[i]);
        struct slice rest;

        if (net == NULL)
            continue;
        if (choose_in(c, net, name, &is_ours) ||
            (cut_network(name, net, &rest) && choose_in(c, net, rest, &is_ours)))
            c->is_known = true;
        if (c->count > 0)
            return true;
    }
    return is_ours || c->is_known;
}

/* NULL: the sandbox belongs to none. */
static const char *own_stack(const struct resolver_view *view)
{
    for (size_t i = 0; i < view->network_count; i++) {
        const struct service_net *net = services_table_net(view->table, &view->networks[i]);
        const struct backend *b =
            net == NULL ? NULL : map_get(&net->backends, id_slice(&view->endpoint_id));

        if (b != NULL && b->group->stack[0] != '\0')
            return b->group->stack;
    }
    return NULL;
}

/* As in Docker, a link comes before all other names, but only while its target exists. */
static bool follow_link(struct choice *c, const struct resolver_view *view, struct slice name)
{
    for (size_t i = 0; i < view->link_count; i++) {
        const struct overlay_link *l = &view->links[i];
        const struct resolver_view one = { .table = view->table,
                                           .networks = &l->network_id,
                                           .network_count = 1 };

        if (strlen(l->alias) == name.len &&
            strncasecmp(l->alias, (const char *)name.ptr, name.len) == 0 &&
            search_networks(c, &one, slice_of_str(l->name)))
            return true;
    }
    return false;
}

/* Fills `c`; false: no name of ours. */
static bool look_up(struct choice *c, const struct resolver_view *view, struct slice name)
{
    if (follow_link(c, view, name))
        return true;
    c->stack = own_stack(view);
    if (c->stack != NULL && search_networks(c, view, name))
        return true;
    c->stack = NULL;
    return search_networks(c, view, name);
}

/* --- Names of addresses ---------------------------------------------------------------------- */

/* A search: reverse lookups are as rare as new connections to servers that log names. */
static const struct names *find_address(const struct service_net *net, const struct ip_addr *addr)
{
    struct map_iter it = { 0 };

    while (map_next(&net->backends, &it)) {
        const struct backend *b = it.value;

        if (b->names.count > 0 && (ip_equal(&b->ip4, addr) || ip_equal(&b->ip6, addr)))
            return &b->names;
    }
    it = (struct map_iter){ 0 };
    while (map_next(&net->groups, &it)) {
        const struct service_group *g = it.value;

        if (g->names.count > 0 && ip_equal(&g->vip, addr))
            return &g->names;
    }
    return NULL;
}

static bool add_names(const struct resolver_view *view, const struct ip_addr *addr,
                      struct dns_reply *r)
{
    bool found = false;

    for (size_t i = 0; i < view->network_count && !ip_is_none(addr); i++) {
        const struct service_net *net = services_table_net(view->table, &view->networks[i]);
        const struct names *names = net == NULL ? NULL : find_address(net, addr);
        char full[DNS_NAME_TEXT_MAX + OVERLAY_NAME_MAX];

        if (names == NULL)
            continue;
        (void)snprintf(full, sizeof(full), "%s%s%s", names->texts[0],
                       net->name[0] == '\0' ? "" : ".", net->name);
        dns_reply_add_name(r, full, RESOLVER_TTL_TASK_S);
        found = true;
    }
    return found;
}

/* --- Replies --------------------------------------------------------------------------------- */

size_t resolver_udp_max(const struct dns_query *q)
{
    return q->udp_size < DNS_UDP_MAX ? q->udp_size : DNS_UDP_MAX;
}

size_t resolver_refuse(struct slice query, const struct dns_query *q, enum dns_rcode rcode,
                       uint8_t *out, size_t max)
{
    struct dns_reply r;

    dns_reply_start(&r, query, q, out, max);
    return dns_reply_finish(&r, rcode);
}

enum resolver_verdict resolver_answer(const struct resolver_view *view, struct slice query,
                                      struct prng *random, struct dns_query *q, uint8_t *out,
                                      size_t max, size_t *out_len)
{
    struct choice c = { .table = view->table,
                        .asker = &view->endpoint_id,
                        .random = random,
                        .ttl_s = RESOLVER_TTL_TASK_S };
    struct dns_reply r;

    if (dns_query_read(query, q) < 0)
        return RESOLVER_DROP;
    if (q->opcode != 0 || !q->has_question) {
        *out_len = resolver_refuse(query, q, q->opcode != 0 ? DNS_NOTIMP : DNS_FORMERR, out, max);
        return RESOLVER_REPLY;
    }
    if (q->type == DNS_TYPE_A || q->type == DNS_TYPE_ANY)
        c.family = IP4_LEN;
    else if (q->type == DNS_TYPE_AAAA)
        c.family = IP6_LEN;
    if (q->class != DNS_CLASS_IN || q->name[0] == '\0')
        return RESOLVER_FORWARD;
    dns_reply_start(&r, query, q, out, max);
    if (q->type == DNS_TYPE_PTR) {
        struct ip_addr addr = dns_reverse_address(slice_of_str(q->name));

        if (add_names(view, &addr, &r)) {
            *out_len = dns_reply_finish(&r, DNS_NOERROR);
            return RESOLVER_REPLY;
        }
    }
    if (!look_up(&c, view, slice_of_str(q->name)))
        return RESOLVER_FORWARD;
    shuffle(&c);
    for (size_t i = 0; i < c.count; i++)
        dns_reply_add(&r, c.addrs[i], c.ttl_s);
    *out_len = dns_reply_finish(&r, c.is_known ? DNS_NOERROR : DNS_NXDOMAIN);
    return RESOLVER_REPLY;
}
