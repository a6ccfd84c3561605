/* base/sys/system.h with the calls of POSIX. A descriptor gets FD_CLOEXEC in a second step, so only the
 * thread that opens it may start programs. */
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/process.h"
#include "base/sys/socket.h"
#include "base/sys/system.h"

#define CHILD_POLL_MS  2
#define PARENT_POLL_MS 50
#define CLOSED_FDS_MAX 4096 /* a command opens far fewer, and its limit may be a billion */

static int keep_from_children(int fd)
{
    if (fd < 0)
        return err_errno();
    (void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* it is open */
    return fd;
}

static int keep_both_from_children(const int fds[2])
{
    (void)keep_from_children(fds[0]);
    (void)keep_from_children(fds[1]);
    return 0;
}

int system_pipe(int fds[2])
{
    return pipe(fds) < 0 ? err_errno() : keep_both_from_children(fds);
}

int system_unnamed_file(const char *name)
{
    struct path path = path_of("%.900s/%s.XXXXXX", str_or(getenv("TMPDIR"), "/tmp"), name);
    int fd = mkstemp(path.text);

    if (fd >= 0)
        (void)unlink(path.text); /* at worst a file stays that only its owner reads */
    return keep_from_children(fd);
}

socklen_t system_any_local_address(struct sockaddr *out)
{
    const struct sockaddr_in loopback = { .sin_family = AF_INET,
                                          .sin_addr = { htonl(INADDR_LOOPBACK) } };

    memcpy(out, &loopback, sizeof(loopback));
    return sizeof(loopback);
}

int socket_open(int family, int type)
{
    return keep_from_children(socket(family, type, 0));
}

int socket_pair(int fds[2])
{
    return socketpair(AF_UNIX, SOCK_STREAM, 0, fds) < 0 ? err_errno()
                                                        : keep_both_from_children(fds);
}

wall_ns clock_wall(void)
{
    return clock_wall_exact();
}

int process_wait(pid_t pid, uint64_t timeout_ms, int *out_status)
{
    mono_ns deadline = mono_after(clock_mono(), timeout_ms * NS_PER_MS);
    pid_t ended;

    while ((ended = waitpid(pid, out_status, WNOHANG)) == 0 && clock_mono() < deadline)
        (void)poll(NULL, 0, CHILD_POLL_MS);
    if (ended != 0)
        return ended < 0 ? err_errno() : 0;
    (void)kill(pid, SIGKILL); /* our own child, not yet reaped: the pid is still its */
    IGNORE(process_reap(pid, out_status));
    return -ETIMEDOUT;
}

static volatile sig_atomic_t is_terminated;

static void on_signal(int number)
{
    if (number == SIGTERM)
        is_terminated = 1;
}

/* Returns in a further child. This process stays between the two, watches both, and passes on SIGTERM
 * and the exit code. */
int process_end_with_parent(void)
{
    pid_t parent = getppid(), child = fork();
    int status = 0;

    if (child <= 0)
        return child < 0 ? err_errno() : 0;
    (void)signal(SIGTERM, on_signal);
    (void)signal(SIGCHLD, on_signal); /* ends the pause */
    process_close_from(0);
    while (waitpid(child, &status, WNOHANG) == 0) {
        if (is_terminated || getppid() != parent)
            (void)kill(child, SIGTERM);
        (void)poll(NULL, 0, PARENT_POLL_MS);
    }
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

void process_close_from(int fd)
{
    for (; fd < CLOSED_FDS_MAX; fd++)
        (void)close(fd); /* most are not open */
}
