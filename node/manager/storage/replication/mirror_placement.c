/* Chooses the node for a volume's mirror, replaces a mirror that is unfit, and moves a volume to its
 * mirror when the holder cannot run its tasks or has no room. scheduler/mirror_pair.h rates the nodes.
 * mirror_failover.c defines holder, in-sync list, whole, doubt and group.
 *
 * Terms:
 *   - A mirror is misplaced if its node could not mount the volumes or run their tasks at all. It is
 *     hindered if the tasks would not start there now, for example because the disk is full.
 *   - A node is cramped if a volume is due to grow, and the node's disk has no room for that.
 *   - A spare is a copy that is filled beside the mirror, and then takes its place: spare.c.
 *   - A mirror is replaced at once if it is missing, or the holder's process takes no spare. The former mirror is
 *     such a copy that is kept while its successor catches up.
 *
 * Invariants:
 *   - The mirrors of a group are placed on one node, since its volumes can only fail over together.
 *   - A mirror is replaced only while the holder is up and has its copy. At any other time, the
 *     mirror may be the last copy of the data.
 *   - A mirror that receives the writes is replaced only by one that is not hindered. Otherwise two
 *     hindered nodes would take turns, with a full copy each time.
 *   - A mirror leaves a drained node at once, but only for a node with room, and only if no write
 *     would wait for the new mirror.
 *   - A working mirror that is cramped or relayed gives way only to a node with room to grow, and only if
 *     no write would wait. No node is tried twice for a way without a relay.
 *   - A working holder gives way unasked only if its tasks cannot run, or their writes are about to fail.
 *   - No mirror is replaced unasked while the holder fetches points from it.
 *   - A replaced mirror that may be whole is kept until its successor is in sync and has the points. If the holder is
 *     lost before then, the former mirror becomes an ordinary volume of its node. */
#include <errno.h>
#include <stdlib.h>

#include "node/manager/claims/mirror_size.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/manager/scheduler/reason.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/fill_turns.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/shared/store/survey.h"

/* If a volume is due to grow but its holder's disk has no room, the volume moves to another node.
 * The move restarts the tasks, so it is put off until the volume is this many percent full.
 *
 * A volume can be due to grow well before that; see mirror_size.c. If it is the mirror's disk that
 * has no room, this threshold does not apply, because replacing a mirror restarts no tasks. */
#define HOLDER_LEAVES_AT_PERCENT 70

/* --- Choosing */

struct choice {
    const struct node *node; /* NULL if no node is suitable */
    struct pair_rating rating;
};

static const struct pairs *survey(struct plan *p, const struct group *g, const struct volume *v,
                                  uint64_t spare)
{
    return pairs_survey(
        p, (struct pair_needs){ .group = g, .bytes = spare, .stack = volume_stack(p, v) });
}

/* Chooses the best mirror for `holder` among the nodes that have no copy of `v`. `spare` is the
 * free space that the chosen node should have left afterwards. */
static struct choice choose_for(struct plan *p, const struct group *g, const struct volume *v,
                                const struct node *holder, uint64_t spare, struct errmsg *why)
{
    const struct pairs *all = survey(p, g, v, spare);
    struct choice best = { 0 };
    struct store_iter it;

    errmsg_set(why, 0, "the cluster has no other node");
    if (all == NULL || holder == NULL)
        return best;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        struct choice c = { .node = plan_get_node(p, &stored->id) };
        int order;

        if (c.node == NULL || id_equal(&c.node->id, &v->node_id) ||
            id_equal(&c.node->id, &v->mirror->set.mirror.node_id) ||
            id_equal(&c.node->id, &v->mirror->set.spare.node_id) ||
            check_mounting_target(p, g, c.node, why) < 0)
            continue;
        c.rating = pair_rate(all, holder, c.node);
        order = best.node == NULL ? -1 : pair_compare(&c.rating, &best.rating);
        if (order < 0 || (order == 0 && c.rating.copies < best.rating.copies))
            best = c;
    }
    return best;
}

