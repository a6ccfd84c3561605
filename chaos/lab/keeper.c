/* chaos/lab/keeper.c - Keeps machines, daemons and guards as they should be, in one loop.
 *
 * What should be is written in shared memory by the process that changes it (struct machine), so nothing is
 * lost between a fault's end and the start of a daemon, whichever process dies. */
#include "chaos/lab/keeper.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "chaos/lab/guard.h"
#include "chaos/lab/machine.h"
#include "chaos/lab/preload/preload.h"
#include "chaos/lab/sites/wiring.h"
#include "overlaynet/kernel/netlink.h"

enum { GUARDS_MAX = 256, TURN_MS = 20, PATIENCE_S = 15, RESTART_MS = 1000 };

struct keeper {
    pid_t pid;
    int orders, events, life;
    struct machine *machines;
};

struct keeping { /* the keeper's own process */
    struct keeper_config config;
    struct machine *machines;
    int orders, events, lab;
    struct netlink *nl;
    char preload[LAB_PATH_MAX + 32]; /* "" = none */
    int notify[CLUSTER_NODES_MAX];   /* where daemons say that they are ready, as to systemd */
    struct {
        pid_t pid; /* 0 = free */
        struct order order;
        bool only_end;
    } guards[GUARDS_MAX];
    bool announced;
};

static size_t machine_count(const struct keeping *k)
{
    return k->config.nodes + 1 + k->config.topology.site_count;
}

static void report(const struct keeping *k, enum event_kind kind, const struct order *o,
                   size_t node, const char *text)
{
    struct event e = { .kind = kind, .order = o == NULL ? 0 : o->id, .node = node };

    e.at = clock_mono();
    (void)snprintf(e.text, sizeof(e.text), "%s", text);
    IGNORE(send(k->events, &e, sizeof(e), MSG_NOSIGNAL)); /* the lab may be gone */
}

/* --- Machines */

static int make_disk(const struct keeping *k, size_t node, struct errmsg *why)
{
    struct lab_disk *disk = &k->machines[node].disk;
    char path[LAB_PATH_MAX + 32];
    int rc = dir_make(lab_path(&k->config.dir, node, "run", path, sizeof(path)), 0700);

    if (rc < 0)
        return errmsg_system(why, rc, "cannot make %s", path);
    (void)lab_path(&k->config.dir, node, "state", disk->folder, sizeof(disk->folder));
    disk->has_cache = k->config.disks_have_cache;
    return lab_disk_make(disk, k->config.disk, k->config.disk_speed, why);
}

static int open_notify(struct keeping *k, size_t node)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };

    (void)lab_path(&k->config.dir, node, "notify", address.sun_path, sizeof(address.sun_path));
    k->notify[node] = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return k->notify[node] < 0 ||
                   bind(k->notify[node], (const struct sockaddr *)&address, sizeof(address)) < 0
               ? err_errno()
               : 0;
}

static void read_notify(struct keeping *k)
{
    char text[256];

    for (size_t i = 0; i < k->config.nodes; i++) {
        ssize_t len = recv(k->notify[i], text, sizeof(text) - 1, 0);

        if (len > 0 && memmem(text, (size_t)len, "READY=1", 7) != NULL)
            k->machines[i].ready = true;
    }
}

