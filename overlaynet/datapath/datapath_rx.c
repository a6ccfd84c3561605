/* From the wire to a network's TAP.
 *
 * Every packet is hostile until it has opened under the key that its session index names; and
 * decrypted frames may only come from the peer's own endpoints. */
#include <linux/udp.h>
#include <string.h>

#include "base/byte_order.h"
#include "overlaynet/datapath/datapath.h"
#include "overlaynet/datapath/underlay.h"

/* --- Handing over ---------------------------------------------------------------------------- */

static void flush_join(struct datapath_join *j)
{
    struct fabric_port *port = j->port;

    if (j->join.first == NULL)
        return;
    segment_join_finish(&j->join, &j->vnet);
    j->iov[0] = (struct iovec){ .iov_base = &j->vnet, .iov_len = sizeof(j->vnet) };
    if (writev(port->tap_fd, j->iov, (int)j->iov_count) < 0) {
        fabric_count(&port->counters.drop_rx_tap, j->join.count);
    } else {
        fabric_count(&port->counters.rx_frames, 1);
        fabric_count(&port->counters.rx_bytes, j->join.view.payload + j->join.total_payload);
    }
    segment_join_clear(&j->join);
}

static void flush_joins(struct datapath_thread *dp)
{
    for (int i = 0; i < DATAPATH_JOINS; i++)
        flush_join(&dp->joins[i]);
}

/* The join of the frame's flow: packets come in runs, so the last one is asked first. */
static struct datapath_join *find_join(struct datapath_thread *dp, const struct fabric_port *port,
                                       const uint8_t *frame, const struct frame_view *view)
{
    for (unsigned i = 0; i < DATAPATH_JOINS; i++) {
        unsigned at = (dp->last_join + i) % DATAPATH_JOINS;
        struct datapath_join *j = &dp->joins[at];

        if (j->port == port && segment_join_is_flow(&j->join, frame, view)) {
            dp->last_join = at;
            return j;
        }
    }
    return NULL;
}

/* A frame with a complete checksum, or none: as it came. */
static void deliver_alone(struct datapath_thread *dp, struct fabric_port *port, uint8_t *frame,
                          size_t len)
{
    struct vnet_header none = { 0 };
    struct iovec iov[2] = { { .iov_base = &none, .iov_len = sizeof(none) },
                            { .iov_base = frame, .iov_len = len } };

    flush_joins(dp); /* frames of a flow keep their order */
    if (writev(port->tap_fd, iov, 2) < 0) {
        fabric_count(&port->counters.drop_rx_tap, 1);
        return;
    }
    fabric_count(&port->counters.rx_frames, 1);
    fabric_count(&port->counters.rx_bytes, len);
}

static void deliver(struct datapath_thread *dp, struct fabric_port *port, uint8_t *frame,
                    const struct frame_view *view, bool checksum_partial)
{
    struct datapath_join *j;

    if (!checksum_partial) {
        deliver_alone(dp, port, frame, view->len);
        return;
    }
    if (view->payload == 0) {
        fabric_count(&port->counters.drop_rx_bad_frame, 1);
        return;
    }
    j = find_join(dp, port, frame, view);
    if (j != NULL && (view->protocol == FRAME_PROTO_TCP || dp->fabric->tap_uso) &&
        segment_join_append(&j->join, frame, view)) {
        j->iov[j->iov_count++] = (struct iovec){ .iov_base = frame + view->payload,
                                                 .iov_len = view->len - view->payload };
        return;
    }
    if (j == NULL) {
        dp->last_join = (dp->last_join + 1) % DATAPATH_JOINS;
        j = &dp->joins[dp->last_join];
    }
    flush_join(j);
    j->port = port;
    segment_join_start(&j->join, frame, view);
    j->iov[1] = (struct iovec){ .iov_base = frame, .iov_len = view->len };
    j->iov_count = 2;
}

/* --- Policy ---------------------------------------------------------------------------------- */

static struct fabric_port *find_port(struct datapath_thread *dp, uint32_t vni)
{
    struct fabric_network *n = table_get(&dp->fabric->networks, vni);

    return n == NULL ? NULL : &n->ports[dp->index];
}

