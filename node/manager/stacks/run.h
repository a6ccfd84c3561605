/* node/manager/stacks/run.h - Declares the state and functions shared by the files that
 * carry out a deploy. Terms such as "step" and "undo" are defined at the top of deploy.c. Functions
 * that return int may fail with -ENOMEM. */
#ifndef NODE_MANAGER_STACKS_RUN_H
#define NODE_MANAGER_STACKS_RUN_H

#include <string.h>

#include "node/manager/orchestrator/followed.h"
#include "node/manager/stacks/impl.h"

struct run {
    struct admit *a;
    struct stack st;                    /* an owned copy, which becomes the stack's next state */
    const struct stack_content *wanted; /* the specs that the deploy works towards */
    /* When this manager became the leader. Time before that does not count towards timeouts. */
    wall_ns listens_since;
};

static inline bool restores(const struct run *r)
{
    return r->st.deploy.is_undoing || stack_last(&r->st)->cause == STACK_ROLLBACK;
}

static inline bool follows_tag(const struct run *r)
{
    return strcmp(str_or_empty(stack_last(&r->st)->author), FOLLOW_AUTHOR) == 0;
}

/* Returns whether the deploy sets up the mirrors and other copies of its volumes. A rollback,
 * manual or automatic, must finish quickly, so it skips this setup. An automatic image update also
 * skips the setup, because adding a mirror would stop the volume's tasks unexpectedly. */
static inline bool protects(const struct run *r)
{
    return !restores(r) && !follows_tag(r);
}

/* --- converted.c. Once a service has come up on a volume that a bind has become, undoing the deploy leaves all services on
 * such volumes. */

struct conversion {
    const struct service_spec *good, *failed; /* one service, before and in the failed deploy */
    const char *blamed;                       /* the service that has failed the deploy, or NULL */
};

/* Returns a positive number if the service may have stored data in such a volume. That is not so if it
 * has failed the deploy by crashing at each start: the volumes may be the cause, and nobody was served. */
NODISCARD int conversion_is_in_use(const struct store *s, const struct conversion *c, wall_ns now);
/* Adds the services that still have such a bind to the steps of an undoing. */
NODISCARD int deploy_include_converted(struct run *r);
/* Gives those volumes to a `spec` that is about to be sent. */
NODISCARD int deploy_keep_converted(const struct run *r, struct service_spec *spec);

/* --- ending.c */

NODISCARD int deploy_end(struct run *r);
NODISCARD int deploy_end_because(struct run *r, const char *name, const char *what);
/* Marks step `s` as failed, and then continues, ends or undoes the deploy. Undoing replaces the
 * list of steps, so the caller must not use `s` afterwards. */
NODISCARD int deploy_fail(struct run *r, struct stack_step *s, const char *text);
/* Fails step `s` after its service spec was refused with the error `err`. Discards all changes in
 * the current transaction. -ENOMEM is not the spec's fault, so that error is only returned, and the
 * step does not fail. */
NODISCARD int deploy_fail_refused(struct run *r, struct stack_step *s, int err);
/* Fails the deploy after an error in copying, fetching or rewinding volumes. A clone or a restore
 * simply ends.
 *
 * A rollback from revision B to revision A changes the services first, and the data second. A
 * failure can thus leave A's services with B's data. What happens next depends on B:
 *   - If B was fully deployed, the services return to B. The time of the rewind point saved before
 *     the rollback (`point_at`) is cleared, so that clients do not suggest rewinding to it.
 *   - If B was only partly deployed, there is no working state to return to, so the rollback
 *     ends. */
NODISCARD int deploy_fail_data(struct run *r, const char *text);

/* --- sending.c */

NODISCARD int deploy_remove_services(struct run *r);
/* Returns the spec that step `s` deploys: the one in r->wanted, or else the service's current spec.
 * Returns NULL only if the stored deploy is damaged. */
const struct service_spec *deploy_spec_of(const struct run *r, const struct stack_step *s);
size_t deploy_specs_per_entry(const struct stack *st);
/* Starts the deploy's next steps, as many as fit into one Raft log entry. A step can start once its
 * dependencies are ready. Returns 1 if a service was changed, a step has failed, or a step awaits a
 * rewind point. Otherwise returns 0 or an error.
 *
 * A deploy may move a port or host name from service A to service B. B's step then waits until A
 * has given it up. That could deadlock, for example if A and B swap ports. So if no other spec can
 * be submitted, this function removes the port or host name from A in a separate update. */
NODISCARD int deploy_start_next(struct run *r);

#endif /* NODE_MANAGER_STACKS_RUN_H */
