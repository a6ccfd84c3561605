/* chaos/lab/container.c - Finds a container's first process by its control group, and runs commands beside it. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sodium.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "chaos/lab/lab_impl.h"

enum { NOT_STARTED = 127 };

struct wanted {
    char below[256]; /* "h2/ID" */
    pid_t found;
};

/* Is it process 1 of its own pid namespace? */
static bool is_first(int pid)
{
    char path[64], line[256];
    bool first = false;
    FILE *f;

    (void)snprintf(path, sizeof(path), "/proc/%d/status", pid);
    f = fopen(path, "re");
    while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
        const char *last = strrchr(line, '\t');

        if (strncmp(line, "NSpid:", 6) == 0)
            first = last != NULL && strcmp(last, "\t1\n") == 0;
    }
    if (f != NULL)
        (void)fclose(f); /* read only */
    return first;
}

static void search(void *ctx, const char *group)
{
    struct wanted *w = ctx;
    char path[1024];
    FILE *f;
    int pid;

    (void)snprintf(path, sizeof(path), "%s/%s/cgroup.procs", group, w->below);
    f = w->found > 0 ? NULL : fopen(path, "re");
    while (f != NULL && w->found == 0 && fscanf(f, "%d", &pid) == 1) /* NOLINT(cert-err34-c) */
        if (is_first(pid))
            w->found = pid;
    if (f != NULL)
        (void)fclose(f); /* read only */
}

pid_t container_process(const struct lab *lab, size_t node, const char *container)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    char hashed[2 * sizeof(hash) + 1];
    struct wanted w = { .found = 0 };

    if (container[0] == '\0')
        return 0;
    /* A control group has an ID of 64 digits in its name, which for a task is the hash of its ID. */
    (void)crypto_hash_sha256(hash, (const uint8_t *)container, strlen(container)); /* always 0 */
    (void)sodium_bin2hex(hashed, sizeof(hashed), hash, sizeof(hash));
    (void)snprintf(w.below, sizeof(w.below), "h%zu/docker-%s", node + 1,
                   strlen(container) == strlen(hashed) ? container : hashed);
    lab_each_group(lab->dir.group, search, &w);
    /* Versions up to 0.13 name the group after the ID itself. */
    (void)snprintf(w.below, sizeof(w.below), "h%zu/%s", node + 1, container);
    if (w.found == 0)
        lab_each_group(lab->dir.group, search, &w);
    return w.found;
}

/* --- A command in a container
 *
 * Not by `shoal exec`: a client must go on while its node's daemon is killed or stands still. */

struct entry { /* prepared before the fork, since the lab has threads */
    int process, root, output, errors;
    int namespaces;
    uid_t user;
    gid_t group;
    char **env;
    char *argv[ARGUMENTS_MAX + 1];
    unsigned timeout_ms;
    struct rlimit file_size; /* its output is a file in the lab's memory */
};

/* The image's programs get the container's user, and none of root's capabilities. */
[[noreturn]] static void be_program(const struct entry *e)
{
    (void)setsid();
    (void)signal(SIGPIPE, SIG_DFL);
    (void)signal(SIGXFSZ, SIG_IGN);               /* writes fail instead, without a core file */
    (void)setrlimit(RLIMIT_FSIZE, &e->file_size); /* fails only if the limit is lower already */
    for (unsigned long capability = 0; prctl(PR_CAPBSET_DROP, capability) == 0;)
        capability++;
    environ = e->env; /* it has the container's PATH */
    if (prctl(PR_CAPBSET_READ, 0UL) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) == 0 &&
        setgroups(0, NULL) == 0 && setgid(e->group) == 0 && setuid(e->user) == 0)
        (void)execvp(e->argv[0], e->argv);
    _exit(NOT_STARTED);
}

