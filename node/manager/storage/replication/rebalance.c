/* Evens out the nodes' load after a failover, by swapping the roles of holders and mirrors. A swap
 * copies nothing, but it restarts the volume's tasks. So it begins only when a user asks for it, or
 * within a time window that a user has set. For tasks without volumes, see policy/rebalance.c.
 *
 * Volumes are swapped in groups called parts. Two volumes are in the same part if:
 * - a task mounts both; or
 * - they belong to one stack, and have the same holder and the same mirror node.
 *
 * Invariants:
 * - All volumes of all chosen parts start to move at the same time, so each stack is interrupted
 *   only once.
 * - A part is swapped only if the new holder suits it better, or if the load of the two nodes
 *   becomes more even. So volumes cannot swap back and forth forever. */
#include "node/manager/storage/replication/rebalance.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/time/cron.h"
#include "node/manager/claims/mirror_size.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/shared/object/stack.h"

#define MINUTE_NS (60 * (int64_t)NS_PER_S)
/* How long automatic rebalancing leaves a volume alone after a failed move. Each attempt may stop
 * the tasks, so the delay is meant to outlast the user's time window for rebalancing. */
#define AFTER_FAILURE_NS (12 * 60 * MINUTE_NS)

/* --- Choosing */

/* Adds the volumes and services of `more` that `g` lacks. */
static void merge(const struct plan *p, struct group *g, const struct group *more)
{
    for (size_t i = 0; i < more->count; i++)
        if (!group_has(g, plan_get_volume(p, &more->volumes[i])))
            g->volumes[g->count++] = more->volumes[i];
    for (size_t i = 0; i < more->service_count; i++) {
        size_t k = 0;

        while (k < g->service_count && !id_equal(&g->services[k], &more->services[i]))
            k++;
        if (k == g->service_count)
            g->services[g->service_count++] = more->services[i];
    }
}

static bool shares_volume(const struct plan *p, const struct group *a, const struct group *b)
{
    for (size_t i = 0; i < b->count; i++)
        if (group_has(a, plan_get_volume(p, &b->volumes[i])))
            return true;
    return false;
}

static struct group part_of(struct plan *p, const struct volume *v)
{
    const char *stack = volume_stack(p, v);
    struct group part = group_to_move(p, v);
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *other = plan_get_volume(p, &stored->id);

        if (stack[0] != '\0' && p->err == 0 && volume_is_mirrored(other) &&
            id_equal(&other->node_id, &v->node_id) &&
            id_equal(&other->mirror->set.mirror.node_id, &v->mirror->set.mirror.node_id) &&
            strcmp(volume_stack(p, other), stack) == 0 && !group_has(&part, other)) {
            const struct group g = group_to_move(p, other);

            merge(p, &part, &g);
        }
    }
    return part;
}

static bool may_restart(const struct plan *p, const struct service *s)
{
    const struct stack *stack =
        object_stack(store_find_name(p->store, OBJECT_STACK, stack_of(&s->spec)));
    const enum update_state update =
        s->update_status == NULL ? UPDATE_NONE : s->update_status->state;

    return strcmp(str_or_empty(str_map_get(&s->spec.labels, LABEL_REBALANCE)), "false") != 0 &&
           update != UPDATE_UPDATING && update != UPDATE_ROLLBACK_STARTED &&
           (stack == NULL || stack_last(stack)->state != OUTCOME_IN_PROGRESS);
}

static bool may_swap(struct plan *p, const struct group *part, const struct node *to,
                     enum rebalance_cause cause)
{
    for (size_t i = 0; i < part->count; i++) {
        const struct volume *v = plan_get_volume(p, &part->volumes[i]);

        if (!mirror_can_swap_with(p, v, &to->id) || !volume_mirror_works(v) ||
            !volume_has_source(p, v) || mirror_fetches_past(v->mirror) ||
            mirror_size_is_blocked_by(v, to) ||
            (cause == REBALANCE_IN_WINDOW && !str_is_empty(v->last_move.error) &&
             !plan_is_due(p, v->last_move.ended_at + AFTER_FAILURE_NS)))
            return false;
    }
    for (size_t i = 0; i < part->service_count; i++)
        if (!may_restart(p, store_service(p->store, &part->services[i])))
            return false;
    return part->service_count > 0 && members_of_group_on(p, part, &to->id) == 0 &&
           check_move_target(p, part, to, &(struct errmsg){ "" }) == 0;
}

static bool is_worth_swapping(const struct pairs *all, const struct node *holder,
                              const struct node *mirror, size_t count)
{
    const struct pair_rating present = pair_rate(all, holder, mirror),
                             swapped = pair_rate(all, mirror, holder);
    const int order = pair_compare(&swapped, &present);

    return order != 0 ? order < 0 : present.held > swapped.held + count;
}

