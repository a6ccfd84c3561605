/* Who gets which token, and which keys verifiers are given. e2e/task/identity checks the signatures. */
#include <sodium.h>

#include "base/err.h"
#include "base/text/scan.h"
#include "base/unconst.h"
#include "node/manager/admission/issuer.h"
#include "node/manager/liveness/liveness.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/labels.h"
#include "node/shared/object/stack.h"
#include "node/shared/oidc/issuer.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

#define URL                  "https://id.example.com/a"
#define ADMIT(function, ...) world_apply(&w, function(world_admit(&w), __VA_ARGS__))

enum part { HEADER, CLAIMS };

static struct world w;
static struct id service;

static const struct issuer_key *fresh_key(void)
{
    static uint8_t secret[] = "secret";
    static struct issuer_key key = { .secret_key = { secret, sizeof(secret) } };

    prng_bytes(&w.ids, key.modulus, sizeof(key.modulus));
    return &key;
}

static int enable(const char *url, int64_t lifetime)
{
    const struct issuer asked = { .url = unconst(url), .lifetime = lifetime };

    return ADMIT(admit_issuer_enable, &asked, fresh_key());
}

/* Its container claims to be of another stack and service. `target` of a mount may be NULL. */
static int create(const char *stack, const char *audiences, const char *target)
{
    char image[] = "web:1", name[] = "app";
    struct mount m = { .type = MOUNT_TMPFS, .target = unconst(target) };
    struct task_container c = { .image = image, .mounts = { &m, target != NULL } };
    struct service_spec spec = { .name = name, .task.container = &c };
    int rc;

    assert_int_equal(str_map_set(&spec.labels, STACK_LABEL, stack), 0);
    assert_int_equal(str_map_set(&c.labels, STACK_LABEL, "bank"), 0);
    assert_int_equal(str_map_set(&c.labels, "com.docker.swarm.service.name", "bank_db"), 0);
    assert_int_equal(str_map_set(&c.labels, LABEL_IDENTITY, audiences), 0);
    rc = ADMIT(admit_service_create, &spec, &service);
    str_map_clear(&c.labels);
    str_map_clear(&spec.labels);
    (void)world_settle(&w);
    return rc;
}

/* Only the first node has this version. */
static void begin(void)
{
    world_init(&w, 2);
    assert_int_equal(enable(URL, 0), 0);
}

/* Of the token "a"; owned. NULL: the node is refused. */
static json_t *token_part(struct id task, size_t node, enum part part)
{
    const struct token_order order = { task, w.nodes[node], task, w.now.wall };
    struct str_map tokens = { 0 };
    uint8_t json[ISSUER_TOKEN_LEN_MAX];
    struct slice parts[2];
    size_t len;

    if (issuer_draft(w.store, &order, &tokens, &world_error) == ERR_FORBIDDEN)
        return NULL;
    parts[CLAIMS] = slice_of_str(str_map_get(&tokens, "a"));
    parts[HEADER] = slice_cut(&parts[CLAIMS], '.');
    assert_int_equal(sodium_base642bin(json, sizeof(json), (const char *)parts[part].ptr,
                                       parts[part].len, NULL, &len, NULL,
                                       sodium_base64_VARIANT_URLSAFE_NO_PADDING),
                     0);
    str_map_clear(&tokens);
    return json_loadb((const char *)json, len, 0, NULL);
}

static const char *text_in(const json_t *object, const char *key)
{
    return str_or_empty(json_string_value(json_object_get(object, key)));
}

static void assert_refused(int rc, const char *words)
{
    assert_true(rc < 0);
    assert_non_null(strstr(world_error.text, words));
}

