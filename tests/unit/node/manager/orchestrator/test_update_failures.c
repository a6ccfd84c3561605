/* What fails an update, and what does not. */
#include <stdio.h>
#include <string.h>

#include "node/shared/object/labels.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

#define IMAGE(name) "'TaskTemplate':{'ContainerSpec':{'Image':'" name "'}}"
#define ON_FAILURE  "'RestartPolicy':{'Condition':'on-failure'}"

static struct world w;
static struct id web;

/* Three replicas. The arguments are members of the task template and of the update settings. */
static void start(size_t nodes, const char *task, const char *update)
{
    char json[512];

    world_init(&w, nodes);
    (void)snprintf(json, sizeof(json),
                   "'Mode':{'Replicated':{'Replicas':3}},'TaskTemplate':{%s},"
                   "'UpdateConfig':{'Parallelism':1,%s}",
                   task, update);
    assert_int_equal(create_from(&w, json, &web), 0);
    change_run(&w, 10);
}

static void update(const char *json, unsigned seconds)
{
    assert_int_equal(update_from(&w, &web, json), 0);
    change_run(&w, seconds);
}

static void keep_no_history(void)
{
    int64_t none = 0;
    const struct cluster_spec spec = { .orchestration.task_history = &none };

    assert_int_equal(world_apply(&w, admit_cluster_change(
                                         world_admit(&w), store_the_cluster(w.store)->version.index,
                                         &(struct cluster_change){ .spec = &spec })),
                     0);
}

TEST(test_a_server_that_exits_with_0_is_rolled_back)
{
    static const char *const changes[] = {
        IMAGE("brief"),
        IMAGE("brief") ",'UpdateConfig':{'Parallelism':0}",
        IMAGE("brief") ",'UpdateConfig':{'Order':'start-first'}",
        IMAGE("brief") ",'UpdateConfig':{'Monitor':60000000000}",
        IMAGE("brief") ",'Labels':{'" LABEL_CANARY "':'1'}",
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(changes); i++) {
        start(1, i % 2 == 0 ? ON_FAILURE : "", "'FailureAction':'rollback'");
        keep_no_history();
        update(changes[i / 2], 30);
        assert_outcome(&w, &web, "rolled_back");
        assert_non_null(strstr(change_outcome_of(&w, &web, 0).reason, "status 0"));
        assert_int_equal(change_running(&w, &web, "web:1"), 3);
        assert_int_equal(store_count(w.store, OBJECT_TASK), 3);
        world_deinit(&w);
    }
}

TEST(test_servers_that_exit_with_0_are_not_done_when_the_update_continues)
{
    start(1, ON_FAILURE, "'FailureAction':'continue'");
    update(IMAGE("brief"), 30);
    assert_outcome(&w, &web, "failed");
    world_deinit(&w);
}

TEST(test_a_one_shot_service_is_updated_at_any_moment)
{
    for (unsigned seconds = 0; seconds < 10; seconds++) {
        start(1, ON_FAILURE ",'ContainerSpec':{'Image':'brief'}", "'FailureAction':'pause'");
        update("'TaskTemplate':{'ForceUpdate':1}", seconds);
        update("'TaskTemplate':{'ForceUpdate':2}", 30);
        assert_outcome(&w, &web, "done");
        world_deinit(&w);
    }
}

TEST(test_a_change_of_ports_is_in_progress_before_the_leader_has_seen_it)
{
    struct port port = { .published_port = 8080 };
    struct endpoint_spec endpoint = { .ports = { &port, 1 } };

    start(1, "", "'FailureAction':'pause'");
    for (port.target_port = 80; port.target_port <= 81; port.target_port++) {
        const struct service *s = store_service(w.store, &web);
        struct service_spec spec = s->spec; /* borrows */

        spec.endpoint = &endpoint;
        assert_int_equal(
            world_apply(&w, admit_service_update(world_admit(&w), &web, s->version.index, &spec)),
            0);
        assert_outcome(&w, &web, "in_progress");
        change_run(&w, 30);
        assert_outcome(&w, &web, "done");
    }
    world_deinit(&w);
}

/* --- Slots that cannot become ready */

/* New tasks of the first `slots` slots go to `state` instead of running. */
static void run_with_bad_slots(uint64_t slots, enum task_state state, unsigned seconds)
{
    while (seconds-- > 0) {
        struct store_iter it;

        world_advance(&w, SECOND);
        STORE_EACH_OF_SERVICE (&it, w.store, &web, t) {
            enum task_state to = MIN(t->desired_state, TASK_SHUTDOWN);

            if (to == TASK_RUNNING && t->slot <= slots &&
                strcmp(t->spec.container->image, "web:2") == 0)
                to = state;
            if (t->status.state >= TASK_ASSIGNED && t->status.state < to)
                world_report(&w, t, to, 1);
        }
        (void)world_settle(&w);
    }
}

