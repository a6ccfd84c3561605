/* Times from a wrong clock delay nothing once the clock is right. */
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

#define DAYS(n) ((n)*INT64_C(86400) * (wall_ns)NS_PER_S)

static struct world w;

static void set_clock(wall_ns by)
{
    w.now.wall += by;
    control_saw_clock(w.control, &w.nodes[0], w.now.wall, w.now);
    (void)world_settle(&w);
}

static void report_at(const struct id *task, enum task_state state, wall_ns time)
{
    wall_ns right = w.now.wall;

    w.now.wall = time;
    world_report(&w, store_task(w.store, task), state, 1);
    w.now.wall = right;
    (void)world_settle(&w);
}

static struct id start(void)
{
    struct id web = world_service(&w, "web", 1);

    change_run(&w, 30);
    return web;
}

TEST(test_a_task_restarts_after_its_delay_whatever_the_clock_of_its_node)
{
    const wall_ns offsets[] = { -DAYS(9), DAYS(9), 90 * SECOND };
    const struct id web = start();

    for (size_t i = 0; i < ARRAY_LEN(offsets); i++) {
        const struct id task = world_task(&w, &web, 1)->id;
        wall_ns time = w.now.wall + offsets[i];
        uint64_t applied;

        report_at(&task, TASK_FAILED, time);
        change_run(&w, 3);
        assert_int_equal(change_running(&w, &web, "web:1"), 0);
        change_run(&w, 60);
        assert_int_equal(change_running(&w, &web, "web:1"), 1);
        applied = store_applied(w.store);
        report_at(&task, TASK_FAILED, time); /* as its row differs */
        assert_int_equal(store_applied(w.store), applied);
    }
}

TEST(test_a_restart_that_was_planned_ahead_keeps_only_its_delay)
{
    const struct id web = start(), task = world_task(&w, &web, 1)->id;
    uint64_t applied;

    set_clock(DAYS(9));
    report_at(&task, TASK_FAILED, w.now.wall);
    set_clock(-DAYS(9));
    change_run(&w, 3);
    assert_int_equal(change_running(&w, &web, "web:1"), 0);
    change_run(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:1"), 1);
    applied = store_applied(w.store);
    control_reset(w.control);
    change_run(&w, 300);
    assert_int_equal(store_applied(w.store), applied);
}

TEST(test_an_update_that_began_ahead_converges)
{
    const struct id web = start();

    set_clock(DAYS(9));
    world_change(&w, &web, 1, "web:2", NULL);
    change_run(&w, 4);
    assert_int_equal(change_outcome_of(&w, &web, 0).state, OUTCOME_IN_PROGRESS);
    set_clock(-DAYS(9));
    change_run(&w, 60);
    assert_int_equal(change_outcome_of(&w, &web, 0).state, OUTCOME_DONE);
}

TEST(test_a_leader_whose_clock_was_never_set_moves_no_time)
{
    const struct id web = start();
    wall_ns since = world_task(&w, &web, 1)->running_since;

    set_clock(-DAYS(3650));
    assert_int_equal(world_task(&w, &web, 1)->running_since, since);
}

static int set_up(UNUSED void **state)
{
    world_init(&w, 1);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

int main(void)
{
#define CASE(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        CASE(test_a_task_restarts_after_its_delay_whatever_the_clock_of_its_node),
        CASE(test_a_restart_that_was_planned_ahead_keeps_only_its_delay),
        CASE(test_an_update_that_began_ahead_converges),
        CASE(test_a_leader_whose_clock_was_never_set_moves_no_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
