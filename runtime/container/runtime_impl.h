/* runtime/container/runtime_impl.h - Declares the inside of struct runtime and of its containers,
 * for the files that implement the runtime.
 *
 * The struct and all containers belong to the loop's thread. What threads use of it is marked:
 * either it never changes after opening, or it locks itself. */
#ifndef RUNTIME_CONTAINER_RUNTIME_IMPL_H
#define RUNTIME_CONTAINER_RUNTIME_IMPL_H

#include "base/collections/list.h"
#include "base/collections/omap.h"
#include "base/errmsg.h"
#include "base/sys/clock.h"
#include "base/threads/work.h"
#include "runtime/container/record.h"
#include "runtime/host/cgroup.h"
#include "runtime/host/conmon_cgroup.h"
#include "runtime/host/mountns.h"
#include "runtime/host/oci.h"
#include "runtime/host/seccomp_bpf.h"
#include "runtime/image/build_cache.h"
#include "runtime/image/image.h"
#include "runtime/limits.h"
#include "runtime/log/log_reader.h"
#include "runtime/runtime.h"
#include "runtime/spec/spec.h"
#include "runtime/volume/volume.h"

struct container;
struct health;
struct hooks;
struct view;

/* A completion that runs later: done() is never called from within the call itself. */
struct later {
    struct list link;
    void (*run)(struct later *l);
};

/* Something that a caller opened and has not closed yet. Closing the runtime aborts it. */
struct open_call {
    struct list link; /* of rt->open_calls */
    void (*abort)(struct open_call *call);
};

/* shutdown.c */
struct shutdown {
    bool begun;
    size_t waiting;             /* stops that have not finished, and one while a round begins */
    uint32_t round, last_round; /* by stop_round of the specs */
    struct later later;
    runtime_done done;
    void *owner;
};

struct runtime {
    /* for threads too: never change after opening, or lock themselves */
    struct path state_dir, run_dir;
    char boot_id[64];
    char cgroup_parent[256];
    bool logs_json;
    char init_path[512]; /* "" = none was found */
    struct oci oci;
    struct spec_host facts;
    bool has_apparmor; /* and the default profile is loaded */
    struct cgroup_host cgroup;
    struct conmon_cgroup monitors;
    struct mountns mountns;
    struct image_store images;
    struct build_cache build_cache;
    struct volume_store volumes;
    void (*on_volumes)(void *owner); /* may be NULL */
    void *volumes_owner;
    struct seccomp_cache seccomp;
    atomic_bool closing; /* long work stops when it is set */
    uint64_t log_file_bytes_max;
    uint32_t log_file_count_max;
    pid_t daemon_pid;

    /* loop only */
    uv_loop_t *loop;
    struct runtime_config config;
    struct runtime_host host;
    struct work_pools *pools;
    bool is_ready;
    struct opening *opening;
    struct list containers; /* in order of creation */
    struct omap by_id, by_name;
    size_t container_count;
    bool is_sizing;                 /* a walk over the containers' layers is under way */
    struct size_asker *size_askers; /* they share the next one */
    struct shutdown shutdown;
    struct list later; /* completions that wait for the next turn of the loop */
    uv_async_t later_async;
    uv_timer_t log_timer; /* looks after the sizes and marks of logs */
    bool is_rotating;     /* a round of that is under way */
    struct list streams, logs, open_calls, withdrawals;
    size_t exec_count, ingest_count;
    unsigned open_handles;
    void (*on_closed)(void *owner);
    void *closed_owner;
};

/* --- Completions */
void runtime_ready_if_settled(struct runtime *rt); /* one more that was found has been reported */
void runtime_handle_closed(struct runtime *rt);    /* one of open_handles */
void runtime_later(struct runtime *rt, struct later *l);
void runtime_run_later(struct runtime *rt); /* what waits now: for the closer */
void runtime_on_later(uv_async_t *async);   /* of later_async */

