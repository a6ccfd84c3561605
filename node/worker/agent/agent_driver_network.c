/* node/worker/agent/agent_driver_network.c - Applies the assignment's rows about networks to this node's
 * overlay network. A row that cannot be applied is logged. It is tried again when it changes, and
 * the overlay reconciles the kernel by itself. */
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/work.h"
#include "node/shared/translate/translate.h"
#include "node/worker/agent/agent_driver_impl.h"
#include "overlaynet/names/services_table.h"

/* --- Texts to addresses. An absent text is "none". */

static int parse_addr(const char *text, struct ip_addr *out)
{
    *out = (struct ip_addr){ 0 };
    if (text == NULL || text[0] == '\0')
        return 0;
    return ip_parse(slice_of(text, strcspn(text, "/")), out);
}

/* "10.0.0.1:7947", "[fd00::1]:7947" or an address alone. */
static int parse_host_port(const char *text, struct ip_endpoint *out)
{
    struct endpoint_text e;

    *out = (struct ip_endpoint){ 0 };
    if (!endpoint_split(text, &e))
        return ERR_INVALID;
    out->port = e.port == NULL ? 0 : (uint16_t)leading_uint(e.port);
    return ip_parse(e.host, &out->addr);
}

/* --- Networks */

static int set_network(struct agent_driver *d, const struct network *n)
{
    struct overlay_network out = {
        .id = n->id,
        .vni = n->vni,
        .mtu = n->mtu,
        .encrypted = n->encrypted,
        .internal = n->spec.internal,
        .ingress = n->spec.ingress,
    };

    (void)snprintf(out.name, sizeof(out.name), "%s", n->spec.name);
    for (size_t i = 0; i < n->subnets.count; i++) {
        const struct subnet_config *c = &n->subnets.items[i];
        struct ip_prefix prefix;
        struct ip_addr gateway;
        int rc = ip_prefix_parse(slice_of_str(c->subnet), &prefix);

        if (rc == 0)
            rc = parse_addr(c->gateway, &gateway);
        if (rc < 0)
            return rc;
        if (prefix.addr.len == IP4_LEN) {
            out.subnet4 = prefix;
            out.gateway4 = gateway;
        } else {
            out.subnet6 = prefix;
            out.gateway6 = gateway;
        }
    }
    return overlay_network_set(d->cfg.overlay, &out);
}

/* --- Endpoints and the services behind them */

static int endpoint_addresses(const struct endpoint *e, struct ip_addr *ip4, struct ip_addr *ip6,
                              uint8_t mac[OVERLAY_MAC_LEN])
{
    int rc = parse_addr(e->addr, ip4);

    if (rc == 0)
        rc = parse_addr(e->addr6, ip6);
    if (rc == 0)
        overlay_mac(&e->network_id, ip_is_none(ip4) ? ip6 : ip4, e->generation, mac);
    return rc;
}

/* Earlier releases admitted any alias; one of those must not cost a service its other names and ports. */
static size_t valid_aliases(const struct str_list *all, const char *out[OVERLAY_ALIASES_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < all->count && count < OVERLAY_ALIASES_MAX; i++)
        if (services_is_name(all->items[i]))
            out[count++] = all->items[i];
    return count;
}

/* Of "SERVICE.SLOT.ID". A service's own row may go before its tasks do. */
static struct slice service_name_of(const struct endpoint *e)
{
    struct slice name = slice_of_str(str_or_empty(e->task_name));

    for (int dots = 0; name.len > 0 && dots < 2;)
        dots += name.ptr[--name.len] == '.';
    return name;
}

static int set_backend(struct agent_driver *d, const struct endpoint *e)
{
    const char *aliases[OVERLAY_ALIASES_MAX];
    struct overlay_target targets[OBJECT_LIST_MAX];
    char short_id[HOSTNAME_ID_LEN + 1] = "";
    struct overlay_backend b = {
        .network_id = e->network_id,
        .endpoint_id = e->id,
        .service_id = e->service_id,
        .node_id = e->node_id,
        .slot = e->slot,
        .service_name = service_name_of(e),
        .task_name = e->task_name,
        .short_id = short_id,
        .hostname = services_is_name(e->hostname) ? e->hostname : NULL,
        .aliases = aliases,
        .alias_count = valid_aliases(&e->aliases, aliases),
        .targets = targets,
        .target_count = MIN(e->targets.count, ARRAY_LEN(targets)),
        .ready = e->ready || e->replica_ready,
        .starting = e->starting && !e->replica_ready,
        .fallback = e->fallback,
        .primary = e->primary,
        .replica = e->replica,
        .gateway = e->gateway,
    };
    int rc = endpoint_addresses(e, &b.ip4, &b.ip6, b.mac);

    for (size_t i = 0; i < b.target_count; i++) {
        const struct port_target *t = &e->targets.items[i];

        targets[i] =
            (struct overlay_target){ t->protocol == PORT_UDP ? IPPROTO_UDP : IPPROTO_TCP,
                                     (uint16_t)t->published_port, (uint16_t)t->target_port };
    }
    if (!id_is_none(&e->service_id))
        (void)snprintf(short_id, sizeof(short_id), "%.*s", HOSTNAME_ID_LEN, e->id.text);
    return rc < 0 ? rc : overlay_backend_set(d->cfg.services, &b);
}

