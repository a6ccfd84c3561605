/* node/worker/agent/runner.h - Runs one task on this node: a task runner is the state machine that takes the
 * task's containers from creation to removal. Private to the agent.
 *
 * A task runner has at most one operation in progress. `runner_next` looks at what is desired, what is held
 * and what is observed, and returns the next operation; `runner_result` and `runner_event` record what
 * happened. Status only goes forward.
 *
 *   prepare   IMAGE_ENSURE  SANDBOX_CREATE  CONTAINER_CREATE     ACCEPTED .. READY
 *   start     CONTAINER_START (then hooks, health)               STARTING, RUNNING
 *   end       exit, CONTAINER_STOP                               COMPLETE, FAILED, SHUTDOWN
 *   release   SANDBOX_DESTROY at the end; CONTAINER_REMOVE when the managers have deleted the
 *             task, because until then its logs may be read
 *
 * With sidecars, each step is done for all containers before the next. They start one after the other
 * and stop in reverse. The first exit or failure decides the task's final state, which is reported only
 * when all have stopped: the managers then give away its addresses and resources. Only a Compose service
 * behind another's network is started again by itself, unless it keeps exiting. */
#ifndef NODE_WORKER_AGENT_RUNNER_H
#define NODE_WORKER_AGENT_RUNNER_H

#include "node/shared/object/sidecar.h"
#include "node/worker/agent/agent.h"
#include "node/worker/agent/exclusive_resources.h"

#define RUNNER_OUTPUT_MAX 200 /* of a readiness check, in the status */

struct runner_container {
    bool has_image, exists;
    bool started;       /* once; it never is again */
    bool awaits_health; /* started, first health result is due */
    bool awaits_hooks;  /* started, and its `post_start` hooks have not succeeded */
    bool unhealthy;
    /* True if the container has failed its health check while starting, but is given until
     * `late_until` (in struct runner) to pass it. Only restarted tasks of a stack with Compose
     * semantics get this extra time. */
    bool is_late;
    bool has_volumes; /* the container has anonymous volumes, including those of its image */
    bool exited, oom_killed, is_lost;
    int64_t exit_code;
    wall_ns started_at, exited_at;
    unsigned short_runs; /* in a row, of a sidecar that restarts alone */
};

enum runner_sandbox {
    RUNNER_SANDBOX_NONE,
    /* The sandbox is being created, or creating it has failed. Its namespace may already exist,
     * so the sandbox must be destroyed even after a failure. */
    RUNNER_SANDBOX_PARTIAL,
    RUNNER_SANDBOX_READY,
};

enum runner_readiness {
    RUNNER_READY,     /* also without a check */
    RUNNER_UNCHECKED, /* since the container or this daemon started */
    RUNNER_NOT_READY,
};

/* The final status, while containers still run. */
struct runner_outcome {
    enum task_state state; /* TASK_NEW: not decided */
    const char *message;
    char *err; /* owned */
    enum task_cause cause;
};

/* See runner_prepull.h. */
struct runner_prepull {
    bool has_command;
    unsigned next;  /* index of the image */
    uint64_t token; /* of the operation in progress; 0 = none */
    unsigned attempts;
    mono_ns retry_at;
};

struct runner {
    struct id id;
    const struct task *task; /* the row, borrowed; NULL = the managers have deleted it */
    struct task_status status;
    uint64_t reported; /* sequence of the report that carries `status` */
    bool dirty;        /* `status` is in no report yet */
    bool acknowledged;

    uint64_t token; /* of the operation in progress; 0 = none */
    enum agent_operation_kind operation;
    unsigned current; /* the container of that operation, or of the one that runner_next returned */

    bool settled;                 /* `task` was compared with what was observed at start */
    struct sidecar_list sidecars; /* of `task`, since then */
    struct runner_container containers[TASK_CONTAINERS_MAX]; /* by number */
    enum runner_sandbox sandbox;

    struct exclusive_resources resources;
    struct id blocker; /* the task that has to stop before this one starts; or none */

    enum runner_readiness readiness;
    char readiness_output[RUNNER_OUTPUT_MAX + 1];
    uint64_t deaf_port;          /* the first owed port that was deaf at the last look, or 0 */
    bool knows_role, is_primary; /* by a primary check since this daemon started */

    struct runner_outcome outcome;
    char *hook_error;     /* owned; of a `pre_stop` hook, for the final status */
    uint64_t leaves_with; /* the version that has to be routed before it stops */
    bool stopping;        /* stopped by this node: an exit is no failure */
    /* The reason why this node has stopped the task without an order from the managers, or NULL. */
    const char *cut_off;

    unsigned attempts; /* failed attempts of the present operation */
    mono_ns retry_at;  /* the earliest time of the next attempt */
    /* The deadline for a slow-starting container (`is_late`) to pass its health check. After the
     * deadline, the container counts as unhealthy. The value is 0 until a container is late. */
    mono_ns late_until;

    struct runner_prepull prepull;
    struct held_lease lease; /* without its paths, so it owns nothing */
};

static inline bool runner_container_runs(const struct runner_container *c)
{
    return c->started && !c->exited;
}

/* It has failed or finished: what still runs is stopped. */
static inline bool runner_is_ending(const struct runner *tr)
{
    return tr->outcome.state != TASK_NEW || task_state_is_terminal(tr->status.state);
}

/* Whether that container has exited, and the task goes on. */
bool runner_restarts_alone(const struct runner *tr, unsigned number);

enum { RUNNER_NOTHING = -1 };

/* What to do now: an agent_operation_kind, or RUNNER_NOTHING. */
int runner_next(struct runner *tr, mono_ns now, wall_ns wall);

/* Returns whether another task could block this task's next step. If so, set `blocker` before
 * calling runner_next(). Two steps can be blocked: creating the sandbox, which opens the host
 * ports, and starting the containers. */
bool runner_may_be_blocked(const struct runner *tr);
bool runner_waits_for(const struct runner *tr, const struct runner *other);

/* It has no row and nothing on this host: free it. */
bool runner_is_gone(const struct runner *tr);

/* The operation that runner_next returned is now in progress under `token`. */
void runner_begin(struct runner *tr, enum agent_operation_kind kind, uint64_t token);
void runner_result(struct runner *tr, const struct agent_result *r, mono_ns now, wall_ns wall);
void runner_event(struct runner *tr, const struct agent_event *e, wall_ns wall);
void runner_progress(struct runner *tr, const char *message); /* of fetching its image */

/* Whether a step towards running that has failed so often is tried again, and after how long. */
bool runner_tries_again(int err, unsigned attempts);
/* The pause before the next attempt. A longer one that the registry asks for is added to *attempts. */
mono_ns runner_back_off(unsigned *attempts, mono_ns retry_after);

/* What the runtime found at start. */
void runner_observe(struct runner *tr, const struct agent_observed *o, wall_ns wall);
/* This node stops the task, whatever its desired state. Unless it has stopped already, its status
 * gets the message `why`, which must stay valid. */
void runner_cut_off(struct runner *tr, const char *why);

void runner_deinit(struct runner *tr);

#endif /* NODE_WORKER_AGENT_RUNNER_H */
