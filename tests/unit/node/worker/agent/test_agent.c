/* What an agent does about its assignment, and what it says of it. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "tests/unit/node/worker/agent/support_agent.h"

static void exit_task(struct bench *b, unsigned n, int64_t code)
{
    struct agent_event e = { .kind = AGENT_EXITED, .task_id = id_of(n), .exit_code = code };

    agent_event(b->agent, &e, b->now, b->wall);
}

static void open_with_task(struct bench *b, enum task_state desired)
{
    struct assign f = { 0 };

    bench_open(b);
    (void)frame_task(&f, 1, desired); /* the frame owns it */
    assert_int_equal(bench_assign_all(b, &f), 0);
}

/* --- From assigned to running */

TEST(test_a_task_is_prepared_step_by_step)
{
    static const enum agent_operation_kind steps[] = { AGENT_IMAGE_ENSURE, AGENT_SANDBOX_CREATE,
                                                       AGENT_CONTAINER_CREATE,
                                                       AGENT_CONTAINER_START };
    struct bench b;
    uint64_t token;

    open_with_task(&b, TASK_RUNNING);
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        bench_pass(&b);
        assert_int_equal(b.count, 1);
        assert_int_equal(b.seen[0].kind, steps[i]);
        token = b.seen[0].token;
        bench_pass(&b);
        assert_int_equal(b.count, 0); /* one after the other */
        agent_result(b.agent, &(struct agent_result){ .token = token }, b.now, b.wall);
    }
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
    assert_true(bench_status(&b, 1)->healthy);
    bench_close(&b);
}

TEST(test_a_replacement_waits_prepared)
{
    struct bench b;

    open_with_task(&b, TASK_READY);
    assert_int_equal(bench_settle(&b), 3);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_READY);
    bench_task(&b, 1, TASK_RUNNING);
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_START);
    bench_close(&b);
}

TEST(test_networks_come_before_tasks)
{
    struct assign f = { 0 };
    struct bench b;

    bench_open(&b);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
    frame_network(&f, 2);
    assert_int_equal(bench_assign_all(&b, &f), 0);
    bench_pass(&b);
    assert_int_equal(b.count, 2);
    assert_int_equal(b.seen[0].kind, AGENT_NETWORK_SET);
    assert_int_equal(b.seen[1].kind, AGENT_IMAGE_ENSURE);
    f = (struct assign){ 0 };
    frame_gone(&f, "network", 2);
    assert_int_equal(bench_assign(&b, &f), 0);
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_NETWORK_REMOVE);
    bench_close(&b);
}

TEST(test_so_many_are_prepared_at_once)
{
    struct assign f = { 0 };
    struct bench b;

    bench_open(&b);
    for (unsigned n = 1; n <= AGENT_OPERATIONS_MAX + 4; n++)
        (void)frame_task(&f, n, TASK_RUNNING); /* the frame owns it */
    assert_int_equal(bench_assign_all(&b, &f), 0);
    bench_pass(&b);
    assert_int_equal(b.count, AGENT_OPERATIONS_MAX);
    bench_answer(&b, 0, 0);
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    b.now += 10 * NS_PER_S; /* those that stall give up their places */
    bench_pass(&b);
    assert_int_equal(b.count, 4);
    bench_close(&b);
}

TEST(test_with_a_health_check_running_means_healthy)
{
    struct agent_event healthy = { .kind = AGENT_HEALTHY, .task_id = id_of(1) };
    struct agent_event sick = { .kind = AGENT_UNHEALTHY,
                                .task_id = id_of(1),
                                .output = "no\n\033db\n" };
    struct bench b;

    open_with_task(&b, TASK_RUNNING);
    for (int step = 0; step < 3; step++) {
        bench_pass(&b);
        bench_answer(&b, 0, 0);
    }
    bench_pass(&b);
    agent_result(b.agent, &(struct agent_result){ .token = b.seen[0].token, .awaits_health = true },
                 b.now, b.wall);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_STARTING);
    agent_event(b.agent, &healthy, b.now, b.wall);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
    agent_event(b.agent, &sick, b.now, b.wall);
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_STOP);
    exit_task(&b, 1, 143);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_FAILED);
    assert_string_equal(bench_status(&b, 1)->err, "dockerexec: unhealthy container");
    assert_string_equal(bench_status(&b, 1)->last_words, "health check: no  db");
    bench_close(&b);
}

