/* Options of container run: what they make of a creation, which the API must understand. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/client/cli/spec/container.h"
#include "node/client/cli/spec/words.h"
#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/containers/standalone.h"
#include "tests/support/unit.h"

#define WORDS_MAX 32

static const struct row {
    const char *line, *expected; /* NULL: refused */
} rows[] = {
    { "web:1", "{\"Cmd\":[],\"Image\":\"web:1\",\"StdinOnce\":false}" },
    { "web:1 sh -c true", "\"Cmd\":[\"sh\",\"-c\",\"true\"]" },
    { "--entrypoint 'a b' web:1", "\"Entrypoint\":[\"a b\"]" },
    { "-e A=1 --env A=2 --label b=3 web:1", "\"Env\":[\"A=2\"]" },
    { "--label b=3 web:1", "\"Labels\":{\"b\":\"3\"}" },
    { "-w /d -u u --hostname h --domainname d web:1",
      "\"Domainname\":\"d\",\"Hostname\":\"h\",\"Image\":\"web:1\",\"StdinOnce\":false,"
      "\"User\":\"u\",\"WorkingDir\":\"/d\"" },
    { "--workdir /d --user u web:1", "\"User\":\"u\"" },
    { "-it web:1", "\"OpenStdin\":true,\"StdinOnce\":true,\"Tty\":true" },
    { "--interactive --tty -d web:1", "\"OpenStdin\":true,\"StdinOnce\":false,\"Tty\":true" },
    { "--stop-signal INT --stop-timeout 3 web:1", "\"StopSignal\":\"INT\",\"StopTimeout\":3" },
    { "--rm --read-only --init --network host web:1",
      "\"HostConfig\":{\"AutoRemove\":true,\"Init\":true,\"NetworkMode\":\"host\","
      "\"ReadonlyRootfs\":true}" },
    { "-m 64m --memory-reservation 32m --cpus 1.5 --cpu-shares 512 --pids-limit 9 --shm-size 1m "
      "--oom-score-adj 7 web:1",
      "\"HostConfig\":{\"CpuShares\":512,\"Memory\":67108864,\"MemoryReservation\":33554432,"
      "\"NanoCpus\":1500000000,\"OomScoreAdj\":7,\"PidsLimit\":9,\"ShmSize\":1048576}" },
    { "--memory-swap 1g --cpu-quota 5000 --cpu-period 9000 --cpuset-cpus 0-1 --cpuset-mems 0 web:1",
      "\"CpuPeriod\":9000,\"CpuQuota\":5000,\"CpusetCpus\":\"0-1\",\"CpusetMems\":\"0\","
      "\"MemorySwap\":1073741824" },
    { "--privileged --pid host --ipc none --uts host --cgroupns private --volumes-from a:ro web:1",
      "\"CgroupnsMode\":\"private\",\"IpcMode\":\"none\",\"PidMode\":\"host\","
      "\"Privileged\":true,\"UTSMode\":\"host\",\"VolumesFrom\":[\"a:ro\"]" },
    { "--device /a:r web:1",
      "\"CgroupPermissions\":\"r\",\"PathInContainer\":\"/a\",\"PathOnHost\":\"/a\"" },
    { "--device /a:/b web:1", "\"CgroupPermissions\":\"rwm\",\"PathInContainer\":\"/b\"" },
    { "--device a.example/b=c web:1", "[{\"DeviceIDs\":[\"a.example/b=c\"],\"Driver\":\"cdi\"}]" },
    { "--memory 64m web:1", "\"Memory\":67108864" },
    { "-v d:/d:ro --volume /a:/b --tmpfs /t --tmpfs /u:size=1m web:1",
      "\"HostConfig\":{\"Binds\":[\"d:/d:ro\",\"/a:/b\"],\"Tmpfs\":{\"/t\":\"\","
      "\"/u\":\"size=1m\"}}" },
    { "--mount type=tmpfs,target=/t web:1", "\"Mounts\":[{\"Target\":\"/t\",\"Type\":\"tmpfs\"}]" },
    { "--group-add g --add-host a:10.0.0.1 --dns 10.0.0.9 --dns-option ndots:1 --dns-search x "
      "web:1",
      "\"HostConfig\":{\"Dns\":[\"10.0.0.9\"],\"DnsOptions\":[\"ndots:1\"],\"DnsSearch\":[\"x\"],"
      "\"ExtraHosts\":[\"a:10.0.0.1\"],\"GroupAdd\":[\"g\"]}" },
    { "--cap-add NET_ADMIN --cap-drop ALL --security-opt no-new-privileges web:1",
      "\"HostConfig\":{\"CapAdd\":[\"NET_ADMIN\"],\"CapDrop\":[\"ALL\"],"
      "\"SecurityOpt\":[\"no-new-privileges\"]}" },
    { "--sysctl a=1 --ulimit nofile=1:2 web:1",
      "\"HostConfig\":{\"Sysctls\":{\"a\":\"1\"},\"Ulimits\":[{\"Hard\":2,\"Name\":\"nofile\","
      "\"Soft\":1}]}" },
    { "--log-driver none --log-opt max-size=1m web:1",
      "\"LogConfig\":{\"Config\":{\"max-size\":\"1m\"},\"Type\":\"none\"}" },
    { "--health-cmd true --health-interval 1s --health-timeout 1s --health-retries 2 "
      "--health-start-period 1s --health-start-interval 1s web:1",
      "\"Healthcheck\":{\"Interval\":1000000000,\"Retries\":2,\"StartInterval\":1000000000,"
      "\"StartPeriod\":1000000000,\"Test\":[\"CMD-SHELL\",\"true\"],\"Timeout\":1000000000}" },
    { "-p 127.0.0.1:8080:80 --publish 53/udp web:1",
      "\"PortBindings\":{\"53/udp\":[{\"HostIp\":\"\",\"HostPort\":\"\"}],\"80/"
      "tcp\":[{\"HostIp\":\"127.0.0.1\",\"HostPort\":\"8080\"}]}" },
    { "-p [fd00::1]:10-11:20-21 web:1",
      "\"21/tcp\":[{\"HostIp\":\"fd00::1\",\"HostPort\":\"11\"}]" },
    { "--publish-all --expose 80-81 web:1",
      "\"ExposedPorts\":{\"80/tcp\":{},\"81/tcp\":{}},\"HostConfig\":{\"PublishAllPorts\":true}" },
    { "--network a --network b --network-alias x --ip 10.0.0.2 --ip6 fd00::2 --link c:d web:1",
      "{\"a\":{\"Aliases\":[\"x\"],\"IPAMConfig\":{\"IPv4Address\":\"10.0.0.2\",\"IPv6Address\":"
      "\"fd00::2\"},\"Links\":[\"c:d\"]},\"b\":{}}" },
    { "--restart on-failure:3 web:1", "{\"MaximumRetryCount\":3,\"Name\":\"on-failure\"}" },
    { "--restart on-failure:often web:1", NULL },
    { "-p 1-2:1-3 web:1", NULL },
    { "--expose 65536 web:1", NULL },
    { "--no-healthcheck web:1", "\"Healthcheck\":{\"Test\":[\"NONE\"]}" },
    { "--memory lots web:1", NULL },
    { "--cpus -1 web:1", NULL },
    { "--pids-limit few web:1", NULL },
    { "--stop-timeout 1s web:1", NULL },
    { "--dns here web:1", NULL },
    { "--ulimit nofile web:1", NULL },
    { "--mount target=/a,volume-nocopy web:1", "\"VolumeOptions\":{\"NoCopy\":true}" },
    { "--env-file /nowhere/at/all web:1", NULL },
};

