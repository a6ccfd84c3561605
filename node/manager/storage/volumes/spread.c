/* Spreads the members of a service over the nodes again, as after a drain, by moving their volumes.
 * policy/rebalance.c does the same for tasks without volumes, and the same labels turn both off.
 *
 * Invariants:
 *   - One member moves at a time, and only while all members serve and no update or reboot is under way.
 *   - The target has at least two members fewer than the source, so no member moves back and forth. */
#include <string.h>

#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/storage/volumes/impl.h"

#define SPREAD_MEMBERS_MAX 32 /* each pass compares all members of a service with each other */

/* The wait after a failed move grows with what the attempt has cost: its copy, and its pause. */
static wall_ns retry_time(const struct volume *v)
{
    const struct move_outcome *last = &v->last_move;

    return str_is_empty(last->error)
               ? 0
               : last->ended_at + 2 * COPY_RETRY_NS +
                     (int64_t)MIN(v->size / MIB, UINT64_C(86400)) * (int64_t)NS_PER_S +
                     10 * MIN(last->pause, GIVE_WAY_NS);
}

/* Returns a member on the most crowded node, if possible not the primary; or nullptr if none may move. */
static const struct member *choose_member(struct plan *p, const struct members *all)
{
    const struct member *best = nullptr;
    size_t most = 2;

    for (const struct member *m = all->items; m != nullptr && m < all->items + all->count; m++) {
        if (m->volume == nullptr || m->volume->move != nullptr || m->state < MEMBER_SETTLING)
            return nullptr;
        if (members_on(all, &m->node->id) >= most && !task_is_primary(p, m->task)) {
            best = m;
            most = members_on(all, &m->node->id);
        }
    }
    return best;
}

/* Members that also share a volume would all stop, and would be together again afterwards. */
static bool moves_alone(const struct group *g, const struct members *all, const struct member *m)
{
    for (const struct member *other = all->items; other < all->items + all->count; other++)
        if (other != m && group_has(g, other->volume))
            return false;
    return true;
}

static void spread(struct plan *p, const struct service *s, int64_t delay)
{
    const struct members all = members_of(p, s);
    const struct member *m = choose_member(p, &all);
    const struct node *target;
    struct group g;

    if (m == nullptr || node_is_drained(m->node) || update_is_unfinished(p, s) ||
        !plan_is_due(p, retry_time(m->volume)))
        return;
    g = group_to_move(p, m->volume);
    target = group_is_idle(p, &g) && moves_alone(&g, &all, m)
                 ? drain_choose_target(p, &g, m->volume, nullptr, &(struct errmsg){})
                 : nullptr;
    if (target != nullptr && members_on(&all, &target->id) + 1 < members_on(&all, &m->node->id) &&
        reboot_step_of(p->store, &target->id) == nullptr &&
        reboot_step_of(p->store, &m->node->id) == nullptr &&
        plan_is_due(p, target->status.since + delay))
        (void)move_begin(p, &g,
                         &(struct volume_move){ .copy = { .node_id = target->id,
                                                          .max_pause = group_max_pause(p, &g) } });
}

void members_spread(struct plan *p)
{
    const struct cluster *c = store_the_cluster(p->store);
    struct store_iter it;

    if (store_count(p->store, OBJECT_VOLUME) < 2 || c == nullptr ||
        !label_is_true(&c->spec.labels, LABEL_REBALANCE))
        return;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (service_replicas(&s->spec) > 1 && service_replicas(&s->spec) <= SPREAD_MEMBERS_MAX &&
            strcmp(str_or_empty(str_map_get(&s->spec.labels, LABEL_REBALANCE)), "false") != 0)
            spread(p, s, label_number(&c->spec.labels, LABEL_REBALANCE_DELAY));
}
