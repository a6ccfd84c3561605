/* The rules of a sandbox are its virtual IPs, as a plan for the kernel, and the routes back to
 * gateways, as text for nft. Those of the host lead its published ports to backends. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/services/services_impl.h"

/* Of everything that the worker applies: the rules, and what belongs to them. */
static uint64_t hash_of(const struct overlay_services *s, uint64_t rules, const void *more,
                        size_t more_len)
{
    return rules ^ (hash_bytes(&s->seed, slice_of(more, more_len)) << 1);
}

/* --- Rules of a sandbox ---------------------------------------------------------------------- */

static int collect_gateways(const struct rule_target *target, struct rules_op *op)
{
    const struct services_table *t = &target->services->table;
    size_t max = 0;

    for (size_t i = 0; i < target->network_count; i++) {
        const struct service_net *net = services_table_net(t, &target->networks[i]);

        max += net == NULL ? 0 : net->gateway_count;
    }
    op->gateways = calloc(max + 1, sizeof(*op->gateways));
    if (op->gateways == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < target->network_count; i++) {
        const struct service_net *net = services_table_net(t, &target->networks[i]);
        struct map_iter it = { 0 };

        while (net != NULL && net->gateway_count > 0 && map_next(&net->backends, &it)) {
            const struct backend *g = it.value;

            if (!g->gateway || ip_is_none(&g->ip4))
                continue;
            op->gateways[op->apply.gateway_count].ip4 = g->ip4;
            if (target->has_ip6[i])
                op->gateways[op->apply.gateway_count].ip6 = g->ip6;
            op->apply.gateway_count++;
        }
    }
    op->apply.gateways = op->gateways;
    return 0;
}

#define MARKS_BEGIN                                                                \
    "table inet " SERVICES_MARKS_TABLE "\ndelete table inet " SERVICES_MARKS_TABLE \
    "\ntable inet " SERVICES_MARKS_TABLE " {\n"

/* Ingress networks carry published ports only: no names, no virtual IPs. */
size_t services_named_networks(const struct rule_target *target, struct id *out)
{
    const struct id *isolated = NULL;
    size_t count = 0;

    for (size_t i = 0; i < target->network_count; i++)
        if (target->allow != NULL && id_equal(&target->allow->isolated, &target->networks[i]))
            isolated = &target->networks[i];
        else if (!services_is_ingress(target->services, &target->networks[i]))
            out[count++] = target->networks[i];
    /* It comes last, so that a name leads to an address that accepts the connection. */
    if (isolated != NULL)
        out[count++] = *isolated;
    return count;
}

/* Rules for ingress networks, which few sandboxes have and which seldom change: as text. */
static int write_text(const struct rule_target *target, struct buf *out, size_t *out_zones_len)
{
    const struct services_table *t = &target->services->table;
    struct ingress_interface interfaces[OVERLAY_ATTACHMENTS_MAX];
    size_t count = 0;
    int rc;

    for (size_t i = 0; i < target->network_count; i++) {
        if (!services_is_ingress(target->services, &target->networks[i]))
            continue;
        interfaces[count].network_id = target->networks[i];
        memcpy(interfaces[count++].ifname, target->ifnames[i], OVERLAY_IFNAME_MAX);
    }
    if (count == 0)
        return 0;
    rc = ingress_write_zones(interfaces, count, out);
    *out_zones_len = out->len;
    if (rc == 0)
        rc = buf_append_str(out, MARKS_BEGIN);
    if (rc == 0)
        rc = ingress_write_sandbox(t, interfaces, count, out);
    if (rc == 0)
        rc = buf_append_str(out, "}\n");
    if (rc == 0)
        rc = ingress_write_datagrams(t, interfaces, count, out);
    return rc == 0 ? buf_append_byte(out, '\0') : rc;
}

int services_write_sandbox(struct rule_target *target, struct rules_op *op)
{
    struct overlay_services *s = target->services;
    uint32_t salt = (uint32_t)hash_bytes(&s->seed, id_slice(&target->id));
    struct id named[OVERLAY_ATTACHMENTS_MAX];
    size_t count = services_named_networks(target, named);
    int rc =
        vip_plan_make(&s->table, &s->cfg.node_id, named, count, salt, &target->plan, &op->plan);

    if (rc == 0)
        rc = vip_leads_make(&s->table, named, count, &target->leads, &op->leads);
    if (rc == 0)
        rc = write_text(target, &op->rules, &op->apply.zones_len);
    if (rc == 0)
        rc = collect_gateways(target, op);
    if (rc < 0)
        return rc;
    if (op->rules.len > 0)
        op->text_hash = hash_of(s, hash_bytes(&s->seed, buf_slice(&op->rules)), op->gateways,
                                op->apply.gateway_count * sizeof(*op->gateways));
    op->hash =
        vip_plan_hash(&op->plan, &s->seed) ^ vip_leads_hash(&op->leads, &s->seed) ^ op->text_hash;
    overlay_sandbox_netns(s->cfg.overlay, &target->id, op->path);
    op->apply.netns_path = op->path;
    op->apply.plan = &op->plan;
    op->apply.plan_before = &target->plan;
    op->apply.leads = &op->leads;
    op->apply.text = &op->rules;
    op->apply.has_text =
        op->rules.len > 0 && (target->loaded == 0 || op->text_hash != target->loaded_text);
    op->apply.clears_text = op->text_hash == 0;
    op->apply.is_whole = target->loaded == 0 || op->plan.slots != target->plan.slots ||
                         (op->text_hash == 0 && target->loaded_text != 0);
    op->apply.sockets = &op->sockets;
    op->apply.interface_count = target->network_count;
    memcpy(op->apply.ifnames, target->ifnames, sizeof(target->ifnames));
    rc = services_write_entrance(target, op);
    return rc < 0 ? rc : services_write_allow(target, op);
}

