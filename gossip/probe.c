/* A probe uses one of GOSSIP_PROBES_MAX slots from its first ping to its answer or its failure.
 * Answers are matched by a random number, so an attacker cannot guess it and late answers to
 * earlier probes are ignored.
 *
 * A late answer is still used to measure the round trip. Otherwise a member whose round trip
 * exceeds the timeout would never be measured. For that purpose the first ping of a probe has a
 * number of its own, which is kept in the member's entry. */
#include "gossip/probe.h"

#include <string.h>

#include "gossip/candidate.h"
#include "gossip/contact.h"
#include "gossip/dissemination.h"
#include "gossip/patience.h"
#include "gossip/view.h"

#define RTT_UNKNOWN    (150 * NS_PER_MS) /* first probe of a member */
#define INDIRECT_PINGS 3 /* and as many direct timeouts, so that packet loss alone rarely accuses */
#define PAUSE_DIVISOR  4 /* pings pause for this fraction of the probe's age */
#define JITTER_DIVISOR 8 /* of the interval, so that members do not probe at the same time */
#define CONTACT_WAIT   NS_PER_S
#define FARTHEST_DECAY 16 /* `farthest` loses this fraction with each answer */

static mono_ns stretch(const struct gossip *g, mono_ns t)
{
    return t * (g->health + 1);
}

mono_ns probe_distance(const struct gossip *g, const struct member *m)
{
    mono_ns distance = m == NULL || m->peer == NULL ? 0 : round_trip_get(&m->peer->distance);

    return distance != 0 ? distance : g->probes.farthest;
}

/* Smoothed round trip plus four deviations, within the configured bounds. */
static mono_ns direct_timeout(const struct gossip *g, const struct member *m)
{
    mono_ns t = RTT_UNKNOWN;

    if (m != NULL && m->peer != NULL && m->peer->srtt_us > 0)
        t = (m->peer->srtt_us + 4 * (mono_ns)m->peer->rttvar_us) * NS_PER_US;
    t = stretch(g, MIN(MAX(t, g->cfg.rtt_floor), g->cfg.rtt_ceiling));
    return MAX(t, probe_distance(g, m) * 3 / 2);
}

static void measure_rtt(struct peer *p, mono_ns rtt)
{
    uint32_t us = (uint32_t)MIN(MAX(rtt / NS_PER_US, 1), UINT32_MAX / 8);
    uint32_t off;

    if (p->srtt_us == 0) {
        p->srtt_us = us;
        p->rttvar_us = us / 2;
        return;
    }
    off = us > p->srtt_us ? us - p->srtt_us : p->srtt_us - us;
    p->rttvar_us = p->rttvar_us - p->rttvar_us / 4 + off / 4;
    p->srtt_us = MAX(p->srtt_us - p->srtt_us / 8 + us / 8, 1);
}

bool probe_is_held(const struct gossip *g, const struct member *m)
{
    return m->peer != NULL && g->now < m->peer->link_until;
}

static struct probe *find_target(struct gossip *g, node_ref target, enum probe_purpose purpose)
{
    for (size_t i = 0; i < GOSSIP_PROBES_MAX && g->probes.used_count > 0; i++) {
        struct probe *p = &g->probes.list[i];

        if (p->used && p->target == target && p->purpose == purpose)
            return p;
    }
    return NULL;
}

static struct probe *find_seq(struct gossip *g, uint32_t seq)
{
    for (size_t i = 0; i < GOSSIP_PROBES_MAX && g->probes.used_count > 0; i++) {
        struct probe *p = &g->probes.list[i];

        if (p->used && p->seq == (seq | 1))
            return p;
    }
    return NULL;
}

static struct probe *take_place(struct gossip *g)
{
    for (size_t i = 0; i < GOSSIP_PROBES_MAX; i++) {
        struct probe *p = &g->probes.list[i];

        if (p->used)
            continue;
        memset(p, 0, sizeof(*p));
        p->used = true;
        do {
            p->seq = (uint32_t)prng_u64(&g->prng) | 1;
        } while (p->seq == 1);
        p->sent = g->now;
        g->probes.used_count++;
        return p;
    }
    g->stats.refused_full++;
    return NULL;
}

static void give_back(struct gossip *g, struct probe *p)
{
    p->used = false;
    g->probes.used_count--;
}

