/* node/daemon/member/member_detour.c - Carries gossip to the nodes that gossip's own UDP packets do not
 * reach.
 *
 * A node that is new or suspected gets each packet twice: at its address, and by a detour, which is the
 * overlay's path to it or else the links. When both copies arrive it says so, and the detour ends. So
 * gossip accuses only nodes that nothing reaches, and a flat network pays for one packet. */
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "node/daemon/member/member_impl.h"
#include "node/transport/driver/gossip_detour.h"

#define LINKS_TOO_NS (5 * NS_PER_S)

struct detour {
    struct id node;
    mono_ns links_until; /* it doubts this node, so the overlay's path may have failed */
};

/* The address first, because gossip names nothing else. Nodes behind different NATs may share one. */
struct detour_key {
    struct gossip_addr addr;
    struct id node;
};

static struct slice make_key(const struct gossip_addr *addr, const struct id *node,
                             struct detour_key *out)
{
    memset(out, 0, sizeof(*out));
    out->addr.len = addr->len;
    memcpy(out->addr.bytes, addr->bytes, addr->len);
    if (node == NULL)
        return slice_of(out, sizeof(out->addr));
    memcpy(out->node.text, node->text, strlen(node->text));
    return slice_of(out, sizeof(*out));
}

/* NULL: there is no room. */
static struct detour *add(struct member *m, const struct id *node, const struct gossip_addr *addr)
{
    struct detour_key storage;
    struct slice key = make_key(addr, node, &storage);
    struct detour *d = omap_get(&m->detours, key);

    if (d != NULL)
        return d;
    detour_end(m, node); /* to an earlier address */
    d = omap_add_record(&m->detours, key, sizeof(*d));
    if (d != NULL)
        d->node = *node;
    return d;
}

void detour_begin(struct member *m, const struct id *node, const struct gossip_addr *addr)
{
    if (!id_is_none(node) && !id_equal(node, &m->identity.cert.node))
        (void)add(m, node, addr); /* without memory, at the next suspicion */
}

void detour_end(struct member *m, const struct id *node)
{
    const struct omap_node *n = omap_first(&m->detours);

    while (n != NULL) {
        const struct omap_node *next = omap_next(n);
        const struct detour *d = omap_value(n);

        if (node == NULL || id_equal(&d->node, node))
            free(omap_remove(&m->detours, omap_key(n)));
        n = next;
    }
}

static void send_around(struct member *m, const struct id *to, struct slice bytes, bool links_too)
{
    if (m->overlay == NULL || !overlay_send(m->overlay, to, bytes) || links_too)
        link_send_datagram(m->links, to, bytes);
}

static void send_packet(struct member *m, const struct detour *d, struct slice packet)
{
    const struct gossip *core = gossip_driver_core(m->gossip);
    struct detour_message message = { .kind = DETOUR_PACKET, .packet = packet };
    struct gossip_member_info info;
    uint8_t bytes[DETOUR_LEN_MAX];

    if (gossip_member_get(core, &d->node, &info) < 0 || info.status != GOSSIP_ALIVE)
        message.kind = DETOUR_DOUBTING;
    if (gossip_member_get(core, &m->identity.cert.node, &info) < 0)
        return;
    message.from = info.addr;
    send_around(m, &d->node, slice_of(bytes, detour_write(&message, bytes)),
                message.kind == DETOUR_DOUBTING || uv_hrtime() < d->links_until);
}

bool detour_send(void *member, const struct gossip_addr *to, struct slice packet)
{
    struct member *m = member;
    struct detour_key storage;
    struct slice prefix = make_key(to, NULL, &storage);
    bool has_sent = false;

    for (const struct omap_node *n = omap_lower_bound(&m->detours, prefix);
         n != NULL && omap_has_prefix(n, prefix) && m->gossip != NULL; n = omap_next(n)) {
        const struct detour *d = omap_value(n);

        if (member_list_has(&m->members, &d->node)) {
            send_packet(m, d, packet);
            has_sent = true;
        }
    }
    return has_sent;
}

void detour_receive(struct member *m, const struct id *from, struct slice bytes)
{
    uint8_t answer[DETOUR_LEN_MAX];
    struct detour_message message;
    struct detour *d;

    if (m->gossip == NULL || !member_list_has(&m->members, from) ||
        detour_read(bytes, &message) < 0)
        return;
    if (message.kind == DETOUR_NEEDLESS) {
        detour_end(m, from);
    } else if (gossip_driver_has_received(m->gossip, message.packet)) {
        send_around(
            m, from,
            slice_of(answer,
                     detour_write(&(struct detour_message){ .kind = DETOUR_NEEDLESS }, answer)),
            /*links_too=*/false);
    } else {
        d = add(m, from, &message.from); /* the answer may need it too */
        if (d != NULL && message.kind == DETOUR_DOUBTING)
            d->links_until = mono_after(uv_hrtime(), LINKS_TOO_NS);
        gossip_driver_receive(m->gossip, &message.from, message.packet);
    }
}
