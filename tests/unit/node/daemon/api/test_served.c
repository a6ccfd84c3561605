/* The parameters of the cluster's routes have their effect; what has none is refused or warned of. */
#include <jansson.h>
#include <stdio.h>

#include "tests/unit/node/daemon/api/support_api.h"

#define WEB                                                                                      \
    "{\"Name\":\"web\",\"Labels\":{\"a\":\"b\"},\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":" \
    "\"a\"}}}"
#define DATA "{\"Name\":\"key\",\"Labels\":{\"a\":\"b\"},\"Data\":\"a2V5\"}"

static void post(struct world *w, const char *path, const char *body, int status)
{
    json_decref(ask_json(w, "POST", path, body, status));
}

static size_t count(struct world *w, const char *path, const char *key, const char *value)
{
    json_auto_t *list = NULL;
    char url[256];

    (void)snprintf(url, sizeof(url), "%s?filters={\"%s\":[\"%s\"]}", path, key, value);
    list = ask_json(w, "GET", url, NULL, 200);
    return json_array_size(list);
}

static void assert_has(struct world *w, const char *path, const char *part)
{
    struct answer a = ask(w, "GET", path, NULL);

    if (strstr(a.body, part) == NULL)
        fail_msg("%s lacks %s: %s", path, part, a.body);
    answer_free(&a);
}

TEST(test_filters_select)
{
    static const struct {
        const char *path, *key, *one, *none;
    } rows[] = {
        { "/services", "name", "we", "x" },
        { "/services", "label", "a=b", "a=c" },
        { "/services", "mode", "replicated", "global" },
        { "/secrets", "name", "ke", "x" },
        { "/secrets", "names", "key", "ke" },
        { "/secrets", "label", "a", "b" },
        { "/configs", "name", "ke", "x" },
        { "/configs", "label", "a", "b" },
        { "/nodes", "name", "host1", "x" },
        { "/nodes", "role", "manager", "worker" },
        { "/networks", "name", "back", "x" },
        { "/networks", "label", "a", "b" },
        { "/networks", "driver", "null", "bridge" },
    };
    struct world w;

    world_open_member(&w);
    post(&w, "/services/create", WEB, 201);
    post(&w, "/secrets/create", DATA, 201);
    post(&w, "/configs/create", DATA, 201);
    post(&w, "/networks/create", "{\"Name\":\"back\",\"Labels\":{\"a\":\"b\"}}", 201);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(count(&w, rows[i].path, rows[i].key, rows[i].one), 1);
        assert_int_equal(count(&w, rows[i].path, rows[i].key, rows[i].none), 0);
    }
    post(&w, "/networks/prune?filters={\"label\":[\"b\"]}", NULL, 200);
    assert_int_equal(count(&w, "/networks", "name", "back"), 1);
    post(&w, "/networks/prune?filters={\"label\":[\"a\"]}", NULL, 200);
    assert_int_equal(count(&w, "/networks", "name", "back"), 0);
    assert_refused(&w, "POST", "/secrets/key/update?version=1", DATA, 500, "out of sequence");
    assert_refused(&w, "POST", "/configs/key/update?version=1", DATA, 500, "out of sequence");
    world_close(&w);
}

static const struct service *web(const struct world *w)
{
    return object_service(store_find_name(w->store, OBJECT_SERVICE, "web"));
}

static void update_web(struct world *w, const char *from, const char *login)
{
    char text[512];
    int len = snprintf(text, sizeof(text),
                       "POST /services/web/update?version=%d&registryAuthFrom=%s HTTP/1.0\r\n"
                       "X-Registry-Auth: %s\r\nContent-Type: application/json\r\n"
                       "Content-Length: %zu\r\n\r\n%s",
                       (int)web(w)->version.index, from, login, strlen(WEB), WEB);
    struct answer a = ask_raw(w, text, (size_t)len);

    assert_int_equal(a.status, 200);
    answer_free(&a);
}

TEST(test_an_update_takes_its_login_from_where_it_is_told)
{
    struct world w;

    world_open_member(&w);
    post(&w, "/services/create", WEB, 201);
    update_web(&w, "spec", "eyJ1c2VybmFtZSI6ImEiLCJwYXNzd29yZCI6ImIifQ=="); /* a, b */
    assert_true(web(&w)->spec.image_login.len > 0);
    update_web(&w, "previous-spec", "");
    assert_int_equal(web(&w)->spec.image_login.len, 0);
    update_web(&w, "previous-spec", "");
    update_web(&w, "spec", "");
    assert_true(web(&w)->spec.image_login.len > 0);
    world_close(&w);
}

TEST(test_a_ready_node_is_removed_only_by_force)
{
    struct node n = { .id = id_from_random((const uint8_t[ID_RANDOM_LEN]){ 7 }),
                      .status.state = NODE_READY };
    struct transaction t = { 0 };
    char path[128];
    struct answer a;
    struct world w;

    world_open_member(&w);
    assert_int_equal(transaction_create(&t, OBJECT_NODE, node_object(&n)), 0);
    assert_int_equal(world_apply(&w, &t), 0);
    (void)snprintf(path, sizeof(path), "/nodes/%s?force=0", n.id.text);
    a = ask(&w, "DELETE", path, NULL);
    answer_free(&a);
    assert_non_null(store_node(w.store, &n.id));
    path[strlen(path) - 1] = '1';
    json_decref(ask_json(&w, "DELETE", path, NULL, 200));
    assert_null(store_node(w.store, &n.id));
    world_close(&w);
}

