/* Commands beside a container's own, and clients on its input and output. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/container/stream/stream.h"
#include "support_group.h"
#include "tests/support/unit.h"

TEST(test_exec_runs_beside_and_hands_on_its_exit_code)
{
    char out[1024];

    NEED_CONTAINERS();
    start_forever(&fx, "exec1");
    assert_int_equal(exec_output(&fx, "exec1", "echo hi; echo oops >&2; exit 5", out, sizeof(out)),
                     5);
    assert_non_null(strstr(out, "hi\n"));
    assert_non_null(strstr(out, "oops\n"));
    assert_int_equal(exec_output(&fx, "nosuch", "true", out, sizeof(out)), ERR_NOT_FOUND);
    remove_container(&fx, "exec1", REMOVE_FORCE);
    assert_int_equal(exec_output(&fx, "exec1", "true", out, sizeof(out)), ERR_NOT_FOUND);
}

struct typed {
    struct waited waited;
    struct runtime_stream *stream;
    char out[16384];
    size_t len;
    int exit_code;
    const char *input;
};

static void on_typed_output(void *owner, enum stream_source source, struct slice bytes)
{
    struct typed *t = owner;
    size_t len = bytes.len < sizeof(t->out) - 1 - t->len ? bytes.len : sizeof(t->out) - 1 - t->len;

    (void)source;
    memcpy(t->out + t->len, bytes.ptr, len);
    t->len += len;
    if (t->input != NULL && strstr(t->out, "ready") != NULL) {
        assert_int_equal(runtime_stream_write(t->stream, slice_of_str(t->input)), 0);
        t->input = NULL;
    }
}

static void on_typed_end(void *owner, int err, const char *message, int exit_code)
{
    struct typed *t = owner;

    t->exit_code = exit_code;
    on_waited(&t->waited, err, message);
}

TEST(test_exec_with_a_terminal)
{
    static struct typed t;
    const char *argv[] = { "sh", "-c",
                           "until stty size | grep 132; do sleep 0.01; done; echo ready; read "
                           "line; echo got $line; exit 4",
                           NULL };
    const struct exec_spec spec = {
        .argv = argv, .tty = true, .open_stdin = true, .rows = 40, .columns = 132
    };
    const struct stream_callbacks callbacks = { .owner = &t,
                                                .on_output = on_typed_output,
                                                .on_end = on_typed_end };

    NEED_CONTAINERS();
    start_forever(&fx, "exec2");
    memset(&t, 0, sizeof(t));
    t.waited.fixture = &fx;
    t.input = "hello\n";
    t.stream = runtime_exec(fx.rt, "exec2", &spec, &callbacks);
    if (wait_call(&t.waited) < 0)
        fail_msg("%s", t.waited.message);
    assert_non_null(strstr(t.out, "40 132"));
    assert_non_null(strstr(t.out, "got hello"));
    assert_int_equal(t.exit_code, 4);
}

static void change(void (*call)(struct runtime *, const char *, runtime_done, void *))
{
    struct waited w = { .fixture = &fx };

    call(fx.rt, "brief", on_waited, &w);
    if (wait_call(&w) < 0)
        fail_msg("%s", w.message);
}

static void begin_echo(struct typed *t)
{
    const char *argv[] = { "echo", "hi", NULL };

    *t = (struct typed){ .waited.fixture = &fx };
    t->stream =
        runtime_exec(fx.rt, "brief", &(struct exec_spec){ .argv = argv },
                     &(struct stream_callbacks){
                         .owner = t, .on_output = on_typed_output, .on_end = on_typed_end });
}

TEST(test_exec_waits_for_a_brief_pause_and_for_no_other)
{
    static struct typed early, late, closed;
    struct waited paused = { .fixture = &fx };

    NEED_CONTAINERS();
    start_forever(&fx, "brief");
    runtime_container_pause_briefly(fx.rt, "brief", on_waited, &paused);
    begin_echo(&early);
    assert_int_equal(wait_call(&paused), 0);
    begin_echo(&late);
    begin_echo(&closed);
    runtime_stream_close(closed.stream);
    assert_int_equal(wait_call(&closed.waited), 0);
    assert_false(early.waited.done || late.waited.done);
    change(runtime_container_unpause);
    assert_int_equal(wait_call(&early.waited), 0);
    assert_int_equal(wait_call(&late.waited), 0);
    assert_string_equal(early.out, "hi\n");
    assert_string_equal(late.out, "hi\n");
    assert_string_equal(closed.out, "");

    change(runtime_container_pause);
    begin_echo(&late);
    assert_int_equal(wait_call(&late.waited), ERR_CONFLICT);
    change(runtime_container_unpause);

    change(runtime_container_pause_briefly);
    begin_echo(&late);
    remove_container(&fx, "brief", REMOVE_FORCE);
    assert_int_equal(wait_call(&late.waited), ERR_CONFLICT);
}

/* The OCI runtime has exited without sending a terminal, and its errors are still being read. */
TEST(test_input_for_a_terminal_that_never_came_is_refused)
{
    struct runtime_stream s = {
        .kind = KIND_EXEC, .state = STREAM_STARTING, .tty = true, .open_stdin = true
    };

    assert_int_equal(runtime_stream_write(&s, slice_of_str("l")), ERR_FULL);
    s.state = STREAM_OPEN;
    assert_int_equal(runtime_stream_write(&s, slice_of_str("l")), ERR_CLOSED);
}

