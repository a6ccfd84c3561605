/* node/worker/host/crashes.c - Records what the daemon was working on when a fatal signal ended it. */
#include "node/worker/host/crashes.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/version.h"
#include "node/shared/object/work.h"
#include "node/worker/host/daemon_options.h"

/* SIGABRT is that of a CHECK, and of systemd's watchdog. */
static const int fatal[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT };

/* As it is in memory: only the build that wrote it reads it. */
static struct {
    char build[96];
    struct work_history history;
} file;

static struct sigaction earlier[ARRAY_LEN(fatal)]; /* a sanitizer's, or the default */
static pid_t loop_thread;
static int fd = -1;

static int save(void)
{
    ssize_t len = pwrite(fd, &file, sizeof(file), 0);

    if (len < 0)
        return err_errno();
    return (size_t)len == sizeof(file) ? 0 : -ENOSPC;
}

static void on_fatal(int number, siginfo_t *info, UNUSED void *context)
{
    /* Other threads and child processes do other work. */
    if (gettid() == loop_thread && work_count_crash((uint64_t)time(NULL)))
        (void)save(); /* nobody is left to tell */
    for (size_t i = 0; i < ARRAY_LEN(fatal); i++)
        (void)sigaction(fatal[i], &earlier[i], NULL);
    if (info->si_code <= 0 || number == SIGTRAP) /* a fault comes again by itself */
        (void)raise(number);
}

static int catch_signals(void)
{
    static char stack[64 * 1024]; /* the crash may be an overflow of the ordinary one */
    struct sigaction action = { .sa_sigaction = on_fatal, .sa_flags = SA_SIGINFO | SA_ONSTACK };
    stack_t present;

    if (sigaltstack(NULL, &present) < 0 ||
        ((present.ss_flags & SS_DISABLE) != 0 &&
         sigaltstack(&(stack_t){ .ss_sp = stack, .ss_size = sizeof(stack) }, NULL) < 0))
        return err_errno();
    for (size_t i = 0; i < ARRAY_LEN(fatal); i++)
        if (sigaction(fatal[i], &action, &earlier[i]) < 0)
            return err_errno();
    return 0;
}

int crashes_watch(const char *state_dir, const char *commit)
{
    char path[DAEMON_PATH_MAX + 16], build[sizeof(file.build)] = "";
    int rc = 0;

    (void)snprintf(path, sizeof(path), "%s/crashes", state_dir);
    (void)snprintf(build, sizeof(build), "%s %s", shoal_version, commit);
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_errno();
    if (pread(fd, &file, sizeof(file), 0) != (ssize_t)sizeof(file) ||
        memcmp(file.build, build, sizeof(build)) != 0) {
        memset(&file, 0, sizeof(file));
        memcpy(file.build, build, sizeof(build));
        rc = save(); /* now, because the disk may be full later */
    }
    if (rc < 0)
        return rc;
    loop_thread = gettid();
    work_setup(&file.history);
    return catch_signals();
}
