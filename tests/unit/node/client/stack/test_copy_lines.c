/* What the client prints during its own long copies. */
#include "node/client/stack/plan/copy_lines.h"
#include "tests/support/unit.h"

#define MB UINT64_C(1000000)

TEST(test_only_a_long_copy_has_lines_and_they_are_seconds_apart)
{
    static const struct {
        uint64_t seconds, megabytes;
        const char *line;
    } rows[] = { { 0, 0, "" },
                 { 4, 80, "" },
                 { 6, 120, "copying, 120 of 500 MB, 20.0 MB/s, 19s left" },
                 { 10, 200, "" },
                 { 11, 440, "copying, 440 of 500 MB, 40.0 MB/s, 2s left" },
                 { 16, 440, "copying (440 MB, 16s so far)" },
                 { 30, 600, "copying, 600 MB, 20.0 MB/s" } };
    struct copy_lines c = copy_lines_begin("db", "copying", 500 * MB);

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        c.done = rows[i].megabytes * MB;
        assert_string_equal(copy_lines_take(&c, c.began_at + rows[i].seconds * NS_PER_S).text,
                            rows[i].line);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_long_copy_has_lines_and_they_are_seconds_apart),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
