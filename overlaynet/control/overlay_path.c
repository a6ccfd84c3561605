/* Driver of the paths: feeds the machines for route and MTU of each peer, and shows the data-path threads
 * what they have found. */
#include <stdlib.h>
#include <string.h>

#include "overlaynet/control/overlay_impl.h"

#define CONFIGURED_MAX (SESSION_ADDRS_MAX + 1)
#define CUT_TRIPS      8 /* round trips for a session with a relay, and pings through it */
#define LONG_CUT_NS    (OVERLAY_IDLE_NS / 2)
#define NEW_RELAY_NS \
    (4 * NS_PER_S) /* pause for each relay that needs a session, in a large cluster */

static size_t configured_addresses(const struct overlay *o, const struct peer *p,
                                   struct path_address out[CONFIGURED_MAX])
{
    const struct session *s = &p->fabric.session;
    size_t count = 0;

    for (size_t i = 0; i < s->addr_count; i++)
        out[count++] = (struct path_address){ .at = s->addrs[i] };
    if (count > 0 && p->link_port != 0 && o->link_port != 0 && p->link_port != s->addrs[0].port)
        out[count++] =
            (struct path_address){ .at = { .addr = s->addrs[0].addr, .port = p->link_port },
                                   .is_link_port = true };
    return count;
}

static bool is_configured(const struct peer *p)
{
    const struct session *s = &p->fabric.session;

    for (size_t i = 0; i < s->addr_count && p->route.kind == PATH_DIRECT; i++)
        if (ip_equal(&s->addrs[i].addr, &p->route.address.at.addr))
            return true;
    return false;
}

void overlay_path_configure(struct overlay *o, struct peer *p)
{
    struct path_address addresses[CONFIGURED_MAX];

    if (p->path != NULL)
        path_configure(p->path, addresses, configured_addresses(o, p, addresses), uv_hrtime());
}

/* --- Relays ---------------------------------------------------------------------------------- */

/* Best are those that this node reaches where they are configured: others will too. Those without a
 * session get one when they are tried. 0: it is of no use. */
static uint64_t relay_score(const struct overlay *o, const struct peer *relay)
{
    uint64_t chance = table_hash(relay->key_number ^ o->fabric.number ^ o->relay_draw) >> 2;
    bool is_direct = peer_is_working(relay) && relay->route.kind == PATH_DIRECT;

    if (!relay->fabric.is_stated || relay->is_down || relay->failing_since != 0 ||
        (!is_direct && relay->fabric.session.is_up))
        return 0;
    return chance + 1 + (is_direct && is_configured(relay) ? UINT64_C(1) << 61 : 0);
}

/* Asking a relay makes two sessions. If those asked for relays too when they are slow, a large cluster
 * that is short of processor time would soon do nothing but handshakes between all its nodes. Nothing is sent
 * to a peer that is cut off, so a long cut counts as a need. */
static bool needs_relays(const struct overlay *o, const struct peer *p)
{
    mono_ns now = uv_hrtime();

    return !overlay_is_large(o) || now < p->needed_until ||
           (p->is_cut && p->shared > 0 && now >= mono_after(p->failing_since, LONG_CUT_NS));
}

static void pause_new_relays(struct overlay *o, const struct path_route *relays, size_t count)
{
    for (size_t i = 0; i < count && overlay_is_large(o); i++)
        if (!overlay_peer_of_number(o, relays[i].relay)->fabric.session.is_up)
            o->new_relay_at = mono_after(MAX(o->new_relay_at, uv_hrtime()), NEW_RELAY_NS);
}

static size_t choose_relays(struct overlay *o, const struct peer *p,
                            struct path_route out[OVERLAY_RELAYS_TRIED])
{
    bool may_be_new = uv_hrtime() >= o->new_relay_at;
    uint64_t scores[OVERLAY_RELAYS_TRIED] = { 0 };
    struct map_iter it = { 0 };
    size_t count = 0;