static int prepare(struct keeping *k, struct errmsg *why)
{
    int rc = 0;

    if (unshare(CLONE_NEWNS | CLONE_NEWNET) < 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return errmsg_system(why, err_errno(), "cannot make namespaces: a lab needs root");
    for (size_t i = 0; i < k->config.nodes && rc == 0; i++)
        rc = make_disk(k, i, why);
    if (rc < 0)
        return rc;
    for (size_t i = 0; i < k->config.nodes && rc == 0; i++)
        rc = open_notify(k, i);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot make the nodes' sockets");
    if (k->config.preload)
        rc = preload_install(&k->config.dir, k->config.nodes, k->preload, sizeof(k->preload));
    if (rc < 0)
        return errmsg_system(why, rc, "cannot write the library for clocks and disks");
    rc = netlink_open(&k->nl);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot make the lab's network");
    return wiring_make(&k->config, k->nl, why);
}

static pid_t start_daemon(const struct keeping *k, size_t node)
{
    char state[LAB_PATH_MAX + 32], run[LAB_PATH_MAX + 32], log[LAB_PATH_MAX + 32], group[96];
    char notify[LAB_PATH_MAX + 64], control[LAB_PATH_MAX + 64], preload[LAB_PATH_MAX + 64];
    char *env[] = { notify, control, preload, NULL };
    char *argv[ARGUMENTS_MAX + 1];
    struct arguments a = { 0 };

    (void)lab_path(&k->config.dir, node, "state", state, sizeof(state));
    (void)lab_path(&k->config.dir, node, "run", run, sizeof(run));
    (void)lab_path(&k->config.dir, node, "log", log, sizeof(log));
    (void)snprintf(group, sizeof(group), "/%s/h%zu", k->config.dir.group, node + 1);
    (void)snprintf(notify, sizeof(notify), "NOTIFY_SOCKET=%s/%zu/notify", k->config.dir.path,
                   node + 1);
    (void)snprintf(control, sizeof(control), PRELOAD_VARIABLE "=%s/%zu/control", k->config.dir.path,
                   node + 1);
    (void)snprintf(preload, sizeof(preload), "LD_PRELOAD=%s", k->preload);
    if (k->preload[0] == '\0')
        env[1] = NULL;
    arguments_add(&a, "%s", k->config.program);
    arguments_add(&a, "daemon");
    arguments_add_from(&a, &k->config.daemon_options, 0);
    arguments_add(&a, "--state-dir=%s", state);
    arguments_add(&a, "--run-dir=%s", run);
    arguments_add(&a, "--cgroup-parent=%s", group);
    if (k->config.has_zone)
        arguments_add(&a, "--public-address=%s", k->config.addresses[node]);
    if (a.overflowed)
        return -E2BIG;
    arguments_vector(&a, argv);
    return machine_spawn(k->machines[node].process_one, log, argv, env);
}

/* As soon as the machine is off, since other faults work on its disk meanwhile. */
static int restart_disk(struct machine *m, struct errmsg *why)
{
    int rc = m->process_one == 0 && m->disk.is_down ? lab_disk_restart(&m->disk) : 0;

    return rc < 0 && rc != -EBUSY ? errmsg_system(why, rc, "cannot mount %s again", m->disk.folder)
                                  : 0;
}

static int give_power(struct keeping *k, size_t machine, struct errmsg *why)
{
    struct machine *m = &k->machines[machine];
    pid_t pid;
    int rc = restart_disk(m, why);

    if (rc < 0 || m->process_one != 0 || clock_mono() < m->power_from || m->disk.is_down)
        return rc;
    pid = machine_start(machine);
    if (pid < 0)
        return errmsg_system(why, (int)pid, "cannot start a machine");
    rc = wiring_connect(&k->config, k->nl, machine, pid, m->moves, why);
    m->process_one = pid; /* only now may faults find it */
    return rc;
}

static void start_guard(struct keeping *k, const struct order *o, bool only_end);

/* A site that is far away has a bad link for as long as the lab lives. */
static void shape_paths(struct keeping *k)
{
    for (size_t i = 0; i < k->config.topology.site_count; i++) {
        const struct lan *site = &k->config.topology.sites[i];
        struct order o = { .kind = FAULT_LINK, .length = MONO_NEVER };

        o.node = gateway_machine(&k->config, site);
        o.options[OPTION_DELAY] = (int64_t)site->delay;
        o.options[OPTION_MTU] = (int64_t)site->path_mtu;
        if (site->delay != 0 || site->path_mtu != 0)
            start_guard(k, &o, false);
    }
}

/* Gives power and a daemon to every machine that should have them.  false: it cannot be done */
static bool reconcile(struct keeping *k)
{
    mono_ns now = clock_mono();

    for (size_t i = 0; i < machine_count(k); i++) {
        struct machine *m = &k->machines[i];
        struct errmsg why = { "" };

        if (give_power(k, i, &why) < 0) {
            report(k, EVENT_FAILED, NULL, i, why.text);
            return false;
        }
        if (i < k->config.nodes && m->process_one > 0 && m->daemon == 0 && now >= m->run_from) {
            pid_t pid;

            m->ready = false;
            pid = start_daemon(k, i);
            m->stopping = false;
            m->daemon = pid > 0 ? pid : 0; /* tried again: the machine may be losing its power */
        }
    }
    if (!k->announced) {
        shape_paths(k);
        report(k, EVENT_READY, NULL, 0, "");
    }
    k->announced = true;
    return true;
}

/* --- Children that have ended */

static void on_daemon_gone(struct keeping *k, size_t node, int status)
{
    struct machine *m = &k->machines[node];
    char text[80];

    m->daemon = 0;
    if (m->stopping)
        return;
    if (WIFSIGNALED(status))
        (void)snprintf(text, sizeof(text), "killed by signal %d", WTERMSIG(status));
    else
        (void)snprintf(text, sizeof(text), "exited with status %d", WEXITSTATUS(status));
    m->run_from = mono_after(clock_mono(), RESTART_MS * NS_PER_MS); /* as the unit does */
    report(k, EVENT_CRASHED, NULL, node, text);
}

static void start_guard(struct keeping *k, const struct order *o, bool only_end)
{
    size_t i = 0;

    while (i < GUARDS_MAX && k->guards[i].pid != 0)
        i++;
    if (i == GUARDS_MAX) {
        report(k, EVENT_FAILED, o, o->node, "too many faults at once");
        return;
    }
    k->guards[i].order = *o;
    k->guards[i].only_end = only_end;
    k->guards[i].pid = fork();
    if (k->guards[i].pid == 0) {
        struct guard g = { .order = &k->guards[i].order, .config = &k->config, .lab = k->lab };

        g.machines = k->machines;
        g.machine = &k->machines[o->node];
        guard_run(&g, k->events, only_end);
    }
    if (k->guards[i].pid < 0) {
        k->guards[i].pid = 0;
        report(k, EVENT_FAILED, o, o->node, "cannot start a process");
    }
}

static void on_child_gone(struct keeping *k, pid_t pid, int status)
{
    for (size_t i = 0; i < machine_count(k); i++) {
        if (k->machines[i].daemon == pid)
            on_daemon_gone(k, i, status);
        if (k->machines[i].process_one == pid)
            k->machines[i].process_one = 0;
    }
    for (size_t i = 0; i < GUARDS_MAX; i++) {
        struct order order = k->guards[i].order;

        if (k->guards[i].pid != pid)
            continue;
        k->guards[i].pid = 0;
        if (WIFSIGNALED(status) && !k->guards[i].only_end)
            start_guard(k, &order, true);
        else if (WIFSIGNALED(status)) /* twice: what is left goes with the lab */
            report(k, EVENT_ENDED, &order, order.node, "");
    }
}

static void reap(struct keeping *k)
{
    int status;
    pid_t pid;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
        on_child_gone(k, pid, status);
}

/* --- The end */

static bool guards_left(const struct keeping *k)
{
    for (size_t i = 0; i < GUARDS_MAX; i++)
        if (k->guards[i].pid != 0)
            return true;
    return false;
}

static void end_all(struct keeping *k)
{
    mono_ns until = mono_after(clock_mono(), PATIENCE_S * NS_PER_S);

    for (size_t i = 0; i < GUARDS_MAX; i++)
        if (k->guards[i].pid != 0)
            (void)kill(k->guards[i].pid, SIGTERM);
    while (guards_left(k) && clock_mono() < until) {
        reap(k);
        (void)usleep(1000);
    }
    if (k->config.attached)
        return;
    for (size_t i = 0; i < machine_count(k); i++) {
        k->machines[i].stopping = true;
        if (k->machines[i].process_one > 0)
            (void)kill(k->machines[i].process_one, SIGKILL);
    }
    /* The kernel ends what was in the machines before. Until then, they may freeze a container again. */
    while (waitpid(-1, NULL, WNOHANG) >= 0) {
        lab_thaw_groups(k->config.dir.group);
        (void)usleep(1000);
    }
    for (size_t i = 0; i < k->config.nodes; i++)
        (void)umount2(k->machines[i].disk.folder, MNT_DETACH);
    IGNORE(lab_dir_remove(&k->config.dir)); /* the next lab tries again */
}

static void take_order(struct keeping *k, const struct order *o)
{
    if (!o->ends_all) {
        start_guard(k, o, false);
        return;
    }
    for (size_t i = 0; i < GUARDS_MAX; i++)
        if (k->guards[i].pid != 0 && k->guards[i].order.id != 0) /* not the path to a site */
            (void)kill(k->guards[i].pid, SIGTERM);
}

static void run(struct keeping *k)
{
    struct pollfd inputs[] = { { .fd = k->orders, .events = POLLIN }, { .fd = k->lab } };
    struct errmsg why = { "" };
    struct order order;

    if (!k->config.attached && prepare(k, &why) < 0) {
        report(k, EVENT_FAILED, NULL, 0, why.text);
        return;
    }
    /* Only now: the keeper waits for all its children, and the server of a disk exits after the keeper. */
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    while (inputs[1].revents == 0) {
        reap(k);
        if (!k->config.attached) {
            read_notify(k);
            if (!reconcile(k))
                return;
        }
        if (poll(inputs, ARRAY_LEN(inputs), TURN_MS) > 0 && inputs[0].revents & POLLIN &&
            recv(k->orders, &order, sizeof(order), 0) == (ssize_t)sizeof(order))
            take_order(k, &order);
    }
}

[[noreturn]] static void keep(struct keeping *k)
{
    (void)setsid(); /* a terminal's Ctrl-C is for the lab */
    (void)signal(SIGPIPE, SIG_IGN);
    run(k);
    end_all(k);
    _exit(0);
}

/* --- The lab's side */

static int start(struct keeper *k, const struct keeper_config *config)
{
    int orders[2], events[2], life[2];
    struct keeping *keeping;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, orders) < 0 ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, events) < 0 ||
        pipe2(life, O_CLOEXEC) < 0)
        return err_errno();
    keeping = calloc(1, sizeof(*keeping));
    if (keeping == NULL)
        return -ENOMEM;
    k->pid = fork();
    if (k->pid == 0) {
        (void)close(orders[0]);
        (void)close(events[0]);
        (void)close(life[1]);
        keeping->config = *config;
        keeping->machines = k->machines;
        keeping->orders = orders[1];
        keeping->events = events[1];
        keeping->lab = life[0];
        keep(keeping);
    }
    free(keeping);
    (void)close(orders[1]);
    (void)close(events[1]);
    (void)close(life[0]);
    k->orders = orders[0];
    k->events = events[0];
    k->life = life[1];
    return k->pid < 0 ? err_errno() : 0;
}