/* Held back until the command is gone and for longer than a stream waits for what a command left
 * running: a client that reads slowly still gets all of it. */
static void read_late(bool tty)
{
    static struct typed t;
    const char *argv[] = { "sh", "-c", "echo $$ > /pid; seq 1 2000", NULL };
    const struct exec_spec spec = { .argv = argv, .tty = tty };
    const struct stream_callbacks callbacks = { .owner = &t,
                                                .on_output = on_typed_output,
                                                .on_end = on_typed_end };
    char out[1024];

    memset(&t, 0, sizeof(t));
    t.waited.fixture = &fx;
    t.stream = runtime_exec(fx.rt, "exec2", &spec, &callbacks);
    runtime_stream_hold(t.stream);
    (void)exec_output(&fx, "exec2",
                      "until [ -s /pid ]; do sleep 0.01; done; "
                      "while kill -0 $(cat /pid); do sleep 0.01; done; rm /pid; sleep 0.6",
                      out, sizeof(out));
    assert_false(t.waited.done);
    runtime_stream_resume(t.stream);
    assert_int_equal(wait_call(&t.waited), 0);
    assert_int_equal(t.exit_code, 0);
    assert_non_null(strstr(t.out, tty ? "1999\r\n2000\r\n" : "1999\n2000\n"));
}

TEST(test_output_of_a_command_that_is_gone_is_read)
{
    NEED_CONTAINERS();
    read_late(false);
}

TEST(test_output_on_a_terminal_of_a_command_that_is_gone_is_read)
{
    NEED_CONTAINERS();
    read_late(true);
}

TEST(test_exec_stdin_reaches_end_of_file)
{
    static struct typed t;
    const char *argv[] = { "sh", "-c", "echo ready; wc -c", NULL };
    const struct exec_spec spec = { .argv = argv, .open_stdin = true };
    const struct stream_callbacks callbacks = { .owner = &t,
                                                .on_output = on_typed_output,
                                                .on_end = on_typed_end };

    NEED_CONTAINERS();
    memset(&t, 0, sizeof(t));
    t.waited.fixture = &fx;
    t.input = "12345";
    t.stream = runtime_exec(fx.rt, "exec2", &spec, &callbacks);
    while (t.input != NULL)
        uv_run(&fx.loop, UV_RUN_ONCE);
    runtime_stream_shut_input(t.stream);
    assert_int_equal(wait_call(&t.waited), 0);
    assert_non_null(strstr(t.out, "5\n"));
}