/* Looks up network, source and destination, unless they are those of the packet before. */
static bool resolve(struct datapath_thread *dp, const struct fabric_rx *rx, uint32_t vni,
                    const uint8_t *frame)
{
    struct datapath_memo *m = &dp->memo;
    const struct fabric_endpoint *source, *dest;
    struct fabric_port *port;

    if (m->rx == rx && m->vni == vni && memcmp(m->macs, frame, sizeof(m->macs)) == 0)
        return true;
    port = find_port(dp, vni);
    if (port == NULL) {
        fabric_count(&dp->common->drop_rx_unknown_network, 1);
        return false;
    }
    source = table_get(&port->network->by_mac, fabric_mac_key(frame_source(frame)));
    if (source == NULL || source->peer != rx->peer) {
        fabric_count(&port->counters.drop_rx_forged_source, 1);
        return false;
    }
    dest = table_get(&port->network->by_mac, fabric_mac_key(frame));
    if (dest == NULL || dest->peer != NULL) {
        fabric_count(&port->counters.drop_rx_unknown_destination, 1);
        return false;
    }
    *m = (struct datapath_memo){ .rx = rx, .source = source, .port = port, .vni = vni };
    memcpy(m->macs, frame, sizeof(m->macs));
    return true;
}

static void accept_frame(struct datapath_thread *dp, const struct fabric_rx *rx,
                         const struct packet_header *h, uint8_t *frame, size_t len)
{
    struct fabric_counters *c;
    struct frame_view view;

    if (frame_parse(frame, len, &view) < 0) {
        fabric_count(&dp->common->drop_rx_bad_frame, 1);
        return;
    }
    if (view.protocol == FRAME_PROTO_UDP)
        dp->turn.received++;
    else
        dp->turn.others++;
    if (!resolve(dp, rx, h->vni, frame))
        return;
    c = &dp->memo.port->counters;
    switch (guard_check(frame, &view, &dp->memo.source->identity)) {
    case GUARD_PASS:
        fabric_count(&c->rx_packets, 1);
        deliver(dp, dp->memo.port, frame, &view, (h->flags & PACKET_CHECKSUM_PARTIAL) != 0);
        return;
    case GUARD_FORGED_SOURCE:
        fabric_count(&c->drop_rx_forged_source, 1);
        return;
    case GUARD_RESOLVE:
    case GUARD_FORBIDDEN:
    case GUARD_GROUP:
        fabric_count(&c->drop_rx_forbidden, 1);
        return;
    }
}

/* --- Opening --------------------------------------------------------------------------------- */

static struct fabric_rx *find_session(struct datapath_thread *dp, const struct packet_header *h)
{
    struct fabric_rx *rx = atomic_load_explicit(&dp->fabric->rx[h->session >> PACKET_THREAD_BITS],
                                                memory_order_acquire);

    return rx != NULL && rx->is_ready ? rx : NULL;
}

/* Opens the first `len` bytes of a packet under the key of a data thread. NULL: it is dropped. */
static struct fabric_rx *open_data(struct datapath_thread *dp, const struct packet_header *h,
                                   uint8_t *packet, size_t len)
{
    unsigned thread = h->session & PACKET_THREAD_MASK;
    struct fabric_rx *rx = find_session(dp, h);
    struct fabric_rx_thread *k;

    if (rx == NULL || thread >= rx->thread_count) {
        fabric_count(&dp->common->drop_rx_unknown_session, 1);
        return NULL;
    }
    k = &rx->threads[thread];
    if (!replay_is_new(&k->replay, h->counter)) {
        fabric_count(&dp->common->drop_rx_replay, 1);
        return NULL;
    }
    if (k->forgeries >= SESSION_FORGERIES_MAX ||
        !aead_open(datapath_key(dp->rx_keys, k->serial, rx->suite, k->key), h->counter, packet,
                   packet + PACKET_HEADER_LEN, len - PACKET_HEADER_LEN,
                   packet + PACKET_HEADER_LEN)) {
        k->forgeries++;
        fabric_count(&dp->common->drop_rx_forged, 1);
        return NULL;
    }
    replay_accept(&k->replay, h->counter);
    if (!k->is_heard) {
        struct fabric_note note = { .kind = FABRIC_HEARD, .block = rx->block, .peer = rx->peer };

        k->is_heard = true;
        datapath_note(dp, &note);
    }
    return rx;
}

