/* The life of containers as Docker's clients see it: events, commands, checks, statistics, lists. */
#include <signal.h>
#include <stdlib.h>

#include "tests/unit/node/daemon/api/support_api.h"

/* For scripts: `api PATH [OPTION..]`, `post PATH JSON`, and `past FILTER..`, which prints actions. */
#define TOOLS                                                                                      \
    "api() { p=$1; shift; curl -s --unix-socket ${DOCKER_HOST#unix://} \"http://x$p\" \"$@\"; }; " \
    "post() { api $1 -H 'Content-Type: application/json' -d \"$2\" -w '%{http_code}\\n'; }; "      \
    "past() { docker events --until $(date +%s.%N) --format '{{.Action}}' \"$@\" | xargs; }; "

static int ignore_broken_pipes(UNUSED void **state)
{
    (void)signal(SIGPIPE, SIG_IGN); /* as the program does */
    return 0;
}

static void open_with_container(struct world *w)
{
    world_open_host(w);
    free(run_script(w, "docker run -d --name c busybox sleep 1d"));
}

TEST(test_every_action_on_a_container_is_an_event)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                TOOLS "docker run --rm --name once busybox echo; "
                      "until past -f container=once | grep -q destroy; do sleep 0.1; done; "
                      "past -f container=once --since 0; "
                      "api '/events?until=0s' | grep -c auto-remove || true",
                "create attach start die destroy\n0\n");
    assert_says(
        &w,
        TOOLS "docker run -dt --stop-signal USR1 --name c busybox sleep 1d; docker top c; "
              "api '/containers/c/resize?h=9&w=70' -X POST; "
              "docker cp c:/bin/sh - | docker cp - c:/; docker export c >/dev/null; "
              "docker restart -t 0 c; docker kill -s WINCH c; docker rm -f c; past -f container=c",
        "create start top resize archive-path extract-to-dir export kill die stop start "
        "restart kill kill die destroy\n");
    assert_says(&w,
                "docker events --until $(date +%s.%N) -f event=kill --format "
                "'{{.Actor.Attributes.signal}}' | xargs",
                "10 28 9\n");
    assert_says(&w,
                TOOLS "docker service create -d --no-resolve-image --name s busybox; "
                      "docker service scale -d s=3; api '/events?until=0s'",
                "\"replicas.old\":\"1\",\"replicas.new\":\"3\"");
    assert_refused(&w, "GET", "/events?since=9&until=8", NULL, 400, "cannot be after `until`");
    world_close(&w);
}

TEST(test_events_of_an_image_have_its_id_and_labels)
{
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    assert_says(&w,
                TOOLS
                "I=$(docker commit -c 'LABEL a=b' c); docker tag $I web:1; docker tag $I web:2; "
                "docker save web:1 >/dev/null; "
                "until past | grep -q save; do sleep 0.1; done; "
                "{ docker rmi web:2; docker image prune -af; } >/dev/null; "
                "past -f image=$I; past -f label=a=b",
                "tag tag save untag untag delete\ntag tag save\n");
    world_close(&w);
}

TEST(test_a_detached_command_is_answered_when_it_has_started)
{
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    assert_says(&w, "! docker exec -d c absent 2>&1", "\"absent\": executable file not found");
    assert_says(&w, "! docker exec -d -u nobody c echo 2>&1", "nobody");
    assert_says(&w, "! docker exec -u nobody c echo 2>&1",
                "from daemon: unable to find user nobody");
    assert_says(&w, "docker exec c absent 2>&1 || echo $?",
                "executable file not found in $PATH\n127");
    assert_says(&w, "docker exec -d c sh -c 'exit 3' && echo started", "started");
    assert_says(&w,
                TOOLS
                "E=$(post /containers/c/exec '{\"Cmd\":[\"sleep\",\"1d\"]}' | jq -rs .[0].Id); "
                "post /exec/$E/start '{\"Detach\":true}'; api /exec/$E/json | jq '.Pid > 1'; "
                "api /containers/c/json | jq --arg e $E '.ExecIDs | index($e) != null'; "
                "post /exec/$E/start '{\"Tty\":true}' | cut -d ' ' -f 3-",
                "200\ntrue\ntrue\nhas been started already\r\n200\n");
    world_close(&w);
}

