/* What a task reports about the published ports on which it listens. */
#include "tests/unit/node/worker/agent/support_agent.h"

/* Starts a task that owes `port`, or nothing if that is 0. */
static void start(struct bench *b, uint64_t port)
{
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, TASK_RUNNING);

    bench_open(b);
    if (port != 0) {
        assert_non_null(LIST_ADD(&t->owed_ports));
        t->owed_ports.items[0] = port;
    }
    assert_int_equal(bench_assign_all(b, &f), 0);
    (void)bench_settle(b);
}

/* The node sees up to two open ports. Returns the report that follows. */
static const struct task_status *look(struct bench *b, uint64_t first, uint64_t second)
{
    uint64_t ports[] = { first, second };
    const struct agent_event e = { .kind = AGENT_LISTENS,
                                   .task_id = id_of(1),
                                   .ports = { ports, (size_t)(first != 0) + (second != 0) } };

    agent_event(b->agent, &e, b->now, b->wall);
    bench_pass_later(b);
    return bench_status(b, 1);
}

static void assert_serves(const struct task_status *s, uint64_t first, uint64_t second)
{
    assert_non_null(s);
    assert_int_equal(s->state, TASK_RUNNING);
    assert_int_equal(s->cause, TASK_CAUSE_UNKNOWN);
    assert_int_equal(s->listened.count, second == 0 ? 1 : 2);
    for (size_t i = 0; i < s->listened.count; i++)
        assert_int_equal(s->listened.items[i], i == 0 ? first : second);
}

TEST(test_the_open_ports_are_reported_oldest_first_and_a_closed_port_is_dropped)
{
    struct bench b;

    start(&b, 0);
    assert_serves(look(&b, 81, 0), 81, 0);
    assert_serves(look(&b, 80, 81), 81, 80);
    assert_null(look(&b, 80, 81));
    assert_serves(look(&b, 80, 0), 80, 0);
    bench_close(&b);
}

TEST(test_another_port_replaces_an_owed_port_only_after_the_task_has_served)
{
    const struct task_status *deaf;
    struct bench b;

    start(&b, 81);
    (void)look(&b, 80, 0);
    assert_int_equal(bench_state(&b, 1), TASK_STARTING);
    assert_serves(look(&b, 81, 0), 81, 0);
    assert_serves(look(&b, 80, 0), 80, 0);
    deaf = look(&b, 0, 0);
    assert_non_null(deaf);
    assert_int_equal(deaf->cause, TASK_CAUSE_READINESS);
    assert_int_equal(deaf->listened.count, 0);
    bench_close(&b);
}

TEST(test_only_the_ports_from_before_it_ran_count_as_early)
{
    struct bench b;

    start(&b, 81);
    assert_int_equal(look(&b, 81, 0)->early_ports, 1);
    assert_int_equal(look(&b, 80, 81)->early_ports, 1);
    assert_int_equal(look(&b, 80, 0)->early_ports, 0);
    bench_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            test_the_open_ports_are_reported_oldest_first_and_a_closed_port_is_dropped),
        cmocka_unit_test(test_another_port_replaces_an_owed_port_only_after_the_task_has_served),
        cmocka_unit_test(test_only_the_ports_from_before_it_ran_count_as_early),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
