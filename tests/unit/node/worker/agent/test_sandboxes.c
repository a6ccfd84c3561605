/* A sandbox holds its task's host ports. The node hands them over in order, and leaves no sandbox behind. */
#include "base/err.h"
#include "tests/unit/node/worker/agent/support_agent.h"

enum { OLD = 1, NEW = 2 };

#define HOST_PORT(number)                                        \
    {                                                            \
        .publish_mode = PUBLISH_HOST, .published_port = (number) \
    }

/* Each task has a service of its own, and two ports: 1000 + n, and `port`. */
static void assign(struct bench *b, unsigned n, enum task_state desired, struct port port)
{
    const struct port ports[] = { HOST_PORT(1000 + n), port };
    struct assign f = { 0 };
    struct task *t = frame_task(&f, n, desired);

    t->service_id = id_of(100 + n);
    for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
        struct port *p = LIST_ADD(&t->ports);

        assert_non_null(p);
        *p = ports[i];
    }
    assert_int_equal(n == OLD && b->version == 0 ? bench_assign_all(b, &f) : bench_assign(b, &f),
                     0);
}

static void delete_old(struct bench *b)
{
    struct assign f = { 0 };

    frame_gone(&f, "task", OLD);
    assert_int_equal(bench_assign(b, &f), 0);
}

static void answer(struct bench *b, const struct seen *op, int err)
{
    agent_result(b->agent, &(struct agent_result){ .token = op->token, .err = err }, b->now,
                 b->wall);
}

struct progress {
    struct seen old; /* the last operation of OLD */
    uint32_t cause;  /* as last reported of NEW */
};

/* Answers the operations of NEW, but not those of OLD. Returns whether NEW got a sandbox. */
static bool new_gets_sandbox(struct bench *b, struct progress *p)
{
    const struct id id = id_of(OLD);
    bool has_sandbox = false;

    for (int turn = 0; turn < 6; turn++) {
        bench_pass_later(b);
        if (bench_status(b, NEW) != NULL)
            p->cause = bench_status(b, NEW)->cause;
        for (size_t i = 0; i < b->count; i++) {
            if (id_equal(&b->seen[i].task_id, &id)) {
                p->old = b->seen[i];
                continue;
            }
            has_sandbox |= b->seen[i].kind == AGENT_SANDBOX_CREATE;
            bench_answer(b, i, 0);
        }
    }
    return has_sandbox;
}

/* Completes `steps` operations of OLD, and returns the one that is then in progress, if any. */
static struct seen open_with_old(struct bench *b, struct port port, unsigned steps)
{
    bench_open(b);
    assign(b, OLD, TASK_RUNNING, port);
    bench_pass(b);
    for (unsigned i = 0; i < steps; i++) {
        bench_answer(b, 0, 0);
        bench_pass(b);
    }
    return b->count == 0 ? (struct seen){ 0 } : b->seen[0];
}

enum { STEPS_BEFORE_SANDBOX = 1, STEPS_UNTIL_RUNNING = 4 };

TEST(test_a_host_port_is_handed_over_when_the_old_sandbox_is_gone)
{
    const struct port port = HOST_PORT(24);

    for (unsigned steps = STEPS_BEFORE_SANDBOX; steps <= STEPS_UNTIL_RUNNING; steps++) {
        for (int is_deleted = 0; is_deleted <= 1; is_deleted++) {
            struct bench b;
            struct progress p = { .old = open_with_old(&b, port, steps) };

            if (is_deleted != 0)
                delete_old(&b);
            else
                assign(&b, OLD, TASK_SHUTDOWN, port);
            assign(&b, NEW, TASK_RUNNING, port);
            for (int turn = 0; turn < 8 && p.old.kind != AGENT_SANDBOX_DESTROY; turn++) {
                assert_false(new_gets_sandbox(&b, &p));
                assert_int_equal(p.cause, TASK_CAUSE_RIVAL);
                answer(&b, &p.old, 0);
            }
            bench_pass_later(&b);
            assert_int_equal(b.seen[0].kind, AGENT_SANDBOX_CREATE);
            assert_non_null(bench_status(&b, NEW));
            assert_int_equal(bench_status(&b, NEW)->cause, TASK_CAUSE_UNKNOWN);
            bench_answer(&b, 0, 0);
            assert_int_equal(bench_settle(&b), 2); /* the container is created and started */
            bench_close(&b);
        }
    }
}

