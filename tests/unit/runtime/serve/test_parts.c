/* Paths, passwords and unfinished pushes of the built-in registry. */
#include <crypt.h>
#include <stdlib.h>

#include "base/err.h"
#include "runtime/host/tree.h"
#include "runtime/serve/htpasswd.h"
#include "runtime/serve/logins.h"
#include "runtime/serve/pushes.h"
#include "runtime/serve/route.h"
#include "tests/support/unit.h"

TEST(test_paths_are_read_from_their_end)
{
    static const char *const wrong[] = { "",
                                         "/v2/manifests/1",
                                         "/v2/A/manifests/1",
                                         "/v2/a/tags/x",
                                         "/v2/a\r\n/blobs/uploads/",
                                         "/v2/a/manifests/1@x" };
    struct resource r;

    assert_true(resource_parse("/v2/a/blobs/uploads/manifests/V1", &r));
    assert_int_equal(r.kind, RESOURCE_MANIFEST);
    assert_string_equal(r.name, "a/blobs/uploads");
    assert_string_equal(r.item, "V1");
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(resource_parse(wrong[i], &r));
}

TEST(test_only_the_users_own_password_is_accepted)
{
    const char *hash = crypt("secret", "$2y$05$abcdefghijklmnopqrstuu");
    char file[512];

    (void)snprintf(file, sizeof(file), "#old:%s\nplain:secret\nempty:\ncut:$6$\nann:%s\r\n", hash,
                   hash);
    assert_true(htpasswd_accepts(file, "ann", "secret"));
    assert_false(htpasswd_accepts(file, "ann", "secre"));
    assert_false(htpasswd_accepts(file, "an", "secret"));
    assert_false(htpasswd_accepts(file, "#old", "secret"));
    assert_false(htpasswd_accepts(file, "plain", "secret"));
    assert_false(htpasswd_accepts(file, "empty", ""));
    assert_false(htpasswd_accepts(file, "cut", ""));
}

static unsigned hash_count;
static char hash_setting[HTPASSWD_HASH_MAX];

/* Takes the place of the library's. */
char *crypt_rn(const char *phrase, const char *setting, UNUSED void *data, UNUSED int size)
{
    hash_count++;
    (void)snprintf(hash_setting, sizeof(hash_setting), "%s", setting);
    return crypt(phrase, setting);
}

TEST(test_an_unknown_user_costs_the_same_hash_as_a_known_one)
{
    static const char *const users[] = { "ann", "nobody" };
    char hash[HTPASSWD_HASH_MAX], file[512];

    (void)snprintf(hash, sizeof(hash), "%s", crypt("secret", "$2y$05$abcdefghijklmnopqrstuu"));
    (void)snprintf(file, sizeof(file), "# form: user:$2y$..\nplain:secret\nann:%s\n", hash);
    for (size_t i = 0; i < ARRAY_LEN(users); i++) {
        hash_count = 0;
        assert_false(htpasswd_accepts(file, users[i], "wrong"));
        assert_int_equal(hash_count, 1);
        assert_string_equal(hash_setting, hash);
    }
    assert_false(htpasswd_accepts(file, "nobody", "secret"));
}

TEST(test_an_address_pauses_after_wrong_passwords)
{
    const struct login_address wrong = { { 1 } }, other = { { 2 } };
    static struct logins l;

    for (int i = 0; i < LOGINS_WRONG_MAX; i++) {
        assert_true(logins_may_try(&l, &wrong, 1));
        logins_fail(&l, &wrong, 1);
    }
    assert_false(logins_may_try(&l, &wrong, LOGINS_WINDOW_NS));
    assert_true(logins_may_try(&l, &other, 1));
    assert_true(logins_may_try(&l, &wrong, 1 + LOGINS_WINDOW_NS));
}

TEST(test_abandoned_pushes_expire)
{
    static struct pushes p;
    char dir[] = "/tmp/shoal-pushes.XXXXXX";
    struct blob_upload *u, *other;
    struct blob_store blobs;
    struct errmsg f;
    struct id id;

    assert_non_null(mkdtemp(dir));
    assert_int_equal(blob_store_init(&blobs, dir, &f), 0);
    pushes_init(&p, &blobs);
    pushes_lease(&p, "app", 0);
    for (size_t i = 0; i < PUSH_UPLOADS_MAX; i++) {
        assert_int_equal(pushes_begin(&p, &u), 0);
        pushes_return(&p, u, 0);
    }
    id = u->id;
    pushes_expire(&p, PUSH_UPLOAD_IDLE_NS - 1);
    assert_int_equal(pushes_begin(&p, &other), ERR_FULL);

    assert_int_equal(pushes_take(&p, id.text, &u), 0);
    pushes_expire(&p, PUSH_UPLOAD_IDLE_NS);
    assert_int_equal(pushes_take(&p, id.text, &other), ERR_IN_USE);
    assert_false(list_is_empty(&blobs.uses));

    pushes_return(&p, u, PUSH_UPLOAD_IDLE_NS);
    pushes_expire(&p, PUSH_LEASE_NS);
    assert_int_equal(pushes_take(&p, id.text, &other), ERR_NOT_FOUND);
    assert_true(list_is_empty(&blobs.uses));
    assert_int_equal(remove(path_of("%s/blobs/tmp", dir).text), 0); /* it is empty */
    pushes_deinit(&p);
    blob_store_deinit(&blobs);
    assert_int_equal(tree_remove(dir), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paths_are_read_from_their_end),
        cmocka_unit_test(test_only_the_users_own_password_is_accepted),
        cmocka_unit_test(test_an_unknown_user_costs_the_same_hash_as_a_known_one),
        cmocka_unit_test(test_an_address_pauses_after_wrong_passwords),
        cmocka_unit_test(test_abandoned_pushes_expire),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
