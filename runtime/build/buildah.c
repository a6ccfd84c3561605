#include "runtime/build/buildah.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "runtime/limits.h"

#define MINOR_MIN      27 /* for --build-context */
#define CANCEL_POLL_MS 100
#define TAIL_BYTES     (16 * KIB) /* of its output: errors quote the whole instruction */
#define CAUSE_BYTES    240        /* kept of each end of a long error */

struct tail {
    char text[2 * TAIL_BYTES + 1];
    size_t len;
};

static bool is_cancelled(const struct buildah *b)
{
    return b->cancel != NULL && atomic_load(b->cancel);
}

static bool is_ready(int fd, short events)
{
    return poll(&(struct pollfd){ .fd = fd, .events = events }, 1, CANCEL_POLL_MS) > 0;
}

void buildah_print(const struct buildah *b, struct slice text)
{
    while (b->output_fd >= 0 && text.len > 0 && !is_cancelled(b)) {
        ssize_t n = send(b->output_fd, text.ptr, text.len, MSG_DONTWAIT | MSG_NOSIGNAL);

        if (n > 0)
            text = slice_of(text.ptr + n, text.len - (size_t)n);
        else if (errno == EAGAIN)
            (void)is_ready(b->output_fd, POLLOUT);
        else
            return;
    }
}

/* It prints "buildah version 1.28.2 (..)". Anything else is taken to be new enough. */
static unsigned minor_of(const char *text)
{
    const char *version = strstr(text, "buildah version 1.");

    return version == NULL ? UINT_MAX
                           : (unsigned)leading_uint(version + strlen("buildah version 1."));
}

int buildah_check_installed(unsigned *out_minor, struct errmsg *f)
{
    struct buf said;
    int status, rc;

    buf_init(&said, 4 * KIB);
    rc = process_run((const char *[]){ "buildah", "--version", NULL }, NULL, -1, COMMAND_TIMEOUT_MS,
                     &said, &status);
    *out_minor = minor_of(buf_append_byte(&said, 0) < 0 ? "" : (const char *)said.ptr);
    buf_deinit(&said);
    if (rc == -ENOENT)
        return errmsg_set(
            f, ERR_UNSUPPORTED,
            "building images needs buildah on this host; install it with `apt install buildah`");
    if (rc == 0 && *out_minor < MINOR_MIN)
        return errmsg_set(f, ERR_UNSUPPORTED,
                          "building images needs buildah 1.%d or later, and this host has 1.%u; "
                          "install a newer one, or build on another node",
                          MINOR_MIN, *out_minor);
    return rc < 0 ? errmsg_system(f, rc, "buildah") : 0;
}

/* With NO_PROXY, a proxy among the build arguments is one for RUN only. */
static int describe(const struct buildah *b, const char *const *args, struct confinement *c)
{
    struct path run = path_of("%s/run", b->work.text);
    const char *const prefix[] = { "buildah",
                                   "--root",
                                   b->storage.text,
                                   "--runroot",
                                   run.text,
                                   "--storage-driver=overlay",
                                   "--cgroup-manager=cgroupfs" };
    int rc = b->extras == NULL ? 0 : fields_copy(&confinement_type, b->extras, c);

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(prefix); i++)
        rc = str_list_append(&c->argv, prefix[i]);
    for (; rc == 0 && *args != NULL; args++)
        rc = str_list_append(&c->argv, *args);
    if (rc == 0)
        rc = str_map_set(&c->variables, "TMPDIR", b->work.text);
    if (rc == 0)
        rc = str_map_set(&c->variables, "NO_PROXY", "*");
    if (rc == 0)
        rc = str_list_append(&c->writable, b->work.text);
    return rc < 0 ? rc : str_list_append(&c->writable, b->storage.text);
}

static int spawn(const struct buildah *b, const char *const *args, int out_fd, int err_fd,
                 pid_t *out)
{
    struct confinement c = { 0 };
    int rc = dir_make(b->storage.text, 0700);

    if (rc == 0)
        rc = describe(b, args, &c);
    if (rc == 0)
        rc = confine_spawn(&c, out_fd, err_fd, out);
    fields_deinit(&confinement_type, &c);
    return rc;
}

