/* The process of a container, and its exit.
 *
 * conmon outlives the process and stores its exit status; when conmon exits, its descriptor becomes
 * readable. Then the exit is collected, on a thread but outside the queue: it waits only for an
 * operation that is on a thread. It reads the status, cleans up, and wakes those who wait. */
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/sys/process.h"
#include "runtime/container/container.h"

#define EXITING_MS 200 /* the OCI runtime sees the end of a process before its threads have ended */

/* --- Threads: they change `next`, which becomes `state` when they are done */

void container_lend_state(struct container *c)
{
    CHECK(!c->on_thread);
    c->on_thread = true;
    if (fields_copy(&container_state_record_type, &c->state, &c->next) < 0) {
        c->next = c->state; /* without its texts, which are not worth an error */
        c->next.error = c->next.boot_id = NULL;
    }
}

void container_take_state(struct container *c)
{
    CHECK(c->on_thread);
    c->on_thread = false;
    fields_deinit(&container_state_record_type, &c->state);
    c->state = c->next;
    c->next = (struct container_state_record){ 0 };
    container_refresh(c);
}

/* --- Its process */

static void close_fd(int *fd)
{
    fd_close(*fd);
    *fd = -1;
}

static void stop_monitoring(struct container *c)
{
    if (c->monitoring) {
        c->monitoring = false;
        (void)uv_poll_stop(&c->monitor); /* cannot fail */
        uv_close((uv_handle_t *)&c->monitor, container_handle_closed);
    }
}

void container_forget_process(struct container *c)
{
    stop_monitoring(c);
    close_fd(&c->conmon_fd);
    close_fd(&c->init_fd);
}

bool container_has_exited(const struct container *c)
{
    return c->init_fd < 0 || process_wait_fd(c->init_fd, EXITING_MS) == 0;
}

/* --- Callers that wait for its exit */

static void run_waiter(struct later *l)
{
    struct waiter *w = CONTAINER_OF(l, struct waiter, later);

    w->done(w->owner, 0, "");
    free(w);
}

void container_wake_waiters(struct container *c)
{
    struct list *link;

    while ((link = list_pop_front(&c->waiters)) != NULL) {
        struct waiter *w = CONTAINER_OF(link, struct waiter, link);

        w->later.run = run_waiter;
        runtime_later(c->rt, &w->later);
    }
}

/* --- The exit of its process */

static void on_collected(struct work *w)
{
    struct container *c = CONTAINER_OF(w, struct container, collect_work);

    c->collecting = false;
    container_take_state(c);
    health_stop(c);
    hooks_cancel(c);
    container_emit(c, CONTAINER_EVENT_EXITED);
    runtime_logs_poke(c);
    container_wake_waiters(c);
    if (c->found_ended) {
        c->found_ended = false;
        runtime_ready_if_settled(c->rt);
    }
    container_pump(c);
}

static void run_collect(struct work *w)
{
    launch_collect(CONTAINER_OF(w, struct container, collect_work));
}

void container_collect(struct container *c)
{
    if (c->collecting)
        return;
    stop_monitoring(c);
    if (c->on_thread) { /* the operation first */
        c->end_seen = true;
        return;
    }
    c->end_seen = false;
    container_lend_state(c);
    c->next.was_shut_down = c->rt->shutdown.begun && !c->found_ended;
    container_forget_process(c);
    c->collecting = true;
    c->collect_work.run = run_collect;
    c->collect_work.done = on_collected;
    work_submit(c->rt->pools, container_pool(c), &c->collect_work);
}

static void on_monitor(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct container *c = CONTAINER_OF(poll, struct container, monitor);

    if (atomic_load(&c->rt->closing))
        stop_monitoring(c); /* the next daemon collects it */
    else
        container_collect(c);
}

/* Watches conmon. If conmon has exited already, the container has too or is about to be killed. */
void container_adopt_running(struct container *c)
{
    c->conmon_fd = process_open((pid_t)c->state.conmon_pid, c->state.conmon_ticks);
    c->init_fd = process_open((pid_t)c->state.pid, c->state.pid_ticks);
    if (c->conmon_fd >= 0 && uv_poll_init(c->rt->loop, &c->monitor, c->conmon_fd) == 0) {
        c->monitor.data = c;
        c->monitoring = true;
        c->open_handles++;
        c->rt->open_handles++;
        if (uv_poll_start(&c->monitor, UV_READABLE, on_monitor) == 0)
            return;
    }
    container_collect(c);
}
