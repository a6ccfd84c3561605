/* Chooses which slots to remove when a service is scaled down. Slots are removed in the order of
 * their rank, so that the service loses as little as possible:
 *
 *     0   the task has stopped, or its node is gone
 *     1   the task is not ready
 *     2   the task is ready
 *     3   the slot is tied to a node by a volume (RANK_TIED)
 *     4   the task is the primary (RANK_PRIMARY)
 *
 * Within a rank, a slot on the node that the scheduler would choose last is removed first, which
 * keeps the tasks spread. The highest slot number breaks a tie. Among tied slots only the number
 * counts, so that the slots that remain are the lowest, and keep their volumes.
 *
 * If a host name, a variable or a mount has the slot's number, the highest slots go, whatever their
 * state: the others may be in a list of peers. */
#include <errno.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/scheduler/reason.h"

#define RANK_TIED    3
#define RANK_PRIMARY 4

struct entry {
    struct slot *slot; /* NULL: already removed */
    int rank;
    struct candidate *node; /* NULL: the task has no node */
};

static bool has_slot_in_names(const struct task_container *c)
{
    bool found = c != NULL && strstr(str_or_empty(c->hostname), ".Task.Slot") != NULL;

    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        found = found || strstr(str_or_empty(c->mounts.items[i].source), ".Task.Slot") != NULL;
    for (size_t i = 0; c != NULL && i < c->env.count; i++)
        found = found || strstr(c->env.items[i], ".Task.Slot") != NULL;
    return found;
}

static int rank_of(struct plan *p, const struct slot *slot, const struct task *t)
{
    const struct task *older = plan_get_task(p, &slot->older);

    if (task_is_primary(p, t) || task_is_primary(p, older))
        return RANK_PRIMARY;
    if (t != NULL && (task_is_tied(p, t) || schedule_is_tied(t)))
        return RANK_TIED;
    if (older != NULL && task_is_ready(older) && !task_is_dead(p, older))
        return 2; /* the old task still serves, whatever the state of its successor */
    return t == NULL || slot->live_is_dead ? 0 : task_is_ready(t) ? 2 : 1;
}

static bool goes_before(const struct entry *a, const struct entry *b,
                        const struct schedule *ranking)
{
    int order;

    if (a->rank != b->rank)
        return a->rank < b->rank;
    order = a->rank == RANK_TIED ? 0 : ranking_compare(ranking, a->node, b->node);
    if (order != 0)
        return order > 0;
    return a->slot->number > b->slot->number;
}

static void take(struct plan *p, struct entry *c, const struct schedule *ranking)
{
    task_shut(p, &c->slot->live, TASK_REMOVE);
    if (!id_is_none(&c->slot->older))
        task_shut(p, &c->slot->older, TASK_REMOVE);
    c->slot->live = c->slot->older = (struct id){ "" };
    c->slot->live_is_dead = false; /* no task is left to restart */
    c->slot = NULL;
    ranking_subtract(ranking, c->node);
}

void scale_down(struct plan *p, const struct service *s, struct slots *slots, size_t surplus)
{
    struct schedule *ranking = ranking_new(p, s);
    struct entry *all = arena_alloc(&p->arena, slots->count + 1, sizeof(*all));
    const bool is_numbered = has_slot_in_names(s->spec.task.container);
    size_t count = 0;

    if (all == NULL || ranking == NULL) {
        p->err = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < slots->count; i++) {
        struct slot *slot = &slots->items[i];
        const struct task *t = plan_get_task(p, &slot->live);

        if (t == NULL)
            continue;
        all[count++] = (struct entry){ .slot = slot,
                                       .rank = is_numbered ? RANK_TIED : rank_of(p, slot, t),
                                       .node = ranking_add(ranking, &t->node_id) };
    }
    while (surplus-- > 0) {
        struct entry *first = NULL;

        for (size_t i = 0; i < count; i++)
            if (all[i].slot != NULL && (first == NULL || goes_before(&all[i], first, ranking)))
                first = &all[i];
        if (first == NULL)
            return;
        take(p, first, ranking);
    }
}
