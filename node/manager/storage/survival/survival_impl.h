/* node/manager/storage/survival/survival_impl.h - Internal declarations for `shoal survival`,
 * which simulates ("rehearses") the loss of each node.
 *
 *     survival.c          the stacks, and what does not depend on the lost node
 *     survival_loss.c     the loss of one node
 *     survival_needs.c    the images, paths, devices and shares that a task needs
 *     survival_proxies.c  stacks behind another stack's proxy
 *     survival_way_in.c   how clients reach a stack */
#ifndef NODE_MANAGER_STORAGE_SURVIVAL_SURVIVAL_IMPL_H
#define NODE_MANAGER_STORAGE_SURVIVAL_SURVIVAL_IMPL_H

#include "node/manager/plan/plan.h"
#include "node/manager/plan/reach.h"
#include "node/manager/storage/survival/survival.h"

#define TO_HAVE_QUORUM "run at least three managers, and bring back those that are down"

/* The effect of a node's loss on one part of a stack, such as a service or a volume. */
struct verdict {
    enum loss_cost cost;
    /* True if the real cost could not be determined. `cost` is then COST_SECONDS, and `reason` also
     * tells the user how to resolve the uncertainty. */
    bool is_uncertain;
    /* True if the scheduler may keep retrying the task on the node where it fails. */
    bool may_repeat;
    struct errmsg reason, remedy;
};

struct rehearsal {
    struct plan p;
    struct survival *all;
    /* The node whose loss is simulated. This record has its real state, not the simulated one. */
    const struct node *lost;
    struct reach reach;
    struct schedule *schedule; /* NULL until a task is placed */
};

/* --- survival.c */

/* Returns the entry in `all` for the service's stack, or NULL if it has none. `s` may be NULL. */
struct stack_survival *survival_row_of(const struct survival *all, const struct service *s);
/* Returns the service listed at `index` in v->services, the users of volume `v`. Returns NULL if
 * that service no longer keeps data in `v`. */
const struct service *survival_user_of(struct plan *p, const struct volume *v, size_t index);
void survival_note_unknown(struct plan *p, struct stack_survival *stack, const char *format, ...)
    PRINTF_LIKE(3, 4);

struct verdict verdict_costing(enum loss_cost cost, const char *remedy, const char *format, ...)
    PRINTF_LIKE(3, 4);
struct verdict verdict_not_known(const char *format, ...) PRINTF_LIKE(1, 2);

/* Returns a number that rises with the severity of the cost. An uncertain cost ranks between
 * COST_SECONDS and COST_OUTAGE. */
static inline int cost_rank(enum loss_cost cost, bool is_uncertain)
{
    return 2 * (int)cost + is_uncertain;
}

static inline int verdict_rank(const struct verdict *v)
{
    return cost_rank(v->cost, v->is_uncertain);
}

/* --- survival_loss.c: adds the loss to the stacks' rows.  -ENOMEM */

NODISCARD int survival_lose(const struct store *s, wall_ns now, const struct node *lost,
                            struct survival *all);

/* --- survival_needs.c. COST_NOTHING: the service has what it needs. */

/* Judges whether node `to` has everything that a new task of the service needs. `from` is the node
 * that runs the service now, or NULL. */
struct verdict needs_on_node(struct rehearsal *r, const struct service *s, const struct node *from,
                             const struct node *to);
/* Whether the service's spec names something that may differ between nodes, such as a host path, a
 * device or a network share. Container images do not count. */
bool needs_differ_by_node(struct rehearsal *r, const struct service *s);
/* Judges whether the service depends on a network share that the lost node exports. The service's
 * tasks on all nodes would lose such a share. */
struct verdict needs_from_lost_server(struct rehearsal *r, const struct service *s);

/* --- survival_proxies.c */

bool proxy_is_one(const struct service *s);
/* After the losses: adds those of each proxy to the stacks behind it. */
void proxies_follow(struct plan *p, struct survival *all);

/* --- survival_way_in.c */

void way_in_describe(struct plan *p, const struct service *s, struct stack_survival *stack);
/* Judges whether clients could still reach service `s` through the floating address `a` after the
 * loss of r->lost. `v` is the caller's verdict on moving `a` to another node. */
struct verdict way_in_by_address(const struct rehearsal *r, const struct service *s,
                                 const struct floating_address *a, struct verdict v);
/* Checks for published ports that would disappear with the lost node. The cost is COST_OUTAGE if
 * the service binds a port to one of that node's own IP addresses. Loopback and floating addresses
 * do not count. */
struct verdict way_in_on_lost_node(const struct rehearsal *r, const struct service *s);

#endif /* NODE_MANAGER_STORAGE_SURVIVAL_SURVIVAL_IMPL_H */
