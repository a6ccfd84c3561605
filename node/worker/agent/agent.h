/* node/worker/agent/agent.h - Decides what this host must do to run the tasks that the managers have
 * assigned to it. This is the agent's pure core; a driver carries the decisions out.
 *
 * Desired: the rows of dispatch.h, saved by the driver before the agent acts on them, so that a
 * node that restarts or loses its managers keeps its containers. Observed: what the runtime and the
 * overlay report. Output: operations, each answered by exactly one result; and status reports.
 *
 * The host:
 *     agent_new, agent_load(rows of the last run), then agent_observe for each container that
 *     the runtime re-adopted, then agent_started
 *     agent_assign          an ASSIGN frame; persist what it changed before the next pass
 *     agent_result          an operation has completed
 *     agent_event           a container exited, its health changed
 *     agent_pass            after any of these or at the deadline: start the operations in
 *                           order of the list, send the report
 *     agent_acknowledged    the managers have a report in their log
 *     agent_routed          names, virtual IPs and ports are in force as of a pass's `confirm`
 *     agent_shut_down       before the host goes down
 *
 * A task's operations are strictly one after the other, except for AGENT_IMAGE_PREPULL; those of different
 * tasks run at the same time, at most AGENT_OPERATIONS_MAX of them, not counting old ones. Pure. Not
 * thread-safe. */
#ifndef NODE_WORKER_AGENT_AGENT_H
#define NODE_WORKER_AGENT_AGENT_H

#include "mirror/state/leases.h"
#include "node/shared/object/dispatch.h"

#define AGENT_OPERATIONS_MAX 16 /* containers being prepared or started at once */

struct agent;

enum agent_operation_kind {
    AGENT_NETWORK_SET, /* networks, peers, endpoints, services: apply rows to the overlay */
    AGENT_NETWORK_REMOVE,
    AGENT_IMAGE_ENSURE,     /* image present, from here, a peer or a registry */
    AGENT_SANDBOX_CREATE,   /* network namespace with the task's attachments */
    AGENT_CONTAINER_CREATE, /* with secrets and configs as files */
    AGENT_CONTAINER_START,
    AGENT_CONTAINER_STOP, /* stop signal, grace period, kill */
    AGENT_CONTAINER_REMOVE,
    AGENT_SANDBOX_DESTROY,
    AGENT_IMAGE_PULL_CANCEL,
    /* as AGENT_IMAGE_ENSURE; `container` counts the images of the task's command */
    AGENT_IMAGE_PREPULL,
};

/* Pointers borrow until the next call of any agent function. */
struct agent_operation {
    uint64_t token; /* unique; comes back in agent_result */
    enum agent_operation_kind kind;
    struct id task_id;          /* of container, sandbox and image operations ... */
    const struct task *task;    /* ... and its row; NULL when the managers have forgotten it */
    unsigned container;         /* its number in the task: node/shared/object/sidecar.h */
    const struct assigned *row; /* of network operations */
};

struct agent_operations {
    const struct agent_operation *items;
    size_t count;
};

/* The outcome of an operation. */
struct agent_result {
    uint64_t token;
    int err; /* 0 or why; temporary errors (ERR_UNAVAILABLE, -EAGAIN, -ENOMEM) are tried again */
    const char *message;                      /* for people; NULL when err is 0 */
    enum task_cause cause;                    /* of a start that has failed */
    const char *cause_path;                   /* as in the task's status; may be NULL */
    const struct container_status *container; /* of create and start; may be NULL */
    bool awaits_health;                       /* of start: RUNNING only after AGENT_HEALTHY */
    bool awaits_readiness;                    /* likewise, after AGENT_READY */
    bool awaits_hooks;                        /* likewise, after AGENT_POST_START */
    mono_ns retry_after; /* of a fetch: the pause that the registry has asked for */
};

enum agent_event_kind {
    AGENT_EXITED,
    AGENT_HEALTHY,
    AGENT_UNHEALTHY,
    AGENT_READY,
    AGENT_NOT_READY,
    AGENT_PRIMARY,
    AGENT_NOT_PRIMARY,
    AGENT_LISTENS,
    AGENT_POST_START, /* those hooks have ended; `output` says why they have failed, if they have */
    AGENT_PRE_STOP,   /* likewise */
};

struct agent_event {
    enum agent_event_kind kind;
    struct id task_id;
    unsigned container;
    const char *output; /* of the check, or the last lines before an exit; may be NULL */
    int64_t exit_code;  /* 128 + signal when killed by one */
    bool oom_killed;
    bool is_lost;          /* it left no exit status: the host or its monitor went down */
    struct u64_list ports; /* of AGENT_LISTENS: all published TCP ports on which it listens now */
};

