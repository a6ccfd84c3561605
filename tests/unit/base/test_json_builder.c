/* The JSON builder: members keep their order, and any failure ends in NULL without a leak. */
#include "base/fields/json_builder.h"

#include <stdlib.h>

#include "tests/support/unit.h"

static json_t *build_example(void)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "z", "text");
    json_put_int(&b, "a.b.c", INT64_MAX);
    json_put_bool(&b, "a.d", true);
    json_put_text_or_null(&b, "null", NULL);
    json_put_optional_text(&b, "absent.text", NULL);
    json_put_optional(&b, "absent.value", NULL);
    json_put_optional_text(&b, "empty", "");
    json_put(&b, "list", json_array());
    return json_built(&b);
}

static void assert_example(json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);

    assert_non_null(text);
    assert_string_equal(text,
                        "{\"z\":\"text\",\"a\":{\"b\":{\"c\":9223372036854775807},\"d\":true},"
                        "\"null\":null,\"empty\":\"\",\"list\":[]}");
    free(text);
}

TEST(test_members_keep_their_order)
{
    json_t *json = build_example();

    assert_example(json);
    json_decref(json);
}

TEST(test_a_bad_member_fails_the_object_but_not_the_next)
{
    static const char *const bad[] = { NULL, "\xff" };
    struct json_builder b = { 0 };
    json_t *json;

    for (size_t i = 0; i < 2; i++) {
        json_put_text(&b, "bad", bad[i]);
        json_put_int(&b, "good", 1);
        assert_null(json_built(&b));
    }
    json = json_built(&b);
    assert_true(json_is_object(json));
    assert_int_equal(json_object_size(json), 0);
    json_decref(json);
}

static int until_failure, live;

static void *failing_malloc(size_t size)
{
    if (until_failure-- == 0)
        return NULL;
    live++;
    return malloc(size);
}

static void counting_free(void *ptr)
{
    live -= ptr != NULL;
    free(ptr);
}

TEST(test_each_failed_allocation_gives_null_and_leaks_nothing)
{
    json_t *json = NULL;
    int failures = 0;

    json_set_alloc_funcs(failing_malloc, counting_free);
    for (; json == NULL; failures++) {
        assert_int_equal(live, 0);
        until_failure = failures;
        json = build_example();
    }
    json_set_alloc_funcs(malloc, free);
    assert_true(until_failure >= 0); /* the first success had no failed allocation */
    assert_true(failures > 10);
    assert_example(json);
    json_decref(json);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_members_keep_their_order),
        cmocka_unit_test(test_a_bad_member_fails_the_object_but_not_the_next),
        cmocka_unit_test(test_each_failed_allocation_gives_null_and_leaks_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