TEST(test_commands_follow_the_state_of_their_container)
{
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    assert_refused(&w, "POST", "/containers/c/exec", "{\"Cmd\":null}", 400, "No exec command");
    assert_says(&w,
                TOOLS "make() { post /containers/c/exec '{\"AttachStderr\":true,\"Cmd\":[\"sh\","
                      "\"-c\",\"echo out; echo err >&2\"]}' | jq -rs .[0].Id; }; "
                      "start() { post /exec/$1/start '{\"Tty\":true}' | tail -n 2 | tr -d '\\n' | "
                      "sed 's/.*}//'; echo; }; "
                      "A=$(make); B=$(make); docker pause c >/dev/null; "
                      "docker exec c echo 2>&1 | grep -c 'c is paused, unpause'; start $A; "
                      "docker unpause c >/dev/null; post /exec/$A/start '{\"Tty\":true}'; "
                      "docker kill c >/dev/null; start $B; "
                      "api \"/exec/$A/resize?h=1&w=1\" -X POST | grep -c 'is not running'; "
                      "api /containers/c/json | jq .ExecIDs; api /exec/$A/json | jq .ExitCode; "
                      "docker rm c >/dev/null; api /exec/$A/json | grep -c 'No such exec'",
                "1\n409\nerr\n200\n404\n1\nnull\n0\n1\n");
    assert_refused(&w, "POST", "/exec/x/resize?h=a&w=1", NULL, 400, "height \"a\": invalid syntax");
    assert_refused(&w, "POST", "/exec/x/resize?h=1&w=-1", NULL, 400, "\"-1\": value out of range");
    world_close(&w);
}

TEST(test_the_health_log_has_the_last_five_checks)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                TOOLS
                "docker run -d --name c --health-interval 10ms --health-retries 6 "
                "--health-cmd 'echo -en \"no\\\\377\"; exit 3' busybox sleep 1d; "
                "until docker ps | grep -q unhealthy; do sleep 0.1; done; "
                "api /containers/c/json | jq -ac '.State.Health.Log | [length, .[4].ExitCode, "
                ".[4].Output, .[0].End[:2], .[0].Start != .[4].Start]'; docker rm -f c",
                "[5,3,\"no\\ufffd\",\"20\",true]");
    assert_says(&w,
                TOOLS
                "docker run -d --name c --health-interval 10ms --health-retries 1 "
                "--health-timeout 50ms --health-cmd 'sleep 1d' busybox sleep 1d; "
                "until docker ps | grep -q unhealthy; do sleep 0.1; done; "
                "api /containers/c/json | jq -c '.State.Health.Log[0] | [.ExitCode, .Output]'",
                "[-1,\"Health check exceeded timeout (50ms)");
    world_close(&w);
}

TEST(test_statistics_without_a_reading_are_empty)
{
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    assert_says(&w,
                TOOLS
                "api '/containers/c/stats?stream=0&one-shot=1' | jq -c '[.pids_stats.current, "
                "([.precpu_stats | .. | numbers] | add), .cpu_stats.system_cpu_usage > 0]'",
                "[1,0,true]");
    assert_says(&w,
                TOOLS "n=$(wc -w </sys/fs/cgroup/cpuacct/cpuacct.usage_percpu || echo 0); "
                      "api '/containers/c/stats?stream=0&one-shot=1' | "
                      "jq \".cpu_stats.cpu_usage.percpu_usage | length == $n\"",
                "true");
    assert_says(&w,
                TOOLS
                "docker kill c; for stream in 0 1; do api /containers/c/stats?stream=$stream | "
                "jq -c '[.name, .pids_stats.current]'; done",
                "[\"/c\",0]\n[\"/c\",0]\n");
    world_close(&w);
}

TEST(test_values_of_filters_are_checked)
{
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    assert_says(&w,
                "for f in status=stopped health=ill exited=x is-task=maybe; do "
                "docker ps -f $f 2>&1 | grep -c \"invalid filter '$f': must be\"; done; "
                "docker volume ls -f dangling=maybe 2>&1 | grep -c 'invalid filter'; "
                "docker volume create v; docker volume ls -qf dangling=1; docker volume ls -qf "
                "dangling=0; docker ps -f is-task=0 --format '{{.Names}}'",
                "1\n1\n1\n1\n1\nv\nv\nc\n");
    world_close(&w);
}

