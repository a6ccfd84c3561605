/* What was sent comes back in an inspection, and an inspection is accepted as a request. Each kind of
 * object is tried with none of its fields, with all, and with random choices of them. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/node/daemon/api/support_api.h"

#define ROUNDS 12

#define TASK(members)      "{'TaskTemplate':{" members "}}"
#define CONTAINER(members) TASK("'ContainerSpec':{" members "}")

struct kind {
    const char *collection; /* NULL: it exists already, and is only updated */
    const char *path;       /* of the object */
    const char *spec;       /* where an inspection has the request; NULL: at its top */
    const char *base;
    const char *const *parts; /* ends with NULL */
};

static json_t *parse(const char *quoted)
{
    char *text = strdup(quoted);
    json_t *json;

    assert_non_null(text);
    for (char *c = strchr(text, '\''); c != NULL; c = strchr(c, '\''))
        *c = '"';
    json = json_loads(text, 0, NULL);
    if (json == NULL)
        fail_msg("no JSON: %s", text);
    free(text);
    return json;
}

static void merge(json_t *to, json_t *part)
{
    const char *key;
    json_t *value;

    json_object_foreach (part, key, value) {
        if (json_is_object(json_object_get(to, key)))
            merge(json_object_get(to, key), value);
        else
            assert_int_equal(json_object_set(to, key, value), 0);
    }
}

static json_t *choose(const struct kind *k, struct prng *random, unsigned round)
{
    json_t *request = parse(k->base);

    for (const char *const *p = k->parts; *p != NULL; p++) {
        json_auto_t *part = parse(*p);

        if (round == 1 || (round > 1 && prng_u64(random) % 2 == 0))
            merge(request, part);
    }
    return request;
}

/* An answer may have more fields. */
static void assert_within(json_t *sent, const json_t *answer, const char *name)
{
    const char *key;
    json_t *value;

    if (json_is_object(sent) && json_is_object(answer)) {
        json_object_foreach (sent, key, value)
            assert_within(value, json_object_get(answer, key), key);
    } else if (json_is_array(sent) && json_array_size(sent) == json_array_size(answer)) {
        for (size_t i = 0; i < json_array_size(sent); i++)
            assert_within(json_array_get(sent, i), json_array_get(answer, i), name);
    } else if (!json_equal(sent, answer)) {
        fail_msg("%s was sent as %s and came back as %s", name, json_dumps(sent, JSON_ENCODE_ANY),
                 str_or(json_dumps(answer, JSON_ENCODE_ANY), "nothing"));
    }
}

static void post(struct world *w, const char *path, const json_t *request, int status)
{
    char *body = json_dumps(request, 0);

    json_decref(ask_json(w, "POST", path, body, status));
    free(body);
}

static json_t *inspect(struct world *w, const struct kind *k, const char *query)
{
    char path[128];
    json_auto_t *json = NULL;

    (void)snprintf(path, sizeof(path), "%s%s", k->path, query);
    json = ask_json(w, "GET", path, NULL, 200);
    if (k->spec != NULL)
        return json_incref(json_object_get(json, k->spec));
    assert_int_equal(json_object_del(json, "Id"), 0);
    return json_incref(json);
}

static void update(struct world *w, const struct kind *k, const json_t *request)
{
    json_auto_t *now = ask_json(w, "GET", k->path, NULL, 200);
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/update?version=%" JSON_INTEGER_FORMAT, k->path,
                   json_integer_value(json_object_get(json_object_get(now, "Version"), "Index")));
    post(w, path, request, 200);
}

static void create(struct world *w, const struct kind *k, const json_t *request)
{
    json_auto_t *whole = json_deep_copy(request);
    char path[128];

    if (strcmp(k->collection, "/secrets") == 0) /* never shown */
        assert_int_equal(json_object_set_new(whole, "Data", json_string("a2V5")), 0);
    (void)snprintf(path, sizeof(path), "%s/create", k->collection);
    post(w, path, whole, 201);
}

static void discard(struct world *w, const struct kind *k)
{
    struct answer a = ask(w, "DELETE", k->path, NULL);

    assert_true(a.status == 200 || a.status == 204);
    answer_free(&a);
}

