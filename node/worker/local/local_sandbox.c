/* node/worker/local/local_sandbox.c - Acquires and releases what a standalone container holds while it
 * runs: addresses, ports, names, and the overlay's sandbox. */
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/local/interface.h"
#include "node/worker/local/local_impl.h"
#include "overlaynet/publish_set.h"

/* --- Ports */

/* Rules publish the port, not a socket. This one only shows whether they would hide a program. */
static int try_bind(const struct overlay_publish *port)
{
    struct sockaddr_in four = { .sin_family = AF_INET, .sin_port = htons(port->host_port) };
    struct sockaddr_in6 six = { .sin6_family = AF_INET6, .sin6_port = htons(port->host_port) };
    int only6 = port->host_addr.len == IP6_LEN, is_tcp = port->protocol == IPPROTO_TCP;
    bool has6 = only6 || (ip_is_none(&port->host_addr) && overlay_services_ip6());
    int fd =
        socket(has6 ? AF_INET6 : AF_INET, (is_tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC, 0);
    int rc;

    if (fd < 0)
        return err_errno();
    memcpy(&four.sin_addr, port->host_addr.bytes, IP4_LEN);
    memcpy(&six.sin6_addr, port->host_addr.bytes, IP6_LEN);
    rc = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &is_tcp, sizeof(is_tcp));
    if (rc == 0 && has6)
        rc = setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only6, sizeof(only6));
    if (rc == 0)
        rc = has6 ? bind(fd, (struct sockaddr *)&six, sizeof(six))
                  : bind(fd, (struct sockaddr *)&four, sizeof(four));
    rc = rc < 0 ? err_errno() : 0;
    (void)close(fd); /* nothing was sent */
    return rc;
}

struct port_search {
    const struct local *local;
    struct publish_set held; /* by containers */
};

static int check_port(void *search, const struct overlay_publish *port, struct errmsg *why)
{
    const struct port_search *s = search;
    const struct local *l = s->local;
    const char *service = overlay_services_publisher(l->services, port->protocol, port->host_port);
    struct map_iter it = { 0 };
    int rc;

    if (service != NULL)
        return errmsg_set(why, -EADDRINUSE, "port is already allocated by service %s", service);
    while (publish_set_has(&s->held, port) && map_next(&l->containers, &it)) {
        const struct standalone *c = it.value;
        const struct container_info *info;

        if (!c->record.is_connected || !ports_overlap(&c->record, c->record.ports.count, port))
            continue;
        info = standalone_info(c);
        return errmsg_set(why, -EADDRINUSE, "port is already allocated by container %s",
                          info != NULL && !str_is_empty(info->spec->name) ? info->spec->name
                                                                          : c->record.id);
    }
    rc = try_bind(port);
    if (rc == -EADDRINUSE)
        return errmsg_set(why, rc,
                          "address already in use by a program of this host; see `ss -lntup`");
    if (rc == -EADDRNOTAVAIL)
        return errmsg_set(why, rc,
                          "cannot assign requested address: it must be one of this host's");
    return rc < 0 ? errmsg_system(why, rc, "bind") : 0;
}

int sandbox_choose_ports(struct standalone *c, struct errmsg *why)
{
    struct port_search s = { .local = c->local };
    struct ports_host host = { .next = c->local->next_port, .check = check_port, .ctx = &s };
    struct map_iter it = { 0 };
    int rc;

    while (c->record.ports.count > 0 && map_next(&c->local->containers, &it)) {
        const struct local_record *r = &((const struct standalone *)it.value)->record;

        for (size_t i = 0; r->is_connected && i < r->ports.count; i++) {
            const struct overlay_publish port = ports_publish_of(&r->ports.items[i]);

            publish_set_add(&s.held, &port);
        }
    }
    rc = ports_choose(&c->record, &host, why);
    c->local->next_port = host.next;
    return rc;
}

/* --- Addresses and names */

