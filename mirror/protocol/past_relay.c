/* Lets a spare fetch points from the mirror, by way of the holder. A holder that is short of space gives up points
 * that its mirror still has, and these would otherwise be deleted with the mirror.
 *
 * Where the holder's own points may have a gap, it asks the mirror for a newer point than it could send itself, and
 * passes each message on. Only if the mirror has none does it answer from its own points.
 *
 * Invariants:
 *   - The holder stores nothing of a relayed point, so it needs no disk space.
 *   - It asks for a portion only when the spare has read the last, so its send buffer holds at most one.
 *   - Its own request ends a relayed one, and so does the loss of the mirror. The spare then asks again. */
#include "mirror/protocol/past.h"

static bool is_under_way(const struct replica *r)
{
    const uint64_t id = r->spare.session.past.relayed_as;

    return id != 0 && id == r->session.past.asked;
}

/* The spare also waits for a mirror that is away. If that stays away, the managers replace it all the same. */
bool past_relay_is_needed(const struct replica *r, const struct session *s,
                          const struct point_request *q)
{
    return s != &r->session && (!is_connected(r) || past_is_exchanged(r, &r->session)) &&
           point_log_may_miss_before(r->cfg.points, q->before);
}

bool past_relay_begin(struct replica *r, const struct point *own)
{
    struct past_exchange *x = &r->spare.session.past;
    struct point_request request = x->served;

    if (!holder_has_whole_mirror(r) || point_fetch_is_open(r->cfg.points))
        return false;
    if (own != NULL)
        request.after = (struct point_name){ own->since, own->epoch };
    past_send_request(r, &request, ASK_IS_RELAYED | (x->packs ? ASK_TAKES_PACKED : 0));
    x->relayed_as = r->session.past.asked;
    return true;
}

void past_relay_more(struct replica *r)
{
    if (is_under_way(r))
        replica_send(r, (struct message){ .kind = MESSAGE_MORE, .at = r->session.past.asked });
}

bool past_relay_takes(const struct replica *r, const struct session *s, const struct message *m)
{
    return s == &r->session && m->at == s->past.asked && is_under_way(r);
}

void past_relay_pass_on(struct replica *r, const struct message *m)
{
    struct session *spare = &r->spare.session;

    if (m->kind == MESSAGE_ANSWER && m->value == POINT_PAUSED)
        spare->past.awaits_more = true;
    else if (m->kind == MESSAGE_ANSWER)
        spare->past.relayed_as = 0;
    if (m->kind == MESSAGE_ANSWER && m->value == POINT_NONE)
        past_answer_alone(r, spare);
    else
        session_send(r, spare,
                     (struct message){ m->kind, spare->past.answered, m->value, m->data });
}

void past_relay_cancel(struct replica *r)
{
    if (r->spare.session.past.relayed_as != 0)
        past_relay_pass_on(r, &(struct message){ .kind = MESSAGE_ANSWER, .value = POINT_FAILED });
}

void past_relay_step(struct replica *r)
{
    if (!is_under_way(r))
        past_relay_cancel(r);
}
