/* Replaces a mirror without a time in which the volume has only one copy. A third copy, the spare, is filled
 * beside the mirror, and takes its place once it is in sync and has the points. mirror_placement.c chooses
 * its node, and mirror_failover.c defines the other terms.
 *
 *     filling -> in sync -> exchanged -> the former mirror is deleted
 *        `----------`-> deleted   `-> exchanged again, if a move fails with its target, or that lacks the points
 *
 * Invariants:
 *   - Until the exchange, the mirror stays what it is. So a replacement can end at any time, for any reason,
 *     and a mirror that returns needs only the writes that it has missed.
 *   - The volumes of a group exchange their mirrors in one log entry, since they fail over only together.
 *   - A drained node keeps its mirror while that has points that neither the holder nor the spare can take.
 *     If it must be exchanged while it is away, it is kept as the spare, and returns.
 *   - A spare is deleted only while the holder is up, or after it has been exchanged for a copy in sync. */
#include <string.h>

#include "base/err.h"
#include "base/previous/mirror_protocols.h"
#include "node/manager/claims/claim.h"
#include "node/manager/storage/replication/mirror.h"

bool spare_is_possible(const struct plan *p, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;
    const struct node *holder = plan_get_node(p, &v->node_id);

    return holder != NULL && !m->of_holder.refuses_spare &&
           (mirror_has_spare(m) || (mirror_copy_is_made(&m->set.mirror) &&
                                    plan_get_node(p, &m->set.mirror.node_id) != NULL));
}

void spare_forget(struct volume_mirror *m)
{
    if (mirror_has_spare(m))
        mirror_set_replace_spare(&m->set, &(struct mirror_copy){ 0 });
    fields_deinit(&spare_record_type, &m->spare);
}

void spare_discard(struct plan *p, struct volume *v)
{
    volume_discard_copy(p, v, v->mirror->set.spare.id, v->mirror->set.spare.node_id);
    spare_forget(v->mirror);
}

void spare_begin(struct plan *p, struct volume *v, struct id node, enum spare_cause cause)
{
    struct volume_mirror *m = v->mirror;

    if (!id_equal(&m->set.spare.node_id, &node)) {
        spare_discard(p, v);
        mirror_set_replace_spare(&m->set,
                                 &(struct mirror_copy){ .id = fresh_id(p), .node_id = node });
        m->spare.lacks_past = points_are_kept(&m->points);
    }
    m->spare.cause = cause;
}

/* --- The exchange */

bool spare_returns_with_points(const struct volume_mirror *m)
{
    return m->spare.cause == SPARE_FOR_RETURN && m->spare.needs_mirror;
}

/* A mirror without room for points has none to give, whatever the holder expects of it. */
static bool must_give_points(const struct volume_mirror *m)
{
    return mirror_has_more_past(m) &&
           !(spare_returns_with_points(m) && m->of_mirror.points_shortage == SHORT_OF_DISK);
}

/* A mirror that can take over is worth more than a spare without the points. One that cannot is not. */
static bool is_ready(const struct volume_mirror *m, const struct id *node)
{
    if (id_equal(&m->set.mirror.node_id, node))
        return true;
    return id_equal(&m->set.spare.node_id, node) && m->set.is_spare_in_sync &&
           str_is_empty(m->spare.view.error) && !mirror_is_rewound(m) && !must_give_points(m) &&
           !(m->set.is_in_sync && m->spare.lacks_past && points_are_kept(&m->points));
}

/* Whether the spare has taken all the points that it will get, and the mirror has more. */
static bool lacks_points_of_mirror(const struct volume_mirror *m)
{
    return m->spare.needs_mirror && m->set.is_spare_in_sync &&
           !(m->set.is_in_sync && m->spare.lacks_past);
}

bool spare_leaves_points_to_mirror(const struct store *s, const struct volume_mirror *m,
                                   const struct node *of_mirror)
{
    return m->spare.cause == SPARE_FOR_FITNESS && lacks_points_of_mirror(m) &&
           drain_moves_copies(s, of_mirror);
}

static bool do_mirrors_work(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) &&
            (!v->mirror->set.is_in_sync || !str_is_empty(v->mirror->of_mirror.error) ||
             check_copies(plan_get_node(p, &v->mirror->set.mirror.node_id),
                          &(struct errmsg){ "" }) < 0))
            return false;
    }
    return true;
}

/* A mirror that is away gets the usual time to return. That risks nothing, since the spare is in sync, and takes its
 * place as soon as the holder is in trouble. */
static bool may_await_mirrors(struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);
        const struct volume_mirror *m = v->mirror;

        if (volume_is_mirrored(v) &&
            (!mirror_may_be_replaced(p, v) || m->resigns || m->set.needs_both ||
             plan_get_node(p, &v->node_id)->description.is_departing ||
             (m->alone_since != 0 && mirror_is_overdue(p, v, m->alone_since))))
            return false;
    }
    return true;
}

