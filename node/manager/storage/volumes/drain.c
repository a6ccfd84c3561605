/* Begins the moves (move.c) that take the volumes off a node whose availability is `drain`. A node
 * that merely shuts down is not drained in this sense, and no move begins for it. Mirrors and standby
 * copies leave too (mirror_placement.c, standby.c), unless the drain is that of a reboot.
 *
 * A drain stores no state of its own. Its state follows from the volume's present move and from the
 * outcome of the last move, so a new leader continues where the previous leader stopped.
 *
 *     due -> moving -> done
 *      ^       `-> failed -> given up, after DRAIN_FAILED_STOPS_MAX failed stops
 *      `------------'        the wait doubles with each failed stop
 *
 * Terms:
 *   - A failed stop is an attempt that stopped the volume's tasks and then failed.
 *   - A cache is a volume whose tasks may start on another node without its data.
 *
 * Invariants:
 *   - A drain moves a volume only from a holder that is up and has the data. It never moves a
 *     cache, or the data of a member that is rebooted in place.
 *   - A drain's move waits while the expected pause exceeds the limit of any service that mounts
 *     the volumes.
 *   - The failures of one drain do not count against a later drain. */
#include <string.h>

#include "base/time/backoff.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/manager/storage/replication/mirror.h"

/* --- Volumes that the node holds */

/* Returns whether the user has declared the volume a cache, whose data may be lost. That setting
 * belongs to a mount, not to the volume. It is read from the newest task that has mounted the
 * volume on the holder. */
bool claim_is_cache(const struct store *s, const struct volume *v)
{
    const struct task *last = NULL;
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, s, &v->node_id, t)
        if (task_volume_find(&t->volumes, v->name) != NULL &&
            (last == NULL || t->created_at > last->created_at))
            last = t;
    return last != NULL && task_volume_find(&last->volumes, v->name)->is_cache;
}

/* Counts the node's tasks and the volumes that are moving to it. Without the volumes, all moves of
 * one drain would choose the same target. */
static size_t load_of(const struct plan *p, const struct node *n)
{
    struct store_iter it;
    size_t load = 0;

    STORE_EACH_OF_NODE (&it, p->store, &n->id, t)
        load += !task_state_is_terminal(t->status.state);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        load += v != NULL && v->move != NULL && id_equal(&v->move->copy.node_id, &n->id);
    }
    return load;
}

/* The reasons against a target, compared in the order of the fields. */
struct rank {
    bool has_failed;    /* the last move there failed, and a retry would fail too */
    bool lacks_room;    /* no space for a new mirror, or writes would wait for one */
    size_t members;     /* of the services that mount the volume */
    bool awaits_reboot; /* the node is yet to be rebooted, which would move the volume again */
    bool needs_copy;    /* false on the mirror's node, which has the data already */
    bool lacks_spare;   /* false on the spare's node, which has a part of it */
    /* Rates the two nodes that a mirrored volume would use after the move: the target as its
     * holder, and the current holder as its mirror. */
    struct pair_rating pair;
    size_t load;
};

static struct rank rank_of(struct plan *p, const struct pairs *all, const struct group *g,
                           const struct volume *v, const struct node *n)
{
    const struct volume_mirror *m = volume_is_mirrored(v) ? v->mirror : NULL;
    const struct node_step *step = reboot_step_of(p->store, &n->id);
    const bool has_mirror = m != NULL && id_equal(&m->set.mirror.node_id, &n->id);
    const bool has_spare = m != NULL && id_equal(&m->set.spare.node_id, &n->id);
    const struct pair_rating pair =
        m == NULL ? (struct pair_rating){ 0 } : pair_rate(all, n, plan_get_node(p, &v->node_id));

    return (struct rank){
        .has_failed = !has_mirror && id_equal(&n->id, &v->last_move.node_id),
        .lacks_room = m != NULL && !has_mirror &&
                      ((m->set.needs_both && !spare_is_possible(p, v)) || pair.holder_lacks_room),
        .members = members_of_group_on(p, g, &n->id),
        .awaits_reboot = step != NULL && step->phase == NODE_STEP_WAITING,
        .needs_copy = !has_mirror,
        .lacks_spare = !has_spare,
        .pair = pair,
        .load = load_of(p, n),
    };
}