/* Returns whether the node has been up for at least the time in LABEL_REBALANCE_DELAY. A node
 * that has only just returned may be lost again. */
static bool is_steady(struct plan *p, const struct node *n)
{
    return plan_is_due(p, n->status.since + label_number(&store_the_cluster(p->store)->spec.labels,
                                                         LABEL_REBALANCE_DELAY));
}

struct swaps rebalance_choose(struct plan *p, enum rebalance_cause cause)
{
    struct pairs *all = pairs_survey(p, (struct pair_needs){ 0 });
    struct swaps swaps = { .items = arena_alloc(&p->arena, store_count(p->store, OBJECT_VOLUME) + 1,
                                                sizeof(*swaps.items)) };
    struct group seen = group_new(p);
    struct store_iter it;

    if (swaps.items == NULL)
        p->err = -ENOMEM;
    if (swaps.items == NULL || p->err != 0)
        return (struct swaps){ 0 };
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);
        struct swap s;

        if (v == NULL || !volume_mirror_works(v) || group_has(&seen, v))
            continue;
        s.from = plan_get_node(p, &v->node_id);
        s.to = plan_get_node(p, &v->mirror->set.mirror.node_id);
        if (s.from == NULL || s.to == NULL || !is_worth_swapping(all, s.from, s.to, 1) ||
            (cause != REBALANCE_ASKED && !is_steady(p, s.to)))
            continue;
        s.volumes = part_of(p, v);
        if (!shares_volume(p, &seen, &s.volumes) &&
            is_worth_swapping(all, s.from, s.to, s.volumes.count) &&
            may_swap(p, &s.volumes, s.to, cause)) {
            pairs_count_swap(all, s.from, s.to, s.volumes.count);
            swaps.items[swaps.count++] = s;
        }
        merge(p, &seen, &s.volumes);
    }
    return p->err == 0 ? swaps : (struct swaps){ 0 };
}

/* --- Beginning */

static struct id begin(struct plan *p, const struct swap *s)
{
    return move_begin(p, &s->volumes, &(struct volume_move){ .copy.node_id = s->to->id });
}

int rebalance_request(struct plan *p, struct begun_move_list *out)
{
    const struct swaps swaps = rebalance_choose(p, REBALANCE_ASKED);

    for (size_t i = 0; i < swaps.count && p->err == 0; i++) {
        const struct swap *s = &swaps.items[i];
        const struct id id = begin(p, s);

        for (size_t k = 0; k < s->volumes.count; k++) {
            struct begun_move *move = LIST_ADD(out);

            if (move == NULL ||
                str_set(&move->volume, plan_get_volume(p, &s->volumes.volumes[k])->name) < 0 ||
                str_set(&move->node, node_name(s->to)) < 0)
                return -ENOMEM;
            move->id = id;
        }
    }
    return p->err;
}

/* Parses the label that says when mirrors may be rebalanced automatically. Returns 1 if it is set,
 * 0 if it is not, or ERR_INVALID. */
static int read_window(const struct str_map *labels, struct cron *out, struct errmsg *why)
{
    const char *text = str_map_get(labels, LABEL_MIRROR_REBALANCE_WINDOW);

    if (text == NULL)
        return 0;
    if (cron_zone(text).len > 0 || cron_parse(text, out, why) < 0 || out->every_ns != 0 ||
        cron_next(out, &(struct time_zone){ 0 }, 0) == 0)
        return errmsg_set(
            why, ERR_INVALID,
            "label " LABEL_MIRROR_REBALANCE_WINDOW
            ": must be a crontab(5) schedule in UTC. Rebalancing may start in any minute that the "
            "schedule matches; for example, use \"* 3 * * sun\" for Sundays from 03:00 to 03:59");
    return 1;
}

int rebalance_check_window(const struct str_map *labels, struct errmsg *why)
{
    struct cron window;

    return read_window(labels, &window, why) < 0 ? ERR_INVALID : 0;
}

void rebalance_in_window(struct plan *p)
{
    const struct cluster *c = store_the_cluster(p->store);
    const wall_ns minute = p->now.wall - p->now.wall % MINUTE_NS;
    struct swaps swaps;
    struct cron window;
    wall_ns next;

    if (c == NULL || read_window(&c->spec.labels, &window, &(struct errmsg){ "" }) <= 0 ||
        !label_is_true(&c->spec.labels, LABEL_REBALANCE))
        return;
    next = cron_next(&window, &(struct time_zone){ 0 }, minute - 1);
    if (next == 0 || !plan_is_due(p, next - next % MINUTE_NS))
        return;
    /* The window is open now. Run again each minute. The first run after the window has closed sets
     * the timer for the next window. */
    plan_wake_at(p, minute + MINUTE_NS);
    swaps = rebalance_choose(p, REBALANCE_IN_WINDOW);
    for (size_t i = 0; i < swaps.count; i++)
        (void)begin(p, &swaps.items[i]);
}
