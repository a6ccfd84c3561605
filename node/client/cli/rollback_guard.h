/* node/client/cli/rollback_guard.h - Refuses a rollback that would delete the points to which its data is to
 * return. The rule is in rewind_rules.h; these functions read its input from the API's answers. */
#ifndef NODE_CLIENT_CLI_ROLLBACK_GUARD_H
#define NODE_CLIENT_CLI_ROLLBACK_GUARD_H

#include "node/client/cli/rewind.h"
#include "node/client/cli/rewind_rules.h"

/* All members are borrowed. */
struct guarded_volume {
    const json_t *row;   /* of GET /cluster/volumes */
    const json_t *claim; /* GET /cluster/volumes/NAME */
    uint64_t points_size;
    int64_t age; /* of the point that the rewind needs, in nanoseconds */
};

/* Does no I/O. `services` is the answer to GET /services, and `revision` is the stack to return to
 * (stack.h). *out_service borrows from them.  Returns an enum points_loss, or -ENOMEM. */
int rollback_loss_of(const struct guarded_volume *v, const json_t *services, const json_t *revision,
                     const char **out_service);

/* Checks each volume of the plan. A volume without a time must keep all its points.
 * False: the error has been printed. */
bool rollback_check_points(struct invocation *in, const struct rewind_plan *plan,
                           const json_t *revision);

#endif /* NODE_CLIENT_CLI_ROLLBACK_GUARD_H */