static void on_gateway_made(UNUSED void *ctx, int err, const char *why)
{
    if (err < 0)
        log_error("agent",
                  "cannot set up this node's interface on an ingress network: %s; published ports "
                  "do not work on this node",
                  why);
}

/* This node's own interface on an ingress network. */
static void make_gateway(struct agent_driver *d, const struct endpoint *e,
                         const struct overlay_endpoint *o)
{
    struct overlay_attachment gateway = {
        .network_id = o->network_id,
        .endpoint_id = o->endpoint_id,
        .ip4 = o->ip4,
        .ip6 = overlay_services_ip6() ? o->ip6 : (struct ip_addr){ 0 },
        .generation = o->generation,
        .gateway = true,
    };
    struct overlay_sandbox sandbox = {
        .id = e->network_id, /* one gateway per network: no sandbox of a task has that id */
        .in_host = true,
        .attachments = &gateway,
        .attachment_count = 1,
    };

    memcpy(gateway.mac, o->mac, sizeof(gateway.mac));
    (void)snprintf(gateway.ifname, sizeof(gateway.ifname), "sh-%.8s", e->network_id.text);
    overlay_sandbox_create(d->cfg.overlay, &sandbox, on_gateway_made, NULL);
}

static int set_endpoint(struct agent_driver *d, const struct endpoint *e)
{
    struct overlay_endpoint out = {
        .network_id = e->network_id,
        .endpoint_id = e->id,
        .node_id = e->node_id,
        .generation = e->generation,
        .gateway = e->gateway,
    };
    int rc = endpoint_addresses(e, &out.ip4, &out.ip6, out.mac);

    if (rc == 0)
        rc = overlay_endpoint_set(d->cfg.overlay, &out);
    if (rc == 0 && e->gateway && id_equal(&e->node_id, &d->cfg.node_id))
        make_gateway(d, e, &out);
    if (rc == 0 && d->cfg.services != NULL)
        rc = set_backend(d, e);
    return rc;
}

static void add_ports(struct agent_driver *d, const struct service_record *s,
                      const struct port_list *list, struct overlay_published out[OVERLAY_PORTS_MAX],
                      size_t *count)
{
    for (size_t i = 0; i < list->count && *count < OVERLAY_PORTS_MAX; i++) {
        const struct port *p = &list->items[i];
        const struct port_wish wish = publish_wish_of_service(s, p);
        struct overlay_published port = {
            .protocol = p->protocol == PORT_UDP ? IPPROTO_UDP : IPPROTO_TCP,
            .published_port = (uint16_t)p->published_port,
            .target_port = (uint16_t)p->target_port,
            .spares_loopback = ports_spares_loopback(d->ports, &wish),
        };

        if (parse_addr(p->address, &port.addr) < 0)
            (void)snprintf(port.ifname, sizeof(port.ifname), "%.15s", p->address);
        /* Without a number, a task's node chooses, or none is free. */
        if (p->published_port != 0 && ports_admit(d->ports, &wish))
            out[(*count)++] = port;
    }
}

static int set_service(struct agent_driver *d, const struct service_record *s)
{
    struct overlay_published ports[OVERLAY_PORTS_MAX];
    const char *aliases[OVERLAY_ALIASES_MAX];
    struct overlay_service out = {
        .network_id = s->network_id,
        .service_id = s->service_id,
        .name = s->name,
        .stack = s->stack,
        .aliases = aliases,
        .alias_count = valid_aliases(&s->aliases, aliases),
        .mode = s->mode == ENDPOINT_VIP ? OVERLAY_VIP : OVERLAY_DNSRR,
        .ports = ports,
        .prefers_local = s->prefers_local,
    };
    int rc = parse_addr(s->vip, &out.vip);

    if (d->cfg.services == NULL)
        return 0;
    add_ports(d, s, &s->ports, ports, &out.port_count);
    add_ports(d, s, &s->bound_ports, ports, &out.port_count);
    return rc < 0 ? rc : overlay_service_set(d->cfg.services, &out);
}

