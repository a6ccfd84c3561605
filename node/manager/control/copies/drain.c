/* Begins the moves that take the volumes off a drained node. A node that only shuts down keeps them.
 * The drain has no state of its own; it follows from the volume's move and from how the last one ended.
 *
 *     due -> moving -> done
 *      ^       `-> failed -> given up, after DRAIN_FAILED_STOPS_MAX attempts that stopped the tasks
 *      `------------'        the wait doubles with each such attempt
 *
 * Invariants:
 *   - A drain begins a move only from a holder that is up and has the data, and never for a cache.
 *   - Its moves wait while the expected pause exceeds the limit of a service that mounts the volumes.
 *   - When the drain is ended, its failures do not count for the next one. */
#include <string.h>

#include "node/manager/control/copies/impl.h"
#include "node/shared/object/volume_mirror.h"

/* The last task that mounted the volume says whether it is a cache. */
static bool is_cache(const struct plan *p, const struct volume *v)
{
    const struct task *last = NULL;
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &v->node_id, t)
        if (task_volume_find(&t->volumes, v->name) != NULL &&
            (last == NULL || t->created_at > last->created_at))
            last = t;
    return last != NULL && task_volume_find(&last->volumes, v->name)->is_cache;
}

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

/* Chooses its mirror, or the node with the fewest tasks, and the target of the last attempt only if no other suits. */
static const struct node *choose_target(struct plan *p, const struct group *g,
                                        const struct volume *v, struct errmsg *why)
{
    const struct node *best = NULL;
    size_t least = SIZE_MAX;
    struct store_iter it;

    errmsg_set(why, 0, "the cluster has no other node");
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);
        size_t load;

        if (n == NULL || id_equal(&n->id, &v->node_id) || check_mounting_target(p, g, n, why) < 0)
            continue;
        if (volume_is_mirrored(v) && id_equal(&v->mirror->set.mirror.node_id, &n->id))
            return n;
        load = id_equal(&n->id, &v->last_move.node_id) ? SIZE_MAX - 1 : load_of(p, n);
        if (load < least) {
            best = n;
            least = load;
        }
    }
    return best;
}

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

static bool is_idle(const struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (v->move != NULL || v->state != VOLUME_BOUND || volume_is_paused(v))
            return false;
    }
    return g->count > 0;
}

/* Marks a failed move as past, so that a later drain neither waits for it nor reports it as its own. */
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
    wall_ns retry_at = v->last_move.ended_at + (COPY_RETRY_NS << (stops == 0 ? 0 : stops - 1));
    struct errmsg why = { "" };
    struct group g;

    if (holder == NULL || holder->spec.availability != AVAILABILITY_DRAIN) {
        outdate_error(p, v);
        return;
    }
    if (v->state != VOLUME_BOUND || stops == DRAIN_FAILED_STOPS_MAX ||
        check_copies(holder, &why) < 0 || is_cache(p, v))
        return;
    if (move_has_just_failed(&v->last_move) && !plan_is_due(p, retry_at))
        return;
    g = group_by_tasks(p, v);
    if (!is_idle(p, &g))
        return;
    target = choose_target(p, &g, v, &why);
    if (target == NULL)
        note_no_target(p, v, &why);
    else
        (void)move_begin(p, &g,
                         &(struct volume_move){
                             .copy = { .node_id = target->id, .max_pause = group_max_pause(p, &g) },
                             .is_drain = true });
}
