/* From a network's TAP to the wire.
 *
 * Order of the tests: valid frame, source, protocol, destination, keys. Only
 * then is anything encrypted. */
#include <errno.h>
#include <linux/udp.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "overlaynet/datapath/datapath.h"
#include "overlaynet/wire/error_reply.h"
#include "overlaynet/wire/neigh.h"

#define VNET_LEN sizeof(struct vnet_header)

/* --- Sending --------------------------------------------------------------------------------- */

static struct msghdr message_for(const struct fabric_path *path, struct iovec *iov)
{
    struct msghdr m = { .msg_iov = iov, .msg_iovlen = 1 };

    m.msg_name = (void *)(uintptr_t)&path->addr; /* the kernel only reads it */
    m.msg_namelen = path->addr_len;
    return m;
}

static int socket_for(const struct datapath_thread *dp, const struct fabric_path *path)
{
    if ((path->own_threads >> dp->index & 1) != 0)
        return dp->send_fd;
    return path->is_link_port ? dp->link_port_fd : dp->udp_fd;
}

/* True when the message went; waits a little for room, so that a burst is slowed and not lost. */
static bool send_message(int fd, const struct msghdr *m, int *out_errno)
{
    for (int attempt = 0;; attempt++) {
        struct pollfd p = { .fd = fd, .events = POLLOUT };

        if (sendmsg(fd, m, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
            return true;
        *out_errno = errno;
        if ((errno != EAGAIN && errno != ENOBUFS) || attempt == 1)
            return false;
        (void)poll(&p, 1, DATAPATH_SEND_WAIT_MS); /* either way we try once more */
    }
}

static bool send_with_offload(struct datapath_thread *dp, const struct datapath_burst *b)
{
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(uint16_t))] = { 0 };
    struct iovec iov = { .iov_base = b->bytes, .iov_len = b->len };
    struct msghdr m = message_for(b->path, &iov);
    struct cmsghdr *c;
    uint16_t size = (uint16_t)b->packet_len;
    int error = 0;

    if (b->count > 1) {
        m.msg_control = control;
        m.msg_controllen = sizeof(control);
        c = CMSG_FIRSTHDR(&m);
        c->cmsg_level = IPPROTO_UDP;
        c->cmsg_type = UDP_SEGMENT;
        c->cmsg_len = CMSG_LEN(sizeof(size));
        memcpy(CMSG_DATA(c), &size, sizeof(size));
    }
    if (send_message(socket_for(dp, b->path), &m, &error))
        return true;
    if (b->count > 1 && (error == EIO || error == EINVAL || error == EOPNOTSUPP)) {
        /* A device without checksum offload refuses: for good, as the route may not change. */
        atomic_store_explicit(&dp->fabric->udp_gso, false, memory_order_relaxed);
        return false;
    }
    fabric_count(&b->counters->drop_tx_underlay, b->count);
    return true;
}

static void send_one_by_one(struct datapath_thread *dp, const struct datapath_burst *b)
{
    struct mmsghdr messages[DATAPATH_BURST_PACKETS];
    struct iovec iov[DATAPATH_BURST_PACKETS];
    int fd = socket_for(dp, b->path);
    unsigned done = 0;

    for (unsigned i = 0; i < b->count; i++) {
        size_t at = i * b->packet_len;

        iov[i] =
            (struct iovec){ .iov_base = b->bytes + at, .iov_len = MIN(b->packet_len, b->len - at) };
        messages[i] = (struct mmsghdr){ .msg_hdr = message_for(b->path, &iov[i]) };
    }
    while (done < b->count) {
        int n = sendmmsg(fd, messages + done, b->count - done, MSG_DONTWAIT | MSG_NOSIGNAL);
        int error = 0;

        if (n > 0) {
            done += (unsigned)n;
            continue;
        }
        if (!send_message(fd, &messages[done].msg_hdr, &error))
            fabric_count(&b->counters->drop_tx_underlay, 1);
        done++;
    }
}

