/* Children are started without a copy of the address space, and with default signal handling. They
 * do not exit with their parent: it kills those that must not stay. */
#include "base/sys/process.h"
#include "base/attr.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/system.h"
#include "base/text/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef __APPLE__
#include <mach-o/dyld.h>
extern char **environ;
#else
#include <sys/syscall.h>
#endif

#include "base/check.h"
#include "base/time/timer_scale.h"
#include "base/units.h"

#define FDS_MAX      16
#define CHILD_FD_END 64 /* above every number that a descriptor gets in a child */
#define HIGH_FD      (CHILD_FD_END + FDS_MAX)

enum time_limit { LIMIT_TOTAL, LIMIT_IDLE };

const char *const process_inherit[] = { NULL };

struct launch {
    char **argv, **env;
    const char *dir, *search_path;
    struct process_fds fds[FDS_MAX]; /* ours are copies from HIGH_FD up, which no target replaces */
    size_t fd_count;
    bool leads_group;
    int oom_score;
};

#ifdef __linux__

/* posix_spawn() cannot set a child's OOM score, and setting it afterwards would miss what the child
 * has started meanwhile. Until execve() the child of vfork() shares our memory, so the following
 * three functions neither allocate nor lock. They return an errno. */

static int exec_in_path(const struct launch *l)
{
    const char *name = l->argv[0], *dir = l->search_path;
    size_t name_len = strlen(name);
    int err = ENOENT;

    if (strchr(name, '/') != NULL) {
        (void)execve(name, l->argv, l->env); /* returns only on failure */
        return errno;
    }
    do {
        size_t len = strcspn(dir, ":");
        char file[PATH_TEXT_MAX];

        if (len + name_len + 2 <= sizeof(file)) {
            memcpy(file, dir, len);
            file[len] = '/';
            memcpy(file + len + (len > 0), name, name_len + 1);
            (void)execve(file, l->argv, l->env);
            if (errno == EACCES)
                err = EACCES;
            else if (errno != ENOENT && errno != ENOTDIR)
                return errno;
        }
        dir += len;
    } while (*dir++ != '\0');
    return err;
}

static int place_fds(const struct launch *l)
{
    int null = open("/dev/null", O_RDWR);

    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        if (null < 0 || dup2(null, fd) < 0)
            return errno;
    if (null > STDERR_FILENO)
        close(null);
    for (size_t i = 0; i < l->fd_count; i++)
        if (dup2(l->fds[i].our_fd, l->fds[i].child_fd) < 0)
            return errno;
    return 0;
}

/* The kernel may refuse the score, as it refuses a lower one to a user. The child runs anyway. */
static int become_child(const struct launch *l, const char *score)
{
    int fd = l->oom_score == PROCESS_OOM_INHERIT ? -1 : open("/proc/self/oom_score_adj", O_WRONLY);
    sigset_t none;
    int err;

    if (fd >= 0) {
        IGNORE(write(fd, score, strlen(score)));
        close(fd);
    }
    for (int number = 1; number < NSIG; number++)
        (void)sigaction(number, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
    if ((l->leads_group && setpgid(0, 0) < 0) || (l->dir != NULL && chdir(l->dir) < 0))
        return errno;
    err = place_fds(l);
    sigemptyset(&none);
    (void)pthread_sigmask(SIG_SETMASK, &none, NULL);
    return err != 0 ? err : exec_in_path(l);
}

/* Not inlined, so that the child changes no variable of the caller. */
__attribute__((noinline)) static pid_t start_child(const struct launch *l, const char *score,
                                                   int errors)
{
    /* NOLINTBEGIN(*vfork,*Vfork,*unsafe-functions,cert-msc24-c,cert-msc33-c): see above */
    /* cppcheck-suppress vforkCalled */
    pid_t pid = vfork();

    if (pid == 0) {
        int err = become_child(l, score);

        IGNORE(write(errors, &err, sizeof(err)));
        _exit(127);
    }
    /* NOLINTEND(*vfork,*Vfork,*unsafe-functions,cert-msc24-c,cert-msc33-c) */
    return pid < 0 ? -errno : pid;
}

/* A failure comes back through a pipe, because ThreadSanitizer turns vfork() into fork(). */
static int launch(const struct launch *l, pid_t *out)
{
    int ends[2], errors, status, err = 0;
    sigset_t all, before;
    char score[16];
    pid_t pid;

    if (system_pipe(ends) < 0)
        return -errno;
    (void)snprintf(score, sizeof(score), "%d", l->oom_score);
    sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before); /* no handler of ours may run in the child */
    errors = fcntl(ends[1], F_DUPFD_CLOEXEC, HIGH_FD);
    pid = errors < 0 ? -errno : start_child(l, score, errors);
    fd_close(errors);
    close(ends[1]);
    if (pid > 0 && read(ends[0], &err, sizeof(err)) > 0)
        IGNORE(process_reap(pid, &status));
    close(ends[0]);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (pid < 0 || err != 0)
        return pid < 0 ? pid : -err;
    *out = pid;
    return 0;
}

