/* node/client/stack/plan/kept.h - Gives a service what a container keeps under Compose, although no file names it:
 * its host name, its anonymous volumes, and the volumes of its image. */
#ifndef NODE_CLIENT_STACK_PLAN_KEPT_H
#define NODE_CLIENT_STACK_PLAN_KEPT_H

#include "node/client/stack/plan/plan.h"

/* These change `spec`, a service of plan->wanted, only if it is read as Compose does. The first three are pure. */

void stack_keep_names(const struct stack_plan *plan, json_t *spec);

/* Adds the mounts of `source` for `volumes_from`, except where `spec` has its own. */
void stack_share_volumes(const json_t *source, bool is_read_only, json_t *spec);

/* `declared` has an item for each container, by its number: the array of its image's paths, or null if they are
 * unknown. Adds to plan->notes. False: the error has been printed. */
bool stack_keep_volumes(struct stack_plan *plan, json_t *spec, const json_t *declared);

/* Asks the cluster for `declared`, unless the stack has "ImageVolumes" for it or `api` is NULL. Returns owned. */
json_t *stack_look_up_volumes(struct stack_api *api, const struct stack_plan *plan,
                              const json_t *spec);

#endif /* NODE_CLIENT_STACK_PLAN_KEPT_H */
