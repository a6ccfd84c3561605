/* Attaching to containers before they start, and with a reader that is behind. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "runtime/change.h"
#include "runtime/limits.h"
#include "support_runtime.h"
#include "tests/support/unit.h"

static struct fixture fx;

static int set_up(UNUSED void **state)
{
    (void)signal(SIGPIPE, SIG_IGN); /* as the program does */
    if (fixture_missing() == NULL) {
        fixture_init(&fx);
        fixture_import_busybox(&fx);
    }
    return 0;
}

static int tear_down(UNUSED void **state)
{
    if (fixture_missing() == NULL)
        fixture_deinit(&fx);
    return 0;
}

/* A stream, what it brought, and how it ended. */
struct attached {
    struct waited waited;
    struct runtime_stream *stream;
    char out[4096];
    size_t len;
};

static void on_output(void *owner, enum stream_source source, struct slice bytes)
{
    struct attached *a = owner;

    (void)source;
    assert_true(bytes.len < sizeof(a->out) - a->len);
    memcpy(a->out + a->len, bytes.ptr, bytes.len);
    a->len += bytes.len;
}

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct attached *a = owner;

    assert_int_equal(exit_code, 0);
    on_waited(&a->waited, err, message);
}

static void attach_start(struct attached *a, const char *id)
{
    const struct stream_callbacks callbacks = { .owner = a,
                                                .on_output = on_output,
                                                .on_end = on_end };

    *a = (struct attached){ .waited = { .fixture = &fx } };
    a->stream = runtime_attach_start(fx.rt, id, &callbacks);
}

static void create(struct container_spec *spec)
{
    struct waited w = { .fixture = &fx };

    runtime_container_create(fx.rt, spec, on_waited, &w);
    if (wait_call(&w) < 0)
        fail_msg("%s", w.message);
    fields_deinit(&container_spec_type, spec);
}

static int start(const char *id)
{
    struct waited w = { .fixture = &fx };

    runtime_container_start(fx.rt, id, on_waited, &w);
    return wait_call(&w);
}

static void remove_it(const char *id)
{
    struct waited w = { .fixture = &fx };

    runtime_container_remove(fx.rt, id, REMOVE_FORCE, on_waited, &w);
    assert_int_equal(wait_call(&w), 0);
}

/* Whatever the process says first, and its whole input: connected before it runs. */
TEST(test_nothing_is_missed)
{
    static struct attached a;
    struct container_spec spec;

    NEED_CONTAINERS();
    spec_init(&spec, "whole", "echo first; cat");
    spec.open_stdin = spec.stdin_once = true;
    create(&spec);
    for (int round = 0; round < 2; round++) { /* also from exited */
        attach_start(&a, "whole");
        assert_int_equal(start("whole"), 0);
        while (runtime_stream_write(a.stream, slice_of_str("through\n")) == ERR_FULL)
            (void)uv_run(&fx.loop, UV_RUN_ONCE);
        runtime_stream_shut_input(a.stream); /* and with it the process's */
        assert_int_equal(wait_call(&a.waited), 0);
        assert_string_equal(a.out, "first\nthrough\n");
        (void)wait_exited(&fx, "whole");
    }
    remove_it("whole");
}

/* Without stdin_once the process reads on when one that gave it input has left. */
TEST(test_input_stays_open_unless_it_is_for_one)
{
    static struct attached a, b;
    struct container_spec spec;

    NEED_CONTAINERS();
    spec_init(&spec, "open", "while read line; do echo got $line; done");
    spec.open_stdin = true;
    create(&spec);
    attach_start(&a, "open");
    attach_start(&b, "open");
    assert_int_equal(start("open"), 0);
    while (runtime_stream_write(a.stream, slice_of_str("one\n")) == ERR_FULL)
        (void)uv_run(&fx.loop, UV_RUN_ONCE);
    while (strstr(b.out, "got one\n") == NULL)
        (void)uv_run(&fx.loop, UV_RUN_ONCE);
    runtime_stream_close(a.stream);
    assert_int_equal(wait_call(&a.waited), 0);
    assert_int_equal(runtime_stream_write(b.stream, slice_of_str("two\n")), 0);
    while (strstr(b.out, "got two\n") == NULL)
        (void)uv_run(&fx.loop, UV_RUN_ONCE);
    remove_it("open");
    assert_int_equal(wait_call(&b.waited), 0);
}

/* Nothing to read is an end too, and may be told before there is anybody to read it. */
TEST(test_input_may_end_before_the_start)
{
    static const char *const argv[] = { "cat", NULL };
    static struct attached a, b;
    const struct exec_spec exec = { .argv = argv, .open_stdin = true };
    const struct stream_callbacks callbacks = { .owner = &b,
                                                .on_output = on_output,
                                                .on_end = on_end };
    struct container_spec spec;

    NEED_CONTAINERS();
    spec_init(&spec, "empty", "cat; echo end; sleep 1");
    spec.open_stdin = spec.stdin_once = true;
    create(&spec);
    attach_start(&a, "empty");
    runtime_stream_shut_input(a.stream);
    assert_int_equal(start("empty"), 0);
    while (strstr(a.out, "end\n") == NULL)
        (void)uv_run(&fx.loop, UV_RUN_ONCE);
    b = (struct attached){ .waited = { .fixture = &fx } };
    b.stream = runtime_exec(fx.rt, "empty", &exec, &callbacks); /* the same for a command */
    runtime_stream_shut_input(b.stream);
    (void)wait_call(&b.waited);
    assert_int_equal(wait_call(&a.waited), 0);
    remove_it("empty");
}

