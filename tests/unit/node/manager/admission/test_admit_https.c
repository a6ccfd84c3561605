/* Host names are checked when they are asked for, and the proxy follows them. */
#include <openssl/pem.h>
#include <stdio.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/admission/https.h"
#include "node/manager/explain/explain.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"

static struct id enable(struct world *w)
{
    const struct network_spec network = { .name = (char[]){ HTTPS_PROXY },
                                          .driver = (char[]){ "overlay" } };
    json_t *json = https_proxy_spec();
    struct service_spec spec;
    struct id id;

    world_init(w, 1);
    assert_int_equal(world_apply(w, admit_network_create(world_admit(w), &network, &id)), 0);
    assert_int_equal(
        fields_from_json(&service_spec_type, json, FIELDS_JSON_STRICT, &spec, &world_error), 0);
    assert_int_equal(world_apply(w, admit_service_create(world_admit(w), &spec, &id)), 0);
    fields_deinit(&service_spec_type, &spec);
    json_decref(json);
    return id;
}

static int publish(struct world *w, const char *name, const char *hosts)
{
    struct str_map_item label = { .key = (char[]){ LABEL_HTTPS_HOSTS }, .value = unconst(hosts) };
    struct task_container container = { .image = (char[]){ "web:1" } };
    const struct service_spec spec = { .name = unconst(name),
                                       .labels = { &label, 1 },
                                       .task.container = &container };
    struct id id;

    return world_apply(w, admit_service_create(world_admit(w), &spec, &id));
}

static size_t refresh(struct world *w)
{
    struct admit *a = world_admit(w);
    int rc = admit_https_refresh(a);
    size_t changes = a->out->changes.count;

    assert_int_equal(world_apply(w, rc), 0);
    return changes;
}

TEST(test_only_free_and_plain_host_names_are_accepted)
{
    static const char *const refused[] = {
        "A.test",  "b.test,b.test", "*.test",  "{env.X}",  "https://b.test", "b.test/x", "b..test",
        "-b.test", "10.1.2.3",      "b.test:", "b.test:0", "b.test:65536",   ":80"
    };
    struct world w;

    (void)enable(&w);
    assert_int_equal(publish(&w, "a", "a.test"), 0);
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        if (publish(&w, "b", refused[i]) != ERR_INVALID)
            fail_msg("%s was accepted", refused[i]);
    world_deinit(&w);
}

TEST(test_the_most_and_longest_names_cost_one_update_of_the_proxy)
{
    char name[64], host[300];
    struct world w;
    struct id proxy = enable(&w);

    assert_int_equal(refresh(&w), 0);
    for (int i = 0; i < HTTPS_HOSTS_MAX; i++) {
        (void)snprintf(name, sizeof(name), "%063d", i);
        (void)snprintf(host, sizeof(host), "%s.%s.%s.x%.60s:65535", name, name, name, name);
        assert_int_equal(publish(&w, name, host), 0);
    }
    assert_int_equal(publish(&w, "more", "more.test"), ERR_INVALID);
    assert_int_equal(refresh(&w), 1);
    assert_non_null(
        strstr(store_service(w.store, &proxy)->spec.task.container->env.items[1], name));
    assert_int_equal(refresh(&w), 0);
    world_deinit(&w);
}

static bool waits_for_routes(const struct world *w, const struct id *proxy)
{
    struct service_why why;
    bool waits = false;

    assert_int_equal(explain_service(w->store, 0, proxy, &why), 0);
    for (size_t i = 0; i < why.reasons.count; i++)
        waits |= why.reasons.items[i].code == WHY_WAITS_FOR_MANAGERS &&
                 strstr(why.reasons.items[i].message, "host name") != NULL;
    fields_deinit(&service_why_type, &why);
    return waits;
}

TEST(test_the_proxy_has_not_converged_while_it_lacks_a_name)
{
    struct world w;
    const struct id proxy = enable(&w);

    assert_false(waits_for_routes(&w, &proxy));
    assert_int_equal(publish(&w, "a", "a.test"), 0);
    assert_true(waits_for_routes(&w, &proxy));
    assert_int_equal(refresh(&w), 1);
    assert_false(waits_for_routes(&w, &proxy));
    world_deinit(&w);
}

#define PEM_LEN_MAX 2048

static EVP_PKEY *key_of(uint8_t seed)
{
    const uint8_t bytes[32] = { seed };

    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, bytes, sizeof(bytes));
}

/* A certificate for one key, and a key. `host` and `password` may be NULL. */
static char *make_pem(uint8_t certified, uint8_t given, const char *host, const char *password,
                      char out[PEM_LEN_MAX])
{
    EVP_PKEY *subject = key_of(certified), *key = key_of(given);
    BIO *text = BIO_new(BIO_s_mem());
    X509 *c = X509_new();

    assert_true(host == NULL ||
                X509_NAME_add_entry_by_txt(X509_get_subject_name(c), "CN", MBSTRING_ASC,
                                           (const uint8_t *)host, -1, -1, 0));
    assert_true(X509_gmtime_adj(X509_getm_notBefore(c), 0) &&
                X509_gmtime_adj(X509_getm_notAfter(c), 60));
    assert_true(X509_set_pubkey(c, subject) && X509_sign(c, subject, NULL) &&
                PEM_write_bio_X509(text, c));
    assert_true(PEM_write_bio_PrivateKey(text, key, password == NULL ? NULL : EVP_aes_128_cbc(),
                                         NULL, 0, NULL, unconst(password)));
    memset(out, 0, PEM_LEN_MAX);
    assert_in_range(BIO_read(text, out, PEM_LEN_MAX), 1, PEM_LEN_MAX - 1);
    BIO_free(text);
    X509_free(c);
    EVP_PKEY_free(subject);
    EVP_PKEY_free(key);
    return out;
}

TEST(test_a_renewed_certificate_needs_its_key)
{
    char pem[PEM_LEN_MAX], json[200];
    size_t len = strlen(make_pem(1, 1, "a.test", NULL, pem));
    const struct secret_spec spec = { .name = (char[]){ "site" }, .data = { (uint8_t *)pem, len } };
    struct world w;
    struct id proxy = enable(&w), id;

    assert_int_equal(world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &spec, &id)),
                     0);
    (void)snprintf(
        json, sizeof(json),
        "'TaskTemplate':{'ContainerSpec':{'Secrets':[{'SecretID':'%s','File':{'Name':'a'}}]}}",
        id.text);
    assert_int_equal(update_from(&w, &proxy, json), 0);
    assert_int_equal(rotate_secret(&w, &id, "-BEGIN CERTIFICATE-"), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "secret site must contain"));
    assert_int_equal(rotate_secret(&w, &id, make_pem(2, 1, "a.test", NULL, pem)), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "does not belong"));
    assert_int_equal(rotate_secret(&w, &id, make_pem(2, 2, "a.test", "word", pem)), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "no readable key"));
    assert_int_equal(rotate_secret(&w, &id, make_pem(2, 2, NULL, NULL, pem)), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "without a host name"));
    assert_int_equal(rotate_secret(&w, &id, make_pem(2, 2, "a.test", NULL, pem)), 0);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_free_and_plain_host_names_are_accepted),
        cmocka_unit_test(test_the_most_and_longest_names_cost_one_update_of_the_proxy),
        cmocka_unit_test(test_the_proxy_has_not_converged_while_it_lacks_a_name),
        cmocka_unit_test(test_a_renewed_certificate_needs_its_key),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
