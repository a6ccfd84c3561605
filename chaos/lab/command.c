/* chaos/lab/command.c - The scenario's `shoal` commands.
 *
 * Each is a child process in the network of the clients' machine and in the scenario's folder. It
 * writes to a file in memory, so the lab need not read while it runs. Only the main thread may
 * look for expected texts. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/machine.h"

enum { LIMIT_MIN_S = 120, LOOK_MS = 10, OUTPUT_MAX = 256 * 1024, TAIL_MAX = 300 };

static void be_command(const struct lab *lab, char *const *argv, int output)
{
    int input = open("/dev/null", O_RDONLY | O_CLOEXEC);

    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* cannot fail */
    if (input >= 0 && dup2(input, 0) == 0 && dup2(output, 1) == 1 && dup2(output, 2) == 2 &&
        chdir(lab->options->folder) == 0 &&
        machine_enter_network(keeper_machine(lab->keeper, lab->node_count)->process_one) == 0)
        (void)execv("/proc/self/exe", argv);
    _exit(127);
}

int lab_command_start(struct lab *lab, const struct arguments *a, struct lab_command *out,
                      struct errmsg *why)
{
    mono_ns limit = MAX(lab->scenario->recovery, LIMIT_MIN_S * NS_PER_S);
    struct lab_command c = { .until = mono_after(clock_mono(), limit) };
    struct arguments all = { 0 };
    char *argv[ARGUMENTS_MAX + 1];

    arguments_add(&all, "shoal");
    arguments_add(&all, "--socket");
    arguments_add(&all, "%s", lab->nodes[sound_manager(lab)].socket);
    names_translate(lab, a, &all);
    if (all.overflowed)
        return errmsg_set(why, ERR_TOO_LARGE, "the command is too long");
    arguments_vector(&all, argv);
    c.output = memfd_create("output", MFD_CLOEXEC);
    if (c.output < 0)
        return errmsg_system(why, err_errno(), "cannot make a file for the command's output");
    c.pid = fork();
    if (c.pid == 0)
        be_command(lab, argv, c.output);
    if (c.pid < 0) {
        int rc = err_errno();

        (void)close(c.output); /* in memory */
        return errmsg_system(why, rc, "cannot start the command");
    }
    *out = c;
    return 0;
}

/* The last line that it printed, which is where an error stands. Borrowed from `tail`. */
static const char *last_line(const struct lab_command *c, char tail[TAIL_MAX + 1])
{
    off_t size = lseek(c->output, 0, SEEK_END);
    ssize_t len = pread(c->output, tail, TAIL_MAX, MAX(size - TAIL_MAX, 0));
    const char *newline;

    while (len > 0 && tail[len - 1] == '\n')
        len--;
    tail[MAX(len, 0)] = '\0';
    newline = strrchr(tail, '\n');
    return newline == NULL ? tail : newline + 1;
}

int lab_command_poll(struct lab_command *c, struct errmsg *why)
{
    char tail[TAIL_MAX + 1];
    int status = 0;

    if (waitpid(c->pid, &status, WNOHANG) == 0)
        return clock_mono() < c->until ? -EAGAIN : errmsg_set(why, ERR_TIMEOUT, "timed out");
    c->exited = true;
    return status == 0 ? 0 : errmsg_set(why, ERR_INVALID, "failed: %s", last_line(c, tail));
}

void lab_command_deinit(struct lab_command *c)
{
    if (c->pid == 0)
        return;
    if (!c->exited && kill(c->pid, SIGKILL) == 0)
        (void)waitpid(c->pid, NULL, 0); /* its status is known */
    (void)close(c->output);             /* in memory */
    *c = (struct lab_command){ 0 };
}

static int run_to_exit(struct lab *lab, const struct arguments *a, struct lab_command *c,
                       struct errmsg *why)
{
    int rc = lab_command_start(lab, a, c, why);

    if (rc < 0)
        return rc;
    while ((rc = lab_command_poll(c, why)) == -EAGAIN) {
        if (lab_is_interrupted() || lab->stopping)
            return errmsg_set(why, -EINTR, "interrupted");
        lab_sleep(lab, LOOK_MS * NS_PER_MS);
    }
    return rc;
}

int lab_command_run(struct lab *lab, const char *title, const struct arguments *a,
                    struct errmsg *why)
{
    struct lab_command c = { 0 };
    struct errmsg cause = { "" };
    int rc = run_to_exit(lab, a, &c, &cause);

    lab_command_deinit(&c);
    return rc == 0 ? 0 : errmsg_set(why, rc, "%s: %s", title, cause.text);
}

static bool has_printed(const struct lab_command *c, const char *text)
{
    static char output[OUTPUT_MAX];
    ssize_t len = pread(c->output, output, sizeof(output), 0);

    return len > 0 && memmem(output, (size_t)len, text, strlen(text)) != NULL;
}

/* The exit status does not count: `service why` explains a problem and exits with 1. */
static bool is_met(struct lab *lab, const struct scenario_command *e, char *why, size_t len)
{
    struct lab_command c = { 0 };
    struct errmsg cause = { "" };
    char tail[TAIL_MAX + 1];
    bool met;

    IGNORE(run_to_exit(lab, &e->arguments, &c, &cause));
    met = c.exited && has_printed(&c, e->expected);
    if (!met)
        (void)snprintf(why, len, "%s: not found; %s%s", e->text, c.exited ? "last line: " : "",
                       c.exited ? last_line(&c, tail) : cause.text);
    lab_command_deinit(&c);
    return met;
}

bool output_is_missing(struct lab *lab, char *why, size_t len)
{
    for (size_t i = 0; i < lab->scenario->expectation_count; i++) {
        const struct scenario_command *e = &lab->scenario->expectations[i];

        if ((e->phase + 1 == lab->record->phase_count || lab->record->sweep != NULL) &&
            !is_met(lab, e, why, len))
            return true;
    }
    return false;
}