void datapath_flush_burst(struct datapath_thread *dp)
{
    struct datapath_burst *b = &dp->burst;

    if (b->path == NULL)
        return;
    if (b->path->kind == PATH_LINK) {
        struct fabric_parcel parcel = { .number = b->path->number, .packet_len = b->packet_len };

        if (!datapath_send_parcel(dp, &parcel, slice_of(b->bytes, b->len)))
            fabric_count(&b->counters->drop_tx_underlay, b->count);
    } else if (b->count == 1 || atomic_load_explicit(&dp->fabric->udp_gso, memory_order_relaxed)) {
        if (!send_with_offload(dp, b))
            send_one_by_one(dp, b);
    } else {
        send_one_by_one(dp, b);
    }
    b->path = NULL;
}

/* Room for a packet behind those that wait; sends them first when it does not fit them. */
static uint8_t *burst_room(struct datapath_thread *dp, struct fabric_counters *counters,
                           const struct fabric_path *path, size_t packet_len)
{
    struct datapath_burst *b = &dp->burst;

    if (b->path != NULL &&
        (b->path != path || b->is_closed || packet_len > b->packet_len ||
         b->count == DATAPATH_BURST_PACKETS || b->len + packet_len > DATAPATH_BURST_MAX))
        datapath_flush_burst(dp);
    if (b->path == NULL) {
        b->path = path;
        b->packet_len = packet_len;
        b->len = 0;
        b->count = 0;
        b->is_closed = false;
    }
    b->counters = counters;
    b->is_closed = packet_len < b->packet_len;
    b->len += packet_len;
    b->count++;
    return b->bytes + b->len - packet_len;
}

/* --- Sealing --------------------------------------------------------------------------------- */

static void tell_spent(struct datapath_thread *dp, struct fabric_peer *peer,
                       struct fabric_tx_thread *key)
{
    struct fabric_note note = { .kind = FABRIC_SPENT, .peer = peer };

    if (key->spent_told)
        return;
    key->spent_told = true;
    datapath_note(dp, &note);
}

/* Sets the counter of this thread's next packet to a peer. False: its key is used up. */
static bool next_counter(struct datapath_thread *dp, struct fabric_peer *peer,
                         struct fabric_tx_thread *key, struct packet_header *h)
{
    if (key->counter >= SESSION_PACKETS_RENEW) {
        tell_spent(dp, peer, key);
        if (key->counter >= SESSION_PACKETS_MAX)
            return false;
    }
    h->counter = key->counter++;
    return true;
}

/* A node that packets are sent to, and how. */
struct hop {
    struct fabric_peer *peer;
    struct fabric_tx *tx;
    const struct fabric_path *path;
};

static bool find_hop(struct fabric_peer *peer, struct hop *out)
{
    out->peer = peer;
    out->tx = atomic_load_explicit(&peer->tx, memory_order_acquire);
    out->path = atomic_load_explicit(&peer->path, memory_order_acquire);
    return out->tx != NULL && out->path != NULL;
}

static uint16_t session_index(const struct datapath_thread *dp, const struct fabric_tx *tx)
{
    return (uint16_t)((unsigned)tx->remote_block << PACKET_THREAD_BITS | dp->index);
}

/* Room for a packet behind the request to forward it. NULL: the key of the relay is used up. */
static uint8_t *relay_room(struct datapath_thread *dp, struct fabric_counters *c,
                           const struct hop *relay, uint64_t number, size_t packet_len)
{
    struct fabric_tx_thread *key = &relay->tx->threads[dp->index];
    struct packet_header h = { .type = PACKET_RELAY, .session = session_index(dp, relay->tx) };
    uint8_t *out;

    if (!next_counter(dp, relay->peer, key, &h))
        return NULL;
    out = burst_room(dp, c, relay->path, PACKET_RELAY_LEN + packet_len);
    packet_header_write(&h, out);
    be_put(out + PACKET_HEADER_LEN, number, PACKET_NUMBER_LEN);
    aead_seal(datapath_key(dp->tx_keys, key->serial, relay->tx->suite, key->key), h.counter, out,
              out + PACKET_HEADER_LEN, PACKET_NUMBER_LEN, out + PACKET_HEADER_LEN);
    return out + PACKET_RELAY_LEN;
}

