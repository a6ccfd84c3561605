/* node/worker/agent/agent_driver_impl.h - Declares the state and the functions that the files of the
 * agent's driver share. Private to agent_driver*.c and assignment_file.c.
 *
 *     OPEN --start--> RUNNING --shut_down--> SHUTTING_DOWN --close--> CLOSING
 *
 * The driver's phase only goes forward, and closing can begin in any phase. */
#ifndef NODE_WORKER_AGENT_AGENT_DRIVER_IMPL_H
#define NODE_WORKER_AGENT_AGENT_DRIVER_IMPL_H

#include "base/collections/list.h"
#include "node/shared/object/sidecar.h"
#include "node/worker/agent/agent_driver.h"
#include "node/worker/agent/ports.h"

#define LEAVING_MAX 256

/* Only ever forward. */
enum agent_phase { AGENT_OPEN, AGENT_RUNNING, AGENT_SHUTTING_DOWN, AGENT_CLOSING };

struct agent_driver {
    struct agent_driver_config cfg;
    char *state_dir; /* a copy: cfg.state_dir points here */
    struct agent *agent;
    uint64_t boot;   /* random per start */
    uint64_t hellos; /* since then */

    uv_prepare_t pump;
    uv_timer_t timer, lease_timer;
    int open_handles;
    bool awake; /* something happened since the last pass */
    enum agent_phase phase;
    bool settled;             /* overlay and services have removed what no row needs */
    struct list operations;   /* struct driver_operation.link: in progress */
    struct list listen_waits; /* started tasks that do not listen yet */
    uint64_t confirming;      /* version of the assignment whose routing is being applied */

    struct load_round *load_round; /* in progress; NULL = none */
    mono_ns load_at;               /* of the next one */

    struct id leaving[LEAVING_MAX]; /* networks to remove when no sandbox uses them */
    size_t leaving_count;

    struct str_map refusals; /* key of a service's row -> why it is not in force */

    struct ports *ports;  /* owned; saved with the assignment */
    bool are_ports_stale; /* rows have changed since they were read for it */
    mono_ns reopen_at;    /* next attempt to open released ports */

    bool has_leases; /* the guard may have some */

    bool row_changed; /* since the assignment was last written */
    bool writing;
    uv_work_t write;
    uint8_t *write_bytes;
    size_t write_len;
    int write_err;

    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

/* Of an image that is being fetched. */
struct layer_progress {
    char digest[80];
    uint64_t current, total;
};

/* One operation in progress; calls operation_done exactly once, perhaps after the driver was closed:
 * stopping a container can take minutes. */
struct driver_operation {
    struct list link;
    struct agent_driver *driver; /* NULL: closed; the operation ends without consequences */
    uint64_t token;
    enum agent_operation_kind kind;
    struct id task_id;
    struct task task;             /* a copy: rows may change while it runs */
    struct sidecar_list sidecars; /* of `task`; read only for an image or a new container */
    unsigned container;           /* the container's index in the task */
    struct id container_id;
    struct str_list images; /* the images that the container needs */
    size_t needed_count;    /* of `images`; the others are for new volumes, and may be gone */
    size_t image_index;     /* the image that is being looked up or fetched */
    /* A container's stop signal is delayed while TCP connections wait in its accept queue, because
     * the kernel resets those connections when the server closes its listening socket. The queue is
     * next polled at `check_at`. At `signal_by`, the signal is sent even if connections still wait.
     * `signal_by` is 0 if no signal is pending. */
    mono_ns signal_by, check_at;

