/* runtime/container/container.h - Declares the functions by which the files of this folder queue
 * operations on a container and change its state. Call them on the loop's thread only. */
#ifndef RUNTIME_CONTAINER_CONTAINER_H
#define RUNTIME_CONTAINER_CONTAINER_H

#include "runtime/container/runtime_impl.h"

bool container_is_running(const struct container *c); /* or paused */
bool container_is_stopping(const struct container *c);
bool container_is_paused(const struct container *c);
bool container_is_paused_briefly(const struct container *c); /* or about to be */
bool container_is_fenced(const struct container *c);         /* see runtime/fence.h */
void container_kill_if_fenced(const struct container *c);

/* Appends the operation to the queue; takes it. */
void container_enqueue(struct container *c, struct op *op);
/* Queues an operation of OP_STEPS; takes `op`, which begins a block from malloc(3) and has its steps,
 * `done` and `owner`. */
void container_enqueue_steps(struct runtime *rt, const char *id, struct op *op);
/*   ERR_EXISTS: a container has that name */
NODISCARD int container_check_name_free(const struct runtime *rt, const char *name,
                                        struct errmsg *f);
/* SIGKILL to a container that is being stopped. */
void container_force(struct container *c);
/* Sends the signal of the stop that is in progress. */
void container_send_stop_signal(struct container *c);

void container_finish_op(struct later *l); /* for an operation that was not queued */
void container_wake_waiters(struct container *c);

/* --- Among container.c, container_queue.c and container_end.c */

void container_unlist(struct container *c);         /* removes it from the lists */
void container_handle_closed(uv_handle_t *handle);  /* frees it if it was the last */
void container_forget_process(struct container *c); /* its monitor and descriptors */

int container_start_timer(struct container *c, struct container_timer *t, uv_timer_cb run,
                          uint64_t ns);

/* For its operations: volumes and bind mounts may be on a file server. */
enum work_pool container_pool(const struct container *c);

/* While a thread works, `next` is a copy of `state`; afterwards it replaces it. */
void container_lend_state(struct container *c);
void container_take_state(struct container *c);

/* On the thread of an operation that has failed: whether the process is gone, which the loop may not
 * have seen yet. Blocks for a moment. */
bool container_has_exited(const struct container *c);

/* Runs the next operation: call it whenever an operation or a collection has finished. */
void container_pump(struct container *c);

/* --- withdrawal.c */

/*   ERR_UNAVAILABLE: one of its volumes is withdrawn */
NODISCARD int container_check_volumes(const struct container *c, struct errmsg *f);

/* --- container_signal.c */

void container_hold_signals(struct container *c);           /* at each start */
uint64_t container_signal_delay(const struct container *c); /* in ns, of one that is sent now */
NODISCARD int container_signal(struct container *c, int signal); /* -ESRCH */
void container_send_held_signals(struct container *c);

#endif /* RUNTIME_CONTAINER_CONTAINER_H */
