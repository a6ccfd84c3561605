/* Upgrades and reboots, with the real reconcilers and with machines that only count. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/previous/previous.h"
#include "base/unconst.h"
#include "base/version.h"
#include "node/manager/maintenance/coordinator.h"
#include "node/manager/maintenance/request.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/volume_mirror.h"
#include "node/shared/release/release.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

#define OLD       "9.4.0"
#define NEW       "9.10.0"
#define DIGEST    "sha256:0000000000000000000000000000000000000000000000000000000000000000"
#define NODES_MAX 16
#define TICK      (500 * MS)
#define TICKS_MAX 20000

enum job { JOB_NONE, JOB_INSTALLING, JOB_ON_TRIAL, JOB_UNDOING, JOB_DONE, JOB_UNDONE };

struct machine {
    const char *version, *system;
    bool is_off, is_declining, fails, hangs; /* the last two: with the new version */
    unsigned away;                           /* ticks until its daemon is back */
    unsigned trial;                          /* ticks until it goes back */
    unsigned boots, installs;
    enum job job;
    enum availability availability; /* at the start */
    struct maintenance_answer late; /* on its way */
};

static struct {
    struct world w;
    struct machine machines[NODES_MAX];
    size_t count, managers, leader;
    struct coordinator coordinator;
    struct prng prng;
    /* percent of commands, answers and proposals; a fifth as many changes of leader */
    unsigned loss;
    bool is_handing_over;
    bool is_cramped; /* tasks have no other node */
    bool is_slow;    /* new tasks do not pass their health check */
    size_t most_active;
} s;

static bool chance(unsigned percent)
{
    return prng_below(&s.prng, 100) < percent;
}

static size_t index_of(const struct id *node)
{
    size_t i = 0;

    while (!id_equal(&s.w.nodes[i], node))
        i++;
    return i;
}

static bool is_up(size_t i)
{
    return !s.machines[i].is_off && s.machines[i].away == 0;
}

static const struct node *node_at(size_t i)
{
    return store_node(s.w.store, &s.w.nodes[i]);
}

static const struct maintenance *stored(void)
{
    return maintenance_last(s.w.store);
}

static enum node_step_phase phase_of(const struct maintenance *m, size_t i)
{
    for (size_t k = 0; k < m->steps.count; k++)
        if (id_equal(&m->steps.items[k].node_id, &s.w.nodes[i]))
            return m->steps.items[k].phase;
    return NODE_STEP_UNNEEDED;
}

/* --- Machines */

static void report(size_t i)
{
    struct node_description d;

    assert_int_equal(fields_copy(&node_description_type, &node_at(i)->description, &d), 0);
    fields_deinit(&engine_type, &d.engine);
    assert_int_equal(str_set(&d.engine.version, s.machines[i].version), 0);
    assert_int_equal(control_reported(s.w.control, &s.w.nodes[i],
                                      &(struct report){ .description = &d }, s.w.now),
                     0);
    fields_deinit(&node_description_type, &d);
    control_heard(s.w.control, &s.w.nodes[i], CONTROL_ALIVE, s.w.now);
    (void)world_settle(&s.w);
}

static void switch_off(size_t i)
{
    s.machines[i].is_off = true;
    control_heard(s.w.control, &s.w.nodes[i], CONTROL_UNREACHABLE, s.w.now);
    (void)world_settle(&s.w);
}

static void go_away(size_t i)
{
    for (size_t k = 0; k < s.managers && i < s.managers; k++)
        assert_true(k == i || is_up(k));
    s.machines[i].away = 1 + (unsigned)prng_below(&s.prng, 12);
}

static enum command_outcome install(size_t i, const struct maintenance_command *command)
{
    struct machine *m = &s.machines[i];

    if (m->job == JOB_NONE) {
        assert_non_null(strstr(command->file->name, m->system));
        m->job = JOB_INSTALLING;
        m->installs++;
        go_away(i);
    }
    if (m->job == JOB_ON_TRIAL && command->is_ready)
        m->job = JOB_DONE;
    return m->job == JOB_DONE     ? COMMAND_DONE
           : m->job == JOB_UNDONE ? COMMAND_FAILED
                                  : COMMAND_PENDING;
}