TEST(test_one_that_waits_ends_with_what_it_waits_for)
{
    static struct attached failed, removed, closed, late;
    struct container_spec spec;

    NEED_CONTAINERS();
    spec_init(&spec, "never", "true");
    str_list_clear(&spec.args);
    str_list_clear(&spec.command);
    assert_int_equal(str_list_append(&spec.command, "/no/such/program"), 0);
    create(&spec);
    attach_start(&failed, "never");
    assert_true(start("never") < 0);
    assert_true(wait_call(&failed.waited) < 0); /* the start failed, and so did it */
    assert_non_null(strstr(failed.waited.message, "/no/such/program"));

    attach_start(&closed, "never");
    attach_start(&removed, "never");
    runtime_stream_close(closed.stream);
    assert_int_equal(wait_call(&closed.waited), 0);
    remove_it("never");
    assert_int_equal(wait_call(&removed.waited), ERR_NOT_FOUND);
    attach_start(&late, "never");
    assert_int_equal(wait_call(&late.waited), ERR_NOT_FOUND);
}

static void on_record(UNUSED void *owner, UNUSED enum stream_source source, UNUSED wall_ns time,
                      UNUSED struct slice text, UNUSED bool partial)
{
}

/* An attach that arrives during a start follows the log, and must not outlast a start that fails. */
TEST(test_following_the_log_ends_with_a_start_that_fails)
{
    const struct logs_options options = { .follow = true, .tail = LOGS_TAIL_ALL };
    struct waited started = { .fixture = &fx }, followed = started;
    struct container_spec spec;

    NEED_CONTAINERS();
    spec_init(&spec, "failing", "true");
    assert_int_equal(str_set(&spec.user, "absent"), 0);
    create(&spec);
    assert_false(runtime_container_is_starting(fx.rt, "failing"));
    runtime_container_start(fx.rt, "failing", on_waited, &started);
    assert_true(runtime_container_is_starting(fx.rt, "failing"));
    (void)runtime_logs_open(fx.rt, "failing", &options, on_record, on_waited, &followed);
    assert_true(wait_call(&started) < 0);
    assert_false(runtime_container_is_starting(fx.rt, "failing"));
    assert_int_equal(wait_call(&followed), 0);
    remove_it("failing");
}

/* The loop turns while the thread has the stream. */
TEST(test_one_may_go_while_the_start_is_under_way)
{
    static struct attached gone, during;
    struct waited w = { .fixture = &fx };
    struct container_spec spec;

    NEED_CONTAINERS();
    spec_init(&spec, "busy", "sleep 0.2; echo said");
    create(&spec);
    attach_start(&gone, "busy");
    runtime_container_start(fx.rt, "busy", on_waited, &w);
    runtime_stream_close(gone.stream);
    attach_start(&during, "busy"); /* connects after it */
    assert_int_equal(wait_call(&w), 0);
    assert_int_equal(wait_call(&gone.waited), 0);
    assert_int_equal(wait_call(&during.waited), 0);
    assert_string_equal(during.out, "said\n");
    (void)wait_exited(&fx, "busy");
    attach_start(&during, "busy");
    remove_it("busy");
    assert_int_equal(wait_call(&during.waited), ERR_NOT_FOUND);
}

/* Takes one piece of output for each time that it resumes its stream. */
struct slow_reader {
    struct waited waited; /* first: on_waited() gets the struct */
    struct runtime_stream *stream;
    bool has_output;
    size_t len;
};

static void take_piece(void *owner, UNUSED enum stream_source source, struct slice bytes)
{
    struct slow_reader *r = owner;

    r->has_output = true;
    r->len += bytes.len;
    runtime_stream_hold(r->stream);
}

static void on_reader_end(void *owner, int err, const char *message, UNUSED int exit_code)
{
    on_waited(owner, err, message);
}

/* The program prints one byte, which stalls the reader. At SIGTERM or SIGUSR1 it begins to print `len` more, runs `then`, and exits with 7. */
static void start_stalled(struct slow_reader *r, size_t len, const char *then, bool tty)
{
    struct container_spec spec;
    char command[400];

    (void)snprintf(command, sizeof(command),
                   "trap 'busybox head -c %zu /dev/zero & %s; exit 7' TERM USR1; echo -n .; "
                   "while :; do sleep 0.05; done",
                   len, then);
    spec_init(&spec, "stalled", command);
    spec.tty = tty;
    spec.log_none = true;
    create(&spec);
    *r = (struct slow_reader){ .waited.fixture = &fx };
    r->stream = runtime_attach_start(
        fx.rt, "stalled",
        &(struct stream_callbacks){ .owner = r, .on_output = take_piece, .on_end = on_reader_end });
    assert_int_equal(start("stalled"), 0);
    run_until(&fx, &r->has_output);
}

