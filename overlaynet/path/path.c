/* Routes are chosen only at the moment of an answer, so nothing has to remember for how long one
 * counts. A route that fails is forgotten unless it is configured: the next search finds it again. */
#include "overlaynet/path/path.h"

#include "base/check.h"

enum rank { RANK_CONFIGURED, RANK_PRIVATE, RANK_PUBLIC, RANK_RELAY, RANK_LINK };

bool path_route_equal(const struct path_route *a, const struct path_route *b)
{
    return a->kind == b->kind && (a->kind != PATH_RELAY || a->relay == b->relay) &&
           (a->kind != PATH_DIRECT || path_address_equal(&a->address, &b->address));
}

/* RFC 1918, RFC 6598 (which VPNs use), RFC 4193, and loopback. */
static bool is_private(const struct ip_addr *a)
{
    const uint8_t *b = a->bytes;

    if (a->len == IP6_LEN)
        return (b[0] & 0xfe) == 0xfc;
    return b[0] == 10 || b[0] == 127 || (b[0] == 172 && (b[1] & 0xf0) == 16) ||
           (b[0] == 192 && b[1] == 168) || (b[0] == 100 && (b[1] & 0xc0) == 64);
}

static enum rank rank_of(const struct path_candidate *c)
{
    if (c->route.kind != PATH_DIRECT)
        return c->route.kind == PATH_RELAY ? RANK_RELAY : RANK_LINK;
    if (!is_private(&c->route.address.at.addr))
        return RANK_PUBLIC;
    return c->is_configured ? RANK_CONFIGURED : RANK_PRIVATE;
}

static struct path_candidate *chosen(struct peer_path *p)
{
    return &p->candidates[p->chosen];
}

/* One lost ping is reason enough for a route of the same rank: the peer has probably moved. */
static bool is_better(struct peer_path *p, const struct path_candidate *c)
{
    const struct path_candidate *own = chosen(p);
    bool has_lost_ping = own->is_asked && own->pings > 1;

    return !p->is_working || rank_of(c) < rank_of(own) ||
           (has_lost_ping && rank_of(c) == rank_of(own));
}

/* --- Candidates ------------------------------------------------------------------------------ */

static bool is_kept(struct peer_path *p, const struct path_candidate *c)
{
    return c->is_configured || c->route.kind == PATH_LINK || c == chosen(p);
}

/* Finds or adds. NULL: all slots are in use. */
static struct path_candidate *candidate(struct peer_path *p, const struct path_route *route,
                                        mono_ns now)
{
    struct path_candidate *spare = NULL;

    for (size_t i = 0; i < PATH_ROUTES_MAX; i++) {
        struct path_candidate *c = &p->candidates[i];

        if (path_route_equal(&c->route, route))
            return c;
        if (c->route.kind == PATH_NONE || (spare == NULL && !c->is_asked && !is_kept(p, c)))
            spare = c;
    }
    if (spare != NULL)
        *spare = (struct path_candidate){ .route = *route, .added_at = now, .ping_at = MONO_NEVER };
    return spare;
}

static void ask(struct path_candidate *c, mono_ns now)
{
    if (c->is_asked)
        return;
    c->is_asked = true;
    c->pings = 0;
    c->ping_at = now;
}

void path_suggest(struct peer_path *p, const struct path_route *route, mono_ns now)
{
    struct path_candidate *c = candidate(p, route, now);

    if (c != NULL && is_better(p, c))
        ask(c, now);
}

void path_configure(struct peer_path *p, const struct path_address *addresses, size_t count,
                    mono_ns now)
{
    for (size_t i = 0; i < PATH_ROUTES_MAX; i++)
        p->candidates[i].is_configured = false;
    for (size_t i = 0; i < count; i++) {
        struct path_route route = { .kind = PATH_DIRECT, .address = addresses[i] };
        struct path_candidate *c = candidate(p, &route, now);

        if (c != NULL)
            c->is_configured = true;
    }
    p->search_at = now;
}

void path_start(struct peer_path *p, const struct path_route *first, unsigned thread_count,
                bool leads, mono_ns now)
{
    CHECK(first->kind != PATH_NONE && thread_count <= PATH_THREADS_MAX);
    *p = (struct peer_path){ .is_working = true,
                             .idle = leads ? PATH_IDLE_NS : PATH_IDLE_NS + PATH_WAIT_NS,
                             .answered_at = now,
                             .search_at = now,
                             .pause = PATH_SEARCH_MIN_NS,
                             .thread_count = thread_count,
                             .threads_at = MONO_NEVER,
                             .chosen_at = now };
    p->candidates[0] = (struct path_candidate){ .route = *first, .added_at = now };
    ask(chosen(p), now);
    CHECK(candidate(p, &(struct path_route){ .kind = PATH_LINK }, now) != NULL);
}