/* For calls that fail before anything has begun. Copies `f`. */
void runtime_fail_later(struct runtime *rt, runtime_done done, void *owner, int err,
                        const struct errmsg *f);

/* --- Containers */

enum container_op {
    OP_CREATE,
    OP_START,
    OP_STOP,
    OP_PAUSE,
    OP_UNPAUSE,
    OP_REMOVE,
    OP_STEPS, /* leaves the state as it is, and brings its own code */
};

struct op;

/* Of OP_STEPS. An error is in op->errmsg. */
struct op_steps {
    int (*begin)(struct op *op);   /* on the loop, at its turn; an error ends the operation */
    int (*run)(struct op *op);     /* on a thread */
    void (*finish)(struct op *op); /* on the loop, after `run`, whose result is op->err */
};

/* One operation in a container's queue. */
struct op {
    struct list link;
    struct work work;
    struct later later;
    struct container *container;
    enum container_op kind;
    int signal;        /* STOP */
    uint64_t grace_ns; /* STOP */
    bool to_restart;   /* STOP */
    bool is_brief;     /* PAUSE */
    enum container_remove how;
    const struct op_steps *steps;
    runtime_done done;
    void *owner;
    int err;
    struct errmsg errmsg;
};

struct waiter {
    struct list link;
    struct later later;
    runtime_done done;
    void *owner;
};

struct container {
    struct list link;
    struct runtime *rt;
    struct path state_dir; /* STATE/containers/ID */
    struct path run_dir;   /* RUN/containers/ID, the bundle while it runs */
    char long_id[CONTAINER_LONG_ID_LEN + 1];
    char exposed[256];
    char cgroup_path[384];

    /* constant once created, but for what change.c changes; threads may read them during an
     * operation */
    struct container_record record;
    struct image_config image;
    struct layer layers[LAYER_COUNT_MAX];
    struct digest manifest;
    size_t layer_count;
    uint64_t upper_layer;    /* that it writes to (once.h); 0: a directory of its own */
    struct bytes more_hosts; /* changes between starts */
    /* The thread that creates the container has yet to write record.image_id and record.manifest. */
    atomic_bool is_resolving_image;

    /* belongs to the thread that runs an operation or the collection, while on_thread */
    struct container_state_record next;
    struct start_fault start_fault;
    char last_lines[LOG_LAST_LINES_LEN_MAX + 1]; /* for the event of its exit */
    uint64_t oom_kills;                          /* the same */
    struct str_list event_volumes; /* that its creation has created, or its removal removed */

    /* loop only */
    struct container_state_record state;
    bool on_thread;
    bool end_seen;              /* collect as soon as the thread is done */
    bool found_ended;           /* exited while no daemon ran: ready waits for its event */
    struct container_info info; /* borrows from the above */
    struct list ops;            /* waiting; the first runs when `busy` */
    bool busy;                  /* an operation is under way */
    bool collecting;            /* its exit is being collected */
    bool has_unmarked_log;      /* it has exited since the last round of log_timer */
    bool listed;                /* created: callers may see it */
    struct list waiters;
    struct list attaches;  /* struct runtime_stream, waiting: for the next start */
    struct list attaching; /* for the start under way; the thread's, while on_thread */
    struct list execs;     /* struct runtime_stream, waiting: for the end of a brief pause */
    struct work collect_work;
    int conmon_fd, init_fd; /* process descriptors while it runs, else -1 */
    uv_poll_t monitor;      /* of conmon_fd */
    bool monitoring;
    struct container_timer {
        uv_timer_t handle;
        bool is_open;
    } stop_timer, signal_timer, hook_timer;
    uint64_t held_signals; /* bit 0 is signal 1 */
    mono_ns signals_due_at;
    bool killed;           /* that stop has sent SIGKILL */
    unsigned open_handles; /* and references */
    bool freed;            /* memory goes with the last handle */
    struct health *health, *readiness, *primary;
    struct hooks *hooks;  /* while some run */
    struct view *view;    /* while its files are being copied */
    atomic_bool removing; /* for threads too: cancels those copies */
    struct health_result health_log[HEALTH_LOG_MAX];
    char readiness_output[HEALTH_OUTPUT_MAX + 1];
};

