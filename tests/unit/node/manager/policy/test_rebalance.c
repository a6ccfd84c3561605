/* Rebalancing: only what helps, one task at a time, and then rest. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/policy/best_move.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"

#define FOUR       "'Mode':{'Replicated':{'Replicas':4}}"
#define MOUNT(m)   FOUR ",'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Target':'/d'," m "}]}}"
#define STOP_FIRST FOUR ",'UpdateConfig':{'Order':'stop-first'}"

enum { NODES = 8, DELAY_S = 120 };

/* The sums of squares of zones, racks and nodes, as the digits of one number. */
static uint64_t imbalance(const struct balance_node *n)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < NODES; i++)
        for (size_t k = 0; k < NODES; k++) {
            uint64_t zone = n[i].values[0] == n[k].values[0];
            uint64_t rack = zone && n[i].values[1] == n[k].values[1];

            sum += n[i].tasks * n[k].tasks * (zone << 40 | rack << 20 | (i == k));
        }
    return sum;
}

static void shift(struct balance_node *from, struct balance_node *to)
{
    from->tasks--;
    to->tasks++;
}

static void assert_no_move_helps(struct balance_node *n)
{
    uint64_t least = imbalance(n);

    for (size_t i = 0; i < NODES; i++)
        for (size_t k = 0; k < NODES; k++)
            if (n[i].gives && n[i].tasks > 0 && n[k].takes) {
                shift(&n[i], &n[k]);
                assert_true(imbalance(n) >= least);
                shift(&n[k], &n[i]);
            }
}

TEST(test_every_move_improves_the_spread_until_none_can)
{
    static const char *const names[] = { "a", "b", "" };

    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct balance_node n[NODES] = { 0 };
        struct balance_move m;
        struct prng p;

        prng_init(&p, seed);
        for (size_t i = 0; i < NODES; i++) {
            for (size_t level = 0; level < seed % 3; level++)
                n[i].values[level] = names[prng_below(&p, 3)];
            n[i].tasks = prng_below(&p, 7);
            n[i].gives = prng_chance(&p, 0.8);
            n[i].takes = prng_chance(&p, 0.8);
        }
        while (balance_choose(n, NODES, &m)) {
            uint64_t before = imbalance(n);

            assert_true(m.from->gives && m.to->takes);
            shift(&n[m.from - n], &n[m.to - n]);
            assert_true(imbalance(n) < before);
        }
        assert_no_move_helps(n);
    }
}

static size_t live_on(const struct world *w, size_t node)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_NODE (&it, w->store, &w->nodes[node], t)
        count += task_is_live(t);
    return count;
}

/* All tasks are on the first node; the second has just returned. */
static struct id start_uneven(struct world *w, const char *json)
{
    struct id id;

    world_init(w, 2);
    set_node(w, 1, AVAILABILITY_DRAIN);
    assert_int_equal(create_from(w, json, &id), 0);
    pass(w, 2 * DELAY_S);
    set_node(w, 1, AVAILABILITY_ACTIVE);
    return id;
}