int keeper_start(const struct keeper_config *config, struct keeper **out, struct errmsg *why)
{
    struct keeper *k = calloc(1, sizeof(*k));
    int rc;

    if (k == NULL)
        return -ENOMEM;
    k->machines = mmap(NULL, LAB_MACHINES_MAX * sizeof(*k->machines), PROT_READ | PROT_WRITE,
                       MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    rc = k->machines == MAP_FAILED ? -ENOMEM : start(k, config);
    if (rc < 0) {
        free(k);
        return errmsg_system(why, rc, "cannot start the lab's keeper");
    }
    *out = k;
    return 0;
}

int keeper_next_event(struct keeper *k, int timeout_ms, struct event *out)
{
    struct pollfd input = { .fd = k->events, .events = POLLIN };

    if (poll(&input, 1, timeout_ms) <= 0)
        return ERR_TIMEOUT;
    return recv(k->events, out, sizeof(*out), 0) == (ssize_t)sizeof(*out) ? 0 : ERR_CLOSED;
}

int keeper_order(struct keeper *k, const struct order *o)
{
    return send(k->orders, o, sizeof(*o), MSG_NOSIGNAL) < 0 ? err_errno() : 0;
}

void keeper_set_daemon(struct keeper *k, size_t node, pid_t pid)
{
    k->machines[node].process_one = pid; /* it is in the node's network namespace, too */
    k->machines[node].daemon = pid;
}

pid_t keeper_pid(const struct keeper *k)
{
    return k->pid;
}

const struct machine *keeper_machine(const struct keeper *k, size_t node)
{
    return &k->machines[node];
}

void keeper_stop(struct keeper *k)
{
    if (k == NULL)
        return;
    (void)close(k->life);
    (void)waitpid(k->pid, NULL, 0);
    (void)close(k->orders);
    (void)close(k->events);
    (void)munmap(k->machines, LAB_MACHINES_MAX * sizeof(*k->machines));
    free(k);
}