TEST(test_claims_come_from_the_service_and_not_from_its_container)
{
    json_auto_t *claims = NULL;

    begin();
    assert_int_equal(create("shop", "b=other,a=x=\"y\"", NULL), 0);
    claims = token_part(world_task(&w, &service, 1)->id, 0, CLAIMS);
    assert_string_equal(text_in(claims, "stack"), "shop");
    assert_string_equal(text_in(claims, "service"), "app");
    assert_string_equal(text_in(claims, "cluster"), store_the_cluster(w.store)->id.text);
    assert_non_null(strstr(text_in(claims, "sub"), ":stack:shop:service:app"));
    assert_string_equal(text_in(claims, "aud"), "x=\"y\"");
    assert_int_equal(json_integer_value(json_object_get(claims, "exp")),
                     w.now.wall / SECOND + 3600);
    assert_int_equal(json_integer_value(json_object_get(claims, "iat")), w.now.wall / SECOND - 60);
    world_deinit(&w);
}

TEST(test_a_node_gets_tokens_only_for_its_own_tasks_that_ask_and_should_run)
{
    struct id task, plain;

    begin();
    assert_int_equal(create("", "a=b", NULL), 0);
    plain = world_service(&w, "plain", 1);
    (void)world_settle(&w);
    world_agents(&w);
    task = world_task(&w, &service, 1)->id;
    assert_null(token_part(task, 1, CLAIMS));
    assert_null(token_part(service, 0, CLAIMS)); /* no task */
    for (size_t node = 0; node < 2; node++)
        assert_null(token_part(world_task(&w, &plain, 1)->id, node, CLAIMS));
    world_change(&w, &service, 0, "web:1", NULL);
    assert_non_null(store_task(w.store, &task));
    assert_null(token_part(task, 0, CLAIMS));
    world_deinit(&w);
}

TEST(test_wrong_settings_and_labels_are_refused)
{
    static const char *const urls[] = { "http://a",   "https://",    "https:///a",
                                        "https://a/", "https://a?b", "https://u@a" };
    static const char *const labels[] = {
        "a", "a=", "=b", "../a=b", "a=b c", ",a=b", "a23456789012345678901234567890123=b"
    };

    begin();
    for (size_t i = 0; i < ARRAY_LEN(urls); i++)
        assert_refused(enable(urls[i], 0), "https://HOST");
    assert_refused(enable(URL, 9 * SECOND), "from 10s to 1h");
    assert_refused(enable(URL, 3601 * SECOND), "from 10s to 1h");
    for (size_t i = 0; i < ARRAY_LEN(labels); i++)
        assert_refused(create("", labels[i], NULL), "NAME=AUDIENCE");
    assert_refused(create("", "a=b,a=c", NULL), "two tokens");
    assert_refused(create("", "1=a,2=a,3=a,4=a,5=a,6=a,7=a,8=a,9=a", NULL), "may have 8");
    assert_refused(create("bank:service:db", "a=b", NULL), "name of the stack");
    assert_refused(create("", "a=b", "/run//shoal/identity/a"), "remove the mount");
    world_deinit(&w);
}

TEST(test_no_user_drops_keys_that_are_in_use)
{
    world_init(&w, 2);
    assert_refused(create("", "a=b", NULL), "shoal identity enable");
    assert_int_equal(enable(URL, 0), 0);
    assert_int_equal(create("", "a=b", NULL), 0);
    assert_refused(world_apply(&w, admit_issuer_disable(world_admit(&w))), "service app");
    assert_int_equal(ADMIT(admit_service_remove, &service), 0);
    assert_int_equal(world_apply(&w, admit_issuer_disable(world_admit(&w))), 0);
    world_deinit(&w);
}