/* A container that the runtime has, from before. */
struct agent_observed {
    struct id task_id;
    unsigned number; /* of the container in its task */
    bool running;
    bool started; /* was it ever started? */
    int64_t exit_code;
    bool oom_killed;
    bool is_lost;          /* as in agent_event */
    bool was_shut_down;    /* stopped because the host shut down */
    bool awaits_health;    /* it has a health check that has not passed yet */
    bool awaits_readiness; /* it has a readiness check; an event brings the result */
    bool awaits_hooks;     /* as in agent_result */
    wall_ns finished;
    const struct container_status *container;
};

struct agent_output {
    struct agent_operations operations;
    const struct report *report; /* NULL: nothing to report */
    uint64_t confirm; /* not 0: call agent_routed() with it once the rows handed out so far are in
                       * force; one at a time */
    mono_ns deadline_ns;
};

NODISCARD int agent_new(const struct id *node_id, struct agent **out); /* -ENOMEM */
void agent_free(struct agent *a);

/* Rows kept from the last run: as agent_assign with base 0. -ENOMEM */
NODISCARD int agent_load(struct agent *a, const struct assign *rows);
NODISCARD int agent_observe(struct agent *a, const struct agent_observed *o, wall_ns wall);
void agent_started(struct agent *a, mono_ns now);

/* As rows_hold() and rows_assign() of assignment.h. ERR_MALFORMED: a row's key does not fit its content. */
void agent_hold(struct agent *a, uint64_t session, struct holding *out);
NODISCARD int agent_assign(struct agent *a, const struct assign *rows);

/* Something waits until a manager confirms the saved rows: request all of them, and remove nothing that
 * the last run left. */
bool agent_awaits_answer(const struct agent *a);

/* Returns true if the agent is connected, has applied the managers' list of tasks, and has no
 * pending operations or unacknowledged status reports. A task that is waiting for its health check
 * does not make the agent busy. */
bool agent_is_idle(const struct agent *a);

/* The version to send in HELLO, and all rows, for the driver to save. */
uint64_t agent_version(const struct agent *a);
const struct assigned *agent_row(const struct agent *a, const char *key);
size_t agent_row_count(const struct agent *a);
const struct assigned *agent_next_row(const struct agent *a, const char *after_key);

void agent_result(struct agent *a, const struct agent_result *r, mono_ns now, wall_ns wall);
void agent_event(struct agent *a, const struct agent_event *e, mono_ns now, wall_ns wall);
/* How far the image of an operation is: "downloading the image: 12 of 80 MB". The managers store each. */
void agent_progress(struct agent *a, uint64_t token, const char *message);

/* The link to the managers came or went: disconnect policies count from there. */
void agent_connected(struct agent *a, mono_ns now);
void agent_disconnected(struct agent *a, mono_ns now);
bool agent_is_connected(const struct agent *a);
void agent_acknowledged(struct agent *a, uint64_t sequence);
void agent_routed(struct agent *a, uint64_t version);

/* When this node has last heard the leader, and another node that the managers count as up; 0: never. */
struct agent_contact {
    mono_ns leader_at, witness_at;
};

/* A lease of the last run; call it after agent_observe(). */
void agent_found_lease(struct agent *a, const struct held_lease *found);
/* Begins and extends the tasks' leases, and appends them to `out`. Call it before each pass, and each LEASE_TICK_NS
 * while there are any.  -ENOMEM */
NODISCARD int agent_keep_leases(struct agent *a, struct agent_contact heard, mono_ns now,
                                struct leases *out);
/* Says whether the guard has got them. Returns true if a pass is due. */
bool agent_leases_kept(struct agent *a, bool are_enforced, mono_ns now);

/* For a node that asked to be drained `waited` ago: no task on a network runs any more, or it has
 * waited long enough. */
bool agent_may_depart(const struct agent *a, mono_ns waited);

/* Stops every task, reports it as shut down whatever its exit code, and starts nothing any more. Networks
 * stay. Borrows `reason` for good. Cannot be undone. */
void agent_stop_tasks(struct agent *a, const char *reason);
/* `waited` after that call: no task runs any more, except those that have long outlasted their grace period. */
bool agent_tasks_have_stopped(const struct agent *a, mono_ns waited);

/* The host is shutting down: as agent_stop_tasks(). The managers get a goodbye once no task on a network runs. */
void agent_shut_down(struct agent *a);
bool agent_says_goodbye(struct agent *a); /* whether that time has come */

/* For a driver that closes before the next pass, or before the next report is due: what the managers have not
 * yet been told of a shutdown. NULL: nothing. Borrowed until the next call of any function here. */
const struct report *agent_last_report(struct agent *a);

/* When memory runs out, the rest of the pass is tried again at an early deadline. */
void agent_pass(struct agent *a, mono_ns now, wall_ns wall, struct agent_output *out);

#endif /* NODE_WORKER_AGENT_AGENT_H */