/* --- Choosing -------------------------------------------------------------------------------- */

static void choose(struct peer_path *p, struct path_candidate *c, mono_ns now)
{
    if (!p->is_working)
        path_search_anew(p, now); /* offers have a way now */
    p->is_working = true;
    if (c == chosen(p))
        return;
    if (!chosen(p)->is_asked)
        chosen(p)->ping_at = MONO_NEVER;
    p->chosen = (unsigned)(c - p->candidates);
    p->chosen_at = now;
    p->own_threads = p->threads_pending = p->threads_doubted = 0;
    p->threads_at = now;
}

static void on_answer(struct peer_path *p, struct path_candidate *c, mono_ns now)
{
    c->is_asked = false;
    c->ping_at = MONO_NEVER;
    if (is_better(p, c))
        choose(p, c, now);
    if (c != chosen(p))
        return;
    p->answered_at = now;
    c->ping_at = mono_after(now, now < p->busy_until ? PATH_BUSY_NS : p->idle);
}

static void on_silence(struct peer_path *p, struct path_candidate *c, mono_ns now)
{
    c->is_asked = false;
    c->ping_at = MONO_NEVER;
    if (c == chosen(p) && p->is_working) {
        p->is_working = false;
        p->search_at = now;
    } else if (!is_kept(p, c)) {
        *c = (struct path_candidate){ 0 };
    }
}

void path_on_proof(struct peer_path *p, const struct path_route *route, mono_ns now)
{
    struct path_candidate *c = candidate(p, route, now);

    if (c != NULL)
        on_answer(p, c, now);
}

void path_on_used(struct peer_path *p, mono_ns now)
{
    struct path_candidate *c = chosen(p);

    p->busy_until = mono_after(now, 2 * PATH_BUSY_NS);
    if (p->is_working && !c->is_asked)
        c->ping_at = MIN(c->ping_at, MAX(now, mono_after(p->answered_at, PATH_BUSY_NS)));
    if (p->threads_at == MONO_NEVER)
        p->threads_at = now;
}

void path_search_anew(struct peer_path *p, mono_ns now)
{
    p->pause = PATH_SEARCH_MIN_NS;
    p->search_at = now;
}

/* --- Sending --------------------------------------------------------------------------------- */

static struct path_message *add_send(struct path_output *out, const struct path_route *route,
                                     enum path_message_kind kind)
{
    struct path_send *s;

    CHECK(out->count < ARRAY_LEN(out->sends));
    s = &out->sends[out->count++];
    *s = (struct path_send){ .route = *route, .message.kind = kind };
    return &s->message;
}

static void tell_address(struct path_message *m, const struct path_route *route)
{
    if (route->kind == PATH_DIRECT)
        m->addresses[m->address_count++] = route->address;
}

static void send_ping(struct peer_path *p, struct path_candidate *c, mono_ns now,
                      struct path_output *out)
{
    struct path_message *m = add_send(out, &c->route, PATH_PING);
    mono_ns measured = round_trip_get(&c->round_trip);

    m->slot = (uint8_t)(c - p->candidates);
    m->stamp = now;
    m->is_steady = c == chosen(p) && p->is_working && c->pings == 0 && measured != 0;
    if (m->is_steady)
        tell_address(m, &c->route);
    c->pings++;
    c->ping_at = mono_after(
        now, round_trip_wait(PATH_WAIT_NS, 2, measured != 0 ? measured : path_round_trip(p)));
}

/* A thread gives up its own port when a ping and its repetition are lost. */
static void ping_threads(struct peer_path *p, mono_ns now, struct path_output *out)
{
    uint8_t doubted = p->threads_pending & p->own_threads;

    p->threads_at = MONO_NEVER;
    if (now >= p->busy_until || path_route(p)->kind != PATH_DIRECT || p->thread_count < 2)
        return;
    p->own_threads &= (uint8_t) ~(doubted & p->threads_doubted);
    p->threads_doubted = doubted;
    for (unsigned thread = 1; thread < p->thread_count; thread++) {
        struct path_message *m = add_send(out, path_route(p), PATH_PING);

        m->thread = (uint8_t)thread;
        m->stamp = now;
        p->threads_pending |= (uint8_t)(1U << thread);
    }
    p->threads_at = mono_after(now, PATH_THREADS_NS);
}

static void search(struct peer_path *p, mono_ns now, struct path_output *out)
{
    bool is_direct = path_route(p)->kind == PATH_DIRECT;

    for (size_t i = 0; i < PATH_ROUTES_MAX; i++)
        if (p->candidates[i].route.kind != PATH_NONE && is_better(p, &p->candidates[i]))
            ask(&p->candidates[i], now);
    out->wants_relays = !p->is_working || path_route(p)->kind == PATH_LINK;
    if (!p->is_working)
        p->pause = PATH_SEARCH_MIN_NS;
    p->search_at = mono_after(now, p->pause);
    p->pause = MIN(2 * p->pause, is_direct ? PATH_SEARCH_DIRECT_NS : PATH_SEARCH_MAX_NS);
}

