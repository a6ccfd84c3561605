/* node/client/stack/plan/networks.h - Provides the external networks that Compose projects share.
 * False: the error has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_NETWORKS_H
#define NODE_CLIENT_STACK_PLAN_NETWORKS_H

#include "node/client/stack/plan/api.h"

/* Returns the names of the networks that the stack uses and does not define, as the keys of an owned object. */
json_t *stack_external_networks(const json_t *stack);

/* Creates a network of the cluster that belongs to no stack. `like` is the inspection of a local one. */
bool stack_create_network(struct stack_api *api, const json_t *like);

/* Lets a stack that is only checked define a network which will exist by the time of its deploy. */
void stack_assume_network(json_t *stack, const char *name);

/* `docker network create proxy` makes a network of one machine. If a stack that is read as Compose does names
 * such a network, it becomes one of the cluster, or with `is_dry` is assumed to. If the cluster has it
 * already, an unused local one is removed. */
bool stack_adopt_networks(struct stack_api *api, json_t *stack, bool is_dry);

#endif /* NODE_CLIENT_STACK_PLAN_NETWORKS_H */