TEST(test_the_list_knows_the_images_of_containers)
{
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    assert_says(&w,
                "{ docker commit c web:1; docker create --name d web:1; docker commit d webshop; "
                "docker create --name e webshop; } >/dev/null; "
                "for a in busybox web:1 webshop web we $(docker images -q web:1); do "
                "echo $a: $(docker ps -af ancestor=$a --format '{{.Names}}'); done | "
                "sed '$s/.*:/id:/'",
                "busybox: e d c\nweb:1: e d\nwebshop: e\nweb: d\nwe:\nid: e d\n");
    assert_says(
        &w, "docker tag webshop web:1; docker ps -a --no-trunc --format '{{.Image}}' | cut -c -7",
        "webshop\nsha256:\nbusybox\n");
    world_close(&w);
}

TEST(test_refusals_have_the_phrases_that_clients_look_for)
{
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    assert_refused(&w, "DELETE", "/containers/c", NULL, 409, "container is running");
    assert_refused(&w, "GET", "/containers/c/archive?path=/bin/busybox/", NULL, 400,
                   "not a directory");
    assert_refused(&w, "GET", "/containers/c/logs", NULL, 400, "at least one of 'stdout' or");
    assert_refused(&w, "GET", "/containers/c/attach/ws", NULL, 400, "not a WebSocket handshake");
    assert_says(&w, TOOLS "echo \"[$(api /containers/x/attach -X POST)]\"",
                "[No such container: x\r]");
    assert_says(&w, "docker run --name l busybox echo a >/dev/null; docker logs --tail some l",
                "a\n");
    world_close(&w);
}

TEST(test_parameters_have_their_effect)
{
    const struct {
        const char *script, *says;
    } rows[] = {
        { "docker run -d --name d busybox sh -c 'trap \"exit 5\" USR1; echo out; echo err >&2; "
          "echo 123 >/f; echo ready; sleep 1d & wait'; "
          "until docker logs d 2>&1 | sort | xargs | grep 'err out ready'; do sleep 0.1; done",
          "ready" },
        { TOOLS "api '/containers/json?limit=1&size=1' | jq -c 'map(.Names[0], .SizeRw >= 4)'; "
                "api '/containers/d/json?size=1' | jq '.SizeRw >= 4'",
          "[\"/d\",true]\ntrue" },
        { TOOLS "api '/containers/c/top?ps_args=-o+pid,comm' | jq -c .Titles",
          "[\"PID\",\"COMMAND\"]" },
        { TOOLS "for q in stdout=1 stderr=1 'stdout=1&tail=0' 'stdout=1&until=1' "
                "'stdout=1&since=0s' 'stderr=1&timestamps=1'; do "
                "echo $(api \"/containers/d/logs?$q\" | tr -cd a-zZ),; done | xargs",
          "outready, err, , , , Zerr," },
        { TOOLS
          "for q in stdout stderr; do echo $(api \"/containers/d/attach?logs=1&$q=1\" -X POST | "
          "tr -cd a-z),; done | xargs",
          "outready, err," },
        { "docker exec -e A=b -w /bin -u 7 c sh -c 'echo $A $PWD $(busybox id -u)'", "b /bin 7" },
        { TOOLS
          "E=$(post /containers/c/exec '{\"Tty\":true,\"AttachStdout\":true,\"Cmd\":[\"sh\",\"-c\","
          "\"until busybox stty size | busybox grep 71; do sleep 0.1; done\"]}' | jq -rs .[0].Id); "
          "post /exec/$E/start '{\"Tty\":true,\"ConsoleSize\":[9,71]}'",
          "9 71" },
        { TOOLS "api '/containers/d/stop?signal=USR1&t=600' -X POST; docker wait d", "5\n" },
        { TOOLS "api '/containers/d/wait?condition=next-exit' -X POST -D $DIR/head & "
                "until [ -s $DIR/head ]; do sleep 0.1; done; docker start d >/dev/null; "
                "docker kill d >/dev/null; wait",
          "\"StatusCode\":137" },
    };
    struct world w;

    NEEDS_HOST();
    open_with_container(&w);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_says(&w, rows[i].script, rows[i].says);
    world_close(&w);
}

