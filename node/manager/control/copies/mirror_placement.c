/* Chooses the node for a volume's mirror, replaces a mirror that is unfit, and moves a volume to its
 * mirror when the holder cannot run its tasks. mirror_failover.c defines holder, in-sync set, whole,
 * doubt and group.
 *
 * Terms:
 *   - A mirror is misplaced if its node could not mount the volumes or run their tasks at all. It is
 *     hindered if the tasks would not start there now, for example because the disk is full.
 *   - The former mirror is a replaced copy that is kept while its successor catches up.
 *
 * Invariants:
 *   - The mirrors of a group are placed on one node, since its volumes can only fail over together.
 *   - A mirror is replaced only while the holder is up and has its copy. At any other time, the
 *     mirror may be the last copy of the data.
 *   - A mirror that receives the writes is replaced only by one that is not hindered. Otherwise two
 *     hindered nodes would take turns, with a full copy each time.
 *   - A mirror leaves a drained node at once, but only for a node with room, and only if no write
 *     would wait for the new mirror.
 *   - No mirror is replaced unasked while the holder fetches points from it.
 *   - A replaced mirror that may be whole is kept until its successor is in sync and has the points. If the holder is
 *     lost before then, the former mirror becomes an ordinary volume of its node. */
#include <string.h>

#include "node/manager/control/copies/mirror.h"
#include "node/manager/control/plan/invariants.h"
#include "node/manager/control/schedule/reason.h"
#include "node/shared/store/survey.h"

/* --- Choosing */

/* The reasons against a node, compared in the order of the fields. */
struct rank {
    enum disk_room room;
    bool is_hindered;
    bool
        /* The quorum needs this node. While it is down, the managers could not drop the mirror
         * from the set, so writes would wait. */
        holds_quorum;
    bool shares_zone;
    size_t copies; /* as holder or mirror; each causes load */
};

static bool is_unmade_on(const struct mirror_copy *c, const struct node *n)
{
    return id_equal(&c->node_id, &n->id) && !mirror_copy_is_made(c);
}

static const char *zone_of(const struct node *n)
{
    return n == NULL ? "" : str_or_empty(str_map_get(&n->spec.labels, LABEL_ZONE));
}

static struct rank rank_of(struct plan *p, const struct group *g, const struct node *n)
{
    const struct node *holder = plan_get_node(p, &plan_get_volume(p, &g->volumes[0])->node_id);
    struct rank rank = { .is_hindered =
                             schedule_fit(p, n, g, FIT_AFTER_LOSS).filter != FILTER_COUNT,
                         .holds_quorum = node_holds_quorum(p->store, n),
                         .shares_zone =
                             zone_of(n)[0] != '\0' && strcmp(zone_of(n), zone_of(holder)) == 0 };
    struct store_iter it;
    uint64_t needed = 0;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);
        const struct mirror_set *s = volume_is_mirrored(v) ? &v->mirror->set : NULL;
        bool has_copy;

        if (s == NULL)
            continue;
        has_copy = id_equal(&s->holder.node_id, &n->id) || id_equal(&s->mirror.node_id, &n->id);
        rank.copies += has_copy;
        /* The node's free space does not yet reflect the images that it has still to make. */
        if (has_copy ? is_unmade_on(&s->holder, n) || is_unmade_on(&s->mirror, n) : group_has(g, v))
            needed += MAX(v->mirror->size, s->size);
    }
    rank.room = node_room_for(n, needed);
    return rank;
}

