/* node/manager/claims/obstacle.h - Finds the error that blocks an activity of a volume,
 * such as a move, and advises the user what to do. Both texts appear in the operation's status, in
 * `service why` and in `doctor`. Pure. */
#ifndef NODE_MANAGER_CLAIMS_OBSTACLE_H
#define NODE_MANAGER_CLAIMS_OBSTACLE_H

#include "node/manager/claims/activity.h"

struct obstacle {
    struct errmsg error; /* the last error from a node, or ""; safe to show to users of any role */
    struct errmsg way_out;
};

/* Returns what holds up an activity that is in progress. `way_out`, the advice for the user, is set
 * even if there is no error. */
struct obstacle activity_obstacle(const struct store *s, const struct volume *v, enum activity a);

/* Returns the error that keeps a node from setting aside or deleting its old copy of the volume,
 * for example after a move. The result includes advice for the user. */
struct obstacle removal_obstacle(const struct volume *v);

/* Returns the old copy of the volume that a node has failed to clear away, or NULL. The node's
 * error is in v->leftover_obstacle. */
const struct volume_leftover *volume_stuck_leftover(const struct volume *v);

/* Whether the mirror could finish a rewind in place of the holder. */
bool rewind_may_leave_holder(const struct volume *v);

#endif /* NODE_MANAGER_CLAIMS_OBSTACLE_H */