/* --- Peers */

static int set_peer(struct agent_driver *d, const struct peer *p)
{
    struct overlay_peer out = { .node_id = p->id, .is_down = !p->reachable || p->stopped };
    struct ip_endpoint link;

    if (p->link_addrs.count > 0 && parse_host_port(p->link_addrs.items[0], &link) == 0)
        out.link_port = link.port;
    memcpy(out.static_public, p->static_key, sizeof(out.static_public));
    for (size_t i = 0; i < p->data_addrs.count && out.addr_count < OVERLAY_PEER_ADDRS_MAX; i++)
        if (parse_host_port(p->data_addrs.items[i], &out.addrs[out.addr_count]) == 0)
            out.addr_count++;
    d->cfg.on_peer(d->cfg.ctx, p, /*gone=*/false);
    agent_driver_reachable(d, &p->id, p->reachable);
    return overlay_peer_set(d->cfg.overlay, &out);
}

/* --- Rows */

/* The row of a network is removed a little before its last task has stopped. */
static int remove_network(struct agent_driver *d, const struct id *id)
{
    int rc = overlay_network_remove(d->cfg.overlay, id);

    if (rc == ERR_IN_USE && d->leaving_count < LEAVING_MAX) {
        d->leaving[d->leaving_count++] = *id;
        return 0;
    }
    return rc;
}

static void stay(struct agent_driver *d, const struct id *id)
{
    for (size_t i = 0; i < d->leaving_count; i++)
        if (id_equal(&d->leaving[i], id)) {
            d->leaving[i] = d->leaving[--d->leaving_count];
            return;
        }
}

void network_retry(struct agent_driver *d)
{
    size_t count = d->leaving_count;
    struct id leaving[LEAVING_MAX];

    memcpy(leaving, d->leaving, count * sizeof(leaving[0]));
    d->leaving_count = 0;
    for (size_t i = 0; i < count; i++)
        if (remove_network(d, &leaving[i]) < 0)
            log_warn("agent", "cannot remove network %s", leaving[i].text);
}

static int set_row(struct agent_driver *d, const struct assigned *row)
{
    if (row->network != NULL) {
        stay(d, &row->network->id);
        return set_network(d, row->network);
    }
    if (row->endpoint != NULL)
        return set_endpoint(d, row->endpoint);
    if (row->service != NULL)
        return set_service(d, row->service);
    if (row->peer != NULL)
        return set_peer(d, row->peer);
    if (row->task != NULL)
        return allow_update(d, row->task);
    if (row->cluster != NULL)
        d->cfg.on_cluster(d->cfg.ctx, row->cluster);
    return 0;
}

static void remove_endpoint(struct agent_driver *d, const struct endpoint *e)
{
    if (d->cfg.services != NULL)
        overlay_backend_remove(d->cfg.services, &e->network_id, &e->id);
    if (e->gateway && id_equal(&e->node_id, &d->cfg.node_id))
        overlay_sandbox_destroy(d->cfg.overlay, &e->network_id, on_gateway_made, NULL);
    overlay_endpoint_remove(d->cfg.overlay, &e->network_id, &e->id);
}

static int remove_row(struct agent_driver *d, const struct assigned *row)
{
    if (row->network != NULL)
        return remove_network(d, &row->network->id);
    if (row->endpoint != NULL)
        remove_endpoint(d, row->endpoint);
    if (row->service != NULL && d->cfg.services != NULL)
        overlay_service_remove(d->cfg.services, &row->service->network_id,
                               &row->service->service_id);
    if (row->peer != NULL) {
        d->cfg.on_peer(d->cfg.ctx, row->peer, /*gone=*/true);
        overlay_peer_remove(d->cfg.overlay, &row->peer->id);
    }
    return 0;
}

static void describe_bad_alias(const struct service_record *s, struct errmsg *why)
{
    for (size_t i = 0; i < s->aliases.count; i++)
        if (!services_is_name(s->aliases.items[i]))
            errmsg_set(why, ERR_INVALID,
                       "alias %zu on network %s is not a host name and does not resolve; change or "
                       "remove it",
                       i + 1, s->network_id.text);
}