static int check_mac(const struct standalone *c, const struct local_endpoint *e, struct errmsg *why)
{
    const struct network *n = local_network_named(c->local, e->network);
    uint8_t mac[OVERLAY_MAC_LEN];
    struct map_iter it = { 0 };

    if (n == NULL || !interface_parse_mac(str_or_empty(e->mac), mac))
        return 0;
    while (map_next(&c->local->containers, &it)) {
        const struct local_record *r = &((const struct standalone *)it.value)->record;
        const struct local_endpoint *theirs = record_endpoint(r, e->network);

        if (r != &c->record && r->is_connected && theirs != NULL &&
            memcmp(local_attachment(r, theirs, n).mac, mac, sizeof(mac)) == 0)
            return errmsg_set(
                why, ERR_CONFLICT,
                "MAC address %s: container %.12s has it on network %s; choose another", e->mac,
                r->id, e->network);
    }
    return 0;
}

/* Repeating it changes nothing for endpoints that have their addresses. */
int sandbox_lease(struct standalone *c, struct errmsg *why)
{
    struct local *l = c->local;
    int rc = local_open_networks(l, why);

    for (size_t i = 0; rc == 0 && i < c->record.endpoints.count; i++) {
        struct local_endpoint *e = &c->record.endpoints.items[i];

        if (e->is_of_cluster)
            continue;
        rc = subnets_lease(l->ipam, &c->record.sandbox_id, e, why);
        if (rc == 0)
            rc = check_mac(c, e, why);
        if (rc == 0)
            rc = local_network_set(l, local_network_named(l, e->network), why);
    }
    return rc == 0 && cluster_has_endpoints(&c->record) ? cluster_claim(c, why) : rc;
}

struct overlay_attachment local_attachment(const struct local_record *r,
                                           const struct local_endpoint *e, const struct network *n)
{
    struct overlay_attachment a = { .network_id = n->id,
                                    .endpoint_id = r->sandbox_id,
                                    .generation = e->generation,
                                    .ip4 = subnets_addr(e->leased.ip4),
                                    .ip6 = subnets_addr(e->leased.ip6) };

    if (!interface_parse_mac(str_or_empty(e->mac), a.mac))
        overlay_mac(&n->id, &a.ip4, a.generation, a.mac);
    interface_name(e, a.ifname);
    return a;
}

int sandbox_set_names(struct standalone *c, struct errmsg *why)
{
    const struct container_info *info = standalone_info(c);

    for (size_t i = 0; info != NULL && i < c->record.endpoints.count; i++) {
        const struct local_endpoint *e = &c->record.endpoints.items[i];
        const struct network *n = local_network_named(c->local, e->network);
        struct local_names names;
        int rc;

        local_names(info->spec, e, &names);
        if (n == NULL || e->is_of_cluster || names.count == 0)
            continue;
        rc = overlay_backend_set(c->local->services,
                                 &(struct overlay_backend){ .network_id = n->id,
                                                            .endpoint_id = c->record.sandbox_id,
                                                            .ip4 = subnets_addr(e->leased.ip4),
                                                            .ip6 = subnets_addr(e->leased.ip6),
                                                            .aliases = names.items,
                                                            .alias_count = names.count,
                                                            .ready = true });
        if (rc < 0)
            return errmsg_system(why, rc, "names on network %s", e->network);
    }
    return 0;
}

/* --- The sandbox */

bool local_is_external(const struct local *l, const struct local_record *r)
{
    for (size_t i = 0; i < r->endpoints.count; i++) {
        const struct network *n = local_endpoint_network(l, &r->endpoints.items[i]);

        if (n == NULL || !n->spec.internal) /* unknown only before a start */
            return true;
    }
    return false;
}

/* With the arrays that it points to, but without ports. */
struct described {
    struct overlay_sandbox sandbox;
    struct overlay_attachment attachments[LOCAL_ENDPOINTS_MAX];
    struct ip_addr name_servers[OVERLAY_SERVERS_MAX];
};