static json_t *body_of(const char *line)
{
    json_t *words = spec_words(line), *word, *body;
    char *argv[WORDS_MAX];
    struct errmsg err;
    struct args args;
    size_t i;

    assert_true(json_array_size(words) <= WORDS_MAX);
    json_array_foreach (words, i, word)
        argv[i] = strdup(json_string_value(word));
    if (args_parse(&args, container_run_options, (int)json_array_size(words), argv, true, &err) < 0)
        fail_msg("%s: %s", line, err.text);
    body = container_spec_of(&args);
    args_deinit(&args);
    for (i = 0; i < json_array_size(words); i++)
        free(argv[i]);
    json_decref(words);
    return body;
}

/* Checks and removes the members that have a table of their own. */
static void take_standalone(json_t *body)
{
    json_t *host = json_object_get(body, "HostConfig");
    struct local_record record;
    struct errmsg err;

    assert_int_equal(standalone_record(body, &(struct create_host){ 0 }, NULL, &record, &err), 0);
    fields_deinit(&local_record_type, &record);
    (void)json_object_del(body, "ExposedPorts");
    (void)json_object_del(body, "NetworkingConfig");
    (void)json_object_del(host, "PortBindings");
    (void)json_object_del(host, "PublishAllPorts");
    (void)json_object_del(host, "RestartPolicy");
}

TEST(test_each_option_has_its_place_and_the_api_knows_it)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        json_t *body = body_of(rows[i].line);
        char *text = body == NULL ? NULL : json_dumps(body, JSON_COMPACT | JSON_SORT_KEYS);
        struct container_create msg;
        struct errmsg err;

        if ((text == NULL) != (rows[i].expected == NULL) ||
            (text != NULL && strstr(text, rows[i].expected) == NULL))
            fail_msg("%s gave %s", rows[i].line, text == NULL ? "an error" : text);
        if (body != NULL) {
            take_standalone(body);
            if (fields_from_json(&container_create_type, body, FIELDS_JSON_STRICT, &msg, &err) < 0)
                fail_msg("%s: %s", rows[i].line, err.text);
            fields_deinit(&container_create_type, &msg);
        }
        free(text);
        json_decref(body);
    }
}

TEST(test_every_option_is_in_these_rows)
{
    static const char *const elsewhere[] = { "name", "detach", "detach-keys" };

    struct options all;

    options_expand(container_run_options, &all);
    for (size_t k = 0; k < all.count; k++) {
        const struct option_def *o = all.items[k].def;
        size_t found = 0;
        char name[64];

        (void)snprintf(name, sizeof(name), "--%s ", o->name);
        for (size_t i = 0; i < ARRAY_LEN(rows); i++)
            found += strstr(rows[i].line, name) != NULL;
        for (size_t i = 0; i < ARRAY_LEN(elsewhere); i++)
            found += strcmp(o->name, elsewhere[i]) == 0;
        if (found == 0)
            fail_msg("--%s is not tried", o->name);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_option_has_its_place_and_the_api_knows_it),
        cmocka_unit_test(test_every_option_is_in_these_rows),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
