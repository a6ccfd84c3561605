/* node/worker/host/priority.c - Raises the scheduling priority of a manager's process. */
#include "node/worker/host/priority.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#define MANAGER_NICE (-10) /* nine times the share of an ordinary process */

/* Outside of control groups the kernel first divides the time among sessions: sched(7). A session
 * that this process does not lead is somebody's terminal. */
static void set_session_nice(int nice)
{
    int fd = getsid(0) == getpid() ? open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC) : -1;

    if (fd < 0)
        return;
    (void)dprintf(fd, "%d", nice);
    (void)close(fd);
}

/* A value or a policy that the administrator has chosen stays. */
static void change_nice(int from, int to)
{
    const struct sched_param none = { 0 };

    if (getpriority(PRIO_PROCESS, 0) != from ||
        (sched_getscheduler(0) & ~SCHED_RESET_ON_FORK) != SCHED_OTHER)
        return;
    if (sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &none) == 0 &&
        setpriority(PRIO_PROCESS, 0, to) == 0)
        set_session_nice(to);
}

void priority_raise(void)
{
    change_nice(0, MANAGER_NICE);
}

void priority_restore(void)
{
    change_nice(MANAGER_NICE, 0);
}
