/* What Docker's clients expect of containers: inspections, filters, events, and plain answers. */
#include <signal.h>
#include <stdlib.h>

#include "tests/unit/node/daemon/api/support_api.h"

static int skip_where_it_cannot_run(UNUSED void **state)
{
    (void)signal(SIGPIPE, SIG_IGN); /* as the program does */
    return 0;
}

TEST(test_inspection_tells_what_was_asked_for)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(
        &w,
        "docker create --name c --health-cmd true --rm --init --log-driver none --tmpfs /t "
        "--cpu-shares 512 --memory 64m --stop-timeout 3 --dns 10.0.0.53 --add-host a:10.0.0.1 "
        "busybox sleep 9 >/dev/null && docker inspect -f "
        "'{{.Config.Healthcheck.Test}} {{.Config.StopTimeout}} {{with .HostConfig}}"
        "{{.AutoRemove}} {{.Init}} {{.LogConfig.Type}} {{.Tmpfs}} {{.CpuShares}} {{.MemorySwap}} "
        "{{.Dns}} {{.ExtraHosts}} {{.NetworkMode}}{{end}}' c",
        "[CMD-SHELL true] 3 true true none map[/t:] 512 134217728 [10.0.0.53] [a:10.0.0.1] "
        "none");
    assert_says(&w, "docker logs c 2>&1 && echo wrong || echo refused", "refused");
    world_close(&w);
}

TEST(test_a_killed_container_can_be_removed_at_once)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(
        &w,
        "for i in 1 2 3 4; do curl() { command curl -sf --unix-socket ${DOCKER_HOST#unix://} "
        "\"$@\"; }; c=$(docker run -d busybox sleep 1d); "
        "curl -X POST http://x/containers/$c/kill && curl -X DELETE http://x/containers/$c || "
        "echo still running; done; docker ps -aq | wc -l",
        "0");
    assert_says(&w,
                "docker run --name v -v /data busybox sh -c :; docker rm -v v >/dev/null; "
                "docker volume ls -q | wc -l",
                "0");
    world_close(&w);
}

static void on_started(UNUSED void *owner, int err, UNUSED const char *message)
{
    assert_int_equal(err, 0);
}

TEST(test_a_command_waits_for_a_start_in_progress)
{
    static const char command[] = "{\"Cmd\":[\"true\"]}";
    struct answer a;
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    free(run_script(&w, "docker create --name c busybox sleep 1d"));
    assert_refused(&w, "POST", "/containers/c/exec", command, 409, "is not running");
    runtime_container_start(w.rt, runtime_container_inspect(w.rt, "c")->spec->id, on_started, NULL);
    a = ask(&w, "POST", "/containers/c/exec", command);
    assert_int_equal(a.status, 201);
    answer_free(&a);
    free(run_script(&w, "docker rm -f c"));
    world_close(&w);
}

TEST(test_filters_of_lists)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                "docker run --name web busybox sh -c 'exit 3' || true; "
                "docker run --name web2 -v data:/d busybox sh -c :; "
                "docker ps -a --format '{{.Names}}' -f name=^/web$; "
                "docker ps -a --format '{{.Names}}' -f exited=3; "
                "docker ps -a --format '{{.Names}}' -f volume=data; "
                "docker ps -a --format '{{.Names}}' -f since=web; "
                "docker ps -a --format '{{.Names}}' -f before=web2 -f is-task=false",
                "web\nweb\nweb2\nweb2\nweb\n");
    assert_says(&w, "docker volume ls -qf name=^dat; docker volume rm -f absent", "data\nabsent");
    assert_says(&w, "docker system prune -f --filter label!=x --filter until=24h", "reclaimed");
    assert_says(&w,
                "docker rm web web2; docker image prune -af --filter until=24h; docker images -q | "
                "wc -l",
                "1");
    assert_says(&w, "docker image prune -af --filter label!=x", "untagged: busybox:latest");
    world_close(&w);
}

TEST(test_events_have_the_fields_that_older_clients_read)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                "docker run -d --name c busybox sleep 1d >/dev/null; docker stop -t 0 c; "
                "curl -s --unix-socket ${DOCKER_HOST#unix://} 'http://x/events?since=1&until=0s' | "
                "grep '\"stop\"'",
                "\"from\":\"busybox");
    assert_says(&w,
                "docker events --since 1h --until $(($(date +%s) + 1)) --filter image=busybox "
                "--filter event=die",
                "container die");
    world_close(&w);
}

TEST(test_clients_that_ask_for_no_upgrade_get_a_plain_answer)
{
    static const char exec[] =
        "C=$(docker run -d busybox sleep 1d); "
        "E=$(curl -s --unix-socket ${DOCKER_HOST#unix://} -H 'Content-Type: application/json' -d "
        "'{\"AttachStdout\":true,\"Cmd\":[\"sh\",\"-c\",\"echo hello; busybox head -c 900000 "
        "/dev/zero\"]}' http://x/containers/$C/exec | cut -d '\"' -f 4); "
        "curl -si --unix-socket ${DOCKER_HOST#unix://} -H 'Content-Type: application/json' -d "
        "'{\"Tty\":true}' http://x/exec/$E/start >$DIR/out; busybox head -n 1 $DIR/out; "
        "grep -a '^hello' $DIR/out; tail -c 900000 $DIR/out | tr -d '\\000' | wc -c";
    static const char attach[] =
        "C=$(docker run -d busybox sh -c 'while echo tick; do sleep 0.1; done'); "
        "curl -sN --unix-socket ${DOCKER_HOST#unix://} -X POST "
        "http://x/containers/$C/attach?stream=1\\&stdout=1 | busybox head -c 64 | tr -d '\\000'";
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w, exec, "HTTP/1.1 200 OK\r\nhello\n0\n");
    assert_says(&w, attach, "tick");
    assert_says(&w,
                "curl -s -w '%{http_code}' --unix-socket ${DOCKER_HOST#unix://} -X POST "
                "http://x/images/create?fromImage=NoName",
                "400"); /* a pull that fails before it begins is no stream */
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_inspection_tells_what_was_asked_for, world_sweep_host),
        cmocka_unit_test_teardown(test_a_killed_container_can_be_removed_at_once, world_sweep_host),
        cmocka_unit_test_teardown(test_a_command_waits_for_a_start_in_progress, world_sweep_host),
        cmocka_unit_test_teardown(test_filters_of_lists, world_sweep_host),
        cmocka_unit_test_teardown(test_events_have_the_fields_that_older_clients_read,
                                  world_sweep_host),
        cmocka_unit_test_teardown(test_clients_that_ask_for_no_upgrade_get_a_plain_answer,
                                  world_sweep_host),
    };

    return cmocka_run_group_tests(tests, skip_where_it_cannot_run, NULL);
}
