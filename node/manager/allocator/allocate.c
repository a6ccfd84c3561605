/* node/manager/allocator/allocate.c - Allocates subnets, VNIs and addresses, and keeps their leases
 * in step with the store. */
#include "node/manager/allocator/allocate.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/allocator/claims.h"
#include "node/manager/allocator/host_networks.h"
#include "node/manager/allocator/port.h"
#include "node/shared/object/host_access.h"
#include "node/shared/store/survey.h"
#include "overlaynet/address/ipam.h"

#define NO_SUBNET_CAUSES                                                                           \
    ": its pool is full, or another network still uses the subnet (even a removed network, if an " \
    "unfinished update may roll back to it)"

#define REBUILT_TASKS_MAX 8192 /* in one pass */

struct allocator {
    struct ipam *ipam; /* NULL: leadership has just begun */
    struct prng random;
    bool fresh;       /* the leases are those of the store, except ... */
    bool lacks_tasks; /* ... of the tasks from this one on: */
    struct id next_task;
};

int allocator_new(uint64_t seed, struct allocator **out)
{
    struct allocator *a = calloc(1, sizeof(*a));

    if (a == NULL)
        return -ENOMEM;
    prng_init(&a->random, seed);
    *out = a;
    return 0;
}

static void forget_leases(struct allocator *a)
{
    ipam_free(a->ipam);
    a->ipam = NULL;
    a->fresh = false;
}

void allocator_free(struct allocator *a)
{
    if (a == NULL)
        return;
    forget_leases(a);
    free(a);
}

void allocator_start(struct allocator *a)
{
    forget_leases(a);
}

void allocator_reset(struct allocator *a)
{
    a->fresh = false;
}

/* --- Text and addresses */

static int parse_cidr_addr(const char *text, struct ip_addr *out)
{
    const char *slash = strchr(text, '/');

    return ip_parse(slice_of(text, slash == NULL ? strlen(text) : (size_t)(slash - text)), out);
}

/* "10.0.1.2/24"; unchanged without an address. */
static int set_cidr(char **member, const struct ip_addr *addr, const struct ip_prefix *subnet)
{
    char text[IP_PREFIX_TEXT_MAX + 8], ip[IP_TEXT_MAX];

    if (ip_is_none(addr))
        return 0;
    (void)snprintf(text, sizeof(text), "%s/%u", ip_format(addr, ip), subnet->bits);
    return str_set(member, text);
}

/* --- Rebuilding */

static void read_range(const struct subnet_config *c, const struct ip_prefix *subnet,
                       struct ipam_network *out)
{
    /* Admission has checked it. */
    IGNORE(ipam_range_parse(c->ip_range, subnet,
                            subnet->addr.len == IP4_LEN ? &out->range4 : &out->range6, NULL));
}

static void to_ipam(const struct network *n, struct ipam_network *out)
{
    *out = (struct ipam_network){ .vni = n->vni };
    for (size_t i = 0; i < n->subnets.count; i++) {
        const struct subnet_config *c = &n->subnets.items[i];
        struct ip_prefix prefix;
        struct ip_addr gateway = { 0 };

        if (str_is_empty(c->subnet) || ip_prefix_parse(slice_of_str(c->subnet), &prefix) < 0)
            continue;
        if (!str_is_empty(c->gateway) && parse_cidr_addr(c->gateway, &gateway) < 0)
            continue;
        read_range(c, &prefix, out);
        if (prefix.addr.len == IP4_LEN) {
            out->subnet4 = prefix;
            out->gateway4 = gateway;
        } else {
            out->subnet6 = prefix;
            out->gateway6 = gateway;
        }
    }
}

/* Returns false without memory: the address would then be given out again. */
static bool reserve(struct ipam *ipam, const struct id *network, const struct id *owner,
                    const char *text)
{
    struct ipam_position position = ipam_position(ipam, id_slice(network));
    struct ip_addr addr;
    struct errmsg why;
    int rc;

    if (str_is_empty(text) || parse_cidr_addr(text, &addr) < 0)
        return true;
    rc = ipam_reserve(ipam, id_slice(network), id_slice(owner), &addr, &why);
    ipam_set_position(ipam, id_slice(network), position);
    return rc != -ENOMEM; /* after an old conflict in the store, new leases avoid the address */
}

