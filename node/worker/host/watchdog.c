/* node/worker/host/watchdog.c - Tells systemd's watchdog that the event loop still runs. */
#include "node/worker/host/watchdog.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/text/parse.h"
#include "node/worker/host/sd_notify.h"

#define MESSAGES_PER_LIMIT 4

static void feed(uv_timer_t *timer)
{
    const struct watchdog *w = timer->data;
    char extend[64];

    (void)snprintf(extend, sizeof(extend), "EXTEND_TIMEOUT_USEC=%" PRIu64, w->limit_us);
    sd_notify_state(w->is_ready ? "WATCHDOG=1" : extend);
}

/* 0: none, or it is meant for a parent. */
static uint64_t limit_of_process(void)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment */
    const char *limit = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
    uint64_t self = (uint64_t)getpid(), value;

    if (pid != NULL && !parse_uint(pid, self, self, &value))
        return 0;
    return limit != NULL && parse_uint(limit, 1, UINT64_MAX, &value) ? value : 0;
}

void watchdog_open(struct watchdog *w, uv_loop_t *loop)
{
    *w = (struct watchdog){ .timer.data = w, .limit_us = limit_of_process() };
    CHECK(uv_timer_init(loop, &w->timer) == 0); /* cannot fail */
    uv_unref((uv_handle_t *)&w->timer);
    if (w->limit_us > 0)
        CHECK(uv_timer_start(&w->timer, feed, 0, w->limit_us / 1000 / MESSAGES_PER_LIMIT + 1) == 0);
}

void watchdog_ready(struct watchdog *w)
{
    w->is_ready = true;
}

void watchdog_close(struct watchdog *w)
{
    uv_close((uv_handle_t *)&w->timer, NULL);
}
