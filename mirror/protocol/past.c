/* Exchanges points (saved past states of the volume) between the two copies, so that each copy gets
 * the points that it has missed. During a full comparison of the copies, this module also makes
 * each copy verify the files that store its points. points/transfer.h defines the requests.
 *
 * Once the mirror has caught up, either copy can ask the other for one point at a time. The point
 * is sent in small portions, so that it does not hold up flushes on the same connection:
 *   - The receiver requests the point with ASK.
 *   - The sender replies with one portion: some RECORD messages, and then an ANSWER.
 *   - If the ANSWER says "paused", the receiver requests the next portion with MORE.
 *
 * Between distant nodes that ANSWER comes early in the portion, so that the link is not idle until MORE arrives.
 * And if a point ends within a portion, the sender goes on with the point before it. A mirror takes that one only
 * if its own next request is the same; it reads no message until it has stored the former point, and knows.
 *
 * A spare asks the holder too, which asks only its mirror. The holder sends one point at a time, and the mirror
 * comes first. */
#include <string.h>

#include "base/byte_order.h"
#include "mirror/points/transfer.h"
#include "mirror/points/zero_runs.h"
#include "mirror/protocol/impl.h"

#define NAME_LEN    16
#define REQUEST_LEN (3 * NAME_LEN)
#define ANSWER_LEN  28
#define COUNT_BITS  8

enum { ASK_TAKES_PACKED = 1, ASK_TAKES_NEXT = 2 };
#define SENT_AND_NEXT (POINT_PAUSED + 1) /* as POINT_SENT, and the next point follows unasked */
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

bool past_is_exchanged(const struct replica *r, const struct session *s)
{
    return r->cfg.points != NULL && s->protocol >= 4;
}

static bool are_both_whole(const struct replica *r)
{
    return replica_is_holder(r) ? holder_has_whole_mirror(r) : r->session.stage == STAGE_CAUGHT_UP;
}

/* Returns whether this copy of the volume may need to fetch rewind points from its peer. This
 * includes a mirror that is still catching up, which cannot know yet what it has missed. */
bool past_is_lacking(const struct replica *r)
{
    if (r->points.command.keep == 0 || (is_connected(r) && !past_is_exchanged(r, &r->session)))
        return false;
    return point_log_lacks_past(r->cfg.points) ||
           (point_log_was_absent(r->cfg.points) && !are_both_whole(r));
}

/* --- Asking */

static bool may_ask(const struct replica *r)
{
    return r->disk_error == 0 && !r->is_closing && past_is_exchanged(r, &r->session) &&
           r->session.stage == STAGE_CAUGHT_UP && are_both_whole(r);
}

static uint8_t *put_name(uint8_t *out, struct point_name name)
{
    return be_put(be_put(out, (uint64_t)name.since, 8), name.epoch, 8);
}

static void put_request(uint8_t out[REQUEST_LEN], const struct point_request *q)
{
    (void)put_name(put_name(put_name(out, q->before), q->shared), q->after);
}

static struct point_request request_after(const struct point_request *q, const struct point *sent)
{
    const struct point_name name = { sent->since, sent->epoch };

    return (struct point_request){ name, name, q->after };
}

static void begin_fetch(struct replica *r, bool next_follows)
{
    struct past_exchange *x = &r->session.past;
    uint8_t data[REQUEST_LEN], following[REQUEST_LEN];

    put_request(following, &x->request);
    if (!point_fetch_begin(r->cfg.points, &x->request))
        return;
    put_request(data, &x->request);
    if (next_follows && memcmp(data, following, sizeof(data)) == 0)
        return;
    x->is_paused = false;
    /* A holder must always read its mirror's answers. */
    replica_send(r,
                 (struct message){ MESSAGE_ASK, ++x->asked,
                                   ASK_TAKES_PACKED | (replica_is_holder(r) ? 0 : ASK_TAKES_NEXT),
                                   slice_of(data, sizeof(data)) });
}

static void ask(struct replica *r)
{
    struct past_exchange *x = &r->session.past;
    const bool next_follows = x->next_follows;

    if (point_fetch_is_storing(r->cfg.points))
        return;
    x->next_follows = false;
    begin_fetch(r, next_follows);
    if (x->is_paused && point_fetch_is_open(r->cfg.points) &&
        point_fetch_wants_more(r->cfg.points)) {
        x->is_paused = false;
        replica_send(r, (struct message){ .kind = MESSAGE_MORE, .at = x->asked });
    }
}

bool past_can_receive(const struct replica *r)
{
    return !r->session.past.next_follows || !may_ask(r);
}

static bool is_awaited(const struct replica *r, const struct session *s, const struct message *m)
{
    return s == &r->session && m->at == s->past.asked && point_fetch_is_open(r->cfg.points);
}

