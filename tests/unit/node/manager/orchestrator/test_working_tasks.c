/* No change and no repair leaves fewer working tasks for a reason that the managers could know. */
#include <stdio.h>
#include <string.h>

#include "base/unconst.h"
#include "node/manager/policy/removed.h"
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

static void set_away(size_t node, enum control_hearing what)
{
    control_heard(w.control, &w.nodes[node], what, w.now);
    (void)world_settle(&w);
    change_run(&w, 30);
}

TEST(test_a_held_update_spares_a_slot_whose_only_node_is_away_for_a_while)
{
    for (int is_drained = 0; is_drained < 2; is_drained++) {
        start(2, "'TaskTemplate':{'Placement':{'Constraints':['node.hostname==h2']}},"
                 "'UpdateConfig':{'Parallelism':1}");
        update(TOO_LARGE);
        if (is_drained) {
            set_node(&w, 1, AVAILABILITY_DRAIN);
            change_run(&w, 30);
            set_node(&w, 1, AVAILABILITY_ACTIVE);
        } else {
            set_away(1, CONTROL_UNREACHABLE);
        }
        set_away(1, CONTROL_ALIVE);
        assert_int_equal(change_running(&w, &web, "web:1"), 1);
        world_deinit(&w);
    }
}

TEST(test_a_start_first_update_that_cannot_work_costs_no_task_that_crashes)
{
    static const char *const updates[] = { TOO_LARGE,
                                           "'TaskTemplate':{'ContainerSpec':{'Image':'bad'}}" };

    for (size_t i = 0; i < ARRAY_LEN(updates); i++) {
        start(1, TWO_REPLICAS ",'UpdateConfig':{'Parallelism':1,'Order':'start-first'}");
        update(updates[i]);
        for (int crashes = 0; crashes < 2; crashes++) {
            const struct task *old = NULL;

            (void)find_old(&old);
            world_report(&w, old, TASK_FAILED, 1);
            (void)world_settle(&w);
        }
        change_run(&w, 40);
        assert_int_equal(change_running(&w, &web, "web:1"), 2);
        world_deinit(&w);
    }
}

TEST(test_a_start_first_update_forgets_an_obstacle_that_is_gone)
{
    start(1, "'UpdateConfig':{'Parallelism':1,'Order':'start-first','Monitor':60000000000}");
    set_node(&w, 0, AVAILABILITY_PAUSE);
    update(NEXT("'ForceUpdate':1"));
    assert_non_null(update_obstacle(store_service(w.store, &web)));
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    change_run(&w, 10);
    assert_outcome(&w, &web, "in_progress");
    assert_null(update_obstacle(store_service(w.store, &web)));
    world_deinit(&w);
}

#define PORT(n) \
    "'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':" #n ",'PublishMode':'host'}]}"

TEST(test_services_may_exchange_their_host_ports_unless_one_fits_nowhere)
{
    for (int fits = 0; fits < 2; fits++) {
        struct id other;

        start(1, PORT(81));
        assert_int_equal(create_from(&w, "'Name':'other'," PORT(82), &other), 0);
        change_run(&w, 10);
        update(fits ? NEXT("'ForceUpdate':1") "," PORT(82) : TOO_LARGE "," PORT(82));
        assert_int_equal(update_from(&w, &other, NEXT("'ForceUpdate':1") "," PORT(81)), 0);
        change_run(&w, 30);
        assert_int_equal(change_running(&w, &web, fits ? "web:2" : "web:1"), 1);
        assert_int_equal(change_running(&w, &other, fits ? "web:2" : "web:1"), 1);
        world_deinit(&w);
    }
}

TEST(test_scaling_down_does_not_take_a_failed_update_to_the_last_good_replica)
{
    start(1, TWO_REPLICAS);
    update(BROKEN);
    update("'Mode':{'Replicated':{'Replicas':1}}");
    assert_int_equal(change_running(&w, &web, "web:1"), 1);
    world_deinit(&w);
}

TEST(test_a_network_is_kept_for_the_repairs_of_a_held_update)
{
    struct id net;

    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_network_create(
                                         world_admit(&w),
                                         &(struct network_spec){ .name = (char[]){ "back" },
                                                                 .driver = (char[]){ "overlay" } },
                                         &net)),
                     0);
    assert_int_equal(create_from(&w, "'TaskTemplate':{'Networks':[{'Target':'back'}]}", &web), 0);
    change_run(&w, 10);
    update(NEXT("'Networks':[],'Placement':{'Constraints':['node.hostname==h8']}"));
    update(NEXT("'Placement':{'Constraints':['node.hostname==h9']}"));
    assert_true(rollback_needs(w.store, OBJECT_NETWORK, &net));
    world_deinit(&w);
}

TEST(test_a_deploy_warns_of_constraints_that_stop_a_global_service_everywhere)
{
    static const char *const constraints[] = { "node.hostname==h1", "node.hostname==h9" };

    start(2, "'Mode':{'Global':{}}");
    for (size_t i = 0; i < ARRAY_LEN(constraints); i++) {
        struct service_spec spec = store_service(w.store, &web)->spec; /* borrows */
        struct str_list warnings = { 0 };

        spec.task.placement = &(struct placement){ .constraints = { unconst(&constraints[i]), 1 } };
        assert_int_equal(successor_warn(w.store, &spec, &warnings), 0);
        assert_int_equal(warnings.count, i);
        str_list_clear(&warnings);
    }
    world_deinit(&w);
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
        cmocka_unit_test(test_a_held_update_spares_a_slot_whose_only_node_is_away_for_a_while),
        cmocka_unit_test(test_a_start_first_update_that_cannot_work_costs_no_task_that_crashes),
        cmocka_unit_test(test_a_start_first_update_forgets_an_obstacle_that_is_gone),
        cmocka_unit_test(test_services_may_exchange_their_host_ports_unless_one_fits_nowhere),
        cmocka_unit_test(test_scaling_down_does_not_take_a_failed_update_to_the_last_good_replica),
        cmocka_unit_test(test_a_network_is_kept_for_the_repairs_of_a_held_update),
        cmocka_unit_test(test_a_deploy_warns_of_constraints_that_stop_a_global_service_everywhere),
        cmocka_unit_test(test_a_drain_stops_global_tasks_last),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