struct container *runtime_find_id(const struct runtime *rt, const char *id);
void container_emit(struct container *c, enum container_event_kind kind);

/* container.c, container_end.c, container_queue.c */
NODISCARD int container_new(struct runtime *rt, struct container **out);
void container_set_paths(struct container *c, const char *id);
/* The same for one that an earlier daemon has left. It looks into the file system. */
void container_find_paths(struct container *c, const char *id);
NODISCARD int container_list(struct container *c); /* makes it findable */
void container_release(struct container *c);       /* one that was never listed */
/* Keeps its memory for a thread that reads it outside of an operation. It may be removed meanwhile. */
void container_ref(struct container *c);
void container_unref(struct container *c);
void container_adopt_running(struct container *c);
void container_collect(struct container *c); /* its monitor has ended */
void container_free(struct container *c);    /* unlists and closes; memory goes with its handles */
/* They fail with ERR_NOT_FOUND, as they would a moment later, or with ERR_CLOSED if the runtime closes. */
void container_abort_ops(struct container *c);
void container_refresh(struct container *c); /* info from state */

/* launch.c: on a thread */
NODISCARD int launch_create(struct container *c, struct errmsg *f);
NODISCARD int launch_start(struct container *c, struct errmsg *f);
void launch_collect(struct container *c);  /* after the end: status, counters, clean-up */
void launch_clean_up(struct container *c); /* mounts, namespaces, bundle; idempotent */
NODISCARD int launch_remove(struct container *c, enum container_remove how, struct errmsg *f);
/* Corrects a state that a killed daemon left. Cleans up after a start that was interrupted. */
enum recovered { RECOVERED_IDLE, RECOVERED_RUNNING, RECOVERED_ENDED /* while we were away */ };
NODISCARD int launch_recover(struct container *c, enum recovered *out, struct errmsg *f);
NODISCARD int launch_load_image(struct container *c, struct errmsg *f);
void launch_spec_input(const struct container *c, struct spec_input *in);
NODISCARD int launch_user(const struct container *c, const char *user_text,
                          const struct str_list *groups, struct user *out, struct errmsg *f);
NODISCARD int launch_user_in(int root, const char *user_text, const struct str_list *groups,
                             struct user *out, struct errmsg *f);
void launch_netns_path(const struct container *c, char out[PATH_TEXT_MAX]);

/* health.c */
void health_start(struct container *c); /* when the container has started */
void health_stop(struct container *c);
void health_clear_log(struct container *c);

/* hooks.c */
void hooks_after_start(struct container *c); /* also for one that a new daemon finds running */
/* Returns false if there are none to run. Otherwise container_send_stop_signal() follows within
 * about `limit_ns`, unless the container exits. */
bool hooks_before_stop(struct container *c, uint64_t limit_ns);
void hooks_cancel(struct container *c);

/* attach.c: streams from the beginning of a start */
void attach_before_start(struct container *c);         /* loop, before the thread begins */
void attach_created(struct container *c);              /* thread, between create and start */
void attach_after_start(struct container *c, int err); /* loop */
void attach_forget(struct container *c);               /* loop: it was removed */

/* stream/backlog.c: no attached reader may keep the program from its last output. */
void attach_before_stop(const struct container *c);

/* stream/stream.c: begins or refuses the commands that have waited for a brief pause. */
void stream_begin_waiting(struct container *c);

/* logs.c, stream/end.c: when the runtime closes */
void runtime_logs_close_all(struct runtime *rt);
void runtime_streams_close_all(struct runtime *rt);
void runtime_logs_poke(struct container *c); /* it has exited: followers read the rest */
void log_rotate_all(struct runtime *rt);

#endif /* RUNTIME_CONTAINER_RUNTIME_IMPL_H */