static bool reserve_pair(struct ipam *ipam, const struct id *network, const struct id *owner,
                         const char *addr, const char *addr6)
{
    return reserve(ipam, network, owner, addr) && reserve(ipam, network, owner, addr6);
}

static bool holds_addresses(const struct task *t)
{
    return !task_state_is_terminal(t->status.state);
}

static int rebuild_leases(struct ipam *ipam, const struct store *s)
{
    struct store_iter it;

    STORE_EACH_STORED (&it, s, OBJECT_SERVICE, struct service, v)
        for (size_t i = 0; i < v->endpoint.virtual_ips.count; i++) {
            const struct virtual_ip *vip = &v->endpoint.virtual_ips.items[i];

            if (!reserve(ipam, &vip->network_id, &v->id, vip->addr))
                return -ENOMEM;
        }
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        for (size_t i = 0; i < n->gateways.count; i++) {
            const struct attachment_ref *g = &n->gateways.items[i];

            if (!reserve_pair(ipam, &g->network_id, &n->id, g->addr, g->addr6))
                return -ENOMEM;
        }
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        for (size_t i = 0; i < n->claims.count; i++) {
            const struct claim *c = &n->claims.items[i];

            if (!reserve_pair(ipam, &c->network_id, &c->id, c->addr, c->addr6))
                return -ENOMEM;
        }
    return 0;
}

/* Until it has come to the end nothing is allocated, so the tasks behind it only lose addresses. After an
 * error, the next call repeats the same tasks. */
static int rebuild_some_tasks(struct allocator *a, const struct store *s)
{
    struct store_iter it;
    const struct task *t = object_task(store_first_task_from(s, &a->next_task, &it));

    for (size_t count = 0; t != NULL && count < REBUILT_TASKS_MAX;
         count++, t = object_task(store_next(&it)))
        for (size_t i = 0; holds_addresses(t) && i < t->attachments.count; i++) {
            const struct attachment *at = &t->attachments.items[i];

            if (!reserve_pair(a->ipam, &at->network_id, &t->id, at->addr, at->addr6))
                return -ENOMEM;
        }
    a->lacks_tasks = t != NULL;
    if (t != NULL)
        a->next_task = t->id;
    return 0;
}

/* Another leader may have released any address lately: one that has just taken over starts somewhere
 * in the subnet. */
static struct ipam_position next_position(struct allocator *a, const struct id *network)
{
    if (a->ipam != NULL)
        return ipam_position(a->ipam, id_slice(network));
    return (struct ipam_position){ prng_u64(&a->random), prng_u64(&a->random) };
}

static int new_ipam(struct allocator *a, const struct cluster *cluster, struct ipam **out)
{
    struct ipam_config cfg = { .seed = prng_u64(&a->random) };

    if (cluster != NULL && cluster->address_pools.count > 0 &&
        ip_prefix_parse(slice_of_str(cluster->address_pools.items[0]), &cfg.pool4) < 0)
        cfg.pool4 = (struct ip_prefix){ 0 };
    if (cluster != NULL)
        cfg.subnet4_bits = (uint8_t)cluster->subnet_size;
    cfg.pool6 = ipam_ula((const uint8_t *)(cluster == NULL ? "shoal" : cluster->id.text));
    return ipam_new(&cfg, out);
}

static int reserve_auxiliary(struct ipam *ipam, const struct id *id, const struct network_spec *s)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && s->ipam != NULL && i < s->ipam->configs.count; i++)
        rc = ipam_reserve_auxiliary(ipam, id_slice(id), &s->ipam->configs.items[i].auxiliary);
    return rc;
}

static int restore_network(struct ipam *ipam, const struct network *n)
{
    struct ipam_network stored;
    struct errmsg why;
    int rc;

    if (n->vni == 0)
        return 0;
    to_ipam(n, &stored);
    rc = ipam_network_restore(ipam, id_slice(&n->id), &stored, &why);
    if (rc == 0)
        rc = reserve_auxiliary(ipam, &n->id, &n->spec);
    return rc == -ENOMEM ? rc : 0; /* conflicts in the store are old */
}

