/* Each field of a creation has its effect, comes back as it was sent, and is accepted again.
 * Networks, ports and restart policies need a daemon: tests/e2e/local/recreate.sh. */
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/containers/json.h"
#include "node/daemon/api/containers/sent.h"
#include "node/daemon/api/http/api_fields.h"
#include "node/daemon/api/routes/api_fields.h"
#include "runtime/spec/spec.h"
#include "tests/unit/node/daemon/api/support_api.h"

#define HOST(members)  "{'HostConfig':{" members "}}"
#define MOUNT(members) HOST("'Mounts':[{'Target':'/m'," members "}]")
#define BIND(options) \
    MOUNT("'Type':'bind','Source':'/s','ReadOnly':true,'BindOptions':{" options "}")

/* A part of a request, and a part of effects_of() that no plain request has. NULL: it has no
 * effect, or one that needs a host, where tests/e2e/container looks for it. */
static const struct {
    const char *request, *effect;
} options[] = {
    { "{'Image':'docker.io/library/web:1'}", NULL },
    { "{'Cmd':['own']}", "['/start','own']" },
    { "{'Entrypoint':['/own']}", "'args':['/own']" },
    { "{'Entrypoint':[''],'Cmd':['own']}", "'args':['own']" },
    { "{'Env':['A=1']}", "'A=1'" },
    { "{'WorkingDir':'/srv'}", "'cwd':'/srv'" },
    { "{'User':'7:8'}", "'uid':7,'gid':8,'additionalGids':[8]" },
    { "{'Tty':true}", "'terminal':true" },
    { "{'Tty':true,'HostConfig':{'ConsoleSize':[24,81]}}", "'height':24,'width':81" },
    { "{'OpenStdin':true,'StdinOnce':true,'AttachStdin':true,'AttachStdout':true}", NULL },
    { "{'StopSignal':'usr2'}", "stop 12 " },
    { "{'StopTimeout':3}", " within 3 " },
    { "{'Healthcheck':{'Test':['CMD','up'],'Interval':7000000000}}", "check up every 7" },
    { "{'Shell':['/bin/own','-c']}", "shell /bin/own" },
    { "{'Labels':{'a':'b'}}", NULL },
    { "{'Hostname':'own'}", "'hostname':'own'" },
    { "{'Domainname':'lan'}", "'domainname':'lan'" },
    { "{'Volumes':{'/anonymous/':{}}}", "'destination':'/anonymous'" },
    { HOST("'Binds':['data:/v/:rw','/s:/t:ro,z','/s:/u:cached']"),
      "'/t','type':'bind','source':'/s','options':['rbind','rprivate','ro'" },
    { BIND("'Propagation':'rprivate','CreateMountpoint':true"), "'rro'" },
    { BIND("'Propagation':'rslave'"), "'rootfsPropagation':'rslave'" },
    { BIND("'NonRecursive':true"), "['bind','private','ro']" },
    { BIND("'ReadOnlyNonRecursive':true"), "['rbind','rprivate','ro']" },
    { BIND("'ReadOnlyForceRecursive':true"), "'rro'" },
    { MOUNT("'Type':'tmpfs','TmpfsOptions':{'SizeBytes':4096,'Mode':448}"),
      "'mode=700','size=4096'" },
    { MOUNT("'Type':'volume','Consistency':'default','VolumeOptions':{'NoCopy':true,'Subpath':'a',"
            "'Labels':{'a':'b'},'DriverConfig':{'Name':'local','Options':{'type':'tmpfs'}}}"),
      "'destination':'/m'" },
    { MOUNT("'Type':'image','Source':'tools','ImageOptions':{'Subpath':'bin'}"),
      "'destination':'/m'" },
    { HOST("'Tmpfs':{'/run/':'exec,size=1m'}"), "'exec','size=1m'" },
    { HOST("'LogConfig':{'Type':'json-file','Config':{'max-size':'10m'}}"), "log 10485760" },
    { HOST("'NetworkMode':'host'"), "{'type':'cgroup'}]" },
    { HOST("'AutoRemove':true"), NULL },
    { HOST("'CapAdd':['net_admin']"), "CAP_NET_ADMIN" },
    { HOST("'CapDrop':['ALL']"), "'bounding':[]" },
    { HOST("'Dns':['10.0.0.53']"), "nameserver 10.0.0.53" },
    { HOST("'DnsOptions':['rotate']"), "options rotate" },
    { HOST("'DnsSearch':['lan']"), "search lan" },
    { HOST("'ExtraHosts':['db=10.0.0.1']"), "10.0.0.1 db" },
    { HOST("'GroupAdd':['44','0']"), "'additionalGids':[0,44]" },
    { HOST("'OomScoreAdj':-5"), "'oomScoreAdj':-5" },
    { HOST("'ReadonlyRootfs':true"), "'readonly':true" },
    { HOST("'SecurityOpt':['no-new-privileges:true','label=disable']"), "'noNewPrivileges':true" },
    { HOST("'ShmSize':8192"), "size=8192" },
    { HOST("'Sysctls':{'net.core.somaxconn':'9'}"), "'net.core.somaxconn':'9'" },
    { HOST("'Memory':8388608,'MemorySwap':9437184"), "'limit':8388608,'swap':9437184" },
    { HOST("'MemorySwap':-1"), NULL },
    { HOST("'MemoryReservation':7340032"), "'reservation':7340032" },
    { HOST("'NanoCpus':500000000,'CpuQuota':0"), "'quota':50000" },
    { HOST("'NanoCpus':0,'CpuPeriod':2000,'CpuQuota':3000"), "'period':2000,'quota':3000" },
    { HOST("'CpuQuota':-1,'PidsLimit':-1"), NULL },
    { HOST("'CpuShares':512"), "'shares':512" },
    { HOST("'BlkioDeviceReadBps':[{'Path':'/dev/sda','Rate':9}]"), NULL },
    { HOST("'BlkioDeviceWriteBps':[{'Path':'/dev/sda','Rate':9}]"), NULL },
    { HOST("'BlkioDeviceReadIOps':[{'Path':'/dev/sda','Rate':9}]"), NULL },
    { HOST("'BlkioDeviceWriteIOps':[{'Path':'/dev/sda','Rate':9}]"), NULL },
    { HOST("'CpusetCpus':'0-1','CpusetMems':'0'"), "'cpus':'0-1','mems':'0'" },
    { HOST("'PidsLimit':9"), "'pids':{'limit':9}" },
    { HOST("'Privileged':true,'MaskedPaths':null,'ReadonlyPaths':null"),
      "'allow':true,'access':'rwm'" },
    { HOST("'Privileged':false,'MaskedPaths':[],'ReadonlyPaths':['/a']"),
      "'maskedPaths':[],'readonlyPaths':['/a']" },
    { HOST("'Devices':[{'PathOnHost':'/dev/a','PathInContainer':'','CgroupPermissions':'r'}]"),
      NULL },
    { HOST("'DeviceCgroupRules':['c 188:* r']"), "'major':188" },
    { HOST("'DeviceRequests':[{'Count':-1,'Capabilities':[['gpu']]}]"), NULL },
    { HOST("'PidMode':'host'"), "'namespaces':[{'type':'mount'}" },
    { HOST("'IpcMode':'host'"), "{'type':'uts'},{'type':'cgroup'}" },
    { "{'Hostname':'','Domainname':'','HostConfig':{'UTSMode':'host'}}",
      "{'type':'mount'},{'type':'ipc'}" },
    { HOST("'CgroupnsMode':'host'"), "{'type':'ipc'},{'type':'network'}" },
    { HOST("'CgroupParent':'docker/buildx/'"), NULL },
    { HOST("'Annotations':{'a':'b'}"), "'annotations':{'a':'b'}" },
    { HOST("'Ulimits':[{'Name':'core','Soft':1,'Hard':2}]"), "'RLIMIT_CORE','soft':1,'hard':2" },
    { HOST("'Init':true"), "'--','/start'" },
    { HOST("'VolumesFrom':['other:ro']"), NULL },
    { HOST("'Runtime':'crun','UsernsMode':'host','VolumeDriver':'local','Isolation':'default'"),
      NULL },
};