static bool ranks_before(const struct rank *a, const struct rank *b)
{
    if (a->room != b->room)
        return a->room < b->room;
    if (a->is_hindered != b->is_hindered)
        return b->is_hindered;
    if (a->holds_quorum != b->holds_quorum)
        return b->holds_quorum;
    if (a->shares_zone != b->shares_zone)
        return b->shares_zone;
    return a->copies < b->copies;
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
    const struct id *present = &v->mirror->set.mirror.node_id;
    /* A volume without a mirror joins the mirrors of its group. This does not apply to a
     * replacement, because those mirrors are on the node that has become unfit. */
    const struct node *best = id_is_none(present) ? node_of_group(p, g) : NULL;
    struct rank best_rank = { 0 };
    struct store_iter it;

    if (best != NULL)
        return best;
    errmsg_set(why, 0, "the cluster has no other node");
    if (g->count == 0) /* memory has run out, and the plan is void */
        return NULL;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);
        struct rank rank;

        if (n == NULL || id_equal(&n->id, &v->node_id) || id_equal(&n->id, present) ||
            check_mounting_target(p, g, n, why) < 0)
            continue;
        rank = rank_of(p, g, n);
        if (best == NULL || ranks_before(&rank, &best_rank)) {
            best = n;
            best_rank = rank;
        }
    }
    return best;
}

/* --- Replacing */

/* Assigns a new, empty mirror to `node`. No command names the present mirror any more, so its node keeps
 * the data as a volume of its own. */
void mirror_abandon(struct plan *p, struct volume *v, struct id node)
{
    struct volume_mirror *m = v->mirror;

    mirror_set_replace(&m->set, &(struct mirror_copy){ .id = fresh_id(p), .node_id = node });
    fields_deinit(&mirror_view_type, &m->of_mirror);
    str_clear(&m->obstacle);
    m->is_hindered = false;
    m->unfit_since = 0;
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

/* Puts the mirror of each volume in the group on `node`, as far as the mirrors may be replaced. */
void mirror_place_group(struct plan *p, const struct group *g, struct id node)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *seen = plan_get_volume(p, &g->volumes[i]);
        struct volume *v;

        if (volume_is_mirrored(seen) && !id_equal(&seen->mirror->set.mirror.node_id, &node) &&
            mirror_may_be_replaced(p, seen) && (v = group_edit(p, g, i)) != NULL)
            mirror_replace(p, v, node);
    }
}

/* An unfit mirror gets time to recover, because its replacement needs a full copy. That time starts
 * again when the holder's state changes: a mirror cannot connect while the holder is down, through no
 * fault of its own. */
static bool is_overdue(struct plan *p, const struct volume *v)
{
    const wall_ns since = MAX(v->mirror->unfit_since, plan_get_node(p, &v->node_id)->status.since);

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

static bool needs_both(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) && v->mirror->set.needs_both && v->mirror->set.is_in_sync)
            return true;
    }
    return false;
}

const struct node *mirror_choose_successor(struct plan *p, const struct volume *v,
                                           struct errmsg *why)
{
    const struct group g = group_by_tasks(p, v);
    const struct node *next;

    if (!mirror_may_be_replaced(p, v)) {
        errmsg_set(why, 0, "its holder is down or has a fault; see `shoal volume status %s`",
                   v->name);
        return NULL;
    }
    next = mirror_choose_node(p, &g, v, why);
    if (store_count(p->store, OBJECT_NODE) <= 2)
        errmsg_set(why, 0, "the cluster has no third node to move the mirror to; add one");
    else if (next == NULL)
        errmsg_prefix(why, 0, "no other node can take it");
    else if (rank_of(p, &g, next).room == ROOM_LACKING)
        errmsg_set(why, 0, "no other node has room for it; free some disk space, or add a node");
    else if (needs_both(p, &g))
        errmsg_set(why, 0,
                   "with --min-copies 2, writes would wait until a new mirror is in sync; to "
                   "accept that wait, run `shoal volume mirror %s %s`",
                   v->name, node_name(next));
    else
        return next;
    return NULL;
}

/* Replaces the mirror if its node `present` is drained, and returns whether it did or soon will. Unlike an unfit
 * node, a drained node gets no time to recover. The replacement waits only until the holder has
 * mounted the volume and another node can take the mirror. */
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
        mirror_place_group(p, &g, next->id);
    return true;
}