static int read_rest(struct slow_reader *r)
{
    while (!r->waited.done) {
        const size_t before = r->len;

        runtime_stream_resume(r->stream);
        (void)uv_run(&fx.loop, r->len == before ? UV_RUN_ONCE : UV_RUN_NOWAIT);
    }
    return r->waited.err;
}

TEST(test_a_stalled_reader_does_not_hide_an_exit)
{
    const char *const await_blocked =
        "until busybox grep -q \"wchar: [0-9]\\{6\\}\" /proc/$!/io && "
        "a=$(cat /proc/$!/io) && sleep 0.1 && [ \"$a\" = \"$(cat /proc/$!/io)\" ]; do :; done";
    struct waited signalled = { .fixture = &fx };
    struct slow_reader r;

    NEED_CONTAINERS();
    start_stalled(&r, MIB, await_blocked, /*tty=*/false);
    runtime_container_kill(fx.rt, "stalled", SIGUSR1, on_waited, &signalled);
    assert_int_equal(wait_exited(&fx, "stalled")->exit_code, 7);
    remove_it("stalled");
    assert_int_equal(r.len, 1);
    assert_int_equal(read_rest(&r), 0);
    assert_in_range(r.len, 100000, MIB - 1);
}

TEST(test_the_stop_signal_counts_as_a_stop)
{
    struct waited signalled = { .fixture = &fx };
    struct slow_reader r;

    NEED_CONTAINERS();
    start_stalled(&r, MIB, "wait", /*tty=*/false);
    runtime_container_kill(fx.rt, "stalled", SIGTERM, on_waited, &signalled);
    assert_int_equal(wait_exited(&fx, "stalled")->exit_code, 7);
    assert_int_equal(read_rest(&r), 0);
    assert_int_equal(r.len, 1 + MIB);
    remove_it("stalled");
}

TEST(test_a_stalled_reader_does_not_delay_a_stop)
{
    const struct {
        const char *why;
        size_t len;
        bool tty, reads;
        int result;
    } cases[] = {
        { "the last output waits for the reader", MIB, false, false, 0 },
        { "so does that of a terminal", MIB, true, false, 0 },
        { "too much of it cuts the reader off", 3 * ATTACH_BACKLOG_BYTES, false, false, ERR_FULL },
        { "a reader that reads gets any amount", 3 * ATTACH_BACKLOG_BYTES, false, true, 0 },
    };

    NEED_CONTAINERS();
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct waited stopped = { .fixture = &fx };
        struct slow_reader r;

        print_message("  %s\n", cases[i].why);
        start_stalled(&r, cases[i].len, "wait", cases[i].tty);
        runtime_container_stop(fx.rt, "stalled", SIGTERM, 3600 * NS_PER_S, on_waited, &stopped);
        if (!cases[i].reads)
            assert_int_equal(wait_call(&stopped), 0);
        assert_int_equal(read_rest(&r), cases[i].result);
        assert_int_equal(r.len, cases[i].result == 0 ? 1 + cases[i].len : 1);
        assert_int_equal(wait_call(&stopped), 0);
        assert_int_equal(runtime_container_inspect(fx.rt, "stalled")->exit_code, 7);
        remove_it("stalled");
    }
}

TEST(test_a_stalled_reader_leaves_a_short_grace_period_to_the_program)
{
    struct waited stopped = { .fixture = &fx };
    struct slow_reader r;

    NEED_CONTAINERS();
    start_stalled(&r, 2 * ATTACH_BACKLOG_BYTES, "wait", /*tty=*/false);
    runtime_container_stop(fx.rt, "stalled", SIGTERM, 3 * NS_PER_S, on_waited, &stopped);
    assert_int_equal(wait_call(&stopped), 0);
    assert_int_equal(runtime_container_inspect(fx.rt, "stalled")->exit_code, 7);
    assert_int_equal(read_rest(&r), ERR_FULL);
    remove_it("stalled");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_is_missed),
        cmocka_unit_test(test_input_stays_open_unless_it_is_for_one),
        cmocka_unit_test(test_input_may_end_before_the_start),
        cmocka_unit_test(test_one_that_waits_ends_with_what_it_waits_for),
        cmocka_unit_test(test_following_the_log_ends_with_a_start_that_fails),
        cmocka_unit_test(test_one_may_go_while_the_start_is_under_way),
        cmocka_unit_test(test_a_stalled_reader_does_not_hide_an_exit),
        cmocka_unit_test(test_the_stop_signal_counts_as_a_stop),
        cmocka_unit_test(test_a_stalled_reader_does_not_delay_a_stop),
        cmocka_unit_test(test_a_stalled_reader_leaves_a_short_grace_period_to_the_program),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
