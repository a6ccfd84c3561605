/* From a task, as users describe it, to a container. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/worker/agent/data.h"
#include "runtime/spec/spec.h"
#include "tests/support/oom.h"
#include "tests/unit/node/worker/agent/support_agent.h"

struct fixture {
    struct bench bench;
    struct task task;
    struct node_description node;
    struct id node_id;
    struct errmsg err;
    char *text; /* of the last container */
};

/* The agent holds the secret 8 "key" and the config 9 "conf". */
static void hold_files(struct bench *b)
{
    struct assign f = { 0 };
    struct secret *secret;
    struct config *config;

    frame_network(&f, 8); /* for its key; a secret comes in its place */
    frame_network(&f, 9);
    for (size_t i = 0; i < 2; i++) {
        struct assigned *row = &f.rows.items[i];
        char key[64];

        fields_deinit(&network_type, row->network);
        free(row->network);
        row->network = NULL;
        (void)snprintf(key, sizeof(key), "%s/%s", i == 0 ? "secret" : "config",
                       id_of(8 + (unsigned)i).text);
        assert_int_equal(str_set(&row->key, key), 0);
    }
    secret = f.rows.items[0].secret = calloc(1, sizeof(*secret));
    config = f.rows.items[1].config = calloc(1, sizeof(*config));
    assert_non_null(secret);
    assert_non_null(config);
    secret->id = id_of(8);
    config->id = id_of(9);
    assert_int_equal(str_set(&secret->spec.name, "key"), 0);
    assert_int_equal(str_set(&config->spec.name, "conf"), 0);
    assert_int_equal(bytes_set(&secret->spec.data, slice_of_str("s3")), 0);
    assert_int_equal(bytes_set(&config->spec.data, slice_of_str("c4")), 0);
    assert_int_equal(bench_assign_all(b, &f), 0);
}

static void open_fixture(struct fixture *fx)
{
    *fx = (struct fixture){ .node_id = id_of(60000) };
    bench_open(&fx->bench);
    hold_files(&fx->bench);
    fx->task.id = id_of(1);
    fx->task.service_id = id_of(2);
    fx->task.slot = 3;
    assert_int_equal(str_set(&fx->task.service_name, "web"), 0);
    assert_int_equal(str_map_set(&fx->task.labels, "tier", "front"), 0);
    assert_int_equal(str_set(&fx->node.hostname, "h1"), 0);
    assert_int_equal(str_set(&fx->node.platform.os, "linux"), 0);
}

static void close_fixture(struct fixture *fx)
{
    fields_deinit(&task_type, &fx->task);
    fields_deinit(&node_description_type, &fx->node);
    free(fx->text);
    bench_close(&fx->bench);
}

static int translate(struct fixture *fx, struct container_spec *out)
{
    struct translate_input in = {
        .context = { .task = &fx->task, .node_id = &fx->node_id, .node = &fx->node },
        .find = agent_find_data,
        .owner = fx->bench.agent,
        .netns_path = "/run/netns/x",
        .resolver = "127.0.0.11",
    };

    fx->err.text[0] = '\0';
    return translate_task(&in, out, &fx->err);
}

/* ContainerSpec and the rest of the TaskTemplate as JSON; "8" and "9" are ids. */
static void set_spec(struct fixture *fx, const char *container, const char *rest)
{
    struct errmsg err;
    char text[4096];

    (void)snprintf(text, sizeof(text), "{\"ContainerSpec\":{\"Image\":\"web:1\"%s%s}%s}",
                   container[0] == '\0' ? "" : ",", container, rest);
    fields_deinit(&task_spec_type, &fx->task.spec);
    if (fields_from_json_text(&task_spec_type, slice_of_str(text), FIELDS_JSON_STRICT,
                              &fx->task.spec, &err) < 0)
        fail_msg("%s: %s", text, err.text);
}

static const char *translated(struct fixture *fx)
{
    struct container_spec spec = { 0 };
    struct errmsg err;
    struct buf text;

    if (translate(fx, &spec) < 0)
        fail_msg("%s", fx->err.text);
    if (fields_validate(&container_spec_type, &spec, &err) < 0)
        fail_msg("the runtime would refuse it: %s", err.text);
    buf_init(&text, 1 << 20);
    assert_int_equal(fields_to_json_text(&container_spec_type, &spec, FIELDS_JSON_SECRETS, &text),
                     0);
    assert_int_equal(buf_append_byte(&text, 0), 0);
    free(fx->text);
    fx->text = strdup((const char *)text.ptr);
    buf_deinit(&text);
    fields_deinit(&container_spec_type, &spec);
    return fx->text;
}