static const char image_config[] =
    "{\"config\":{\"Env\":[\"B=2\"],\"Entrypoint\":[\"/start\"],\"Cmd\":[\"serve\"],"
    "\"Shell\":[\"/bin/bash\",\"-c\"],\"Volumes\":{\"/data\":{}},\"OnBuild\":[\"RUN a\"]}}";

/* With the quotation marks of JSON; free(3) it. */
static char *quoted(const char *text)
{
    char *copy = strdup(text);

    assert_non_null(copy);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    return copy;
}

static void add(json_t *request, const char *part)
{
    char *text = quoted(part);
    json_t *json = json_loads(text, 0, NULL);
    json_t *host = json_object_get(json, "HostConfig");

    assert_non_null(json);
    if (host != NULL)
        assert_int_equal(json_object_update(json_object_get(request, "HostConfig"), host), 0);
    (void)json_object_del(json, "HostConfig");
    assert_int_equal(json_object_update(request, json), 0);
    json_decref(json);
    free(text);
}

static json_t *request_with(const char *part)
{
    json_t *request = json_pack("{s:s,s:{}}", "Image", "web:1", "HostConfig");

    add(request, part);
    return request;
}

static int spec_of(json_t *request, struct container_spec *spec, struct errmsg *err)
{
    struct container_create msg = { 0 };
    json_t *warnings = json_array();
    int rc = api_fields_check(api_fields_find("POST", "containers/create")->body, request, warnings,
                              err);

    *spec = (struct container_spec){ 0 };
    if (rc == 0)
        rc = container_check_phrases(request, err);
    if (rc == 0)
        rc = fields_from_json(&container_create_type, request, FIELDS_JSON_PLAIN, &msg, err);
    if (rc == 0)
        rc = container_create_spec(&msg, "0123456789abcdef", "c", spec, err);
    if (rc == 0)
        rc = container_create_sent(request, &msg.host, spec);
    if (rc == 0)
        rc = container_create_access(NULL, &msg.host, &spec->access, err);
    if (rc == 0)
        rc = container_spec_normalize(spec);
    fields_deinit(&container_create_type, &msg);
    json_decref(warnings);
    return rc < 0 ? rc : container_spec_validate(spec, err);
}