    if (!needs_relays(o, p))
        return 0;
    o->relay_draw = table_hash(o->relay_draw + 1);
    while (map_next(&o->peers, &it)) {
        const struct peer *relay = it.value;
        bool is_eligible = relay != p && (may_be_new || relay->fabric.session.is_up);
        uint64_t score = is_eligible ? relay_score(o, relay) : 0;
        size_t worst = 0;

        for (size_t i = 1; i < OVERLAY_RELAYS_TRIED; i++)
            worst = scores[i] < scores[worst] ? i : worst;
        if (score <= scores[worst])
            continue;
        scores[worst] = score;
        out[worst] = (struct path_route){ .kind = PATH_RELAY, .relay = relay->key_number };
        count = MAX(count, worst + 1);
    }
    pause_new_relays(o, out, count);
    return count;
}

/* --- Handshakes ------------------------------------------------------------------------------ */

static bool send_hello_around(struct overlay *o, struct peer *p, struct slice packet)
{
    struct path_route relays[OVERLAY_RELAYS_TRIED];
    size_t count = choose_relays(o, p, relays);

    for (size_t i = 0; i < count; i++)
        overlay_send_packet(o, p, &relays[i], packet);
    overlay_send_packet(o, p, &(struct path_route){ .kind = PATH_LINK }, packet);
    return o->cfg.carry != NULL;
}

/* Else relays and the leader of a large cluster would keep forwarding to each dead node. */
static bool is_worth_going_around(const struct overlay *o, const struct peer *p)
{
    return !p->is_down || !overlay_is_large(o);
}

/* Only the first copy of a HELLO is answered, on the route that it came on. So direct and other routes
 * take turns: a direct one may work in one direction only. */
void overlay_path_send_hello(struct overlay *o, struct peer *p, struct slice packet)
{
    unsigned attempt = p->fabric.session.attempts;
    struct path_address addresses[CONFIGURED_MAX];
    size_t count = configured_addresses(o, p, addresses);

    if (attempt % 2 == 0 && is_worth_going_around(o, p) && send_hello_around(o, p, packet))
        return;
    if (attempt == 1 || p->route.kind == PATH_DIRECT)
        overlay_send_packet(o, p, &p->route, packet);
    for (size_t i = 0; i < count && attempt > 1; i++) {
        struct path_route route = { .kind = PATH_DIRECT, .address = addresses[i] };

        if (!path_route_equal(&route, &p->route))
            overlay_send_packet(o, p, &route, packet);
    }
}

/* A HELLO proves only one direction; the path of a peer that is up has pings for that. */
void overlay_path_on_handshake(struct peer *p, const struct fabric_note *note)
{
    if (p->path == NULL)
        p->route = note->from;
    else if (note->len == SESSION_WELCOME_LEN)
        path_on_proof(p->path, &note->from, uv_hrtime());
    else
        path_suggest(p->path, &note->from, uv_hrtime());
}

/* --- What the data-path threads see ----------------------------------------------------------- */

/* In front of a packet on the wire. A relay's second hop may be over IPv6. */
static uint32_t outer_len(const struct path_route *route)
{
    if (route->kind != PATH_DIRECT)
        return PACKET_UDP6_OVERHEAD + PACKET_RELAY_LEN;
    return route->address.at.addr.len == IP6_LEN ? PACKET_UDP6_OVERHEAD : PACKET_UDP4_OVERHEAD;
}

static void measure(struct overlay *o, struct peer *p, mono_ns now)
{
    const struct peer *relay = overlay_peer_of_number(o, p->route.relay);
    const struct path_route *first = relay != NULL ? &relay->route : &p->route;
    uint32_t top = first->kind == PATH_DIRECT ? overlay_route_mtu(&first->address.at) : 0;

    if (top == 0 || (o->cfg.underlay_mtu != 0 && top > o->underlay_mtu))
        top = o->underlay_mtu;
    p->measured = p->route;
    pmtu_init(&p->pmtu, top);
    if (p->route.kind == PATH_LINK)
        p->pmtu.size = p->pmtu.limit = PMTU_MAX;
    else
        pmtu_start(&p->pmtu, now);
}

static uint8_t own_threads(const struct peer *p)
{
    return p->path == NULL ? 0 : p->path->own_threads;
}

static bool is_same_path(const struct fabric_path *a, const struct fabric_path *b)
{
    return a->kind == b->kind && a->addr_len == b->addr_len &&
           memcmp(&a->addr, &b->addr, a->addr_len) == 0 && a->piece_max == b->piece_max &&
           a->piece_limit == b->piece_limit && a->is_link_port == b->is_link_port &&
           a->own_threads == b->own_threads && a->number == b->number && a->relay == b->relay;
}

