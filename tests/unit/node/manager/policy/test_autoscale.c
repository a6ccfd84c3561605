/* Autoscaling: within bounds, without oscillation, and never down on missing data. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/orchestrator/service.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"

#define SCALED                                                                                   \
    "'Labels':{'shoal.autoscale.min':'2','shoal.autoscale.max':'6','shoal.autoscale.requests':'" \
    "10'}"

TEST(test_a_noisy_load_is_followed_in_one_direction_and_then_held)
{
    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct autoscale_rule rule = { .target = { 0.5, 0 }, .down_delay = 30 * NS_PER_S };
        struct autoscale_trend trend = { 0 };
        uint64_t replicas;
        bool has_fallen = false;
        struct prng p;
        double need;

        prng_init(&p, seed);
        rule.min = prng_range(&p, 1, 5);
        rule.max = rule.min + prng_below(&p, 50);
        replicas = prng_range(&p, rule.min, rule.max);
        need = (double)prng_below(&p, 600) / 10;
        for (mono_ns i = 1; i < 200; i++) {
            double noise = i % 40 == 0 ? 9 : (double)prng_range(&p, 96, 104) / 100; /* and spikes */
            struct autoscale_load load = { replicas, replicas, { need * noise / 2, 0 } };
            uint64_t next = autoscale_decide(&rule, &load, &trend, i * LOAD_INTERVAL_NS).replicas;

            assert_in_range(next, rule.min, MIN(rule.max, MAX(2 * replicas, replicas + 4)));
            assert_false(has_fallen && next > replicas);
            assert_false(i <= 10 && next < replicas);
            has_fallen = has_fallen || next < replicas;
            replicas = next;
        }
        assert_true(replicas == rule.max || (double)replicas * 1.1 >= need * 0.96);
        assert_true(replicas == rule.min || (double)replicas <= need * 1.04 + 1);
    }
}

/* The tasks share `rate` requests a second; `node` reports them. Returns the replicas afterwards. */
static uint64_t serve(struct world *w, const struct id *id, size_t node, uint64_t rate, int seconds)
{
    static uint64_t connections;

    while (seconds-- > 0) {
        struct store_iter it;

        pass(w, 1);
        connections += rate / world_live(w, id);
        STORE_EACH_OF_SERVICE (&it, w->store, id, t) {
            struct task_load load = { t->id, w->now.mono, 0, connections };

            control_measured(w->control, w->store, &w->nodes[node],
                             &(struct task_load_list){ &load, 1 }, w->now);
        }
    }
    return service_replicas(&store_service(w->store, id)->spec);
}

TEST(test_replicas_follow_the_reports_of_the_tasks_own_nodes)
{
    struct world w;
    struct id id;
    size_t plans;

    world_init(&w, 2);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    assert_int_equal(create_from(&w, SCALED, &id), 0);
    assert_int_equal(serve(&w, &id, 1, 40, 30), 2);
    assert_int_equal(serve(&w, &id, 0, 40, 30), 4);
    assert_true(why_says(&w, &id, "from 2 to 4 replicas at 20.00 requests/s"));
    plans = w.plans;
    assert_int_equal(serve(&w, &id, 0, 40, 400), 4);
    assert_int_equal(w.plans, plans);
    assert_int_equal(serve(&w, &id, 0, 600, 30), 6);
    assert_true(why_says(&w, &id, "more than the maximum"));
    change_leader(&w);
    pass(&w, 900);
    assert_true(why_says(&w, &id, "report no load"));
    assert_int_equal(serve(&w, &id, 0, 0, 290), 6);
    assert_int_equal(serve(&w, &id, 0, 0, 30), 2);
    world_deinit(&w);
}

TEST(test_deployments_and_rollbacks_keep_the_replicas)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    assert_int_equal(create_from(&w, SCALED, &id), 0);
    assert_int_equal(serve(&w, &id, 0, 40, 30), 4);
    assert_int_equal(update_from(&w, &id, "'Mode':{'Replicated':{'Replicas':null}}"), 0);
    assert_int_equal(world_live(&w, &id), 4);
    assert_int_equal(update_from(&w, &id, "'Mode':{'Replicated':{'Replicas':7}}"), ERR_INVALID);
    assert_int_equal(update_from(&w, &id, "'Labels':{'shoal.autoscale.min':'5'}"), 0);
    assert_int_equal(
        world_apply(&w, admit_service_rollback(world_admit(&w), &id,
                                               store_service(w.store, &id)->version.index)),
        0);
    pass(&w, 1);
    assert_int_equal(world_live(&w, &id), 5);
    world_deinit(&w);
}

/* Each task uses one CPU in its first `busy` seconds. Returns the replicas afterwards. */
static uint64_t compute(struct world *w, const struct id *id, int busy, int seconds)
{
    while (seconds-- > 0) {
        struct store_iter it;

        pass(w, 1);
        STORE_EACH_OF_SERVICE (&it, w->store, id, t) {
            wall_ns used = MIN(w->now.wall - t->running_since, busy * (wall_ns)NS_PER_S);
            struct task_load load = { t->id, w->now.mono, (uint64_t)used, 0 };

            control_measured(w->control, w->store, &w->nodes[0],
                             &(struct task_load_list){ &load, 1 }, w->now);
        }
    }
    return service_replicas(&store_service(w->store, id)->spec);
}

TEST(test_cpu_counts_only_after_the_warm_up)
{
    static const struct {
        const char *label;
        int busy;
        uint64_t replicas;
    } rows[] = { { "", 25, 1 }, { "", 50, 8 }, { ",'shoal.autoscale.warm-up':'1m'", 50, 1 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char json[200];
        struct world w;
        struct id id;

        (void)snprintf(json, sizeof(json),
                       "'Labels':{'shoal.autoscale.max':'8','shoal.autoscale.cpu':'0.2'%s}",
                       rows[i].label);
        world_init(&w, 1);
        assert_int_equal(create_from(&w, json, &id), 0);
        assert_int_equal(compute(&w, &id, rows[i].busy, 150), rows[i].replicas);
        assert_false(why_says(&w, &id, "report no load"));
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_noisy_load_is_followed_in_one_direction_and_then_held),
        cmocka_unit_test(test_replicas_follow_the_reports_of_the_tasks_own_nodes),
        cmocka_unit_test(test_deployments_and_rollbacks_keep_the_replicas),
        cmocka_unit_test(test_cpu_counts_only_after_the_warm_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