static void must_create(json_t *request, struct container_spec *spec)
{
    struct errmsg err = { "" };

    if (spec_of(request, spec, &err) < 0)
        fail_msg("%s: %s", json_dumps(request, JSON_COMPACT), err.text);
}

/* --- Effects */

static void put_settings(const struct container_spec *spec, const struct image_config *image,
                         struct buf *out)
{
    struct str_list shell = spec_effective(spec, &image->config).shell;
    struct spec_health health;

    buf_putf(out, "stop %d within %d log %llu", spec_stop_signal(spec, image),
             (int)(spec_stop_grace_ns(spec) / NS_PER_S),
             (unsigned long long)spec->log_file_bytes_max);
    if (spec_health_check(spec, image, &health))
        buf_putf(out, " check %s every %d", health.test->items[1],
                 (int)(health.interval_ns / NS_PER_S));
    if (shell.count > 0)
        buf_putf(out, " shell %s", shell.items[0]);
    buf_put_byte(out, '\0');
}

/* The config of the OCI runtime, the files in /etc, and the settings that the daemon applies itself. */
static void effects_of(const char *part, struct buf *out)
{
    static char program[] = "/start", *command[] = { program };
    const struct image_config image = { .config.entrypoint = { command, 1 } };
    const struct slice none = slice_of_str("");
    json_t *request = request_with(part);
    struct spec_source sources[4];
    struct container_spec spec;
    struct errmsg err;
    struct user user;
    struct spec_input in = { .spec = &spec,
                             .image = &image,
                             .user = &user,
                             .rootfs = "/r",
                             .cgroup_path = "/c",
                             .hosts_path = "/h",
                             .resolv_path = "/v",
                             .hostname_path = "/n",
                             .sources = sources,
                             .cgroup_v2 = true,
                             .can_limit_memory = true,
                             .can_limit_swap = true,
                             .can_read_only_deep = true };

    must_create(request, &spec);
    in.init_path = spec.init ? "/i" : NULL;
    for (; in.source_count < spec.mounts.count; in.source_count++) {
        const struct container_mount *m = &spec.mounts.items[in.source_count];

        sources[in.source_count] =
            (struct spec_source){ .target = m->target,
                                  .mount = m,
                                  .host_path = m->kind == CONTAINER_MOUNT_TMPFS ? NULL : "/s" };
    }
    buf_init(out, MIB);
    assert_int_equal(
        user_resolve(spec_user_text(&spec, &image), &spec.groups, none, none, &user, &err), 0);
    assert_int_equal(spec_config_json(&in, out, &err), 0);
    assert_int_equal(spec_hosts_text(&spec, none, out), 0);
    assert_int_equal(spec_resolv_text(&spec, none, out), 0);
    put_settings(&spec, &image, out);
    fields_deinit(&container_spec_type, &spec);
    json_decref(request);
}