TEST(test_a_slot_counts_once_against_the_ratio_and_gives_up_its_turn)
{
    static const enum task_state faults[] = { TASK_FAILED, TASK_REJECTED, TASK_STARTING };

    for (size_t i = 0; i < 2 * ARRAY_LEN(faults); i++)
        for (uint64_t bad = 1; bad <= 2; bad++) {
            start(3, "", "'MaxFailureRatio':0.4,'ProgressDeadline':60000000000");
            if (i % 2 == 0)
                keep_no_history();
            update(i % 2 == 0 ? IMAGE("web:2")
                              : IMAGE("web:2") ",'UpdateConfig':{'Order':'start-first'}",
                   0);
            run_with_bad_slots(bad, faults[i / 2], 200);
            assert_int_equal(change_running(&w, &web, "web:2"), bad == 1 ? 2 : 0);
            assert_int_equal(store_service(w.store, &web)->update_status->state,
                             bad == 1 ? UPDATE_COMPLETED : UPDATE_PAUSED);
            assert_outcome(&w, &web, bad == 1 ? "failed" : "paused");
            change_run(&w, 310);
            assert_outcome(&w, &web, bad == 1 ? "done" : "paused");
            world_deinit(&w);
        }
}

TEST(test_a_slot_that_had_no_node_does_not_hold_up_the_others)
{
    for (size_t i = 0; i < 4; i++) {
        start(2 + i / 2, "'Placement':{'MaxReplicas':1}",
              i % 2 == 0 ? "'Order':'stop-first'" : "'Order':'start-first'");
        if (w.node_count == 3)
            control_heard(w.control, &w.nodes[2], CONTROL_LEFT, w.now);
        pass(&w, 40);
        for (int round = 0; round < 2; round++) {
            update(round == 0 ? IMAGE("web:2") : IMAGE("web:3"), 0);
            for (int second = 0; second < 30; second++) {
                pass(&w, 1);
                assert_true(change_running(&w, &web, "web:1") + change_running(&w, &web, "web:2") +
                                change_running(&w, &web, "web:3") >=
                            1);
            }
            assert_int_equal(change_running(&w, &web, round == 0 ? "web:2" : "web:3"), 2);
            assert_outcome(&w, &web, "in_progress");
        }
        world_deinit(&w);
    }
}

TEST(test_updates_that_fit_nowhere_cost_no_replica)
{
    start(3, "", "'FailureAction':'pause'");
    update("'TaskTemplate':{'Placement':{'Constraints':['node.hostname==h9']}}", 30);
    update(IMAGE("web:2"), 30);
    update(IMAGE("web:3"), 610);
    assert_int_equal(change_running(&w, &web, "web:1"), 3);
    assert_outcome(&w, &web, "paused");
    world_deinit(&w);
}

TEST(test_the_delay_of_an_update_follows_the_stop_of_the_old_task)
{
    start(1, "", "'Order':'start-first','Monitor':20000000000,'Delay':10000000000");
    update(IMAGE("web:2"), 25);
    assert_int_equal(change_running(&w, &web, "web:1"), 2);
    assert_int_equal(change_running(&w, &web, "web:2"), 1);
    change_run(&w, 10);
    assert_int_equal(change_running(&w, &web, "web:2"), 2);
    world_deinit(&w);
}

