/* Lines of log files. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "runtime/log/logfile.h"
#include "tests/support/unit.h"

TEST(test_log_lines)
{
    struct log_record r;

    assert_int_equal(log_parse(slice_of_str("2026-11-23T01:02:03.5+00:00 stderr P part"), &r), 0);
    assert_int_equal(r.source, STREAM_STDERR);
    assert_true(r.partial);
    assert_int_equal(r.text.len, 4);
    assert_int_equal(r.time % 1000000000, 500000000);
    assert_int_equal(log_parse(slice_of_str("2026-11-23T01:02:03.5+00:00 stdout F "), &r), 0);
    assert_int_equal(r.text.len, 0);
    assert_int_equal(log_parse(slice_of_str("nonsense"), &r), ERR_MALFORMED);
    assert_int_equal(log_parse(slice_of_str("2026-11-23T01:02:03Z stdin F x"), &r), ERR_MALFORMED);
    assert_int_equal(log_parse(slice_of(NULL, 0), &r), ERR_MALFORMED);
}

TEST(test_a_parser_gives_each_line_its_own_time)
{
    static const char *const lines[] = {
        " stdout F no time",
        "2026-11-23T01:02:03.5Z stdout F a",
        "2026-11-23T01:02:03.5Z stderr F the same",
        "2026-11-23T01:02:03.6Z stdout F later",
        "2026-11-23T01:02:63.6Z stdout F no time",
        "2026-11-23T01:02:63.6Z stdout F again none",
        "2026-11-23T01:02:03.6Z stdout F as before",
    };
    struct log_parser parser = { .time_len = 0 };

    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        struct log_record alone = { .time = 0 }, in_turn = { .time = 0 };

        assert_int_equal(log_parse_next(&parser, slice_of_str(lines[i]), &in_turn),
                         log_parse(slice_of_str(lines[i]), &alone));
        assert_int_equal(in_turn.time, alone.time);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_log_lines),
        cmocka_unit_test(test_a_parser_gives_each_line_its_own_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
