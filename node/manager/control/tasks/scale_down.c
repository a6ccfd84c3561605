/* Decides which tasks of a service go first: what does not run, then from the fullest node, then the
 * highest slot. Slots with a claimed volume go last, the highest first, so that the others keep their data. */
#include <errno.h>

#include "node/manager/control/schedule/reason.h"
#include "node/manager/control/tasks/service.h"
#include "node/manager/control/volumes/claim.h"

#define RANK_TIED 3

struct candidate {
    struct slot *slot; /* NULL: it is gone */
    int rank;
    size_t node; /* its position in the list of nodes; their number: it has none */
};

static size_t position_of(const struct objects_view *nodes, const struct id *id)
{
    size_t low = 0, high = nodes->count;

    while (low < high) { /* in id order; no pass makes nodes */
        size_t middle = low + (high - low) / 2;
        int order = id_cmp(&nodes->items[middle]->id, id);

        if (order == 0)
            return middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return nodes->count;
}

static int rank_of(struct plan *p, const struct slot *slot, const struct task *t)
{
    const struct task *older = plan_get_task(p, &slot->older);

    if (t != NULL && (task_is_tied(p, t) || schedule_is_tied(t)))
        return RANK_TIED;
    if (older != NULL && task_is_ready(older) && !task_is_dead(p, older))
        return 2; /* it serves while its successor starts, or fails */
    return t == NULL || slot->live_is_dead ? 0 : task_is_ready(t) ? 2 : 1;
}

static bool goes_before(const struct candidate *a, const struct candidate *b, const size_t *load)
{
    if (a->rank != b->rank)
        return a->rank < b->rank;
    if (a->rank != RANK_TIED && load[a->node] != load[b->node])
        return load[a->node] > load[b->node];
    return a->slot->number > b->slot->number;
}

static void take(struct plan *p, struct candidate *c, size_t *load)
{
    task_shut(p, &c->slot->live, TASK_REMOVE);
    if (!id_is_none(&c->slot->older))
        task_shut(p, &c->slot->older, TASK_REMOVE);
    c->slot->live = c->slot->older = (struct id){ "" };
    c->slot->live_is_dead = false; /* no task is left to restart */
    c->slot = NULL;
    load[c->node]--;
}

void scale_down(struct plan *p, struct slots *slots, size_t surplus)
{
    struct objects_view nodes = plan_all(p, OBJECT_NODE);
    struct candidate *all = arena_alloc(&p->arena, slots->count + 1, sizeof(*all));
    size_t *load = arena_alloc(&p->arena, nodes.count + 1, sizeof(*load)), count = 0;

    if (all == NULL || load == NULL) {
        p->err = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < slots->count; i++) {
        struct slot *slot = &slots->items[i];
        const struct task *t = plan_get_task(p, &slot->live);

        if (t == NULL)
            continue;
        all[count] = (struct candidate){ .slot = slot,
                                         .rank = rank_of(p, slot, t),
                                         .node = position_of(&nodes, &t->node_id) };
        load[all[count++].node]++;
    }
    while (surplus-- > 0) {
        struct candidate *first = NULL;

        for (size_t i = 0; i < count; i++)
            if (all[i].slot != NULL && (first == NULL || goes_before(&all[i], first, load)))
                first = &all[i];
        if (first == NULL)
            return;
        take(p, first, load);
    }
}