static void clear_output(struct path_output *out)
{
    out->count = 0;
    out->wants_relays = false;
    out->seen = (struct path_address){ 0 };
}

static bool is_settled(const struct peer_path *p)
{
    return p->is_working && rank_of(&p->candidates[p->chosen]) == RANK_CONFIGURED;
}

void path_on_timer(struct peer_path *p, mono_ns now, struct path_output *out)
{
    clear_output(out);
    for (size_t i = 0; i < PATH_ROUTES_MAX; i++) {
        struct path_candidate *c = &p->candidates[i];

        if (c->is_asked && c->pings == PATH_TRIES && now >= c->ping_at)
            on_silence(p, c, now);
    }
    if (!is_settled(p) && now >= p->search_at) {
        search(p, now, out);
        if (p->is_working)
            (void)add_send(out, path_route(p), PATH_OFFER); /* the host completes it */
    }
    for (size_t i = 0; i < PATH_ROUTES_MAX; i++) {
        struct path_candidate *c = &p->candidates[i];

        if (c->route.kind == PATH_NONE || now < c->ping_at)
            continue;
        ask(c, now);
        send_ping(p, c, now, out);
    }
    if (now >= p->threads_at)
        ping_threads(p, now, out);
}

mono_ns path_deadline(const struct peer_path *p)
{
    mono_ns at = is_settled(p) ? p->threads_at : MIN(p->threads_at, p->search_at);

    for (size_t i = 0; i < PATH_ROUTES_MAX; i++)
        if (p->candidates[i].route.kind != PATH_NONE)
            at = MIN(at, p->candidates[i].ping_at);
    return at;
}

/* --- Receiving ------------------------------------------------------------------------------- */

static void on_ping(struct peer_path *p, const struct path_message *m,
                    const struct path_route *from, mono_ns now, struct path_output *out)
{
    struct path_message *pong = add_send(out, m->thread == 0 ? from : path_route(p), PATH_PONG);
    struct path_candidate *c = chosen(p);

    pong->slot = m->slot;
    pong->thread = m->thread;
    pong->stamp = m->stamp;
    if (m->thread != 0)
        return; /* nothing receives at a thread's own port */
    tell_address(pong, from);
    path_suggest(p, from, now);
    /* The peer's pings show that both directions work, as long as they come. */
    if (m->is_steady && p->is_working && !c->is_asked && now >= p->busy_until &&
        path_route_equal(from, &c->route))
        c->ping_at = mono_after(now, PATH_IDLE_NS + PATH_WAIT_NS);
}

static void on_pong(struct peer_path *p, const struct path_message *m, mono_ns now)
{
    struct path_candidate *c;

    if (m->stamp > now || m->slot >= PATH_ROUTES_MAX || m->thread >= p->thread_count)
        return;
    if (m->thread != 0) {
        if (m->stamp >= p->chosen_at && path_route(p)->kind == PATH_DIRECT) {
            p->own_threads |= (uint8_t)(1U << m->thread);
            p->threads_pending &= (uint8_t) ~(1U << m->thread);
        }
        return;
    }
    c = &p->candidates[m->slot];
    if (c->route.kind == PATH_NONE || m->stamp < c->added_at)
        return; /* about an earlier route in that slot */
    round_trip_add(&c->round_trip, now - m->stamp);
    on_answer(p, c, now);
}

/* All are pinged, also those that would not be better: the peer may need the way that this opens. */
static void on_offer(struct peer_path *p, const struct path_message *m,
                     const struct path_route *from, mono_ns now, struct path_output *out)
{
    for (size_t i = 0; i < m->address_count; i++) {
        struct path_route route = { .kind = PATH_DIRECT, .address = m->addresses[i] };
        struct path_candidate *c = candidate(p, &route, now);

        if (c != NULL)
            ask(c, now);
    }
    if (m->kind == PATH_COUNTER)
        return;
    search(p, now, out); /* together, so that both pause together */
    (void)add_send(out, from, PATH_COUNTER);
}

void path_on_message(struct peer_path *p, const struct path_message *m,
                     const struct path_route *from, mono_ns now, struct path_output *out)
{
    clear_output(out);
    if (m->kind == PATH_OFFER || m->kind == PATH_COUNTER) {
        on_offer(p, m, from, now, out);
        return;
    }
    if (m->address_count > 0)
        out->seen = m->addresses[0];
    if (m->kind == PATH_PING)
        on_ping(p, m, from, now, out);
    else
        on_pong(p, m, now);
}