#else

static int launch(const struct launch *l, pid_t *out)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attr;
    sigset_t none, all;
    int rc = 0;

    CHECK(posix_spawnattr_init(&attr) == 0);
    CHECK(posix_spawn_file_actions_init(&actions) == 0);
    sigemptyset(&none);
    sigfillset(&all);
    (void)posix_spawnattr_setsigmask(&attr, &none);
    (void)posix_spawnattr_setsigdefault(&attr, &all);
    (void)posix_spawnattr_setflags(&attr, (short)((l->leads_group ? POSIX_SPAWN_SETPGROUP : 0) |
                                                  POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF));
    for (int fd = 0; fd <= STDERR_FILENO && rc == 0; fd++)
        rc = posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
    for (size_t i = 0; i < l->fd_count && rc == 0; i++)
        rc = posix_spawn_file_actions_adddup2(&actions, l->fds[i].our_fd, l->fds[i].child_fd);
    if (rc == 0 && l->dir != NULL)
        rc = posix_spawn_file_actions_addchdir_np(&actions, l->dir);
    if (rc == 0)
        rc = posix_spawnp(out, l->argv[0], &actions, &attr, l->argv, l->env);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attr);
    return -rc;
}

#endif

/* With NOTIFY_SOCKET in its environment crun would wait for the container to report readiness. The
 * casts are safe: execve() does not write to the lists, and its type is older than const. */
static int spawn(struct launch l, const char *const argv[], const char *const *variables,
                 const struct process_fds *fds, size_t fd_count, pid_t *out)
{
    char path[4096];
    const char *env[3 + PROCESS_VARIABLES_MAX + 1] = { path, "LC_ALL=C", timer_scale_variable() };
    const size_t fixed = env[2] == NULL ? 2 : 3;
    int rc = 0;

    CHECK(fd_count <= FDS_MAX);
    for (size_t i = 0; variables != NULL && variables[i] != NULL; i++) {
        CHECK(i < PROCESS_VARIABLES_MAX);
        env[fixed + i] = variables[i];
    }
    l.search_path = getenv("PATH");
    if (l.search_path == NULL)
        l.search_path = "/usr/sbin:/usr/bin:/sbin:/bin";
    (void)snprintf(path, sizeof(path), "PATH=%s", l.search_path);
    l.argv = (char **)(uintptr_t)argv;
    l.env = variables == process_inherit ? environ : (char **)(uintptr_t)env;
    /* Descriptors may stand in each other's way: ours 3 -> 4 and ours 4 -> 3. */
    for (; l.fd_count < fd_count && rc == 0; l.fd_count++) {
        struct process_fds *high = &l.fds[l.fd_count];

        CHECK(fds[l.fd_count].child_fd < CHILD_FD_END);
        high->child_fd = fds[l.fd_count].child_fd;
        high->our_fd = fcntl(fds[l.fd_count].our_fd, F_DUPFD_CLOEXEC, HIGH_FD);
        if (high->our_fd < 0)
            rc = -errno;
    }
    if (rc == 0)
        rc = launch(&l, out);
    for (size_t i = 0; i < l.fd_count; i++)
        fd_close(l.fds[i].our_fd);
    return rc;
}

int process_spawn_scored(int oom_score, const char *const argv[], const char *dir,
                         const char *const *variables, const struct process_fds *fds,
                         size_t fd_count, pid_t *out)
{
    return spawn((struct launch){ .dir = dir, .oom_score = oom_score }, argv, variables, fds,
                 fd_count, out);
}

int process_spawn(const char *const argv[], const char *dir, const char *const *variables,
                  const struct process_fds *fds, size_t fd_count, pid_t *out)
{
    return process_spawn_scored(0, argv, dir, variables, fds, fd_count, out);
}

int process_reap(pid_t pid, int *out_status)
{
    while (waitpid(pid, out_status, 0) < 0) {
        if (errno != EINTR)
            return -errno;
    }
    return 0;
}

static int wait_readable(int fd, mono_ns deadline)
{
    struct pollfd p = { .fd = fd, .events = POLLIN };

    for (;;) {
        mono_ns now = clock_mono();
        uint64_t left_ms = deadline > now ? (deadline - now) / NS_PER_MS + 1 : 0;
        int n = poll(&p, 1, left_ms > INT32_MAX ? INT32_MAX : (int)left_ms);

        if (n > 0)
            return 0;
        if (n < 0 && errno != EINTR)
            return -errno;
        if (n == 0 && clock_mono() >= deadline)
            return -ETIMEDOUT;
    }
}

