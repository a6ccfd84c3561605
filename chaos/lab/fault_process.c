/* chaos/lab/fault_process.c - Faults of processes: killed, stopped, paused, starved. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/text/parse.h"
#include "chaos/lab/guard.h"
#include "chaos/lab/machine.h"

static int send_signal(struct guard *g, int number)
{
    pid_t pid = g->machine->daemon;

    if (pid <= 0)
        return errmsg_set(&g->why, -ESRCH, "the node's daemon does not run");
    return kill(pid, number) < 0
               ? errmsg_system(&g->why, err_errno(), "cannot signal the daemon %d", (int)pid)
               : 0;
}

static int signal_all(void *ctx)
{
    const int *number = ctx;

    (void)kill(-1, *number); /* all but process 1 and this one */
    return 0;
}

/* --- kill, stop, power: the keeper starts again what should run */

static int kill_begin(struct guard *g)
{
    g->machine->stopping = true;
    g->machine->run_from = g->until;
    return send_signal(g, SIGKILL);
}

static int run_again(struct guard *g)
{
    g->machine->run_from = 0;
    return 0;
}

const struct fault_work work_kill = { .begin = kill_begin, .end = run_again };

static int stop_begin(struct guard *g)
{
    g->machine->stopping = true;
    g->machine->run_from = MONO_NEVER;
    return send_signal(g, SIGTERM);
}

/* It is started again when it has stopped, even if that takes longer than the fault. */
static void stop_hold(struct guard *g)
{
    enum { PATIENCE_S = 100 };
    mono_ns until = g->until;

    g->until = mono_after(clock_mono(), PATIENCE_S * NS_PER_S);
    while (g->machine->daemon > 0 && guard_wait(g, 10 * NS_PER_MS))
        ;
    g->until = until;
}

const struct fault_work work_stop = { .begin = stop_begin, .hold = stop_hold, .end = run_again };

/* The disk stops before the processes die, whose unmounts would flush it. They stand still by then,
 * so that none tells others of its failed writes. */
static int power_begin(struct guard *g)
{
    pid_t pid = g->machine->process_one;
    int stop = SIGSTOP, rc;

    if (pid <= 0)
        return errmsg_set(&g->why, -ESRCH, "the node has no power already");
    g->machine->stopping = true;
    g->machine->power_from = g->until;
    IGNORE(machine_run(pid, signal_all, &stop)); /* another fault may just take its power */
    rc = lab_disk_cut_power(&g->machine->disk);
    if (kill(pid, SIGKILL) < 0)
        return errmsg_system(&g->why, err_errno(), "cannot kill process 1");
    lab_thaw_groups(path_of("%s/h%zu", g->config->dir.group, g->order->node + 1).text);
    return rc < 0 ? errmsg_system(&g->why, rc, "cannot stop the node's disk") : 0;
}

static int power_end(struct guard *g)
{
    g->machine->power_from = 0;
    return 0;
}

const struct fault_work work_power = { .begin = power_begin, .end = power_end };

/* --- pause, freeze */

static int pause_begin(struct guard *g)
{
    return send_signal(g, SIGSTOP);
}

static int pause_end(struct guard *g)
{
    return g->machine->daemon > 0 ? send_signal(g, SIGCONT) : 0; /* killed by another fault */
}

const struct fault_work work_pause = { .begin = pause_begin, .end = pause_end };

static int freeze_begin(struct guard *g)
{
    int number = SIGSTOP;

    for (int i = 0; i < 2; i++) /* and what was just being started */
        if (machine_run(g->machine->process_one, signal_all, &number) < 0)
            return errmsg_set(&g->why, -ESRCH, "the node has no power");
    return 0;
}

static int freeze_end(struct guard *g)
{
    int number = SIGCONT;

    IGNORE(machine_run(g->machine->process_one, signal_all, &number)); /* it may have no power */
    return 0;
}

