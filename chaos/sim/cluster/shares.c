/* chaos/sim/cluster/shares.c - Drills the only writer of a share. one_writer.c checks that it never gets a second
 * one. The rules here say when it must go on:
 *   - If its computer alone is lost, another one runs the task within FAILOVER_NS. With fewer than three managers, the task
 *     is never frozen instead.
 *   - A daemon that is stopped, or crashes and starts again, does not stop the task. Neither does the loss of the
 *     managers while another node is left.
 *   - A task that was frozen but not replaced goes on. */
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/sim.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/lease.h"

#define SERVICE     "files"
#define FAILOVER_NS (SHARE_LEASE_WAIT_NS + 15 * NS_PER_S)
#define LONG_NS     (60 * NS_PER_S)
#define STEP_NS     (100 * NS_PER_MS)

void shares_narrow(struct cluster_options *o)
{
    const struct cluster_options drawn = *o;

    if (o->shares == 0)
        return;
    drill_narrow(o);
    o->managers = drawn.managers;
    o->roles = drawn.roles;
    o->services = 0;
    o->partition = MAX(o->partition, UINT64_C(3));
    o->duration_ms *= 6;
    o->think_ms *= 5;
    o->fault_gap_ms *= 8;
}

struct writer {
    struct computer *computer; /* NULL: no task of the service works */
    struct id task;
};

static struct writer find_writer(struct world *w)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        LIST_EACH (link, &w->computers[i].containers) {
            const struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

            if (strncmp(k->spec.name, SERVICE ".", strlen(SERVICE ".")) == 0 &&
                container_works(&w->computers[i], k))
                return (struct writer){ &w->computers[i], k->task };
        }
    return (struct writer){};
}

static const char *has_no_writer(struct world *w)
{
    return find_writer(w).computer == NULL ? "no task writes to the share" : NULL;
}

static void expect_to_go_on(struct world *w, struct writer old, mono_ns time, const char *when)
{
    for (const mono_ns end = w->clock.now + time; w->clock.now < end && !w->result.failed;
         drill_wait(w, STEP_NS)) {
        const struct writer now = find_writer(w);

        if (!id_equal(&now.task, &old.task))
            world_fail(w, "the writer of the share does not continue %s", when);
    }
}

static bool has_leases(struct world *w)
{
    return nodes_count_managers(leading_store(w)) >= 3;
}

/* --- Drills */

static void lose_computer(struct world *w, struct writer old)
{
    const bool fails_over = has_leases(w);
    const uint64_t way = w->options.seed % 3;

    if (way == 0) {
        drill_cut_off(old.computer);
    } else if (way == 1) {
        drill_switch_off(old.computer);
    } else {
        (void)drill_begin_fault(old.computer, "loses its daemon");
        daemon_kill(old.computer, DISK_MEM_KEEP);
    }
    if (!fails_over) {
        if (way != 1)
            expect_to_go_on(w, old, LONG_NS, "without a lease");
        return;
    }
    drill_wait(w, SHARE_LEASE_NS + NS_PER_S);
    world_await(w, has_no_writer, FAILOVER_NS - SHARE_LEASE_NS, "when its computer is lost");
    w->result.tallies[TALLY_FAILOVERS] += !w->result.failed;
}

static void stop_daemon(struct world *w, struct writer old)
{
    (void)drill_begin_fault(old.computer, "stops its daemon");
    daemon_stop(old.computer);
    expect_to_go_on(w, old, LONG_NS, "while its daemon is stopped");
}

static void crash_daemon(struct world *w, struct writer old)
{
    (void)drill_begin_fault(old.computer, "has a crash of its daemon");
    daemon_kill(old.computer, DISK_MEM_KEEP);
    expect_to_go_on(w, old, SHARE_LEASE_NS / 2, "after a crash of its daemon");
    daemon_start(old.computer);
    expect_to_go_on(w, old, FAILOVER_NS, "after its daemon has started again");
}

/* If the writer has no other worker beside it, one manager stays, without a quorum. */
static void lose_managers(struct world *w, struct writer old)
{
    const bool needs_witness = has_leases(w);
    unsigned others = w->computer_count - 1;

    for (unsigned i = 0; i < w->computer_count; i++) {
        struct computer *c = &w->computers[i];

        if (c != old.computer && c->is_manager && (others > 1 || !needs_witness)) {
            drill_switch_off(c);
            others--;
        }
    }
    expect_to_go_on(w, old, LONG_NS, "while the managers are lost");
}

/* The other side may have a quorum, and must not take the two for dead. */
static void cut_off_with_neighbour(struct world *w, struct writer old)
{
    unsigned group[COMPUTERS_MAX] = {};

    (void)drill_begin_fault(old.computer, "is cut off with a neighbour");
    group[old.computer->index] = group[(old.computer->index + 1) % w->computer_count] = 1;
    sim_net_partition(&w->net, group, w->computer_count);
    expect_to_go_on(w, old, LONG_NS, "while it reaches another node");
}

static void cut_off_briefly(struct world *w, struct writer old)
{
    struct writer now;

    if (!has_leases(w))
        return;
    drill_cut_off(old.computer);
    drill_wait(w, SHARE_LEASE_NS + NS_PER_S);
    if (has_no_writer(w) == NULL)
        world_fail(w, "the writer of the share outlasts its lease");
    drill_heal(w);
    world_await(w, has_no_writer, FAILOVER_NS, "after a short cut");
    now = find_writer(w);
    w->result.tallies[TALLY_THAWS] += id_equal(&now.task, &old.task);
}

static int create_service(struct admit *a, UNUSED const void *ctx)
{
    struct mount mount = { .type = MOUNT_BIND,
                           .source = (char[]){ SIM_SHARE },
                           .target = (char[]){ "/data" } };
    struct task_container container = { .image = (char[]){ "db:0" }, .mounts = { &mount, 1 } };
    struct service_spec spec = { .name = (char[]){ SERVICE },
                                 .update = &(struct update_config){ .parallelism = 1 },
                                 .task.container = &container,
                                 .mode.replicated =
                                     &(struct replicated){ .replicas = &(uint64_t){ 1 } } };
    struct id id;

    return admit_service_create(a, &spec, &id);
}

void shares_drill(struct world *w)
{
    static void (*const drills[])(struct world * w, struct writer old) = {
        lose_computer,          stop_daemon,     crash_daemon, lose_managers,
        cut_off_with_neighbour, cut_off_briefly,
    };

    if (w->options.shares == 0 || w->result.failed)
        return;
    drill_activate_all(w);
    drill_request(w, create_service, NULL);
    for (size_t i = 0; i < ARRAY_LEN(drills); i++) {
        world_await(w, has_no_writer, FAILOVER_NS, "before a drill");
        drill_wait(w, 10 * NS_PER_S); /* nodes report their paths, and gossip calms down */
        if (w->result.failed)
            return;
        drills[i](w, find_writer(w));
        drill_heal(w);
    }
}