TEST(test_a_task_that_is_to_survive_is_checked_early)
{
    static const struct {
        const char *survives, *check;
        uint64_t start_period_ms, start_interval_ms;
    } rows[] = {
        { "false", "", 0, 5000 },
        { "true", "", 30000, 500 }, /* the image's check */
        { "true", "\"Healthcheck\":{\"Interval\":10000000000}", 10000, 500 },
        { "true", "\"Healthcheck\":{\"StartPeriod\":60000000000,\"StartInterval\":2000000000}",
          60000, 2000 },
    };
    char *test[] = { (char[]){ "CMD" }, (char[]){ "true" } };
    const struct image_config image = { .config.health_check = &(struct container_health_check){
                                            .test = { test, 2 } } };
    struct fixture fx;

    open_fixture(&fx);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct container_spec spec = { 0 };
        struct spec_health health;

        assert_int_equal(str_map_set(&fx.task.labels, LABEL_SURVIVE, rows[i].survives), 0);
        set_spec(&fx, rows[i].check, "");
        assert_int_equal(translate(&fx, &spec), 0);
        assert_true(spec_health_check(&spec, &image, &health));
        assert_int_equal(health.start_period_ns / NS_PER_MS, rows[i].start_period_ms);
        assert_int_equal(health.start_interval_ns / NS_PER_MS, rows[i].start_interval_ms);
        fields_deinit(&container_spec_type, &spec);
    }
    close_fixture(&fx);
}

TEST(test_each_field_has_its_place)
{
    static const struct {
        const char *container, *rest, *expected;
    } rows[] = {
        { "", "", "\"Image\":\"web:1\"" },
        { "\"Command\":[\"a\"],\"Args\":[\"b\"]", "", "\"Command\":[\"a\"],\"Args\":[\"b\"]" },
        { "\"Dir\":\"/d\",\"User\":\"u\",\"Groups\":[\"g\"]", "",
          "\"Dir\":\"/d\",\"User\":\"u\",\"Groups\":[\"g\"]" },
        { "\"TTY\":true,\"OpenStdin\":true,\"Init\":true", "",
          "\"TTY\":true,\"OpenStdin\":true,\"Init\":true" },
        { "\"ReadOnly\":true", "", "\"ReadonlyRootfs\":true" },
        { "\"Privileges\":{\"NoNewPrivileges\":true}", "", "\"NoNewPrivileges\":true" },
        { "\"StopSignal\":\"INT\",\"StopGracePeriod\":7", "",
          "\"StopSignal\":\"INT\",\"StopGracePeriod\":7" },
        { "\"Healthcheck\":{\"Test\":[\"CMD\",\"x\"],\"Interval\":5,\"Retries\":9}", "",
          "\"Healthcheck\":{\"Test\":[\"CMD\",\"x\"],\"Interval\":5,\"Retries\":9}" },
        { "\"Hosts\":[\"10.0.0.1 a b\",\"c:10.0.0.2\"]", "",
          "\"Hosts\":[\"10.0.0.1\\ta b\",\"10.0.0.2\\tc\"]" },
        { "\"DNSConfig\":{\"Search\":[\"x\"]}", "",
          "\"DNSServers\":[\"127.0.0.11\"],\"DNSSearch\":[\"x\"]" },
        { "\"DNSConfig\":{\"Nameservers\":[\"9.9.9.9\"],\"Search\":[\"x\"]}", "",
          "\"DNSServers\":[\"9.9.9.9\"],\"DNSSearch\":[\"x\"]" },
        { "\"DNSConfig\":{\"Nameservers\":[\"9.9.9.9\"]}", ",\"Networks\":[{\"Target\":\"8\"}]",
          "\"DNSServers\":[\"127.0.0.11\"]" },
        { "\"Mounts\":[{\"Type\":\"bind\",\"Source\":\"/a\",\"Target\":\"/b\",\"ReadOnly\":true,"
          "\"BindOptions\":{\"Propagation\":\"rslave\",\"CreateMountpoint\":true}}]",
          "",
          "\"Mounts\":[{\"Type\":\"bind\",\"Target\":\"/b\",\"Source\":\"/a\",\"ReadOnly\":true,"
          "\"Propagation\":\"rslave\",\"CreateMountpoint\":true}]" },
        { "\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"d-{{.Task.Slot}}\",\"Target\":\"/b\","
          "\"VolumeOptions\":{\"NoCopy\":true,\"Labels\":{\"a\":\"b\"}}}]",
          "",
          "{\"Type\":\"volume\",\"Target\":\"/b\",\"Source\":\"d-3\",\"NoCopy\":true,"
          "\"Labels\":{\"a\":\"b\"}}" },
        { "\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"/t\",\"TmpfsOptions\":{\"SizeBytes\":64,"
          "\"Mode\":448}}]",
          "", "{\"Type\":\"tmpfs\",\"Target\":\"/t\",\"SizeBytes\":64,\"Mode\":448}" },
        { "\"Mounts\":[{\"Type\":\"volume\",\"Target\":\"/b\",\"VolumeOptions\":{"
          "\"Labels\":{\"a\":\"\"},\"DriverConfig\":{\"Options\":{\"o\":\"\"}}}}]",
          "", "\"Labels\":{\"a\":\"\"},\"Options\":{\"o\":\"\"}" },
        { "\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"{{.Service.Name}}/t\"}]", "",
          "\"Target\":\"/web/t\"" },
        { "\"Env\":[\"\",\"{{.Node.Platform.Architecture}}\"]", "", "\"Env\":[\"\",\"\"]" },
        { "\"CapabilityAdd\":[\"NET_ADMIN\"],\"CapabilityDrop\":[\"CHOWN\"]", "",
          "\"CapAdd\":[\"NET_ADMIN\"],\"CapDrop\":[\"CHOWN\"]" },
        { "\"Ulimits\":[{\"Name\":\"nofile\",\"Soft\":1,\"Hard\":2}]", "",
          "\"Ulimits\":[{\"Name\":\"nofile\",\"Soft\":1,\"Hard\":2}]" },
        { "\"Sysctls\":{\"net.core.somaxconn\":\"9\"}", "",
          "\"Sysctls\":{\"net.core.somaxconn\":\"9\"}" },
        { "", ",\"Resources\":{\"Limits\":{\"NanoCPUs\":5,\"MemoryBytes\":6,\"Pids\":7}}",
          "\"Limits\":{\"NanoCPUs\":5,\"MemoryBytes\":6,\"Pids\":7}" },
        { "",
          ",\"LogDriver\":{\"Name\":\"json-file\",\"Options\":{\"max-size\":\"1m\",\"max-file\":"
          "\"3\"}}",
          "\"LogMaxSize\":1048576,\"LogMaxFile\":3" },
        { "", ",\"LogDriver\":{\"Name\":\"none\"}", "\"LogNone\":true" },
        { "\"Hostname\":\"{{.Node.Hostname}}-{{.Task.Slot}}\"", "", "\"Hostname\":\"h1-3\"" },
        { "\"Labels\":{\"a\":\"b\"}", "", "\"com.docker.swarm.service.name\":\"web\"" },
    };
    struct fixture fx;

    open_fixture(&fx);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        set_spec(&fx, rows[i].container, rows[i].rest);
        if (strstr(translated(&fx), rows[i].expected) == NULL)
            fail_msg("%s %s gave %s", rows[i].container, rows[i].rest, fx.text);
    }
    close_fixture(&fx);
}