/* Returns the `len` bytes that `data` stands for, or NULL if it is malformed. */
static const uint8_t *unpack(struct replica *r, struct slice data, size_t len)
{
    if (data.len == len)
        return data.ptr;
    if (data.len > len || len > block_len(r))
        return NULL;
    memcpy(r->block, data.ptr, data.len);
    return zero_runs_unpack(r->block, data.len, len) ? r->block : NULL;
}

static bool receive_record(struct replica *r, struct session *s, const struct message *m)
{
    struct point_record record = { .sector = m->value >> COUNT_BITS,
                                   .count = m->value % (1u << COUNT_BITS) };
    const size_t len = m->data.len == 0 ? 0 : record.count * r->cfg.sector_len;

    if (record.count == 0 ||
        record.count > POINT_RECORD_SECTORS - record.sector % POINT_RECORD_SECTORS ||
        (len != 0 && (record.data = unpack(r, m->data, len)) == NULL))
        return false;
    if (is_awaited(r, s, m)) {
        point_fetch_add(r->cfg.points, &record);
        s->past.fetched += len;
    }
    return true;
}

static bool receive_answer(struct replica *r, struct session *s, const struct message *m)
{
    const bool next_follows = m->value == SENT_AND_NEXT && !replica_is_holder(r);
    const uint64_t how = next_follows ? POINT_SENT : m->value;
    struct point sent = { 0 };

    if (how > POINT_PAUSED || m->data.len != (how == POINT_SENT ? ANSWER_LEN : 0))
        return false;
    if (how == POINT_SENT) {
        sent.since = (wall_ns)be_get(m->data.ptr, 8);
        sent.until = (wall_ns)be_get(m->data.ptr + 8, 8);
        sent.epoch = be_get(m->data.ptr + 16, 8);
        point_set_flags(&sent, (uint32_t)be_get(m->data.ptr + 24, 4));
        if (sent.since <= 0)
            return false;
    }
    if (!is_awaited(r, s, m))
        return true;
    if (how == POINT_PAUSED) {
        s->past.is_paused = true;
        return true;
    }
    point_fetch_end(r->cfg.points, (enum point_answer)how, &sent);
    s->past.request = request_after(&s->past.request, &sent);
    s->past.next_follows = next_follows;
    return true;
}

/* --- Answering */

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
    x->credit = x->plain_len << x->doublings;
    x->lead = x->credit - x->plain_len;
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

static bool receive_request(struct replica *r, struct session *s, const struct message *m)
{
    const uint8_t *data = m->data.ptr;
    enum point_answer how;

    if (m->data.len != REQUEST_LEN)
        return false;
    if (s->past.ask_ends_round)
        adapt_portion(r, s);
    s->past.ask_ends_round = false;
    s->past.answered = m->at;
    s->past.point_count = 1;
    s->past.served = (struct point_request){ name_at(data, 0), name_at(data, 1), name_at(data, 2) };
    s->past.sends_next = (m->value & ASK_TAKES_NEXT) != 0;
    s->past.awaits_more = false;
    s->past.packs = (m->value & ASK_TAKES_PACKED) != 0;
    if (!take_sender(r, s)) {
        answer(r, s, POINT_FAILED);
        return true;
    }
    how = point_send_begin(r->cfg.points, &s->past.served, &s->past.sent);
    /* The holder may yet get such a point from its mirror, so the spare must ask again. */
    if (how == POINT_NONE && s != &r->session && holder_has_whole_mirror(r) &&
        point_log_lacks_past(r->cfg.points))
        how = POINT_FAILED;
    s->past.is_sending = true;
    if (how == POINT_PAUSED)
        grant_portion(r, s);
    else
        answer(r, s, how);
    return true;
}

/* The point may have ended since the receiver was told to ask. The round is measured all the same. */
static bool receive_more(struct replica *r, struct session *s, const struct message *m)
{
    if (m->at != s->past.answered || !s->past.awaits_more)
        return false;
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
        point_send_begin(r->cfg.points, &q, &next) != POINT_PAUSED)
        return false;
    answer(r, s, SENT_AND_NEXT);
    x->sent = next;
    x->point_count++;
    x->credit -= x->plain_len;
    return true;
}

static void send_portion(struct replica *r, struct session *s)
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
        if (how != POINT_PAUSED || (x->credit <= x->lead && !x->awaits_more))
            answer(r, s, how);
    }
}

/* --- Deploys */

/* A point can be marked after it was taken, so a copy that was away may have it without the mark, and would thin
 * it out. A promoted mirror may not know that it has missed one. Each copy therefore names its last deploys once the mirror has caught up. */
