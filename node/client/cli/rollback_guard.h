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

/* The bits of enum points_risk that the user has been warned of, in the order of a plan's volumes. It
 * starts as zeros. */
struct rollback_risks {
    unsigned of_volume[REWIND_VOLUMES_MAX];
};

/* Checks each volume of the plan. A volume without a time must keep all its points. Warns of each risk
 * that `risks` lacks, and adds it there.
 * False: the error has been printed. */
bool rollback_check_points(struct invocation *in, const struct rewind_plan *plan,
                           const json_t *revision, struct rollback_risks *risks);

#endif /* NODE_CLIENT_CLI_ROLLBACK_GUARD_H */