const struct fault_work work_freeze = { .begin = freeze_begin, .end = freeze_end };

/* --- kill-task */

static int kill_task_begin(struct guard *g)
{
    return kill(g->order->victim, SIGKILL) < 0
               ? errmsg_system(&g->why, err_errno(), "cannot kill the container of %s",
                               g->order->service)
               : 0;
}

const struct fault_work work_kill_task = { .begin = kill_task_begin };

/* --- kill-mirror: in the machine, whose /proc has only its own processes */

static int kill_if_mirror(void *count, UNUSED int dir_fd, const char *name)
{
    char program[32];
    uint64_t pid;

    if (parse_uint(name, 1, INT32_MAX, &pid) &&
        file_read_text(path_of("/proc/%s/comm", name).text, program, sizeof(program)) >= 0 &&
        strcmp(program, "shoal-mirror\n") == 0)
        *(size_t *)count += kill((pid_t)pid, SIGKILL) == 0;
    return 0;
}

static int kill_mirrors(UNUSED void *ctx)
{
    size_t count = 0;

    return dir_each("/proc", kill_if_mirror, &count) < 0 || count == 0 ? -ESRCH : 0;
}

static int kill_mirror_begin(struct guard *g)
{
    return machine_run(g->machine->process_one, kill_mirrors, NULL) < 0
               ? errmsg_set(&g->why, -ESRCH, "no shoal-mirror runs on the node")
               : 0;
}

const struct fault_work work_kill_mirror = { .begin = kill_mirror_begin };

/* --- cpu: stands still for a part of every 50 ms */

static void cpu_hold(struct guard *g)
{
    const mono_ns slice = 50 * NS_PER_MS;
    mono_ns runs = slice * (uint64_t)g->order->options[OPTION_CPU_SHARE] / 1000000;

    do {
        IGNORE(send_signal(g, SIGSTOP)); /* between two lives there is none */
        if (!guard_wait(g, slice - runs))
            break;
        IGNORE(send_signal(g, SIGCONT));
    } while (guard_wait(g, runs));
}

static int cpu_begin(struct guard *g)
{
    return send_signal(g, SIGCONT);
}

const struct fault_work work_cpu = { .begin = cpu_begin, .hold = cpu_hold, .end = pause_end };

/* --- memory: no more address space */

static int read_used(pid_t pid, uint64_t *out)
{
    char path[64];
    unsigned long pages = 0;
    FILE *f;

    (void)snprintf(path, sizeof(path), "/proc/%d/statm", (int)pid);
    f = fopen(path, "re");
    if (f == NULL || fscanf(f, "%lu", &pages) != 1) /* NOLINT(cert-err34-c) */
        pages = 0;
    if (f != NULL)
        (void)fclose(f); /* read only */
    *out = pages * (uint64_t)sysconf(_SC_PAGESIZE);
    return pages == 0 ? -ESRCH : 0;
}

static int memory_begin(struct guard *g)
{
    pid_t pid = g->machine->daemon;
    struct rlimit limit = { .rlim_max = RLIM_INFINITY };
    uint64_t used;

    if (pid <= 0 || read_used(pid, &used) < 0)
        return errmsg_set(&g->why, -ESRCH, "the node's daemon does not run");
    limit.rlim_cur = used + (uint64_t)g->order->options[OPTION_SPARE];
    return prlimit(pid, RLIMIT_AS, &limit, NULL) < 0
               ? errmsg_system(&g->why, err_errno(), "cannot limit the daemon's memory")
               : 0;
}

static int memory_end(struct guard *g)
{
    struct rlimit limit = { RLIM_INFINITY, RLIM_INFINITY };

    if (g->machine->daemon > 0)
        (void)prlimit(g->machine->daemon, RLIMIT_AS, &limit, NULL); /* it may have ended */
    return 0;
}

const struct fault_work work_memory = { .begin = memory_begin, .end = memory_end };