/* Returns the pipe that has its output. */
static int start(const struct buildah *b, const char *const *args, const char *result, pid_t *out)
{
    int fds[2], out_fd, rc;

    if (pipe2(fds, O_CLOEXEC) < 0)
        return err_errno();
    out_fd = result == NULL ? fcntl(fds[1], F_DUPFD_CLOEXEC, 0)
                            : open(path_of("%s/%s", b->work.text, result).text,
                                   O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    rc = out_fd < 0 ? err_errno() : spawn(b, args, out_fd, fds[1], out);
    fd_close(out_fd);
    close(fds[1]);
    if (rc == 0)
        return fds[0];
    close(fds[0]);
    return rc;
}

/* Until all its processes have exited. */
static void forward_output(const struct buildah *b, pid_t pid, int fd, struct tail *tail)
{
    for (;;) {
        ssize_t n;

        if (is_cancelled(b))
            (void)kill(pid, SIGKILL); /* it is not reaped yet */
        if (!is_ready(fd, POLLIN))
            continue;
        if (tail->len > TAIL_BYTES) {
            memmove(tail->text, tail->text + tail->len - TAIL_BYTES, TAIL_BYTES);
            tail->len = TAIL_BYTES;
        }
        n = read(fd, tail->text + tail->len, TAIL_BYTES);
        if (n <= 0)
            return;
        buildah_print(b, slice_of(tail->text + tail->len, (size_t)n));
        tail->len += (size_t)n;
    }
}

/* Its last line: "Error: building at STEP "RUN make": while running runtime: exit status 2". */
static int explain(struct tail *tail, struct errmsg *f)
{
    char *line, *found;
    size_t len;

    while (tail->len > 0 && tail->text[tail->len - 1] == '\n')
        tail->len--;
    tail->text[tail->len] = '\0';
    line = memrchr(tail->text, '\n', tail->len);
    line = line == NULL ? tail->text : line + 1;
    found = strstr(line, " &imagebuilder.Step{"); /* a dump of its own data */
    if (found != NULL)
        *found = '\0';
    found = strstr(line, "Error: ");
    if (found == NULL)
        return errmsg_set(f, ERR_INVALID, "buildah failed; its last output: %.500s", line);
    line = found + strlen("Error: ");
    len = strlen(line);
    if (len / 2 <= CAUSE_BYTES)
        return errmsg_set(f, ERR_INVALID, "%s", line);
    return errmsg_set(f, ERR_INVALID, "%.*s ... %s", CAUSE_BYTES, line, line + len - CAUSE_BYTES);
}

int buildah_run(const struct buildah *b, const char *const *args, const char *result,
                struct errmsg *f)
{
    struct tail tail = { .len = 0 };
    pid_t pid = 0;
    int status, rc, fd = start(b, args, result, &pid);

    if (fd < 0)
        return errmsg_system(f, fd, "cannot start buildah");
    forward_output(b, pid, fd, &tail);
    close(fd);
    rc = process_wait(pid, COMMAND_TIMEOUT_MS, &status);
    if (is_cancelled(b))
        return errmsg_set(f, ERR_CLOSED, "the build was cancelled");
    if (rc < 0)
        return errmsg_system(f, rc, "buildah");
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? 0 : explain(&tail, f);
}

int buildah_read(const struct buildah *b, const char *name, struct buf *out, struct errmsg *f)
{
    struct path path = path_of("%s/%s", b->work.text, name);
    int rc = file_read(AT_FDCWD, path.text, out);

    return rc < 0 ? errmsg_system(f, rc, "%s", path.text) : 0;
}

int buildah_write(const struct buildah *b, const char *name, struct slice bytes, struct errmsg *f)
{
    struct path path = path_of("%s/%s", b->work.text, name);
    int rc = file_write(path.text, bytes, 0600);

    return rc < 0 ? errmsg_system(f, rc, "%s", path.text) : 0;
}