static struct choice choose(struct plan *p, const struct group *g, const struct volume *v,
                            struct errmsg *why)
{
    return choose_for(p, g, v, plan_get_node(p, &v->node_id), 0, why);
}

/* Returns the node that has the mirror of another volume of the group, or NULL. */
static const struct node *node_of_group(const struct plan *p, const struct group *g)
{
    for (size_t i = 1; i < g->count; i++) {
        const struct volume *other = plan_get_volume(p, &g->volumes[i]);
        const struct node *n =
            volume_is_mirrored(other) ? plan_get_node(p, &other->mirror->set.mirror.node_id) : NULL;

        if (n != NULL)
            return n;
    }
    return NULL;
}

const struct node *mirror_choose_node(struct plan *p, const struct group *g, const struct volume *v,
                                      struct errmsg *why)
{
    /* A volume without a mirror joins the mirrors of its group. This does not apply to a
     * replacement, because those mirrors are on the node that has become unfit. */
    const struct node *n = id_is_none(&v->mirror->set.mirror.node_id) ? node_of_group(p, g) : NULL;

    return n != NULL ? n : choose(p, g, v, why).node;
}

/* --- Replacing */

/* Assigns a new, empty mirror to `node`. No command names the present mirror any more, so its node keeps
 * the data as a volume of its own. */
void mirror_abandon(struct plan *p, struct volume *v, struct id node)
{
    struct volume_mirror *m = v->mirror;

    points_note_leaving_mirror(&m->points, m->set.mirror.node_id);
    mirror_set_replace(&m->set, &(struct mirror_copy){ .id = fresh_id(p), .node_id = node });
    fields_deinit(&mirror_view_type, &m->of_mirror);
    str_clear(&m->obstacle);
    m->refused_size = 0; /* the new mirror's disk may have the room */
    m->is_hindered = false;
    m->is_relayed = false;
    m->unfit_since = m->relayed_since = 0;
    m->remaining = 0;
    m->points.mirror_lacks_past = points_are_kept(&m->points);
}

/* Assigns a new, empty mirror to `node`. The present mirror's copy stays on its node as a fallback
 * (`former`), except in the four cases listed below, in which that copy is deleted. */
void mirror_replace(struct plan *p, struct volume *v, struct id node)
{
    struct volume_mirror *m = v->mirror;
    bool is_partial = m->of_mirror.is_connected && !m->of_mirror.is_whole && !m->set.is_in_sync;

    /* At any other time, the present mirror may be the last copy of the data. */
    PLAN_REQUIRE(p, v->name, volume_has_source(p, v) && !mirror_is_in_doubt(m));
    /* The present mirror is kept as a fallback, with four exceptions: an earlier fallback is still
     * kept, the image was never made, the image is known to be partial, or the node has lost the
     * image and is to create it again. */
    if (id_is_none(&m->former.id) && mirror_copy_is_made(&m->set.mirror) && !is_partial &&
        !id_equal(&node, &m->set.mirror.node_id))
        m->former = m->set.mirror;
    else
        volume_discard_copy(p, v, m->set.mirror.id, m->set.mirror.node_id);
    mirror_abandon(p, v, node);
}

/* A new mirror is filled from the holder, so the holder must be up and free of errors. While the
 * set is in doubt, the present mirror might even have newer data than the holder. */
bool mirror_may_be_replaced(const struct plan *p, const struct volume *v)
{
    return volume_has_source(p, v) && !mirror_is_in_doubt(v->mirror) &&
           str_is_empty(v->mirror->of_holder.error);
}

static void place(struct plan *p, struct volume *v, struct id node, enum spare_cause cause)
{
    if (id_equal(&v->mirror->set.mirror.node_id, &node)) {
        if (cause == SPARE_FOR_USER) /* this is how a user cancels a replacement */
            spare_discard(p, v);
    } else if (spare_is_possible(p, v)) {
        spare_begin(p, v, node, cause);
    } else {
        spare_discard(p, v);
        mirror_replace(p, v, node);
    }
}