TEST(test_each_option_has_its_effect)
{
    struct buf plain, changed;

    effects_of(HOST("'Annotations':{}"), &plain);
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        char *effect;

        if (options[i].effect == NULL)
            continue;
        effect = quoted(options[i].effect);
        effects_of(options[i].request, &changed);
        if (strstr((char *)changed.ptr, effect) == NULL ||
            strstr((char *)plain.ptr, effect) != NULL)
            fail_msg("%s does not add %s", options[i].request, effect);
        buf_deinit(&changed);
        free(effect);
    }
    buf_deinit(&plain);
}

TEST(test_each_served_field_is_among_the_options)
{
    const struct fields *types[] = { &container_create_type, &create_host_type,
                                     &create_mount_type,     &create_bind_type,
                                     &create_volume_type,    &tmpfs_options_type };

    for (size_t t = 0; t < ARRAY_LEN(types); t++) {
        for (uint32_t k = 0; k < types[t]->count; k++) {
            char name[64];
            size_t i = 0;

            (void)snprintf(name, sizeof(name), "'%s':", types[t]->rows[k].json);
            while (i < ARRAY_LEN(options) && strstr(options[i].request, name) == NULL)
                i++;
            if (i == ARRAY_LEN(options))
                fail_msg("no option has %s", name);
        }
    }
}

TEST(test_refusals_have_the_phrases_that_clients_know)
{
    static const char *const cases[][2] = {
        { "{'Env':['=a']}", "invalid environment variable: =a" },
        { "{'Healthcheck':{'Timeout':-5}}", "Timeout in Healthcheck cannot be less than 1ms" },
        { HOST("'OomScoreAdj':1001"), "Invalid value 1001, range for oom score adj" },
        { HOST("'CpuPeriod':1000001"), "CPU cfs period can not be less than 1ms" },
        { HOST("'CpusetMems':'1-'"), "Invalid value 1- for cpuset mems" },
        { HOST("'Memory':9000000,'MemorySwap':8000000"), "Minimum memoryswap limit" },
        { HOST("'Tmpfs':{'a':''}"), "mount path must be absolute" },
        { HOST("'Tmpfs':{'//':''}"), "destination can't be '/'" },
        { HOST("'Memory':9000"), "9000: Minimum memory limit" },
        { HOST("'RestartPolicy':{'Name':'odd'}"), "unknown policy 'odd'" },
        { HOST("'RestartPolicy':{'MaximumRetryCount':-1}"), "retry count cannot be negative" },
        { HOST("'PortBindings':{'8o':[]}"), "invalid port '8o'" },
        { HOST("'CpuShares':-2"), "invalid CPU shares (-2)" },
        { HOST("'PidMode':'odd'"), "invalid PID mode: odd" },
        { HOST("'Annotations':{'':'a'}"), "invalid Annotations" },
        { HOST("'MaskedPaths':['proc']"), "must be an absolute path" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *request = request_with(cases[i][0]);
        struct container_spec spec;
        struct errmsg err = { "" };

        if (spec_of(request, &spec, &err) != ERR_INVALID || strstr(err.text, cases[i][1]) == NULL)
            fail_msg("%s: %s", cases[i][0], err.text);
        fields_deinit(&container_spec_type, &spec);
        json_decref(request);
    }
}

TEST(test_what_only_docker_refuses_stays_accepted)
{
    static const char *const cases[] = {
        "{'Healthcheck':{'Interval':5,'Timeout':5,'StartPeriod':5,'StartInterval':5}}",
        HOST("'CpuPeriod':900"),
        HOST("'Binds':['/s:/t:nocopy']"),
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        json_t *request = request_with(cases[i]);
        struct container_spec spec;
        struct errmsg err = { "" };

        if (spec_of(request, &spec, &err) < 0)
            fail_msg("%s: %s", cases[i], err.text);
        fields_deinit(&container_spec_type, &spec);
        json_decref(request);
    }
}

/* --- Inspections */

/* As a request: Config with HostConfig. Older versions have not stored the text of the request. */
static json_t *inspection_of(json_t *request, bool is_of_older_version)
{
    struct container_spec spec;
    const struct container_info info = { .spec = &spec,
                                         .image_id = "sha256:0",
                                         .volumes_dir = "/v" };
    json_t *details, *config;

    must_create(request, &spec);
    details = container_detail_json(&info, &(struct image_info){ .config = image_config });
    sent_restore(is_of_older_version ? "" : spec.request, details);
    config = json_incref(json_object_get(details, "Config"));
    assert_int_equal(json_object_set(config, "HostConfig", json_object_get(details, "HostConfig")),
                     0);
    fields_deinit(&container_spec_type, &spec);
    json_decref(details);
    return config;
}

static void assert_shown(json_t *sent, const json_t *shown)
{
    const char *key;
    json_t *value;

    json_object_foreach (sent, key, value) {
        const json_t *got = json_object_get(shown, key);

        if (strcmp(key, "HostConfig") == 0 || strcmp(key, "Volumes") == 0) /* have more fields */
            assert_shown(value, got);
        else if (strcmp(key, "Env") != 0 && !json_equal(value, got) &&
                 !(json_is_string(value) && json_string_length(value) == 0))
            fail_msg("%s was %s and is %s", key, json_dumps(value, JSON_ENCODE_ANY),
                     json_dumps(got, JSON_ENCODE_ANY));
    }
}

TEST(test_a_container_comes_back_as_sent_and_can_be_made_from_its_inspection)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        json_t *request = request_with("{}"), *first, *second, *old;
        struct prng prng;

        prng_init(&prng, seed);
        for (size_t i = 0; i < ARRAY_LEN(options); i++)
            if (prng_chance(&prng, 0.2))
                add(request, options[i].request);
        first = inspection_of(request, false);
        second = inspection_of(first, false);
        assert_shown(request, first);
        assert_shown(first, second);
        assert_true(json_equal(first, second));
        old = inspection_of(request, true);
        json_decref(inspection_of(old, false));
        json_decref(old);
        json_decref(second);
        json_decref(first);
        json_decref(request);
    }
}

