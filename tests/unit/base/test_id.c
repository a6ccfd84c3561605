/* Ids: always 25 base-36 characters; different for every 128-bit number. */
#include "base/id.h"

#include "base/err.h"
#include "base/prng.h"
#include "tests/support/unit.h"

TEST(test_text_is_the_number_in_base_36)
{
    uint8_t random[ID_RANDOM_LEN] = { 0 };
    struct id id;

    id = id_from_random(random);
    assert_string_equal(id.text, "0000000000000000000000000");
    random[15] = 35;
    id = id_from_random(random);
    assert_string_equal(id.text, "000000000000000000000000z");
    random[14] = 1; /* 291 = 8 * 36 + 3 */
    id = id_from_random(random);
    assert_string_equal(id.text, "0000000000000000000000083");
    memset(random, 0xff, sizeof(random)); /* 2^128 - 1 */
    id = id_from_random(random);
    assert_string_equal(id.text, "f5lxx1zz5pnorynqglhzmsp33");
}

TEST(test_random_ids_parse_to_themselves_and_keep_their_order)
{
    struct prng p;

    prng_init(&p, 13);
    for (int i = 0; i < 1000; i++) {
        uint8_t a[ID_RANDOM_LEN], b[ID_RANDOM_LEN];
        struct id ida, idb, parsed;

        prng_bytes(&p, a, sizeof(a));
        prng_bytes(&p, b, sizeof(b));
        ida = id_from_random(a);
        idb = id_from_random(b);
        assert_int_equal(id_parse(id_slice(&ida), &parsed), 0);
        assert_true(id_equal(&ida, &parsed));
        assert_int_equal(id_cmp(&ida, &idb) < 0, memcmp(a, b, sizeof(a)) < 0);
    }
}

TEST(test_anything_else_is_malformed)
{
    static const char *const cases[] = {
        "",
        "f5lxx1zz5pnorynqglhzmsp3",   /* 24 */
        "f5lxx1zz5pnorynqglhzmsp333", /* 26 */
        "F5lxx1zz5pnorynqglhzmsp33",
        "f5lxx1zz5pnorynqglhzmsp3/",
        "f5lxx1zz5pnorynqglhzmsp3\xc3",
    };
    struct id id = { "untouched" };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(id_parse(slice_of_str(cases[i]), &id), ERR_MALFORMED);
    assert_int_equal(id_parse(slice_of("f5lxx1zz5pnorynqglhzmsp3\0", ID_LEN), &id), ERR_MALFORMED);
    assert_string_equal(id.text, "untouched");
}

TEST(test_every_byte_is_judged_in_every_place)
{
    for (size_t at = 0; at < ID_LEN; at++)
        for (unsigned c = 0; c <= UINT8_MAX; c++) {
            uint8_t text[] = "09az09az09az09az09az09az0";
            bool is_digit = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z');
            struct id id;

            text[at] = (uint8_t)c;
            assert_int_equal(id_parse(slice_of(text, ID_LEN), &id), is_digit ? 0 : ERR_MALFORMED);
        }
}

TEST(test_none_is_empty)
{
    struct id none = { 0 };

    assert_true(id_is_none(&none));
    assert_int_equal(id_slice(&none).len, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_text_is_the_number_in_base_36),
        cmocka_unit_test(test_random_ids_parse_to_themselves_and_keep_their_order),
        cmocka_unit_test(test_anything_else_is_malformed),
        cmocka_unit_test(test_every_byte_is_judged_in_every_place),
        cmocka_unit_test(test_none_is_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
