/* Turns stay short in large clusters, and nothing is left undone for it. */
#include <stdio.h>

#include "node/control/dispatch/pace.h"
#include "tests/support/unit.h"
#include "tests/unit/node_control/support_cluster.h"

static struct world w;

TEST(test_services_that_a_turn_has_no_time_for_come_next)
{
    struct id services[8];
    struct control_output out;

    world_init(&w, 10);
    for (size_t i = 0; i < ARRAY_LEN(services); i++) {
        char name[16];

        (void)snprintf(name, sizeof(name), "s%zu", i);
        services[i] = world_service(&w, name, 600);
    }
    assert_int_equal(control_turn(w.control, w.store, w.now, &out), 0);
    assert_in_range(out.plan.changes.count, 600, 3 * 600);
    assert_int_equal(out.deadline_ns, w.now.mono);
    world_plan(&w, &out);
    (void)world_settle(&w);
    world_agents(&w);
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        assert_int_equal(world_count(&w, &services[i], TASK_RUNNING), 600);
    world_deinit(&w);
}

TEST(test_a_waiting_task_gets_what_a_task_of_another_service_frees)
{
    struct resources all = { .nano_cpus = 4 * SECOND };
    struct task_spec task = { .resources =
                                  &(struct resource_requirements){ .reservations = &all } };
    struct id first, second;

    world_init(&w, 1);
    first = world_create(&w, "first", 1, task, NULL);
    world_agents(&w);
    second = world_create(&w, "second", 1, task, NULL);
    world_change(&w, &first, 0, "web:1", NULL);
    assert_int_equal(world_count(&w, &second, TASK_PENDING), 1);
    world_agents(&w);
    assert_int_equal(world_count(&w, &second, TASK_ASSIGNED), 1);
    world_deinit(&w);
}

/* Returns how many nodes got all their rows. */
static size_t dispatch(void)
{
    struct dispatcher_output out;
    size_t count = 0;

    assert_int_equal(dispatcher_turn(w.dispatcher, w.store, &out), 0);
    for (size_t i = 0; i < out.count; i++)
        count += out.items[i].frame.assign->base == 0;
    dispatcher_output_deinit(&out);
    return count;
}

TEST(test_nodes_that_connect_at_once_are_served_in_several_turns)
{
    size_t served;

    world_init(&w, 200);
    assert_int_equal(dispatcher_new(&w.dispatcher), 0);
    for (size_t i = 0; i < w.node_count; i++)
        assert_int_equal(dispatcher_hello(w.dispatcher, &w.nodes[i], &(struct hello){ 0 }), 0);
    served = dispatch();
    assert_in_range(served, 1, w.node_count / 2);
    assert_int_equal(dispatcher_routed(w.dispatcher, w.store), 0);
    for (int turn = 0; turn < 10 && dispatcher_is_due(w.dispatcher); turn++)
        served += dispatch();
    assert_int_equal(served, w.node_count);
    assert_int_equal(dispatcher_routed(w.dispatcher, w.store), w.index);
    dispatcher_free(w.dispatcher);
    world_deinit(&w);
}

TEST(test_the_dispatcher_goes_at_the_pace_of_most_nodes)
{
    struct dispatcher_pace pace = { 0 };

    dispatcher_pace_sent(&pace, PACE_NODES_MIN - 1, NS_PER_S);
    assert_int_equal(pace.next_turn, 0);
    dispatcher_pace_sent(&pace, 100, NS_PER_S);
    for (int i = 0; i < 74; i++)
        dispatcher_pace_confirmed(&pace, NS_PER_S + NS_PER_MS);
    assert_int_equal(pace.next_turn, NS_PER_S + PACE_WAIT_MAX_NS);
    dispatcher_pace_confirmed(&pace, NS_PER_S + 10 * NS_PER_MS);
    dispatcher_pace_confirmed(&pace, NS_PER_S + 30 * NS_PER_MS); /* a slow node changes nothing */
    assert_int_equal(pace.next_turn, NS_PER_S + 40 * NS_PER_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_services_that_a_turn_has_no_time_for_come_next),
        cmocka_unit_test(test_a_waiting_task_gets_what_a_task_of_another_service_frees),
        cmocka_unit_test(test_nodes_that_connect_at_once_are_served_in_several_turns),
        cmocka_unit_test(test_the_dispatcher_goes_at_the_pace_of_most_nodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