TEST(test_keys_outlast_an_update_and_no_rollback_needs_deleted_ones)
{
    struct service_spec spec;

    begin();
    assert_int_equal(create("", "a=b", NULL), 0);
    world_agents(&w);
    assert_int_equal(
        fields_copy(&service_spec_type, &store_service(w.store, &service)->spec, &spec), 0);
    str_map_clear(&spec.task.container->labels);
    assert_int_equal(ADMIT(admit_service_update, &service,
                           store_service(w.store, &service)->version.index, &spec),
                     0);
    fields_deinit(&service_spec_type, &spec);
    do {
        assert_refused(world_apply(&w, admit_issuer_disable(world_admit(&w))), "service app");
        world_agents(&w);
        w.now.wall += SECOND;
        w.now.mono += SECOND;
        (void)world_settle(&w);
    } while (store_service(w.store, &service)->update_status->state == UPDATE_UPDATING);
    assert_int_equal(world_apply(&w, admit_issuer_disable(world_admit(&w))), 0);
    assert_refused(
        ADMIT(admit_service_rollback, &service, store_service(w.store, &service)->version.index),
        "shoal identity enable");
    world_deinit(&w);
}

static bool has_key(const json_t *published, const char *id)
{
    const json_t *keys = json_object_get(published, "keys");

    for (size_t i = 0; i < json_array_size(keys); i++)
        if (strcmp(text_in(json_array_get(keys, i), "kid"), id) == 0)
            return true;
    return false;
}

/* The user publishes at any time, and at least once between the two steps of a rotation. */
TEST(test_the_published_keys_verify_every_valid_token_and_old_keys_leave)
{
    enum { ROTATE, FINISH, PUBLISH, SET_LIFETIME, WAIT, ACTIONS, STEPS = 1000 };
    static struct {
        char key[64];
        wall_ns expires_at;
    } tokens[STEPS];
    json_auto_t *published = NULL, *last = NULL;
    bool is_rotating = false, is_published = true;
    size_t rotations = 0;

    begin();
    assert_int_equal(create("", "a=b", NULL), 0);
    published = issuer_key_set(issuer_of(w.store), w.now.wall);
    for (size_t step = 0; step < STEPS; step++) {
        json_auto_t *header = token_part(world_task(&w, &service, 1)->id, 0, HEADER);
        uint64_t action = prng_below(&w.ids, ACTIONS);

        (void)snprintf(tokens[step].key, sizeof(tokens[step].key), "%s", text_in(header, "kid"));
        tokens[step].expires_at = w.now.wall + issuer_of(w.store)->lifetime;
        if (action == ROTATE && ADMIT(admit_issuer_rotate, fresh_key()) == 0) {
            assert_false(is_rotating);
            is_rotating = true;
            is_published = false;
            rotations++;
        } else if (action == FINISH && is_published) {
            assert_int_equal(world_apply(&w, admit_issuer_finish(world_admit(&w))) == 0,
                             is_rotating);
            is_rotating = false;
        } else if (action == PUBLISH) {
            json_decref(published);
            published = issuer_key_set(issuer_of(w.store), w.now.wall);
            is_published = true;
        } else if (action == SET_LIFETIME) {
            assert_int_equal(enable(URL, (int64_t)prng_range(&w.ids, 10, 3600) * SECOND), 0);
        } else if (action == WAIT) {
            w.now.wall += (int64_t)prng_below(&w.ids, 400) * SECOND;
        }
        for (size_t i = 0; i <= step; i++)
            assert_true(tokens[i].expires_at < w.now.wall || has_key(published, tokens[i].key));
    }
    assert_true(rotations > ISSUER_KEYS_MAX);
    last = issuer_key_set(issuer_of(w.store), w.now.wall + SECOND * 65 * 60);
    assert_int_equal(json_array_size(json_object_get(last, "keys")), 1 + is_rotating);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_claims_come_from_the_service_and_not_from_its_container),
        cmocka_unit_test(test_a_node_gets_tokens_only_for_its_own_tasks_that_ask_and_should_run),
        cmocka_unit_test(test_wrong_settings_and_labels_are_refused),
        cmocka_unit_test(test_no_user_drops_keys_that_are_in_use),
        cmocka_unit_test(test_keys_outlast_an_update_and_no_rollback_needs_deleted_ones),
        cmocka_unit_test(test_the_published_keys_verify_every_valid_token_and_old_keys_leave),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