TEST(test_a_replacement_that_is_read_as_compose_may_start_slowly_but_not_for_ever)
{
    const struct agent_event sick = { .kind = AGENT_UNHEALTHY, .task_id = id_of(1) };
    struct assign f = { 0 };
    struct task *t = frame_task(&f, 1, TASK_RUNNING);
    struct bench b;

    t->restart_count = 2;
    assert_int_equal(str_map_set(&t->labels, LABEL_STACK_READING, "compose"), 0);
    bench_open(&b);
    assert_int_equal(bench_assign_all(&b, &f), 0);
    for (int step = 0; step < 3; step++) {
        bench_pass(&b);
        bench_answer(&b, 0, 0);
    }
    bench_pass(&b);
    agent_result(b.agent, &(struct agent_result){ .token = b.seen[0].token, .awaits_health = true },
                 b.now, b.wall);
    agent_event(b.agent, &sick, b.now, b.wall);
    bench_pass(&b);
    b.now += 599 * NS_PER_S;
    bench_pass(&b);
    assert_int_equal(b.count, 0);
    assert_in_range(b.deadline, b.now, b.now + NS_PER_S);
    b.now += NS_PER_S;
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_STOP);
    bench_close(&b);
}

/* --- The end */

TEST(test_how_it_ended_is_told)
{
    static const struct {
        int64_t code;
        bool oom;
        enum task_state state;
        const char *err;
    } rows[] = {
        { 0, false, TASK_COMPLETE, NULL },
        { 3, false, TASK_FAILED, "non-zero exit (3)" },
        { 137, true, TASK_FAILED, "non-zero exit (137): killed, out of memory" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct agent_event e = { .kind = AGENT_EXITED,
                                 .task_id = id_of(1),
                                 .exit_code = rows[i].code,
                                 .oom_killed = rows[i].oom };
        struct bench b;

        bench_open(&b);
        bench_start_task(&b, 1);
        agent_event(b.agent, &e, b.now, b.wall);
        bench_pass_later(&b);
        assert_int_equal(bench_state(&b, 1), rows[i].state);
        if (rows[i].err != NULL)
            assert_string_equal(bench_status(&b, 1)->err, rows[i].err);
        assert_int_equal(bench_status(&b, 1)->cause,
                         rows[i].oom ? TASK_CAUSE_MEMORY : TASK_CAUSE_UNKNOWN);
        assert_int_equal(b.seen[0].kind, AGENT_SANDBOX_DESTROY); /* its address is free again */
        bench_close(&b);
    }
}

/* As after a reconnection: the same assignment takes a task out of the routing and stops it. */
static void assign_stop_with_routing(struct bench *b)
{
    struct assign f = { .confirm = true };
    struct task *t = frame_task(&f, 1, TASK_SHUTDOWN);
    struct attachment *at = LIST_ADD(&t->attachments);

    assert_non_null(at);
    at->network_id = id_of(9);
    assert_int_equal(bench_assign(b, &f), 0);
}

TEST(test_a_task_stops_after_its_host_has_stopped_routing_to_it)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    assign_stop_with_routing(&b);
    bench_pass(&b);
    assert_int_equal(b.count, 0);
    agent_routed(b.agent, b.version);
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_STOP);
    bench_close(&b);
}

TEST(test_a_stop_does_not_wait_for_later_changes_of_the_routing)
{
    struct bench b;
    uint64_t version;

    bench_open(&b);
    bench_start_task(&b, 1);
    assign_stop_with_routing(&b);
    version = b.version;
    bench_pass(&b);
    assert_int_equal(bench_assign(&b, &(struct assign){ .confirm = true }), 0);
    agent_routed(b.agent, version);
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_STOP);
    bench_close(&b);
}

TEST(test_a_task_stops_in_the_end_when_the_routing_cannot_be_changed)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    assign_stop_with_routing(&b);
    bench_pass(&b);
    assert_int_equal(b.count, 0);
    assert_true(b.deadline <= b.now + NS_PER_S);
    b.now = b.deadline;
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_STOP);
    bench_close(&b);
}

