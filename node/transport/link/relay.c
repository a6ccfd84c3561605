/* node/transport/link/relay.c - Sends datagrams on the channel LINK_RELAY, and decides which node forwards
 * what for nodes that cannot reach each other.
 *
 * Only managers forward, because every node has a link to one, and the leader has one to every node.
 * They forward only over links that are up, and tunnels only over direct ones: so there are no loops. */
#include <string.h>

#include "base/err.h"
#include "node/transport/link/links.h"
#include "node/transport/link/relay_head.h"
#include "node/transport/link/tunnel.h"

static bool is_linked(const struct peer *p)
{
    return p != NULL && p->conn != NULL;
}

static bool is_direct(const struct peer *p)
{
    return is_linked(p) && p->conn->tunnel == NULL;
}

static bool is_relay_for(const struct peer *relay, const struct peer *p)
{
    return relay != p && is_direct(relay) && relay->about.role == ROLE_MANAGER;
}

struct peer *relay_choose(const struct peer *p)
{
    struct peer *hub = peer_find(p->links, &p->links->hub), *all[RELAYS_MAX];
    size_t count = 0;

    if (is_relay_for(hub, p))
        all[count++] = hub;
    for (const struct omap_node *n = omap_first(&p->links->peers); n != NULL && count < RELAYS_MAX;
         n = omap_next(n))
        if (omap_value(n) != hub && is_relay_for(omap_value(n), p))
            all[count++] = omap_value(n);
    return count == 0 ? NULL : all[p->failures % count];
}

void links_set_hub(struct links *l, const struct id *node)
{
    l->hub = *node;
}

/* --- Datagrams --- */

static bool send_datagram(struct peer *next, enum relay_hop hop, const struct id *node,
                          struct slice datagram)
{
    uint8_t bytes[RELAY_HEAD_LEN_MAX + LINK_DATAGRAM_LEN_MAX];
    size_t len = relay_head_write(&(struct relay_head){ .hop = hop, .node = *node }, bytes);

    if (datagram.len == 0 || datagram.len > LINK_DATAGRAM_LEN_MAX ||
        next->mux.channels[LINK_RELAY].messages.len > DATAGRAM_QUEUE_LEN_MAX)
        return false;
    memcpy(bytes + len, datagram.ptr, datagram.len);
    next->last_used = uv_hrtime();
    return link_mux_send(&next->mux, LINK_RELAY, slice_of(bytes, len + datagram.len)) == 0;
}

void link_send_datagram(struct links *l, const struct id *to, struct slice datagram)
{
    struct peer *p = peer_find(l, to), *hub = peer_find(l, &l->hub);
    struct peer *next = is_direct(p) || !is_linked(hub) ? p : hub;

    if (l->is_closing || !is_linked(next) || !send_datagram(next, RELAY_TO, to, datagram))
        l->counters.datagrams_dropped++;
}

void link_wish(struct links *l, const struct id *node)
{
    struct peer *p = peer_find(l, node);

    if (p == NULL || p->conn != NULL || p->dial != NULL || peer_may_send(p) < 0)
        return;
    p->is_dial_due = true;
    links_mark_dirty(l, p);
}

static bool is_manager(const struct links *l)
{
    return l->identity.cert.role == ROLE_MANAGER;
}

static void forward_datagram(const struct peer *from, const struct id *to, struct slice datagram)
{
    struct links *l = from->links;
    struct peer *next = peer_find(l, to);

    if (is_manager(l) && is_linked(next) &&
        (l->events.may_forward == NULL || l->events.may_forward(l->events.ctx, datagram)) &&
        send_datagram(next, RELAY_FROM, &from->about.node, datagram))
        l->counters.forwarded_bytes += datagram.len;
    else
        l->counters.datagrams_dropped++;
}

int relay_on_message(struct peer *p, struct slice message)
{
    struct links *l = p->links;
    struct relay_head head;
    struct slice datagram;

    if (relay_head_read(message, &head, &datagram) < 0)
        return ERR_MALFORMED;
    if (head.hop == RELAY_TO && !id_equal(&head.node, &l->identity.cert.node))
        forward_datagram(p, &head.node, datagram);
    else if (l->events.on_datagram == NULL ||
             (head.hop == RELAY_FROM && p->about.role != ROLE_MANAGER))
        l->counters.datagrams_dropped++;
    else
        l->events.on_datagram(l->events.ctx, head.hop == RELAY_TO ? &p->about.node : &head.node,
                              datagram);
    return 0;
}

/* --- Tunnels --- */

int relay_on_stream(struct peer *p, struct slice header, struct link_stream *stream)
{
    struct relay_head head;
    struct slice rest;
    struct peer *to;

    if (relay_head_read(header, &head, &rest) < 0 || rest.len > 0)
        return ERR_MALFORMED;
    if (!is_direct(p))
        return ERR_FORBIDDEN;
    if (head.hop == RELAY_FROM)
        return p->about.role == ROLE_MANAGER ? tunnel_accept(p, stream) : ERR_FORBIDDEN;
    if (!is_manager(p->links))
        return ERR_FORBIDDEN;
    to = peer_find(p->links, &head.node);
    return to != p && is_direct(to) ? tunnel_forward(p, stream, to) : ERR_UNAVAILABLE;
}
