/* node/manager/control/stacks/run.h - Declares what the files that advance a deploy share. deploy.c defines the terms.
 * Functions that return int may fail with -ENOMEM. */
#ifndef NODE_MANAGER_CONTROL_STACKS_RUN_H
#define NODE_MANAGER_CONTROL_STACKS_RUN_H

#include <string.h>

#include "node/manager/control/stacks/impl.h"
#include "node/manager/control/tasks/followed.h"

struct run {
    struct admit *a;
    struct stack st;                    /* an owned copy, which becomes the stack's next state */
    const struct stack_content *wanted; /* the specs that the deploy works towards */
    wall_ns listens_since;              /* timeouts count from this time at the earliest */
};

static inline bool restores(const struct run *r)
{
    return r->st.deploy.is_undoing || stack_last(&r->st)->cause == STACK_ROLLBACK;
}

static inline bool follows_tag(const struct run *r)
{
    return strcmp(str_or_empty(stack_last(&r->st)->author), FOLLOW_AUTHOR) == 0;
}

/* Returns whether the deploy sets up the mirrors and other copies of its volumes. A rollback or
 * undo does not, because it is urgent. An automatic image update does not, because converting a
 * volume stops its tasks at a time when no user expects it. */
static inline bool protects(const struct run *r)
{
    return !restores(r) && !follows_tag(r);
}

/* --- ending.c */

NODISCARD int deploy_end(struct run *r);
NODISCARD int deploy_end_because(struct run *r, const char *name, const char *what);
/* Marks step `s` as failed, and then continues, ends or undoes the deploy. Undoing replaces the
 * list of steps, so the caller must not use `s` afterwards. */
NODISCARD int deploy_fail(struct run *r, struct stack_step *s, const char *text);
/* Fails step `s` after admission has refused its spec with `err`, and discards what admission has
 * already added to the transaction. -ENOMEM is just returned, because it is not the step's
 * fault. */
NODISCARD int deploy_fail_refused(struct run *r, struct stack_step *s, int err);
/* Fails a deploy whose work on volumes has failed. If data.can_undo is set, the deploy is a
 * rollback whose data is unchanged, so the services return to the version that matches the data.
 * The revision's point is then cleared, so that clients do not offer a rewind to it. */
NODISCARD int deploy_fail_data(struct run *r, const char *text);

/* --- sending.c */

NODISCARD int deploy_remove_services(struct run *r);
/* Returns the spec that the step deploys, which is the service's current spec if the content has
 * none. Returns NULL only if the stored deploy is damaged. */
const struct service_spec *deploy_spec_of(const struct run *r, const struct stack_step *s);
size_t deploy_specs_per_entry(const struct stack *st);
/* Starts the steps whose dependencies are ready, as many as fit into one Raft log entry. If no spec
 * can be sent and a step needs another service's port or host name, takes it from that service.
 * Returns 1 if it has changed a service or failed a step, and otherwise 0 or an error. */
NODISCARD int deploy_start_next(struct run *r);

#endif /* NODE_MANAGER_CONTROL_STACKS_RUN_H */
