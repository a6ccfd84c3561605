/* node/client/cli/client/ready_wait.h - Ends a rewind or a restore when the tasks are ready again.
 *
 * A service that does not become ready is a shortfall (shortfall.h), so the command still says what it has done. */
#ifndef NODE_CLIENT_CLI_CLIENT_READY_WAIT_H
#define NODE_CLIENT_CLI_CLIENT_READY_WAIT_H

#include "node/client/cli/client/wait.h"

#define READY_PATIENCE_NS         (600 * NS_PER_S) /* as a deploy waits by default */
#define READY_BLOCKED_PATIENCE_NS (30 * NS_PER_S)

/* Waits for the services that use these volumes. Jobs are not awaited. */
void ready_await_users(struct invocation *in, const struct str_list *volumes);
/* Waits until a service, if it exists, has only ready tasks of its present spec. */
void ready_await_updated(struct invocation *in, const char *service);

/* --- The policy. Pure. */

/* From best to worst. */
enum readiness {
    READY_NOW,
    READY_STARTING,
    READY_BLOCKED, /* a task has failed, or has no node */
    READY_NEVER,   /* a task has ended, and is not restarted */
};

enum ready_aim { READY_WITH_ANY_SPEC, READY_WITH_PRESENT_SPEC };

/* Judges the answer to GET /services/NAME/why. *out_cause borrows from it. */
enum readiness readiness_of(const json_t *why, enum ready_aim aim, const char **out_cause);
/* Whether a wait that has lasted for `waited` continues. */
bool readiness_is_awaited(enum readiness r, mono_ns waited);

#endif /* NODE_CLIENT_CLI_CLIENT_READY_WAIT_H */
