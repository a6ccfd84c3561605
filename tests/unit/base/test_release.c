/* Releases are numbered by the first two numbers of their versions. */
#include "base/release.h"
#include "base/version.h"
#include "tests/support/unit.h"

TEST(test_a_version_belongs_to_the_release_of_its_first_two_numbers)
{
    assert_int_equal(release_of("0.17.3"), RELEASE(0, 17));
    assert_int_equal(release_of("0.17"), RELEASE(0, 17));
    assert_int_equal(release_of("2.1.0~rc1"), RELEASE(2, 1));
    assert_true(release_of("0.9.9") < release_of("0.10.0"));
    assert_true(release_of("0.65535") < release_of("1.0"));
    assert_int_equal(release_current(), release_of(shoal_version));
    assert_int_not_equal(release_current(), 0);
}

TEST(test_any_other_text_is_no_release)
{
    static const char *const texts[] = { NULL,   "",      "17",      "1.",      ".17",
                                         "1-17", "v0.17", "0.65537", "65536.1", "-1.2" };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_int_equal(release_of(texts[i]), 0);
}

TEST(test_the_name_of_a_release_has_both_numbers)
{
    assert_string_equal(release_name(RELEASE(0, 17)).text, "0.17");
    assert_string_equal(release_name(RELEASE(65535, 65535)).text, "65535.65535");
}

TEST(test_a_skip_is_certain_only_within_one_first_number)
{
    assert_true(release_skips(RELEASE(0, 15), RELEASE(0, 17)));
    assert_false(release_skips(0, RELEASE(0, 17))); /* an unknown release */
    assert_false(release_skips(RELEASE(0, 16), RELEASE(0, 17)));
    assert_false(release_skips(RELEASE(0, 17), RELEASE(0, 17)));
    assert_false(release_skips(RELEASE(0, 17), RELEASE(0, 15)));
    assert_false(release_skips(RELEASE(0, 17), RELEASE(1, 0)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_version_belongs_to_the_release_of_its_first_two_numbers),
        cmocka_unit_test(test_any_other_text_is_no_release),
        cmocka_unit_test(test_the_name_of_a_release_has_both_numbers),
        cmocka_unit_test(test_a_skip_is_certain_only_within_one_first_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