TEST(test_what_is_shut_down_has_not_failed)
{
    struct assign f = { 0 };
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    bench_task(&b, 1, TASK_SHUTDOWN);
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_STOP);
    exit_task(&b, 1, 137);
    bench_answer(&b, 0, 0);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_SHUTDOWN);
    bench_answer(&b, 0, 0); /* the sandbox */
    bench_pass(&b);
    assert_int_equal(b.count, 0); /* its logs may still be asked for */
    frame_gone(&f, "task", 1);
    assert_int_equal(bench_assign(&b, &f), 0);
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_REMOVE);
    bench_answer(&b, 0, ERR_NOT_FOUND); /* somebody else removed it: as good */
    bench_pass(&b);
    assert_int_equal(b.count, 0);
    bench_close(&b);
}

TEST(test_a_failed_stop_or_removal_is_tried_again_after_a_pause)
{
    static const enum agent_operation_kind steps[] = { AGENT_CONTAINER_STOP, AGENT_CONTAINER_REMOVE,
                                                       AGENT_SANDBOX_DESTROY };
    struct assign f = { 0 };
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    frame_gone(&f, "task", 1);
    assert_int_equal(bench_assign(&b, &f), 0);
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        bench_pass(&b);
        bench_answer(&b, 0, -EROFS);
        bench_pass(&b);
        assert_int_equal(b.count, 0);
        b.now = b.deadline;
        bench_pass(&b);
        assert_int_equal(b.count, 1);
        assert_int_equal(b.seen[0].kind, steps[i]);
        bench_answer(&b, 0, 0);
    }
    bench_close(&b);
}

TEST(test_an_unwanted_pull_is_cancelled)
{
    struct bench b;
    uint64_t pull;

    open_with_task(&b, TASK_RUNNING);
    bench_pass(&b);
    pull = b.seen[0].token;
    bench_task(&b, 1, TASK_SHUTDOWN);
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    assert_int_equal(b.seen[0].kind, AGENT_IMAGE_PULL_CANCEL);
    bench_pass(&b);
    assert_int_equal(b.count, 0); /* once */
    agent_result(b.agent, &(struct agent_result){ .token = pull, .err = ERR_CLOSED }, b.now,
                 b.wall);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_SHUTDOWN);
    bench_close(&b);
}

/* --- Failures */

/* The driver makes the namespace first, and can fail afterwards. */
TEST(test_a_sandbox_that_fails_after_the_shutdown_of_its_task_is_destroyed)
{
    struct bench b;
    uint64_t creation;

    open_with_task(&b, TASK_RUNNING);
    bench_pass(&b);
    bench_answer(&b, 0, 0);
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_SANDBOX_CREATE);
    creation = b.seen[0].token;
    bench_task(&b, 1, TASK_SHUTDOWN);
    agent_result(b.agent, &(struct agent_result){ .token = creation, .err = ERR_UNAVAILABLE },
                 b.now, b.wall);
    b.now += NS_PER_S;
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    assert_int_equal(b.seen[0].kind, AGENT_SANDBOX_DESTROY);
    bench_close(&b);
}

TEST(test_an_image_that_is_nowhere_rejects_the_task)
{
    struct bench b;

    open_with_task(&b, TASK_RUNNING);
    bench_pass(&b);
    agent_result(b.agent,
                 &(struct agent_result){
                     .token = b.seen[0].token, .err = ERR_NOT_FOUND, .message = "No such image" },
                 b.now, b.wall);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_REJECTED);
    assert_string_equal(bench_status(&b, 1)->err, "No such image");
    assert_int_equal(bench_status(&b, 1)->cause, TASK_CAUSE_IMAGE);
    assert_int_equal(b.count, 0); /* a new try is a new task */
    bench_close(&b);
}

/* A report that cannot be encoded would hold back those of all other tasks, for good. */
TEST(test_an_error_that_is_not_utf8_can_be_reported)
{
    struct bench b;

    open_with_task(&b, TASK_RUNNING);
    bench_pass(&b);
    agent_result(b.agent,
                 &(struct agent_result){ .token = b.seen[0].token,
                                         .err = ERR_NOT_FOUND,
                                         .message = "\xff, whole \xc3\xa9, cut \xe2\x82" },
                 b.now, b.wall);
    bench_pass_later(&b);
    assert_string_equal(bench_status(&b, 1)->err, "?, whole \xc3\xa9, cut ??");
    bench_close(&b);
}