static int rebuild(struct allocator *a, const struct store *s)
{
    struct ipam *ipam;
    struct store_iter it;
    int rc = new_ipam(a, store_the_cluster(s), &ipam);

    if (rc < 0)
        return rc;
    STORE_EACH (&it, s, OBJECT_NETWORK, struct network, n)
        if (rc == 0)
            rc = restore_network(ipam, n);
    if (rc == 0)
        rc = rebuild_leases(ipam, s);
    if (rc < 0) {
        ipam_free(ipam);
        return rc;
    }
    STORE_EACH (&it, s, OBJECT_NETWORK, struct network, n)
        if (n->vni != 0)
            ipam_set_position(ipam, id_slice(&n->id), next_position(a, &n->id));
    ipam_free(a->ipam);
    a->ipam = ipam;
    a->fresh = a->lacks_tasks = true;
    a->next_task = (struct id){ "" };
    return 0;
}

bool allocator_begin(struct allocator *a, struct plan *p)
{
    if ((!a->fresh && rebuild(a, p->store) < 0) ||
        (a->lacks_tasks && rebuild_some_tasks(a, p->store) < 0)) {
        p->err = -ENOMEM;
        return false;
    }
    return !a->lacks_tasks;
}

/* --- Following the store. What this leader allocated is leased already. */

static void release_task(struct allocator *a, const struct task *t)
{
    for (size_t i = 0; i < t->attachments.count; i++)
        ipam_release(a->ipam, id_slice(&t->attachments.items[i].network_id), id_slice(&t->id));
}

const struct virtual_ip *service_find_vip(const struct service *s, const struct id *network)
{
    for (size_t i = 0; i < s->endpoint.virtual_ips.count; i++)
        if (id_equal(&s->endpoint.virtual_ips.items[i].network_id, network))
            return &s->endpoint.virtual_ips.items[i];
    return NULL;
}

static void on_service(struct allocator *a, const struct service *before,
                       const struct service *after)
{
    for (size_t i = 0; before != NULL && i < before->endpoint.virtual_ips.count; i++) {
        const struct id *network = &before->endpoint.virtual_ips.items[i].network_id;

        if (after == NULL || service_find_vip(after, network) == NULL)
            ipam_release(a->ipam, id_slice(network), id_slice(&before->id));
    }
}

static void on_node_removed(struct allocator *a, const struct node *n)
{
    for (size_t i = 0; i < n->gateways.count; i++)
        ipam_release(a->ipam, id_slice(&n->gateways.items[i].network_id), id_slice(&n->id));
    for (size_t i = 0; i < n->claims.count; i++)
        ipam_release(a->ipam, id_slice(&n->claims.items[i].network_id),
                     id_slice(&n->claims.items[i].id));
}

void allocator_changed(struct allocator *a, const struct store_changes *changes)
{
    for (size_t i = 0; a->fresh && i < changes->count; i++) {
        const struct store_change *c = &changes->items[i];
        const struct task *before = object_task(c->before), *after = object_task(c->after);

        if (c->kind == OBJECT_TASK && before != NULL && holds_addresses(before) &&
            (after == NULL || !holds_addresses(after)))
            release_task(a, before);
        else if (c->kind == OBJECT_SERVICE)
            on_service(a, object_service(c->before), object_service(c->after));
        else if (c->kind == OBJECT_NETWORK && c->after == NULL)
            ipam_network_remove(a->ipam, id_slice(&c->before->id));
        else if (c->kind == OBJECT_NODE && c->after == NULL)
            on_node_removed(a, object_node(c->before));
        else if (c->kind == OBJECT_CLUSTER && c->before == NULL)
            a->fresh = false; /* its address pools are known now */
    }
}

/* --- Networks */

static int set_subnet(struct network *n, const struct ip_prefix *subnet,
                      const struct ip_prefix *range, const struct ip_addr *gateway)
{
    char text[IP_PREFIX_TEXT_MAX], ip[IP_TEXT_MAX];
    struct subnet_config *c = LIST_ADD(&n->subnets);
    int rc;

    if (c == NULL)
        return -ENOMEM;
    rc = str_set(&c->subnet, ip_prefix_format(subnet, text));
    if (rc == 0 && !ip_is_none(&range->addr))
        rc = str_set(&c->ip_range, ip_prefix_format(range, text));
    if (rc == 0)
        rc = str_set(&c->gateway, ip_format(gateway, ip));
    return rc;
}