static void write_accusations(struct draft *d, const struct member *m)
{
    for (unsigned i = 0; m->suspicion != NULL && i < m->suspicion->count; i++) {
        if (!write_accusation(&d->body, &m->suspicion->by[i]))
            return;
    }
}

/* Times this ping, unless an earlier ping is still being timed. That ping is given up only when
 * no possible distance could explain its delay. */
static void time_ping(const struct gossip *g, struct peer *peer, uint32_t seq)
{
    if (peer->timed_seq != 0 && g->now - peer->timed_at < ROUND_TRIP_MAX_NS)
        return;
    peer->timed_seq = seq;
    peer->timed_at = g->now;
}

static void send_ping(struct gossip *g, const struct probe *p, struct member *m)
{
    const struct message_ping ping = { .seq = p->resent ? p->seq - 1 : p->seq,
                                       .target = p->target };
    struct draft d;

    if (m != NULL && !p->resent && member_peer(m) != NULL)
        time_ping(g, m->peer, p->seq);
    draft_begin(g, &d, &p->addr);
    write_ping(&d.body, &ping);
    if (m != NULL)
        write_accusations(&d, m);
    if (p->purpose == PROBE_CONTACT) /* it may lack our record, or consider us unreachable */
        (void)write_member_record(&d.body, g->self, SIZE_MAX); /* no room: it will request it */
    draft_send_piggyback(g, &d, m);
}

void probe_start(struct gossip *g, struct member *m)
{
    struct probe *p;

    if (find_target(g, m->ref, PROBE_OWN) != NULL)
        return;
    p = take_place(g);
    if (p == NULL)
        return;
    p->purpose = PROBE_OWN;
    p->target = m->ref;
    p->addr = record_of(m->record).addr;
    p->deadline = mono_after(g->now, direct_timeout(g, m));
    g->stats.probes++;
    send_ping(g, p, m);
}

void probe_contact(struct gossip *g, struct member *m, const struct gossip_addr *addr)
{
    struct probe *p = take_place(g);

    if (p == NULL)
        return;
    p->purpose = PROBE_CONTACT;
    p->target = m == NULL ? 0 : m->ref;
    p->addr = *addr;
    p->deadline = mono_after(g->now, round_trip_wait(CONTACT_WAIT, 2, probe_distance(g, m)));
    send_ping(g, p, m);
}

/* The sender has our record, but we do not have its record. After a restart without contacts this
 * is the only way to find others. */
static void ask_who(struct draft *d, node_ref sender)
{
    uint8_t bytes[sizeof(node_ref)];
    struct writer w = writer_of(bytes, sizeof(bytes));

    write_u64(&w, sender);
    (void)write_message(&d->body, MESSAGE_WANT, slice_of(bytes, sizeof(bytes)),
                        (struct slice){ 0 }); /* no room: the next ping tries again */
}

void probe_on_ping(struct gossip *g, const struct message_ping *ping, node_ref sender,
                   struct member *from, const struct gossip_addr *addr)
{
    const struct message_ack ack = { .seq = ping->seq, .subject = g->self->ref };
    bool known = from != NULL && (from->status == GOSSIP_ALIVE || from->status == GOSSIP_SUSPECT);
    struct draft d;

    if (sender == g->self->ref)
        return; /* our own address among our contacts */
    draft_begin(g, &d, addr);
    if (ping->target != 0 && ping->target != g->self->ref) {
        /* Another node uses this address now. Send our record; this probe stays unanswered. */
        g->stats.misdirected++;
        (void)write_member_record(&d.body, g->self, META_INLINE_MAX);
        draft_send(g, &d);
        return;
    }
    write_ack(&d.body, &ack);
    if (from != NULL)
        write_accusations(&d, from);
    if (!known || ping->target == 0)
        (void)write_member_record(&d.body, g->self, SIZE_MAX);
    if (from == NULL && candidate_is_welcome(g, sender))
        ask_who(&d, sender);
    draft_send_piggyback(g, &d, from);
}

static void pass_on_ack(struct gossip *g, const struct probe *p)
{
    const struct message_ack ack = { .seq = p->requester_seq, .subject = p->target };
    struct draft d;

    draft_begin(g, &d, &p->requester);
    write_ack(&d.body, &ack);
    draft_send(g, &d);
}