/* `relay` is NULL without one. */
static void seal_frame(struct datapath_thread *dp, struct fabric_port *port, const struct hop *to,
                       const struct hop *relay, struct segment_cut *cut)
{
    const struct fabric_tx *tx = to->tx;
    struct fabric_tx_thread *key = &to->tx->threads[dp->index];
    const struct aead_key *prepared = datapath_key(dp->tx_keys, key->serial, tx->suite, key->key);
    struct packet_header h = {
        .type = PACKET_DATA,
        .session = session_index(dp, tx),
        .vni = port->network->vni,
        .flags = cut->checksum_partial ? PACKET_CHECKSUM_PARTIAL : 0,
    };
    uint64_t packets = 0;
    uint8_t *piece;
    size_t len;

    while ((len = segment_cut_next(cut, &piece)) != 0) {
        uint8_t *out;

        if (!next_counter(dp, to->peer, key, &h)) {
            out = NULL;
        } else if (relay == NULL) {
            out = burst_room(dp, &port->counters, to->path, len + PACKET_OVERHEAD);
        } else {
            out = relay_room(dp, &port->counters, relay, to->path->number, len + PACKET_OVERHEAD);
            /* The relay's key may have taken its place. */
            prepared = datapath_key(dp->tx_keys, key->serial, tx->suite, key->key);
        }
        if (out == NULL) {
            fabric_count(&port->counters.drop_tx_key_spent, 1);
            break;
        }
        packet_header_write(&h, out);
        aead_seal(prepared, h.counter, out, piece, len, out + PACKET_HEADER_LEN);
        packets++;
    }
    fabric_count(&port->counters.tx_packets, packets);
}

/* --- Deciding -------------------------------------------------------------------------------- */

static void write_tap(struct fabric_port *port, const struct vnet_header *vnet,
                      const uint8_t *frame, size_t len)
{
    struct iovec iov[2] = { { .iov_base = (void *)(uintptr_t)vnet, .iov_len = VNET_LEN },
                            { .iov_base = (void *)(uintptr_t)frame, .iov_len = len } };

    if (writev(port->tap_fd, iov, 2) < 0)
        fabric_count(&port->counters.drop_rx_tap, 1);
}

static void reply_to_sender(struct fabric_port *port, const uint8_t *frame, size_t len)
{
    static const struct vnet_header none = { 0 };

    if (len > 0)
        write_tap(port, &none, frame, len);
}

/* No endpoint has it, and none is behind it: other addresses are reached through gateways. */
static bool is_free(const struct datapath_thread *dp, const struct fabric_network *n,
                    const struct ip_addr *a)
{
    return atomic_load_explicit(&dp->fabric->is_settled, memory_order_relaxed) &&
           (ip_prefix_has(&n->subnet4, a) || ip_prefix_has(&n->subnet6, a));
}

struct fabric_endpoint *datapath_find_ip(const struct fabric *f, const struct fabric_network *n,
                                         const struct ip_addr *a)
{
    struct fabric_endpoint *e = table_get(&n->by_ip, fabric_ip_key(f, a));

    if (e == NULL)
        return NULL;
    if (a->len == IP6_LEN && memcmp(e->identity.ip6, a->bytes, IP6_LEN) != 0)
        return NULL;
    return e;
}

/* Where addresses without an endpoint seem to be: what is sent there comes back refused. */
static const uint8_t absent_mac[FRAME_MAC_LEN] = { 0x02, 0x53, 0x48, 0x4f, 0x41, 0x4c };