static struct ip_prefix subnet_avoiding(struct allocator *a, struct plan *p,
                                        const struct network *n, uint8_t address_bits)
{
    struct ip_prefix *hosts, found = { 0 };
    size_t count;

    if (host_networks_list(p->store, address_bits, &hosts, &count) < 0) {
        p->err = -ENOMEM;
        return found;
    }
    found = ipam_subnet_avoiding(a->ipam, n->spec.ingress, hosts, count);
    free(hosts);
    return found;
}

/* Chooses a subnet for network `n`. For a host with the address 10.0.1.5, it tries in turn:
 * - A subnet outside 10.0.0.0/16. The host's private network often has more subnets in that range,
 *   which its routing table does not show because they lie behind the default route.
 * - A subnet that avoids just the addresses and networks that the hosts have reported.
 * - Any free subnet, even if it overlaps them. `shoal doctor` reports overlaps. */
static struct ip_prefix choose_subnet(struct allocator *a, struct plan *p, const struct network *n)
{
    struct ip_prefix found = subnet_avoiding(a, p, n, 16);

    if (ip_is_none(&found.addr))
        found = subnet_avoiding(a, p, n, 32);
    return ip_is_none(&found.addr) && p->err == 0
               ? ipam_subnet_avoiding(a->ipam, n->spec.ingress, NULL, 0)
               : found;
}

static void allocate_network(struct allocator *a, struct plan *p, const struct id *id)
{
    struct network *n = plan_edit_network(p, id);
    struct ipam_network want = { 0 }, got;
    struct errmsg why;
    int rc;

    if (n == NULL)
        return;
    for (size_t i = 0; n->spec.ipam != NULL && i < n->spec.ipam->configs.count; i++) {
        const struct subnet_config *c = &n->spec.ipam->configs.items[i];
        struct ip_prefix prefix;

        if (str_is_empty(c->subnet) || ip_prefix_parse(slice_of_str(c->subnet), &prefix) < 0)
            continue;
        read_range(c, &prefix, &want);
        if (prefix.addr.len == IP4_LEN)
            want.subnet4 = prefix;
        else
            want.subnet6 = prefix;
        if (!str_is_empty(c->gateway) &&
            parse_cidr_addr(c->gateway,
                            prefix.addr.len == IP4_LEN ? &want.gateway4 : &want.gateway6) < 0)
            continue;
    }
    if (ip_is_none(&want.subnet4.addr))
        want.subnet4 = choose_subnet(a, p, n);
    if (ip_is_none(&want.subnet4.addr) && !ip_is_none(&want.subnet6.addr))
        return; /* IPAM would accept IPv6 alone, with which no task can start */
    rc = ipam_network_create(a->ipam, id_slice(id), &want, n->spec.enable_ipv6, &got, &why);
    if (rc == 0)
        rc = reserve_auxiliary(a->ipam, id, &n->spec);
    if (rc < 0)
        return; /* the tasks of the network report it: it has no subnet */
    n->vni = got.vni;
    rc = set_subnet(n, &got.subnet4, &got.range4, &got.gateway4);
    if (rc == 0 && !ip_is_none(&got.subnet6.addr))
        rc = set_subnet(n, &got.subnet6, &got.range6, &got.gateway6);
    if (rc < 0)
        p->err = rc;
}

static struct attachment_ref *find_gateway(const struct node *n, const struct id *network)
{
    for (size_t i = 0; i < n->gateways.count; i++)
        if (id_equal(&n->gateways.items[i].network_id, network))
            return &n->gateways.items[i];
    return NULL;
}

/* An address of each family that the network has; *out6 may be none. */
static int allocate_pair(struct allocator *a, const struct ipam_network *known,
                         const struct id *network, const struct id *owner, struct ip_addr *out4,
                         struct ip_addr *out6, struct errmsg *why)
{
    int rc = ipam_allocate(a->ipam, id_slice(network), id_slice(owner), IP4_LEN, out4, why);

    *out6 = (struct ip_addr){ 0 };
    if (rc == 0 && !ip_is_none(&known->subnet6.addr))
        rc = ipam_allocate(a->ipam, id_slice(network), id_slice(owner), IP6_LEN, out6, why);
    return rc;
}