static void assert_shows(struct world *w, const struct kind *k, const char *query, json_t *expected)
{
    json_auto_t *now = inspect(w, k, query);

    assert_within(expected, now, k->path);
    assert_within(now, expected, k->path);
}

static void check_request(struct world *w, const struct kind *k, json_t *request)
{
    json_auto_t *shown = NULL, *with_defaults = NULL;

    (k->collection != NULL ? create : update)(w, k, request);
    shown = inspect(w, k, "");
    assert_within(request, shown, k->path);
    if (k->collection != NULL) {
        discard(w, k);
        create(w, k, shown);
        assert_shows(w, k, "", shown);
    }
    if (k->spec != NULL) { /* networks have no updates */
        with_defaults = inspect(w, k, "?insertDefaults=true");
        update(w, k, shown);
        assert_shows(w, k, "", shown);
        update(w, k, with_defaults);
        assert_shows(w, k, "?insertDefaults=true", with_defaults);
    }
    if (k->collection != NULL)
        discard(w, k);
}

static void check_kind(const struct kind *k)
{
    struct prng random;
    struct world w;

    world_open_member(&w);
    random = prng_fork(&w.prng, "members");
    for (unsigned round = 0; round < ROUNDS; round++) {
        json_auto_t *request = choose(k, &random, round);

        check_request(&w, k, request);
    }
    world_close(&w);
}

TEST(test_a_network_comes_back_as_it_was_sent)
{
    static const char *const parts[] = {
        "{'Driver':'overlay','Scope':'swarm'}",
        "{'Labels':{'a':'b','empty':''}}",
        "{'Options':{'encrypted':'false','com.docker.network.driver.mtu':'1400'}}",
        "{'Internal':true}",
        "{'Attachable':true}",
        "{'EnableIPv4':true,'EnableIPv6':true}",
        "{'IPAM':{'Driver':'default','Options':{'a':'b'}}}",
        "{'IPAM':{'Config':[{'Subnet':'10.0.0.0/16','IPRange':'10.0.5.0/24'}]}}",
        NULL,
    };

    check_kind(&(struct kind){ "/networks", "/networks/a", NULL, "{'Name':'a','Attachable':false}",
                               parts });
}

static const char *const service_parts[] = {
    "{'Labels':{'a':'b'}}",
    CONTAINER("'Labels':{'c':'d'},'Command':['sh'],'Args':['-c','true'],'Env':['A=1','B']"),
    CONTAINER("'Hostname':'{{.Node.Hostname}}','Dir':'/a/','User':'1:2','Groups':['3']"),
    CONTAINER("'TTY':true,'OpenStdin':true,'ReadOnly':true,'Init':false,'Isolation':'default'"),
    CONTAINER("'Privileges':{'NoNewPrivileges':true,'AppArmor':{'Mode':'disabled'}}"),
    CONTAINER("'Mounts':[{'Type':'bind','Source':'/a','Target':'/a/','ReadOnly':true,"
              "'BindOptions':{'Propagation':'rslave','NonRecursive':true}},"
              "{'Type':'volume','Source':'v','Target':'/v','VolumeOptions':{'NoCopy':true,"
              "'Subpath':'s','Labels':{'a':'b'},'DriverConfig':{'Name':'local'}}},"
              "{'Type':'tmpfs','Target':'/t','TmpfsOptions':{'SizeBytes':4096,'Mode':448}}]"),
    CONTAINER("'StopSignal':'SIGINT','StopGracePeriod':0,'OomScoreAdj':-5"),
    CONTAINER("'Healthcheck':{'Test':['CMD','true'],'Interval':1000000000,'Timeout':2000000000,"
              "'Retries':3,'StartPeriod':3000000000,'StartInterval':4000000000}"),
    CONTAINER("'Hosts':['10.0.0.1  a b'],'DNSConfig':{'Nameservers':['10.0.0.2'],'Search':['a'],"
              "'Options':['ndots:2']}"),
    CONTAINER("'Sysctls':{'net.core.somaxconn':'9'},'CapabilityAdd':['CAP_NET_ADMIN'],"
              "'CapabilityDrop':['chown'],'Ulimits':[{'Name':'nofile','Soft':1,'Hard':2}]"),
    TASK("'Resources':{'Limits':{'NanoCPUs':1000000000,'MemoryBytes':8388608,'Pids':9},"
         "'Reservations':{'NanoCPUs':1000000,'MemoryBytes':4194304}}"),
    TASK("'RestartPolicy':{'Condition':'on-failure','Delay':0,'MaxAttempts':0,'Window':5}"),
    TASK("'Placement':{'Constraints':['node.role == manager'],'MaxReplicas':2,"
         "'Preferences':[{'Spread':{'SpreadDescriptor':'node.labels.a'}}],"
         "'Platforms':[{'Architecture':'amd64','OS':'linux'}]}"),
    TASK("'LogDriver':{'Name':'json-file','Options':{'max-size':'10m'}}"),
    TASK("'ForceUpdate':3,'Runtime':'container','Networks':[{'Target':'host'}]"),
    "{'Mode':{'Replicated':{'Replicas':0}}}",
    "{'UpdateConfig':{'Parallelism':0,'Delay':1,'FailureAction':'rollback','Monitor':2,"
    "'MaxFailureRatio':0.25,'Order':'start-first'}}",
    "{'RollbackConfig':{'Parallelism':2,'FailureAction':'continue'}}",
    "{'EndpointSpec':{'Mode':'vip','Ports':[{'Name':'p','Protocol':'udp','TargetPort':1,"
    "'PublishedPort':2,'PublishMode':'host'}]}}",
    NULL,
};

