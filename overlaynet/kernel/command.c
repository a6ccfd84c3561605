/* The input is a file in memory and not a pipe: a program may exit before it has read everything. */
#include "overlaynet/kernel/command.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fcntl.h>

#include "base/err.h"

extern char **environ;

static int spawn(char *const argv[], int in, int out, pid_t *pid)
{
    posix_spawn_file_actions_t actions;
    int rc;

    rc = posix_spawn_file_actions_init(&actions);
    if (rc != 0)
        return -rc;
    rc = posix_spawn_file_actions_adddup2(&actions, in, 0);
    if (rc == 0)
        rc = posix_spawn_file_actions_adddup2(&actions, out, 1);
    if (rc == 0)
        rc = posix_spawn_file_actions_adddup2(&actions, out, 2);
    if (rc == 0)
        rc = posix_spawnp(pid, argv[0], &actions, NULL, argv, environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    return -rc;
}

static int open_input(const char *text)
{
    size_t len = text == NULL ? 0 : strlen(text);
    int fd = memfd_create("input", MFD_CLOEXEC);

    if (fd >= 0 && (write(fd, text, len) != (ssize_t)len || lseek(fd, 0, SEEK_SET) < 0)) {
        (void)close(fd);
        return -ENOSPC;
    }
    return fd < 0 ? -errno : fd;
}

/* Reads until the program closes its side. */
static int read_output(int fd, struct buf *output)
{
    for (;;) {
        struct pollfd p = { .fd = fd, .events = POLLIN };
        int ready = poll(&p, 1, COMMAND_TIMEOUT_MS);
        char text[4096];
        ssize_t n;

        if (ready < 0 && errno == EINTR)
            continue;
        if (ready <= 0)
            return ERR_TIMEOUT;
        n = read(fd, text, sizeof(text));
        if (n <= 0)
            return 0;
        IGNORE(buf_append(output, text, (size_t)n)); /* the rest is dropped */
    }
}

static void keep_first_line(const struct buf *output, size_t from, struct fault *why)
{
    const char *text = (const char *)output->ptr + from;
    size_t len = output->len - from;
    const char *end = len == 0 ? NULL : memchr(text, '\n', len);

    if (end != NULL)
        len = (size_t)(end - text);
    (void)fault_set(why, 0, "%.*s", (int)len, len == 0 ? "" : text);
}

int command_run(char *const argv[], const char *input, struct buf *output, struct fault *why)
{
    int in, out[2] = { -1, -1 }, status = 0, rc;
    size_t from = output->len;
    pid_t pid = 0;

    in = open_input(input);
    if (in < 0)
        return fault_system(why, in, "input of %s", argv[0]);
    rc = pipe2(out, O_CLOEXEC) < 0 ? -errno : spawn(argv, in, out[1], &pid);
    (void)close(in);
    if (out[1] >= 0)
        (void)close(out[1]);
    if (rc < 0) {
        (void)fault_system(why, rc, "cannot start %s", argv[0]);
        goto out;
    }
    rc = read_output(out[0], output);
    if (rc < 0) {
        (void)kill(pid, SIGKILL);
        (void)fault_set(why, rc, "%s did not finish within %d s", argv[0],
                        COMMAND_TIMEOUT_MS / 1000);
    }
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    if (rc == 0 && (!WIFEXITED(status) || WEXITSTATUS(status) != 0)) {
        keep_first_line(output, from, why);
        rc = ERR_INVALID;
    }
out:
    if (out[0] >= 0)
        (void)close(out[0]);
    return rc;
}
