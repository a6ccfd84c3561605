/* How long an agent keeps its node in the cluster when the node leaves or shuts down. */
#include <stdlib.h>

#include "tests/unit/node/worker/agent/support_agent.h"

static void exit_task(struct bench *b, unsigned n, int64_t code)
{
    struct agent_event e = { .kind = AGENT_EXITED, .task_id = id_of(n), .exit_code = code };

    agent_event(b->agent, &e, b->now, b->wall);
}

static void assign_on_network(struct bench *b, enum task_state desired)
{
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, desired);

    assert_non_null(LIST_ADD(&t->attachments));
    assert_int_equal(bench_assign(b, &f), 0);
}

TEST(test_a_node_departs_when_its_tasks_on_networks_have_stopped)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    assert_true(agent_may_depart(b.agent, 0));
    assign_on_network(&b, TASK_RUNNING);
    assert_false(agent_may_depart(b.agent, 11 * NS_PER_S));
    assert_true(agent_may_depart(b.agent, 12 * NS_PER_S)); /* as under an older leader */
    agent_disconnected(b.agent, b.now);
    assert_true(agent_may_depart(b.agent, 0));
    assign_on_network(&b, TASK_SHUTDOWN);
    assert_false(agent_may_depart(b.agent, 29 * NS_PER_S));
    assert_true(agent_may_depart(b.agent, 30 * NS_PER_S));
    exit_task(&b, 1, 0);
    assert_true(agent_may_depart(b.agent, 0));
    bench_close(&b);
}

TEST(test_the_goodbye_waits_for_the_tasks_on_networks)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    assign_on_network(&b, TASK_RUNNING);
    agent_shut_down(b.agent);
    bench_pass_later(&b);
    assert_true(b.report == NULL || !b.report->stopping);
    exit_task(&b, 1, 0);
    bench_pass_later(&b);
    assert_true(b.report != NULL && b.report->stopping);
    bench_close(&b);
}

TEST(test_a_node_that_leaves_waits_for_the_grace_period_of_its_tasks)
{
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, TASK_RUNNING);
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    t->stop_grace = malloc(sizeof(*t->stop_grace));
    assert_non_null(t->stop_grace);
    *t->stop_grace = 300 * (int64_t)NS_PER_S;
    assert_int_equal(bench_assign(&b, &f), 0);
    agent_stop_tasks(b.agent, "it leaves");
    assert_false(agent_tasks_have_stopped(b.agent, 329 * NS_PER_S));
    assert_true(agent_tasks_have_stopped(b.agent, 330 * NS_PER_S)); /* it cannot be killed */
    exit_task(&b, 1, 0);
    bench_pass_later(&b);
    assert_true(agent_tasks_have_stopped(b.agent, 0));
    assert_int_equal(bench_state(&b, 1), TASK_SHUTDOWN);
    assert_false(b.report->stopping);
    bench_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_departs_when_its_tasks_on_networks_have_stopped),
        cmocka_unit_test(test_the_goodbye_waits_for_the_tasks_on_networks),
        cmocka_unit_test(test_a_node_that_leaves_waits_for_the_grace_period_of_its_tasks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