TEST(test_a_shared_port_is_found_at_any_position)
{
    /* The second port of one task is the first port of the other. */
    static const struct {
        struct port old, next;
    } rows[] = {
        { HOST_PORT(1000 + NEW), HOST_PORT(24) },
        { HOST_PORT(24), HOST_PORT(1000 + OLD) },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct bench b;
        struct progress p = { .old = open_with_old(&b, rows[i].old, STEPS_UNTIL_RUNNING) };

        delete_old(&b);
        assign(&b, NEW, TASK_RUNNING, rows[i].next);
        assert_false(new_gets_sandbox(&b, &p));
        assert_int_equal(p.cause, TASK_CAUSE_RIVAL);
        bench_close(&b);
    }
}

TEST(test_other_ports_and_tasks_that_stay_are_not_waited_for)
{
    static const struct {
        struct port old, next;
        enum task_state old_desired;
    } rows[] = {
        { HOST_PORT(24), HOST_PORT(25), TASK_SHUTDOWN },
        { HOST_PORT(24),
          { .publish_mode = PUBLISH_HOST, .published_port = 24, .protocol = PORT_UDP },
          TASK_SHUTDOWN },
        { HOST_PORT(0), HOST_PORT(0), TASK_SHUTDOWN },
        { { .published_port = 24 }, { .published_port = 24 }, TASK_SHUTDOWN }, /* ingress */
        { HOST_PORT(24), HOST_PORT(24), TASK_RUNNING }, /* the overlay reports this conflict */
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct bench b;
        struct progress p = { .old = open_with_old(&b, rows[i].old, STEPS_UNTIL_RUNNING) };

        print_message("  row %zu\n", i);
        assign(&b, OLD, rows[i].old_desired, rows[i].old);
        assign(&b, NEW, TASK_RUNNING, rows[i].next);
        assert_true(new_gets_sandbox(&b, &p));
        bench_close(&b);
    }
}

/* Such a task may still be preparing, so it could be waiting for the other one. */
TEST(test_a_task_that_only_leaves_the_routing_is_not_waited_for)
{
    const struct port port = HOST_PORT(24);
    struct assign f = { 0 };
    struct bench b;
    struct progress p = { .old = open_with_old(&b, port, STEPS_BEFORE_SANDBOX) };

    frame_task(&f, OLD, TASK_RUNNING)->leaving = TASK_SHUTDOWN;
    assert_int_equal(bench_assign(&b, &f), 0);
    assign(&b, NEW, TASK_RUNNING, port);
    assert_true(new_gets_sandbox(&b, &p));
    bench_close(&b);
}

TEST(test_a_sandbox_whose_creation_has_failed_is_destroyed)
{
    static const int errors[] = { ERR_CONFLICT, ERR_UNAVAILABLE }; /* permanent, temporary */

    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        struct bench b;
        const struct seen create =
            open_with_old(&b, (struct port)HOST_PORT(24), STEPS_BEFORE_SANDBOX);

        answer(&b, &create, errors[i]);
        delete_old(&b);
        b.now += NS_PER_S;
        bench_pass(&b);
        assert_int_equal(b.count, 1);
        assert_int_equal(b.seen[0].kind, AGENT_SANDBOX_DESTROY);
        bench_answer(&b, 0, 0);
        assert_int_equal(bench_settle(&b), 0);
        bench_close(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_host_port_is_handed_over_when_the_old_sandbox_is_gone),
        cmocka_unit_test(test_a_shared_port_is_found_at_any_position),
        cmocka_unit_test(test_other_ports_and_tasks_that_stay_are_not_waited_for),
        cmocka_unit_test(test_a_task_that_only_leaves_the_routing_is_not_waited_for),
        cmocka_unit_test(test_a_sandbox_whose_creation_has_failed_is_destroyed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