/* A secret that has not arrived, a registry that is away: it may pass, but not for ever. */
TEST(test_what_may_pass_is_tried_again_with_pauses)
{
    mono_ns pause = 0;
    struct bench b;
    int tries = 0;

    open_with_task(&b, TASK_RUNNING);
    bench_pass(&b);
    while (b.count == 1) {
        bench_answer(&b, 0, ERR_UNAVAILABLE);
        tries++;
        b.now += 20 * MS;
        bench_pass(&b);
        if (bench_state(&b, 1) == TASK_REJECTED)
            break;
        assert_int_equal(b.count, 0);
        assert_true(b.deadline - b.now >= pause || b.deadline - b.now > 25 * NS_PER_S);
        pause = b.deadline - b.now;
        b.now = b.deadline;
        bench_pass(&b);
    }
    assert_int_equal(tries, 10);
    assert_int_equal(bench_state(&b, 1), TASK_REJECTED);
    bench_close(&b);
}

/* Whoever looks at a task that does not get on is told what it waits for. */
TEST(test_what_is_tried_again_says_why)
{
    struct assign f = { 0 };
    struct bench b;

    bench_open(&b);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it */
    assert_int_equal(bench_assign_all(&b, &f), 0);
    bench_pass(&b);
    for (int i = 0; i < 2; i++) {
        agent_result(b.agent,
                     &(struct agent_result){ .token = b.seen[0].token,
                                             .err = ERR_UNAVAILABLE,
                                             .message = "the registry is away" },
                     b.now, b.wall);
        bench_pass_later(&b);
        assert_int_equal(b.report != NULL, i == 0); /* the same again is no news */
        assert_int_equal(bench_state(&b, 1), i == 0 ? TASK_PREPARING : TASK_NEW);
        if (i == 0)
            assert_string_equal(bench_status(&b, 1)->err, "the registry is away");
        b.now = b.deadline;
        bench_pass(&b);
        assert_int_equal(b.count, 1);
    }
    bench_answer(&b, 0, 0);
    (void)bench_settle(&b);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
    assert_true(str_is_empty(bench_status(&b, 1)->err)); /* it has passed */
    bench_close(&b);
}

TEST(test_a_container_that_does_not_start_has_failed)
{
    struct bench b;

    open_with_task(&b, TASK_RUNNING);
    for (int step = 0; step < 3; step++) {
        bench_pass(&b);
        bench_answer(&b, 0, 0);
    }
    bench_pass(&b);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_START);
    bench_answer(&b, 0, ERR_INVALID);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_FAILED);
    bench_close(&b);
}

/* --- Restart of the daemon */

static void observe(struct bench *b, unsigned n, bool running, int64_t exit_code)
{
    struct agent_observed o = {
        .task_id = id_of(n), .running = running, .started = true, .exit_code = exit_code
    };

    assert_int_equal(agent_observe(b->agent, &o, b->wall), 0);
}

static void load(struct bench *b, const unsigned *tasks, size_t count)
{
    struct assign f = { .version = 7 };

    for (size_t i = 0; i < count; i++)
        frame_task(&f, tasks[i], TASK_RUNNING)->status.state = TASK_RUNNING;
    assert_int_equal(agent_load(b->agent, &f), 0);
    b->version = 7;
    fields_deinit(&assign_type, &f);
}

static void start(struct bench *b)
{
    agent_started(b->agent, b->now);
    agent_connected(b->agent, b->now);
}

TEST(test_what_ran_before_is_adopted)
{
    struct bench b;
    struct id ran_on = id_of(1);

    bench_open_stopped(&b);
    load(&b, (const unsigned[]){ 1, 2, 3 }, 3);
    observe(&b, 1, true, 0);
    observe(&b, 2, false, 4); /* ended while nobody watched */
    start(&b);                /* of 3 there is no trace */
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    assert_int_equal(b.seen[0].kind, AGENT_SANDBOX_CREATE); /* the overlay must know it again */
    assert_true(id_equal(&b.seen[0].task_id, &ran_on));
    assert_int_equal(bench_state(&b, 1), TASK_NEW); /* nothing new about it */
    assert_int_equal(bench_state(&b, 2), TASK_FAILED);
    assert_string_equal(bench_status(&b, 2)->err, "non-zero exit (4)");
    assert_int_equal(bench_state(&b, 3), TASK_FAILED);
    assert_string_equal(bench_status(&b, 3)->err, "its container is no longer on this host");
    bench_close(&b);
}