void mirror_place_group(struct plan *p, const struct group *g, struct id node,
                        enum spare_cause cause)
{
    if (cause == SPARE_FOR_FITNESS && !fill_has_turn(p, g, &node))
        return;
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *seen = plan_get_volume(p, &g->volumes[i]);
        struct volume *v;

        if (volume_is_mirrored(seen) && mirror_may_be_replaced(p, seen) &&
            (v = group_edit(p, g, i)) != NULL)
            place(p, v, node, cause);
    }
}

/* An unfit mirror gets time to recover, because its replacement needs a full copy. That time starts
 * again when the holder's state changes: a mirror cannot connect while the holder is down, through no
 * fault of its own. */
bool mirror_is_overdue(struct plan *p, const struct volume *v, wall_ns unfit_since)
{
    const wall_ns since = MAX(unfit_since, plan_get_node(p, &v->node_id)->status.since);

    return plan_is_due(p, since + label_number(&store_the_cluster(p->store)->spec.labels,
                                               LABEL_MIRROR_REPLACE_DELAY));
}

static bool has_more_past(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) && mirror_has_more_past(v->mirror))
            return true;
    }
    return false;
}

/* Returns whether writes would wait until a new mirror is in sync. */
static bool needs_both(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) && v->mirror->set.needs_both && v->mirror->set.is_in_sync &&
            !spare_is_possible(p, v))
            return true;
    }
    return false;
}

const struct node *mirror_choose_successor(struct plan *p, const struct volume *v,
                                           struct errmsg *why)
{
    const struct group g = group_by_tasks(p, v);
    struct choice next;

    if (!mirror_may_be_replaced(p, v)) {
        errmsg_set(why, 0, "its holder is down or has a fault; see `shoal volume status %s`",
                   v->name);
        return NULL;
    }
    next = choose(p, &g, v, why);
    if (store_count(p->store, OBJECT_NODE) <= 2)
        errmsg_set(why, 0, "the cluster has no third node to move the mirror to; add one");
    else if (next.node == NULL)
        errmsg_prefix(why, 0, "no other node can take it");
    else if (next.rating.mirror_room == ROOM_LACKING)
        errmsg_set(why, 0, "no other node has room for it; free some disk space, or add a node");
    else if (needs_both(p, &g))
        errmsg_set(why, 0,
                   "with --min-copies 2, writes would wait until a new mirror is in sync; to "
                   "accept that wait, run `shoal volume mirror %s %s`",
                   v->name, node_name(next.node));
    else
        return next.node;
    return NULL;
}

/* Moves the mirror to another node if `present`, its current node, is drained. Returns whether the
 * mirror was replaced or soon will be.
 *
 * Unlike a faulty node, a drained node gets no time to recover. The mirror moves as soon as:
 * - the holder has mounted the volume;
 * - mirror_choose_successor() offers a node; and
 * - the holder has fetched any rewind points that only the old mirror has. */
static bool leave_drained_node(struct plan *p, const struct volume *v, const struct node *present)
{
    const struct node *next = drain_moves_copies(p->store, present) && v->mirror->is_mounted
                                  ? mirror_choose_successor(p, v, &(struct errmsg){ "" })
                                  : NULL;
    struct group g;

    if (next == NULL)
        return false;
    g = group_by_tasks(p, v);
    if (!has_more_past(p, &g))
        mirror_place_group(p, &g, next->id, SPARE_FOR_FITNESS);
    return true;
}