static void describe(const struct standalone *c, struct described *out)
{
    const struct local_record *r = &c->record;
    struct overlay_sandbox *s = &out->sandbox;

    *s = (struct overlay_sandbox){ .id = r->sandbox_id,
                                   .local = true,
                                   .egress = local_is_external(c->local, r),
                                   .attachments = out->attachments,
                                   .name_servers = out->name_servers };
    for (size_t i = 0; i < r->endpoints.count; i++) {
        const struct local_endpoint *e = &r->endpoints.items[i];
        const struct network *n = local_endpoint_network(c->local, e);

        if (n != NULL)
            out->attachments[s->attachment_count++] = local_attachment(r, e, n);
    }
    for (size_t i = 0; i < r->name_servers.count; i++)
        out->name_servers[s->name_server_count++] = subnets_addr(r->name_servers.items[i]);
}

void sandbox_create(struct standalone *c, overlay_done done, void *ctx)
{
    const struct local_port_list *ports = &c->record.ports;
    struct overlay_publish *publish = calloc(ports->count + 1, sizeof(*publish));
    struct described d;

    if (publish == NULL) {
        done(ctx, -ENOMEM, "out of memory");
        return;
    }
    describe(c, &d);
    d.sandbox.publish = publish;
    for (size_t i = 0; d.sandbox.egress && i < ports->count; i++)
        if (ports->items[i].chosen != 0)
            publish[d.sandbox.publish_count++] = ports_publish_of(&ports->items[i]);
    overlay_sandbox_create(c->local->overlay, &d.sandbox, done, ctx);
    free(publish);
}

void sandbox_attach(struct standalone *c, overlay_done done, void *ctx)
{
    const struct container_info *info = standalone_info(c);
    const struct local_port_list *ports = &c->record.ports;
    struct overlay_open_port *open = calloc(ports->count + 1, sizeof(*open));
    struct overlay_link *links = calloc(names_list_links(c, NULL) + 1, sizeof(*links));
    struct described d;

    if (open == NULL || links == NULL) {
        done(ctx, -ENOMEM, "out of memory");
        goto out;
    }
    describe(c, &d);
    d.sandbox.owner = info == NULL ? c->record.id : str_or(info->spec->name, c->record.id);
    d.sandbox.links = links;
    d.sandbox.link_count = names_list_links(c, links);
    d.sandbox.open_ports = open;
    for (size_t i = 0; d.sandbox.egress && i < ports->count; i++) {
        const struct overlay_publish p = ports_publish_of(&ports->items[i]);

        if (ports->items[i].chosen != 0)
            open[d.sandbox.open_port_count++] = (struct overlay_open_port){ .protocol = p.protocol,
                                                                            .is_host_mode = true,
                                                                            .port = p.target_port };
    }
    overlay_services_attach(c->local->services, &d.sandbox, NULL, done, ctx);
out:
    free(links);
    free(open);
}

/* --- Giving it back */

void sandbox_release_endpoint(struct standalone *c, struct local_endpoint *e)
{
    struct local *l = c->local;
    const struct network *n = local_network_named(l, e->network);

    if (e->is_of_cluster) {
        cluster_withdraw(l, e);
        return;
    }
    if (n != NULL && l->services != NULL)
        overlay_backend_remove(l->services, &n->id, &c->record.sandbox_id);
    ipam_release(l->ipam, slice_of_str(e->network), id_slice(&c->record.sandbox_id));
}

static void on_destroyed(void *ctx, int err, const char *why)
{
    if (err < 0 && err != ERR_CLOSED)
        log_warn("local", "cannot remove the network of a container: %s", why);
    local_release(ctx);
}

/* The overlay works in order, so the next container can have the addresses and ports at once. */
void sandbox_release(struct standalone *c)
{
    struct local *l = c->local;

    for (size_t i = 0; i < c->record.endpoints.count; i++)
        sandbox_release_endpoint(c, &c->record.endpoints.items[i]);
    if (l->overlay != NULL) {
        l->pending++;
        overlay_services_detach(l->services, &c->record.sandbox_id);
        overlay_sandbox_destroy(l->overlay, &c->record.sandbox_id, on_destroyed, l);
    }
    c->record.is_connected = false;
    local_changed(l);
}

bool local_publishes_ip6(void)
{
    return overlay_services_ip6();
}
