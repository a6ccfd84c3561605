/* node/client/cli/stacks/rewind.h - Chooses the target time of a volume rewind, prints the plan,
 * and starts the rewind. A function that returns false has printed the error. */
#ifndef NODE_CLIENT_CLI_STACKS_REWIND_H
#define NODE_CLIENT_CLI_STACKS_REWIND_H

#include "node/client/cli/client/calls.h"
#include "node/client/stack/plan/point_choice.h"

/* The volumes to rewind, each with its target time. Zero-initialize the struct, and free it with
 * rewind_plan_deinit() even after an error. */
struct rewind_plan {
    struct rewind_request request;
    wall_ns name; /* for people, if one time was chosen for all: see pasts_name() */
    /* For each volume of the stack that is not rewound, a sentence that gives the reason. */
    struct str_list unchanged;
};
void rewind_plan_deinit(struct rewind_plan *plan);

bool rewind_plan_add(struct rewind_plan *plan, const char *volume);
bool rewind_plan_add_stack(struct invocation *in, struct rewind_plan *plan, const char *stack);

/* Chooses one target time for all volumes in the plan. That is the moment of pasts_choose().
 * Volumes created after `time` are first dropped from the plan, but at least one volume always stays. */
bool rewind_plan_aim(struct invocation *in, struct rewind_plan *plan, wall_ns time);
/* The same for the time of a mark, even one that the managers have forgotten: no earlier moment will do. */
bool rewind_plan_aim_at_mark(struct invocation *in, struct rewind_plan *plan, wall_ns time);
/* Plans to undo the last rewind: sets each volume's target to its state just before that rewind.
 * Volumes that were not part of that rewind are dropped from the plan. */
bool rewind_plan_aim_at_undo(struct invocation *in, struct rewind_plan *plan);
/* Plans to undo all rewinds (--present). Each volume is to return to the state that it had before
 * its first rewind. Volumes with no record of that state are dropped from the plan. */
bool rewind_plan_aim_at_present(struct invocation *in, struct rewind_plan *plan);

/* Prints the plan, and warns if the rewind may cause older points to be deleted. */
void rewind_plan_print(struct invocation *in, const struct rewind_plan *plan);
/* Tells the user that the rewind is done, and how to undo it. For example, if `undo` is
 * "stack rewind shop", the message suggests `shoal stack rewind shop --undo`. */
void rewind_print_done(const char *undo);
void rewind_plan_await_tasks(struct invocation *in, const struct rewind_plan *plan);
/* Performs the rewind and returns the exit status. See rewind_print_done() for `undo`. */
int rewind_plan_run(struct invocation *in, const struct rewind_plan *plan, const char *undo);

/* Fetches the points of all volumes in `plan`. The caller owns *out, even after an error. */
bool pasts_fetch(struct invocation *in, const struct rewind_plan *plan, struct pasts *out);
void pasts_deinit(struct pasts *all);

/* Parses the value of `option` as a time. If the option was not given, *out is the current time. */
bool moment_of_option(const struct args *a, const char *option, wall_ns *out);

#endif /* NODE_CLIENT_CLI_STACKS_REWIND_H */
