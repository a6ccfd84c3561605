/* node/client/stack/plan/former.h - Finds the specs that removed services had, so that they return to
 * their data. */
#ifndef NODE_CLIENT_STACK_PLAN_FORMER_H
#define NODE_CLIENT_STACK_PLAN_FORMER_H

#include "node/client/stack/plan/api.h"

/* Sets "Former", "Remains" and "Pruned" of `stack`, whose deployed `services` are given. A manager may keep no former
 * specs. Returns false after printing an error. */
bool stack_add_former(struct stack_api *api, const json_t *services, json_t *stack);

#endif /* NODE_CLIENT_STACK_PLAN_FORMER_H */
