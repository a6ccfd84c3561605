/* base/sys/system.h with the calls of Linux and libuv. */
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/process.h"
#include "base/sys/socket.h"
#include "base/sys/system.h"

int system_pipe(int fds[2])
{
    return pipe2(fds, O_CLOEXEC);
}

int system_unnamed_file(const char *name)
{
    return memfd_create(name, MFD_CLOEXEC);
}

socklen_t system_any_local_address(struct sockaddr *out)
{
    out->sa_family = AF_UNIX;
    return sizeof(sa_family_t); /* "autobind" in unix(7) */
}

int socket_open(int family, int type)
{
    int fd = socket(family, type | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return err_errno();
    return fd;
}

int socket_pair(int fds[2])
{
    return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0 ? err_errno() : 0;
}

wall_ns clock_wall(void)
{
    uv_timeval64_t now;

    CHECK(uv_gettimeofday(&now) == 0); /* fails for a bad pointer only */
    return now.tv_sec * (wall_ns)NS_PER_S + (wall_ns)now.tv_usec * 1000;
}

int socket_pair_polled(uv_loop_t *loop, uv_poll_t *poll, int *near)
{
    int fds[2], rc = socket_pair(fds);

    if (rc < 0)
        return rc;
    rc = uv_poll_init(loop, poll, fds[0]);
    if (rc < 0) {
        (void)close(fds[0]); /* nothing was written */
        (void)close(fds[1]);
        return rc;
    }
    *near = fds[0];
    return fds[1];
}

int process_wait(pid_t pid, uint64_t timeout_ms, int *out_status)
{
    int pidfd = process_open_child(pid);
    int rc, reaped;

    if (pidfd < 0)
        return pidfd;
    rc = process_wait_fd(pidfd, timeout_ms);
    if (rc < 0)
        (void)kill(pid, SIGKILL); /* our own child, not yet reaped: the pid is still its */
    reaped = process_reap(pid, out_status);
    close(pidfd);
    return rc < 0 ? rc : reaped;
}

int process_end_with_parent(void)
{
    return prctl(PR_SET_PDEATHSIG, SIGTERM) < 0 ? err_errno() : 0;
}

void process_close_from(int fd)
{
    (void)syscall(__NR_close_range, fd, ~0U, 0); /* glibc has it only since 2.34 */
}
