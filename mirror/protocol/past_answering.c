/* Sends the points that the mirror, the holder or a spare requests, in portions whose size suits the link. */
#include "base/byte_order.h"
#include "mirror/points/zero_runs.h"
#include "mirror/protocol/past.h"

/* A rewind point is sent to the peer in portions, each as large as this many writes of the maximum
 * length. While the application uses the volume, a portion is only as large as one such write, so
 * that it does not delay the application's flushes. */
#define PORTION_WRITES 4
/* Each portion costs a round trip. So portions grow between distant nodes, while that makes a round no longer. */
#define DISTANT_NS         (20 * NS_PER_MS)
#define DOUBLINGS_MAX      6
#define SPARE_ROUND_MAX_NS (6 * NS_PER_S)
/* A flush waits until the receiver has synced each point that is ahead of it. */
#define POINTS_PER_REQUEST 8

static void answer(struct replica *r, struct session *s, unsigned how)
{
    const bool is_sent = how == POINT_SENT || how == SENT_AND_NEXT;
    struct past_exchange *x = &s->past;
    uint8_t data[ANSWER_LEN];
    uint8_t *at = be_put(be_put(data, (uint64_t)x->sent.since, 8), (uint64_t)x->sent.until, 8);

    (void)be_put(be_put(at, x->sent.epoch, 8), point_flags(&x->sent), 4);
    x->is_sending = how == POINT_PAUSED || how == SENT_AND_NEXT;
    x->ask_ends_round = how == POINT_SENT && x->sends_next && !x->awaits_more;
    x->awaits_more = x->awaits_more || how == POINT_PAUSED;
    session_send(r, s,
                 (struct message){ MESSAGE_ANSWER, x->answered, how,
                                   slice_of(data, is_sent ? sizeof(data) : 0) });
}

/* Returns how long a round may take if the next portion is to be larger. The mirror's rounds must stay below
 * SILENCE_NS, or take_sender() would take its transfer for dead. A drain or move waits for the spare's. */
static mono_ns longest_round(const struct replica *r, const struct session *s)
{
    const mono_ns usual = s->past.plain_round;

    return s == &r->session ? MIN(usual + usual / 4, SILENCE_NS / 2)
                            : MIN(2 * usual, SPARE_ROUND_MAX_NS);
}

static void adapt_portion(const struct replica *r, struct session *s)
{
    struct past_exchange *x = &s->past;
    const mono_ns round = r->now - x->granted_at, usual = x->plain_round;
    const bool may_grow = MIN(usual, round) >= DISTANT_NS && round <= longest_round(r, s);

    if (x->doublings == 0)
        x->plain_round = round;
    if (may_grow)
        x->doublings = MIN(x->doublings + 1, DOUBLINGS_MAX);
    else if (x->doublings > 0)
        x->doublings--;
}

static void grant_portion(struct replica *r, struct session *s)
{
    struct past_exchange *x = &s->past;

    x->plain_len = (is_in_use(r) ? 1 : PORTION_WRITES) * r->cfg.write_len_max;
    if (x->is_relayed) /* the holder's buffer has room for no more */
        x->doublings = 0;
    x->credit = x->plain_len << x->doublings;
    x->granted_at = r->now;
    x->awaits_more = false;
}

/* Returns whether `s` gets the sender. A receiver that gives up a fetch does not say so, so a transfer that
 * has stood still does not count. */
static bool take_sender(struct replica *r, struct session *s)
{
    struct past_exchange *other = s == &r->session ? &r->spare.session.past : &r->session.past;

    if (s != &r->session && other->is_sending && r->now - other->granted_at < SILENCE_NS)
        return false;
    other->is_displaced = true;
    s->past.is_displaced = false;
    return true;
}

static struct point_name name_at(const uint8_t *data, size_t index)
{
    return (struct point_name){ (wall_ns)be_get(data + index * NAME_LEN, 8),
                                be_get(data + index * NAME_LEN + 8, 8) };
}

static enum point_answer find_point(struct replica *r, struct session *s)
{
    return take_sender(r, s) ? point_send_begin(r->cfg.points, &s->past.served, &s->past.sent)
                             : POINT_FAILED;
}

static void begin_answer(struct replica *r, struct session *s, enum point_answer how)
{
    s->past.is_sending = true;
    if (how == POINT_PAUSED)
        grant_portion(r, s);
    else
        answer(r, s, how);
}

/* A spare's request goes to two copies. One that has nothing to offer must not send it looking for a shared point. */
static enum point_answer find_point_for_relay(struct replica *r, struct session *s)
{
    const enum point_answer how = find_point(r, s);

    return how == POINT_NOT_SHARED && !point_log_may_answer(r->cfg.points, &s->past.served)
               ? POINT_NONE
               : how;
}