static void on_data(struct datapath_thread *dp, const struct packet_header *h, uint8_t *packet,
                    size_t len)
{
    const struct fabric_rx *rx = open_data(dp, h, packet, len);

    if (rx == NULL)
        return;
    if (atomic_load_explicit(&rx->peer->syn, memory_order_relaxed) != FABRIC_SYN_ANSWERED)
        atomic_store(&rx->peer->syn, FABRIC_SYN_ANSWERED);
    accept_frame(dp, rx, h, packet + PACKET_HEADER_LEN, len - PACKET_OVERHEAD);
}

/* Pings on several routes overtake each other, so the last 64 counters are remembered. */
static bool is_new_control(const struct fabric_rx *rx, uint64_t counter)
{
    uint64_t age = rx->control_next - 1 - counter;

    if (counter >= rx->control_next)
        return counter != UINT64_MAX;
    return age < 64 && (rx->control_seen >> age & 1) == 0;
}

static void accept_control(struct fabric_rx *rx, uint64_t counter)
{
    if (counter >= rx->control_next) {
        uint64_t step = counter + 1 - rx->control_next;

        rx->control_seen = step < 64 ? rx->control_seen << step : 0;
        rx->control_next = counter + 1;
    }
    rx->control_seen |= UINT64_C(1) << (rx->control_next - 1 - counter);
}

/* As open_data(), under the control key. */
static struct fabric_rx *open_control(struct datapath_thread *dp, const struct packet_header *h,
                                      uint8_t *packet, size_t len)
{
    struct fabric_rx *rx = find_session(dp, h);
    struct aead_key key;
    bool is_open;

    if (rx == NULL) {
        fabric_count(&dp->common->drop_rx_unknown_session, 1);
        return NULL;
    }
    if (!is_new_control(rx, h->counter)) {
        fabric_count(&dp->common->drop_rx_replay, 1);
        return NULL;
    }
    aead_prepare(&key, rx->suite, rx->control_key);
    is_open = aead_open(&key, h->counter, packet, packet + PACKET_HEADER_LEN,
                        len - PACKET_HEADER_LEN, packet + PACKET_HEADER_LEN);
    aead_wipe(&key);
    if (!is_open) {
        fabric_count(&dp->common->drop_rx_forged, 1);
        return NULL;
    }
    accept_control(rx, h->counter);
    return rx;
}

static void on_control(struct datapath_thread *dp, const struct packet_header *h, uint8_t *packet,
                       size_t len, const struct path_route *from)
{
    struct fabric_note note = { .kind = FABRIC_CONTROL, .from = *from };
    const struct fabric_rx *rx = open_control(dp, h, packet, len);
    struct slice body;

    if (rx == NULL)
        return;
    if (packet_control_read(packet + PACKET_HEADER_LEN, len - PACKET_OVERHEAD, &note.control) < 0) {
        fabric_count(&dp->common->drop_rx_bad_frame, 1);
        return;
    }
    body = slice_of(packet + PACKET_HEADER_LEN + PACKET_CONTROL_LEN,
                    len - PACKET_OVERHEAD - PACKET_CONTROL_LEN);
    if (note.control.kind == PACKET_MESSAGE) {
        if (!datapath_send_parcel(dp, &(struct fabric_parcel){ .number = rx->number }, body))
            fabric_count(&dp->common->drop_rx_hatch, 1);
        return;
    }
    if (note.control.kind == PACKET_PATH && body.len <= sizeof(note.bytes)) {
        note.len = (uint16_t)body.len;
        memcpy(note.bytes, body.ptr, body.len);
    }
    note.block = rx->block;
    note.peer = rx->peer;
    datapath_note(dp, &note);
}