static enum command_outcome reboot(size_t i, bool is_same_boot)
{
    struct store_iter it;

    if (!is_same_boot)
        return COMMAND_DONE;
    STORE_EACH_OF_NODE (&it, s.w.store, &s.w.nodes[i], t)
        assert_true(task_state_is_terminal(t->status.state) || s.is_cramped ||
                    primary_check_is_used(&t->spec));
    s.machines[i].boots++;
    go_away(i);
    return COMMAND_PENDING;
}

static void take_command(UNUSED void *ctx, const struct id *node,
                         const struct maintenance_command *command)
{
    size_t i = index_of(node);
    struct machine *m = &s.machines[i];
    char boot[16], text[128], why[] = "it says no";
    struct maintenance_answer a = { .run = command->run,
                                    .verb = command->verb,
                                    .outcome = COMMAND_DONE,
                                    .message = why,
                                    .version = unconst(m->version),
                                    .boot_id = boot,
                                    .applied = s.w.index,
                                    .machine = text };

    if (!is_up(i) || m->late.verb != 0 || chance(s.loss))
        return;
    (void)snprintf(boot, sizeof(boot), "boot%u", m->boots);
    (void)snprintf(text, sizeof(text), "system=%s\narch=x86_64\ninstalled=deb\nversion=%s\n",
                   m->system, m->version);
    if (m->is_declining) {
        assert_int_equal(command->verb, COMMAND_DESCRIBE);
        a.outcome = COMMAND_DECLINED;
    } else if (command->verb == COMMAND_FETCH && chance(50)) {
        a.outcome = COMMAND_PENDING;
    } else if (command->verb == COMMAND_INSTALL) {
        a.outcome = install(i, command);
    } else if (command->verb == COMMAND_REBOOT) {
        a.outcome = reboot(i, strcmp(command->boot_id, boot) == 0);
    }
    if (!chance(s.loss))
        assert_int_equal(fields_copy(&maintenance_answer_type, &a, &m->late), 0);
}

static void tick_machine(size_t i)
{
    struct machine *m = &s.machines[i];

    if (m->late.verb != 0 && !chance(s.loss)) {
        coordinator_heard(&s.coordinator, &s.w.nodes[i], &m->late, s.w.now.mono);
        fields_deinit(&maintenance_answer_type, &m->late);
    }
    if (m->job == JOB_ON_TRIAL && --m->trial == 0) {
        m->job = JOB_UNDOING;
        m->away = 2;
    }
    if (m->away == 0 || --m->away > 0)
        return;
    if (m->job == JOB_INSTALLING && !m->fails) {
        m->job = JOB_ON_TRIAL;
        m->trial = 120;
        m->version = NEW;
        if (m->hangs)
            return; /* it answers, but never reports */
    } else if (m->job == JOB_INSTALLING || m->job == JOB_UNDOING) {
        m->job = JOB_UNDONE;
        m->version = OLD;
    }
    report(i);
}

/* --- The leader */

static bool is_reachable(UNUSED void *ctx, const struct id *manager)
{
    return is_up(index_of(manager));
}

static void hand_over(UNUSED void *ctx)
{
    s.is_handing_over = true;
}

static void elect_another(void)
{
    size_t next = (s.leader + 1 + prng_below(&s.prng, s.managers)) % s.managers;

    if (is_up(next) && next != s.leader) {
        s.leader = next;
        coordinator_deinit(&s.coordinator);
    }
    s.is_handing_over = false;
}

static bool is_active(enum node_step_phase phase)
{
    return phase != NODE_STEP_WAITING && phase < NODE_STEP_DONE;
}

static bool is_proven(const struct maintenance *m, size_t i)
{
    for (size_t k = 0; k < s.count; k++)
        if (phase_of(m, k) == NODE_STEP_DONE && s.machines[k].system == s.machines[i].system)
            return true;
    return false;
}

