/* A large service goes through the same changes with partial passes and with full ones. The cluster's simulator
 * compares single passes; this covers what needs many slots: postponed passes, and a focus that is too small. */
#include "base/err.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/reconcile/partial.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define NODES    10
#define REPLICAS (SLOTS_REFRESHED_MAX + 100)

static struct pair {
    struct world w;
    struct id service;
} partial, full, *const both[] = { &partial, &full };

/* The two differ in the ids of their tasks, and in the order in which they place them. */
struct summary {
    size_t by_state[2][TASK_REMOVE + 1]; /* meant to run or not */
    size_t current, most_on_a_node;
    size_t update_state, outcome;
};

static struct summary summarize(struct pair *x)
{
    const struct service *s = store_service(x->w.store, &x->service);
    struct summary sum = { .update_state =
                               s->update_status == NULL ? UPDATE_NONE : s->update_status->state,
                           .outcome = revision_present(s)->outcome };
    struct store_iter it;

    for (size_t i = 0; i < NODES; i++) {
        size_t live = 0;

        STORE_EACH_OF_NODE (&it, x->w.store, &x->w.nodes[i], t) {
            sum.by_state[task_is_live(t)][MIN(t->status.state, TASK_REMOVE)]++;
            sum.current += task_is_live(t) && t->spec_version == s->spec_version;
            live += task_is_live(t);
        }
        sum.most_on_a_node = MAX(sum.most_on_a_node, live);
    }
    return sum;
}

static struct summary expect_same(void)
{
    const struct summary a = summarize(&partial), b = summarize(&full);

    assert_memory_equal(&a, &b, sizeof(a));
    return a;
}

static struct summary let_agents_work(int64_t then_wait)
{
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        world_agents(&both[i]->w);
        world_advance(&both[i]->w, then_wait);
        (void)world_settle(&both[i]->w);
    }
    return expect_same();
}

static struct summary change(uint64_t replicas, const char *image, uint64_t parallelism)
{
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        world_change(&both[i]->w, &both[i]->service, replicas, image,
                     &(struct update_config){ .parallelism = parallelism });
    return expect_same();
}

static int set_up(UNUSED void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        world_init_with(&both[i]->w, NODES, both[i] == &full ? UINT64_MAX : 0);
        both[i]->service = world_service(&both[i]->w, "web", REPLICAS);
        (void)world_settle(&both[i]->w);
    }
    assert_int_equal(expect_same().current, REPLICAS);
    assert_int_equal(let_agents_work(SECOND).outcome, OUTCOME_IN_PROGRESS);
    assert_int_equal(let_agents_work(5 * SECOND).outcome, OUTCOME_DONE);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        world_deinit(&both[i]->w);
    return 0;
}

TEST(test_an_update_takes_the_same_steps)
{
    struct summary sum = change(REPLICAS, "web:2", 300);

    assert_int_equal(sum.current, 300);
    for (int round = 0; round < 9; round++)
        sum = let_agents_work(SECOND);
    assert_int_equal(sum.update_state, UPDATE_UPDATING);
    sum = let_agents_work(5 * SECOND);
    assert_int_equal(sum.update_state, UPDATE_COMPLETED);
    assert_int_equal(sum.outcome, OUTCOME_DONE);
    assert_int_equal(sum.most_on_a_node, REPLICAS / NODES);
}

TEST(test_slots_wait_for_their_images_and_keep_their_permits)
{
    partial.w.fetches_slowly = full.w.fetches_slowly = true;
    assert_int_equal(change(REPLICAS, "web:2", 15).current, 0);
    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        struct world *w = &both[i]->w;
        const struct id node = world_task(w, &both[i]->service, 1)->node_id;
        struct store_iter it;
        size_t permitted = 0;

        STORE_EACH_OF_NODE (&it, w->store, &node, t) {
            permitted += t->slot <= 15;
            if (t->prepull != NULL)
                world_report_fetch(w, t, (struct fetch_status){ .has_ended = true });
        }
        (void)world_settle(w);
        assert_int_equal(summarize(both[i]).current, permitted);
    }
}

TEST(test_the_tasks_of_a_lost_node_and_new_slots_are_spread)
{
    for (size_t i = 0; i < ARRAY_LEN(both); i++)
        control_heard(both[i]->w.control, &both[i]->w.nodes[1], CONTROL_LEFT, both[i]->w.now);
    (void)let_agents_work(10 * SECOND);
    assert_int_equal(let_agents_work(SECOND).by_state[true][TASK_RUNNING], REPLICAS);
    (void)change(REPLICAS / 2, "web:1", 1);
    (void)let_agents_work(SECOND);
    assert_int_equal(change(100 * (NODES - 1), "web:1", 1).most_on_a_node, 100);
    assert_int_equal(let_agents_work(0).outcome, OUTCOME_DONE);
}

/* Otherwise requests that overtake each plan could keep a large service from ever getting a step. */
TEST(test_a_refused_plan_is_made_again_by_the_next_pass)
{
    struct world *w = &partial.w;

    control_heard(w->control, &w->nodes[1], CONTROL_LEFT, w->now);
    for (int i = 0; i < 3; i++) {
        struct control_output out;

        assert_int_equal(control_pass(w->control, w->store, w->now, &out), 0);
        assert_true(out.plan.changes.count > REPLICAS / NODES);
        fields_deinit(&transaction_type, &out.plan);
        control_planned(w->control, ERR_STALE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_an_update_takes_the_same_steps, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_slots_wait_for_their_images_and_keep_their_permits,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_tasks_of_a_lost_node_and_new_slots_are_spread,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_refused_plan_is_made_again_by_the_next_pass, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