/* Only the request is opened: the packet behind it is for its receiver to judge. */
static void on_relay(struct datapath_thread *dp, const struct packet_header *h, uint8_t *packet,
                     size_t len)
{
    bool is_control = (h->session & PACKET_THREAD_MASK) == PACKET_THREAD_CONTROL;
    struct packet_header inner;
    size_t at = 0;

    if (packet_inner_read(h, packet, len, &inner, &at) < 0)
        fabric_count(&dp->common->drop_rx_malformed, 1);
    else if ((is_control ? open_control(dp, h, packet, at) : open_data(dp, h, packet, at)) != NULL)
        datapath_forward(dp, be_get(packet + PACKET_HEADER_LEN, PACKET_NUMBER_LEN), inner.type,
                         slice_of(packet + at, len - at));
}

/* --- Handshakes: only those of known peers reach the control thread --------------------------- */

static struct fabric_peer *find_initiator(struct datapath_thread *dp, struct slice packet,
                                          uint64_t stamp)
{
    const uint8_t *key_id = session_hello_key_id(packet);
    struct fabric_peer *peer;
    uint64_t number;

    if (key_id == NULL)
        return NULL;
    number = be_get(key_id, PACKET_NUMBER_LEN);
    peer = number == 0 ? NULL : table_get(&dp->fabric->key_ids, number);
    if (peer == NULL || !session_is_from(&peer->session, packet)) {
        fabric_count(&dp->common->drop_handshake_unknown_peer, 1);
        return NULL;
    }
    if (stamp <= atomic_load_explicit(&peer->stamp_seen, memory_order_relaxed)) {
        fabric_count(&dp->common->drop_handshake_replay, 1);
        return NULL;
    }
    return peer;
}

static struct fabric_peer *find_responder(struct datapath_thread *dp, struct slice packet,
                                          uint16_t session)
{
    struct fabric_rx *rx =
        atomic_load_explicit(&dp->fabric->rx[session >> PACKET_THREAD_BITS], memory_order_acquire);

    if (rx == NULL || rx->is_ready || !session_is_from(&rx->peer->session, packet)) {
        fabric_count(&dp->common->drop_handshake_unknown_peer, 1);
        return NULL;
    }
    return rx->peer;
}

static void on_handshake(struct datapath_thread *dp, const struct packet_header *h,
                         const uint8_t *packet, size_t len, const struct path_route *from)
{
    struct fabric_note note = { .kind = FABRIC_HANDSHAKE, .from = *from };
    struct slice bytes = slice_of(packet, len);

    if (len > SESSION_HELLO_LEN) {
        fabric_count(&dp->common->drop_rx_malformed, 1);
        return;
    }
    note.peer = h->type == PACKET_HELLO ? find_initiator(dp, bytes, h->counter)
                                        : find_responder(dp, bytes, h->session);
    if (note.peer == NULL)
        return;
    note.len = (uint16_t)len;
    memcpy(note.bytes, packet, len);
    datapath_note(dp, &note);
}

/* --- Receiving ------------------------------------------------------------------------------- */

static void poke(struct datapath_thread *dp, const struct path_route *from)
{
    struct fabric_note note = { .kind = FABRIC_POKE, .from = *from };
    uint32_t credit = atomic_load_explicit(&dp->poke_credit, memory_order_relaxed);

    if (credit == 0)
        return; /* unknown peers could send any number of these */
    atomic_store_explicit(&dp->poke_credit, credit - 1, memory_order_relaxed);
    datapath_note(dp, &note);
}

/* Takes away what a relay has put in front; *from becomes that relay. */
static bool unwrap(struct packet_header *h, uint8_t **packet, size_t *len, struct path_route *from)
{
    struct packet_header outer = *h;
    size_t at = 0;

    if (packet_inner_read(&outer, *packet, *len, h, &at) < 0)
        return false;
    *from = (struct path_route){ .kind = PATH_RELAY, .relay = outer.counter };
    *packet += at;
    *len -= at;
    return true;
}