static void check_step(const struct maintenance *before, const struct maintenance *after)
{
    size_t active = 0;

    for (size_t i = 0; i < s.count; i++)
        active += is_active(phase_of(after, i));
    assert_in_range(active, 0, after->action == MAINTENANCE_REBOOT ? 1 : MAINTENANCE_WORKERS_MAX);
    s.most_active = MAX(s.most_active, active);
    for (size_t i = 0; i < s.count; i++) {
        enum node_step_phase phase = phase_of(after, i);

        if (is_active(phase) && active > 1)
            assert_true(i >= s.managers && is_proven(after, i));
        for (size_t k = s.managers; k < s.count && i < s.managers && is_active(phase); k++)
            assert_true(phase_of(after, k) >= NODE_STEP_DONE);
        if (phase != phase_of(before, i) &&
            (phase == NODE_STEP_INSTALLING || phase == NODE_STEP_REBOOTING)) {
            assert_true(str_is_empty(before->message));
            assert_true(i != s.leader || s.managers == 1);
        }
    }
}

/* Agents that stop tasks, and start none. */
static void stop_tasks(void)
{
    struct store_iter it;

    STORE_EACH (&it, s.w.store, OBJECT_TASK, struct task, t)
        if (t->desired_state >= TASK_SHUTDOWN && !task_state_is_terminal(t->status.state))
            world_report(&s.w, t, TASK_SHUTDOWN, 0);
    (void)world_settle(&s.w);
}

static void tick(void)
{
    const struct coordinator_host host = { .self = s.w.nodes[s.leader],
                                           .now = s.w.now.mono,
                                           .voters = s.managers,
                                           .is_reachable = is_reachable,
                                           .send = take_command,
                                           .hand_over = hand_over };
    struct maintenance before;

    if (is_up(s.leader)) {
        assert_int_equal(fields_copy(&maintenance_type, stored(), &before), 0);
        assert_int_equal(coordinator_pass(&s.coordinator, &host, world_admit(&s.w)), 0);
        (void)world_apply(&s.w, chance(s.loss) ? ERR_STALE : 0);
        check_step(&before, stored());
        fields_deinit(&maintenance_type, &before);
    }
    if (s.is_handing_over || !is_up(s.leader) || chance(s.loss / 5))
        elect_another();
    world_advance(&s.w, TICK);
    if (s.is_slow)
        stop_tasks();
    else if (!chance(s.loss))
        world_agents(&s.w);
    for (size_t i = 0; i < s.count; i++)
        tick_machine(i);
}

/* --- Runs */

static void cluster(size_t managers, size_t count)
{
    memset(&s, 0, sizeof(s));
    s.managers = managers;
    s.count = count;
    prng_init(&s.prng, 1);
    world_init(&s.w, count);
    for (size_t i = 0; i < count; i++) {
        s.machines[i] = (struct machine){ .version = OLD, .system = "debian12" };
        report(i);
    }
    for (size_t i = 1; i < managers; i++)
        assert_int_equal(
            world_apply(&s.w, admit_node_update(world_admit(&s.w), &s.w.nodes[i],
                                                node_at(i)->version.index,
                                                &(struct node_spec){ .role = ROLE_MANAGER })),
            0);
    (void)world_service(&s.w, "web", 3);
    world_agents(&s.w);
}

static int tear_down(UNUSED void **state)
{
    for (size_t i = 0; i < s.count; i++)
        fields_deinit(&maintenance_answer_type, &s.machines[i].late);
    coordinator_deinit(&s.coordinator);
    world_deinit(&s.w);
    return 0;
}

static int ask(const struct maintenance_request *r)
{
    struct id run;

    return world_apply(&s.w, admit_maintenance(world_admit(&s.w), r, &s.w.nodes[0], &run));
}

static int upgrade_with(const char *first, const char *second)
{
    struct maintenance_file files[] = { { unconst(first), unconst(DIGEST) },
                                        { unconst(second), unconst(DIGEST) } };

    for (size_t i = 0; i < s.count; i++)
        s.machines[i].job = JOB_NONE;
    return ask(&(struct maintenance_request){ .action = MAINTENANCE_UPGRADE,
                                              .files = { files, second == NULL ? 1 : 2 } });
}

static int upgrade(void)
{
    return upgrade_with("shoal_" NEW "~debian12_amd64.deb", "shoal_" NEW "~debian13_amd64.deb");
}

static int reboot_all(bool is_forced)
{
    return ask(&(struct maintenance_request){
        .action = MAINTENANCE_REBOOT, .is_for_all = true, .is_forced = is_forced });
}

