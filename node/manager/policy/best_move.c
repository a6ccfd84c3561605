/* Chooses the next move of a task when a service is rebalanced.
 *
 * Each spread preference is a level that divides the nodes into groups. A giver is a node that
 * could give up a task, and a taker is a node that could take it. Within a group of the last
 * level, only the fullest giver and the emptiest taker matter. So the work is quadratic in the
 * number of groups, not of nodes. */
#include "node/manager/policy/best_move.h"

#include <stdlib.h>
#include <string.h>

enum { LAST = BALANCE_LEVELS_MAX - 1 };

/* What a move gains: the level at which it improves the spread, and the difference in tasks
 * between the two groups of that level. */
struct gain {
    size_t level, gap; /* a gap of 0 means no gain */
};

static int compare_values(const struct balance_node *a, const struct balance_node *b, size_t level)
{
    int order = 0;

    for (size_t i = 0; i <= level && order == 0 && a->values[i] != NULL; i++)
        order = strcmp(a->values[i], b->values[i]);
    return order;
}

static int compare_nodes(const void *x, const void *y)
{
    const struct balance_node *a = x, *b = y;
    int order = compare_values(a, b, LAST);

    if (order != 0)
        return order;
    if (a->tasks != b->tasks)
        return a->tasks < b->tasks ? -1 : 1;
    return (a->rank > b->rank) - (a->rank < b->rank);
}

static void count_groups(struct balance_node *nodes, size_t count, size_t level)
{
    for (size_t first = 0, end = 0; first < count; first = end) {
        size_t tasks = 0;

        while (end < count && compare_values(&nodes[first], &nodes[end], level) == 0)
            tasks += nodes[end++].tasks;
        for (size_t i = first; i < end; i++) {
            nodes[i].group[level] = first;
            nodes[i].group_tasks[level] = tasks;
        }
    }
}

static bool share_group(const struct balance_node *a, const struct balance_node *b)
{
    return a != NULL && a->group[LAST] == b->group[LAST];
}

static const struct balance_node *link_takers(struct balance_node *nodes, size_t count)
{
    const struct balance_node *list = NULL;

    for (size_t i = 0; i < count; i++)
        if (nodes[i].takes && !share_group(list, &nodes[i])) {
            nodes[i].next_taker = list;
            list = &nodes[i];
        }
    return list;
}

static struct gain gain_of(const struct balance_node *from, const struct balance_node *to)
{
    for (size_t level = 0; level <= LAST; level++) {
        size_t a = from->group_tasks[level], b = to->group_tasks[level];

        if (from->group[level] != to->group[level] && a != b + 1)
            return (struct gain){ level, a > b ? a - b : 0 };
    }
    return (struct gain){ LAST + 1, from->tasks > to->tasks + 1 ? from->tasks - to->tasks : 0 };
}

bool balance_choose(struct balance_node *nodes, size_t count, struct balance_move *out)
{
    const struct balance_node *takers, *from = NULL;
    struct gain best = { SIZE_MAX, 0 };

    qsort(nodes, count, sizeof(*nodes), compare_nodes);
    for (size_t level = 0; level <= LAST; level++)
        count_groups(nodes, count, level);
    takers = link_takers(nodes, count);
    for (size_t i = count; i-- > 0;) {
        if (!nodes[i].gives || nodes[i].tasks == 0 || share_group(from, &nodes[i]))
            continue;
        from = &nodes[i];
        for (const struct balance_node *to = takers; to != NULL; to = to->next_taker) {
            struct gain g = gain_of(from, to);

            if (g.gap == 0 || g.level > best.level || (g.level == best.level && g.gap <= best.gap))
                continue;
            best = g;
            *out = (struct balance_move){ from, to };
        }
    }
    return best.gap > 0;
}