/* The container needs longer to exit than its own grace period. */
TEST(test_a_negative_timeout_waits_without_a_limit)
{
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    assert_says(&w,
                "docker run -d --name c --stop-timeout 1 busybox sh -c "
                "'trap \"sleep 1.3; exit 7\" TERM; echo ready; sleep 1d & wait'; "
                "until docker logs c | grep -q ready; do sleep 0.1; done; docker stop -t -1 c; "
                "docker wait c",
                "c\n7\n");
    world_close(&w);
}

TEST(test_a_websocket_carries_input_and_output)
{
    static const char request[] =
        "GET /containers/c/attach/ws?stream=1&stdin=1&stdout=1 HTTP/1.1\r\nHost: api\r\n"
        "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
        "\x89\x81\0\0\0\0p"       /* a ping */
        "\x82\x83\1\1\1\1ih\x0b"; /* "hi\n" */
    static const char frames[] = "\x8a\1p\x82\4hi!\n\x88\0";
    struct answer a;
    struct world w;

    NEEDS_HOST();
    world_open_host(&w);
    free(run_script(&w, "docker run -di --name c busybox sh -c 'read a; echo $a!'"));
    a = ask_raw(&w, request, sizeof(request) - 1);
    assert_int_equal(a.status, 101);
    assert_non_null(strstr(a.head, "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="));
    assert_int_equal(a.body_len, sizeof(frames) - 1);
    assert_memory_equal(a.body, frames, a.body_len);
    answer_free(&a);
    world_close(&w);
}

TEST(test_the_detach_keys_are_an_event)
{
    struct answer a;
    struct world w;
    struct buf b;

    NEEDS_HOST();
    world_open_host(&w);
    free(run_script(&w, "docker run -dit --name c busybox sh -c 'cat >/dev/null'"));
    buf_init(&b, MIB);
    buf_put_str(&b, "POST /containers/c/attach?stream=1&stdin=1&detachKeys=q HTTP/1.1\r\n"
                    "Host: api\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
    while (b.len < 136 * KIB) /* what is read together with the request is not looked at */
        buf_put_str(&b, "a line of input\n");
    buf_put_byte(&b, 'q');
    a = ask_raw(&w, (const char *)b.ptr, b.len);
    assert_int_equal(a.status, 101);
    assert_says(&w, TOOLS "past -f container=c", "start attach detach\n");
    answer_free(&a);
    buf_deinit(&b);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_events_of_an_image_have_its_id_and_labels, world_sweep_host),
        cmocka_unit_test_teardown(test_every_action_on_a_container_is_an_event, world_sweep_host),
        cmocka_unit_test_teardown(test_a_detached_command_is_answered_when_it_has_started,
                                  world_sweep_host),
        cmocka_unit_test_teardown(test_commands_follow_the_state_of_their_container,
                                  world_sweep_host),
        cmocka_unit_test_teardown(test_the_health_log_has_the_last_five_checks, world_sweep_host),
        cmocka_unit_test_teardown(test_statistics_without_a_reading_are_empty, world_sweep_host),
        cmocka_unit_test_teardown(test_values_of_filters_are_checked, world_sweep_host),
        cmocka_unit_test_teardown(test_the_list_knows_the_images_of_containers, world_sweep_host),
        cmocka_unit_test_teardown(test_refusals_have_the_phrases_that_clients_look_for,
                                  world_sweep_host),
        cmocka_unit_test_teardown(test_a_negative_timeout_waits_without_a_limit, world_sweep_host),
        cmocka_unit_test_teardown(test_parameters_have_their_effect, world_sweep_host),
        cmocka_unit_test_teardown(test_a_websocket_carries_input_and_output, world_sweep_host),
        cmocka_unit_test_teardown(test_the_detach_keys_are_an_event, world_sweep_host),
    };

    return cmocka_run_group_tests(tests, ignore_broken_pipes, NULL);
}
