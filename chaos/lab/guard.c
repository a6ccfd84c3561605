/* chaos/lab/guard.c - Begin, wait, end. */
#include "chaos/lab/guard.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/sys/clock.h"

static const struct fault_work *const works[FAULT_KIND_COUNT] = {
    [FAULT_KILL] = &work_kill,
    [FAULT_STOP] = &work_stop,
    [FAULT_PAUSE] = &work_pause,
    [FAULT_FREEZE] = &work_freeze,
    [FAULT_POWER] = &work_power,
    [FAULT_CUT] = &work_cut,
    [FAULT_LINK] = &work_link,
    [FAULT_RESTART_GATEWAY] = &work_gateway,
    [FAULT_NEW_ADDRESS] = &work_gateway,
    [FAULT_RENUMBER] = &work_renumber,
    [FAULT_KILL_TASK] = &work_kill_task,
    [FAULT_DISK_FULL] = &work_disk_full,
    [FAULT_DISK_SLOW] = &work_preload,
    [FAULT_DISK_ERROR] = &work_preload,
    [FAULT_OLD_DISK] = &work_old_disk,
    [FAULT_DAMAGE] = &work_damage,
    [FAULT_CLOCK] = &work_preload,
    [FAULT_CPU] = &work_cpu,
    [FAULT_MEMORY] = &work_memory,
    [FAULT_DRAIN] = &work_remote,
    [FAULT_DEMOTE] = &work_remote,
    [FAULT_UPDATE] = &work_remote,
    [FAULT_SCALE] = &work_remote,
    [FAULT_DISK_HANG] = &work_preload,
    [FAULT_DISK_PAUSE] = &work_disk_pause,
    [FAULT_DISK_READ_ONLY] = &work_read_only,
    [FAULT_KILL_MIRROR] = &work_kill_mirror,
    [FAULT_ROT] = &work_rot,
    [FAULT_BAD_SECTORS] = &work_preload,
    [FAULT_FSCK] = &work_fsck,
    [FAULT_REMOVE] = &work_wipe,
    [FAULT_REPLACE] = &work_wipe,
};

static volatile sig_atomic_t asked_to_end;

static void on_signal(UNUSED int number)
{
    asked_to_end = 1;
}

bool guard_poll(struct guard *g, struct pollfd *fds, size_t count, mono_ns at_most)
{
    mono_ns now = clock_mono(), end = MIN(mono_after(now, at_most), g->until), wait;
    struct timespec t;

    fds[0] = (struct pollfd){ .fd = g->lab }; /* POLLHUP is always reported */
    wait = end > now ? end - now : 0;
    t.tv_sec = (time_t)(wait / NS_PER_S);
    t.tv_nsec = (long)(wait % NS_PER_S);
    if (asked_to_end != 0 || now >= g->until)
        return false;
    if (ppoll(fds, count, &t, NULL) > 0 && fds[0].revents != 0)
        return false;
    return asked_to_end == 0 && clock_mono() < g->until;
}

bool guard_wait(struct guard *g, mono_ns at_most)
{
    struct pollfd lab;

    return guard_poll(g, &lab, 1, at_most);
}

static void report(const struct guard *g, int events, enum event_kind kind, const char *text)
{
    struct event e = { .kind = kind, .order = g->order->id, .node = g->order->node };

    e.at = clock_mono();
    (void)snprintf(e.text, sizeof(e.text), "%s", text);
    IGNORE(send(events, &e, sizeof(e),
                MSG_NOSIGNAL)); /* the lab may be gone; the fault ends all the same */
}

static void end(struct guard *g, int events, const struct fault_work *work)
{
    g->why.text[0] = '\0';
    g->until = MIN(g->until, clock_mono()); /* it may end early */
    if (work->end != NULL && work->end(g) < 0)
        report(g, events, EVENT_FAILED, g->why.text);
    report(g, events, EVENT_ENDED, "");
}

void guard_run(struct guard *g, int events, bool only_end)
{
    const struct fault_work *work = works[g->order->kind];
    struct sigaction ending = { .sa_handler = on_signal };

    (void)sigaction(SIGTERM, &ending, NULL); /* without SA_RESTART: waiting ends */
    g->until = mono_after(clock_mono(), g->order->length);
    if (!only_end) {
        if (work->begin(g) < 0) {
            report(g, events, EVENT_FAILED, g->why.text);
        } else {
            report(g, events, EVENT_BEGAN, "");
            if (work->hold != NULL)
                work->hold(g);
            while (guard_wait(g, NS_PER_S))
                ;
        }
    }
    end(g, events, work);
    _exit(0);
}