static bool has_all_families(const struct attachment_ref *gateway, const struct ipam_network *known)
{
    return !str_is_empty(gateway->addr6) || ip_is_none(&known->subnet6.addr);
}

/* An interface on the network would take the host's neighbours from it. A node that has one keeps
 * it: its published ports are in use, and an upgrade must not close them. */
static bool can_have_gateway(struct plan *p, const struct node *node, const struct id *network)
{
    const struct network *n = plan_get_network(p, network);

    return n != NULL && host_overlap_find(node, n).kind != HOST_OVERLAP_ADDRESS;
}

/* Gives a node its addresses on an ingress network. A stored gateway may lack one of the families. */
static void allocate_gateway(struct allocator *a, struct plan *p, const struct node *node,
                             const struct id *network)
{
    const struct ipam_network *known = ipam_network_get(a->ipam, id_slice(network));
    struct attachment_ref *gateway = find_gateway(node, network);
    struct ip_addr addr, addr6;
    struct errmsg why;
    struct node *n;

    if (known == NULL ||
        (gateway != NULL ? has_all_families(gateway, known)
                         : !can_have_gateway(p, node, network)) ||
        allocate_pair(a, known, network, &node->id, &addr, &addr6, &why) < 0)
        return;
    n = plan_edit_node(p, &node->id);
    if (n == NULL)
        return;
    gateway = find_gateway(n, network);
    if (gateway == NULL) {
        gateway = LIST_ADD(&n->gateways);
        if (gateway == NULL || set_cidr(&gateway->addr, &addr, &known->subnet4) < 0) {
            p->err = -ENOMEM;
            return;
        }
        gateway->network_id = *network;
        gateway->generation = prng_u64(p->rng) | 1;
    }
    if (set_cidr(&gateway->addr6, &addr6, &known->subnet6) < 0)
        p->err = -ENOMEM;
}

/* Removes a node's addresses on networks that are gone; so are their leases. */
static void drop_gateways(struct plan *p, const struct node *node)
{
    struct node *n = NULL;

    for (size_t i = node->gateways.count; i-- > 0;) {
        if (plan_get_network(p, &node->gateways.items[i].network_id) != NULL)
            continue;
        if (n == NULL)
            n = plan_edit_node(p, &node->id);
        if (n == NULL)
            return;
        fields_deinit(&attachment_ref_type, &n->gateways.items[i]);
        n->gateways.count--;
        memmove(&n->gateways.items[i], &n->gateways.items[i + 1],
                (n->gateways.count - i) * sizeof(n->gateways.items[i]));
    }
}

void allocate_networks(struct allocator *a, struct plan *p)
{
    struct objects_view networks = plan_all(p, OBJECT_NETWORK), nodes = plan_all(p, OBJECT_NODE);

    for (size_t i = 0; i < nodes.count; i++)
        drop_gateways(p, object_node(nodes.items[i]));
    for (size_t i = 0; i < networks.count; i++) {
        const struct network *n = object_network(networks.items[i]);
        bool ingress = n->spec.ingress;
        struct id id = n->id;

        if (n->vni == 0)
            allocate_network(a, p, &id);
        for (size_t j = 0; ingress && j < nodes.count; j++)
            allocate_gateway(a, p, object_node(nodes.items[j]), &id);
    }
    for (size_t i = 0; i < nodes.count; i++)
        claims_reconcile(a->ipam, p, &nodes.items[i]->id);
}

/* --- Services */

static const struct network *ingress_network(struct plan *p)
{
    struct objects_view networks = plan_all(p, OBJECT_NETWORK);

    for (size_t i = 0; i < networks.count; i++) {
        const struct network *n = object_network(networks.items[i]);

        if (n->spec.ingress && !n->pending_delete)
            return n;
    }
    return NULL;
}

/* One that is about to be removed takes no new tasks. */
static bool has_network(struct plan *p, const struct id *id)
{
    const struct network *n = plan_get_network(p, id);

    return n != NULL && !n->pending_delete;
}