/* The file of the last run is lost: what runs is kept until the managers say what should. */
TEST(test_without_an_assignment_nothing_is_stopped)
{
    struct assign f = { 0 };
    struct bench b;

    bench_open_stopped(&b);
    observe(&b, 1, true, 0);
    observe(&b, 2, true, 0);
    start(&b);
    bench_pass(&b);
    assert_int_equal(b.count, 0);
    frame_task(&f, 1, TASK_RUNNING)->status.state = TASK_STARTING;
    assert_int_equal(bench_assign_all(&b, &f), 0);
    bench_pass_later(&b);
    assert_int_equal(b.count, 2);
    assert_int_equal(b.seen[0].kind + b.seen[1].kind, AGENT_SANDBOX_CREATE + AGENT_CONTAINER_STOP);
    assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
    bench_close(&b);
}

/* Saving failed in the last run, so the file does not know a task that has run since. */
TEST(test_a_task_that_the_saved_rows_lack_is_kept_and_not_repeated)
{
    struct assign f = { 0 };
    struct bench b;

    bench_open_stopped(&b);
    load(&b, NULL, 0);
    observe(&b, 1, false, 0);
    start(&b);
    assert_int_equal(bench_settle(&b), 0);
    (void)frame_task(&f, 1, TASK_COMPLETE); /* the frame owns it */
    assert_int_equal(bench_assign_all(&b, &f), 0);
    bench_pass_later(&b);
    assert_int_equal(b.count, 0);
    assert_int_equal(bench_state(&b, 1), TASK_COMPLETE);
    bench_close(&b);
}

/* It may have run, and have been removed, after saving failed. */
TEST(test_a_saved_job_starts_only_when_a_manager_has_answered)
{
    struct assign f = { .version = 7 };
    struct bench b;

    bench_open_stopped(&b);
    (void)frame_task(&f, 1, TASK_COMPLETE); /* the frame owns it */
    assert_int_equal(agent_load(b.agent, &f), 0);
    start(&b);
    assert_int_equal(bench_settle(&b), 0);
    assert_int_equal(bench_assign_all(&b, &f), 0);
    assert_int_equal(bench_settle(&b), 4); /* image, sandbox, create, start */
    bench_close(&b);
}

/* The managers saw it run; its container went with the disk. It is not started a second time. */
TEST(test_a_task_that_ran_before_is_not_started_again)
{
    struct assign f = { 0 };
    struct bench b;

    bench_open(&b);
    frame_task(&f, 1, TASK_RUNNING)->status.state = TASK_RUNNING;
    assert_int_equal(bench_assign_all(&b, &f), 0);
    bench_pass_later(&b);
    assert_int_equal(b.count, 0);
    assert_int_equal(bench_state(&b, 1), TASK_FAILED);
    bench_close(&b);
}

/* --- Without managers */

TEST(test_its_disconnect_policy_stops_a_task)
{
    struct assign f = { 0 };
    struct bench b;
    struct task *t;

    bench_open(&b);
    (void)frame_task(&f, 1, TASK_RUNNING); /* the frame owns it; it stays */
    t = frame_task(&f, 2, TASK_RUNNING);
    t->spec.disconnect = calloc(1, sizeof(*t->spec.disconnect));
    t->spec.disconnect->stop_after = 10 * (int64_t)NS_PER_S;
    assert_int_equal(bench_assign_all(&b, &f), 0);
    (void)bench_settle(&b);
    agent_disconnected(b.agent, b.now);
    bench_pass(&b);
    assert_int_equal(b.count, 0);
    b.now = b.deadline; /* it knows when to look again */
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    assert_int_equal(b.seen[0].kind, AGENT_CONTAINER_STOP);
    exit_task(&b, 2, 143);
    agent_connected(b.agent, b.now);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 2), TASK_SHUTDOWN);
    assert_string_equal(bench_status(&b, 2)->message, "no manager was reachable");
    bench_close(&b);
}

/* An exit code of 0 would count as finished, and a service that restarts on failure not come back.
 */