TEST(test_which_services_move)
{
    static const struct {
        const char *json;
        size_t moved;
    } cases[] = {
        { FOUR, 2 },
        { "", 0 },
        { "'Mode':{'Replicated':{'Replicas':3}}", 1 },
        { FOUR ",'Labels':{'shoal.rebalance':'false'}", 0 },
        { MOUNT("'Type':'volume'"), 0 },
        { MOUNT("'Type':'bind','Source':'/d'"), 0 },
        { MOUNT("'Type':'bind','Source':'/d','ReadOnly':true"), 2 },
        { STOP_FIRST, 0 },
        { STOP_FIRST ",'Labels':{'shoal.rebalance':'true'}", 2 },
        { FOUR ",'TaskTemplate':{'Placement':{'Constraints':['node.hostname==h1']}}", 0 },
        { FOUR ",'UpdateConfig':{'Order':'start-first','Delay':300000000000}", 1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;

        print_message("  %s\n", cases[i].json);
        (void)start_uneven(&w, cases[i].json);
        pass(&w, 2 * DELAY_S);
        assert_int_equal(live_on(&w, 1), cases[i].moved);
        world_deinit(&w);
    }
}

TEST(test_a_flapping_node_gets_no_task)
{
    struct world w;

    (void)start_uneven(&w, FOUR);
    for (int i = 0; i < 5; i++) {
        change_leader(&w); /* who queues all services before the node is steady */
        control_heard(w.control, &w.nodes[1], CONTROL_LEFT, w.now);
        pass(&w, 10);
        control_heard(w.control, &w.nodes[1], CONTROL_ALIVE, w.now);
        pass(&w, DELAY_S - 2);
        assert_int_equal(live_on(&w, 1), 0);
    }
    world_deinit(&w);
}

TEST(test_a_failed_move_keeps_the_task_and_is_not_repeated)
{
    struct world w;
    struct id id = start_uneven(&w, FOUR);
    struct store_iter it;

    pass(&w, DELAY_S);
    assert_true(why_says(&w, &id, "from h1 to h2"));
    report(&w, store_first_of_node(w.store, &w.nodes[1], &it), TASK_REJECTED, "no such path");
    (void)world_settle(&w);
    assert_true(why_says(&w, &id, "did not start"));
    pass(&w, 7200);
    assert_int_equal(live_on(&w, 0), 4);
    assert_int_equal(store_count(w.store, OBJECT_TASK), 5);
    world_deinit(&w);
}

TEST(test_an_update_cancels_a_move_and_none_starts_during_it)
{
    struct world w;
    struct id id = start_uneven(&w, FOUR);
    struct store_iter it;

    pass(&w, DELAY_S);
    assert_int_equal(live_on(&w, 1), 1);
    assert_int_equal(update_from(&w, &id,
                                 "'TaskTemplate':{'ForceUpdate':1},'UpdateConfig':"
                                 "{'Order':'start-first','Parallelism':1}"),
                     0);
    assert_int_equal(world_live(&w, &id), 5);
    for (int i = 0; store_service(w.store, &id)->update_status->state == UPDATE_UPDATING; i++) {
        assert_true(i < 600);
        STORE_EACH_OF_SERVICE (&it, w.store, &id, t)
            assert_false(t->rebalanced && task_is_live(t));
        pass(&w, 1);
    }
    world_deinit(&w);
}

TEST(test_any_history_ends_even_and_at_rest_without_a_missing_replica)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        size_t replicas = 2 + seed % 11, nodes = 2 + seed % 4, plans;
        struct world w;
        struct prng p;
        struct id id;

        prng_init(&p, seed);
        world_init(&w, nodes);
        id = world_service(&w, "web", replicas);
        for (int i = 0; i < 12; i++) {
            set_node(&w, prng_range(&p, 1, nodes - 1), (enum availability)prng_below(&p, 3));
            if (prng_chance(&p, 0.2))
                change_leader(&w);
            pass(&w, (int)prng_range(&p, 3, 150));
        }
        for (size_t i = 0; i < nodes; i++)
            set_node(&w, i, AVAILABILITY_ACTIVE);
        for (int i = 0; i < 900; i++) {
            pass(&w, 1);
            assert_in_range(world_count(&w, &id, TASK_RUNNING), replicas, replicas + 1);
        }
        for (size_t i = 0; i < nodes; i++)
            assert_in_range(live_on(&w, i), replicas / nodes, (replicas + nodes - 1) / nodes);
        plans = w.plans;
        change_leader(&w);
        pass(&w, 2 * DELAY_S);
        assert_int_equal(w.plans, plans);
        world_deinit(&w);
    }
}

TEST(test_tasks_with_volumes_of_their_image_stay)
{
    struct world w;
    struct id id = start_uneven(&w, FOUR);
    const struct task *t = world_task(&w, &id, 1);
    struct reported row = { .task_id = t->id, .status = t->status };
    struct report report = { .tasks = { .items = &row, .count = 1 } };

    row.status.container = &(struct container_status){ .has_volumes = true };
    assert_int_equal(control_reported(w.control, &t->node_id, &report, w.now), 0);
    pass(&w, 2 * DELAY_S);
    assert_int_equal(live_on(&w, 1), 0);
    world_deinit(&w);
}

TEST(test_a_moved_task_that_fails_within_the_monitor_time_is_not_tried_again)
{
    struct world w;
    struct store_iter it;

    (void)start_uneven(&w, FOUR);
    pass(&w, DELAY_S + 3);
    assert_int_equal(store_first_of_node(w.store, &w.nodes[1], &it)->status.state, TASK_RUNNING);
    report(&w, store_first_of_node(w.store, &w.nodes[1], &it), TASK_FAILED, "non-zero exit (1)");
    pass(&w, 1800);
    assert_int_equal(live_on(&w, 0), 4);
    assert_int_equal(store_count(w.store, OBJECT_TASK), 5);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_move_improves_the_spread_until_none_can),
        cmocka_unit_test(test_which_services_move),
        cmocka_unit_test(test_a_flapping_node_gets_no_task),
        cmocka_unit_test(test_a_failed_move_keeps_the_task_and_is_not_repeated),
        cmocka_unit_test(test_an_update_cancels_a_move_and_none_starts_during_it),
        cmocka_unit_test(test_any_history_ends_even_and_at_rest_without_a_missing_replica),
        cmocka_unit_test(test_tasks_with_volumes_of_their_image_stay),
        cmocka_unit_test(test_a_moved_task_that_fails_within_the_monitor_time_is_not_tried_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