TEST(test_a_claimed_volume_must_exist)
{
    struct container_spec spec = { 0 };
    struct task_volume *claim;
    struct fixture fx;

    open_fixture(&fx);
    set_spec(&fx,
             "\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"d-{{.Task.Slot}}\",\"Target\":\"/a\"},"
             "{\"Type\":\"volume\",\"Source\":\"other\",\"Target\":\"/b\"}]",
             "");
    claim = LIST_ADD(&fx.task.volumes);
    assert_non_null(claim);
    claim->must_exist = true;
    assert_int_equal(str_set(&claim->name, "d-3"), 0);
    assert_int_equal(translate(&fx, &spec), 0);
    assert_true(spec.mounts.items[0].must_exist);
    assert_false(spec.mounts.items[1].must_exist);
    fields_deinit(&container_spec_type, &spec);
    close_fixture(&fx);
}

TEST(test_placeholders_are_filled_in)
{
    static const struct {
        const char *text, *expected;
    } rows[] = {
        { "plain", "plain" },
        { "{{.Service.Name}}", "web" },
        { "{{ .Service.Name }}-{{- .Task.Slot -}}", "web-3" },
        { "{{index .Service.Labels \\\"tier\\\"}}", "front" },
        { "{{index .Service.Labels \\\"none\\\"}}.", "." },
        { "{{.Node.Hostname}}/{{.Node.Platform.OS}}", "h1/linux" },
        { "{{.Node.Platform.Architecture}}|", "|" }, /* not known: empty */
        { "a{{b", "a{{b" },
        { "}}{{.Service.Name}}", "}}web" },
    };
    struct fixture fx;
    char env[256], expected[256];

    open_fixture(&fx);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        (void)snprintf(env, sizeof(env), "\"Env\":[\"A=%s\"]", rows[i].text);
        (void)snprintf(expected, sizeof(expected), "\"Env\":[\"A=%s\"]", rows[i].expected);
        set_spec(&fx, env, "");
        if (strstr(translated(&fx), expected) == NULL)
            fail_msg("%s gave %s", rows[i].text, fx.text);
    }
    (void)snprintf(expected, sizeof(expected), "\"Name\":\"web.3.%s\"", fx.task.id.text);
    assert_non_null(strstr(fx.text, expected));
    fx.task.slot = 0; /* a global service's */
    (void)snprintf(expected, sizeof(expected), "\"Name\":\"web.%s.%s\"", fx.node_id.text,
                   fx.task.id.text);
    assert_non_null(strstr(translated(&fx), expected));
    close_fixture(&fx);
}