TEST(test_before_the_host_goes_down_tasks_end_as_shut_down)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    bench_start_task(&b, 2);
    bench_task(&b, 3, TASK_RUNNING); /* not prepared yet */
    agent_shut_down(b.agent);
    exit_task(&b, 1, 0); /* before the agent had its turn */
    bench_pass_later(&b);
    assert_non_null(b.report);
    assert_true(b.report->stopping);
    assert_int_equal(bench_state(&b, 1), TASK_SHUTDOWN);
    assert_string_equal(bench_status(&b, 1)->message, "the node shuts down");
    assert_int_equal(bench_state(&b, 3), TASK_SHUTDOWN);
    for (size_t i = 0; i < b.count; i++)
        assert_true(b.seen[i].kind == AGENT_CONTAINER_STOP ||
                    b.seen[i].kind == AGENT_SANDBOX_DESTROY);
    exit_task(&b, 2, 3);
    bench_task(&b, 4, TASK_RUNNING); /* the managers had not heard of it yet */
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 2), TASK_SHUTDOWN);
    assert_int_equal(bench_state(&b, 4), TASK_SHUTDOWN);
    for (size_t i = 0; i < b.count; i++)
        assert_false(id_equal(&b.seen[i].task_id, &(struct id[]){ id_of(4) }[0]));
    bench_close(&b);
}

TEST(test_a_node_without_tasks_says_goodbye_too)
{
    struct bench b;

    bench_open(&b);
    agent_shut_down(b.agent);
    bench_pass_later(&b);
    assert_non_null(b.report);
    assert_true(b.report->stopping);
    assert_int_equal(b.report->tasks.count, 0);
    bench_pass_later(&b);
    assert_null(b.report); /* once .. */
    agent_connected(b.agent, b.now);
    bench_pass_later(&b);
    assert_non_null(b.report); /* .. on each connection */
    bench_close(&b);
}

TEST(test_a_goodbye_that_is_not_yet_due_is_the_last_report)
{
    const struct report *last;
    struct bench b;

    bench_open(&b);
    agent_shut_down(b.agent);
    bench_pass_later(&b);
    agent_connected(b.agent, b.now);
    last = agent_last_report(b.agent);
    assert_non_null(last);
    assert_true(last->stopping);
    assert_null(agent_last_report(b.agent));
    bench_close(&b);
}

TEST(test_a_daemon_that_only_stops_has_no_last_report)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    agent_routed(b.agent, 1);
    assert_null(agent_last_report(b.agent));
    bench_close(&b);
}

/* The managers send the row of task 1 with this status. */
static void assign_status(struct bench *b, const struct task_status *status)
{
    struct assign f = { 0 };

    assert_int_equal(
        fields_copy(&task_status_type, status, &frame_task(&f, 1, TASK_RUNNING)->status), 0);
    assert_int_equal(bench_assign(b, &f), 0);
}

/* The last report is in the log. */
static void store_report(struct bench *b)
{
    agent_acknowledged(b->agent, b->report->sequence);
    assign_status(b, bench_status(b, 1));
}

TEST(test_a_report_is_repeated_until_it_is_in_the_log)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
    bench_pass_later(&b);
    assert_null(b.report); /* said once on one connection */
    agent_disconnected(b.agent, b.now);
    agent_connected(b.agent, b.now);
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
    store_report(&b);
    agent_connected(b.agent, b.now);
    bench_pass_later(&b);
    assert_null(b.report);
    bench_close(&b);
}

/* Its failure is in the last report. */
static void open_with_failed_task(struct bench *b)
{
    bench_open(b);
    bench_start_task(b, 1);
    exit_task(b, 1, 1);
    (void)bench_settle(b);
    bench_pass_later(b);
    assert_int_equal(bench_state(b, 1), TASK_FAILED);
}

TEST(test_managers_that_went_back_hear_the_end_of_a_task_again)
{
    enum { ROW_IS_HELD, ROW_NEVER_CAME, TASK_IS_FORGOTTEN, CASES };

    for (int how = 0; how < CASES; how++) {
        struct assign f = { 0 };
        struct bench b;

        open_with_failed_task(&b);
        if (how == ROW_NEVER_CAME)
            agent_acknowledged(b.agent, b.report->sequence);
        else
            store_report(&b);
        if (how == TASK_IS_FORGOTTEN) {
            frame_gone(&f, "task", 1);
            assert_int_equal(bench_assign(&b, &f), 0);
            assert_int_equal(bench_settle(&b), 1); /* its container is removed */
        }
        agent_connected(b.agent, b.now);
        b.now += 20 * MS;
        if (how != ROW_NEVER_CAME)
            assign_status(&b, &(struct task_status){ .state = TASK_RUNNING, .healthy = true });
        bench_pass(&b);
        assert_int_equal(bench_state(&b, 1), TASK_FAILED);
        assert_int_equal(b.count, 0); /* it is not started again */
        bench_close(&b);
    }
}