/* Entering a pid namespace takes another fork. This process waits, and keeps the time. */
[[noreturn]] static void be_parent(const struct entry *e)
{
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC), status = 0;
    struct pollfd exited = { .events = POLLIN };
    pid_t pid;

    (void)setsid(); /* a terminal's Ctrl-C is for the lab */
    if (dup2(input, 0) != 0 || dup2(e->output, 1) != 1 || dup2(e->errors, 2) != 2 ||
        setns(e->process, e->namespaces) < 0 || fchdir(e->root) < 0 || chroot(".") < 0)
        _exit(NOT_STARTED);
    (void)syscall(SYS_close_range, 3U, ~0U, 0U); /* the keeper waits for the lab's to close */
    pid = fork();
    if (pid == 0)
        be_program(e);
    if (pid < 0)
        _exit(NOT_STARTED);
    exited.fd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (poll(&exited, 1, (int)e->timeout_ms) <= 0) {
        (void)kill(-pid, SIGKILL);
        (void)kill(pid, SIGKILL); /* it may not have its group yet */
    }
    (void)waitpid(pid, &status, 0);
    _exit(status == 0 ? 0 : 1);
}

/* The variables of the container's first process, and `more`. `text` keeps them. */
static char **environment_of(pid_t container, const struct arguments *more, struct buf *text)
{
    char path[64], **env;
    size_t count = 0;

    (void)snprintf(path, sizeof(path), "/proc/%d/environ", (int)container);
    if (file_read(AT_FDCWD, path, text) < 0 || buf_append(text, more->text, more->len) < 0 ||
        buf_append_byte(text, 0) < 0)
        return NULL;
    env = calloc(text->len + 1, sizeof(*env));
    for (char *at = (char *)text->ptr; env != NULL && *at != '\0'; at += strlen(at) + 1)
        env[count++] = at;
    return env;
}

static bool take_output(int fd, struct buf *output)
{
    char path[64];

    if (lseek(fd, 0, SEEK_END) > (off_t)(output->limit - output->len)) {
        buf_clear(output);
        buf_putf(output, "it printed more than %zu MiB", (size_t)(output->limit / MIB));
        return false;
    }
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    return file_read(AT_FDCWD, path, output) == 0;
}

static int run_entry(const struct entry *e, struct buf *output)
{
    int status = 0;
    pid_t pid = fork();

    if (pid == 0)
        be_parent(e);
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    if (pid < 0 || (WIFEXITED(status) && WEXITSTATUS(status) == NOT_STARTED))
        return ERR_UNAVAILABLE;
    if (!take_output(e->output, output))
        return ERR_UNKNOWN_OUTCOME;
    if (status == 0) /* a warning can have digits that look like a value */
        return 0;
    (void)take_output(e->errors, output); /* it has failed anyway */
    return ERR_UNKNOWN_OUTCOME;
}

struct arguments shell_command(const char *line)
{
    struct arguments a = {};

    arguments_add(&a, "/bin/sh");
    arguments_add(&a, "-c");
    arguments_add(&a, "%s", line);
    return a;
}

int container_run(pid_t container, bool has_its_network, struct arguments *command,
                  const struct arguments *variables, unsigned timeout_ms, struct buf *output)
{
    struct entry e = { .timeout_ms = timeout_ms };
    char path[64];
    int rc = ERR_UNAVAILABLE;
    struct stat st;
    struct buf text;

    arguments_vector(command, e.argv);
    (void)snprintf(path, sizeof(path), "/proc/%d/root", (int)container);
    buf_init(&text, MIB);
    e.namespaces = (has_its_network ? CLONE_NEWNET : 0) | CLONE_NEWNS | CLONE_NEWUTS |
                   CLONE_NEWIPC | CLONE_NEWPID;
    e.file_size = (struct rlimit){ output->limit + 1, output->limit + 1 };
    e.env = environment_of(container, variables, &text);
    e.process = (int)syscall(SYS_pidfd_open, container, 0);
    e.root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    e.output = memfd_create("output", MFD_CLOEXEC);
    e.errors = memfd_create("errors", MFD_CLOEXEC);
    if (e.env != NULL && e.process >= 0 && e.root >= 0 && e.output >= 0 && e.errors >= 0 &&
        lstat(path, &st) == 0) {
        e.user = st.st_uid;
        e.group = st.st_gid;
        rc = run_entry(&e, output);
    }
    (void)close(e.process); /* handles only, and -1 does no harm */
    (void)close(e.root);
    (void)close(e.output);
    (void)close(e.errors);
    free(e.env);
    buf_deinit(&text);
    return rc;
}
