/* Tasks leave the routing before they stop: docs/decisions/draining.md. */
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static struct id create(struct world *w, uint64_t replicas, bool on_network)
{
    char name[] = "back";
    struct network_spec network = { .name = name };
    struct network_target target = { .target = name };
    struct task_spec task = { .networks = { &target, on_network } };
    struct id id;

    if (on_network)
        assert_int_equal(world_apply(w, admit_network_create(world_admit(w), &network, &id)), 0);
    (void)world_settle(w);
    id = world_create(w, "web", replicas, task, NULL);
    world_agents(w);
    world_agents(w);
    assert_int_equal(world_count(w, &id, TASK_RUNNING), replicas);
    return id;
}

static size_t count_leaving(struct world *w, const struct id *service)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, w->store, service, t)
        if (t->leaving != 0) {
            assert_int_equal(t->desired_state, TASK_RUNNING);
            count++;
        }
    return count;
}

static size_t count_stopping(struct world *w, const struct id *service)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, w->store, service, t)
        count += t->desired_state >= TASK_SHUTDOWN && t->status.state == TASK_RUNNING;
    return count;
}

/* Nodes have confirmed everything up to now. */
static void confirm(struct world *w)
{
    (void)control_routed(w->control, w->index);
    (void)world_settle(w);
}

TEST(test_a_task_stops_when_no_node_routes_to_it)
{
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 3, true);
    confirm(&w);
    world_change(&w, &web, 1, "web:1", NULL);
    assert_int_equal(count_leaving(&w, &web), 2);
    assert_int_equal(world_settle(&w), 0);
    confirm(&w);
    assert_int_equal(count_leaving(&w, &web), 0);
    assert_int_equal(count_stopping(&w, &web), 2);
    world_agents(&w);
    assert_int_equal(world_live(&w, &web), 1);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 1);
    world_deinit(&w);
}

/* A node that is ready but does not confirm delays the change for 5 s. */
TEST(test_an_unreachable_node_is_waited_for_for_a_while)
{
    struct control_output out;
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 2, true);
    confirm(&w);
    world_change(&w, &web, 0, "web:1", NULL);
    world_advance(&w, 5 * SECOND - 1);
    (void)world_settle(&w);
    assert_int_equal(count_leaving(&w, &web), 2);
    assert_int_equal(control_pass(w.control, w.store, w.now, &out), 0);
    assert_true(out.deadline_ns <= w.now.mono + 1);
    world_advance(&w, 1);
    (void)world_settle(&w);
    assert_int_equal(count_stopping(&w, &web), 2);
    world_deinit(&w);
}

TEST(test_without_clients_a_task_stops_at_once)
{
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = create(&w, 2, false); /* on no network */
    confirm(&w);
    world_change(&w, &web, 1, "web:1", NULL);
    assert_int_equal(count_stopping(&w, &web), 1);
    world_deinit(&w);
    world_init(&w, 1);
    web = create(&w, 2, true);
    confirm(&w);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &web)), 0);
    (void)world_settle(&w);
    assert_int_equal(count_stopping(&w, &web), 2);
    world_deinit(&w);
}

/* Rows arrive in order: a node that no longer routes to the second task routes to the new first one. */
TEST(test_an_update_stops_nothing_before_nodes_route_to_the_new_task)
{
    const struct update_config update = { .parallelism = 1 };
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 2, true);
    confirm(&w);
    world_change(&w, &web, 2, "web:2", &update);
    confirm(&w); /* the old task stops */
    for (int i = 0; i < 5; i++)
        world_agents(&w);
    world_advance(&w, 5 * SECOND); /* the monitor time of the new task */
    (void)world_settle(&w);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 2);
    assert_int_equal(count_leaving(&w, &web), 1);
    for (int i = 0; i < 2; i++) {
        confirm(&w);
        for (int j = 0; j < 5; j++)
            world_agents(&w);
    }
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 2);
    assert_int_equal(count_leaving(&w, &web), 0);
    world_deinit(&w);
}

