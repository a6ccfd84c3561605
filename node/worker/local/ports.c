/* node/worker/local/ports.c - Parses a standalone container's published ports, and chooses host ports. */
#include "node/worker/local/ports.h"

#include <netinet/in.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/worker/local/subnets.h"
#include "overlaynet/publish_set.h"

/* --- Text */

/* Advances *text behind the number. */
static bool read_port(const char **text, uint32_t *out)
{
    uint64_t port;

    if (!take_uint(text, 0, UINT16_MAX, &port))
        return false;
    *out = (uint32_t)port;
    return true;
}

static bool read_target(const char *text, struct local_port *p)
{
    if (!read_port(&text, &p->target) || p->target == 0)
        return false;
    p->protocol = strcmp(text, "/udp") == 0 ? PORT_UDP : PORT_TCP;
    return p->protocol == PORT_UDP || text[0] == '\0' || strcmp(text, "/tcp") == 0;
}

static bool read_range(const char *text, struct local_port *p)
{
    if (text[0] == '\0')
        return true;
    if (!read_port(&text, &p->first))
        return false;
    p->last = p->first;
    if (text[0] != '-')
        return text[0] == '\0';
    text++;
    return read_port(&text, &p->last) && text[0] == '\0' && p->first > 0 && p->first <= p->last;
}

static int add_port(struct local_record *r, const struct local_port *p, const char *host_addr)
{
    struct local_port *added = LIST_ADD(&r->ports);

    if (added == NULL)
        return -ENOMEM;
    *added = *p;
    return str_set(&added->host_addr, host_addr);
}

int ports_bind(struct local_record *r, const char *target, const char *host_addr,
               const char *host_ports, struct errmsg *why)
{
    struct local_port p = { .is_bound = true };
    struct ip_addr addr = subnets_addr(host_addr);

    if (!read_target(target, &p))
        return errmsg_set(why, ERR_INVALID,
                          "invalid port specification: \"%.32s\": must be 1 to 65535, tcp or udp",
                          target);
    if (!read_range(host_ports, &p))
        return errmsg_set(
            why, ERR_INVALID,
            "invalid port specification: \"%.32s\": must be a port or a range of ports",
            host_ports);
    if (host_addr[0] != '\0' && ip_is_none(&addr))
        return errmsg_set(why, ERR_INVALID, "host address \"%.64s\": must be an IP address",
                          host_addr);

    if (r->ports.count >= LOCAL_PORTS_MAX)
        return errmsg_set(why, ERR_INVALID,
                          "published ports: must be at most %d; use the host network for more",
                          LOCAL_PORTS_MAX);
    return add_port(r, &p, host_addr);
}

int ports_expose(struct local_record *r, const char *target)
{
    struct local_port p = { 0 };

    if (!read_target(target, &p))
        return 0;
    for (size_t i = 0; i < r->ports.count && r->ports.items[i].is_bound; i++)
        if (r->ports.items[i].target == p.target && r->ports.items[i].protocol == p.protocol)
            return 0;
    return add_port(r, &p, NULL);
}

/* --- Choice */

static bool is_published(const struct local_record *r, const struct local_port *p)
{
    return p->is_bound || r->publishes_all;
}

size_t ports_published_count(const struct local_record *r)
{
    size_t count = 0;

    for (size_t i = 0; i < r->ports.count; i++)
        count += is_published(r, &r->ports.items[i]);
    return count;
}

struct overlay_publish ports_publish_of(const struct local_port *p)
{
    return (struct overlay_publish){ .protocol =
                                         p->protocol == PORT_UDP ? IPPROTO_UDP : IPPROTO_TCP,
                                     .host_addr = subnets_addr(p->host_addr),
                                     .host_port = (uint16_t)p->chosen,
                                     .target_port = (uint16_t)p->target };
}

bool ports_overlap(const struct local_record *r, size_t count, const struct overlay_publish *port)
{
    for (size_t i = 0; i < count; i++) {
        struct overlay_publish other;

        if (r->ports.items[i].chosen != port->host_port)
            continue;
        other = ports_publish_of(&r->ports.items[i]);
        if (overlay_publish_overlap(&other, port))
            return true;
    }
    return false;
}

/* One that is free to choose must leave the later ones their only port. */
static bool is_fixed_later(const struct local_record *r, size_t index,
                           const struct overlay_publish *port)
{
    for (size_t i = index + 1; i < r->ports.count && r->ports.items[i].is_bound; i++) {
        const struct local_port *p = &r->ports.items[i];
        struct overlay_publish other;

        if (p->first != port->host_port || p->last != p->first)
            continue;
        other = ports_publish_of(p);
        other.host_port = port->host_port;
        if (overlay_publish_overlap(&other, port))
            return true;
    }
    return false;
}

struct own_ports {
    struct publish_set chosen, fixed;
};

static int choose(struct local_record *r, size_t index, struct own_ports *own,
                  struct ports_host *host, struct errmsg *why)
{
    struct local_port *p = &r->ports.items[index];
    struct overlay_publish port = ports_publish_of(p);
    uint32_t first = p->first != 0 ? p->first : PORTS_AUTOMATIC_MIN;
    uint32_t count = (p->first != 0 ? p->last : PORTS_AUTOMATIC_MAX) - first + 1;
    uint32_t start = p->chosen != 0 ? p->chosen - first : p->first != 0 ? 0 : host->next;
    char text[IP_TEXT_MAX];
    int rc = -EADDRINUSE;

    for (uint32_t i = 0; i < count && rc == -EADDRINUSE; i++) {
        port.host_port = (uint16_t)(first + (start + i) % count);
        if ((publish_set_has(&own->chosen, &port) && ports_overlap(r, index, &port)) ||
            (count > 1 && publish_set_has(&own->fixed, &port) && is_fixed_later(r, index, &port)))
            (void)errmsg_set(why, rc,
                             "port is already allocated: this container publishes it twice");
        else
            rc = host->check(host->ctx, &port, why);
    }
    if (rc < 0)
        return errmsg_prefix(why, rc, "Bind for %s:%u failed",
                             ip_is_none(&port.host_addr) ? "0.0.0.0"
                                                         : ip_format(&port.host_addr, text),
                             port.host_port);
    if (p->first == 0 && p->chosen == 0)
        host->next = port.host_port - first + 1;
    p->chosen = port.host_port;
    publish_set_add(&own->chosen, &port);
    return 0;
}

int ports_choose(struct local_record *r, struct ports_host *host, struct errmsg *why)
{
    struct own_ports own = { 0 };
    int rc = 0;

    for (size_t i = 0; i < r->ports.count; i++) {
        struct overlay_publish port = ports_publish_of(&r->ports.items[i]);

        port.host_port = (uint16_t)r->ports.items[i].first;
        publish_set_add(&own.fixed, &port);
    }
    for (size_t i = 0; rc == 0 && i < r->ports.count; i++)
        if (is_published(r, &r->ports.items[i]))
            rc = choose(r, i, &own, host, why);
    return rc;
}
