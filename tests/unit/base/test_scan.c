/* Comparing and cutting texts that have no NUL. */
#include "base/text/scan.h"

#include "tests/support/unit.h"

TEST(test_only_the_case_of_letters_is_ignored)
{
    assert_true(slice_is(slice_of("from x", 4), "from"));
    assert_false(slice_is(slice_of_str("From"), "from"));
    assert_true(slice_is_any_case(slice_of("From x", 4), "fROM"));
    assert_true(slice_is_any_case(slice_of(NULL, 0), ""));
    assert_false(slice_is_any_case(slice_of_str("fro"), "from"));
    assert_false(slice_is_any_case(slice_of("from\0", 5), "from"));
    assert_false(slice_is_any_case(slice_of_str("["), "{"));
}

TEST(test_a_prefix_is_stripped_whole_or_not_at_all)
{
    struct slice s = slice_of("--from=x", 6);

    assert_false(slice_strip(&s, "--from="));
    assert_false(slice_strip(&s, "--to"));
    assert_true(slice_strip(&s, "--"));
    assert_true(slice_is(s, "from"));
}

TEST(test_cutting_gives_each_part_and_then_empty_ones)
{
    struct slice s = slice_of_str("a,,bc"), none = slice_of(NULL, 0);

    assert_true(slice_is(slice_cut(&s, ','), "a"));
    assert_true(slice_is(slice_cut(&s, ','), ""));
    assert_true(slice_is(slice_cut(&s, ','), "bc"));
    assert_int_equal(s.len, 0);
    assert_int_equal(slice_cut(&none, ',').len, 0);
}

TEST(test_only_hexadecimal_digits_have_a_value)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";

    for (int c = 0; c <= UINT8_MAX; c++) {
        const char *at = memchr(digits, c, strlen(digits));

        assert_int_equal(hex_value((uint8_t)c), at == NULL ? -1 : (at - digits) % 16);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_case_of_letters_is_ignored),
        cmocka_unit_test(test_a_prefix_is_stripped_whole_or_not_at_all),
        cmocka_unit_test(test_cutting_gives_each_part_and_then_empty_ones),
        cmocka_unit_test(test_only_hexadecimal_digits_have_a_value),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