static void on_packet(struct datapath_thread *dp, uint8_t *packet, size_t len,
                      const struct path_route *from)
{
    struct path_route relay;
    struct packet_header h;
    bool is_valid = packet_header_read(packet, len, &h) == 0;

    if (is_valid && h.type == PACKET_RELAYED) {
        is_valid = unwrap(&h, &packet, &len, &relay);
        from = &relay;
    }
    if (!is_valid) {
        fabric_count(&dp->common->drop_rx_malformed, 1);
    } else if (datapath_of(dp->fabric, &h) != dp->index) {
        if (!datapath_hand_over(dp->fabric, &h, slice_of(packet, len), from))
            fabric_count(&dp->common->drop_rx_hatch, 1);
    } else if (h.type == PACKET_DATA) {
        on_data(dp, &h, packet, len);
    } else if (h.type == PACKET_RELAY) {
        on_relay(dp, &h, packet, len);
    } else if (h.type == PACKET_CONTROL) {
        if (from->kind == PATH_DIRECT && find_session(dp, &h) == NULL)
            poke(dp, from); /* sent every few seconds only: a hint, and cheap */
        on_control(dp, &h, packet, len, from);
    } else {
        on_handshake(dp, &h, packet, len, from);
    }
}

/* The size of the packets that the kernel has gathered in one message. */
static size_t gathered_size(struct msghdr *m, size_t len)
{
    for (struct cmsghdr *c = CMSG_FIRSTHDR(m); c != NULL; c = CMSG_NXTHDR(m, c)) {
        int size;

        if (c->cmsg_level != IPPROTO_UDP || c->cmsg_type != UDP_GRO)
            continue;
        memcpy(&size, CMSG_DATA(c), sizeof(size));
        if (size > 0)
            return (size_t)size;
    }
    return len;
}

static void on_message(struct datapath_thread *dp, int fd, struct msghdr *m, uint8_t *bytes,
                       size_t len)
{
    struct path_route from = { .kind = PATH_DIRECT,
                               .address = { .at = underlay_endpoint(m->msg_name),
                                            .is_link_port = fd != dp->udp_fd } };
    size_t size = gathered_size(m, len);

    if ((m->msg_flags & MSG_TRUNC) != 0 || size == 0) {
        fabric_count(&dp->common->drop_rx_malformed, 1);
        return;
    }
    for (size_t at = 0; at < len; at += size)
        on_packet(dp, bytes + at, MIN(size, len - at), &from);
}

void datapath_read_hatch(struct datapath_thread *dp)
{
    for (size_t i = 0; i < DATAPATH_MESSAGES; i++) {
        uint8_t *packet = dp->received + i * DATAPATH_MESSAGE_ROOM;
        struct path_route from;
        struct iovec iov[2] = { { .iov_base = &from, .iov_len = sizeof(from) },
                                { .iov_base = packet, .iov_len = DATAPATH_MESSAGE_ROOM } };
        ssize_t len = readv(dp->hatch_fd, iov, 2);

        if (len < (ssize_t)sizeof(from))
            break;
        on_packet(dp, packet, (size_t)len - sizeof(from), &from);
    }
    flush_joins(dp);
}

void datapath_read_udp(struct datapath_thread *dp, int fd)
{
    alignas(struct cmsghdr) char controls[DATAPATH_MESSAGES][CMSG_SPACE(sizeof(int))];
    struct sockaddr_storage from[DATAPATH_MESSAGES];
    struct mmsghdr messages[DATAPATH_MESSAGES];
    struct iovec iov[DATAPATH_MESSAGES];
    int count;

    for (int i = 0; i < DATAPATH_MESSAGES; i++) {
        iov[i] = (struct iovec){ .iov_base = dp->received + (size_t)i * DATAPATH_MESSAGE_ROOM,
                                 .iov_len = DATAPATH_MESSAGE_ROOM };
        messages[i].msg_hdr = (struct msghdr){
            .msg_name = &from[i],
            .msg_namelen = sizeof(from[i]),
            .msg_iov = &iov[i],
            .msg_iovlen = 1,
            .msg_control = controls[i],
            .msg_controllen = sizeof(controls[i]),
        };
    }
    count = recvmmsg(fd, messages, DATAPATH_MESSAGES, MSG_DONTWAIT, NULL);
    for (int i = 0; i < count; i++)
        on_message(dp, fd, &messages[i].msg_hdr, iov[i].iov_base, messages[i].msg_len);
    flush_joins(dp);
}
