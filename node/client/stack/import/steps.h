/* node/client/stack/import/steps.h - Decides which step of an import comes next. Pure.
 *
 * An import replaces a Compose project that runs under Docker with a stack, in three phases:
 * 1. Prepare, while the project still runs: BRING, several rounds of COPY (with CHECK after the
 *    first), SAVE, OBSERVE.
 * 2. Switch, with the published ports closed: STOP_PROJECT, COPY_LAST, START_STACK, PROVE.
 * 3. Finish: OPEN, DEPLOY, CONFIRM. This phase cannot be rolled back.
 * A failure before OPEN is rolled back by STOP_STACK, START_PROJECT and CLEAN, as far as needed.
 *
 * Invariants:
 * - The stack's ports open only after PROVE has succeeded, and from then on the project is never
 *   restarted. So a rollback loses nothing that clients have written through those ports.
 * - The project and the stack never run at once if they can write to the same files.
 * - From STOP_PROJECT on, a signal such as Ctrl-C does not abort the import. */
#ifndef NODE_CLIENT_STACK_IMPORT_STEPS_H
#define NODE_CLIENT_STACK_IMPORT_STEPS_H

#include "base/units.h"

enum import_step {
    /* Send the images and the project's bind-mounted files to the cluster, and create the
     * volumes. */
    IMPORT_BRING,
    IMPORT_COPY, /* run one round of copying while the project runs */
    /* The managers validate the stack. By now they can see its images and data. */
    IMPORT_CHECK,
    /* Sync the copied files to disk, and write a Compose override file with the settings that later
     * deploys will need. */
    IMPORT_SAVE,
    IMPORT_OBSERVE, /* record which ports of the project answer */
    IMPORT_STOP_PROJECT,
    IMPORT_COPY_LAST,
    /* Start the stack on this node with its published ports closed, and wait until it is
     * healthy. */
    IMPORT_START_STACK,
    /* Wait until the stack's tasks listen on the ports that OBSERVE has recorded. */
    IMPORT_PROVE,
    IMPORT_OPEN,
    IMPORT_DEPLOY,  /* deploy normally: tasks may run on any node, and volumes get their mirrors */
    IMPORT_CONFIRM, /* wait until the published ports answer */
    IMPORT_STOP_STACK,
    IMPORT_START_PROJECT,
    IMPORT_CLEAN, /* remove the override file and the new volumes */

    /* Final states */
    IMPORT_MOVED,
    IMPORT_MOVED_UNFINISHED, /* the stack has the data, but DEPLOY or CONFIRM has failed */
    IMPORT_NOT_MOVED,        /* the project runs under Docker, as before */
    /* The import has failed, and Docker could not restart the project. */
    IMPORT_NOT_MOVED_STOPPED,
    /* The import has failed, and the stack could not be stopped. The Compose project is not
     * restarted, because it would write to the same files as the stack. */
    IMPORT_NOT_MOVED_OCCUPIED,
};

/* The progress of an import. Projects that move together take each step together. To begin, zero the struct and set `shares_files`. */
struct import_steps {
    enum import_step step;
    bool shares_files;    /* the project and the stack can write to the same files */
    bool is_left_stopped; /* START_PROJECT has failed */
    unsigned rounds;
    mono_ns last_round; /* how long the last round of copying took */
};

struct import_outcome {
    bool is_good;
    bool is_interrupted; /* a signal has arrived during this step or an earlier one */
    mono_ns took;
};

bool import_has_ended(const struct import_steps *s);

/* Returns whether a signal may abort the current step and its child processes. This is false from
 * STOP_PROJECT on, because aborting then could leave the application down. */
bool import_is_interruptible(const struct import_steps *s);

/* Sets s->step to the next step, given the outcome of the current one. */
void import_advance(struct import_steps *s, struct import_outcome outcome);

#endif /* NODE_CLIENT_STACK_IMPORT_STEPS_H */