static bool ranks_before(const struct rank *a, const struct rank *b)
{
    const int order = pair_compare(&a->pair, &b->pair);

    if (a->has_failed != b->has_failed)
        return b->has_failed;
    if (a->lacks_room != b->lacks_room)
        return b->lacks_room;
    if (a->members != b->members)
        return a->members < b->members;
    if (a->awaits_reboot != b->awaits_reboot)
        return b->awaits_reboot;
    if (a->needs_copy != b->needs_copy)
        return b->needs_copy;
    if (a->lacks_spare != b->lacks_spare)
        return b->lacks_spare;
    return order != 0 ? order < 0 : a->load < b->load;
}

const struct node *drain_choose_target(struct plan *p, const struct group *g,
                                       const struct volume *v, const struct id_list *leaving,
                                       struct errmsg *why)
{
    const struct pairs *all =
        pairs_survey(p, (struct pair_needs){ .group = g, .stack = volume_stack(p, v) });
    const struct node *best = NULL;
    struct rank best_rank = { 0 };
    struct store_iter it;

    errmsg_set(why, 0, "the cluster has no other node");
    if (all == NULL)
        return NULL;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);
        struct rank rank;

        if (n == NULL || id_equal(&n->id, &v->node_id) || check_move_target(p, g, n, why) < 0)
            continue;
        if (is_among(leaving, &n->id)) {
            errmsg_set(why, 0, "node %s is leaving the cluster too", node_name(n));
            continue;
        }
        rank = rank_of(p, all, g, v, n);
        if (best == NULL || ranks_before(&rank, &best_rank)) {
            best = n;
            best_rank = rank;
        }
    }
    return best;
}

/* Records for the user that no node can take the volume. An unchanged error is not written
 * again. */
static void note_no_target(struct plan *p, const struct volume *seen, struct errmsg *why)
{
    struct volume *v;

    errmsg_prefix(why, 0, "no node can take it");
    if (!seen->last_move.is_past && strcmp(str_or_empty(seen->last_move.error), why->text) == 0)
        return;
    v = plan_edit_volume(p, &seen->id);
    if (v == NULL)
        return;
    v->last_move.node_id = (struct id){ "" };
    v->last_move.is_past = false;
    copy_set_error(p, &v->last_move.error, why->text);
}

bool group_is_idle(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (!volume_may_begin(p->store, v, ACTIVITY_UNASKED_MOVE) || v->state != VOLUME_BOUND ||
            volume_is_paused(v))
            return false;
    }
    return g->count > 0;
}

/* Marks a failed move as past, so that a later drain neither delays its first attempt because of
 * the failure nor reports the failure as its own. */
static void outdate_error(struct plan *p, const struct volume *seen)
{
    struct volume *v =
        move_has_just_failed(&seen->last_move) ? plan_edit_volume(p, &seen->id) : NULL;

    if (v == NULL)
        return;
    v->last_move.is_past = true;
    v->last_move.failed_stops = 0;
}

void drain_volume(struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id), *target;
    uint32_t stops = MIN(v->last_move.failed_stops, (uint32_t)DRAIN_FAILED_STOPS_MAX);
    wall_ns retry_at = v->last_move.ended_at +
                       (int64_t)backoff_doubling((mono_ns)COPY_RETRY_NS, MONO_NEVER, stops);
    struct errmsg why = { "" };
    struct group g;

    if (holder == NULL || holder->spec.availability != AVAILABILITY_DRAIN) {
        outdate_error(p, v);
        return;
    }
    if (stops == DRAIN_FAILED_STOPS_MAX || check_copies(holder, &why) < 0 ||
        claim_is_cache(p->store, v) || volume_reboots_in_place(p, v))
        return;
    if (node_owes_search(holder)) /* its tasks may have further data, which has no claim yet */
        return;
    /* Back off after a failure, because each attempt may interrupt the service. */
    if (move_has_just_failed(&v->last_move) && !plan_is_due(p, retry_at))
        return;
    g = group_to_move(p, v);
    if (!group_is_idle(p, &g))
        return;
    target = drain_choose_target(p, &g, v, NULL, &why);
    if (target == NULL)
        note_no_target(p, v, &why);
    else
        (void)move_begin(p, &g,
                         &(struct volume_move){
                             .copy = { .node_id = target->id, .max_pause = group_max_pause(p, &g) },
                             .is_drain = true });
}

/* --- Mirrors and standby copies */

/* Returns whether `n` was the previous holder of the volume. A move can turn the volume's mirror or
 * standby copy into the holder's copy, and then leaves no record of a former copy. The tasks that
 * ran on `n` are then the only evidence that the drain of `n` has cost the volume its second
 * copy. */
