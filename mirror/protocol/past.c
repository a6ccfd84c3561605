/* Exchanges points (saved past states of the volume) between the two copies, so that each copy gets
 * the points that it has missed. During a full comparison of the copies, this module also makes
 * each copy verify the files that store its points. points/transfer.h defines the requests.
 * past.h describes the messages; past_asking.c and past_answering.c have the two sides, and past_relay.c joins them
 * for a spare. */
#include "mirror/protocol/past.h"
#include "base/previous/mirror_protocols.h"

/* --- Deploys */

/* A point can be marked after it was taken, so a copy that was away may have it without the mark, and would thin
 * it out. A promoted mirror may not know that it has missed one. Each copy therefore names its last deploys once the mirror has caught up. */
void past_send_deploys(struct replica *r, struct session *s)
{
    const struct point_list *all = r->cfg.points == NULL ? NULL : point_log_points(r->cfg.points);

    for (size_t i = all == NULL || previous_mirror_lacks_deploys(s->protocol) ? 0 : all->count;
         i-- > 0;) {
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
        return past_receive_request(r, s, m);
    case MESSAGE_RECORD:
        return past_receive_record(r, s, m);
    case MESSAGE_ANSWER:
        return past_receive_answer(r, s, m);
    case MESSAGE_DEPLOYED:
        return !previous_mirror_lacks_deploys(s->protocol) && receive_deploy(r, m);
    case MESSAGE_MORE:
        return past_receive_more(r, s, m);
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
    past_relay_step(r);
    if (r->spare.session.stage == STAGE_CAUGHT_UP)
        past_send_portion(r, &r->spare.session);
    if (!past_is_exchanged(r, &r->session) || r->session.stage != STAGE_CAUGHT_UP)
        return;
    past_send_portion(r, &r->session);
    past_ask(r);
    if (!replica_is_holder(r) && x->check == CHECK_RUNNING && has_checked_and_repaired(r)) {
        x->check = CHECK_NONE;
        replica_send(r, (struct message){ .kind = MESSAGE_CHECK,
                                          .value = point_log_take_damage_count(r->cfg.points) });
    }
}
