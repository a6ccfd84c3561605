/* node/worker/host/log_output.c - Writes the daemon's log to standard error without waiting for its
 * reader. */
#include "node/worker/host/log_output.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIPE_BYTES (1 * MIB) /* for bursts; systemd gives its socket 8 MiB */
#define FLUSH_MS   1000

static bool is_socket;
static atomic_bool is_mid_line; /* a terminal took only a part of the last one */
static atomic_uint_fast64_t dropped;
static thread_local uint64_t reporting; /* the number in the line that is being written */

/* O_NONBLOCK would also affect the shell or program that shares the open file, so it is opened anew. */
static void reopen_without_blocking(void)
{
    int fd = open("/proc/self/fd/2", O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

    if (fd < 0)
        return; /* a pipe without a reader, which never blocks */
    IGNORE(dup2(fd, STDERR_FILENO));
    (void)close(fd); /* nothing was written */
}

void log_output_open(void)
{
    struct stat st;

    if (fstat(STDERR_FILENO, &st) < 0)
        return;
    is_socket = S_ISSOCK(st.st_mode);
    if (S_ISFIFO(st.st_mode))
        (void)fcntl(STDERR_FILENO, F_SETPIPE_SZ, (int)PIPE_BYTES); /* else it keeps its size */
    if (S_ISFIFO(st.st_mode) || isatty(STDERR_FILENO))
        reopen_without_blocking();
}

static bool put(struct slice bytes)
{
    ssize_t n = is_socket ? send(STDERR_FILENO, bytes.ptr, bytes.len, MSG_DONTWAIT | MSG_NOSIGNAL)
                          : write(STDERR_FILENO, bytes.ptr, bytes.len);

    if (n > 0)
        atomic_store(&is_mid_line, (size_t)n < bytes.len);
    return n == (ssize_t)bytes.len;
}

static void report_dropped(void)
{
    reporting = atomic_exchange(&dropped, 0);
    if (reporting > 0)
        log_error("daemon",
                  "dropped %" PRIu64 " lines of this log: they could not be written in time",
                  reporting);
    reporting = 0;
}

void log_output_flush(void)
{
    struct pollfd out = { .fd = STDERR_FILENO, .events = POLLOUT };

    if (atomic_load(&dropped) > 0 && poll(&out, 1, FLUSH_MS) > 0)
        report_dropped();
}

void log_output_write(UNUSED void *arg, UNUSED enum log_level level, struct slice line)
{
    int saved = errno;

    if ((atomic_load(&is_mid_line) && !put(slice_of_str("\n"))) || !put(line)) {
        atomic_fetch_add(&dropped, MAX(reporting, 1));
    } else if (reporting == 0) {
        report_dropped();
    }
    errno = saved;
}