/* ARP and neighbour discovery end here; endpoints of this host answer for themselves. */
static void answer_question(struct datapath_thread *dp, struct fabric_port *port,
                            const uint8_t *frame, const struct frame_view *view)
{
    struct ip_addr asked = neigh_question(frame, view);
    const struct fabric_endpoint *e;
    uint8_t reply[NEIGH_REPLY_LEN_MAX];

    if (ip_is_none(&asked))
        return;
    e = datapath_find_ip(dp->fabric, port->network, &asked);
    if (e == NULL ? !is_free(dp, port->network, &asked) : e->peer == NULL)
        return;
    reply_to_sender(port, reply,
                    neigh_answer(frame, view, e == NULL ? absent_mac : e->identity.mac, reply));
    fabric_count(&port->counters.answered, 1);
}

/* The sender learns what fits; for IPv4 also where it would allow cutting: we do not. */
static void answer_too_big(struct fabric_port *port, const uint8_t *frame,
                           const struct frame_view *view, const struct fabric_path *path)
{
    uint8_t reply[ERROR_REPLY_LEN_MAX];

    reply_to_sender(
        port, reply,
        error_reply_too_big(
            frame, view, (uint32_t)MAX(path->piece_max, path->piece_limit) - FRAME_ETH_LEN, reply));
}

static struct ip_addr destination_of(const uint8_t *frame, const struct frame_view *view)
{
    struct ip_addr a = { .len = view->version == 4 ? IP4_LEN : IP6_LEN };

    memcpy(a.bytes, frame + FRAME_ETH_LEN + (view->version == 4 ? 16 : 24), a.len);
    return a;
}

/* The sender remembers a MAC that no endpoint has. If the address has another endpoint by now, the
 * frame goes there and the sender is corrected; if it has none, the sender is told at once. NULL: it
 * need not be encrypted. */
static const struct fabric_endpoint *redirect(struct datapath_thread *dp, struct fabric_port *port,
                                              uint8_t *frame, const struct frame_view *view,
                                              const struct vnet_header *vnet)
{
    struct ip_addr to = destination_of(frame, view);
    const struct fabric_endpoint *e = datapath_find_ip(dp->fabric, port->network, &to);
    uint8_t reply[MAX(NEIGH_REPLY_LEN_MAX, ERROR_REPLY_LEN_MAX)];

    if (e == NULL) {
        fabric_count(&port->counters.drop_tx_unknown_destination, 1);
        if (is_free(dp, port->network, &to))
            reply_to_sender(port, reply, error_reply_refused(frame, view, reply));
        return NULL;
    }
    reply_to_sender(port, reply, neigh_correct(frame, view, e->identity.mac, reply));
    memcpy(frame, e->identity.mac, FRAME_MAC_LEN);
    if (e->peer != NULL)
        return e;
    write_tap(port, vnet, frame, view->len); /* to the bridge, which has its port */
    return NULL;
}

static bool is_allowed(struct datapath_thread *dp, struct fabric_port *port, const uint8_t *frame,
                       const struct frame_view *view)
{
    const struct fabric_endpoint *source =
        table_get(&port->network->by_mac, fabric_mac_key(frame_source(frame)));

    if (source == NULL || source->peer != NULL) {
        fabric_count(&port->counters.drop_tx_forged_source, 1);
        return false;
    }
    switch (guard_check(frame, view, &source->identity)) {
    case GUARD_PASS:
        return true;
    case GUARD_RESOLVE:
        answer_question(dp, port, frame, view);
        return false;
    case GUARD_FORGED_SOURCE:
        fabric_count(&port->counters.drop_tx_forged_source, 1);
        return false;
    case GUARD_FORBIDDEN:
        fabric_count(&port->counters.drop_tx_forbidden, 1);
        return false;
    case GUARD_GROUP:
        break;
    }
    fabric_count(&port->counters.drop_tx_group, 1);
    return false;
}

