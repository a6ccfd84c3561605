/* node/manager/plan/names.h - Services and containers that users did not name get a name such as
 * "brave_otter". Pure. */
#ifndef NODE_MANAGER_PLAN_NAMES_H
#define NODE_MANAGER_PLAN_NAMES_H

#include "base/prng.h"
#include "node/shared/object/common.h"

#define NAMES_TRIES 64 /* to find a free name before a number is appended */

/* Attempt number `attempt`, from 0. */
void name_make(struct prng *random, unsigned attempt, char out[OBJECT_NAME_LEN_MAX + 1]);

#endif /* NODE_MANAGER_PLAN_NAMES_H */
