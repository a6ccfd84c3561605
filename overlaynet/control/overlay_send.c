/* Packets that the control thread sends, on any kind of route, and those that pass through it. */
#include <string.h>
#include <sys/socket.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "overlaynet/control/overlay_impl.h"

#define PACKET_LEN_MAX   (PACKET_CONTROL_LEN_MAX + PACKET_OVERHEAD)
#define PARCELS_PER_TURN 64 /* of one data-path thread: the loop has other work */

struct peer *overlay_peer_of_number(const struct overlay *o, uint64_t number)
{
    struct fabric_peer *peer = number == 0 ? NULL : table_get(&o->fabric.key_ids, number);

    return peer == NULL ? NULL : CONTAINER_OF(peer, struct peer, fabric);
}

static void send_udp(struct overlay *o, const struct path_address *to, unsigned thread,
                     struct slice packet)
{
    const struct datapath_thread *l = o->fabric.threads[thread];
    struct sockaddr_storage addr;
    socklen_t addr_len = 0;

    if (l == NULL || underlay_sockaddr(o->family, &to->at, &addr, &addr_len) < 0)
        return;
    (void)sendto(thread != 0        ? l->send_fd
                 : to->is_link_port ? l->link_port_fd
                                    : l->udp_fd,
                 packet.ptr, packet.len, MSG_DONTWAIT | MSG_NOSIGNAL, (struct sockaddr *)&addr,
                 addr_len);
}

/* Writes the header and encrypts the `len` bytes behind it. False: there are no keys. */
static bool seal(struct peer *p, enum packet_type type, uint8_t *packet, size_t len)
{
    struct fabric_tx *tx = atomic_load_explicit(&p->fabric.tx, memory_order_relaxed);
    struct packet_header h = { .type = type };
    struct aead_key key;

    if (tx == NULL)
        return false;
    h.session =
        (uint16_t)((unsigned)tx->remote_block << PACKET_THREAD_BITS | PACKET_THREAD_CONTROL);
    h.counter = tx->control_counter++;
    packet_header_write(&h, packet);
    aead_prepare(&key, tx->suite, tx->control_key);
    aead_seal(&key, h.counter, packet, packet + PACKET_HEADER_LEN, len, packet + PACKET_HEADER_LEN);
    aead_wipe(&key);
    return true;
}

static void send_relayed(struct overlay *o, const struct peer *p, uint64_t number,
                         struct slice packet)
{
    struct peer *relay = overlay_peer_of_number(o, number);
    uint8_t wrapped[PACKET_RELAY_LEN + PACKET_LEN_MAX];

    if (relay == NULL || relay == p || !relay->fabric.is_stated)
        return;
    relay->used_until = mono_after(uv_hrtime(), OVERLAY_IDLE_NS);
    overlay_peer_want(o, relay);
    be_put(wrapped + PACKET_HEADER_LEN, p->key_number, PACKET_NUMBER_LEN);
    if (relay->route.kind != PATH_DIRECT || !seal(relay, PACKET_RELAY, wrapped, PACKET_NUMBER_LEN))
        return;
    memcpy(wrapped + PACKET_RELAY_LEN, packet.ptr, packet.len);
    send_udp(o, &relay->route.address, 0, slice_of(wrapped, PACKET_RELAY_LEN + packet.len));
}

void overlay_send_packet(struct overlay *o, struct peer *p, const struct path_route *route,
                         struct slice packet)
{
    if (route->kind == PATH_DIRECT)
        send_udp(o, &route->address, 0, packet);
    else if (route->kind == PATH_RELAY)
        send_relayed(o, p, route->relay, packet);
    else if (route->kind == PATH_LINK && o->cfg.carry != NULL && !o->is_closing)
        o->cfg.carry(o->cfg.event_ctx, &p->fabric.node_id, packet,
                     p->route.kind == PATH_LINK && peer_is_working(p));
}