static json_t *volume_of(struct world *w, const json_t *request)
{
    char *text = json_dumps(request, 0), path[128];
    json_t *created = ask_json(w, "POST", "/volumes/create", text, 201), *shown;

    (void)snprintf(path, sizeof(path), "/volumes/%s",
                   json_string_value(json_object_get(created, "Name")));
    shown = ask_json(w, "GET", path, NULL, 200);
    assert_true(json_equal(created, shown));
    json_decref(ask_json(w, "DELETE", path, NULL, 204));
    assert_int_equal(json_object_del(shown, "CreatedAt"), 0);
    assert_int_equal(json_object_set(shown, "DriverOpts", json_object_get(shown, "Options")), 0);
    json_decref(created);
    free(text);
    return shown;
}

TEST(test_a_volume_comes_back_as_sent_and_can_be_made_from_its_inspection)
{
    static const char *const parts[] = {
        "{'Name':'a.B-1'}", "{'Driver':'local'}", "{'Name':'data','Labels':{'a':'','b':'c=d'}}",
        "{'DriverOpts':{'type':'tmpfs','device':'none','o':'size=1m'}}"
    };
    struct world w;
    struct prng prng;

    NEEDS_HOST();
    world_open_host(&w);
    prng_init(&prng, 1);
    for (int round = 0; round < 12; round++) {
        json_t *request = json_object(), *first, *second;

        for (size_t i = 0; i < ARRAY_LEN(parts); i++)
            if (prng_chance(&prng, 0.5))
                add(request, parts[i]);
        first = volume_of(&w, request);
        second = volume_of(&w, first);
        assert_shown(request, first);
        assert_true(json_equal(first, second));
        assert_int_equal(json_object_get(json_object_get(first, "Labels"),
                                         "com.docker.volume.anonymous") != NULL,
                         json_object_get(request, "Name") == NULL);
        json_decref(second);
        json_decref(first);
        json_decref(request);
    }
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_option_has_its_effect),
        cmocka_unit_test(test_each_served_field_is_among_the_options),
        cmocka_unit_test(test_refusals_have_the_phrases_that_clients_know),
        cmocka_unit_test(test_what_only_docker_refuses_stays_accepted),
        cmocka_unit_test(test_a_container_comes_back_as_sent_and_can_be_made_from_its_inspection),
        cmocka_unit_test_teardown(
            test_a_volume_comes_back_as_sent_and_can_be_made_from_its_inspection, world_sweep_host),
    };

    (void)signal(SIGPIPE, SIG_IGN); /* as the program does */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
