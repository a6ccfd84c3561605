/* Requests the points that this copy lacks, and stores what the other copy sends. */
#include <string.h>

#include "base/byte_order.h"
#include "mirror/points/zero_runs.h"
#include "mirror/protocol/past.h"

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

enum points_shortage past_shortage(const struct replica *r)
{
    if (r->points.command.keep == 0 || past_is_lacking(r))
        return SHORT_OF_NOTHING;
    if (point_log_is_short_of_disk(r->cfg.points))
        return SHORT_OF_DISK;
    return point_log_is_short_of_budget(r->cfg.points) ? SHORT_OF_BUDGET : SHORT_OF_NOTHING;
}

static bool may_ask(const struct replica *r)
{
    return r->disk_error == 0 && !r->is_closing && past_is_exchanged(r, &r->session) &&
           r->session.stage == STAGE_CAUGHT_UP && are_both_whole(r);
}

static uint8_t *put_name(uint8_t *out, struct point_name name)
{
    return be_put(be_put(out, (uint64_t)name.since, 8), name.epoch, 8);
}

void past_send_request(struct replica *r, const struct point_request *q, unsigned flags)
{
    struct past_exchange *x = &r->session.past;
    uint8_t data[REQUEST_LEN];

    (void)put_name(put_name(put_name(data, q->before), q->shared), q->after);
    x->is_paused = false;
    replica_send(r,
                 (struct message){ MESSAGE_ASK, ++x->asked, flags, slice_of(data, sizeof(data)) });
}

static void begin_fetch(struct replica *r, bool next_follows)
{
    struct past_exchange *x = &r->session.past;
    const struct point_request following = x->request;

    if (!point_fetch_begin(r->cfg.points, &x->request))
        return;
    if (next_follows && point_name_equal(x->request.before, following.before) &&
        point_name_equal(x->request.shared, following.shared) &&
        point_name_equal(x->request.after, following.after))
        return;
    /* A holder must always read its mirror's answers. */
    past_send_request(r, &x->request,
                      ASK_TAKES_PACKED | (replica_is_holder(r) ? 0 : ASK_TAKES_NEXT));
}

void past_ask(struct replica *r)
{
    struct past_exchange *x = &r->session.past;
    const bool next_follows = x->next_follows;

    if (!may_ask(r) || point_fetch_is_storing(r->cfg.points))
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

bool past_receive_record(struct replica *r, struct session *s, const struct message *m)
{
    struct point_record record = { .sector = m->value >> COUNT_BITS,
                                   .count = m->value % (1u << COUNT_BITS) };
    const size_t len = m->data.len == 0 ? 0 : record.count * r->cfg.sector_len;

    if (record.count == 0 ||
        record.count > POINT_RECORD_SECTORS - record.sector % POINT_RECORD_SECTORS ||
        (len != 0 && (record.data = unpack(r, m->data, len)) == NULL))
        return false;
    if (past_relay_takes(r, s, m)) {
        past_relay_pass_on(r, m);
    } else if (is_awaited(r, s, m)) {
        point_fetch_add(r->cfg.points, &record);
        s->past.fetched += len;
    }
    return true;
}

bool past_receive_answer(struct replica *r, struct session *s, const struct message *m)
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
    if (past_relay_takes(r, s, m)) {
        past_relay_pass_on(r, m);
        return true;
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