void overlay_send_control(struct overlay *o, struct peer *p, const struct path_route *route,
                          unsigned thread, const struct packet_control *c, struct slice body)
{
    size_t len =
        c->kind == PACKET_PROBE ? (size_t)c->size - PACKET_OVERHEAD : PACKET_CONTROL_LEN + body.len;
    uint8_t packet[PACKET_LEN_MAX];

    CHECK(len >= PACKET_CONTROL_LEN && len <= PACKET_CONTROL_LEN_MAX);
    memset(packet + PACKET_HEADER_LEN, 0, len);
    packet_control_write(c, packet + PACKET_HEADER_LEN);
    if (body.len > 0)
        memcpy(packet + PACKET_HEADER_LEN + PACKET_CONTROL_LEN, body.ptr, body.len);
    if (!seal(p, PACKET_CONTROL, packet, len))
        return;
    if (thread != 0)
        send_udp(o, &route->address, thread, slice_of(packet, len + PACKET_OVERHEAD));
    else
        overlay_send_packet(o, p, route, slice_of(packet, len + PACKET_OVERHEAD));
}

bool overlay_send(struct overlay *o, const struct id *to, struct slice message)
{
    struct peer *p = overlay_find_peer(o, to);
    const struct fabric_path *path =
        p == NULL ? NULL : atomic_load_explicit(&p->fabric.path, memory_order_relaxed);

    if (path == NULL || p->path == NULL || !p->path->is_working || p->route.kind == PATH_LINK ||
        !p->fabric.session.current.is_set || message.len == 0 ||
        PACKET_CONTROL_LEN + message.len > path->piece_max)
        return false;
    overlay_send_control(o, p, &p->route, 0, &(struct packet_control){ .kind = PACKET_MESSAGE },
                         message);
    path_on_used(p->path, uv_hrtime()); /* a failure is noticed sooner; the session may end */
    overlay_peer_retime(o, p);
    return true;
}

/* --- By way of the links --------------------------------------------------------------------- */

static void take_parcel(struct overlay *o, const struct fabric_parcel *parcel, struct slice bytes)
{
    struct peer *p = overlay_peer_of_number(o, parcel->number);
    size_t len = (size_t)parcel->packet_len;

    if (p == NULL || o->is_closing)
        return;
    if (len == 0 && o->cfg.on_message != NULL)
        o->cfg.on_message(o->cfg.event_ctx, &p->fabric.node_id, bytes);
    for (size_t at = 0; len > 0 && at < bytes.len; at += len)
        overlay_send_packet(o, p, &(struct path_route){ .kind = PATH_LINK },
                            slice_of(bytes.ptr + at, MIN(len, bytes.len - at)));
}

void overlay_take_parcels(struct overlay *o, struct datapath_thread *l)
{
    uint8_t bytes[DATAPATH_PARCEL_MAX];
    struct fabric_parcel parcel;

    for (int i = 0; i < PARCELS_PER_TURN; i++) {
        size_t len = datapath_take_parcel(l, bytes);

        if (len < sizeof(parcel))
            return;
        memcpy(&parcel, bytes, sizeof(parcel));
        take_parcel(o, &parcel, slice_of(bytes + sizeof(parcel), len - sizeof(parcel)));
    }
    (void)uv_async_send(&o->notes); /* fails on a closing handle only */
}

void overlay_carried(struct overlay *o, struct slice packet)
{
    struct packet_header h;

    if (o->fabric.threads[0] != NULL && packet_header_read(packet.ptr, packet.len, &h) == 0 &&
        h.type < PACKET_RELAY) /* a full hatch drops it, as a router would */
        (void)datapath_hand_over(&o->fabric, &h, packet, &(struct path_route){ .kind = PATH_LINK });
}

bool overlay_may_forward(struct overlay *o, struct slice packet)
{
    struct packet_header h;

    if (packet_header_read(packet.ptr, packet.len, &h) < 0)
        return false;
    if (fabric_may_relay(&o->fabric, h.type, packet.len))
        return true;
    o->forwards_refused++;
    return false;
}