/* Replaces the unfit mirror on node `present`, if the time has come and another node would do better. */
static void replace_unfit(struct plan *p, const struct volume *v, const struct node *present,
                          bool is_working)
{
    const struct volume_mirror *m = v->mirror;
    const bool has_refused =
        !mirror_copy_is_made(&m->set.mirror) && !str_is_empty(m->of_mirror.error);
    const bool is_due = mirror_is_overdue(p, v, m->unfit_since);
    const struct pairs *all;
    struct choice next;
    struct group g;

    if (!is_due && !has_refused)
        return;
    g = group_by_tasks(p, v);
    next = choose(p, &g, v, &(struct errmsg){ "" });
    if (next.node == NULL || (m->set.is_in_sync && next.rating.mirror_room == ROOM_LACKING) ||
        has_more_past(p, &g) || (all = survey(p, &g, v, 0)) == NULL)
        return;
    /* Once the time to recover is over, replace the mirror, unless it works and the next node is
     * hindered. Before that time, only a node that could not create the image gets here. Replace it
     * only with a node that has more room, or nodes that all refuse would be tried in a tight
     * loop. */
    if (is_due ? !(is_working && next.rating.is_hindered)
               : next.rating.mirror_room <
                     pair_rate(all, plan_get_node(p, &v->node_id), present).mirror_room)
        mirror_place_group(p, &g, next.node->id, SPARE_FOR_FITNESS);
}

/* Chooses a new mirror node for the volumes in `g`, with `holder` as their holder. The current
 * mirrors still work, so the change is optional. The result has no node if:
 * - dropping the current mirrors is unsafe; or
 * - the best candidate might lack room for the volumes to grow, or could not run their tasks. */
static struct choice choose_better(struct plan *p, const struct group *g, const struct volume *v,
                                   const struct node *holder)
{
    struct choice c;

    for (size_t i = 0; i < g->count; i++) {
        const struct volume *each = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(each) &&
            (each->move != NULL || !mirror_may_be_replaced(p, each) ||
             mirror_has_spare(each->mirror) || !id_is_none(&each->mirror->former.id)))
            return (struct choice){ 0 };
    }
    if (needs_both(p, g) || has_more_past(p, g))
        return (struct choice){ 0 };
    c = choose_for(p, g, v, holder, mirror_size_spare(v), &(struct errmsg){ "" });
    return c.rating.mirror_room == ROOM_CERTAIN && !c.rating.is_hindered ? c : (struct choice){ 0 };
}

static bool is_cramped(struct plan *p, const struct volume *v, const struct node *n)
{
    return mirror_size_is_blocked_by(v, n) && protection_chooses_size(p, v);
}

static void replace_cramped(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_tasks(p, v);
    const struct choice next = choose_better(p, &g, v, plan_get_node(p, &v->node_id));

    if (next.node != NULL)
        mirror_place_group(p, &g, next.node->id, SPARE_FOR_FITNESS);
}

void mirror_forget_relays(struct volume_mirror *m)
{
    free(m->relayed_nodes.items);
    m->relayed_nodes = (struct id_list){ 0 };
}

/* Replaces a mirror that the holder can reach only through a third node (a relay).
 *
 * The old mirror's node is added to `relayed_nodes`. Only an open connection reliably shows that a
 * node needs a relay. Without the list, the node could look suitable once its connection is closed,
 * and be chosen again. */
static void replace_relayed(struct plan *p, struct volume *v)
{
    const struct id present = v->mirror->set.mirror.node_id;
    const struct group g = group_by_tasks(p, v);
    const struct choice next = choose_better(p, &g, v, plan_get_node(p, &v->node_id));
    struct id *tried;

    if (next.node == NULL || next.rating.is_relayed ||
        v->mirror->relayed_nodes.count == MIRROR_RELAYED_MAX ||
        !fill_has_turn(p, &g, &next.node->id))
        return;
    if ((tried = LIST_ADD(&v->mirror->relayed_nodes)) == NULL) {
        p->err = -ENOMEM;
        return;
    }
    *tried = present;
    mirror_place_group(p, &g, next.node->id, SPARE_FOR_FITNESS);
}