static void close_an_exec(void **state, bool is_held)
{
    static struct typed t;
    const char *argv[] = { "sh", "-c", "echo ready; exec sleep 4321", NULL };
    const struct exec_spec spec = { .argv = argv };
    const struct stream_callbacks callbacks = { .owner = &t,
                                                .on_output = on_typed_output,
                                                .on_end = on_typed_end };
    char out[1024];

    NEED_CONTAINERS();
    memset(&t, 0, sizeof(t));
    t.waited.fixture = &fx;
    t.stream = runtime_exec(fx.rt, "exec2", &spec, &callbacks);
    while (strstr(t.out, "ready") == NULL)
        uv_run(&fx.loop, UV_RUN_ONCE);
    if (is_held)
        runtime_stream_hold(t.stream);
    runtime_stream_close(t.stream);
    assert_int_equal(wait_call(&t.waited), 0);
    assert_int_equal(t.exit_code, 137);
    (void)exec_output(&fx, "exec2", "ps", out, sizeof(out));
    assert_null(strstr(out, "sleep 4321"));
}

TEST(test_closing_an_exec_ends_its_command)
{
    close_an_exec(state, /*is_held=*/false);
}

/* Its client has stopped reading, and then gone away. */
TEST(test_an_exec_that_is_held_ends_when_it_is_closed)
{
    close_an_exec(state, /*is_held=*/true);
}

TEST(test_attach_sees_output_and_gives_input)
{
    static struct typed t;
    const struct stream_callbacks callbacks = { .owner = &t,
                                                .on_output = on_typed_output,
                                                .on_end = on_typed_end };
    struct container_spec spec;
    char message[1024];

    NEED_CONTAINERS();
    spec_init(&spec, "attach", "while read line; do echo ready $line; done; exit 2");
    spec.open_stdin = true;
    assert_int_equal(create_and_start(&fx, &spec, message), 0);
    fields_deinit(&container_spec_type, &spec);
    memset(&t, 0, sizeof(t));
    t.waited.fixture = &fx;
    t.stream = runtime_attach(fx.rt, "attach", &callbacks);
    while (runtime_stream_write(t.stream, slice_of_str("one\n")) == ERR_FULL)
        uv_run(&fx.loop, UV_RUN_ONCE); /* connecting */
    while (strstr(t.out, "ready one\n") == NULL)
        uv_run(&fx.loop, UV_RUN_ONCE);
    remove_container(&fx, "attach", REMOVE_FORCE);
    assert_int_equal(wait_call(&t.waited), 0);
}

/* Health checks do so all the time. Its command is killed, and its end noticed, by a runtime that
 * has no other work any more. */
TEST(test_the_runtime_closes_while_a_command_runs)
{
    static struct typed t;
    const char *argv[] = { "sh", "-c", "echo ready; exec sleep 4321", NULL };
    const struct exec_spec spec = { .argv = argv };
    const struct stream_callbacks callbacks = { .owner = &t,
                                                .on_output = on_typed_output,
                                                .on_end = on_typed_end };

    NEED_CONTAINERS();
    start_forever(&fx, "leaving");
    for (int i = 0; i < 5; i++) {
        memset(&t, 0, sizeof(t));
        t.waited.fixture = &fx;
        t.stream = runtime_exec(fx.rt, "leaving", &spec, &callbacks);
        while (strstr(t.out, "ready") == NULL)
            uv_run(&fx.loop, UV_RUN_ONCE);
        fixture_close(&fx);
        assert_true(t.waited.done);
        fixture_open(&fx);
    }
    remove_container(&fx, "leaving", REMOVE_FORCE);
}

#define CASE(name) cmocka_unit_test(test_##name)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        CASE(exec_runs_beside_and_hands_on_its_exit_code),
        CASE(exec_with_a_terminal),
        CASE(exec_waits_for_a_brief_pause_and_for_no_other),
        CASE(input_for_a_terminal_that_never_came_is_refused),
        CASE(output_of_a_command_that_is_gone_is_read),
        CASE(output_on_a_terminal_of_a_command_that_is_gone_is_read),
        CASE(exec_stdin_reaches_end_of_file),
        CASE(closing_an_exec_ends_its_command),
        CASE(an_exec_that_is_held_ends_when_it_is_closed),
        CASE(attach_sees_output_and_gives_input),
        CASE(the_runtime_closes_while_a_command_runs),
    };

    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_set_up, group_tear_down);
}
