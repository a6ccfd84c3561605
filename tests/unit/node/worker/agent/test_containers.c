/* Tasks with sidecars, and with a readiness check. */
#include <stdio.h>

#include "base/err.h"
#include "node/shared/object/sidecar.h"
#include "node/worker/agent/login.h"
#include "tests/unit/node/worker/agent/support_agent.h"

enum { APP, SHIPPER, PROXY }; /* numbers; they start in the order PROXY, APP, SHIPPER */

static const char sidecars[] =
    "[{\"Name\":\"shipper\",\"ContainerSpec\":{\"Image\":\"s\"},\"Start\":\"after\"},"
    "{\"Name\":\"proxy\",\"ContainerSpec\":{\"Image\":\"p\"}}]";

static void assign(struct bench *b, enum task_state desired, enum task_state reported)
{
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, desired);

    t->status.state = reported;
    if (reported == TASK_RUNNING)
        t->status.cause = TASK_CAUSE_READINESS; /* for a new daemon: it was not ready */
    assert_int_equal(str_map_set(&t->spec.container->labels, LABEL_SIDECARS, sidecars), 0);
    assert_int_equal(bench_assign_all(b, &f), 0);
}

/* The next pass has just this operation, which gets the result "r". */
static void step_with(struct bench *b, enum agent_operation_kind kind, unsigned container,
                      struct agent_result r)
{
    bench_pass_later(b);
    assert_int_equal(b->count, 1);
    assert_int_equal(b->seen[0].kind, kind);
    assert_int_equal(b->seen[0].container, container);
    r.token = b->seen[0].token;
    agent_result(b->agent, &r, b->now, b->wall);
}

static void step(struct bench *b, enum agent_operation_kind kind, unsigned container)
{
    step_with(b, kind, container, (struct agent_result){ 0 });
}

/* The next pass has no operation. */
static const struct task_status *rest(struct bench *b)
{
    bench_pass_later(b);
    assert_int_equal(b->count, 0);
    return bench_status(b, 1);
}

static void event(struct bench *b, enum agent_event_kind kind, unsigned container)
{
    struct agent_event e = {
        .kind = kind, .task_id = id_of(1), .container = container, .output = "\033too\nbusy\xff\n"
    };

    agent_event(b->agent, &e, b->now, b->wall);
}

static void open_prepared(struct bench *b)
{
    bench_open(b);
    assign(b, TASK_READY, TASK_ASSIGNED);
    assert_int_equal(bench_settle(b), 3 + 1 + 3); /* images, sandbox, containers */
    assign(b, TASK_RUNNING, TASK_READY);
}

static void open_found(struct bench *b, enum task_state reported, struct agent_observed found[3])
{
    bench_open_stopped(b);
    assign(b, TASK_RUNNING, reported);
    for (unsigned i = 0; i < 3; i++) {
        found[i].task_id = id_of(1);
        found[i].number = i;
        assert_int_equal(agent_observe(b->agent, &found[i], b->wall), 0);
    }
    agent_started(b->agent, b->now);
    agent_connected(b->agent, b->now);
}

/* --- Sidecars */

TEST(test_containers_start_in_order_and_stop_in_reverse)
{
    struct bench b;

    open_prepared(&b);
    step_with(&b, AGENT_CONTAINER_START, PROXY, (struct agent_result){ .awaits_health = true });
    assert_string_equal(rest(&b)->message, "waiting for sidecar proxy to become healthy");
    event(&b, AGENT_HEALTHY, PROXY);
    step(&b, AGENT_CONTAINER_START, APP);
    step(&b, AGENT_CONTAINER_START, SHIPPER);
    assert_true(bench_state(&b, 1) < TASK_RUNNING);
    assert_true(rest(&b)->healthy);
    assign(&b, TASK_SHUTDOWN, TASK_RUNNING);
    step(&b, AGENT_CONTAINER_STOP, SHIPPER);
    step(&b, AGENT_CONTAINER_STOP, APP);
    step(&b, AGENT_CONTAINER_STOP, PROXY);
    step(&b, AGENT_SANDBOX_DESTROY, APP);
    assert_int_equal(bench_state(&b, 1), TASK_SHUTDOWN);
    assert_int_equal(bench_assign_all(&b, &(struct assign){ 0 }), 0);
    assert_int_equal(bench_settle(&b), 3); /* removals */
    bench_close(&b);
}