void past_send_deploys(struct replica *r, struct session *s)
{
    const struct point_list *all = r->cfg.points == NULL ? NULL : point_log_points(r->cfg.points);

    for (size_t i = all == NULL || s->protocol < 5 ? 0 : all->count; i-- > 0;) {
        const struct point *p = &all->items[i];

        if (p->is_precious && p->is_marked && p->purpose == POINT_FOR_DEPLOY)
            session_send(r, s,
                         (struct message){ MESSAGE_DEPLOYED, (uint64_t)p->since, p->epoch, { 0 } });
    }
}

static bool receive_deploy(struct replica *r, const struct message *m)
{
    return m->at <= INT64_MAX &&
           replica_check(r, point_log_note_deploy(r->cfg.points,
                                                  (struct point_name){ (wall_ns)m->at, m->value }));
}

/* --- Checks */

/* Starts to check the local files of the rewind points for damage. The holder does two more things
 * first:
 *   - It makes sure that both nodes have a rewind point of the volume's present state. They then
 *     have a point in common, even if an older one proves to be damaged.
 *   - It tells the mirror to run the same check. */
void past_begin_check(struct replica *r)
{
    if (r->cfg.points == NULL)
        return;
    if (replica_is_holder(r) && past_is_exchanged(r, &r->session)) {
        points_take_now(r);
        replica_send(r, (struct message){ .kind = MESSAGE_CHECK });
    }
    point_log_begin_check(r->cfg.points);
    r->session.past.check = past_is_exchanged(r, &r->session) ? CHECK_RUNNING : CHECK_ANSWERED;
}

static bool has_checked_and_repaired(const struct replica *r)
{
    return !point_log_is_checking(r->cfg.points) && !past_is_lacking(r);
}

/* Returns whether both copies have verified the files that store their rewind points, and neither
 * still needs to fetch a rewind point from the other. If so, also records how much damage was
 * found, and ends the verification. */
bool past_end_check(struct replica *r)
{
    struct past_exchange *x = &r->session.past;

    if (r->cfg.points == NULL)
        return true;
    if (x->check != CHECK_ANSWERED || !has_checked_and_repaired(r))
        return false;
    r->points.damaged = point_log_take_damage_count(r->cfg.points) + x->damaged_at_mirror;
    x->check = CHECK_NONE;
    x->damaged_at_mirror = 0;
    return true;
}

/* --- Events */

/* Returns whether past_receive() should handle the message, bypassing the queue of incoming
 * messages.
 *
 * On a mirror, MESSAGE_CHECK must go through that queue. The holder announces a rewind point just
 * before it requests the check, and the request must not overtake the announcement. */
bool past_is_message(const struct replica *r, const struct message *m)
{
    return (m->kind >= MESSAGE_ASK && m->kind <= MESSAGE_MORE) || m->kind == MESSAGE_DEPLOYED ||
           (m->kind == MESSAGE_CHECK && replica_is_holder(r));
}

/* Returns false if the message violates the protocol. */
bool past_receive(struct replica *r, struct session *s, const struct message *m)
{
    struct past_exchange *x = &s->past;

    if (!past_is_exchanged(r, s) || !session_is_open(s))
        return false;
    if (s->stage == STAGE_LEFT)
        return true;
    /* A part of the following point that is read too early is lost, so the point must be requested. */
    if (m->kind == MESSAGE_RECORD || m->kind == MESSAGE_ANSWER)
        x->next_follows = false;
    switch (m->kind) {
    case MESSAGE_ASK:
        return receive_request(r, s, m);
    case MESSAGE_RECORD:
        return receive_record(r, s, m);
    case MESSAGE_ANSWER:
        return receive_answer(r, s, m);
    case MESSAGE_DEPLOYED:
        return s->protocol >= 5 && receive_deploy(r, m);
    case MESSAGE_MORE:
        return receive_more(r, s, m);
    default:
        x->damaged_at_mirror = (uint32_t)MIN(m->value, UINT16_MAX);
        return x->check++ == CHECK_RUNNING;
    }
}

void past_step(struct replica *r)
{
    struct past_exchange *x = &r->session.past;

    if (r->disk_error < 0 || r->is_closing)
        return;
    if (r->spare.session.stage == STAGE_CAUGHT_UP)
        send_portion(r, &r->spare.session);
    if (!past_is_exchanged(r, &r->session) || r->session.stage != STAGE_CAUGHT_UP)
        return;
    send_portion(r, &r->session);
    if (may_ask(r))
        ask(r);
    if (!replica_is_holder(r) && x->check == CHECK_RUNNING && has_checked_and_repaired(r)) {
        x->check = CHECK_NONE;
        replica_send(r, (struct message){ .kind = MESSAGE_CHECK,
                                          .value = point_log_take_damage_count(r->cfg.points) });
    }
}
