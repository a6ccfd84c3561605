/* node/worker/host/watchdog.h - Tells systemd that the event loop turns: WatchdogSec= in systemd.service(5). */
#ifndef NODE_WORKER_HOST_WATCHDOG_H
#define NODE_WORKER_HOST_WATCHDOG_H

#include <uv.h>

struct watchdog {
    uv_timer_t timer;
    uint64_t limit_us;
    bool is_ready;
};

/* Sends nothing unless systemd asks this process for it. Does not keep the loop alive. */
void watchdog_open(struct watchdog *w, uv_loop_t *loop);

/* Until this call it extends the time limit of the start instead, which is the one in force. */
void watchdog_ready(struct watchdog *w);

/* Before the loop is left to a child process. `w` must outlive the loop. */
void watchdog_close(struct watchdog *w);

#endif /* NODE_WORKER_HOST_WATCHDOG_H */
