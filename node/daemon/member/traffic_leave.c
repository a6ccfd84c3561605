/* node/daemon/member/traffic_leave.c - Forks the process that carries the network traffic of this node's
 * containers while no daemon runs. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#include "base/err.h"
#include "node/daemon/member/member.h"
#include "overlaynet/services.h"

/* A reader of the daemon's output must get EOF. */
static void close_output(void)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    for (int fd = 0; fd <= STDERR_FILENO && null >= 0; fd++)
        IGNORE(dup2(null, fd)); /* then it is as it was */
    if (null > STDERR_FILENO)
        (void)close(null);
}

int traffic_leave(struct overlay_services *traffic, const char *state_dir, int state_lock)
{
    char title[256];
    pid_t pid;

    overlay_services_pause(traffic);
    pid = fork();
    if (pid != 0)
        return pid < 0 ? err_errno() : 0;
    (void)close(state_lock); /* the next daemon takes it */
    (void)setsid();          /* a terminal's signals are not for this process */
    close_output();
    (void)snprintf(title, sizeof(title), "traffic %s", state_dir);
    (void)uv_set_process_title(title); /* shown as: shoal traffic DIRECTORY */
    overlay_services_linger(traffic);
}