static void place_missing(struct plan *p, struct volume *v)
{
    const struct group g = group_by_tasks(p, v);
    struct errmsg why;
    const struct node *n;

    /* The volume is filled before its first services exist, and they say where the mirror may be. */
    if (v->protection.awaits_label ||
        (g.service_count == 0 && v->services.count == 0 && v->protection.mirror == ORIGIN_LABELS))
        return;
    if ((n = mirror_choose_node(p, &g, v, &why)) != NULL) {
        mirror_place_group(p, &g, n->id, SPARE_FOR_FITNESS);
        return;
    }
    errmsg_prefix(&why, 0, "no node can take its mirror");
    copy_set_error(p, &v->mirror->of_mirror.error, why.text);
}

/* A spare whose node could not create it goes only to a node with more room, as in replace_unfit(). */
static void replace_refused_spare(struct plan *p, const struct volume *v)
{
    const struct node *present = plan_get_node(p, &v->mirror->set.spare.node_id);
    const struct group g = group_by_tasks(p, v);
    const struct choice next = choose(p, &g, v, &(struct errmsg){ "" });
    const struct pairs *all = survey(p, &g, v, 0);

    if (next.node != NULL && present != NULL && all != NULL &&
        next.rating.mirror_room <
            pair_rate(all, plan_get_node(p, &v->node_id), present).mirror_room)
        mirror_place_group(p, &g, next.node->id, SPARE_FOR_FITNESS);
}

/* Returns whether the mirror of a volume in the group is still unfit, cramped or relayed. */
static bool needs_other_mirrors(struct plan *p, const struct volume *v)
{
    const struct group g = group_by_tasks(p, v);

    for (size_t i = 0; i < g.count; i++) {
        const struct volume *each = plan_get_volume(p, &g.volumes[i]);

        if (volume_is_mirrored(each) &&
            (each->mirror->unfit_since != 0 || each->mirror->is_relayed ||
             is_cramped(p, each, plan_get_node(p, &each->mirror->set.mirror.node_id))))
            return true;
    }
    return false;
}

static void follow_spare(struct plan *p, struct volume *v)
{
    const struct volume_mirror *m = v->mirror;

    spare_reconcile(p, v, needs_other_mirrors(p, v));
    if (mirror_has_spare(m) && m->spare.cause == SPARE_FOR_FITNESS &&
        !mirror_copy_is_made(&m->set.spare) && !str_is_empty(m->spare.view.error))
        replace_refused_spare(p, v);
}

static void place_for_move(struct plan *p, struct volume *v)
{
    const struct group g = group_by_tasks(p, v);

    /* A spare on a node that has become unsuitable would be discarded at once. */
    if (check_mounting_target(p, &g, plan_get_node(p, &v->move->copy.node_id),
                              &(struct errmsg){}) == 0 &&
        fill_has_turn(p, &g, &v->move->copy.node_id))
        place(p, v, v->move->copy.node_id, SPARE_FOR_MOVE);
}

void mirror_follow_fitness(struct plan *p, struct volume *v)
{
    struct volume_mirror *m = v->mirror;
    const struct node *n = plan_get_node(p, &m->set.mirror.node_id);
    const bool is_working = n != NULL && node_takes_tasks(n) && !m->is_misplaced &&
                            str_is_empty(m->of_mirror.error) &&
                            (m->set.is_in_sync || m->of_mirror.is_connected);
    const bool is_fit = is_working && !m->is_hindered;

    m->unfit_since = is_fit ? 0 : m->unfit_since != 0 ? m->unfit_since : p->now.wall;
    m->relayed_since = !m->is_relayed ? 0 : m->relayed_since != 0 ? m->relayed_since : p->now.wall;
    if (m->set.is_in_sync && m->of_holder.is_connected && !m->is_relayed &&
        id_is_none(&m->former.id))
        mirror_forget_relays(m);
    /* A mirrored volume moves by exchanging roles with its mirror, so the mirror must be on the
     * target. No other placement may interfere during a move. */
    if (volume_swaps(v) && v->move->copy.epoch == v->epoch && mirror_may_be_replaced(p, v) &&
        !mirror_has_more_past(m))
        place_for_move(p, v);
    if (mirror_has_spare(m)) {
        follow_spare(p, v);
    } else if (v->move != NULL || !mirror_may_be_replaced(p, v) || mirror_has_more_past(m)) {
        return;
    } else if (n == NULL) {
        place_missing(p, v);
    } else if (!is_fit && leave_drained_node(p, v, n)) {
        return;
    } else if (is_working && is_cramped(p, v, n)) {
        replace_cramped(p, v);
    } else if (!is_fit) {
        replace_unfit(p, v, n, is_working);
    } else if (m->is_relayed && mirror_is_overdue(p, v, m->relayed_since)) {
        replace_relayed(p, v);
    }
}