TEST(test_managers_that_went_back_hear_the_details_of_a_task_again)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    store_report(&b);
    agent_connected(b.agent, b.now);
    assign_status(&b,
                  &(struct task_status){ .state = TASK_RUNNING, .cause = TASK_CAUSE_READINESS });
    bench_pass_later(&b);
    assert_int_equal(bench_state(&b, 1), TASK_RUNNING);
    assert_true(bench_status(&b, 1)->healthy);
    bench_close(&b);
}

TEST(test_of_a_saved_status_only_a_later_state_is_reported)
{
    for (int has_failed = 0; has_failed < 2; has_failed++) {
        const struct agent_observed found = { .task_id = id_of(1),
                                              .started = true,
                                              .running = !has_failed };
        struct assign f = { .version = 1 };
        struct bench b;

        bench_open_stopped(&b);
        frame_task(&f, 1, TASK_RUNNING)->status.state = has_failed ? TASK_FAILED : TASK_RUNNING;
        assert_int_equal(agent_load(b.agent, &f), 0);
        fields_deinit(&assign_type, &f);
        b.version = 1;
        assert_int_equal(agent_observe(b.agent, &found, b.wall), 0);
        agent_started(b.agent, b.now);
        agent_connected(b.agent, b.now);
        assign_status(&b, &(struct task_status){ .state = TASK_RUNNING, .healthy = true });
        bench_pass(&b);
        assert_int_equal(bench_state(&b, 1), has_failed ? TASK_FAILED : TASK_NEW);
        bench_close(&b);
    }
}

TEST(test_reports_are_gathered)
{
    struct bench b;

    bench_open(&b);
    bench_start_task(&b, 1);
    exit_task(&b, 1, 0);
    bench_pass(&b);
    assert_null(b.report); /* 1 ms after the last one */
    assert_true(b.deadline <= b.now + 20 * MS);
    b.now = b.deadline;
    bench_pass(&b);
    assert_int_equal(bench_state(&b, 1), TASK_COMPLETE);
    bench_close(&b);
}

/* More news than one report holds: the rest follows by itself. */
TEST(test_a_long_report_is_continued)
{
    struct assign f = { 0 };
    size_t told = 0;
    struct bench b;

    bench_open(&b);
    for (unsigned n = 1; n <= ASSIGNED_MAX; n++)
        frame_task(&f, n, TASK_SHUTDOWN)->status.state = TASK_ASSIGNED;
    f.more = true;
    f.part = 1;
    assert_int_equal(bench_assign_all(&b, &f), 0);
    f.part = 2;
    for (unsigned n = ASSIGNED_MAX + 1; n <= ASSIGNED_MAX + 10; n++)
        frame_task(&f, n, TASK_SHUTDOWN)->status.state = TASK_ASSIGNED;
    assert_int_equal(bench_assign_all(&b, &f), 0);
    bench_pass_later(&b);
    told += b.report->tasks.count;
    assert_int_equal(told, ASSIGNED_MAX);
    b.now = b.deadline - MS;
    bench_pass(&b);
    assert_non_null(b.report);
    told += b.report->tasks.count;
    assert_int_equal(told, ASSIGNED_MAX + 10);
    agent_connected(b.agent, b.now); /* nothing was acknowledged: all of it again */
    bench_pass_later(&b);
    assert_int_equal(b.report->tasks.count, ASSIGNED_MAX);
    bench_pass_later(&b);
    assert_int_equal(b.report->tasks.count, 10);
    bench_close(&b);
}

TEST(test_a_container_without_an_exit_status_is_charged_to_the_machine)
{
    struct agent_observed found = {
        .task_id = id_of(1), .started = true, .exit_code = 255, .is_lost = true
    };
    struct agent_event late = {
        .kind = AGENT_EXITED, .task_id = id_of(2), .exit_code = 255, .is_lost = true
    };
    struct bench b;

    bench_open_stopped(&b);
    load(&b, (const unsigned[]){ 1, 2, 3, 4, 5 }, 5);
    assert_int_equal(agent_observe(b.agent, &found, 1), 0);
    observe(&b, 2, true, 0);
    observe(&b, 4, false, 255); /* the program's own status */
    found.task_id = id_of(5);
    found.oom_killed = true;
    assert_int_equal(agent_observe(b.agent, &found, 1), 0);
    start(&b); /* of 3 there is no trace */
    agent_event(b.agent, &late, b.now, 1);
    bench_pass(&b);
    for (unsigned task = 1; task <= 5; task++) {
        assert_int_equal(bench_state(&b, task), TASK_FAILED);
        assert_int_equal(task_was_interrupted(bench_status(&b, task)), task <= 3);
    }
    bench_close(&b);
}

