/* node/client/cli/stacks/rewind.h - Chooses the target time of a volume rewind, prints the plan,
 * and starts the rewind. A function that returns false has printed the error. */
#ifndef NODE_CLIENT_CLI_STACKS_REWIND_H
#define NODE_CLIENT_CLI_STACKS_REWIND_H

#include "node/client/cli/client/calls.h"
#include "node/shared/object/volume_points.h"

/* It starts as zeros; rewind_plan_deinit() in any case. */
struct rewind_plan {
    struct rewind_request request;
    struct str_list unchanged; /* for each other volume of the stack, a sentence that says why */
};
void rewind_plan_deinit(struct rewind_plan *plan);

bool rewind_plan_add(struct rewind_plan *plan, const char *volume);
bool rewind_plan_add_stack(struct invocation *in, struct rewind_plan *plan, const char *stack);

/* Aims all volumes at the latest time up to `time` for which each has a point. A volume that did not
 * exist then is left out, unless none did. */
bool rewind_plan_aim(struct invocation *in, struct rewind_plan *plan, wall_ns time);
/* Aims each volume at its state before its last rewind, and leaves out those that have had none. */
bool rewind_plan_aim_at_undo(struct invocation *in, struct rewind_plan *plan);
/* Plans to undo all rewinds: sets each volume's target to its state before its first rewind.
 * Volumes already in that state are dropped from the plan. */
bool rewind_plan_aim_at_present(struct invocation *in, struct rewind_plan *plan);

/* Prints the plan, and warns if the rewind may cost earlier points. */
void rewind_plan_print(struct invocation *in, const struct rewind_plan *plan);
/* rewind_plan_run() performs the rewind and returns the exit status; rewind_print_done() prints the
 * closing message. `undo` is the command to suggest for reverting the rewind, without its
 * option. */
void rewind_print_done(const char *undo);
int rewind_plan_run(struct invocation *in, const struct rewind_plan *plan, const char *undo);

/* The points of a plan's volumes, with one array item per volume. `spans` comes from the node that
 * holds the volume, and `points` from the managers. */
struct pasts {
    struct point_spans *spans;
    struct volume_points *points;
    size_t count;
};
/* The caller owns *out, also after an error. */
bool pasts_fetch(struct invocation *in, const struct rewind_plan *plan, struct pasts *out);
void pasts_deinit(struct pasts *all);

/* Reads the time of an option; an absent one is now. */
bool moment_of_option(const struct args *a, const char *option, wall_ns *out);

#endif /* NODE_CLIENT_CLI_STACKS_REWIND_H */