static bool leaves_points(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) &&
            spare_leaves_points_to_mirror(p->store, v->mirror,
                                          plan_get_node(p, &v->mirror->set.mirror.node_id)))
            return true;
    }
    return false;
}

static bool is_held_up(struct plan *p, const struct group *g)
{
    return leaves_points(p, g) && (do_mirrors_work(p, g) || may_await_mirrors(p, g));
}

bool spare_awaits_only_room(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_tasks(p, v);

    return is_ready(v->mirror, &v->mirror->set.spare.node_id) && is_held_up(p, &g);
}

static void exchange(struct volume *v)
{
    struct volume_mirror *m = v->mirror;
    const struct mirror_view of_mirror = m->of_mirror;
    const bool lacked_past = m->points.mirror_lacks_past;

    if (!mirror_set_exchange(&m->set))
        return;
    if (!spare_has_relayed_points(m))
        points_note_leaving_mirror(&m->points, m->set.spare.node_id);
    else if (m->spare.cause != SPARE_FOR_USER) /* the request may have cost points */
        points_note_leaving_mirror(&m->points, (struct id){ "" });
    m->of_mirror = m->spare.view;
    m->spare.view = of_mirror;
    m->points.mirror_lacks_past = m->spare.lacks_past;
    m->spare.lacks_past = lacked_past;
    str_clear(&m->obstacle);
    m->refused_size = 0; /* the new mirror's disk may have the room */
    m->is_misplaced = m->is_hindered = m->is_relayed = false;
    m->unfit_since = m->relayed_since = 0;
    m->remaining = m->spare.remaining = 0;
    m->spare.away_since = m->alone_since;
}

static bool exchange_if_ready(struct plan *p, const struct group *g, struct id node)
{
    const bool has_only_points = leaves_points(p, g);
    struct volume *v;

    for (size_t i = 0; i < g->count; i++) {
        const struct volume *each = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(each) && !is_ready(each->mirror, &node))
            return false;
    }
    if (is_held_up(p, g))
        return false;
    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++) {
        if (!volume_is_mirrored(v) || !id_equal(&v->mirror->set.spare.node_id, &node))
            continue;
        exchange(v);
        if (v->mirror->spare.cause == SPARE_FOR_MOVE || has_only_points)
            v->mirror->spare.cause = SPARE_FOR_RETURN;
        else
            spare_discard(p, v);
    }
    return true;
}

/* --- Steps */

static bool needs_former_mirror(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) && v->mirror->spare.needs_mirror)
            return true;
    }
    return false;
}

void spare_end_move(struct plan *p, struct volume *v)
{
    const struct group g = group_by_tasks(p, v);

    if (!needs_former_mirror(p, &g))
        spare_discard(p, v);
}

static bool can_return(const struct plan *p, const struct group *g, const struct id *node)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) && !id_equal(&v->mirror->set.mirror.node_id, node) &&
            !(id_equal(&v->mirror->set.spare.node_id, node) &&
              str_is_empty(v->mirror->spare.view.error)))
            return false;
    }
    return check_copies(plan_get_node(p, node), &(struct errmsg){ "" }) == 0;
}

/* The former mirror returns if a move has ended without a working mirror, or if only it has the points. For the sake
 * of these it may be away for as long as a mirror. */
static void reconcile_return(struct plan *p, const struct group *g, struct volume *v)
{
    struct spare_record *spare = &v->mirror->spare;
    const struct id node = v->mirror->set.spare.node_id;
    const bool has_only_points = needs_former_mirror(p, g);

    if (v->move != NULL)
        return;
    if ((!do_mirrors_work(p, g) || has_only_points) && can_return(p, g, &node)) {
        spare->away_since = 0;
        (void)exchange_if_ready(p, g, node);
        return;
    }
    if (spare->away_since == 0)
        spare->away_since = p->now.wall;
    if (mirror_may_be_replaced(p, v) && (!has_only_points || plan_get_node(p, &node) == NULL ||
                                         mirror_is_overdue(p, v, spare->away_since)))
        spare_discard(p, v);
}

static bool is_wanted(const struct volume *v, bool is_needed)
{
    const struct volume_mirror *m = v->mirror;

    if (volume_swaps(v))
        return id_equal(&v->move->copy.node_id, &m->set.spare.node_id);
    return m->size != 0 && m->spare.cause != SPARE_FOR_MOVE &&
           (m->spare.cause != SPARE_FOR_FITNESS || is_needed);
}

/* A user is told of an error at once. Otherwise the node keeps trying, until a better one is found. */
static int check_spare(struct plan *p, const struct group *g, const struct volume_mirror *m,
                       struct errmsg *why)
{
    if (m->spare.cause == SPARE_FOR_USER && !str_is_empty(m->spare.view.error))
        return errmsg_set(why, ERR_CONFLICT, "%s", m->spare.view.error);
    return check_mounting_target(p, g, plan_get_node(p, &m->set.spare.node_id), why);
}

