/* One container's life on the loop's thread: the state machine.
 *
 *     created --start--> running <--> paused
 *        ^                 | its process exits: conmon exits, its descriptor becomes readable
 *        |                 v
 *        +-------------- exited --start--> running ..
 *
 * Operations wait in a queue and run one at a time, most of them on a thread (launch.c). A stop
 * blocks the queue while it waits for the exit, which is collected outside the queue
 * (container_end.c). Signals do not queue: a kill must reach a container that is being stopped. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/check.h"
#include "base/err.h"
#include "base/sys/process.h"
#include "runtime/container/container.h"

/* The end of the grace period belongs to the stop signal, even if a hook hangs. */
#define SIGNAL_SHARE_NS (2 * NS_PER_S)

/* --- Completing */

void container_finish_op(struct later *l)
{
    struct op *op = CONTAINER_OF(l, struct op, later);

    op->done(op->owner, op->err, op->errmsg.text);
    free(op);
}

/* Ends the operation at the head of the queue; its completion is reported when the loop turns. */
static void end_op(struct op *op, int err)
{
    struct container *c = op->container;

    CHECK(c->busy);
    list_remove(&op->link);
    c->busy = false;
    if (op->kind == OP_REMOVE) {
        atomic_store(&c->removing, false);
        c->info.is_removing = false;
    }
    op->err = err;
    if (err == 0)
        op->errmsg.text[0] = '\0';
    op->later.run = container_finish_op;
    runtime_later(c->rt, &op->later);
}

/* --- Operations that need a thread */

static int set_paused(struct op *op, bool is_paused)
{
    struct container *c = op->container;
    int rc =
        oci_command(&c->rt->oci, is_paused ? "pause" : "resume", c->record.spec.id, &op->errmsg);

    if (rc < 0 && container_has_exited(c))
        return errmsg_set(&op->errmsg, ERR_CONFLICT, "container %s is not running",
                          c->record.spec.id);
    if (rc < 0)
        return rc;
    c->next.paused = is_paused;
    return record_write_state(c->state_dir.text, &c->next, &op->errmsg);
}

/* The signal follows, also after an error. */
static int prepare_stop(struct op *op)
{
    struct container *c = op->container;

    c->next.restart_due = op->to_restart;
    return c->next.paused ? set_paused(op, /*is_paused=*/false)
                          : record_write_state(c->state_dir.text, &c->next, &op->errmsg);
}

static void run_op(struct work *w)
{
    struct op *op = CONTAINER_OF(w, struct op, work);
    struct container *c = op->container;

    switch (op->kind) {
    case OP_CREATE:
        op->err = launch_create(c, &op->errmsg);
        return;
    case OP_START:
        op->err = launch_start(c, &op->errmsg);
        return;
    case OP_PAUSE:
    case OP_UNPAUSE:
        op->err = set_paused(op, op->kind == OP_PAUSE);
        return;
    case OP_STOP:
        op->err = prepare_stop(op);
        return;
    case OP_REMOVE:
        op->err = launch_remove(c, op->how, &op->errmsg);
        return;
    case OP_STEPS:
        op->err = op->steps->run(op);
        return;
    }
    UNREACHABLE("all kinds are above");
}

/* Removes it from the lists, so that nothing more is queued, and fails what was queued before. */
static void forget(struct container *c)
{
    container_unlist(c);
    container_abort_ops(c);
    attach_forget(c);
    stream_begin_waiting(c);
    runtime_logs_poke(c); /* followers wait for a start that will not come */
}

/* True when the container was freed. */
static bool after_create(struct op *op)
{
    struct container *c = op->container;
    int err = op->err;

    end_op(op, err);
    if (err == 0) {
        container_emit(c, CONTAINER_EVENT_CREATED);
        return false;
    }
    forget(c);
    container_free(c);
    return true;
}

static void after_start(struct op *op)
{
    struct container *c = op->container;
    int err = op->err;

    c->info.start_fault = c->start_fault;
    end_op(op, err);
    attach_after_start(c, err);
    if (err < 0) {
        runtime_logs_poke(c); /* followers wait for an exit that will not come */
        container_wake_waiters(c);
        return;
    }
    c->killed = false;
    container_hold_signals(c);
    container_adopt_running(c); /* first: the event's receiver may send a signal */
    container_emit(c, CONTAINER_EVENT_STARTED);
    health_start(c);
    hooks_after_start(c);
}