/* --- Rules of the host ----------------------------------------------------------------------- */

bool services_is_ingress(const struct overlay_services *s, const struct id *network_id)
{
    const struct net *n = overlay_find_net(s->cfg.overlay, network_id);

    return n != NULL && n->spec.ingress;
}

static bool publishes(const struct service_group *g, uint8_t protocol, uint16_t port)
{
    for (size_t i = 0; i < g->port_count; i++)
        if (g->ports[i].protocol == protocol && g->ports[i].published_port == port)
            return true;
    return false;
}

const char *overlay_services_publisher(const struct overlay_services *s, uint8_t protocol,
                                       uint16_t port)
{
    struct map_iter nets = { 0 };

    while (map_next(&s->table.nets, &nets)) {
        const struct service_net *net = nets.value;
        struct map_iter it = { 0 };

        while (net->gateway_count > 0 && map_next(&net->groups, &it))
            if (publishes(it.value, protocol, port))
                return ((const struct service_group *)it.value)->names.texts[0];
    }
    return NULL;
}

/* Ports are open only where this host has an interface that leads to the backends. */
static const struct backend *find_gateway(const struct overlay_services *s,
                                          const struct service_net *net)
{
    struct map_iter it = { 0 };

    while (net->gateway_count > 0 && map_next(&net->backends, &it)) {
        const struct backend *b = it.value;

        if (b->gateway && id_equal(&b->node_id, &s->cfg.node_id))
            return b;
    }
    return NULL;
}

/* While the networks and the addresses of ports stay the same, only the contents of the maps change. */
static int write_contents(const struct rule_target *target, size_t network_count,
                          struct rules_op *op)
{
    const struct overlay_services *s = target->services;
    struct buf fixed;
    int rc;

    buf_init(&fixed, SERVICES_RULES_MAX);
    rc = buf_append(&fixed, op->networks, network_count * sizeof(struct id));
    if (rc == 0)
        rc = ingress_write_guards(&s->table, op->networks, network_count, INGRESS_FROM_OUTSIDE,
                                  &fixed);
    op->text_hash = hash_bytes(&s->seed, buf_slice(&fixed));
    buf_deinit(&fixed);
    if (rc < 0)
        return rc;
    if (target->loaded == 0 || op->text_hash != target->loaded_text || network_count == 0 ||
        nft_is_old())
        return 0;
    op->host.contents = &op->contents;
    nft_batch_begin(&op->contents, INGRESS_TABLE, SERVICES_RULES_MAX);
    ingress_write_contents(&s->table, &s->cfg.node_id, op->networks, network_count, &op->contents);
    return nft_batch_end(&op->contents);
}

int services_write_host(struct rule_target *target, struct rules_op *op)
{
    struct overlay_services *s = target->services;
    struct map_iter it = { 0 };
    struct id of_ip6[SERVICES_INGRESS_NETWORKS_MAX];
    size_t count = 0, count6 = 0;
    int rc;

    while (map_next(&s->table.nets, &it) && count < SERVICES_INGRESS_NETWORKS_MAX) {
        const struct service_net *net = it.value;
        const struct backend *gateway =
            services_is_ingress(s, &net->id) ? find_gateway(s, net) : NULL;

        if (gateway == NULL)
            continue;
        op->has_ip6[count] = !ip_is_none(&gateway->ip6);
        op->networks[count++] = net->id;
        if (!ip_is_none(&gateway->ip6))
            of_ip6[count6++] = net->id;
    }
    rc = ingress_write_host(&s->table, &s->cfg.node_id, op->networks, count,
                            nft_is_old() ? INGRESS_RULES : INGRESS_MAPS, &op->rules);
    if (rc == 0)
        rc = write_contents(target, count, op);
    if (rc == 0)
        rc = ingress_neighbours(&s->table, of_ip6, count6, &op->neighbours,
                                &op->host.neighbour_count);
    if (rc == 0)
        rc = ingress_targets(&s->table, op->networks, count, &op->port_targets,
                             &op->host.port_target_count);
    if (rc < 0)
        return rc;
    op->hash = hash_of(s, hash_bytes(&s->seed, buf_slice(&op->rules)), op->neighbours,
                       op->host.neighbour_count * sizeof(*op->neighbours));
    op->hash ^= hash_bytes(&s->seed, slice_of(op->port_targets, op->host.port_target_count *
                                                                    sizeof(*op->port_targets)));
    op->host.run_dir = s->cfg.overlay->run_dir;
    op->host.rules = &op->rules;
    op->host.networks = op->networks;
    op->host.has_ip6 = op->has_ip6;
    op->host.network_count = count;
    op->host.neighbours = op->neighbours;
    op->host.before = s->neighbours;
    op->host.before_count = s->neighbour_count;
    op->host.port_targets = op->port_targets;
    op->host.port_targets_before = s->port_targets;
    op->host.port_targets_before_count = s->port_target_count;
    return buf_append_byte(&op->rules, '\0');
}