/* If that fails, the earlier one stays. */
static void publish(struct overlay *o, struct peer *p)
{
    struct fabric_path *old = atomic_load_explicit(&p->fabric.path, memory_order_relaxed), *copy;
    uint32_t overhead = outer_len(&p->route) + PACKET_OVERHEAD;
    struct fabric_path path = { .kind = p->route.kind,
                                .piece_max = p->pmtu.size - overhead,
                                .piece_limit = p->pmtu.limit - overhead,
                                .is_link_port = p->route.address.is_link_port,
                                .own_threads = own_threads(p),
                                .number = p->key_number,
                                .relay = p->route.relay };

    if ((path.kind == PATH_DIRECT &&
         underlay_sockaddr(o->family, &p->route.address.at, &path.addr, &path.addr_len) < 0) ||
        (old != NULL && is_same_path(old, &path)))
        return;
    copy = malloc(sizeof(*copy));
    if (copy == NULL)
        return;
    *copy = path;
    atomic_store_explicit(&p->fabric.path, copy, memory_order_release);
    if (old != NULL && old->piece_limit != path.piece_limit)
        overlay_emit(o, OVERLAY_PATH_MTU, &p->fabric.node_id, 0, p->pmtu.limit, "");
    reclaim_later(&o->fabric.reclaim, old, free);
}

static mono_ns cut_at(const struct peer *p)
{
    return mono_after(p->failing_since,
                      round_trip_wait(OVERLAY_CUT_NS, CUT_TRIPS, p->fabric.session.round_trip));
}

/* The one verdict on whether containers' traffic reaches a peer. */
static void judge(struct overlay *o, struct peer *p, mono_ns now)
{
    bool was_cut = p->is_cut;

    if (peer_is_working(p) || !p->fabric.session.is_wanted)
        p->failing_since = 0;
    else if (p->failing_since == 0)
        p->failing_since = now;
    p->is_cut = p->failing_since != 0 && now >= cut_at(p);
    if (p->is_cut == was_cut)
        return;
    o->peers_cut = p->is_cut ? o->peers_cut + 1 : o->peers_cut - 1;
    if (o->on_cut != NULL)
        o->on_cut(o->cut_ctx, &p->fabric.node_id, p->is_cut);
}

/* Without memory for the machine, the route of the handshake stays. */
static void keep_machine(struct overlay *o, struct peer *p, mono_ns now)
{
    if (!p->fabric.session.is_up) {
        free(p->path);
        p->path = NULL;
    } else if (p->path == NULL && p->route.kind != PATH_NONE) {
        p->path = malloc(sizeof(*p->path));
        if (p->path != NULL)
            path_start(p->path, &p->route, o->fabric.thread_count, p->fabric.session.is_preferred,
                       now);
        overlay_path_configure(o, p);
    }
}

void overlay_path_follow(struct overlay *o, struct peer *p)
{
    struct ip_endpoint stated = session_addr(&p->fabric.session);
    mono_ns now = uv_hrtime();
    bool is_new;

    keep_machine(o, p, now);
    if (p->path != NULL && path_round_trip(p->path) != 0)
        p->fabric.session.round_trip = path_round_trip(p->path);
    if (p->path != NULL)
        p->route = *path_route(p->path);
    else if (p->route.kind == PATH_NONE && !ip_is_none(&stated.addr))
        p->route = (struct path_route){ .kind = PATH_DIRECT, .address.at = stated };
    judge(o, p, now);
    if (!p->fabric.session.is_up || p->route.kind == PATH_NONE) {
        p->measured.kind = PATH_NONE;
        p->pmtu.next_at = MONO_NEVER;
        return;
    }
    is_new = !path_route_equal(&p->route, &p->measured);
    if (is_new)
        measure(o, p, now);
    publish(o, p);
    if (is_new)
        overlay_emit(o, OVERLAY_PEER_PATH, &p->fabric.node_id, 0, 0, "");
}

/* --- Events ---------------------------------------------------------------------------------- */

