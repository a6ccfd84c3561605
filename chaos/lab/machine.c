/* chaos/lab/machine.c - clone(2), setns(2). */
#include "chaos/lab/machine.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"

enum { SPACES = CLONE_NEWNET | CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWPID };

/* --- Process 1 */

static void be_process_one(size_t node, int ready)
{
    char name[16];

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* cannot fail */
    (void)setsid();
    (void)snprintf(name, sizeof(name), "h%zu", node + 1);
    if (sethostname(name, strlen(name)) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0)
        _exit(1);
    (void)close(ready); /* tells the parent */
    /* The kernel kills the others only after process 1 has left its mounts. As their last user it
     * would unmount a mirrored volume, and wait for a process that stands still. */
    if (fork() == 0)
        for (;;)
            (void)pause();
    for (;;) /* whose parents are gone are its children */
        if (waitpid(-1, NULL, 0) < 0)
            (void)usleep(100000);
}

pid_t machine_start(size_t node)
{
    int ready[2], rc;
    char byte;
    pid_t pid;

    if (pipe2(ready, O_CLOEXEC) < 0)
        return (pid_t)err_errno();
    pid = (pid_t)syscall(SYS_clone, SPACES | SIGCHLD, 0, 0, 0, 0);
    if (pid == 0) {
        (void)close(ready[0]);
        be_process_one(node, ready[1]);
    }
    rc = pid < 0 ? err_errno() : 0;
    (void)close(ready[1]);
    IGNORE(read(ready[0], &byte, 1)); /* ends when process 1 is ready, or gone */
    (void)close(ready[0]);
    return rc < 0 ? (pid_t)rc : pid;
}

/* --- Processes in it */

static int enter(pid_t host, int spaces)
{
    int fd = (int)syscall(SYS_pidfd_open, host, 0), rc = 0;

    if (fd < 0)
        return err_errno();
    if (setns(fd, spaces) < 0)
        rc = err_errno();
    (void)close(fd); /* a handle only */
    return rc;
}

int machine_enter_network(pid_t host)
{
    return enter(host, CLONE_NEWNET);
}

static void exec_program(const char *log, char *const *argv, char *const *env)
{
    int in = open("/dev/null", O_RDWR | O_CLOEXEC);
    int out = log == NULL ? in : open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    sigset_t none;

    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    (void)signal(SIGPIPE, SIG_DFL);
    for (; *env != NULL; env++)
        (void)putenv(*env); /* without memory the program cannot start either */
    (void)setsid();
    if (in >= 0 && out >= 0 && dup2(in, 0) == 0 && dup2(out, 1) == 1 && dup2(out, 2) == 2)
        (void)execv(argv[0], argv);
    _exit(127);
}

/* The child that enters must fork again to be in the new pid namespace; it hands over the pid that
 * it got, which is one of the caller's namespace. */
pid_t machine_spawn(pid_t host, const char *log, char *const *argv, char *const *env)
{
    int hand_over[2], status;
    pid_t helper, pid = 0;

    if (pipe2(hand_over, O_CLOEXEC) < 0)
        return (pid_t)err_errno();
    helper = fork();
    if (helper == 0) {
        pid = enter(host, SPACES) < 0 ? -ESRCH : fork();
        if (pid == 0)
            exec_program(log, argv, env);
        _exit(write(hand_over[1], &pid, sizeof(pid)) == sizeof(pid) ? 0 : 1);
    }
    (void)close(hand_over[1]);
    if (helper < 0 || read(hand_over[0], &pid, sizeof(pid)) != sizeof(pid) || pid == 0)
        pid = -ESRCH;
    (void)close(hand_over[0]);
    if (helper > 0)
        (void)waitpid(helper, &status, 0); /* its result came by the pipe */
    return pid;
}

int machine_run(pid_t host, int (*run)(void *ctx), void *ctx)
{
    pid_t helper = fork();
    int status = 0;

    if (helper == 0) {
        pid_t pid;

        if (enter(host, SPACES) < 0)
            _exit(1);
        pid = fork();
        if (pid == 0) /* a parent in this pid namespace: it is not the machine's */
            _exit(getppid() != 0 || run(ctx) < 0 ? 1 : 0);
        _exit(pid < 0 || waitpid(pid, &status, 0) < 0 || status != 0 ? 1 : 0);
    }
    if (helper < 0 || waitpid(helper, &status, 0) < 0)
        return err_errno();
    return status == 0 ? 0 : -EIO;
}