TEST(test_the_first_exit_decides_and_is_reported_after_the_last)
{
    static const struct {
        unsigned exits, other;
        enum task_state state;
    } rows[] = { { APP, PROXY, TASK_COMPLETE }, { PROXY, APP, TASK_FAILED } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct bench b;

        open_prepared(&b);
        (void)bench_settle(&b);
        event(&b, AGENT_EXITED, rows[i].exits);
        step(&b, AGENT_CONTAINER_STOP, SHIPPER);
        assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
        assert_false(bench_status(&b, 1)->healthy);
        step(&b, AGENT_CONTAINER_STOP, rows[i].other);
        step(&b, AGENT_SANDBOX_DESTROY, APP);
        assert_int_equal(bench_state(&b, 1), rows[i].state);
        bench_close(&b);
    }
}

TEST(test_a_container_that_starts_while_another_exits_is_stopped)
{
    struct bench b;
    uint64_t start;

    open_prepared(&b);
    step(&b, AGENT_CONTAINER_START, PROXY);
    bench_pass(&b);
    start = b.seen[0].token;
    event(&b, AGENT_EXITED, PROXY);
    assert_int_equal(rest(&b)->state, TASK_STARTING);
    agent_result(b.agent, &(struct agent_result){ .token = start }, b.now, b.wall);
    step(&b, AGENT_CONTAINER_STOP, APP);
    step(&b, AGENT_CONTAINER_REMOVE, SHIPPER);
    assert_int_equal(bench_state(&b, 1), TASK_FAILED);
    bench_close(&b);
}

TEST(test_a_missing_image_names_its_sidecar)
{
    struct bench b;

    bench_open(&b);
    assign(&b, TASK_RUNNING, TASK_ASSIGNED);
    step(&b, AGENT_IMAGE_ENSURE, APP);
    step_with(&b, AGENT_IMAGE_ENSURE, SHIPPER,
              (struct agent_result){ .err = ERR_NOT_FOUND, .message = "no image" });
    assert_string_equal(rest(&b)->err, "sidecar shipper: no image");
    assert_int_equal(bench_state(&b, 1), TASK_REJECTED);
    bench_close(&b);
}

TEST(test_a_new_daemon_continues_the_start)
{
    struct agent_observed found[3] = { [PROXY] = { .started = true, .running = true } };
    struct bench b;

    open_found(&b, TASK_STARTING, found);
    step(&b, AGENT_SANDBOX_CREATE, APP);
    step(&b, AGENT_CONTAINER_START, APP);
    step(&b, AGENT_CONTAINER_START, SHIPPER);
    assert_int_equal(rest(&b)->state, TASK_RUNNING);
    bench_close(&b);
}

TEST(test_a_new_daemon_reports_the_earliest_exit)
{
    struct agent_observed found[3] = {
        [APP] = { .started = true, .finished = 3 },
        [SHIPPER] = { .started = true, .finished = 2 },
        [PROXY] = { .started = true, .finished = 1, .exit_code = 7 },
    };
    struct bench b;

    open_found(&b, TASK_RUNNING, found);
    assert_string_equal(rest(&b)->err, "sidecar proxy: non-zero exit (7)");
    bench_close(&b);
}

TEST(test_ids_of_sidecars_never_change)
{
    struct id task = id_of(1), sidecar = task_container_id(&task, 1);

    assert_string_equal(sidecar.text, "2exr59eqd43ztchf1w9jvjuof");
}

TEST(test_credentials_go_only_to_the_registry_of_the_main_image)
{
    const char *image = "registry.example:5000/app:1";

    assert_true(login_applies(image, "registry.example:5000/team/proxy"));
    assert_false(login_applies(image, "registry.example/proxy"));
    assert_false(login_applies(image, "proxy"));
}

/* --- Readiness */

TEST(test_a_task_that_is_not_ready_is_reported_and_keeps_running)
{
    struct bench b;

    open_prepared(&b);
    step(&b, AGENT_CONTAINER_START, PROXY);
    step_with(&b, AGENT_CONTAINER_START, APP, (struct agent_result){ .awaits_readiness = true });
    step(&b, AGENT_CONTAINER_START, SHIPPER); /* the check may need it */
    assert_null(rest(&b));
    for (int round = 0; round < 2; round++) {
        event(&b, AGENT_NOT_READY, APP);
        assert_false(rest(&b)->healthy);
        assert_int_equal(bench_state(&b, 1), round == 0 ? TASK_STARTING : TASK_RUNNING);
        assert_string_equal(bench_status(&b, 1)->err, "readiness check fails:  too busy?");
        event(&b, AGENT_READY, APP);
        assert_true(rest(&b)->healthy);
        assert_true(str_is_empty(bench_status(&b, 1)->err));
    }
    bench_close(&b);
}

TEST(test_a_new_daemon_reports_readiness_only_after_a_check)
{
    const struct agent_observed runs = { .started = true, .running = true };
    struct agent_observed found[3] = { runs, runs, runs };
    struct bench b;

    found[APP].awaits_readiness = true;
    open_found(&b, TASK_RUNNING, found);
    step(&b, AGENT_SANDBOX_CREATE, APP);
    assert_null(bench_status(&b, 1));
    assert_null(rest(&b));
    event(&b, AGENT_READY, APP);
    assert_true(rest(&b)->healthy);
    bench_close(&b);
}