/* Of a service, or of one of its tasks. */
static void set_names(struct agent_driver *d, const struct assigned *row)
{
    const struct service_record *s = row->service;
    struct errmsg why = { "" };
    int rc = 0;

    if (s != NULL &&
        !work_begin(WORK_ROUTING, &s->service_id, fields_hash(&service_record_type, s)))
        errmsg_set(&why, ERR_INVALID, "%s", work_quarantine_text(WORK_ROUTING));
    else
        rc = set_row(d, row);
    work_end();
    if (rc < 0)
        errmsg_system(&why, rc, "cannot set up %s",
                      s != NULL ? "its names and ports" : "the address of a task");
    else if (s != NULL && why.text[0] == '\0')
        describe_bad_alias(s, &why);
    if (why.text[0] != '\0')
        log_warn("agent", "%s: %s", row->key, why.text);
    refusal_note(d, row, why.text);
}

void network_row(struct agent_driver *d, const struct agent_operation *op)
{
    const struct assigned *row = op->row;
    bool is_set = op->kind == AGENT_NETWORK_SET;
    int rc = 0;

    if (!is_set) {
        refusal_note(d, row, "");
        rc = remove_row(d, row);
    } else if (row->service != NULL ||
               (row->endpoint != NULL && !id_is_none(&row->endpoint->service_id))) {
        set_names(d, row);
    } else {
        rc = set_row(d, row);
    }
    if (rc < 0)
        log_warn("agent", "cannot %s %s: %s", is_set ? "set up" : "remove", row->key, err_text(rc));
}

/* --- A task's sandbox */

/* NULL: this node has not received it. */
static const struct assigned *network_of(const struct agent_driver *d, const struct attachment *a)
{
    char key[64];

    (void)snprintf(key, sizeof(key), "network/%s", a->network_id.text);
    return agent_row(d->agent, key);
}

static int add_attachment(const struct agent_driver *d, const struct task *task, size_t i,
                          struct task_sandbox *out, struct errmsg *err)
{
    const struct attachment *a = &task->attachments.items[i];
    struct overlay_attachment *interface = &out->attachments[out->sandbox.attachment_count];
    const struct assigned *row = network_of(d, a);
    int rc;

    if (row == NULL) {
        (void)snprintf(err->text, sizeof(err->text), "this node has not received network %s yet",
                       a->network_id.text);
        return ERR_UNAVAILABLE;
    }
    *interface = (struct overlay_attachment){ .network_id = a->network_id,
                                              .endpoint_id = task->id,
                                              .generation = a->generation };
    rc = parse_addr(a->addr, &interface->ip4);
    if (rc == 0 && (!row->network->spec.ingress || overlay_services_ip6()))
        rc = parse_addr(a->addr6, &interface->ip6);
    if (rc < 0) {
        (void)snprintf(err->text, sizeof(err->text), "address %s: %s", a->addr, err_text(rc));
        return rc;
    }
    overlay_mac(&interface->network_id,
                ip_is_none(&interface->ip4) ? &interface->ip6 : &interface->ip4,
                interface->generation, interface->mac);
    (void)snprintf(interface->ifname, sizeof(interface->ifname), "eth%zu",
                   out->sandbox.attachment_count);
    out->sandbox.attachment_count++;
    return 0;
}

/* As in Docker, one network that is not internal suffices. A published port is no such network, and neither is a host name. */
static bool has_egress(const struct agent_driver *d, const struct task *task)
{
    bool is_confined = false;

    for (size_t i = 0; i < task->attachments.count; i++) {
        const struct assigned *row = network_of(d, &task->attachments.items[i]);

        if (row == NULL || row->network->spec.internal ||
            allow_confines(&task->spec, row->network->spec.name))
            is_confined = true;
        else if (!row->network->spec.ingress &&
                 (strcmp(row->network->spec.name, HTTPS_PROXY) != 0 ||
                  strcmp(str_or_empty(task->service_name), HTTPS_PROXY) == 0))
            return true;
    }
    return !is_confined;
}

/* The resolver asks these for names outside the cluster. */
static int add_name_servers(const struct task *task, struct task_sandbox *out, struct errmsg *err)
{
    const struct task_container *c = task->spec.container;
    size_t count = c == NULL || c->dns == NULL ? 0 : c->dns->nameservers.count;

    for (size_t i = 0; i < count; i++) {
        const char *text = c->dns->nameservers.items[i];

        if (i == OVERLAY_SERVERS_MAX)
            return errmsg_set(err, ERR_FULL, "%zu name servers: must be at most %d", count,
                              OVERLAY_SERVERS_MAX);
        if (ip_parse(slice_of_str(text), &out->name_servers[i]) < 0)
            return errmsg_set(err, ERR_INVALID, "name server %s: must be an IP address", text);
    }
    out->sandbox.name_servers = out->name_servers;
    out->sandbox.name_server_count = count;
    return 0;
}