size_t allocate_wishes(struct plan *p, const struct service *s, struct network_wish **out)
{
    const struct network_target_list *targets = service_networks(&s->spec);
    struct network_wish *wishes = arena_alloc(&p->arena, targets->count + 1, sizeof(*wishes));
    const struct network *ingress;
    size_t count = 0;

    if (wishes == NULL) {
        p->err = -ENOMEM;
        return 0;
    }
    ingress = service_uses_ingress(&s->spec) ? ingress_network(p) : NULL;
    if (ingress != NULL)
        wishes[count++] = (struct network_wish){ .network_id = ingress->id };
    for (size_t i = 0; i < targets->count; i++) {
        struct id id;

        if (id_parse(slice_of_str(targets->items[i].target), &id) == 0 && has_network(p, &id))
            wishes[count++] = (struct network_wish){ id, &targets->items[i].aliases };
    }
    *out = wishes;
    return count;
}

static bool allocate_vip(struct allocator *a, struct plan *p, struct service *s,
                         const struct id *network, struct errmsg *why)
{
    const struct ipam_network *known = ipam_network_get(a->ipam, id_slice(network));
    struct virtual_ip *vip;
    struct errmsg reason = { "the network has no subnet" NO_SUBNET_CAUSES };
    struct ip_addr addr;
    int rc = known == NULL ? ERR_EXHAUSTED
                           : ipam_allocate(a->ipam, id_slice(network), id_slice(&s->id), IP4_LEN,
                                           &addr, &reason);

    if (rc < 0) {
        (void)snprintf(why->text, sizeof(why->text), "no virtual IP: %.600s", reason.text);
        return false;
    }
    vip = LIST_ADD(&s->endpoint.virtual_ips);
    if (vip == NULL || set_cidr(&vip->addr, &addr, &known->subnet4) < 0) {
        p->err = -ENOMEM;
        return false;
    }
    vip->network_id = *network;
    return true;
}

static bool wishes_have(const struct network_wish *wishes, size_t count, const struct id *network)
{
    for (size_t i = 0; i < count; i++)
        if (id_equal(&wishes[i].network_id, network))
            return true;
    return false;
}

/* Virtual IPs of networks that the service has left, or of all with dnsrr. */
static void drop_vips(struct allocator *a, struct service *s, const struct network_wish *wishes,
                      size_t count)
{
    struct virtual_ip_list *vips = &s->endpoint.virtual_ips;
    size_t kept = 0;

    for (size_t i = 0; i < vips->count; i++) {
        if (wishes_have(wishes, count, &vips->items[i].network_id)) {
            struct virtual_ip keep = vips->items[i];

            vips->items[kept++] = keep;
            continue;
        }
        ipam_release(a->ipam, id_slice(&vips->items[i].network_id), id_slice(&s->id));
        fields_deinit(&virtual_ip_type, &vips->items[i]);
    }
    vips->count = kept;
}

bool service_ports_follow_spec(const struct service *s)
{
    size_t ports = s->spec.endpoint == NULL ? 0 : s->spec.endpoint->ports.count;

    if (s->endpoint.ports.count != ports)
        return false;
    for (size_t i = 0; i < ports; i++) {
        const struct port *wanted = &s->spec.endpoint->ports.items[i];
        const struct port *given = &s->endpoint.ports.items[i];

        if (wanted->target_port != given->target_port || wanted->protocol != given->protocol ||
            wanted->publish_mode != given->publish_mode ||
            strcmp(host_access_port_address(&s->spec.task, wanted), str_or_empty(given->address)) !=
                0 ||
            (wanted->published_port != 0 && wanted->published_port != given->published_port))
            return false;
    }
    return true;
}

static bool is_allocated(const struct service *s, const struct network_wish *wishes, size_t count)
{
    bool vip = s->endpoint.spec.mode == ENDPOINT_VIP;
    enum endpoint_mode mode = s->spec.endpoint == NULL ? ENDPOINT_VIP : s->spec.endpoint->mode;

    if (s->endpoint.spec.mode != mode || !service_ports_follow_spec(s))
        return false;
    for (size_t i = 0; i < s->endpoint.ports.count; i++)
        if (port_lacks_number(s, &s->endpoint.ports.items[i]))
            return false;
    if (s->endpoint.virtual_ips.count != (vip ? count : 0))
        return false;
    for (size_t i = 0; vip && i < count; i++)
        if (service_find_vip(s, &wishes[i].network_id) == NULL)
            return false;
    return true;
}