/* Replaces the unfit mirror on node `present`, if the time has come and another node would do better. */
static void replace_unfit(struct plan *p, const struct volume *v, const struct node *present,
                          bool is_working)
{
    const struct volume_mirror *m = v->mirror;
    const bool has_refused =
        !mirror_copy_is_made(&m->set.mirror) && !str_is_empty(m->of_mirror.error);
    const bool is_due = is_overdue(p, v);
    const struct node *next;
    struct rank rank;
    struct group g;

    if (!is_due && !has_refused)
        return;
    g = group_by_tasks(p, v);
    next = mirror_choose_node(p, &g, v, &(struct errmsg){ "" });
    if (next == NULL)
        return;
    rank = rank_of(p, &g, next);
    if ((m->set.is_in_sync && rank.room == ROOM_LACKING) || has_more_past(p, &g))
        return;
    /* Once the time to recover is over, replace the mirror, unless it works and the next node is
     * hindered. Before that time, only a node that could not create the image gets here. Replace it
     * only with a node that has more room, or nodes that all refuse would be tried in a tight
     * loop. */
    if (is_due ? !(is_working && rank.is_hindered) : rank.room < rank_of(p, &g, present).room)
        mirror_place_group(p, &g, next->id);
}

static void place_missing(struct plan *p, struct volume *v)
{
    const struct group g = group_by_tasks(p, v);
    struct errmsg why;
    const struct node *n = mirror_choose_node(p, &g, v, &why);

    if (n != NULL) {
        mirror_place_group(p, &g, n->id);
        return;
    }
    errmsg_prefix(&why, 0, "no node can take its mirror");
    copy_set_error(p, &v->mirror->of_mirror.error, why.text);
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
    if (!mirror_may_be_replaced(p, v) || mirror_has_more_past(m))
        return;
    /* A mirrored volume moves by exchanging roles with its mirror, so the mirror must be on the
     * target. No other placement may interfere during a move. */
    if (v->move != NULL) {
        if (volume_swaps(v) && v->move->copy.epoch == v->epoch &&
            !id_equal(&v->move->copy.node_id, &m->set.mirror.node_id))
            mirror_replace(p, v, v->move->copy.node_id);
    } else if (n == NULL) {
        place_missing(p, v);
    } else if (!is_fit && !leave_drained_node(p, v, n)) {
        replace_unfit(p, v, n, is_working);
    }
}

/* --- Holders that cannot run the tasks */

/* Returns whether the volume could move to node `to` now, without copying anything. */
static bool can_swap_with(const struct plan *p, const struct volume *v, const struct id *to)
{
    return volume_is_mirrored(v) && volume_may_begin(p->store, v, ACTIVITY_UNASKED_MOVE) &&
           !volume_is_paused(v) && v->mirror->set.is_in_sync && !mirror_is_in_doubt(v->mirror) &&
           str_is_empty(v->mirror->of_mirror.error) && id_equal(&v->mirror->set.mirror.node_id, to);
}

/* Moves the group to its mirrors' node if the group's tasks do not fit on the holder. The holder is
 * up, so this is a move rather than a failover: tasks that still run there stop cleanly, and lose
 * no unsynced writes. A drained holder is left to drain.c. */
static void leave_unfit_holder(struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    const struct id to = v->mirror->set.mirror.node_id;
    struct group g;

    if (!volume_has_source(p, v) || node_is_drained(holder))
        return;
    /* Wait after a failed move, because each attempt may interrupt the group's other services. */
    if (!str_is_empty(v->last_move.error) && !plan_is_due(p, v->last_move.ended_at + COPY_RETRY_NS))
        return;
    g = group_by_tasks(p, v);
    for (size_t i = 0; i < g.count; i++)
        if (!can_swap_with(p, plan_get_volume(p, &g.volumes[i]), &to))
            return;
    if (schedule_fit(p, holder, &g, FIT_NOW).filter != FILTER_COUNT &&
        check_move_target(p, &g, plan_get_node(p, &to), &(struct errmsg){ "" }) == 0)
        (void)move_begin(p, &g, &(struct volume_move){ .copy.node_id = to });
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