/* True when the container was freed. */
static bool after_remove(struct op *op)
{
    struct container *c = op->container;
    int err = op->err;

    end_op(op, err);
    if (err < 0)
        return false;
    forget(c);
    container_emit(c, CONTAINER_EVENT_REMOVED);
    container_wake_waiters(c);
    container_free(c);
    return true;
}

static void begin_stop(struct op *op);

static void on_op_run(struct work *w)
{
    struct op *op = CONTAINER_OF(w, struct op, work);
    struct container *c = op->container;
    bool was_paused = container_is_paused(c);

    container_take_state(c);
    switch (op->kind) {
    case OP_CREATE:
        if (after_create(op))
            return;
        break;
    case OP_START:
        after_start(op);
        break;
    case OP_STOP:
        if (was_paused)
            container_emit(c, CONTAINER_EVENT_UNPAUSED);
        begin_stop(op);
        if (c->end_seen)
            container_collect(c);
        return;
    case OP_PAUSE:
    case OP_UNPAUSE:
        if (op->err == 0)
            container_emit(c, op->kind == OP_PAUSE ? CONTAINER_EVENT_PAUSED
                                                   : CONTAINER_EVENT_UNPAUSED);
        end_op(op, op->err);
        break;
    case OP_REMOVE:
        if (after_remove(op))
            return;
        break;
    case OP_STEPS:
        op->steps->finish(op);
        end_op(op, op->err);
        break;
    }
    if (c->end_seen)
        container_collect(c);
    container_pump(c);
}

static void submit(struct op *op)
{
    container_lend_state(op->container);
    op->work.run = run_op;
    op->work.done = on_op_run;
    work_submit(op->container->rt->pools, container_pool(op->container), &op->work);
}

/* --- Stop */

static void on_stop_timer(uv_timer_t *timer);

static int start_timer(struct container *c, uint64_t ns)
{
    return container_start_timer(c, &c->stop_timer, on_stop_timer, ns);
}

void container_force(struct container *c)
{
    c->killed = true;
    hooks_cancel(c);
    if (c->init_fd >= 0)
        IGNORE(process_signal(c->init_fd, SIGKILL)); /* -ESRCH: it just ended */
    container_kill_if_fenced(c);
    (void)start_timer(c, KILL_WAIT_NS);
}

static void on_stop_timer(uv_timer_t *timer)
{
    struct container *c = timer->data;
    struct list *head = list_first(&c->ops);
    struct op *op;

    if (head == NULL || !c->busy || !container_is_running(c) || c->collecting)
        return;
    op = CONTAINER_OF(head, struct op, link);
    if (!c->killed) {
        container_force(c);
        return;
    }
    errmsg_set(&op->errmsg, ERR_TIMEOUT,
               "container %s: still running %llu s after SIGKILL: one of its processes is stuck in "
               "the kernel, usually on a failed disk or network mount",
               c->record.spec.id, (unsigned long long)(KILL_WAIT_NS / NS_PER_S));
    end_op(op, ERR_TIMEOUT);
    container_pump(c);
}

void container_send_stop_signal(struct container *c)
{
    struct list *head = list_first(&c->ops);
    int rc;

    CHECK(head != NULL && container_is_stopping(c));
    rc = container_signal(c, CONTAINER_OF(head, struct op, link)->signal);
    if (rc < 0 && rc != -ESRCH)
        container_force(c);
}

static void begin_stop(struct op *op)
{
    struct container *c = op->container;
    bool at_once = op->kind == OP_REMOVE || op->grace_ns == 0 || container_is_fenced(c);
    const uint64_t grace_ns = MIN(op->grace_ns, (uint64_t)INT64_MAX);

    if (!container_is_running(c) || c->collecting)
        return; /* container_pump looks again after the collection */
    if (at_once) {
        container_force(c);
        return;
    }
    c->killed = false;
    attach_before_stop(c);
    if (start_timer(c, grace_ns + container_signal_delay(c)) < 0)
        container_force(c);
    else if (!hooks_before_stop(c, grace_ns - MIN(grace_ns / 2, SIGNAL_SHARE_NS)))
        container_send_stop_signal(c);
}

/* --- The queue */

static void refuse(struct op *op, int err, const char *why)
{
    errmsg_set(&op->errmsg, err, "container %s %s", op->container->record.spec.id, why);
    end_op(op, err);
}

bool container_is_paused(const struct container *c)
{
    return container_is_running(c) && c->state.paused;
}