TEST(test_the_last_old_task_stays_until_a_new_one_has_outlived_the_monitor_time)
{
    static const struct {
        const char *change;
        size_t stay;
    } rows[] = {
        { IMAGE("web:2"), 1 },
        { IMAGE("web:2") ",'UpdateConfig':{'Parallelism':2}", 1 },
        { IMAGE("web:2") ",'UpdateConfig':{'Parallelism':3}", 0 },
        { IMAGE("web:2") ",'UpdateConfig':{'Parallelism':0}", 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start(2, "", "'Monitor':30000000000");
        update(rows[i].change, 30);
        assert_int_equal(change_running(&w, &web, "web:1"), rows[i].stay);
        assert_int_equal(change_running(&w, &web, "web:2"), 3 - rows[i].stay);
        change_run(&w, 10);
        assert_int_equal(change_running(&w, &web, "web:2"), 3);
        change_run(&w, 30);
        assert_outcome(&w, &web, "done");
        world_deinit(&w);
    }
}

TEST(test_a_delay_may_be_longer_than_the_progress_deadline)
{
    static const char *const settings[] = {
        "'Delay':900000000000",
        "'Delay':900000000000,'Order':'start-first','Monitor':700000000000",
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        start(1, "", settings[i]);
        update(IMAGE("web:2"), 1550);
        assert_int_equal(change_outcome_of(&w, &web, 0).state, OUTCOME_IN_PROGRESS);
        change_run(&w, 3400);
        assert_outcome(&w, &web, "done");
        world_deinit(&w);
    }
}

/* --- Restart delays */

#define DAY   (86400 * SECOND)
#define DAILY "'RestartPolicy':{'Delay':86400000000000}"

/* Ends the task of slot 1, and starts the next. Returns the time between. */
static int64_t wait_after(enum task_state end)
{
    int64_t wait;

    world_report(&w, world_task(&w, &web, 1), end, 0);
    (void)world_settle(&w);
    wait = world_task(&w, &web, 1)->start_after - w.now.wall;
    world_advance(&w, wait);
    change_run(&w, 2);
    return wait;
}

TEST(test_only_failures_lengthen_the_delay_and_nothing_shortens_it)
{
    start(1, DAILY, "'FailureAction':'pause'");
    for (int i = 0; i < 4; i++)
        assert_int_equal(wait_after(i == 0 ? TASK_COMPLETE : TASK_FAILED), DAY);
    update("'TaskTemplate':{'RestartPolicy':{'Delay':100000000000}}", 20);
    for (int i = 0; i < 4; i++)
        assert_int_equal(wait_after(TASK_COMPLETE), 100 * SECOND);
    assert_int_equal(wait_after(TASK_FAILED), 200 * SECOND);
    assert_int_equal(wait_after(TASK_FAILED), 300 * SECOND);
    world_deinit(&w);
}

/* At some of these moments an old task fails while its slot waits for the update. */
TEST(test_an_update_that_ends_a_crash_loop_does_not_wait_for_the_back_off)
{
    for (unsigned seconds = 20; seconds < 40; seconds++) {
        start(1, "'ContainerSpec':{'Image':'bad'}", "'Delay':2000000000");
        change_run(&w, seconds);
        update(IMAGE("web:2"), 15);
        assert_int_equal(change_running(&w, &web, "web:2"), 3);
        world_deinit(&w);
    }
}

TEST(test_a_daily_task_keeps_its_time_on_another_node)
{
    start(3, DAILY ",'ContainerSpec':{'Image':'brief'}", "'Order':'start-first'");
    set_node(&w, 1, AVAILABILITY_DRAIN);
    control_heard(w.control, &w.nodes[2], CONTROL_LEFT, w.now);
    change_run(&w, 60);
    assert_int_equal(world_count(&w, &web, TASK_COMPLETE), 3);
    world_advance(&w, DAY);
    change_run(&w, 10);
    assert_int_equal(world_count(&w, &web, TASK_COMPLETE), 6);
    world_deinit(&w);
}

TEST(test_one_run_proves_a_daily_task_but_not_a_restart_loop)
{
    start(1, DAILY ",'ContainerSpec':{'Image':'brief'}", "'FailureAction':'pause'");
    assert_outcome(&w, &web, "done");
    update("'TaskTemplate':{'ForceUpdate':1}", 30);
    assert_outcome(&w, &web, "done");
    assert_int_equal(create_from(&w, IMAGE("brief"), &web), 0);
    change_run(&w, 30);
    assert_outcome(&w, &web, "failed");
    world_deinit(&w);
}

TEST(test_scaling_or_repeating_does_not_make_servers_that_exit_with_0_done)
{
    static const char *const next[] = { "'Mode':{'Replicated':{'Replicas':4}}", IMAGE("brief"),
                                        "'TaskTemplate':{'ForceUpdate':1}" };

    for (unsigned i = 0; i < 30; i++) {
        start(1, ON_FAILURE, "'FailureAction':'continue'");
        update(IMAGE("brief"), i / 3);
        update(next[i % 3], 30);
        assert_outcome(&w, &web, "failed");
        world_deinit(&w);
    }
}

TEST(test_a_periodic_task_that_is_caught_at_work_may_become_quicker)
{
    start(1, "'RestartPolicy':{'Delay':3600000000000}", "'FailureAction':'pause'");
    update(IMAGE("brief"), 30);
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

static void end_task(const struct task *t, enum task_state state, enum task_cause cause)
{
    struct reported row = { .task_id = t->id,
                            .status = { .state = state, .cause = cause, .timestamp = w.now.wall } };
    const struct report report = { .sequence = 1, .tasks = { .items = &row, .count = 1 } };

    assert_int_equal(control_reported(w.control, &t->node_id, &report, w.now), 0);
    (void)world_settle(&w);
}

TEST(test_only_failures_of_the_program_use_up_attempts)
{
    start(1, "'RestartPolicy':{'Condition':'on-failure','MaxAttempts':2}", "'Delay':0");
    for (uint64_t failures = 0; failures <= 2; failures++) {
        end_task(world_task(&w, &web, 1), TASK_SHUTDOWN, TASK_CAUSE_UNKNOWN);
        change_run(&w, 3);
        assert_int_equal(change_running(&w, &web, "web:1"), 3);
        end_task(world_task(&w, &web, 1), TASK_FAILED, TASK_CAUSE_MACHINE);
        assert_int_equal(world_task(&w, &web, 1)->start_after,
                         w.now.wall + RESTART_DELAY_DEFAULT_NS);
        assert_int_equal(world_task(&w, &web, 1)->restart_count, failures);
        change_run(&w, 8);
        end_task(world_task(&w, &web, 1), TASK_FAILED, TASK_CAUSE_UNKNOWN);
        change_run(&w, 15);
    }
    assert_int_equal(change_running(&w, &web, "web:1"), 2);
    world_deinit(&w);
}

TEST(test_a_power_cut_restarts_no_task_whose_condition_is_none)
{
    start(1, "'RestartPolicy':{'Condition':'none'}", "'Delay':0");
    end_task(world_task(&w, &web, 1), TASK_FAILED, TASK_CAUSE_MACHINE);
    change_run(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:1"), 2);
    world_deinit(&w);
}

static const struct task *running_new_task(void)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w.store, &web, t)
        if (t->status.state == TASK_RUNNING && strcmp(t->spec.container->image, "web:2") == 0)
            return t;
    return NULL;
}

TEST(test_power_cuts_fail_no_update)
{
    static const char *const changes[] = {
        IMAGE("web:2"),
        IMAGE("web:2") ",'Labels':{'" LABEL_CANARY "':'1'}",
    };

    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        start(1, "", "'FailureAction':'rollback','Monitor':60000000000");
        update(changes[i], 8);
        for (int cuts = 0; cuts < 4; cuts++) {
            assert_non_null(running_new_task());
            end_task(running_new_task(), TASK_FAILED, TASK_CAUSE_MACHINE);
            change_run(&w, 8);
        }
        change_run(&w, 300);
        assert_int_equal(change_running(&w, &web, "web:2"), i == 0 ? 3 : 1);
        if (i == 0)
            assert_outcome(&w, &web, "done");
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_server_that_exits_with_0_is_rolled_back),
        cmocka_unit_test(test_servers_that_exit_with_0_are_not_done_when_the_update_continues),
        cmocka_unit_test(test_a_one_shot_service_is_updated_at_any_moment),
        cmocka_unit_test(test_a_change_of_ports_is_in_progress_before_the_leader_has_seen_it),
        cmocka_unit_test(test_a_slot_counts_once_against_the_ratio_and_gives_up_its_turn),
        cmocka_unit_test(test_a_slot_that_had_no_node_does_not_hold_up_the_others),
        cmocka_unit_test(test_updates_that_fit_nowhere_cost_no_replica),
        cmocka_unit_test(test_the_delay_of_an_update_follows_the_stop_of_the_old_task),
        cmocka_unit_test(
            test_the_last_old_task_stays_until_a_new_one_has_outlived_the_monitor_time),
        cmocka_unit_test(test_a_delay_may_be_longer_than_the_progress_deadline),
        cmocka_unit_test(test_only_failures_lengthen_the_delay_and_nothing_shortens_it),
        cmocka_unit_test(test_an_update_that_ends_a_crash_loop_does_not_wait_for_the_back_off),
        cmocka_unit_test(test_a_daily_task_keeps_its_time_on_another_node),
        cmocka_unit_test(test_one_run_proves_a_daily_task_but_not_a_restart_loop),
        cmocka_unit_test(test_scaling_or_repeating_does_not_make_servers_that_exit_with_0_done),
        cmocka_unit_test(test_a_periodic_task_that_is_caught_at_work_may_become_quicker),
        cmocka_unit_test(test_only_failures_of_the_program_use_up_attempts),
        cmocka_unit_test(test_a_power_cut_restarts_no_task_whose_condition_is_none),
        cmocka_unit_test(test_power_cuts_fail_no_update),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