TEST(test_a_container_that_a_shutdown_has_stopped_has_neither_failed_nor_finished)
{
    struct agent_observed found = { .task_id = id_of(1), .started = true, .was_shut_down = true };
    struct bench b;

    bench_open_stopped(&b);
    load(&b, (const unsigned[]){ 1, 2 }, 2);
    assert_int_equal(agent_observe(b.agent, &found, 1), 0);
    found.task_id = id_of(2);
    found.exit_code = 137;
    assert_int_equal(agent_observe(b.agent, &found, 1), 0);
    start(&b);
    bench_pass(&b);
    assert_int_equal(bench_state(&b, 1), TASK_SHUTDOWN);
    assert_int_equal(bench_state(&b, 2), TASK_SHUTDOWN);
    bench_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_is_prepared_step_by_step),
        cmocka_unit_test(test_a_replacement_waits_prepared),
        cmocka_unit_test(test_networks_come_before_tasks),
        cmocka_unit_test(test_so_many_are_prepared_at_once),
        cmocka_unit_test(test_with_a_health_check_running_means_healthy),
        cmocka_unit_test(
            test_a_replacement_that_is_read_as_compose_may_start_slowly_but_not_for_ever),
        cmocka_unit_test(test_how_it_ended_is_told),
        cmocka_unit_test(test_a_task_stops_after_its_host_has_stopped_routing_to_it),
        cmocka_unit_test(test_a_stop_does_not_wait_for_later_changes_of_the_routing),
        cmocka_unit_test(test_a_task_stops_in_the_end_when_the_routing_cannot_be_changed),
        cmocka_unit_test(test_what_is_shut_down_has_not_failed),
        cmocka_unit_test(test_a_failed_stop_or_removal_is_tried_again_after_a_pause),
        cmocka_unit_test(test_an_unwanted_pull_is_cancelled),
        cmocka_unit_test(test_a_sandbox_that_fails_after_the_shutdown_of_its_task_is_destroyed),
        cmocka_unit_test(test_an_image_that_is_nowhere_rejects_the_task),
        cmocka_unit_test(test_an_error_that_is_not_utf8_can_be_reported),
        cmocka_unit_test(test_what_may_pass_is_tried_again_with_pauses),
        cmocka_unit_test(test_what_is_tried_again_says_why),
        cmocka_unit_test(test_a_container_that_does_not_start_has_failed),
        cmocka_unit_test(test_what_ran_before_is_adopted),
        cmocka_unit_test(test_without_an_assignment_nothing_is_stopped),
        cmocka_unit_test(test_a_task_that_the_saved_rows_lack_is_kept_and_not_repeated),
        cmocka_unit_test(test_a_saved_job_starts_only_when_a_manager_has_answered),
        cmocka_unit_test(test_a_task_that_ran_before_is_not_started_again),
        cmocka_unit_test(test_its_disconnect_policy_stops_a_task),
        cmocka_unit_test(test_before_the_host_goes_down_tasks_end_as_shut_down),
        cmocka_unit_test(test_a_node_without_tasks_says_goodbye_too),
        cmocka_unit_test(test_a_goodbye_that_is_not_yet_due_is_the_last_report),
        cmocka_unit_test(test_a_daemon_that_only_stops_has_no_last_report),
        cmocka_unit_test(test_a_report_is_repeated_until_it_is_in_the_log),
        cmocka_unit_test(test_managers_that_went_back_hear_the_end_of_a_task_again),
        cmocka_unit_test(test_managers_that_went_back_hear_the_details_of_a_task_again),
        cmocka_unit_test(test_of_a_saved_status_only_a_later_state_is_reported),
        cmocka_unit_test(test_reports_are_gathered),
        cmocka_unit_test(test_a_long_report_is_continued),
        cmocka_unit_test(test_a_container_without_an_exit_status_is_charged_to_the_machine),
        cmocka_unit_test(
            test_a_container_that_a_shutdown_has_stopped_has_neither_failed_nor_finished),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