/* --- Holders that cannot run the tasks, or have no room */

bool mirror_can_swap_with(const struct plan *p, const struct volume *v, const struct id *to)
{
    return volume_is_mirrored(v) && volume_may_begin(p->store, v, ACTIVITY_UNASKED_MOVE) &&
           !volume_is_paused(v) && v->mirror->set.is_in_sync && !mirror_is_in_doubt(v->mirror) &&
           str_is_empty(v->mirror->of_mirror.error) && id_equal(&v->mirror->set.mirror.node_id, to);
}

/* Returns whether `v` and the other volumes of its tasks may move to the node that has their
 * mirrors. The holder is up, so this is a move rather than a failover: tasks that still run there
 * stop cleanly, and lose no unsynced writes. Returns false for a drained holder, which drain.c
 * handles. */
static bool may_leave_holder(struct plan *p, const struct volume *v, struct group *out)
{
    const struct id *to = &v->mirror->set.mirror.node_id;

    if (!volume_has_source(p, v) || node_is_drained(plan_get_node(p, &v->node_id)))
        return false;
    /* Wait after a failed move, because each attempt may interrupt the group's other services. */
    if (!str_is_empty(v->last_move.error) && !plan_is_due(p, v->last_move.ended_at + COPY_RETRY_NS))
        return false;
    *out = group_by_tasks(p, v);
    for (size_t i = 0; i < out->count; i++)
        if (!mirror_can_swap_with(p, plan_get_volume(p, &out->volumes[i]), to))
            return false;
    return check_move_target(p, out, plan_get_node(p, to), &(struct errmsg){ "" }) == 0;
}

static void swap(struct plan *p, const struct group *g, const struct volume *v)
{
    (void)move_begin(p, g, &(struct volume_move){ .copy.node_id = v->mirror->set.mirror.node_id });
}

static void leave_unfit_holder(struct plan *p, const struct volume *v)
{
    struct group g;

    if (may_leave_holder(p, v, &g) &&
        schedule_fit(p, plan_get_node(p, &v->node_id), &g, FIT_NOW).filter != FILTER_COUNT)
        swap(p, &g, v);
}

/* Swaps holder and mirror if the holder's disk is too full for the volume to grow. After the swap,
 * the full disk has the mirror, which must grow too. So the swap is made only if a third node has
 * room to take over that mirror. */
static void leave_cramped_holder(struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id),
                      *mirror = plan_get_node(p, &v->mirror->set.mirror.node_id);
    struct group g;

    if (is_cramped(p, v, holder) && !mirror_size_is_blocked_by(v, mirror) &&
        may_leave_holder(p, v, &g) && choose_better(p, &g, v, mirror).node != NULL)
        swap(p, &g, v);
}

void mirrors_leave_full_holders(struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (volume_is_mirrored(v) && v->mirror->used_percent >= HOLDER_LEAVES_AT_PERCENT)
            leave_cramped_holder(p, v);
    }
}

void mirrors_follow_waiting_tasks(struct plan *p)
{
    struct store_iter it;

    if (store_count(p->store, OBJECT_VOLUME) == 0)
        return;
    for (const struct object *o = store_first_unassigned(p->store, &it); o != NULL;
         o = store_next(&it)) {
        const struct task *t = object_task(o);
        const struct volume *v =
            task_is_live(t) && schedule_is_tied(t) ? task_mirrored_volume(p, t) : NULL;

        if (v != NULL)
            leave_unfit_holder(p, v);
    }
}
