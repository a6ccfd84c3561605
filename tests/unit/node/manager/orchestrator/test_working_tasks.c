/* No change and no repair leaves fewer working tasks for a reason that the managers could know. */
#include <stdio.h>
#include <string.h>

#include "node/manager/scheduler/successor.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

#define NEXT(task) "'TaskTemplate':{'ContainerSpec':{'Image':'web:2'}," task "}"
#define TOO_LARGE  NEXT("'Resources':{'Reservations':{'MemoryBytes':9000000000000}}")
#define BROKEN                                                                                  \
    "'TaskTemplate':{'ContainerSpec':{'Image':'bad'}},'UpdateConfig':{'Parallelism':1,'Delay':" \
    "5000000000}"
#define TWO_REPLICAS "'Mode':{'Replicated':{'Replicas':2}}"

static struct world w;
static struct id web;

static void start(size_t nodes, const char *json)
{
    world_init(&w, nodes);
    world_upgrade(&w);
    assert_int_equal(create_from(&w, json, &web), 0);
    change_run(&w, 10);
}

static void update(const char *json)
{
    assert_int_equal(update_from(&w, &web, json), 0);
    change_run(&w, 30);
}

/* The index of the node of a running task with the first spec. */
static size_t find_old(const struct task **out)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w.store, &web, t)
        for (size_t i = 0; i < w.node_count; i++)
            if (t->spec_version == 1 && task_is_live(t) && t->status.state == TASK_RUNNING &&
                id_equal(&t->node_id, &w.nodes[i])) {
                *out = t;
                return i;
            }
    fail();
    return 0;
}

TEST(test_an_update_that_fits_nowhere_stops_nothing_and_says_why)
{
    static const char *const rows[][2] = {
        { TOO_LARGE, "lower the service's reservations" },
        { TOO_LARGE ",'UpdateConfig':{'Parallelism':0}", "insufficient resources on 1 node" },
        { NEXT("'Placement':{'Constraints':['node.hostname==h9']}"), "correct its constraints" },
        { NEXT("'Placement':{'Platforms':[{'Architecture':'s390x'}]}"), "platform" },
        { NEXT("'Placement':{'MaxReplicas':1}"), "replicas per node" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        start(1, TWO_REPLICAS);
        update(rows[i][0]);
        assert_int_equal(change_running(&w, &web, "web:1"), 2);
        assert_true(why_says(&w, &web, rows[i][1]));
        change_run(&w, 600);
        assert_outcome(&w, &web, "paused");
        assert_non_null(strstr(change_outcome_of(&w, &web, 0).reason, rows[i][1]));
        assert_int_equal(store_count(w.store, OBJECT_TASK), 2);
        world_deinit(&w);
    }
}

TEST(test_a_task_may_take_the_room_of_its_predecessor_but_two_may_not_take_the_same)
{
    static const int tenths[] = { 4, 3, 6 }; /* of the node's memory */
    char json[256];

    start(1, TWO_REPLICAS ",'UpdateConfig':{'Parallelism':0}");
    for (size_t i = 0; i < ARRAY_LEN(tenths); i++) {
        (void)snprintf(
            json, sizeof(json), NEXT("'Resources':{'Reservations':{'MemoryBytes':%lld}}"),
            (long long)store_node(w.store, &w.nodes[0])->description.resources.memory_bytes / 10 *
                tenths[i]);
        update(json);
        assert_int_equal(change_running(&w, &web, "web:2"), 2);
        assert_outcome(&w, &web, tenths[i] < 6 ? "done" : "in_progress");
    }
    world_deinit(&w);
}

TEST(test_a_held_update_continues_when_its_obstacle_is_gone)
{
    start(1, TWO_REPLICAS);
    set_node(&w, 0, AVAILABILITY_PAUSE);
    update(NEXT("'ForceUpdate':1"));
    assert_int_equal(change_running(&w, &web, "web:1"), 2);
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    change_run(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:2"), 2);
    assert_null(update_obstacle(store_service(w.store, &web)));
    world_deinit(&w);
}

TEST(test_a_slot_that_a_halted_update_has_not_reached_keeps_its_spec)
{
    enum { CRASH, DRAIN, LOSS, ENDS };

    for (int i = 0; i < 4 * ENDS; i++) {
        const bool is_held = i / ENDS % 2 == 1, is_global = i / ENDS >= 2;
        const struct task *old = NULL;
        size_t node;

        start(2, is_global ? "'Mode':{'Global':{}}" : TWO_REPLICAS);
        update(is_held ? TOO_LARGE : BROKEN);
        node = find_old(&old);
        if (i % ENDS == CRASH)
            world_report(&w, old, TASK_FAILED, 1);
        else if (i % ENDS == DRAIN || is_global)
            set_node(&w, node, AVAILABILITY_DRAIN);
        else
            control_heard(w.control, &w.nodes[node], CONTROL_LEFT, w.now);
        change_run(&w, 40);
        set_node(&w, node, AVAILABILITY_ACTIVE);
        change_run(&w, 10);
        print_message("  case %d\n", i);
        assert_int_equal(change_running(&w, &web, "web:1"), is_held ? 2 : 1);
        world_deinit(&w);
    }
}

TEST(test_a_drain_stops_global_tasks_last)
{
    const struct task *old = NULL;
    struct id agent;

    start(2, "'Mode':{'Replicated':{'Replicas':1}}");
    assert_int_equal(create_from(&w, "'Name':'agent','Mode':{'Global':{}}", &agent), 0);
    change_run(&w, 10);
    set_node(&w, find_old(&old), AVAILABILITY_DRAIN);
    change_run(&w, 2);
    assert_int_equal(change_running(&w, &web, "web:1"), 2);
    assert_int_equal(change_running(&w, &agent, "web:1"), 2);
    change_run(&w, 20);
    assert_int_equal(change_running(&w, &agent, "web:1"), 1);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_update_that_fits_nowhere_stops_nothing_and_says_why),
        cmocka_unit_test(
            test_a_task_may_take_the_room_of_its_predecessor_but_two_may_not_take_the_same),
        cmocka_unit_test(test_a_held_update_continues_when_its_obstacle_is_gone),
        cmocka_unit_test(test_a_slot_that_a_halted_update_has_not_reached_keeps_its_spec),
        cmocka_unit_test(test_a_drain_stops_global_tasks_last),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