TEST(test_the_unlock_key_is_rotated_on_request)
{
    static const char *const flags[] = { "false", "false", "true" };
    json_auto_t *keys = json_array();
    char path[128];
    struct world w;

    world_open_member(&w);
    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        (void)snprintf(path, sizeof(path), "/swarm/update?version=%d&rotateManagerUnlockKey=%s",
                       (int)store_the_cluster(w.store)->version.index, flags[i]);
        post(&w, path, "{\"EncryptionConfig\":{\"AutoLockManagers\":true}}", 200);
        assert_int_equal(
            json_array_append_new(keys, ask_json(&w, "GET", "/swarm/unlockkey", NULL, 200)), 0);
    }
    assert_true(json_equal(json_array_get(keys, 0), json_array_get(keys, 1)));
    assert_false(json_equal(json_array_get(keys, 1), json_array_get(keys, 2)));
    world_close(&w);
}

TEST(test_info_warns_of_settings_without_effect)
{
    json_t *answer;
    struct world w;

    world_open(&w);
    post(&w, "/swarm/init",
         "{\"Spec\":{\"Raft\":{\"ElectionTick\":10},\"TaskDefaults\":{\"LogDriver\":{\"Name\":"
         "\"none\"}}}}",
         200);
    assert_has(&w, "/info", "WARNING: the Raft settings");
    assert_has(&w, "/info", "WARNING: the default log driver");
    answer = ask_json(&w, "POST", "/secrets/create",
                      "{\"Name\":\"a\",\"Data\":\"a2V5\",\"Driver\":{\"Name\":\"vault\"}}", 201);
    assert_int_equal(json_array_size(json_object_get(answer, "Warnings")), 1);
    json_decref(answer);
    world_close(&w);
}

TEST(test_info_names_the_host_and_its_drivers)
{
    json_auto_t *first = NULL, *second = NULL;
    struct world w;

    world_open(&w);
    first = ask_json(&w, "GET", "/info", NULL, 200);
    second = ask_json(&w, "GET", "/info", NULL, 200);
    assert_int_equal(json_string_length(json_object_get(first, "ID")), ID_LEN);
    assert_true(json_equal(json_object_get(first, "ID"), json_object_get(second, "ID")));
    assert_true(json_is_null(json_object_get(first, "Warnings")));
    assert_has(&w, "/info", "\"bridge\"");
    assert_has(&w, "/info", "\"fluentd\"");
    assert_has(&w, "/version", "\"Experimental\":\"false\"");
    world_close(&w);
}

TEST(test_a_data_path_address_of_zeros_counts_as_none)
{
    struct world w;

    world_open(&w);
    post(&w, "/swarm/init", "{\"DataPathAddr\":\"0.0.0.0:2000\"}", 200);
    assert_false(w.has_data_addr);
    world_close(&w);
}

TEST(test_refusals_about_membership_name_their_cause)
{
    struct world w;

    world_open(&w);
    assert_refused(&w, "POST", "/swarm/join", "{\"RemoteAddrs\":[\"a\"],\"JoinToken\":\"\"}", 400,
                   "join token is necessary");
    w.membership = API_LOCKED;
    assert_refused(&w, "POST", "/swarm/leave", NULL, 503, "encrypted and locked.");
    post(&w, "/swarm/leave?force=1", NULL, 200);
    world_close(&w);
}

#define DATABASE(name, order)                                                                   \
    "{\"Name\":\"" name "\",\"UpdateConfig\":{\"Order\":\"" order "\"},"                        \
    "\"Labels\":{\"com.docker.stack.namespace\":\"shop\"},\"TaskTemplate\":{\"ContainerSpec\":" \
    "{\"Image\":\"a\",\"Mounts\":[{\"Type\":\"volume\",\"Source\":\"rows\",\"Target\":\"/a\"}]}}}"
#define SHOP(order) \
    "{\"Services\":[{\"Name\":\"shop_db\",\"Spec\":" DATABASE("shop_db", order) "}]}"

static bool warns_of_writers(struct world *w, const char *path, const char *body)
{
    struct answer a = ask(w, "POST", path, body);
    bool warns = strstr(a.body, "only writer of volume rows") != NULL;

    if (a.status >= 300)
        fail_msg("%s: %s", path, a.body);
    answer_free(&a);
    return warns;
}

TEST(test_a_new_service_is_told_that_it_will_stop_first)
{
    struct world w;

    world_open_member(&w);
    assert_false(warns_of_writers(&w, "/services/create", DATABASE("db", "stop-first")));
    assert_true(warns_of_writers(&w, "/services/create", DATABASE("other", "start-first")));
    assert_true(warns_of_writers(&w, "/stacks/shop/deploy", SHOP("start-first")));
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_filters_select),
        cmocka_unit_test(test_an_update_takes_its_login_from_where_it_is_told),
        cmocka_unit_test(test_a_ready_node_is_removed_only_by_force),
        cmocka_unit_test(test_the_unlock_key_is_rotated_on_request),
        cmocka_unit_test(test_info_warns_of_settings_without_effect),
        cmocka_unit_test(test_info_names_the_host_and_its_drivers),
        cmocka_unit_test(test_a_data_path_address_of_zeros_counts_as_none),
        cmocka_unit_test(test_refusals_about_membership_name_their_cause),
        cmocka_unit_test(test_a_new_service_is_told_that_it_will_stop_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