TEST(test_a_new_daemon_reports_no_role_before_its_own_check)
{
    const struct agent_observed runs = { .task_id = id_of(1), .started = true, .running = true };
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, TASK_RUNNING);
    struct bench b;

    t->status.state = TASK_RUNNING;
    assert_int_equal(str_map_set(&t->spec.container->labels, LABEL_PRIMARY_CMD, "true"), 0);
    bench_open_stopped(&b);
    assert_int_equal(bench_assign_all(&b, &f), 0);
    assert_int_equal(agent_observe(b.agent, &runs, b.wall), 0);
    agent_started(b.agent, b.now);
    agent_connected(b.agent, b.now);
    step(&b, AGENT_SANDBOX_CREATE, APP);
    event(&b, AGENT_READY, APP);
    assert_null(rest(&b));
    event(&b, AGENT_PRIMARY, APP);
    assert_true(rest(&b)->primary);
    event(&b, AGENT_NOT_PRIMARY, APP);
    assert_false(rest(&b)->primary);
    bench_close(&b);
}

/* --- Hooks */

static void end_hooks(struct bench *b, enum agent_event_kind kind, unsigned container,
                      const char *err)
{
    const struct agent_event e = {
        .kind = kind, .task_id = id_of(1), .container = container, .output = err
    };

    agent_event(b->agent, &e, b->now, b->wall);
}

TEST(test_a_start_waits_for_its_hooks_and_fails_with_them)
{
    struct bench b;

    open_prepared(&b);
    step_with(&b, AGENT_CONTAINER_START, PROXY, (struct agent_result){ .awaits_hooks = true });
    assert_string_equal(rest(&b)->message, "sidecar proxy: running its post_start hooks");
    end_hooks(&b, AGENT_POST_START, PROXY, "");
    step_with(&b, AGENT_CONTAINER_START, APP, (struct agent_result){ .awaits_hooks = true });
    assert_int_equal(rest(&b)->state, TASK_STARTING);
    end_hooks(&b, AGENT_POST_START, APP, "no schema");
    step(&b, AGENT_CONTAINER_STOP, APP);
    end_hooks(&b, AGENT_PRE_STOP, PROXY, "no peer");
    step(&b, AGENT_CONTAINER_STOP, PROXY);
    step(&b, AGENT_CONTAINER_REMOVE, SHIPPER);
    assert_int_equal(bench_state(&b, 1), TASK_FAILED);
    assert_string_equal(bench_status(&b, 1)->err, "no schema");
    bench_close(&b);
}

TEST(test_a_stopped_task_shows_the_failure_of_its_hook)
{
    struct bench b;

    open_prepared(&b);
    assert_int_equal(bench_settle(&b), 3);
    assign(&b, TASK_SHUTDOWN, TASK_RUNNING);
    step(&b, AGENT_CONTAINER_STOP, SHIPPER);
    end_hooks(&b, AGENT_PRE_STOP, APP, "");
    step(&b, AGENT_CONTAINER_STOP, APP);
    end_hooks(&b, AGENT_PRE_STOP, PROXY, "no peer");
    step(&b, AGENT_CONTAINER_STOP, PROXY);
    step(&b, AGENT_SANDBOX_DESTROY, APP);
    assert_int_equal(bench_state(&b, 1), TASK_SHUTDOWN);
    assert_string_equal(bench_status(&b, 1)->err, "sidecar proxy: no peer");
    bench_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_containers_start_in_order_and_stop_in_reverse),
        cmocka_unit_test(test_the_first_exit_decides_and_is_reported_after_the_last),
        cmocka_unit_test(test_a_container_that_starts_while_another_exits_is_stopped),
        cmocka_unit_test(test_a_missing_image_names_its_sidecar),
        cmocka_unit_test(test_a_new_daemon_continues_the_start),
        cmocka_unit_test(test_a_new_daemon_reports_the_earliest_exit),
        cmocka_unit_test(test_ids_of_sidecars_never_change),
        cmocka_unit_test(test_credentials_go_only_to_the_registry_of_the_main_image),
        cmocka_unit_test(test_a_task_that_is_not_ready_is_reported_and_keeps_running),
        cmocka_unit_test(test_a_new_daemon_reports_readiness_only_after_a_check),
        cmocka_unit_test(test_a_new_daemon_reports_no_role_before_its_own_check),
        cmocka_unit_test(test_a_start_waits_for_its_hooks_and_fails_with_them),
        cmocka_unit_test(test_a_stopped_task_shows_the_failure_of_its_hook),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