bool allocate_service(struct allocator *a, struct plan *p, const struct id *service_id,
                      struct errmsg *why)
{
    const struct service *seen = plan_get_service(p, service_id);
    struct network_wish *wishes = NULL;
    struct service *s;
    size_t count;
    bool ok;

    if (seen == NULL)
        return false;
    count = allocate_wishes(p, seen, &wishes);
    if (is_allocated(seen, wishes, count))
        return true;
    s = plan_edit_service(p, service_id);
    if (s == NULL)
        return false;
    fields_deinit(&endpoint_spec_type, &s->endpoint.spec);
    if (s->spec.endpoint != NULL &&
        fields_copy(&endpoint_spec_type, s->spec.endpoint, &s->endpoint.spec) < 0)
        p->err = -ENOMEM;
    ok = allocate_ports(p, s, why);
    if (s->endpoint.spec.mode != ENDPOINT_VIP)
        count = 0;
    drop_vips(a, s, wishes, count);
    for (size_t i = 0; i < count; i++)
        if (service_find_vip(s, &wishes[i].network_id) == NULL &&
            !allocate_vip(a, p, s, &wishes[i].network_id, why))
            ok = false;
    return ok;
}

/* --- Tasks */

static int attach(struct allocator *a, struct plan *p, struct task *t,
                  const struct network_wish *wish, struct errmsg *why)
{
    const struct ipam_network *known = ipam_network_get(a->ipam, id_slice(&wish->network_id));
    struct attachment *at;
    struct ip_addr addr, addr6;
    int rc;

    if (known == NULL) {
        (void)snprintf(why->text, sizeof(why->text), "network %s has no subnet" NO_SUBNET_CAUSES,
                       wish->network_id.text);
        return ERR_EXHAUSTED;
    }
    rc = allocate_pair(a, known, &wish->network_id, &t->id, &addr, &addr6, why);
    if (rc < 0)
        return rc;
    at = LIST_ADD(&t->attachments);
    if (at == NULL)
        return -ENOMEM;
    at->network_id = wish->network_id;
    at->generation = prng_u64(p->rng) | 1;
    rc = set_cidr(&at->addr, &addr, &known->subnet4);
    if (rc == 0)
        rc = set_cidr(&at->addr6, &addr6, &known->subnet6);
    for (size_t i = 0; rc == 0 && wish->aliases != NULL && i < wish->aliases->count; i++)
        rc = str_list_append(&at->aliases, wish->aliases->items[i]);
    return rc;
}

static void drop_attachments(struct allocator *a, struct task *t)
{
    release_task(a, t);
    for (size_t i = 0; i < t->attachments.count; i++)
        fields_deinit(&attachment_type, &t->attachments.items[i]);
    t->attachments.count = 0;
}

void allocate_task(struct allocator *a, struct plan *p, const struct id *task_id)
{
    const struct task *seen = plan_get_task(p, task_id);
    const struct service *s = seen == NULL ? NULL : plan_get_service(p, &seen->service_id);
    struct network_wish *wishes = NULL;
    struct service as_made; /* borrows */
    struct errmsg why = { "" };
    struct task *t;
    size_t count;
    int rc = 0;

    if (s == NULL || seen->status.state != TASK_NEW)
        return;
    as_made = *s;
    if (seen->spec_version < s->spec_version) /* a repair that keeps an earlier spec */
        as_made.spec.task.networks = seen->spec.networks;
    count = allocate_wishes(p, &as_made, &wishes);
    t = plan_edit_task(p, task_id);
    if (t == NULL)
        return;
    for (size_t i = 0; i < count && rc == 0; i++)
        rc = attach(a, p, t, &wishes[i], &why);
    if (rc == -ENOMEM) {
        p->err = rc;
        return;
    }
    if (rc < 0) {
        drop_attachments(a, t);
        if (str_set(&t->status.err, why.text) < 0 ||
            str_set(&t->status.message, "waiting for an address") < 0)
            p->err = -ENOMEM;
        return;
    }
    t->status.state = TASK_PENDING;
    t->status.timestamp = p->now.wall;
    if (str_set(&t->status.message, "pending task scheduling") < 0 ||
        str_set(&t->status.err, NULL) < 0)
        p->err = -ENOMEM;
}