bool container_is_paused_briefly(const struct container *c)
{
    struct list *head = list_first(&c->ops);
    const bool is_pausing =
        c->busy && head != NULL && CONTAINER_OF(head, struct op, link)->kind == OP_PAUSE;

    return c->info.is_pause_brief && (is_pausing || container_is_paused(c));
}

static bool begin_steps(struct op *op)
{
    int rc = op->steps->begin(op);

    if (rc < 0)
        end_op(op, rc);
    else
        submit(op);
    return rc < 0;
}

/* Begins the operation, which is now at the head; true when it has finished already. */
static bool begin_op(struct op *op)
{
    struct container *c = op->container;

    switch (op->kind) {
    case OP_CREATE:
        submit(op);
        return false;
    case OP_START:
        if (container_is_running(c)) {
            refuse(op, ERR_CONFLICT, "is already running");
            return true;
        }
        if (c->rt->shutdown.begun) {
            refuse(op, ERR_UNAVAILABLE, "cannot start: the host is shutting down");
            return true;
        }
        if (container_check_volumes(c, &op->errmsg) < 0) {
            end_op(op, ERR_UNAVAILABLE);
            return true;
        }
        attach_before_start(c);
        submit(op);
        return false;
    case OP_STOP:
        if (!container_is_running(c)) {
            end_op(op, 0);
            return true;
        }
        if (container_is_paused(c) || op->to_restart != c->state.restart_due)
            submit(op);
        else
            begin_stop(op);
        return false;
    case OP_PAUSE:
        if (!container_is_running(c) || container_is_paused(c)) {
            refuse(op, ERR_CONFLICT,
                   container_is_running(c) ? "is already paused" : "is not running");
            return true;
        }
        c->info.is_pause_brief = op->is_brief;
        submit(op);
        return false;
    case OP_UNPAUSE:
        if (!container_is_paused(c)) {
            refuse(op, ERR_CONFLICT, "is not paused");
            return true;
        }
        submit(op);
        return false;
    case OP_REMOVE:
        if (container_is_running(c) && op->how < REMOVE_FORCE) {
            refuse(op, ERR_CONFLICT,
                   "cannot be removed: container is running: stop the container before removing "
                   "or force remove");
            return true;
        }
        if (container_is_running(c))
            begin_stop(op);
        else
            submit(op);
        return false;
    case OP_STEPS:
        return begin_steps(op);
    }
    UNREACHABLE("all kinds are above");
}

/* Runs the next operation: called whenever an operation or a collection has finished. */
void container_pump(struct container *c)
{
    if (!container_is_paused_briefly(c))
        stream_begin_waiting(c);
    for (;;) {
        struct list *head = list_first(&c->ops);
        struct op *op;

        if (head == NULL && !container_is_running(c))
            container_wake_waiters(c); /* none of the operations has started it */
        if (head == NULL && c->info.state == CONTAINER_EXITED)
            runtime_logs_poke(c); /* for followers that came during those operations */
        if (head == NULL || c->on_thread || c->collecting || atomic_load(&c->rt->closing))
            return;
        op = CONTAINER_OF(head, struct op, link);
        if (c->view != NULL && !container_is_running(c) &&
            (op->kind == OP_START || op->kind == OP_REMOVE))
            return;    /* view_unref() calls again */
        if (c->busy) { /* a stop or removal that waited for the exit */
            if (container_is_running(c))
                return;
            if (c->stop_timer.is_open)
                (void)uv_timer_stop(&c->stop_timer.handle); /* cannot fail */
            if (op->kind == OP_REMOVE) {
                submit(op);
                return;
            }
            CHECK(op->kind == OP_STOP);
            end_op(op, 0);
            continue;
        }
        c->busy = true;
        if (!begin_op(op))
            return;
    }
}

void container_abort_ops(struct container *c)
{
    struct list *link;

    while ((link = list_first(&c->ops)) != NULL) {
        struct op *op = CONTAINER_OF(link, struct op, link);
        const char *id = c->record.spec.id;

        c->busy = true;
        end_op(op,
               atomic_load(&c->rt->closing)
                   ? errmsg_set(&op->errmsg, ERR_CLOSED, "container %s: the runtime is closing", id)
                   : errmsg_set(&op->errmsg, ERR_NOT_FOUND, "No such container: %s", id));
    }
}

void container_enqueue(struct container *c, struct op *op)
{
    op->container = c;
    list_init(&op->link);
    list_push_back(&c->ops, &op->link);
    if (!c->busy)
        container_pump(c);
}
