/* Before the host shuts down: stops all containers, in parallel within each round. A start that is on
 * its thread already is followed by its stop; later ones are refused (begin_op). */
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "runtime/container/container.h"

static void stop_round(struct runtime *rt);

static void after_round(struct later *l)
{
    struct runtime *rt = CONTAINER_OF(l, struct runtime, shutdown.later);

    if (rt->shutdown.round++ < rt->shutdown.last_round && !rt->closing)
        stop_round(rt);
    else
        rt->shutdown.done(rt->shutdown.owner, 0, "");
}

static void drop(struct runtime *rt)
{
    CHECK(rt->shutdown.waiting > 0);
    if (--rt->shutdown.waiting > 0)
        return;
    rt->shutdown.later.run = after_round;
    runtime_later(rt, &rt->shutdown.later);
}

static void on_stopped(void *owner, int err, const char *message)
{
    if (err < 0 && err != ERR_NOT_FOUND && err != ERR_CLOSED)
        log_error("runtime", "%s", message);
    drop(owner);
}

static void stop_round(struct runtime *rt)
{
    rt->shutdown.waiting = 1; /* this function */
    LIST_EACH_SAFE (it, &rt->containers) {
        const struct container *c = CONTAINER_OF(it, struct container, link);

        rt->shutdown.last_round = MAX(rt->shutdown.last_round, c->record.spec.stop_round);
        if (c->record.spec.stop_round != rt->shutdown.round)
            continue;
        rt->shutdown.waiting++;
        runtime_container_stop(rt, c->record.spec.id, 0, UINT64_MAX, on_stopped, rt);
    }
    drop(rt);
}

void runtime_shut_down(struct runtime *rt, runtime_done done, void *owner)
{
    CHECK(!rt->shutdown.begun);
    rt->shutdown.begun = true;
    rt->shutdown.done = done;
    rt->shutdown.owner = owner;
    stop_round(rt);
}