int sandbox_of_task(const struct agent_driver *d, const struct task *task, struct task_sandbox *out,
                    struct errmsg *err)
{
    *out = (struct task_sandbox){ .sandbox = { .id = task->id, .egress = has_egress(d, task) } };
    out->sandbox.attachments = out->attachments;
    out->sandbox.publish = out->publish;
    out->sandbox.owner = task->service_name;
    out->sandbox.open_ports = out->open_ports;
    out->sandbox.open_port_count = open_ports_of_task(task, out->open_ports);
    for (size_t i = 0; i < task->attachments.count; i++) {
        int rc = i < OVERLAY_ATTACHMENTS_MAX ? add_attachment(d, task, i, out, err) : ERR_FULL;

        if (rc < 0)
            return rc;
    }
    for (size_t i = 0; i < task->ports.count && out->sandbox.publish_count < OVERLAY_PUBLISH_MAX;
         i++) {
        const struct port *p = &task->ports.items[i];
        const struct port_wish wish = publish_wish_of_task(task, p);
        struct ip_addr host_addr;

        if (p->publish_mode != PUBLISH_HOST)
            continue;
        if (parse_addr(wish.address, &host_addr) < 0)
            return errmsg_set(err, ERR_INVALID, "address %s of port %u: must be an IP address",
                              wish.address, p->published_port);
        if (p->published_port != 0 && !ports_admit(d->ports, &wish))
            continue;
        out->publish[out->sandbox.publish_count++] = (struct overlay_publish){
            .host_addr = host_addr,
            .protocol = p->protocol == PORT_UDP ? IPPROTO_UDP : IPPROTO_TCP,
            .host_port = (uint16_t)p->published_port,
            .target_port = (uint16_t)p->target_port,
        };
    }
    return add_name_servers(task, out, err);
}

/* --- The addresses of a task's host name */

static int append_address(struct str_list *out, const struct ip_addr *addr)
{
    char text[IP_TEXT_MAX];

    return ip_is_none(addr) ? 0 : str_list_append(out, ip_format(addr, text));
}

static int append_attached(const struct agent_driver *d, const struct task *task, bool ingress,
                           struct str_list *out)
{
    int rc = 0;

    for (size_t i = 0; i < task->attachments.count && rc == 0; i++) {
        const struct attachment *a = &task->attachments.items[i];
        const struct assigned *row = network_of(d, a);
        struct ip_addr addr;

        if (row == NULL || row->network->spec.ingress != ingress)
            continue;
        if (parse_addr(a->addr, &addr) == 0)
            rc = append_address(out, &addr);
        if (rc == 0 && !ingress && parse_addr(a->addr6, &addr) == 0)
            rc = append_address(out, &addr);
    }
    return rc;
}

int task_addresses(const struct agent_driver *d, const struct task *task, bool host_network,
                   struct str_list *out)
{
    const struct str_list *advertised = &d->cfg.description->link_addrs;
    struct ip_endpoint node;
    int rc = 0;

    if (!host_network) {
        rc = append_attached(d, task, /*ingress=*/false, out);
        if (rc == 0 && out->count == 0) /* ingress carries published ports, not peers' traffic */
            rc = append_attached(d, task, /*ingress=*/true, out);
        if (rc == 0 && out->count == 0) { /* ports in host mode arrive there */
            const struct ip_addr egress = overlay_sandbox_egress(d->cfg.overlay, &task->id);

            rc = append_address(out, &egress);
        }
    } else if (advertised->count > 0 && parse_host_port(advertised->items[0], &node) == 0) {
        rc = append_address(out, &node.addr);
    }
    return rc == 0 && out->count == 0 ? str_list_append(out, "127.0.0.1") : rc;
}

const char *task_host_gateway(const struct agent_driver *d, bool host_network,
                              char out[IP_TEXT_MAX])
{
    struct overlay_status status;
    struct ip_addr bridge;

    overlay_status(d->cfg.overlay, &status);
    if (host_network || ip_is_none(&status.egress4.addr))
        return "127.0.0.1";
    bridge = ip_prefix_at(&status.egress4, 1);
    return ip_format(&bridge, out);
}
