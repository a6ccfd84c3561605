/* Sends signals to a container's first process. The kernel drops those for which a process 1 has no
 * handler, and a start is reported before the program has set any. So early signals are held back. */
#include <errno.h>
#include <signal.h>

#include "base/attr.h"
#include "base/sys/clock.h"
#include "base/sys/process.h"
#include "runtime/container/container.h"

#define HOLD_NS    (100 * NS_PER_MS)
#define SIGNAL_MAX 64 /* the bits of held_signals */

void container_hold_signals(struct container *c)
{
    c->held_signals = 0;
    c->signals_due_at = clock_mono() + HOLD_NS;
}

uint64_t container_signal_delay(const struct container *c)
{
    mono_ns now = clock_mono();

    return c->signals_due_at > now ? c->signals_due_at - now : 0;
}

void container_send_held_signals(struct container *c)
{
    for (int signal = 1; c->held_signals != 0; signal++, c->held_signals >>= 1)
        if ((c->held_signals & 1) != 0 && container_is_running(c) && c->init_fd >= 0)
            IGNORE(process_signal(c->init_fd, signal)); /* -ESRCH: it just ended */
}

static void on_due(uv_timer_t *timer)
{
    container_send_held_signals(timer->data);
}

static bool needs_handler(int signal)
{
    return signal > 0 && signal <= SIGNAL_MAX && signal != SIGKILL && signal != SIGSTOP &&
           signal != SIGCONT;
}

int container_signal(struct container *c, int signal)
{
    uint64_t delay = container_signal_delay(c);

    if (c->init_fd < 0)
        return -ESRCH;
    if (delay == 0 || !needs_handler(signal)) {
        container_send_held_signals(c); /* they came first */
        return process_signal(c->init_fd, signal);
    }
    c->held_signals |= UINT64_C(1) << (signal - 1);
    return container_start_timer(c, &c->signal_timer, on_due, delay);
}
