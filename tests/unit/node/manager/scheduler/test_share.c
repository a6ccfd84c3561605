/* Scarce room is shared among the services. Each node has room for two tasks. */
#include <stdio.h>

#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"

#define HALF_THE_MEMORY "'TaskTemplate':{'Resources':{'Reservations':{'MemoryBytes':4000000000}}}"
#define HOST_PORT \
    "'EndpointSpec':{'Ports':[{'TargetPort':1,'PublishedPort':1,'PublishMode':'host'}]}"

static struct world w;

static struct id create(const char *needs, unsigned replicas)
{
    char json[512];
    struct id id;

    (void)snprintf(json, sizeof(json), "'Mode':{'Replicated':{'Replicas':%u}},%s", replicas, needs);
    assert_int_equal(create_from(&w, json, &id), 0);
    pass(&w, 1);
    return id;
}

static size_t runs_on(size_t node, const struct id *service)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_NODE (&it, w.store, &w.nodes[node], t)
        count +=
            task_is_live(t) && t->status.state == TASK_RUNNING && id_equal(&t->service_id, service);
    return count;
}

/* All tasks of the node end at once. The report of the service `first` comes first. */
static void reboot(size_t node, const struct id *first)
{
    struct store_iter it;

    for (int turn = 0; turn < 2; turn++)
        STORE_EACH_OF_NODE (&it, w.store, &w.nodes[node], t)
            if (t->status.state == TASK_RUNNING && id_equal(&t->service_id, first) == (turn == 0))
                world_report(&w, t, TASK_SHUTDOWN, 0);
    pass(&w, 10);
}

TEST(test_no_service_gets_a_second_task_while_another_has_none)
{
    static const struct {
        const char *needs;
        unsigned replicas;
        size_t nodes;
    } rows[] = { { HALF_THE_MEMORY, 3, 1 }, { HOST_PORT, 3, 2 }, { HALF_THE_MEMORY, 300, 1 } };

    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        const size_t row = i / 2;
        struct id one, other;

        world_init(&w, rows[row].nodes);
        for (size_t n = 0; n < w.node_count; n++)
            set_node(&w, n, AVAILABILITY_PAUSE);
        one = create(rows[row].needs, i % 2 == 0 ? rows[row].replicas : 3);
        other = create(rows[row].needs, i % 2 == 0 ? 3 : rows[row].replicas);
        for (size_t n = 0; n < w.node_count; n++)
            set_node(&w, n, AVAILABILITY_ACTIVE);
        pass(&w, 2);
        assert_int_equal(world_count(&w, &one, TASK_RUNNING), 1);
        assert_int_equal(world_count(&w, &other, TASK_RUNNING), 1);
        world_deinit(&w);
    }
}

TEST(test_that_also_holds_if_the_services_need_several_passes)
{
    struct id services[100];

    world_init(&w, ARRAY_LEN(services) / 2);
    for (size_t n = 0; n < w.node_count; n++)
        control_heard(w.control, &w.nodes[n], CONTROL_LEFT, w.now);
    pass(&w, 1);
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        services[i] = create(HALF_THE_MEMORY, 5);
    for (size_t n = 0; n < w.node_count; n++)
        control_heard(w.control, &w.nodes[n], CONTROL_ALIVE, w.now);
    pass(&w, 2);
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        assert_int_equal(world_count(&w, &services[i], TASK_RUNNING), 1);
    world_deinit(&w);
}

TEST(test_a_rebooted_node_runs_what_it_ran_before)
{
    for (size_t first = 0; first < 2; first++) {
        struct id services[2];

        world_init(&w, 2);
        for (size_t i = 0; i < 2; i++)
            services[i] = create(HALF_THE_MEMORY, 2);
        for (size_t i = 0; i < 2; i++)
            assert_int_equal(update_from(&w, &services[i], "'Mode':{'Replicated':{'Replicas':3}}"),
                             0);
        reboot(1, &services[first]);
        assert_int_equal(runs_on(1, &services[0]), 1);
        assert_int_equal(runs_on(1, &services[1]), 1);
        world_deinit(&w);
    }
}

TEST(test_a_service_without_a_task_goes_before_the_second_task_of_a_rebooted_node)
{
    struct id old, late;

    world_init(&w, 1);
    old = create(HALF_THE_MEMORY, 2);
    late = create(HALF_THE_MEMORY, 1);
    assert_int_equal(runs_on(0, &late), 0);
    reboot(0, &old);
    assert_int_equal(runs_on(0, &old), 1);
    assert_int_equal(runs_on(0, &late), 1);
    world_deinit(&w);
}