static void send_nack(struct gossip *g, const struct gossip_addr *to, uint32_t seq)
{
    const struct message_nack nack = { .seq = seq };
    struct draft d;

    draft_begin(g, &d, to);
    write_nack(&d.body, &nack);
    draft_send(g, &d);
}

/* Ends a probe that was answered. `m` is the probed member if the answer came directly from it,
 * and otherwise NULL. */
static void finish(struct gossip *g, struct probe *p, struct member *m, node_ref sender)
{
    if (m != NULL && member_peer(m) != NULL) {
        m->peer->heard = g->now;
        m->peer->answered_at = g->now + g->stalled;
        if (!p->resent)
            measure_rtt(m->peer, g->now - p->sent);
    }
    switch (p->purpose) {
    case PROBE_OWN:
        health_add(g, -1);
        break;
    case PROBE_HELP:
        pass_on_ack(g, p);
        break;
    case PROBE_CONTACT:
        contact_answered(g, &p->addr, sender);
        break;
    }
    give_back(g, p);
}

/* Records the round trip of the timed ping. An unusually slow answer may mean a distant member,
 * or only a stall. Another probe is started at once to find out. */
static void measure_distance(struct gossip *g, struct member *m)
{
    struct round_trip *distance = &m->peer->distance;
    mono_ns sample = MIN(g->now - m->peer->timed_at, ROUND_TRIP_MAX_NS);
    mono_ns farthest = g->probes.farthest - g->probes.farthest / FARTHEST_DECAY, confirmed = 0;

    m->peer->timed_seq = 0;
    round_trip_add(distance, sample);
    if (round_trip_is_confirmed(distance))
        confirmed = round_trip_get(distance);
    g->probes.farthest = MAX(farthest, confirmed);
    if (sample > MAX(g->cfg.rtt_floor, 2 * confirmed) && m->live_index != NOT_LIVE)
        probe_start(g, m);
}

void probe_on_ack(struct gossip *g, const struct message_ack *ack, node_ref sender)
{
    struct member *m = sender == ack->subject ? member_find(&g->members, sender) : NULL;
    struct probe *p = find_seq(g, ack->seq);

    if (p != NULL && (p->target == 0 || p->target == ack->subject))
        finish(g, p, m, sender);
    if (m != NULL && m->peer != NULL && ack->seq != 0 && ack->seq == m->peer->timed_seq)
        measure_distance(g, m);
}

void probe_on_ping_req(struct gossip *g, const struct message_ping_req *req,
                       const struct gossip_addr *addr)
{
    struct member *m = member_find(&g->members, req->target);
    struct probe *p;

    if (m == NULL || m == g->self || m->record == NULL) {
        send_nack(g, addr, req->seq);
        return;
    }
    p = take_place(g);
    if (p == NULL)
        return;
    p->purpose = PROBE_HELP;
    p->target = m->ref;
    p->addr = record_of(m->record).addr;
    p->requester = *addr;
    p->requester_seq = req->seq;
    p->deadline = mono_after(g->now, direct_timeout(g, m));
    send_ping(g, p, m);
}

void probe_on_nack(struct gossip *g, const struct message_nack *nack)
{
    struct probe *p = find_seq(g, nack->seq);

    if (p != NULL && p->nacks_due > 0)
        p->nacks_due--;
}

static void ping_again(struct gossip *g, struct probe *p, struct member *m)
{
    p->repeats++;
    p->deadline = mono_after(g->now, MAX(direct_timeout(g, m), (g->now - p->sent) / PAUSE_DIVISOR));
    send_ping(g, p, m);
}

/* The direct ping was not answered in time: ping again, and ask helpers to ping. */
static void go_indirect(struct gossip *g, struct probe *p, struct member *m)
{
    struct message_ping_req req = { .seq = p->seq, .target = p->target };
    struct member *helpers[GOSSIP_HELPERS];
    size_t count = members_sample(&g->members, &g->prng, m, GOSSIP_HELPERS, helpers);

    if (member_peer(m) != NULL)
        m->peer->failed = g->now;
    p->indirect = p->resent = true;
    p->nacks_due = (unsigned)count;
    for (size_t i = 0; i < count; i++) {
        struct record r = record_of(helpers[i]->record);
        struct draft d;

        draft_begin(g, &d, &r.addr);
        write_ping_req(&d.body, &req);
        draft_send_piggyback(g, &d, helpers[i]);
    }
    ping_again(g, p, m);
}

