/* Decides which tasks of a service go first: what does not run, then from the node that the scheduler
 * ranks last, then the highest slot. Slots with a claimed volume go last, the highest first,
 * so that the others keep their data. A primary goes after all of them. */
#include <errno.h>

#include "node/manager/control/schedule/reason.h"
#include "node/manager/control/tasks/service.h"
#include "node/manager/control/volumes/claim.h"

#define RANK_TIED    3
#define RANK_PRIMARY 4

struct entry {
    struct slot *slot; /* NULL: it is gone */
    int rank;
    struct candidate *node; /* NULL: it has none */
};

static int rank_of(struct plan *p, const struct slot *slot, const struct task *t)
{
    const struct task *older = plan_get_task(p, &slot->older);

    if (task_is_primary(p, t) || task_is_primary(p, older))
        return RANK_PRIMARY;
    if (t != NULL && (task_is_tied(p, t) || schedule_is_tied(t)))
        return RANK_TIED;
    if (older != NULL && task_is_ready(older) && !task_is_dead(p, older))
        return 2; /* it serves while its successor starts, or fails */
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
                                       .rank = rank_of(p, slot, t),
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