static void obey(struct overlay *o, struct peer *p, struct path_output *out, mono_ns now)
{
    struct path_route relays[OVERLAY_RELAYS_TRIED];
    size_t relay_count = out->wants_relays ? choose_relays(o, p, relays) : 0;

    overlay_note_seen(o, &out->seen);
    for (size_t i = 0; i < out->count; i++) {
        struct path_message *m = &out->sends[i].message;
        const struct path_route *route = &out->sends[i].route;
        uint8_t body[PATH_MESSAGE_LEN_MAX];

        if (m->kind == PATH_OFFER || m->kind == PATH_COUNTER)
            m->address_count = overlay_own_addresses(o, m->addresses);
        overlay_send_control(o, p, route, m->kind == PATH_PING ? m->thread : 0,
                             &(struct packet_control){ .kind = PACKET_PATH },
                             slice_of(body, path_message_write(m, body)));
        if (path_route_equal(route, &p->route))
            session_on_sent(&p->fabric.session, now);
    }
    for (size_t i = 0; i < relay_count; i++)
        path_suggest(p->path, &relays[i], now);
}

void overlay_path_on_timer(struct overlay *o, struct peer *p, mono_ns now)
{
    uint32_t sizes[PMTU_PROBES_MAX];
    size_t count = pmtu_on_timer(&p->pmtu, now, sizes);
    struct path_output out;

    for (size_t i = 0; i < count; i++) {
        struct packet_control c = { .kind = PACKET_PROBE,
                                    .size = (uint16_t)(sizes[i] - outer_len(&p->route)) };

        overlay_send_control(o, p, &p->route, 0, &c, slice_of(NULL, 0));
    }
    if (p->path == NULL || now < path_deadline(p->path))
        return;
    path_on_timer(p->path, now, &out);
    obey(o, p, &out, now);
    if (!p->path->is_working)
        session_on_poke(&p->fabric.session, now); /* it may have lost its keys */
}

void overlay_path_on_control(struct overlay *o, struct peer *p, const struct fabric_note *note)
{
    const struct packet_control *c = &note->control;
    mono_ns now = uv_hrtime();
    struct path_output out;
    struct path_message m;

    if (c->kind == PACKET_PROBE) {
        overlay_send_control(o, p, &note->from, 0,
                             &(struct packet_control){ .kind = PACKET_PROBE_ACK, .size = c->size },
                             slice_of(NULL, 0));
    } else if (c->kind == PACKET_PROBE_ACK && note->from.kind == p->route.kind) {
        pmtu_on_ack(&p->pmtu, c->size + outer_len(&p->route), now);
    } else if (c->kind == PACKET_PATH && p->path != NULL &&
               path_message_read(slice_of(note->bytes, note->len), &m) == 0) {
        path_on_message(p->path, &m, &note->from, now, &out);
        obey(o, p, &out, now);
    }
}

mono_ns overlay_path_deadline(const struct peer *p)
{
    mono_ns at = pmtu_deadline(&p->pmtu);

    if (p->failing_since != 0 && !p->is_cut)
        at = MIN(at, cut_at(p));
    return p->path == NULL ? at : MIN(at, path_deadline(p->path));
}

void overlay_path_status(const struct overlay *o, const struct peer *p,
                         struct overlay_peer_status *out)
{
    const struct peer *relay = overlay_peer_of_number(o, p->route.relay);
    const struct session *s = &p->fabric.session;

    out->path_mtu = p->pmtu.limit;
    out->cut_ns = p->is_cut && !p->is_down ? uv_hrtime() - MAX(p->failing_since, p->up_at) : 0;
    out->addr = s->addrs[0];
    if (!peer_is_working(p))
        return;
    out->rtt_ns = p->path == NULL ? 0 : path_round_trip(p->path);
    out->is_configured = is_configured(p);
    if (p->route.kind == PATH_DIRECT) {
        out->route = OVERLAY_ROUTE_DIRECT;
        out->addr = p->route.address.at;
    } else if (relay != NULL) {
        out->route = OVERLAY_ROUTE_RELAY;
        out->relay = relay->fabric.node_id;
    } else if (p->route.kind == PATH_LINK) {
        out->route = OVERLAY_ROUTE_CARRIED;
    }
}