    struct layer_progress *layers;
    size_t layer_count;
    mono_ns told_at; /* the managers */
    mono_ns retry_after;
};

void operation_start(struct agent_driver *d, const struct agent_operation *op);
void operation_done(void *operation, int err, const char *message);

/* Gives the agent the result of an operation. */
void operation_report(struct agent_driver *d, const struct driver_operation *op, int err,
                      const char *message);

/* Tells the managers how far an image is. `owner`: the operation. */
void operation_note_progress(void *owner, const struct pull_progress *p);

/* A container of the task has started. True: it counts as running only after an AGENT_HEALTHY, which comes
 * from listen_pass. */
bool listen_await(struct agent_driver *d, const struct task *task, unsigned number,
                  const struct container_info *info);
mono_ns listen_pass(struct agent_driver *d, mono_ns now); /* when it is due again */
bool listen_is_awaited(const struct agent_driver *d);
void listen_clear(struct agent_driver *d);

/* Keeps the tasks' leases, and hands them to the guard. It has a timer of its own, because the pump waits for the disk. */
void leases_pass(struct agent_driver *d);

/* The load of tasks that are autoscaled. */
void load_note(struct agent_driver *d, const struct assign *rows);
mono_ns load_pass(struct agent_driver *d, mono_ns now); /* when it is due again */
void load_close(struct agent_driver *d);

/* The container is stopped by the next stop_pass or a later one, which returns when it is due again. */
void stop_begin(struct driver_operation *op, mono_ns now);
mono_ns stop_pass(struct agent_driver *d, mono_ns now);

/* Which published ports go to the overlay. The decision comes before the assignment is saved. */
NODISCARD int publish_loaded(struct agent_driver *d, mono_ns now); /* -ENOMEM */
NODISCARD int publish_decide(struct agent_driver *d, mono_ns now); /* -ENOMEM */
mono_ns publish_pass(struct agent_driver *d, mono_ns now);         /* when it is due again */
struct port_wish publish_wish_of_service(const struct service_record *s, const struct port *port);
struct port_wish publish_wish_of_task(const struct task *t, const struct port *port);

bool wants_host_network(const struct task *task);

/* Applies a network row within the call. */
void network_row(struct agent_driver *d, const struct agent_operation *op);
/* Notes why a service's row is not fully in force; "": it is, or it is gone. */
void refusal_note(struct agent_driver *d, const struct assigned *row, const char *why);
/* A sandbox was removed: removes the networks that waited for that. */
void network_retry(struct agent_driver *d);
/* The sandbox that a task's attachments describe, with the arrays it points to. */
struct task_sandbox {
    struct overlay_sandbox sandbox;
    struct overlay_attachment attachments[OVERLAY_ATTACHMENTS_MAX];
    struct overlay_publish publish[OVERLAY_PUBLISH_MAX];
    struct ip_addr name_servers[OVERLAY_SERVERS_MAX];
    struct overlay_open_port open_ports[OBJECT_LIST_MAX];
};
/* Lists the task's ends of its published ports, and returns their number. */
size_t open_ports_of_task(const struct task *task, struct overlay_open_port out[OBJECT_LIST_MAX]);
NODISCARD int sandbox_of_task(const struct agent_driver *d, const struct task *task,
                              struct task_sandbox *out, struct errmsg *err);
/* Who may connect to it. The caller owns *out: free(); NULL: anyone.  -ENOMEM */
NODISCARD int allow_of_task(const struct task *task, struct overlay_allow **out);
/* Gives its sandbox, if it has one, the rules of this row.  -ENOMEM */
NODISCARD int allow_update(struct agent_driver *d, const struct task *task);
/* Appends the addresses at which others reach the task; loopback if there are none.  -ENOMEM */
NODISCARD int task_addresses(const struct agent_driver *d, const struct task *task,
                             bool host_network, struct str_list *out);
/* An address at which the task reaches this host. It may be in `out`. */
const char *task_host_gateway(const struct agent_driver *d, bool host_network,
                              char out[IP_TEXT_MAX]);

/* The encrypted assignment on disk, with d->ports. */
NODISCARD int assignment_load(const struct agent_driver *d, struct assign *out);
NODISCARD int assignment_encrypt(const struct agent_driver *d, uint8_t **out, size_t *out_len);
NODISCARD int assignment_write(const char *state_dir, const uint8_t *bytes,
                               size_t len); /* blocks */

#endif /* NODE_WORKER_AGENT_AGENT_DRIVER_IMPL_H */