int process_wait_fd(int pidfd, uint64_t timeout_ms)
{
    return wait_readable(pidfd, mono_after(clock_mono(), timeout_ms * NS_PER_MS));
}

static int pass_output(int fd, process_output on_output, void *arg)
{
    for (;;) {
        char chunk[16 * KIB];
        int rc = wait_readable(fd, mono_after(clock_mono(), NS_PER_S / 10));
        ssize_t n = rc < 0 ? 0 : read(fd, chunk, sizeof(chunk));

        if (n < 0 && errno != EINTR)
            return -errno;
        if (n == 0 && rc != -ETIMEDOUT)
            return rc;
        rc = on_output(arg, slice_of(chunk, (size_t)MAX(n, 0)));
        if (rc < 0)
            return rc;
    }
}

int process_follow(const char *const argv[], const char *dir, process_output on_output, void *arg)
{
    int ends[2], status = 0, rc;
    pid_t pid = 0;

    if (system_pipe(ends) < 0)
        return -errno;
    rc = spawn((struct launch){ .dir = dir, .leads_group = true }, argv, NULL,
               (struct process_fds[]){ { STDOUT_FILENO, ends[1] }, { STDERR_FILENO, ends[1] } }, 2,
               &pid);
    close(ends[1]);
    if (rc == 0) {
        rc = pass_output(ends[0], on_output, arg);
        if (rc < 0)
            (void)kill(-pid, SIGKILL);
        if (process_reap(pid, &status) < 0 && rc == 0)
            rc = -ECHILD;
    }
    close(ends[0]);
    return rc < 0 ? rc : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void process_keep_tail(char *text, size_t cap, struct slice bytes)
{
    size_t added = MIN(bytes.len, cap - 1), had = strlen(text), kept = MIN(had, cap - 1 - added);

    memmove(text, text + had - kept, kept);
    for (size_t i = bytes.len - added; i < bytes.len; i++)
        text[kept++] = (char)MAX(bytes.ptr[i], (uint8_t)' ');
    text[kept] = '\0';
}

/* Keeps reading beyond the buffer's limit, so that the child never blocks on a full pipe. */
static int collect(int fd, enum time_limit limit, uint64_t timeout_ms, struct buf *output)
{
    mono_ns deadline = mono_after(clock_mono(), timeout_ms * NS_PER_MS);

    for (;;) {
        char chunk[4096];
        ssize_t n;
        int rc = wait_readable(fd, deadline);

        if (rc < 0)
            return rc;
        n = read(fd, chunk, sizeof(chunk));
        if (n == 0)
            return 0;
        if (n < 0 && errno != EINTR)
            return -errno;
        if (n > 0 && limit == LIMIT_IDLE)
            deadline = mono_after(clock_mono(), timeout_ms * NS_PER_MS);
        if (n > 0 && output->len < output->limit)
            IGNORE(buf_append(output, chunk, MIN((size_t)n, output->limit - output->len)));
    }
}

static int run(const char *const argv[], const char *const *variables, int input_fd,
               enum time_limit limit, uint64_t timeout_ms, struct buf *output, int *out_status)
{
    int fds[2];
    pid_t pid;
    int rc, waited;

    if (system_pipe(fds) < 0)
        return -errno;
    rc = process_spawn(argv, NULL, variables,
                       (const struct process_fds[]){ { .child_fd = 1, .our_fd = fds[1] },
                                                     { .child_fd = 2, .our_fd = fds[1] },
                                                     { .child_fd = 0, .our_fd = input_fd } },
                       input_fd < 0 ? 2 : 3, &pid);
    close(fds[1]);
    if (rc == 0) {
        rc = collect(fds[0], limit, timeout_ms, output);
        waited = process_wait(pid, rc < 0 ? 0 : timeout_ms, out_status);
        if (rc == 0)
            rc = waited;
    }
    close(fds[0]);
    return rc;
}

int process_run(const char *const argv[], const char *const *variables, int input_fd,
                uint64_t timeout_ms, struct buf *output, int *out_status)
{
    return run(argv, variables, input_fd, LIMIT_TOTAL, timeout_ms, output, out_status);
}

int process_run_until_idle(const char *const argv[], const char *const *variables, int input_fd,
                           uint64_t idle_ms, struct buf *output, int *out_status)
{
    return run(argv, variables, input_fd, LIMIT_IDLE, idle_ms, output, out_status);
}

#ifdef __linux__

static uint64_t io_counter(pid_t pid, const char *key)
{
    char text[512];
    const char *line = file_read_text(path_of("/proc/%d/io", (int)pid).text, text, sizeof(text)) < 0
                           ? NULL
                           : strstr(text, key);

    return line == NULL ? 0 : leading_uint(line + strlen(key));
}

uint64_t process_bytes_read(pid_t pid)
{
    return io_counter(pid, "rchar: ");
}

uint64_t process_bytes_written(pid_t pid)
{
    return io_counter(pid, "wchar: ");
}

int process_open_child(pid_t pid)
{
    long fd = syscall(SYS_pidfd_open, pid, 0);

    return fd < 0 ? -errno : (int)fd;
}

int process_start_ticks(pid_t pid, uint64_t *out)
{
    char path[64], text[1024];
    const char *p;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (file_read_text(path, text, sizeof(text)) < 0)
        return -ESRCH;
    p = strrchr(text, ')'); /* the name before it may hold anything */
    for (int field = 2; p != NULL && field < 22; field++)
        p = strchr(p + 1, ' ');
    if (p == NULL)
        return -ESRCH;
    *out = leading_uint(p + 1);
    return 0;
}

int process_open(pid_t pid, uint64_t start_ticks)
{
    uint64_t ticks = 0;
    int fd = pid <= 0 ? -ESRCH : process_open_child(pid);

    if (fd < 0)
        return -ESRCH;
    /* Checked after opening: then the descriptor cannot be of a later process. */
    if (process_start_ticks(pid, &ticks) < 0 || ticks != start_ticks) {
        close(fd);
        return -ESRCH;
    }
    return fd;
}

int process_signal(int pidfd, int signal)
{
    return syscall(SYS_pidfd_send_signal, pidfd, signal, NULL, 0) < 0 ? -errno : 0;
}

#else

const char *process_own_program(void)
{
    static char path[PATH_TEXT_MAX];

    return _NSGetExecutablePath(path, &(uint32_t){ sizeof(path) }) == 0 ? path : "shoal";
}

#endif

bool process_find(const char *name, char *out, size_t cap)
{
    const char *path = getenv("PATH");

    if (name[0] == '/') {
        (void)snprintf(out, cap, "%s", name);
        return strlen(name) < cap && access(name, X_OK) == 0;
    }
    if (path == NULL)
        path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    while (*path != '\0') {
        size_t len = strcspn(path, ":");

        if (len > 0 && snprintf(out, cap, "%.*s/%s", (int)len, path, name) < (int)cap &&
            access(out, X_OK) == 0)
            return true;
        path += len + (path[len] == ':');
    }
    return false;
}

struct path process_companion(const char *name)
{
    char own[PATH_TEXT_MAX / 2] = "";
    char *slash =
        readlink(PROCESS_OWN_PROGRAM, own, sizeof(own) - 1) < 0 ? NULL : strrchr(own, '/');
    struct path beside;

    if (slash != NULL)
        *slash = '\0';
    beside = path_of("%s/%s", own, name);
    return access(beside.text, X_OK) == 0 ? beside : path_of("%s/../lib/shoal/%s", own, name);
}

/* --- Children that are polled */

void process_child_forget(struct process_child *child)
{
    if (child->pid != 0)
        close(child->errors);
    child->pid = 0;
}

int process_child_start(struct process_child *child, const char *const argv[],
                        const struct process_fds *fds, size_t fd_count, struct errmsg *why)
{
    struct process_fds all[4] = { { STDERR_FILENO, system_unnamed_file("errors") } };
    int rc = all[0].our_fd < 0 ? -errno : 0;
    pid_t pid = 0;

    CHECK(fd_count < ARRAY_LEN(all));
    for (size_t i = 0; i < fd_count; i++)
        all[i + 1] = fds[i];
    process_child_forget(child);
    if (rc == 0)
        rc = process_spawn(argv, "/", NULL, all, fd_count + 1, &pid);
    if (rc < 0) {
        fd_close(all[0].our_fd);
        return errmsg_system(why, rc, "cannot run %s", argv[0]);
    }
    *child = (struct process_child){ .pid = pid, .errors = all[0].our_fd };
    return 0;
}

int process_child_poll(struct process_child *child, struct errmsg *why)
{
    char text[sizeof(why->text)];
    int status = 0;
    ssize_t len;

    if (child->pid == 0 || waitpid(child->pid, &status, WNOHANG) == 0)
        return child->pid != 0;
    len = pread(child->errors, text, sizeof(text), 0);
    process_child_forget(child);
    child->exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    if (status == 0)
        return 0;
    if (len > 0)
        return errmsg_set(why, -EIO, "%.*s", (int)len - (text[len - 1] == '\n'), text);
    return WIFEXITED(status)
               ? errmsg_set(why, -EIO, "its process has exited with %d", WEXITSTATUS(status))
               : errmsg_set(why, -EIO, "its process was ended by signal %d", WTERMSIG(status));
}