/* The mirror was asked only for points after the holder's own. If that has been removed since, the mirror may have it. */
void past_answer_alone(struct replica *r, struct session *s)
{
    const struct point_name own = { s->past.sent.since, s->past.sent.epoch };
    const bool is_gone = own.since != 0 && point_log_find_name(r->cfg.points, own) == NULL;

    begin_answer(r, s, is_gone ? POINT_FAILED : find_point_for_relay(r, s));
}

bool past_receive_request(struct replica *r, struct session *s, const struct message *m)
{
    const uint8_t *data = m->data.ptr;
    struct past_exchange *x = &s->past;
    enum point_answer how;

    if (m->data.len != REQUEST_LEN)
        return false;
    if (x->ask_ends_round)
        adapt_portion(r, s);
    x->ask_ends_round = x->is_sending = x->awaits_more = false;
    x->relayed_as = 0;
    x->sent = (struct point){ 0 };
    x->answered = m->at;
    x->point_count = 1;
    x->served = (struct point_request){ name_at(data, 0), name_at(data, 1), name_at(data, 2) };
    x->sends_next = (m->value & ASK_TAKES_NEXT) != 0;
    x->packs = (m->value & ASK_TAKES_PACKED) != 0;
    x->is_relayed = (m->value & ASK_IS_RELAYED) != 0;
    how = x->is_relayed ? find_point_for_relay(r, s) : find_point(r, s);
    if (how == POINT_FAILED || !past_relay_is_needed(r, s, &x->served))
        begin_answer(r, s, how);
    else if (!past_relay_begin(r, how == POINT_PAUSED ? &x->sent : NULL))
        answer(r, s, POINT_FAILED);
    return true;
}

/* The point may have ended since the receiver was told to ask. The round is measured all the same. */
bool past_receive_more(struct replica *r, struct session *s, const struct message *m)
{
    if (m->at != s->past.answered || !s->past.awaits_more)
        return false;
    if (s->past.relayed_as != 0) {
        s->past.awaits_more = false;
        past_relay_more(r);
        return true;
    }
    adapt_portion(r, s);
    grant_portion(r, s);
    return true;
}

static struct slice pack(struct replica *r, const struct session *s, struct slice data)
{
    const size_t packed_len = s->past.packs ? zero_runs_pack(data, r->block) : 0;

    return packed_len == 0 ? data : slice_of(r->block, packed_len);
}

static void send_record(struct replica *r, struct session *s, const struct point_record *record)
{
    struct past_exchange *x = &s->past;
    const size_t len = r->cfg.sector_len;
    const size_t most =
        record->data == NULL ? record->count : MIN(r->cfg.write_len_max, block_len(r)) / len;

    for (size_t i = 0; i < record->count; i += most) {
        const size_t count = MIN(record->count - i, most);

        session_send(r, s,
                     (struct message){
                         MESSAGE_RECORD, x->answered, (record->sector + i) << COUNT_BITS | count,
                         record->data == NULL
                             ? slice_of(NULL, 0)
                             : pack(r, s, slice_of(record->data + i * len, count * len)) });
    }
    x->credit -= MIN(x->credit, (record->data == NULL ? 1 : record->count) * len);
}

/* Each point counts as a plain portion, so none follows unasked between near nodes. */
static bool begin_next(struct replica *r, struct session *s)
{
    struct past_exchange *x = &s->past;
    const struct point_request q = request_after(&x->served, &x->sent);
    struct point next;

    if (!x->sends_next || x->point_count == POINTS_PER_REQUEST || x->credit <= x->plain_len ||
        past_relay_is_needed(r, s, &q) ||
        point_send_begin(r->cfg.points, &q, &next) != POINT_PAUSED)
        return false;
    answer(r, s, SENT_AND_NEXT);
    x->sent = next;
    x->point_count++;
    x->credit -= x->plain_len;
    return true;
}

static bool has_sent_plain_portion(const struct past_exchange *x)
{
    return x->credit + x->plain_len <= x->plain_len << x->doublings;
}

void past_send_portion(struct replica *r, struct session *s)
{
    struct past_exchange *x = &s->past;

    while (x->is_sending && x->credit > 0 && session_can_send(r, s)) {
        struct point_record record;
        enum point_answer how =
            x->is_displaced ? POINT_FAILED : point_send_next(r->cfg.points, &record);

        if (how == POINT_PAUSED)
            send_record(r, s, &record);
        else if (how == POINT_SENT && begin_next(r, s))
            how = POINT_PAUSED;
        if (how != POINT_PAUSED || (has_sent_plain_portion(x) && !x->awaits_more))
            answer(r, s, how);
    }
}