TEST(test_an_update_is_complete_when_nodes_route_to_every_task)
{
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 1, true);
    confirm(&w);
    world_change(&w, &web, 1, "web:2", NULL);
    confirm(&w);
    for (int i = 0; i < 5; i++)
        world_agents(&w);
    world_advance(&w, 5 * SECOND - 1); /* the monitor time is over soon */
    (void)world_settle(&w);
    assert_int_equal(store_service(w.store, &web)->update_status->state, UPDATE_UPDATING);
    confirm(&w);
    world_advance(&w, 1);
    (void)world_settle(&w);
    assert_int_equal(store_service(w.store, &web)->update_status->state, UPDATE_COMPLETED);
    world_deinit(&w);
}

/* Start-first: the old task stays until requests go to the new one. */
TEST(test_the_old_task_stays_until_nodes_route_to_the_new_one)
{
    const struct update_config update = { .parallelism = 1, .order = ORDER_START_FIRST };
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 1, true);
    confirm(&w);
    world_change(&w, &web, 1, "web:2", &update);
    for (int i = 0; i < 5; i++)
        world_agents(&w);
    world_advance(&w, 5 * SECOND); /* the monitor time */
    (void)world_settle(&w);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 2);
    assert_int_equal(count_leaving(&w, &web), 1);
    assert_int_equal(count_stopping(&w, &web), 0);
    confirm(&w);
    assert_int_equal(count_stopping(&w, &web), 1);
    world_deinit(&w);
}

/* A new leader continues from the mark in the store. */
TEST(test_a_new_leader_continues)
{
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 2, true);
    confirm(&w);
    world_change(&w, &web, 1, "web:1", NULL);
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    (void)world_settle(&w);
    assert_int_equal(count_leaving(&w, &web), 1);
    confirm(&w);
    assert_int_equal(count_stopping(&w, &web), 1);
    world_deinit(&w);
}

static void set_departing(struct world *w, const struct id *node, bool is_departing)
{
    struct node_description description = store_node(w->store, node)->description;
    const struct report report = { .description = &description };

    description.is_departing = is_departing;
    assert_int_equal(control_reported(w->control, node, &report, w->now), 0);
    (void)world_settle(w);
}

TEST(test_a_departing_node_waits_for_a_replacement_for_a_while)
{
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 2, /*on_network=*/true);
    confirm(&w);
    set_departing(&w, &w.nodes[1], /*is_departing=*/true);
    assert_int_equal(world_count(&w, &web, TASK_ASSIGNED), 1);
    world_advance(&w, 5 * SECOND - 1);
    (void)world_settle(&w);
    assert_int_equal(count_leaving(&w, &web), 0);
    world_advance(&w, 1);
    (void)world_settle(&w);
    assert_int_equal(count_leaving(&w, &web), 1);
    world_deinit(&w);
}

TEST(test_a_task_that_fits_nowhere_else_leaves_at_once_and_returns_with_its_node)
{
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = create(&w, 1, /*on_network=*/true);
    confirm(&w);
    set_departing(&w, &w.nodes[0], /*is_departing=*/true);
    assert_int_equal(count_leaving(&w, &web), 1);
    confirm(&w);
    world_agents(&w);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 0);
    set_departing(&w, &w.nodes[0], /*is_departing=*/false);
    world_agents(&w);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 1);
    world_deinit(&w);
}

TEST(test_stop_first_tasks_of_a_departing_node_leave_together)
{
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = create(&w, 6, /*on_network=*/true);
    world_change(&w, &web, 6, "web:1", &(struct update_config){ .parallelism = 1 });
    confirm(&w);
    set_departing(&w, &w.nodes[1], /*is_departing=*/true);
    assert_int_equal(count_leaving(&w, &web), 3);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_stops_when_no_node_routes_to_it),
        cmocka_unit_test(test_an_unreachable_node_is_waited_for_for_a_while),
        cmocka_unit_test(test_without_clients_a_task_stops_at_once),
        cmocka_unit_test(test_an_update_stops_nothing_before_nodes_route_to_the_new_task),
        cmocka_unit_test(test_an_update_is_complete_when_nodes_route_to_every_task),
        cmocka_unit_test(test_the_old_task_stays_until_nodes_route_to_the_new_one),
        cmocka_unit_test(test_a_new_leader_continues),
        cmocka_unit_test(test_a_departing_node_waits_for_a_replacement_for_a_while),
        cmocka_unit_test(
            test_a_task_that_fits_nowhere_else_leaves_at_once_and_returns_with_its_node),
        cmocka_unit_test(test_stop_first_tasks_of_a_departing_node_leave_together),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