static void fail_own(struct gossip *g, struct probe *p, struct member *m)
{
    size_t asked = MIN(g->members.live_count, GOSSIP_HELPERS);

    g->stats.probes_failed++;
    /* If the helpers did not answer either, this node may be at fault: [Lifeguard] IV-A. */
    health_add(g, asked > 0 ? (int)p->nacks_due : 1);
    give_back(g, p);
    if (probe_is_held(g, m) || (m->status != GOSSIP_ALIVE && m->status != GOSSIP_SUSPECT))
        return;
    view_accuse(g, m);
}

static void fail_help(struct gossip *g, struct probe *p, struct member *m)
{
    if (member_peer(m) != NULL)
        m->peer->failed = g->now;
    send_nack(g, &p->requester, p->requester_seq);
    give_back(g, p);
}

/* A phase of a probe is over without an answer. */
static void expire(struct gossip *g, struct probe *p)
{
    struct member *m = member_find(&g->members, p->target);

    if (p->purpose == PROBE_CONTACT || m == NULL || m->record == NULL) {
        give_back(g, p); /* the member was forgotten meanwhile */
    } else if (p->purpose == PROBE_HELP) {
        if (p->resent) {
            fail_help(g, p, m);
            return;
        }
        p->resent = true;
        p->deadline = mono_after(g->now, direct_timeout(g, m));
        send_ping(g, p, m);
    } else if (!p->indirect) {
        go_indirect(g, p, m);
    } else if (p->repeats < INDIRECT_PINGS || g->now - p->sent < patience_get(g)) {
        ping_again(g, p, m);
    } else {
        fail_own(g, p, m);
    }
}

void probe_on_send_failed(struct gossip *g, const struct gossip_addr *addr)
{
    for (size_t i = 0; i < GOSSIP_PROBES_MAX && g->probes.used_count > 0; i++) {
        struct probe *p = &g->probes.list[i];

        if (p->used && !p->resent && p->purpose != PROBE_CONTACT &&
            gossip_addr_equal(&p->addr, addr))
            p->deadline = g->now; /* do not wait for the direct timeout */
    }
}

void probe_on_link_alive(struct gossip *g, struct member *m)
{
    struct probe *p = find_target(g, m->ref, PROBE_OWN);

    if (member_peer(m) != NULL)
        m->peer->link_until = mono_after(g->now, g->cfg.link_hold);
    if (p != NULL)
        give_back(g, p);
}

void probe_on_link_lost(struct gossip *g, struct member *m)
{
    if (m->peer != NULL)
        m->peer->link_until = 0;
    if (m->live_index != NOT_LIVE)
        probe_start(g, m);
}

/* The next member of the round; a new round is shuffled. */
static void take_turn(struct gossip *g)
{
    if (g->members.live_count == 0)
        return;
    if (g->probes.cursor >= g->members.live_count) {
        members_shuffle_live(&g->members, &g->prng);
        g->probes.cursor = 0;
    }
    probe_start(g, member_at(&g->members, g->members.live[g->probes.cursor++]));
}

static mono_ns next_turn(struct gossip *g)
{
    mono_ns interval = stretch(g, g->cfg.probe_interval);
    mono_ns jitter = interval / JITTER_DIVISOR;

    return mono_after(g->now, interval - jitter + prng_below(&g->prng, 2 * jitter + 1));
}

void probe_run(struct gossip *g)
{
    for (size_t i = 0; i < GOSSIP_PROBES_MAX && g->probes.used_count > 0; i++) {
        struct probe *p = &g->probes.list[i];

        if (p->used && p->deadline <= g->now)
            expire(g, p);
    }
    if (g->probes.next <= g->now) {
        g->probes.next = next_turn(g);
        take_turn(g);
    }
}

mono_ns probe_deadline(const struct gossip *g)
{
    mono_ns deadline = g->probes.next;
    size_t seen = 0;

    for (size_t i = 0; i < GOSSIP_PROBES_MAX && seen < g->probes.used_count; i++) {
        const struct probe *p = &g->probes.list[i];

        if (!p->used)
            continue;
        seen++;
        deadline = MIN(deadline, p->deadline);
    }
    return deadline;
}