static void run_until(size_t node, enum node_step_phase phase)
{
    for (unsigned i = 0; phase_of(stored(), node) != phase; i++) {
        assert_true(i < TICKS_MAX);
        tick();
    }
}

static void run(void)
{
    for (unsigned i = 0; maintenance_in_progress(s.w.store) != NULL; i++) {
        assert_true(i < TICKS_MAX);
        tick();
    }
}

static void expect_text(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static void expect_end(enum maintenance_state state, const char *message)
{
    run();
    expect_text(stored()->message, message);
    assert_int_equal(stored()->state, state);
}

static unsigned count_installs(void)
{
    unsigned sum = 0;

    for (size_t i = 0; i < s.count; i++)
        sum += s.machines[i].installs;
    return sum;
}

/* --- Properties; check_step(), go_away() and reboot() have those of each moment */

static bool arrange(uint64_t seed)
{
    bool has_bad = false;

    cluster(1 + seed % 5, 5 + seed % 11);
    prng_init(&s.prng, seed);
    s.loss = (unsigned)prng_below(&s.prng, 25);
    for (size_t i = 0; i < s.count; i++) {
        struct machine *m = &s.machines[i];
        struct node_spec spec = node_at(i)->spec;

        m->system = chance(30) ? "debian13" : m->system;
        m->is_declining = chance(4);
        m->fails = chance(2);
        m->hangs = chance(2);
        has_bad = has_bad || m->fails || m->hangs;
        spec.availability = m->availability =
            i < 3 ? AVAILABILITY_ACTIVE : (enum availability)prng_below(&s.prng, 3);
        assert_int_equal(world_apply(&s.w, admit_node_update(world_admit(&s.w), &s.w.nodes[i],
                                                             node_at(i)->version.index, &spec)),
                         0);
        if (i >= s.managers && chance(5))
            switch_off(i);
    }
    return has_bad;
}

static void check_end(bool may_stop)
{
    const struct maintenance *m = stored();
    bool is_whole = true;

    for (size_t i = 0; i < s.count; i++) {
        const struct machine *machine = &s.machines[i];
        bool is_done =
            m->action == MAINTENANCE_REBOOT ? machine->boots > 0 : machine->job == JOB_DONE;

        assert_in_range(machine->boots + machine->installs, 0, 1);
        assert_int_equal(phase_of(m, i) == NODE_STEP_DONE, is_done);
        assert_int_equal(node_at(i)->spec.availability, machine->availability);
        if (m->state == MAINTENANCE_INCOMPLETE && !is_done)
            expect_text(m->message, node_at(i)->description.hostname);
        if (!may_stop)
            assert_true(is_done || machine->is_off || machine->is_declining);
        is_whole = is_whole && is_done;
    }
    if (m->state == MAINTENANCE_DONE || !may_stop)
        assert_int_equal(m->state, is_whole ? MAINTENANCE_DONE : MAINTENANCE_INCOMPLETE);
}

TEST(test_any_run_keeps_the_order_and_tells_the_truth)
{
    for (uint64_t seed = 1; seed <= 300; seed++) {
        bool is_upgrade = seed % 2 == 0, may_stop = arrange(seed) && is_upgrade;

        assert_int_equal(is_upgrade ? upgrade() : reboot_all(s.managers < 3), 0);
        if (chance(20)) {
            for (uint64_t i = prng_below(&s.prng, 100); i > 0; i--)
                tick();
            may_stop =
                world_apply(&s.w, admit_maintenance_stop(world_admit(&s.w))) == 0 || may_stop;
        }
        run();
        check_end(may_stop);
        (void)tear_down(state);
    }
}

/* --- Examples */

TEST(test_workers_follow_the_first_together)
{
    cluster(3, 16);
    assert_int_equal(upgrade(), 0);
    expect_end(MAINTENANCE_DONE, "");
    assert_int_equal(s.most_active, MAINTENANCE_WORKERS_MAX);
}

TEST(test_the_leader_is_last)
{
    cluster(3, 3);
    s.leader = 1;
    assert_int_equal(upgrade(), 0);
    run_until(1, NODE_STEP_FETCHING);
    assert_int_equal(count_installs(), 2);
    expect_end(MAINTENANCE_DONE, "");
}

TEST(test_a_bad_package_reaches_no_second_node)
{
    cluster(3, 9);
    for (size_t i = 0; i < s.count; i++)
        s.machines[i].fails = true;
    assert_int_equal(upgrade(), 0);
    expect_end(MAINTENANCE_STOPPED, "it says no");
    assert_int_equal(count_installs(), 1);
}

TEST(test_a_second_run_catches_up)
{
    cluster(3, 5);
    switch_off(4);
    assert_int_equal(upgrade(), 0);
    expect_end(MAINTENANCE_INCOMPLETE, "skipped: h5");
    s.machines[4].is_off = false;
    report(4);
    assert_int_equal(upgrade(), 0);
    expect_end(MAINTENANCE_DONE, "");
    assert_int_equal(count_installs(), 5);
}

TEST(test_a_node_that_loses_the_version_is_named)
{
    cluster(1, 2);
    assert_int_equal(upgrade(), 0);
    run_until(1, NODE_STEP_DONE);
    s.machines[1].version = OLD;
    report(1);
    expect_end(MAINTENANCE_INCOMPLETE, "h2");
}

TEST(test_a_node_that_stays_away_stops_the_run)
{
    cluster(3, 4);
    assert_int_equal(reboot_all(false), 0);
    run_until(3, NODE_STEP_REBOOTING);
    switch_off(3);
    expect_end(MAINTENANCE_STOPPED, "h4: after 15 minutes the node has not come back");
    assert_int_equal(node_at(3)->spec.availability, AVAILABILITY_ACTIVE);
}

TEST(test_no_manager_stops_while_another_is_lost)
{
    cluster(3, 4);
    assert_int_equal(upgrade(), 0);
    run_until(3, NODE_STEP_INSTALLING);
    switch_off(1);
    expect_end(MAINTENANCE_STOPPED, "manager h2 is unreachable");
    assert_int_equal(count_installs(), 1);
}

TEST(test_a_restored_run_gives_no_commands)
{
    struct cluster restored;

    cluster(3, 4);
    assert_int_equal(reboot_all(false), 0);
    run_until(3, NODE_STEP_REBOOTING);
    restored = *store_the_cluster(s.w.store);
    restored.epoch++;
    assert_int_equal(world_apply(&s.w, transaction_update(world_admit(&s.w)->out, OBJECT_CLUSTER,
                                                          cluster_object(&restored))),
                     0);
    expect_end(MAINTENANCE_STOPPED, "restored from a backup");
    assert_int_equal(s.machines[3].boots, 0);
    assert_int_equal(node_at(3)->spec.availability, AVAILABILITY_ACTIVE);
}

TEST(test_refusals_change_nothing)
{
    cluster(3, 5);
    assert_int_equal(upgrade_with("shoal_9.3.9~debian12_amd64.deb", NULL), ERR_CONFLICT);
    expect_text(world_error.text, "older than 9.4.0");
    assert_int_equal(
        upgrade_with("shoal_9.5.0~debian12_amd64.deb", "shoal-9.6.0-linux-x86_64.tar.gz"),
        ERR_INVALID);
    assert_int_equal(upgrade_with("../shoal_9.5.0~debian12_amd64.deb", NULL), ERR_INVALID);

    s.machines[2].system = "debian11";
    assert_int_equal(upgrade(), 0);
    assert_int_equal(upgrade(), ERR_IN_USE);
    expect_end(MAINTENANCE_REFUSED, "debian11");
    switch_off(2);
    assert_int_equal(upgrade(), 0);
    expect_end(MAINTENANCE_REFUSED, "manager h3 is unreachable");
    assert_int_equal(count_installs(), 0);
}

TEST(test_a_reboot_costs_the_majority_only_by_force)
{
    char *worker[] = { unconst("h3") };

    cluster(2, 3);
    assert_int_equal(reboot_all(false), ERR_CONFLICT);
    expect_text(world_error.text, "--force");
    assert_int_equal(
        ask(&(struct maintenance_request){ .action = MAINTENANCE_REBOOT, .nodes = { worker, 1 } }),
        0);
    expect_end(MAINTENANCE_DONE, "");
    assert_int_equal(s.machines[0].boots + s.machines[1].boots, 0);
}

TEST(test_a_task_that_cannot_leave_stops_only_by_force)
{
    char *worker[] = { unconst("h2") };
    struct maintenance_request r = { .action = MAINTENANCE_REBOOT, .nodes = { worker, 1 } };
    const struct node_spec paused = { .role = ROLE_MANAGER, .availability = AVAILABILITY_PAUSE };
    mono_ns began;

    cluster(1, 2);
    assert_int_equal(world_apply(&s.w, admit_node_update(world_admit(&s.w), &s.w.nodes[0],
                                                         node_at(0)->version.index, &paused)),
                     0);
    began = s.w.now.mono;
    assert_int_equal(ask(&r), 0);
    expect_end(MAINTENANCE_STOPPED, "service web cannot leave");
    assert_int_equal(s.machines[1].boots, 0);
    r.is_forced = s.is_cramped = true;
    assert_int_equal(ask(&r), 0);
    expect_end(MAINTENANCE_DONE, "");
    assert_true(s.w.now.mono - began < 120 * NS_PER_S);
}

static void reboot_slowly(void)
{
    char *nodes[] = { unconst("h2"), unconst("h3") };

    cluster(3, 3);
    world_agents(&s.w);
    s.is_slow = true;
    assert_int_equal(
        ask(&(struct maintenance_request){ .action = MAINTENANCE_REBOOT, .nodes = { nodes, 2 } }),
        0);
    run_until(1, NODE_STEP_RESUMING);
}

TEST(test_a_reboot_waits_for_the_services_that_it_has_displaced)
{
    reboot_slowly();
    for (int64_t waited = 0; waited < 600 * SECOND; waited += TICK)
        tick();
    assert_int_equal(phase_of(stored(), 1), NODE_STEP_RESUMING);
    expect_text(stored()->steps.items[0].message, "service web is not healthy again");
    s.is_slow = false;
    expect_end(MAINTENANCE_DONE, "");
}

TEST(test_a_service_that_does_not_recover_stops_the_reboot)
{
    reboot_slowly();
    expect_end(MAINTENANCE_STOPPED, "after 15 minutes service web is not healthy again");
    assert_int_equal(s.machines[0].boots + s.machines[2].boots, 0);
}

static struct id start_members(enum restart_condition restarts)
{
    struct str_map_item check = { unconst(LABEL_PRIMARY_CMD), unconst("true") };
    struct task_container container = { .image = unconst("db:1"), .labels = { &check, 1 } };
    struct restart_policy policy = { .condition = restarts };
    const struct service_spec spec = { .name = unconst("db"),
                                       .task = { .container = &container, .restart = &policy },
                                       .mode.replicated =
                                           &(struct replicated){ .replicas = &(uint64_t){ 3 } } };
    struct id db;

    cluster(3, 3);
    assert_int_equal(world_apply(&s.w, admit_service_create(world_admit(&s.w), &spec, &db)), 0);
    (void)world_settle(&s.w);
    world_agents(&s.w);
    return db;
}

TEST(test_members_without_volumes_return_to_their_rebooted_nodes)
{
    const struct id db = start_members(RESTART_ANY);
    const struct id node = world_task(&s.w, &db, 1)->node_id;

    assert_int_equal(reboot_all(false), 0);
    run_until(index_of(&node), NODE_STEP_REBOOTING);
    world_report(&s.w, world_task(&s.w, &db, 1), TASK_SHUTDOWN, 0);
    expect_end(MAINTENANCE_DONE, "");
    assert_true(id_equal(&world_task(&s.w, &db, 1)->node_id, &node));
}

TEST(test_no_node_of_a_member_stops_while_another_member_is_missing)
{
    for (int reboots = 0; reboots <= 1; reboots++) {
        const struct id db = start_members(RESTART_NONE);

        world_report(&s.w, world_task(&s.w, &db, 1), TASK_FAILED, 1);
        assert_int_equal(reboots ? reboot_all(false) : upgrade(), 0);
        expect_end(MAINTENANCE_STOPPED, "after 15 minutes member db.1 does not serve");
        assert_int_equal(world_count(&s.w, &db, TASK_RUNNING), 2);
        assert_int_equal(reboot_all(true), 0);
        expect_end(MAINTENANCE_DONE, "");
        if (!reboots)
            (void)tear_down(NULL);
    }
}

TEST(test_a_service_that_was_broken_before_does_not_hold_a_reboot_up)
{
    cluster(3, 3); /* the tasks of web have not started yet */
    s.is_slow = true;
    assert_int_equal(reboot_all(false), 0);
    expect_end(MAINTENANCE_DONE, "");
}

TEST(test_a_reboot_takes_the_holder_of_a_volume_after_the_nodes_that_can_receive_it)
{
    enum { NONE = NODES_MAX };
    static const struct {
        const char *rule;
        size_t holders[4], mirrors[4], first;
    } rows[] = {
        { "a worker is first", { NONE }, { NONE }, 3 },
        { "unless it holds a volume", { 3, 2, NONE }, { NONE, NONE }, 1 },
        { "even the leader comes before holders", { 1, 2, 3, NONE }, { NONE, NONE, NONE }, 0 },
        { "a holder waits for the node of its mirror", { 0, 1, 2, 3 }, { 2, 2, NONE, 2 }, 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct coordinator_host host = { .voters = 3,
                                         .is_reachable = is_reachable,
                                         .send = take_command };

        cluster(3, 4);
        assert_int_equal(reboot_all(false), 0);
        while (stored()->state == MAINTENANCE_CHECKING)
            tick();
        for (size_t k = 0; k < 4 && rows[i].holders[k] != NONE; k++) {
            struct volume_mirror m = { 0 };
            struct volume v = { .id = s.w.nodes[k],
                                .name = (char[]){ (char)('a' + k), '\0' },
                                .node_id = s.w.nodes[rows[i].holders[k]],
                                .state = VOLUME_BOUND };

            if (rows[i].mirrors[k] != NONE) {
                m.set.mirror.node_id = s.w.nodes[rows[i].mirrors[k]];
                v.mirror = &m;
            }
            assert_int_equal(
                world_apply(&s.w, transaction_create(world_admit(&s.w)->out, OBJECT_VOLUME,
                                                     volume_object(&v))),
                0);
        }
        host.self = s.w.nodes[0];
        host.now = s.w.now.mono;
        assert_int_equal(
            world_apply(&s.w, coordinator_pass(&s.coordinator, &host, world_admit(&s.w))), 0);
        if (phase_of(stored(), rows[i].first) != NODE_STEP_DRAINING)
            fail_msg("%s", rows[i].rule);
        (void)tear_down(NULL);
    }
}

#define RUN "aaaaaaaaaaaaaaaaaaaaaaaaa"
#define EXPECT_BYTES(type, object, bytes) \
    expect_bytes(type, object, slice_of(bytes, sizeof(bytes) - 1))

static void expect_bytes(const struct fields *type, const void *object, struct slice wanted)
{
    struct buf bytes;

    buf_init(&bytes, KIB);
    assert_int_equal(fields_encode(type, object, &bytes, NULL), 0);
    assert_int_equal(bytes.len, wanted.len);
    assert_memory_equal(bytes.ptr, wanted.ptr, wanted.len);
    buf_deinit(&bytes);
}

/* Each release exchanges them with the next. */
TEST(test_messages_keep_their_bytes)
{
    char x[] = "x";
    const struct maintenance_command command = { { RUN },
                                                 COMMAND_INSTALL,
                                                 MAINTENANCE_UPGRADE,
                                                 &(struct maintenance_file){ x, x },
                                                 { RUN },
                                                 x,
                                                 true };
    const struct maintenance_answer answer = {
        { RUN }, COMMAND_REBOOT, COMMAND_DECLINED, x, x, x, 9, x
    };
    const struct piece_request piece = { x, 9 };

    EXPECT_BYTES(&maintenance_command_type, &command,
                 "\x87\x01\xb9" RUN "\x02\x03\x03\x01\x04\x82\x01\xa1x\x02\xa1x\x05\xb9" RUN
                 "\x06\xa1x\x07\xc3");
    EXPECT_BYTES(&maintenance_answer_type, &answer,
                 "\x88\x01\xb9" RUN "\x02\x04\x03\x03\x04\xa1x\x05\xa1x\x06\xa1x\x07\x09\x08\xa1x");
    EXPECT_BYTES(&piece_request_type, &piece, "\x82\x01\xa1x\x02\x09");
}

TEST(test_order_of_versions)
{
    static const char *const rising[] = { "",           "9.4",   "9.4.0~rc2", "9.4.0~rc10", "9.4.0",
                                          "9.4.0+fix1", "9.4.1", "9.10.0",    "10.0.0" };

    for (size_t i = 0; i < ARRAY_LEN(rising); i++)
        for (size_t k = 0; k < ARRAY_LEN(rising); k++) {
            int command = version_compare(rising[i], rising[k]);

            assert_int_equal((command > 0) - (command < 0), (i > k) - (i < k));
        }
}

static int upgrade_to(release_number release)
{
    char file[64];

    (void)snprintf(file, sizeof(file), "shoal_%s.0~debian12_amd64.deb", release_name(release).text);
    return upgrade_with(file, NULL);
}

static void run_this_release(void)
{
    cluster(1, 2);
    for (size_t i = 0; i < 2; i++) {
        s.machines[i].version = shoal_version;
        report(i);
    }
}

TEST(test_an_upgrade_skips_no_release)
{
    run_this_release();
    assert_int_equal(upgrade_to(release_current() + 2), ERR_CONFLICT);
    expect_text(world_error.text, "would skip a release");
    expect_text(world_error.text, release_name(release_current() + 1).text);
    assert_null(stored());
    assert_int_equal(upgrade_to(release_current() + 1), 0);
}

TEST(test_the_next_upgrade_waits_until_the_version_has_risen)
{
    struct cluster *c;
    char own[64];

    run_this_release();
    (void)snprintf(own, sizeof(own), "shoal_%s~debian12_amd64.deb", shoal_version);
    c = unconst(store_the_cluster(s.w.store));
    assert_int_equal(str_set(&c->oldest_release, release_name(RELEASE_PREVIOUS).text), 0);
    assert_int_equal(upgrade_to(release_current() + 1), ERR_CONFLICT);
    expect_text(world_error.text, "is not complete");
    assert_null(stored());
    assert_int_equal(upgrade_with(own, NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_run_keeps_the_order_and_tells_the_truth),
        cmocka_unit_test_teardown(test_workers_follow_the_first_together, tear_down),
        cmocka_unit_test_teardown(test_the_leader_is_last, tear_down),
        cmocka_unit_test_teardown(test_a_bad_package_reaches_no_second_node, tear_down),
        cmocka_unit_test_teardown(test_a_second_run_catches_up, tear_down),
        cmocka_unit_test_teardown(test_a_node_that_loses_the_version_is_named, tear_down),
        cmocka_unit_test_teardown(test_a_node_that_stays_away_stops_the_run, tear_down),
        cmocka_unit_test_teardown(test_no_manager_stops_while_another_is_lost, tear_down),
        cmocka_unit_test_teardown(test_a_restored_run_gives_no_commands, tear_down),
        cmocka_unit_test_teardown(test_refusals_change_nothing, tear_down),
        cmocka_unit_test_teardown(test_a_reboot_costs_the_majority_only_by_force, tear_down),
        cmocka_unit_test_teardown(test_a_task_that_cannot_leave_stops_only_by_force, tear_down),
        cmocka_unit_test_teardown(test_a_reboot_waits_for_the_services_that_it_has_displaced,
                                  tear_down),
        cmocka_unit_test_teardown(test_a_service_that_does_not_recover_stops_the_reboot, tear_down),
        cmocka_unit_test_teardown(test_a_service_that_was_broken_before_does_not_hold_a_reboot_up,
                                  tear_down),
        cmocka_unit_test_teardown(test_members_without_volumes_return_to_their_rebooted_nodes,
                                  tear_down),
        cmocka_unit_test_teardown(test_no_node_of_a_member_stops_while_another_member_is_missing,
                                  tear_down),
        cmocka_unit_test(
            test_a_reboot_takes_the_holder_of_a_volume_after_the_nodes_that_can_receive_it),
        cmocka_unit_test(test_messages_keep_their_bytes),
        cmocka_unit_test(test_order_of_versions),
        cmocka_unit_test_teardown(test_an_upgrade_skips_no_release, tear_down),
        cmocka_unit_test_teardown(test_the_next_upgrade_waits_until_the_version_has_risen,
                                  tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
