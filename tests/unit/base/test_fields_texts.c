/* A text that was decoded, read from JSON, copied or set is a string, never NULL. */
#include "tests/support/unit.h"

#include <jansson.h>

#include "base/fields/fields.h"
#include "tests/support/oom.h"
#include "tests/unit/base/support_fields_random.h"

#define LEAF_FIELDS(X, S)                        \
    X(S, 1, STR, LEN(8), text, "Text", OPTIONAL) \
    X(S, 2, STR, LEN(8), shown, "Shown", ALWAYS) \
    X(S, 3, STR, LEN(8), password, "Password", SECRET(OPTIONAL))
FIELDS_STRUCT(leaf, LEAF_FIELDS);
FIELDS_DEFINE(leaf, LEAF_FIELDS);

#define TWIG_FIELDS(X, S) X(S, 1, STRUCT, leaf, leaf, "Leaf", OPTIONAL)
FIELDS_STRUCT(twig, TWIG_FIELDS);
FIELDS_DEFINE(twig, TWIG_FIELDS);

/* A text in every place where one can be. */
#define BUSH_FIELDS(X, S)                                        \
    X(S, 1, STR, LEN(8), required, "Required", REQUIRED)         \
    X(S, 2, STR, LEN(8), hidden, NULL, OPTIONAL)                 \
    X(S, 3, STRUCT, twig, twig, "Twig", OPTIONAL)                \
    X(S, 4, OPT, twig, perhaps, "Perhaps", OPTIONAL)             \
    X(S, 5, LIST, OF(twig, 4), list, "List", OPTIONAL)           \
    X(S, 6, MAP, OF(twig, 4), map, "Map", OPTIONAL)              \
    X(S, 7, LIST_STR, COUNT_LEN(4, 8), texts, "Texts", OPTIONAL) \
    X(S, 8, MAP_STR, COUNT_LEN(4, 8), labels, "Labels", OPTIONAL)
FIELDS_STRUCT(bush, BUSH_FIELDS);
FIELDS_DEFINE(bush, BUSH_FIELDS);

static void assert_twig_has_strings(const struct twig *t)
{
    assert_non_null(t->leaf.text);
    assert_non_null(t->leaf.shown);
    assert_non_null(t->leaf.password);
}

static void assert_has_strings(const struct bush *b)
{
    assert_non_null(b->required);
    assert_non_null(b->hidden);
    assert_twig_has_strings(&b->twig);
    if (b->perhaps != NULL)
        assert_twig_has_strings(b->perhaps);
    for (size_t i = 0; i < b->list.count; i++)
        assert_twig_has_strings(&b->list.items[i]);
    for (size_t i = 0; i < b->map.count; i++)
        assert_twig_has_strings(&b->map.items[i].value);
    for (size_t i = 0; i < b->texts.count; i++)
        assert_non_null(b->texts.items[i]);
    for (size_t i = 0; i < b->labels.count; i++) {
        assert_non_null(b->labels.items[i].key);
        assert_non_null(b->labels.items[i].value);
    }
}

/* `got` has strings where `from` may have NULL, and nothing can tell them apart. Frees `got`. */
static void assert_same_with_strings(const struct bush *from, struct bush *got)
{
    assert_has_strings(got);
    assert_true(fields_equal(&bush_type, from, got));
    assert_int_equal(fields_hash(&bush_type, from), fields_hash(&bush_type, got));
    assert_int_equal(fields_is_zero(&bush_type, from), fields_is_zero(&bush_type, got));
    fields_deinit(&bush_type, got);
}

static void check_every_way(struct bush *b)
{
    struct bush got;
    struct buf bytes;
    json_t *json;

    assert_int_equal(fields_copy(&bush_type, b, &got), 0);
    assert_same_with_strings(b, &got);

    buf_init(&bytes, 1 << 16);
    assert_int_equal(fields_encode(&bush_type, b, &bytes, NULL), 0);
    assert_int_equal(fields_decode(&bush_type, buf_slice(&bytes), &got, NULL), 0);
    assert_same_with_strings(b, &got);
    buf_deinit(&bytes);

    str_clear(&b->hidden); /* JSON does not have it */
    assert_int_equal(fields_to_json(&bush_type, b, FIELDS_JSON_SECRETS, &json), 0);
    assert_int_equal(fields_from_json(&bush_type, json, 0, &got, NULL), 0);
    assert_same_with_strings(b, &got);
    json_decref(json);
}

TEST(test_no_text_is_null_after_decoding_reading_or_copying)
{
    struct bush b = { 0 };
    struct prng prng;

    check_every_way(&b);
    prng_init(&prng, 1);
    for (int i = 0; i < 500; i++) {
        assert_int_equal(fields_random(&bush_type, &prng, &b), 0);
        check_every_way(&b);
        fields_deinit(&bush_type, &b);
    }
}

TEST(test_null_in_json_is_an_empty_text)
{
    const char *text =
        "{\"Required\": \"\", \"Twig\": null, \"Perhaps\": {\"Leaf\": {\"Text\": null}},"
        " \"List\": [null], \"Map\": {\"\": null}, \"Texts\": [null],"
        " \"Labels\": {\"\": null}}";
    struct bush b;

    assert_int_equal(fields_from_json_text(&bush_type, slice_of_str(text), 0, &b, NULL), 0);
    assert_int_equal(b.list.count + b.map.count + b.texts.count + b.labels.count, 4);
    assert_has_strings(&b);
    str_map_remove(&b.labels, "");
    fields_deinit(&bush_type, &b);
}

TEST(test_an_empty_member_needs_no_memory)
{
    const struct twig zeros = { 0 };
    struct twig copied, decoded;
    char *text = NULL;

    oom_fail_at(1);
    assert_int_equal(fields_copy(&twig_type, &zeros, &copied), 0);
    assert_int_equal(fields_decode(&twig_type, slice_of_str("\x80"), &decoded, NULL), 0);
    assert_int_equal(str_set(&text, ""), 0);
    assert_false(oom_has_failed());
    assert_twig_has_strings(&copied);
    assert_twig_has_strings(&decoded);
    assert_non_null(text);
}

TEST(test_an_emptied_text_is_a_string_that_can_be_set_and_freed)
{
    struct str_list list = { 0 };
    char *text = NULL;

    assert_int_equal(str_set(&text, NULL), 0);
    assert_non_null(text);
    assert_int_equal(str_set(&text, "full"), 0);
    str_clear(&text);
    assert_non_null(text);
    assert_string_equal(text, "");
    str_clear(&text);

    assert_int_equal(str_list_append(&list, "full"), 0);
    assert_int_equal(str_set(&list.items[0], ""), 0);
    assert_string_equal(list.items[0], "");
    str_list_clear(&list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_text_is_null_after_decoding_reading_or_copying),
        cmocka_unit_test(test_null_in_json_is_an_empty_text),
        cmocka_unit_test(test_an_empty_member_needs_no_memory),
        cmocka_unit_test(test_an_emptied_text_is_a_string_that_can_be_set_and_freed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