/* One note until the control thread clears `flag`. */
static void note_once(struct datapath_thread *dp, _Atomic bool *flag, enum fabric_note_kind kind,
                      struct fabric_peer *peer)
{
    if (atomic_load_explicit(flag, memory_order_relaxed))
        return;
    atomic_store_explicit(flag, true, memory_order_relaxed);
    if (!datapath_note(dp, &(struct fabric_note){ .kind = kind, .peer = peer }))
        atomic_store_explicit(flag, false, memory_order_relaxed); /* the next frame tries */
}

static void note_syn(struct datapath_thread *dp, struct fabric_peer *peer)
{
    if (atomic_load(&peer->syn) == FABRIC_SYN_ANSWERED)
        atomic_store(&peer->syn, FABRIC_SYN_SENT);
    note_once(dp, &dp->fabric->has_sent_syn, FABRIC_SYN, peer);
}

/* A node to which this one has a direct path. If it has none yet, one is made. */
static bool find_direct(struct datapath_thread *dp, uint64_t number, struct hop *out)
{
    struct fabric_peer *peer = number == 0 ? NULL : table_get(&dp->fabric->key_ids, number);

    if (peer == NULL)
        return false;
    note_once(dp, &peer->is_used, FABRIC_USED, peer);
    return find_hop(peer, out) && out->path->kind == PATH_DIRECT;
}

/* Data goes on as it is: its receiver does not care where it comes from. */
void datapath_forward(struct datapath_thread *dp, uint64_t number, enum packet_type type,
                      struct slice packet)
{
    struct packet_header h = { .type = PACKET_RELAYED,
                               .session = PACKET_THREAD_CONTROL,
                               .counter = dp->fabric->number };
    size_t head = type == PACKET_DATA ? 0 : PACKET_HEADER_LEN;
    struct hop to;
    uint8_t *out;

    if (!fabric_may_relay(dp->fabric, type, packet.len)) {
        fabric_count(&dp->common->drop_relay_limit, 1);
        return;
    }
    if (!find_direct(dp, number, &to)) {
        fabric_count(&dp->common->drop_relay_no_path, 1);
        return;
    }
    out = burst_room(dp, dp->common, to.path, head + packet.len);
    if (head > 0)
        packet_header_write(&h, out);
    memcpy(out + head, packet.ptr, packet.len);
    fabric_count(&dp->common->relayed_packets, 1);
    fabric_count(&dp->common->relayed_bytes, packet.len);
}

/* False: it has to wait for keys. */
static bool send_to_peer(struct datapath_thread *dp, struct fabric_port *port,
                         struct fabric_peer *peer, uint8_t *frame, const struct frame_view *view,
                         const struct vnet_header *vnet)
{
    struct fabric_counters *c = &port->counters;
    struct segment_cut cut;
    struct hop to, relay;
    int rc;

    if (!find_hop(peer, &to) ||
        (to.path->kind == PATH_RELAY && !find_direct(dp, to.path->relay, &relay)))
        return false;
    rc = segment_cut_start(&cut, frame, view, vnet, to.path->piece_max);
    if (rc == ERR_TOO_LARGE && to.path->piece_limit > to.path->piece_max)
        rc = segment_cut_start(&cut, frame, view, vnet, to.path->piece_limit);
    if (rc < 0) {
        fabric_count(rc == ERR_TOO_LARGE ? &c->drop_tx_too_large : &c->drop_tx_malformed, 1);
        if (rc == ERR_TOO_LARGE)
            answer_too_big(port, frame, view, to.path);
        return true;
    }
    fabric_count(&c->tx_frames, 1);
    fabric_count(&c->tx_bytes, view->len);
    seal_frame(dp, port, &to, to.path->kind == PATH_RELAY ? &relay : NULL, &cut);
    return true;
}

