/* Finds members of a service that share a machine, for `doctor`. */
#include "node/manager/orchestrator/members.h"

#include "node/manager/explain/impl.h"
#include "node/manager/plan/nodes.h"

#define NAMED_MAX 32 /* larger services have no quorum, and are left out */

/* With a single node, there is nothing to advise. */
static void check_sharing(const struct store *store, const struct service *s,
                          const struct members *all, struct cluster_health *out)
{
    for (size_t i = 0; i < all->count && store_count(store, OBJECT_NODE) > 1; i++)
        for (size_t k = i + 1; k < all->count; k++)
            if (all->items[i].node != nullptr && all->items[i].node == all->items[k].node) {
                finding_add(out,
                            2 * members_on(all, &all->items[i].node->id) >= all->count
                                ? FINDING_MAJORITY_TOGETHER
                                : FINDING_MEMBERS_TOGETHER,
                            &s->id, "service %s: the members %s and %s share node %s", s->spec.name,
                            member_name(&all->items[i]).text, member_name(&all->items[k]).text,
                            node_name(all->items[i].node));
                return;
            }
}

void health_check_members(const struct store *store, wall_ns now, const struct service *s,
                          struct cluster_health *out)
{
    struct members all;
    struct plan p;

    plan_init(&p, store, (struct control_time){ .wall = now }, nullptr);
    all = members_of(&p, s);
    if (all.count <= NAMED_MAX)
        check_sharing(store, s, &all, out);
    if (p.err < 0)
        out->err = p.err;
    plan_deinit(&p);
}