TEST(test_an_update_keeps_the_room_of_the_tasks_that_it_stops)
{
    struct id old;

    world_init(&w, 1);
    old = create(HALF_THE_MEMORY, 2);
    (void)create(HALF_THE_MEMORY, 1);
    assert_int_equal(update_from(&w, &old, "'TaskTemplate':{'ForceUpdate':1}"), 0);
    pass(&w, 60);
    assert_int_equal(store_service(w.store, &old)->update_status->state, UPDATE_COMPLETED);
    assert_int_equal(runs_on(0, &old), 2);
    world_deinit(&w);
}

TEST(test_full_nodes_exchange_tasks)
{
    static const struct {
        const char *why, *partner;
        size_t moved;
    } rows[] = {
        { "both gain", HALF_THE_MEMORY, 1 },
        { "the partner must stay", HALF_THE_MEMORY ",'Labels':{'shoal.rebalance':'false'}", 0 },
        { "the partner is smaller",
          "'TaskTemplate':{'Resources':{'Reservations':{'MemoryBytes':2500000000}}}", 1 },
        { "the partner cannot run there",
          "'TaskTemplate':{'Resources':{'Reservations':{'MemoryBytes':4000000000}},'Placement':{'"
          "Constraints':['node.hostname==h2']}}",
          0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct id shop, mail;

        print_message("  %s\n", rows[i].why);
        world_init(&w, 2);
        set_node(&w, 1, AVAILABILITY_PAUSE);
        shop = create(HALF_THE_MEMORY, 2);
        set_node(&w, 1, AVAILABILITY_ACTIVE);
        mail = create(rows[i].partner, 2);
        for (int second = 0; second < 600; second++) {
            pass(&w, 1);
            assert_true(runs_on(0, &shop) > 0 && runs_on(1, &mail) > 0);
        }
        assert_int_equal(runs_on(1, &shop), rows[i].moved);
        assert_int_equal(runs_on(0, &mail), rows[i].moved);
        assert_int_equal(store_count(w.store, OBJECT_TASK), 4 + 2 * rows[i].moved);
        world_deinit(&w);
    }
}

static struct id create_at_random(struct prng *p)
{
    char needs[128];

    for (size_t n = 0; n < w.node_count; n++)
        set_node(&w, n, prng_chance(p, 0.5) ? AVAILABILITY_PAUSE : AVAILABILITY_ACTIVE);
    (void)snprintf(needs, sizeof(needs),
                   "'TaskTemplate':{'Resources':{'Reservations':{'MemoryBytes':%u000000000}}}",
                   2 + (unsigned)prng_below(p, 3));
    return create(needs, 2 + (unsigned)prng_below(p, 2));
}

TEST(test_exchanges_come_to_rest_and_cost_no_service_a_task)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct id services[4];
        size_t had[ARRAY_LEN(services)], plans;
        struct prng p;

        prng_init(&p, seed);
        world_init(&w, 3 + seed % 2);
        for (size_t i = 0; i < ARRAY_LEN(services); i++)
            services[i] = create_at_random(&p);
        for (size_t n = 0; n < w.node_count; n++)
            set_node(&w, n, AVAILABILITY_ACTIVE);
        pass(&w, 2);
        for (size_t i = 0; i < ARRAY_LEN(services); i++)
            had[i] = world_count(&w, &services[i], TASK_RUNNING);
        for (int second = 0; second < 300; second++) {
            pass(&w, 1);
            for (size_t i = 0; i < ARRAY_LEN(services); i++)
                assert_true(world_count(&w, &services[i], TASK_RUNNING) + 1 >= had[i]);
        }
        plans = w.plans;
        pass(&w, 60);
        assert_int_equal(w.plans, plans);
        for (size_t i = 0; i < ARRAY_LEN(services); i++)
            assert_true(world_count(&w, &services[i], TASK_RUNNING) >= had[i]);
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_service_gets_a_second_task_while_another_has_none),
        cmocka_unit_test(test_that_also_holds_if_the_services_need_several_passes),
        cmocka_unit_test(test_a_rebooted_node_runs_what_it_ran_before),
        cmocka_unit_test(
            test_a_service_without_a_task_goes_before_the_second_task_of_a_rebooted_node),
        cmocka_unit_test(test_an_update_keeps_the_room_of_the_tasks_that_it_stops),
        cmocka_unit_test(test_full_nodes_exchange_tasks),
        cmocka_unit_test(test_exchanges_come_to_rest_and_cost_no_service_a_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