static void set_file(struct fixture *fx, const char *list, const char *kind, unsigned n,
                     const char *target)
{
    char text[512];

    (void)snprintf(text, sizeof(text), "\"%s\":[{\"%sID\":\"%s\",\"%sName\":\"key\"%s}]", list,
                   kind, id_of(n).text, kind, target);
    set_spec(fx, text, "");
}

TEST(test_secrets_and_configs_become_files)
{
    struct fixture fx;

    open_fixture(&fx);
    set_file(&fx, "Secrets", "Secret", 8, "");
    assert_non_null(strstr(translated(&fx), "\"Secrets\":[{\"Target\":\"/run/secrets/key\","
                                            "\"Mode\":292,\"Bytes\":\"czM=\"}]"));
    set_file(&fx, "Secrets", "Secret", 8,
             ",\"File\":{\"Name\":\"other\",\"UID\":\"5\",\"GID\":\"6\",\"Mode\":256}");
    assert_non_null(strstr(translated(&fx), "\"Target\":\"/run/secrets/other\",\"UID\":5,"
                                            "\"GID\":6,\"Mode\":256"));
    set_file(&fx, "Configs", "Config", 9, "");
    assert_non_null(strstr(translated(&fx), "\"Configs\":[{\"Target\":\"/conf\",\"Mode\":292,"
                                            "\"Bytes\":\"YzQ=\"}]"));
    set_file(&fx, "Configs", "Config", 9, ",\"File\":{\"Name\":\"/etc/x\"}");
    assert_non_null(strstr(translated(&fx), "\"Target\":\"/etc/x\""));
    close_fixture(&fx);
}

static void assert_refused(struct fixture *fx, int code, const char *why)
{
    struct container_spec spec = { 0 };

    assert_int_equal(translate(fx, &spec), code);
    if (strcmp(fx->err.text, why) != 0)
        fail_msg("it says: %s", fx->err.text);
    fields_deinit(&container_spec_type, &spec);
}

/* Gives the config "conf" a template. */
static void set_template(struct fixture *fx, const char *text)
{
    char key[64];
    struct config *config;

    (void)snprintf(key, sizeof(key), "config/%s", id_of(9).text);
    config = agent_row(fx->bench.agent, key)->config;
    assert_int_equal(bytes_set(&config->spec.data, slice_of_str(text)), 0);
    if (config->spec.templating == NULL)
        config->spec.templating = calloc(1, sizeof(*config->spec.templating));
    assert_non_null(config->spec.templating);
    assert_int_equal(str_set(&config->spec.templating->name, "golang"), 0);
}

TEST(test_templates_of_configs_know_the_environment_and_the_other_files)
{
    char text[1024];
    struct fixture fx;

    open_fixture(&fx);
    (void)snprintf(text, sizeof(text),
                   "\"Env\":[\"A={{.Task.Slot}}\"],"
                   "\"Configs\":[{\"ConfigID\":\"%s\",\"File\":{\"Name\":\"/conf\"}}],"
                   "\"Secrets\":[{\"SecretID\":\"%s\",\"File\":{\"Name\":\"pw\"}}]",
                   id_of(9).text, id_of(8).text);
    set_spec(&fx, text, "");
    set_template(&fx, "{{env \"A\"}}{{env \"B\"}}");
    assert_non_null(strstr(translated(&fx), "\"Configs\":[{\"Target\":\"/conf\",\"Mode\":292,"
                                            "\"Bytes\":\"Mw==\"}]")); /* 3 */
    set_template(&fx, "{{secret \"pw\"}}");
    assert_non_null(
        strstr(translated(&fx), "{\"Target\":\"/conf\",\"Mode\":292,\"Bytes\":\"czM=\"}"));
    assert_null(strstr(fx.text, "\"Configs\"")); /* it is as secret as what it contains */
    set_template(&fx, "{{secret \"key\"}}");
    assert_refused(&fx, ERR_INVALID,
                   "config 0000000000000000000000009: {{secret \"key\"}}: the service has no such "
                   "secret");
    close_fixture(&fx);
}

