/* node/worker/agent/agent_driver.h - Carries out on libuv the operations with which the agent runs this
 * node's tasks.
 *
 * Owns a struct agent; uses the runtime and the overlay that the program opened. Inputs (frames from
 * the managers, results, events) are noted; once per turn of the loop, the pump lets the agent decide
 * and starts the operations. The assignment is on disk before the agent acts on it.
 *
 *     agent_driver_open                 loads the assignment of the last run
 *     agent_driver_container_found      for each container that the runtime has found
 *     agent_driver_start                once runtime and overlay are ready
 *     agent_driver_connected, _frame, _disconnected      the link to the leading manager
 *     agent_driver_container_event      of the runtime
 *     agent_driver_shut_down            before the host shuts down
 *     agent_driver_close                containers keep running; does not wait for operations
 */
#ifndef NODE_WORKER_AGENT_AGENT_DRIVER_H
#define NODE_WORKER_AGENT_AGENT_DRIVER_H

#include <uv.h>

#include "node/shared/object/port_conflict.h"
#include "node/worker/agent/agent.h"
#include "overlaynet/services.h"
#include "runtime/runtime.h"

#define AGENT_FILE_KEY_LEN 32

struct agent_driver;
struct backlog;

typedef void (*agent_image_done)(void *owner, int err, const char *message);

struct agent_driver_config {
    uv_loop_t *loop;
    const char *state_dir; /* "<state_dir>/assignment" is ours */
    struct id node_id;
    uint8_t file_key[AGENT_FILE_KEY_LEN];       /* encrypts the assignment on disk */
    const struct node_description *description; /* borrowed; for templates and HELLO */
    const char *api_socket_dir; /* borrowed; as in node/shared/translate/translate.h */
    const char *tokens_dir;     /* the same */
    struct runtime *runtime;
    struct overlay *overlay;
    struct overlay_services *services;

    void *ctx; /* of the functions below */
    /* Sends a frame to the leading manager. A frame that cannot be sent is dropped: the agent
     * repeats it. */
    void (*send)(void *ctx, const struct dispatch *frame);
    /* Fetches an image from a peer or a registry. `auth` is borrowed for the call, or NULL. `done`
     * exactly once. */
    void (*fetch_image)(void *ctx, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, agent_image_done done, void *owner);
    /* Writes a task's tokens below `tokens_dir`. `done` exactly once. */
    void (*fetch_tokens)(void *ctx, const struct id *task, agent_image_done done, void *owner);
    /* When the leader was last heard, and when `node` last answered a probe; 0: never. Called only while a task
     * has a lease, as is `guard`, which adds the paths to the leases and has them enforced. */
    mono_ns (*leader_heard_at)(void *ctx);
    mono_ns (*answered_at)(void *ctx, const struct id *node);
    int (*guard)(void *ctx, struct leases *leases);
    /* Rows for the program: keys, roots and role of this node; other nodes. `gone`: removed. */
    void (*on_cluster)(void *ctx, const struct cluster_record *cluster);
    void (*on_peer)(void *ctx, const struct peer *peer, bool gone);
};

/* Copies `cfg`.  -ENOMEM, A damaged file is no error: the managers send everything again */
NODISCARD int agent_driver_open(const struct agent_driver_config *cfg, struct agent_driver **out);
void agent_driver_close(struct agent_driver *d, void (*on_closed)(void *ctx), void *ctx);

void agent_driver_container_found(struct agent_driver *d, const struct container_info *info);
void agent_driver_start(struct agent_driver *d, const struct leases *found);

void agent_driver_connected(struct agent_driver *d); /* sends HELLO */
void agent_driver_disconnected(struct agent_driver *d);
/* ERR_MALFORMED: the link should be dropped */
NODISCARD int agent_driver_frame(struct agent_driver *d, const struct dispatch *frame);
void agent_driver_container_event(struct agent_driver *d, enum container_event_kind kind,
                                  const struct container_info *info);
/* For these three, see agent.h. */
bool agent_driver_may_depart(const struct agent_driver *d, mono_ns waited);
void agent_driver_stop_tasks(struct agent_driver *d, const char *reason);
bool agent_driver_tasks_have_stopped(const struct agent_driver *d, mono_ns waited);
/* Reports the shutdown to the managers, stops all tasks and starts no more. Only
 * agent_driver_close() may follow. */
void agent_driver_shut_down(struct agent_driver *d);
/* The description has changed: reports it. */
void agent_driver_described(struct agent_driver *d);
void agent_driver_reachable(struct agent_driver *d, const struct id *node, bool reachable);

/* Fills in those fields of `out` that describe the agent's pending work. */
void agent_driver_backlog(const struct agent_driver *d, struct backlog *out);

/* The task's row; NULL if this node does not have it. */
const struct task *agent_driver_task(const struct agent_driver *d, const char *task_id);
const struct object *agent_driver_data(const struct agent_driver *d, unsigned kind,
                                       const char *id); /* a secret or config */
const struct network *agent_driver_network(const struct agent_driver *d, const struct id *network);

/* Calls `on_image` for each image that an update has this node pre-pull. */
void agent_driver_prepull_images(const struct agent_driver *d,
                                 void (*on_image)(void *ctx, const char *image), void *ctx);

/* Appends the names and ports of services that this node has refused, as many as fit.  -ENOMEM */
NODISCARD int agent_driver_refusals(const struct agent_driver *d, struct service_problem_list *out);

/* Appends the conflicts of published ports with programs of this host, or with `q` those that its ports
 * would have.  -ENOMEM, errors of the kernel */
NODISCARD int agent_driver_port_conflicts(const struct agent_driver *d,
                                          const struct port_question *q,
                                          struct port_conflict_list *out);

#endif /* NODE_WORKER_AGENT_AGENT_DRIVER_H */
