/* What the leader does about nodes that are up, but half broken. */
#include <stdio.h>
#include <string.h>

#include "node/manager/explain/health.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

#define NODES 3
#define THREE "'Mode':{'Replicated':{'Replicas':3}}"
#define WITH_DATA                                                                                \
    THREE ",'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'bind','Source':'/a','Target':'/" \
          "a'}]}}"

static struct world w;
static bool is_cut[NODES];

static bool is_linked(UNUSED void *ctx, const struct id *node)
{
    for (size_t i = 0; i < NODES; i++)
        if (id_equal(node, &w.nodes[i]))
            return !is_cut[i];
    return false;
}

static void cut(size_t node, bool is)
{
    is_cut[node] = is;
    control_link_lost(w.control);
    (void)world_settle(&w);
}

/* Only the nodes that have a link obey. */
static void run(int seconds)
{
    struct store_iter it;

    while (seconds-- > 0) {
        STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t) {
            enum task_state to = MIN(t->desired_state, TASK_SHUTDOWN);

            if (t->status.state >= TASK_ASSIGNED && t->status.state < to &&
                is_linked(NULL, &t->node_id))
                world_report(&w, t, to, 0);
        }
        world_advance(&w, SECOND);
        (void)world_settle(&w);
    }
}

static const struct condition *condition_of(size_t node)
{
    return condition_worst(&store_node(w.store, &w.nodes[node])->status.conditions);
}

static struct id create(const char *json)
{
    char named[512];
    struct id id;

    (void)snprintf(named, sizeof(named), "'Name':'s%zu',%s", store_count(w.store, OBJECT_SERVICE),
                   json);
    assert_int_equal(create_from(&w, named, &id), 0);
    return id;
}

static const struct task *task_on(size_t node, const struct id *service)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w.store, service, t)
        if (task_is_live(t) && id_equal(&t->node_id, &w.nodes[node]))
            return t;
    return NULL;
}

static int set_up(UNUSED void **state)
{
    memset(is_cut, 0, sizeof(is_cut));
    world_init(&w, NODES);
    control_set_linked(w.control, is_linked);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

TEST(test_without_a_link_only_harmless_tasks_that_never_ran_go_elsewhere)
{
    struct id old = create(THREE), web, db, later;

    run(10);
    cut(2, true);
    web = create(THREE);
    db = create(WITH_DATA);
    run(8);
    assert_null(condition_of(2));
    assert_non_null(task_on(2, &web));
    run(5);
    assert_true(change_doctor_says(&w, "no link since"));
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 3);
    assert_null(task_on(2, &web));
    later = create("'Mode':{'Global':{}}");
    assert_int_equal(update_from(&w, &web, "'TaskTemplate':{'ForceUpdate':1}"), 0);
    run(400);
    assert_outcome(&w, &web, "done");
    assert_int_equal(task_on(2, &later)->status.state, TASK_PENDING);
    assert_non_null(task_on(2, &old));
    assert_int_equal(world_live(&w, &db), 3); /* it may be writing there */
    assert_true(why_says(&w, &db, "no link since"));
}

TEST(test_a_condition_that_lasts_writes_nothing_also_under_a_new_leader)
{
    uint64_t index;

    cut(2, true);
    run(20);
    index = w.index;
    run(100);
    change_leader(&w);
    run(100);
    assert_int_equal(w.index, index);
}

TEST(test_nothing_moves_while_most_nodes_look_sick)
{
    struct id web;

    cut(1, true);
    web = create(THREE);
    run(5);
    cut(2, true);
    run(60);
    assert_non_null(task_on(1, &web));
    assert_int_equal(world_live(&w, &web), 3);
    cut(2, false);
    run(2);
    assert_null(task_on(1, &web));
}

TEST(test_running_tasks_leave_a_bad_disk_late_and_only_for_a_successor)
{
    struct id web = create(THREE), db = create(WITH_DATA);
    struct id each = create(THREE ",'TaskTemplate':{'Placement':{'MaxReplicas':1}}");

    run(10);
    report_fault(&w, 2, CONDITION_DISK, "read-only");
    run(290);
    assert_non_null(task_on(2, &web));
    run(2000);
    assert_null(task_on(2, &web));
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 3);
    assert_non_null(task_on(2, &db));
    assert_non_null(task_on(2, &each));
    report_fault(&w, 2, CONDITION_DISK, NULL);
    assert_int_equal(world_live(&w, &each), 3);
}

TEST(test_a_node_that_has_recovered_is_avoided_for_longer_after_each_relapse)
{
    struct id web, everywhere;
    wall_ns since = w.now.wall;

    for (int i = 0; i < 2; i++) {
        report_fault(&w, 2, CONDITION_DISK, "hangs");
        report_fault(&w, 2, CONDITION_DISK, NULL);
        run(50);
    }
    web = create(THREE);
    everywhere = create("'Mode':{'Global':{}}");
    run(60);
    assert_null(task_on(2, &web));
    assert_int_equal(world_count(&w, &everywhere, TASK_RUNNING), 3);
    assert_true(condition_of(2)->is_over);
    assert_int_equal(condition_of(2)->since, since);
    run(20);
    assert_null(condition_of(2));
}

TEST(test_failed_starts_count_only_if_the_service_runs_elsewhere)
{
    for (size_t i = 0; i < 6; i++) {
        struct id web = create(THREE);

        assert_null(condition_of(2));
        if (i >= 3)
            world_report(&w, task_on(0, &web), TASK_RUNNING, 0);
        (void)world_settle(&w);
        world_report(&w, task_on(2, &web), TASK_REJECTED, 0);
        (void)world_settle(&w);
    }
    assert_true(change_doctor_says(&w, "starts fail since"));
}

