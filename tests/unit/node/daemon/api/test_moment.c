/* The times in "since" and "until". */
#include "node/daemon/api/http/server.h"
#include "tests/support/unit.h"

TEST(test_seconds_are_read_exactly)
{
    static const struct {
        const char *text;
        wall_ns time;
    } cases[] = {
        { "1798316406.219428496", INT64_C(1798316406219428496) },
        { "1798316406.000000001", INT64_C(1798316406000000001) },
        { "1798316406.9999999999999999999999", INT64_C(1798316406999999999) },
        { " +1798316406.2194", INT64_C(1798316406219400000) },
        { "8999999999", INT64_C(8999999999000000000) },
        { "7.", INT64_C(7000000000) },
        { ".5", 500000000 },
        { "1.5e3", INT64_C(1500000000000) },
        { "0x10", INT64_C(16000000000) },
        { "-0", 0 },
        { "-2562047h", INT64_MAX }, /* an age that ends in the far future */
        { "1970-01-01T00:00:01.000000001Z", 1000000001 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        wall_ns time = -1;

        assert_true(moment_parse(cases[i].text, &time));
        assert_int_equal(time, cases[i].time);
    }
}

TEST(test_other_texts_are_refused)
{
    static const char *const texts[] = { "", ".", "-1", "1.2.3", "1.5x", "9000000001", "nan" };
    wall_ns time;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_false(moment_parse(texts[i], &time));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_seconds_are_read_exactly),
        cmocka_unit_test(test_other_texts_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
