/* Finds members of a service that share a machine, for `doctor`. */
#include "node/manager/orchestrator/members.h"

#include "node/manager/explain/impl.h"
#include "node/manager/plan/nodes.h"

#define NAMED_MAX 32 /* larger services have no quorum, and are left out */

/* Reports the node with the most members, and names them all. With a single node, there is nothing to advise. */
static void check_sharing(const struct store *store, const struct service *s,
                          const struct members *all, struct cluster_health *out)
{
    const struct node *worst = nullptr;
    struct errmsg names = {};
    size_t most = 1, named = 0;

    for (size_t i = 0; i < all->count && store_count(store, OBJECT_NODE) > 1; i++) {
        const struct node *n = all->items[i].node;
        size_t count = 0;

        for (size_t k = 0; n != nullptr && k < all->count; k++)
            count += all->items[k].node == n;
        if (count > most) {
            worst = n;
            most = count;
        }
    }
    if (worst == nullptr)
        return;
    for (size_t i = 0; i < all->count; i++) {
        const struct errmsg before = names;

        if (all->items[i].node != worst)
            continue;
        named++;
        errmsg_set(&names, 0, "%s%s%s", before.text,
                   named == 1      ? ""
                   : named == most ? " and "
                                   : ", ",
                   member_name(&all->items[i]).text);
    }
    finding_add(out, 2 * most >= all->count ? FINDING_MAJORITY_TOGETHER : FINDING_MEMBERS_TOGETHER,
                &s->id, "service %s: the members %s share node %s", s->spec.name, names.text,
                node_name(worst));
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