static bool has_left(const struct plan *p, const struct volume *v, const struct node *n)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &n->id, t) {
        const struct task_volume *used = task_volume_find(&t->volumes, v->name);

        if (used != NULL && used->epoch + 1 == v->epoch)
            return true;
    }
    return false;
}

static enum outcome_state judge_old(const struct volume *v, const struct node *n, const char *what,
                                    const struct node *successor, struct errmsg *text)
{
    if (successor == NULL && v->move == NULL) {
        errmsg_prefix(text, 0, "the %s of volume %s is still on %s", what, v->name, node_name(n));
        return OUTCOME_FAILED;
    }
    errmsg_set(text, 0, "waiting for the %s of volume %s to leave %s", what, v->name, node_name(n));
    return OUTCOME_IN_PROGRESS;
}

static enum outcome_state judge_new(const struct volume *v, const char *what, const char *error,
                                    struct errmsg *text)
{
    if (!str_is_empty(error)) {
        errmsg_set(text, 0, "the new %s of volume %s is not complete: %s", what, v->name, error);
        return OUTCOME_FAILED;
    }
    errmsg_set(text, 0, "waiting for the new %s of volume %s", what, v->name);
    return OUTCOME_IN_PROGRESS;
}

static enum outcome_state judge_mirror(struct plan *p, const struct volume *v, const struct node *n,
                                       struct errmsg *text)
{
    const struct volume_mirror *m = v->mirror;

    if (!volume_is_mirrored(v))
        return OUTCOME_DONE;
    if (id_equal(&m->set.mirror.node_id, &n->id) && mirror_has_spare(m) &&
        spare_awaits_only_room(p, v))
        return OUTCOME_DONE; /* with the warning of drain_concerns_points() */
    if (mirror_has_spare(m) &&
        (id_equal(&m->set.mirror.node_id, &n->id) || id_equal(&m->set.spare.node_id, &n->id)))
        return judge_new(v, "mirror", str_or(m->of_holder.error, m->spare.view.error), text);
    if (id_equal(&m->set.mirror.node_id, &n->id))
        return judge_old(v, n, "mirror", mirror_choose_successor(p, v, text), text);
    if (m->set.is_in_sync && id_equal(&m->former.node_id, &n->id)) {
        errmsg_set(text, 0,
                   "waiting for the new mirror of volume %s to copy the volume's points (its saved "
                   "past states)",
                   v->name);
        return OUTCOME_IN_PROGRESS;
    }
    if (m->set.is_in_sync || !(id_equal(&m->former.node_id, &n->id) ||
                               (m->alone_since <= v->last_move.ended_at && has_left(p, v, n))))
        return OUTCOME_DONE;
    return judge_new(v, "mirror", str_or(m->of_holder.error, m->of_mirror.error), text);
}

static enum outcome_state judge_standby(struct plan *p, const struct volume *v,
                                        const struct node *n, struct errmsg *text)
{
    const struct volume_standby *s = v->standby;

    if (s == NULL)
        return OUTCOME_DONE;
    if (id_equal(&s->copy.node_id, &n->id))
        return judge_old(v, n, "standby copy", standby_choose_successor(p, v, text), text);
    if (s->taken_at != 0 || !(id_equal(&s->former.node_id, &n->id) || has_left(p, v, n)))
        return OUTCOME_DONE;
    return judge_new(v, "standby copy", s->copy.error, text);
}

enum outcome_state drain_judge_copies(struct plan *p, const struct volume *v, const struct node *n,
                                      struct errmsg *text)
{
    enum outcome_state state;

    if (!drain_moves_copies(p->store, n))
        return OUTCOME_DONE;
    state = judge_mirror(p, v, n, text);
    return state == OUTCOME_DONE ? judge_standby(p, v, n, text) : state;
}

bool drain_concerns_points(const struct plan *p, const struct volume *v, const struct node *n,
                           struct errmsg *text)
{
    if (!volume_is_mirrored(v))
        return false;
    if (id_equal(&v->mirror->set.mirror.node_id, &n->id) &&
        spare_leaves_points_to_mirror(p->store, v->mirror, n)) {
        errmsg_set(text, 0,
                   "warning: the mirror of volume %.100s stays on %.64s, because no other copy "
                   "could take its points (saved past states). They are lost if that node is "
                   "removed, or stays off, before you free some disk space on %.64s",
                   v->name, node_name(n), v->node_name);
        return true;
    }
    return (has_left(p, v, n) || id_equal(&v->mirror->points.short_without, &n->id)) &&
           volume_warn_of_lost_points(v, p->now.wall, text);
}
