/* node/worker/agent/agent_driver_stop.c - Stops a task's container without losing connections that wait
 * for it.
 *
 * A task gets its stop signal when it has accepted the connections that were sent to it before it
 * left the routing. A server that stops gracefully closes its listening socket, and the kernel then
 * resets those that still wait there. */
#include "node/shared/object/task_order.h"
#include "node/worker/agent/agent_driver_impl.h"

#define ACCEPT_WAIT_NS (1 * NS_PER_S) /* it may hang, or have clients that know its address */
#define ACCEPT_POLL_NS (20 * NS_PER_MS)

/* UINT64_MAX: that of the container's spec. */
static uint64_t grace_of(const struct driver_operation *op)
{
    if (op->task.stop_grace == NULL || op->container != MAIN_CONTAINER)
        return UINT64_MAX;
    return (uint64_t)*op->task.stop_grace;
}

/* 0: that of the container's spec. */
static int signal_of(const struct driver_operation *op)
{
    const struct order_parts order = task_order_of(&op->task);

    return order.container == op->container ? order.signal : 0;
}

/* Returns when it is due again. */
static mono_ns advance(struct driver_operation *op, mono_ns now)
{
    struct runtime *rt = op->driver->cfg.runtime;

    if (now < op->check_at)
        return op->check_at;
    if (now < op->signal_by && op->task.attachments.count > 0 &&
        runtime_container_has_backlog(rt, op->container_id.text)) {
        op->check_at = mono_after(now, ACCEPT_POLL_NS);
        return op->check_at;
    }
    op->signal_by = 0;
    runtime_container_stop(rt, op->container_id.text, signal_of(op), grace_of(op), operation_done,
                           op);
    return MONO_NEVER;
}

void stop_begin(struct driver_operation *op, mono_ns now)
{
    op->signal_by = mono_after(now, ACCEPT_WAIT_NS);
}

mono_ns stop_pass(struct agent_driver *d, mono_ns now)
{
    mono_ns next = MONO_NEVER;

    LIST_EACH_SAFE (link, &d->operations) {
        struct driver_operation *op = CONTAINER_OF(link, struct driver_operation, link);
        mono_ns at = op->signal_by == 0 ? MONO_NEVER : advance(op, now);

        next = MIN(next, at);
    }
    return next;
}