TEST(test_what_makes_no_sense_is_named)
{
    char long_name[4300];
    struct fixture fx;

    open_fixture(&fx);
    assert_refused(&fx, ERR_INVALID, "the task has no ContainerSpec");
    set_spec(&fx, "\"Env\":[\"A={{.Task.Colour}}\"]", "");
    assert_refused(&fx, ERR_INVALID, "the {{ in line 1, column 3: unknown placeholder");
    set_spec(&fx, "\"Hostname\":\"{{index .Service.Labels tier}}\"", "");
    assert_refused(&fx, ERR_INVALID, "the {{ in line 1, column 1: unknown placeholder");
    set_spec(&fx, "", ",\"LogDriver\":{\"Name\":\"splunk\"}");
    assert_refused(&fx, ERR_INVALID,
                   "log driver 'splunk' is not supported: must be json-file, local, none, syslog, "
                   "journald, gelf or fluentd");
    set_file(&fx, "Secrets", "Secret", 7, "");
    assert_refused(&fx, ERR_UNAVAILABLE, "secret key has not arrived on this node");
    set_file(&fx, "Configs", "Config", 8, ""); /* that is a secret's id */
    assert_refused(&fx, ERR_UNAVAILABLE, "config key has not arrived on this node");
    set_file(&fx, "Secrets", "Secret", 8, ",\"File\":{\"Name\":\"x\",\"UID\":\"root\"}");
    assert_refused(&fx, ERR_INVALID, "/run/secrets/x: owner root: is not numeric");
    set_file(&fx, "Secrets", "Secret", 8, ",\"File\":{\"Name\":\"x\",\"GID\":\"-1\"}");
    assert_refused(&fx, ERR_INVALID, "/run/secrets/x: owner :-1 is not numeric");

    set_file(&fx, "Secrets", "Secret", 8, ",\"File\":{\"Name\":\"x\"}");
    memset(long_name, 'n', sizeof(long_name));
    long_name[sizeof(long_name) - 1] = '\0';
    assert_int_equal(str_set(&fx.task.spec.container->secrets.items[0].file->name, long_name), 0);
    assert_refused(&fx, ERR_INVALID, "secret key: the path of its file is longer than 4095 bytes");
    close_fixture(&fx);
}

TEST(test_memory_may_run_out_at_any_point)
{
    struct fixture fx;
    bool failed = true;

    open_fixture(&fx);
    set_file(&fx, "Secrets", "Secret", 8, "");
    assert_int_equal(str_list_append(&fx.task.spec.container->env, "A={{.Task.Name}}"), 0);
    for (unsigned n = 1; failed; n++) {
        struct container_spec spec = { 0 };
        int rc;

        oom_fail_at(n);
        rc = translate(&fx, &spec);
        failed = oom_has_failed();
        assert_int_equal(rc, failed ? -ENOMEM : 0);
        fields_deinit(&container_spec_type, &spec); /* the caller's also after an error */
    }
    close_fixture(&fx);
}

static bool has_member(const struct fields *type, const char *name)
{
    for (uint32_t i = 0; i < type->count; i++) {
        if (strcmp(type->rows[i].name, name) == 0)
            return true;
    }
    return false;
}

/* A member with a name of its own would be accepted and then ignored. */
TEST(test_each_member_is_carried_by_its_name_or_translated)
{
    static const char translated[] = " privileges stop_grace_period health dns isolation "
                                     "capability_add capability_drop ";

    for (uint32_t i = 0; i < task_container_type.count; i++) {
        const char *name = task_container_type.rows[i].name;
        char word[64];

        (void)snprintf(word, sizeof(word), " %s ", name);
        if (!has_member(&container_spec_type, name) && strstr(translated, word) == NULL)
            fail_msg("struct container_spec has no member %s", name);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_that_is_to_survive_is_checked_early),
        cmocka_unit_test(test_each_field_has_its_place),
        cmocka_unit_test(test_each_member_is_carried_by_its_name_or_translated),
        cmocka_unit_test(test_a_claimed_volume_must_exist),
        cmocka_unit_test(test_placeholders_are_filled_in),
        cmocka_unit_test(test_secrets_and_configs_become_files),
        cmocka_unit_test(test_templates_of_configs_know_the_environment_and_the_other_files),
        cmocka_unit_test(test_what_makes_no_sense_is_named),
        cmocka_unit_test(test_memory_may_run_out_at_any_point),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