TEST(test_the_clock_that_differs_from_most_is_wrong_even_that_of_the_leader)
{
    for (size_t i = 0; i < NODES; i++)
        control_saw_clock(w.control, &w.nodes[i], w.now.wall - (i == 0 ? 0 : 3600 * SECOND), w.now);
    run(1);
    assert_string_equal(condition_of(0)->evidence, "it is 3600 s ahead of the other nodes");
    assert_null(condition_of(1));
    assert_null(condition_of(2));
}

static uint64_t counted_tasks(const struct id *service)
{
    struct service_counts count;

    (void)world_settle(&w);
    health_count_tasks(w.store, store_service(w.store, service), &count);
    return count.running;
}

TEST(test_after_a_blackout_a_task_counts_once_its_node_has_connected)
{
    struct id service = world_service(&w, "spread", NODES);

    (void)world_settle(&w);
    change_run(&w, 3);
    assert_int_equal(counted_tasks(&service), NODES);
    is_cut[NODES - 1] = true;
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    control_heard(w.control, &w.nodes[0], CONTROL_ALIVE, w.now);
    assert_int_equal(counted_tasks(&service), 1);
    for (size_t i = 0; i < NODES; i++)
        control_heard(w.control, &w.nodes[i], CONTROL_ALIVE, w.now);
    assert_int_equal(counted_tasks(&service), NODES - 1);
    is_cut[NODES - 1] = false;
    control_heard(w.control, &w.nodes[NODES - 1], CONTROL_ALIVE, w.now);
    assert_int_equal(counted_tasks(&service), NODES);
    assert_int_equal(store_count(w.store, OBJECT_TASK), NODES);
}

TEST(test_a_new_leader_writes_nothing_about_nodes_that_gossip_knows)
{
    (void)world_settle(&w);
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    for (size_t i = 0; i < NODES; i++) {
        is_cut[i] = true;
        control_heard(w.control, &w.nodes[i], CONTROL_ALIVE, w.now);
    }
    assert_int_equal(world_settle(&w), 0);
}

TEST(test_a_change_is_neither_done_nor_overdue_until_the_nodes_have_reported)
{
    struct id service;

    assert_int_equal(create_from(&w, THREE ",'UpdateConfig':{'Monitor':60000000000}", &service), 0);
    change_run(&w, 3);
    control_stop(w.control);
    w.now.wall += 3600 * SECOND;
    control_start(w.control, w.store, w.now);
    (void)world_settle(&w);
    assert_outcome(&w, &service, "in_progress");
    for (size_t i = 0; i < NODES; i++)
        control_heard(w.control, &w.nodes[i], CONTROL_ALIVE, w.now);
    (void)world_settle(&w);
    assert_outcome(&w, &service, "done");
}

TEST(test_an_update_is_not_judged_by_rows_from_before_a_blackout)
{
    const struct id web = world_service(&w, "web", NODES);

    change_run(&w, 30);
    world_change(&w, &web, NODES, "web:2", NULL);
    (void)world_settle(&w);
    control_stop(w.control);
    w.now.wall += 3600 * SECOND;
    control_start(w.control, w.store, w.now);
    control_doubt_unlinked(w.control, w.store);
    for (int is_linked = 0; is_linked < 2; is_linked++) {
        for (size_t i = 0; i < NODES; i++) {
            is_cut[i] = !is_linked;
            control_heard(w.control, &w.nodes[i], CONTROL_ALIVE, w.now);
        }
        assert_int_equal(counted_tasks(&web) > 0, is_linked);
        assert_int_equal(store_service(w.store, &web)->update_status->state, UPDATE_UPDATING);
    }
}

TEST(test_a_leader_whose_clock_is_behind_the_others_moves_no_time)
{
    const struct id web = world_service(&w, "web", 1);
    wall_ns since;

    change_run(&w, 30);
    since = world_task(&w, &web, 1)->running_since;
    for (size_t i = 1; i < NODES; i++)
        control_saw_clock(w.control, &w.nodes[i], w.now.wall, w.now);
    w.now.wall -= 86400 * SECOND;
    run(2);
    assert_int_equal(world_task(&w, &web, 1)->running_since, since);
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_without_a_link_only_harmless_tasks_that_never_ran_go_elsewhere),
        CASE(test_a_condition_that_lasts_writes_nothing_also_under_a_new_leader),
        CASE(test_nothing_moves_while_most_nodes_look_sick),
        CASE(test_running_tasks_leave_a_bad_disk_late_and_only_for_a_successor),
        CASE(test_a_node_that_has_recovered_is_avoided_for_longer_after_each_relapse),
        CASE(test_failed_starts_count_only_if_the_service_runs_elsewhere),
        CASE(test_the_clock_that_differs_from_most_is_wrong_even_that_of_the_leader),
        CASE(test_after_a_blackout_a_task_counts_once_its_node_has_connected),
        CASE(test_an_update_is_not_judged_by_rows_from_before_a_blackout),
        CASE(test_a_leader_whose_clock_is_behind_the_others_moves_no_time),
        CASE(test_a_new_leader_writes_nothing_about_nodes_that_gossip_knows),
        CASE(test_a_change_is_neither_done_nor_overdue_until_the_nodes_have_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
