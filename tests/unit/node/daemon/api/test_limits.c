/* Past a limit comes a message, never a shorter answer. */
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "node/daemon/api/http/events.h"
#include "tests/unit/node/daemon/api/support_api.h"

TEST(test_a_save_has_every_name)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                "docker tag busybox last; docker save $(yes busybox | head -n 130) last | "
                "tar -xO manifest.json",
                "last:latest");
    world_close(&w);
}

TEST(test_a_long_command_is_listed_whole_and_top_refuses_too_many_words)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                "docker run -d --name long busybox sh -c 'sleep 1d' $(seq 1000 1200) && "
                "docker ps --no-trunc",
                "1199 1200");
    assert_says(&w, "! docker top long $(yes -- -e | head -n 40) 2>&1", "at most 32 arguments");
    world_close(&w);
}

TEST(test_long_values_of_a_container_are_not_cut_in_silence)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w, "! docker create --add-host $(printf %0256d 0):127.0.0.1 busybox sh 2>&1",
                "at most 255 bytes");
    assert_says(&w, "! docker create --tmpfs /t:size=$(printf %01024d 1),noexec busybox sh 2>&1",
                "at most 1023 bytes");
    assert_says(&w,
                "docker run --name c -l a=$(printf %05000d 0) --log-opt labels=a busybox echo && "
                "docker logs --details c",
                "omitted=details+beyond+4096+bytes");
    world_close(&w);
}

TEST(test_kept_events_are_bounded_by_bytes_and_can_be_read)
{
    static char value[16 * KIB];
    struct answer a;
    struct world w;
    char path[64];

    world_open(&w);
    memset(value, 'x', sizeof(value) - 1);
    for (int i = 0; i < 200; i++)
        events_daemon_reload(w.api, "setting", value);
    events_daemon_reload(w.api, "setting", "the last");
    (void)snprintf(path, sizeof(path), "/events?since=1&until=%lld",
                   (long long)(clock_wall() / (wall_ns)NS_PER_S) + 1);
    a = ask(&w, "GET", path, NULL);
    assert_non_null(strstr(a.body, "the last"));
    assert_true(a.body_len < MIB);
    answer_free(&a);
    world_close(&w);
}

/* Returns once it has the head of its answer. */
static int open_events(struct world *w, int *status)
{
    static const char request[] = "GET /events HTTP/1.1\r\nHost: api\r\n\r\n";
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char head[512] = "";

    memcpy(address.sun_path, w->socket, sizeof(address.sun_path));
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(write(fd, request, sizeof(request) - 1), sizeof(request) - 1);
    while (recv(fd, head, sizeof(head) - 1, MSG_DONTWAIT) < 0)
        (void)uv_run(&w->loop, UV_RUN_NOWAIT);
    assert_int_equal(sscanf(head, "HTTP/1.1 %d", status), 1);
    return fd;
}

TEST(test_streams_beyond_the_limit_are_refused_and_other_requests_answered)
{
    struct rlimit before, files;
    struct world w;
    int fds[512], status;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    if (before.rlim_max < 2048)
        SKIP("needs 2048 descriptors");
    files = (struct rlimit){ .rlim_cur = 1024, .rlim_max = before.rlim_max };
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0); /* from which the limit follows */
    world_open(&w);
    files.rlim_cur = 2048;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        fds[i] = open_events(&w, &status);
        assert_int_equal(status, 200);
    }
    json_decref(ask_json(&w, "GET", "/version", NULL, 200));
    assert_refused(&w, "GET", "/events", NULL, 503, "512 connections");
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        close(fds[i]);
    world_close(&w);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_save_has_every_name, world_sweep_host),
        cmocka_unit_test_teardown(
            test_a_long_command_is_listed_whole_and_top_refuses_too_many_words, world_sweep_host),
        cmocka_unit_test_teardown(test_long_values_of_a_container_are_not_cut_in_silence,
                                  world_sweep_host),
        cmocka_unit_test(test_kept_events_are_bounded_by_bytes_and_can_be_read),
        cmocka_unit_test(test_streams_beyond_the_limit_are_refused_and_other_requests_answered),
    };

    (void)signal(SIGPIPE, SIG_IGN); /* as the program does */
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