TEST(test_a_service_comes_back_as_it_was_sent)
{
    check_kind(&(struct kind){ "/services", "/services/a", "Spec",
                               "{'Name':'a','TaskTemplate':{'ContainerSpec':{'Image':'web:1'}}}",
                               service_parts });
}

TEST(test_secrets_and_configs_come_back_as_they_were_sent)
{
    static const char *const parts[] = { "{'Labels':{'a':'b'}}", "{'Templating':{'Name':'golang'}}",
                                         NULL };

    check_kind(&(struct kind){ "/secrets", "/secrets/a", "Spec", "{'Name':'a'}", parts });
    check_kind(
        &(struct kind){ "/configs", "/configs/a", "Spec", "{'Name':'a','Data':'a2V5'}", parts });
}

TEST(test_a_node_comes_back_as_it_was_sent)
{
    static const char *const parts[] = { "{'Name':'a'}", "{'Labels':{'a':'b'}}",
                                         "{'Availability':'drain'}", NULL };

    check_kind(&(struct kind){ NULL, "/nodes/self", "Spec", "{'Role':'manager'}", parts });
}

TEST(test_the_spec_of_the_cluster_comes_back_as_it_was_sent)
{
    static const char *const parts[] = {
        "{'Name':'default','Labels':{'a':'b'}}",
        "{'Orchestration':{'TaskHistoryRetentionLimit':0}}",
        "{'Raft':{'SnapshotInterval':100,'KeepOldSnapshots':2,'LogEntriesForSlowFollowers':50}}",
        "{'Raft':{'ElectionTick':10,'HeartbeatTick':1}}",
        "{'Dispatcher':{'HeartbeatPeriod':7000000000}}",
        "{'CAConfig':{'NodeCertExpiry':7200000000000}}",
        "{'TaskDefaults':{'LogDriver':{'Name':'none'}}}",
        "{'EncryptionConfig':{'AutoLockManagers':true}}",
        NULL,
    };

    check_kind(&(struct kind){ NULL, "/swarm", "Spec", "{}", parts });
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_network_comes_back_as_it_was_sent),
        cmocka_unit_test(test_a_service_comes_back_as_it_was_sent),
        cmocka_unit_test(test_secrets_and_configs_come_back_as_they_were_sent),
        cmocka_unit_test(test_a_node_comes_back_as_it_was_sent),
        cmocka_unit_test(test_the_spec_of_the_cluster_comes_back_as_it_was_sent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