/* False: it has to wait for keys. */
static bool send_frame(struct datapath_thread *dp, struct fabric_port *port, uint8_t *frame,
                       size_t len, const struct vnet_header *vnet)
{
    struct fabric_counters *c = &port->counters;
    const struct fabric_endpoint *dest;
    struct frame_view view;

    if (frame_parse(frame, len, &view) < 0) {
        fabric_count(&c->drop_tx_malformed, 1);
        return true;
    }
    if (view.protocol == FRAME_PROTO_UDP)
        dp->turn.sent++;
    else
        dp->turn.others++;
    if (!is_allowed(dp, port, frame, &view))
        return true;
    dest = table_get(&port->network->by_mac, fabric_mac_key(frame));
    if (dest == NULL)
        dest = redirect(dp, port, frame, &view, vnet);
    else if (dest->peer == NULL)
        fabric_count(&c->drop_tx_unknown_destination, 1);
    if (dest == NULL || dest->peer == NULL)
        return true;
    if (!atomic_load_explicit(&dest->peer->has_own_frames, memory_order_relaxed))
        atomic_store_explicit(&dest->peer->has_own_frames, true, memory_order_relaxed);
    note_once(dp, &dest->peer->is_used, FABRIC_USED, dest->peer);
    if (frame_is_syn(frame, &view))
        note_syn(dp, dest->peer);
    return send_to_peer(dp, port, dest->peer, frame, &view, vnet);
}

/* --- Frames that wait for keys */

static struct fabric_port *port_of(const struct datapath_thread *dp, const struct waiting_frame *f)
{
    struct fabric_network *n = table_get(&dp->fabric->networks, f->vni);

    return n == NULL ? NULL : &n->ports[dp->index];
}

void datapath_trim_backlog(struct datapath_thread *dp)
{
    struct waiting_frame *f;

    while (dp->backlog.bytes > 0 && (f = backlog_surplus(&dp->backlog, clock_mono())) != NULL) {
        struct fabric_port *port = port_of(dp, f);

        if (port != NULL)
            fabric_count(&port->counters.drop_tx_no_session, 1);
        backlog_remove(&dp->backlog, f);
    }
}

/* They are checked again: their endpoints may have changed. */
void datapath_send_backlog(struct datapath_thread *dp)
{
    LIST_EACH_SAFE (link, &dp->backlog.frames) {
        struct waiting_frame *f = CONTAINER_OF(link, struct waiting_frame, link);
        struct fabric_port *port = port_of(dp, f);

        if (port == NULL || send_frame(dp, port, f->bytes, f->len, &f->vnet))
            backlog_remove(&dp->backlog, f);
    }
}

static void send_or_keep(struct datapath_thread *dp, struct fabric_port *port, uint8_t *frame,
                         size_t len, const struct vnet_header *vnet)
{
    if (!send_frame(dp, port, frame, len, vnet) &&
        !backlog_add(&dp->backlog, port->network->vni, vnet, slice_of(frame, len), clock_mono()))
        fabric_count(&port->counters.drop_tx_no_session, 1);
}

void datapath_read_tap(struct datapath_thread *dp, struct fabric_port *port)
{
    size_t bytes = 0;

    for (int i = 0; i < DATAPATH_FRAMES_PER_TURN && bytes < DATAPATH_BYTES_PER_TURN; i++) {
        struct vnet_header vnet;
        ssize_t n = read(port->tap_fd, dp->frame, DATAPATH_FRAME_ROOM);

        if (n < 0)
            break; /* EAGAIN: nothing more; EBADFD: the device is gone, reconciliation sees it */
        if ((size_t)n < VNET_LEN) {
            fabric_count(&port->counters.drop_tx_malformed, 1);
            continue;
        }
        bytes += (size_t)n;
        memcpy(&vnet, dp->frame, VNET_LEN);
        send_or_keep(dp, port, dp->frame + VNET_LEN, (size_t)n - VNET_LEN, &vnet);
    }
}