static void give_up(struct plan *p, struct volume *v, const char *error)
{
    if (v->mirror->spare.cause == SPARE_FOR_USER)
        copy_set_error(p, &v->mirror->failure, error);
    spare_discard(p, v);
}

int spare_check_points(const struct plan *p, const struct volume *v, const struct id *node,
                       struct errmsg *why)
{
    const struct volume_mirror *m = v->mirror;
    const bool is_holder_shorter =
        points_are_kept(&m->points) && m->of_holder.points_shortage > m->of_mirror.points_shortage;
    /* A holder may drop a point at any time without having reported a shortage. */
    const bool is_spare_full = points_are_kept(&m->points) && m->set.is_spare_in_sync &&
                               m->spare.view.points_shortage == SHORT_OF_DISK &&
                               m->of_mirror.points_shortage != SHORT_OF_DISK;

    if (spare_returns_with_points(m) ||
        (id_equal(&m->set.spare.node_id, node)
             ? lacks_points_of_mirror(m) || is_spare_full
             : is_holder_shorter && !id_equal(&m->set.mirror.node_id, node) &&
                   !spare_is_possible(p, v)))
        return errmsg_set(
            why, ERR_CONFLICT,
            "volume %s would lose points, because the new mirror cannot take them; free disk "
            "space on its node and on the holder, or add --drop-points",
            v->name);
    return 0;
}

/* Only the copy itself shows whether the new mirror has room. The mirrors of a group move together, or not at all. */
static bool give_up_for_points(struct plan *p, const struct group *g, const struct id *node)
{
    struct errmsg why = { "" };
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++) {
        if (!volume_is_mirrored(v) || !id_equal(&v->mirror->set.spare.node_id, node) ||
            v->mirror->spare.cause != SPARE_FOR_USER || v->mirror->spare.may_drop_points)
            continue;
        points_follow_need(v->mirror);
        IGNORE(spare_check_points(p, v, node, &why));
    }
    for (size_t i = 0; why.text[0] != '\0' && (v = group_edit(p, g, i)) != NULL; i++)
        if (volume_is_mirrored(v) && id_equal(&v->mirror->set.spare.node_id, node) &&
            mirror_may_be_replaced(p, v))
            give_up(p, v, why.text);
    return why.text[0] != '\0';
}

void spare_reconcile(struct plan *p, struct volume *v, bool is_needed)
{
    struct volume_mirror *m = v->mirror;
    const struct id node = m->set.spare.node_id;
    const struct group g = group_by_tasks(p, v);
    struct errmsg why = { "" };

    if (m->spare.cause == SPARE_FOR_RETURN) {
        reconcile_return(p, &g, v);
        return;
    }
    points_follow_need(m);
    if (m->spare.cause == SPARE_FOR_USER && give_up_for_points(p, &g, &node))
        return;
    if (is_wanted(v, is_needed) && check_spare(p, &g, m, &why) == 0) {
        /* Placing again reaches the volumes that have joined the group, or whose holder cannot have a spare. */
        if (!exchange_if_ready(p, &g, node))
            mirror_place_group(p, &g, node, m->spare.cause);
    } else if (mirror_may_be_replaced(p, v)) {
        give_up(p, v, why.text);
    }
}

/* --- Reports */

void spare_follow_holder(struct plan *p, struct volume *v, const struct mirror_status *s)
{
    struct volume_mirror *m = v->mirror;

    if (s->is_serving)
        m->of_holder.refuses_spare = !s->spare.is_supported;
    if (!mirror_has_spare(m))
        return;
    mirror_follow_progress(m, &m->spare.remaining, s->spare.remaining);
    m->spare.dial_error = s->spare.dial_error;
    if (m->spare.cause == SPARE_FOR_RETURN && m->of_holder.refuses_spare)
        spare_discard(p, v);
}

void spare_reported(struct plan *p, struct volume *v, const struct mirror_status *s,
                    const char *error)
{
    struct volume_mirror *m = v->mirror;

    copy_set_error(p, &m->spare.view.error, error);
    if (s == NULL)
        return;
    if (!mirror_copy_is_made(&m->set.spare)) {
        struct mirror_copy made = m->set.spare;

        memcpy(made.key, s->key, sizeof(made.key));
        if (str_is_empty(error))
            mirror_set_replace_spare(&m->set, &made);
    } else if (s->is_lost) {
        give_up(p, v, error);
    } else {
        mirror_follow_view(m, &m->spare.view, s);
        m->spare.lacks_past = s->points.lacks_past;
        if (previous_mirror_hides_shortage(s->protocol))
            m->spare.view.points_shortage = SHORT_OF_DISK;
        if (m->set.is_spare_in_sync && (s->is_behind || m->spare.view.went_back))
            mirror_set_replace_spare(&m->set, &m->set.spare);
    }
}
