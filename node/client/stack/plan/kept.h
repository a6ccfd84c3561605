/* node/client/stack/plan/kept.h - Gives a service what Compose preserves implicitly for a
 * container: its host name, its anonymous volumes, and the volumes of its image. */
#ifndef NODE_CLIENT_STACK_PLAN_KEPT_H
#define NODE_CLIENT_STACK_PLAN_KEPT_H

#include "node/client/stack/plan/plan.h"

/* The next functions change `spec`, a service of plan->wanted, only if its stack is read with
 * Compose semantics. */

void stack_keep_names(const struct stack_plan *plan, json_t *spec);

/* Adds the mounts of `source` for `volumes_from`, except where `spec` has its own. */
void stack_share_volumes(const json_t *source, bool is_read_only, json_t *spec);

/* `declared` has an item for each container, by its number: the array of its image's paths, or null if they are
 * unknown. Adds to plan->notes. False: the error has been printed. */
bool stack_keep_volumes(struct stack_plan *plan, json_t *spec, const json_t *declared);

/* The callbacks that make requests to the cluster. */
struct stack_cluster {
    struct stack_api *api;
    json_t *(*describe)(struct stack_api *api, const char *image);
    void (*carry_over)(struct stack_api *api, json_t *held, json_t *spec);
};

/* Does all of the above for a service, and first for those whose volumes it uses. `done` has the names of the
 * services that are complete. `cluster` may be NULL. False: the reason has been printed. */
bool stack_complete(const struct stack_cluster *cluster, struct stack_plan *plan, const char *name,
                    json_t *done);

/* Gives a new stack the names and volumes that stack_plan_make() would, as far as its "ImageVolumes" tell. It makes
 * no request. False: the reason has been printed. */
bool stack_plan_complete_new(json_t *wanted);

#endif /* NODE_CLIENT_STACK_PLAN_KEPT_H */
