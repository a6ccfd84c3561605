#include <string.h>

#include "base/outside.h"
#include "tests/support/unit.h"

TEST(test_each_result_has_its_kind)
{
    const struct {
        enum outside_source source;
        int code;
        unsigned retry_after_s;
        enum outside_kind kind;
        bool is_of_content;
    } cases[] = {
        { OUTSIDE_HTTP, 204, 0, OUTSIDE_DONE, false },
        { OUTSIDE_HTTP, 302, 0, OUTSIDE_REFUSED, false },
        { OUTSIDE_HTTP, 400, 0, OUTSIDE_REFUSED, true },
        { OUTSIDE_HTTP, 401, 0, OUTSIDE_REFUSED, false },
        { OUTSIDE_HTTP, 403, 0, OUTSIDE_REFUSED, true },
        { OUTSIDE_HTTP, 403, 60, OUTSIDE_LATER, false },
        { OUTSIDE_HTTP, 404, 0, OUTSIDE_REFUSED, false },
        { OUTSIDE_HTTP, 408, 0, OUTSIDE_LATER, false },
        { OUTSIDE_HTTP, 413, 0, OUTSIDE_REFUSED, true },
        { OUTSIDE_HTTP, 423, 5, OUTSIDE_WORKING, false },
        { OUTSIDE_HTTP, 429, 0, OUTSIDE_LATER, false },
        { OUTSIDE_HTTP, 429, 20, OUTSIDE_LATER, false },
        { OUTSIDE_HTTP, 503, 20, OUTSIDE_LATER, false },
        { OUTSIDE_HTTP, 0, 0, OUTSIDE_LATER, false },
        { OUTSIDE_SMTP, 421, 0, OUTSIDE_LATER, false },
        { OUTSIDE_SMTP, 535, 0, OUTSIDE_REFUSED, false },
        { OUTSIDE_SMTP_DATA, 250, 0, OUTSIDE_DONE, false },
        { OUTSIDE_SMTP_DATA, 451, 0, OUTSIDE_LATER, false },
        { OUTSIDE_SMTP_DATA, 554, 0, OUTSIDE_REFUSED, true },
        { OUTSIDE_PROGRAM, 0, 0, OUTSIDE_DONE, false },
        { OUTSIDE_PROGRAM, 1, 0, OUTSIDE_LATER, false },
        { OUTSIDE_PROGRAM, 75, 0, OUTSIDE_WORKING, false },
        { OUTSIDE_PROGRAM, 127, 0, OUTSIDE_REFUSED, false },
        { OUTSIDE_RESTIC, 1, 0, OUTSIDE_LATER, false },
        { OUTSIDE_RESTIC, 11, 0, OUTSIDE_WORKING, false },
        { OUTSIDE_RESTIC, 12, 0, OUTSIDE_REFUSED, false },
        { OUTSIDE_SILENCE, OUTSIDE_UNREACHED, 0, OUTSIDE_LATER, false },
        { OUTSIDE_SILENCE, OUTSIDE_UNUSABLE, 0, OUTSIDE_REFUSED, false },
        { OUTSIDE_SILENCE, OUTSIDE_UNANSWERED, 0, OUTSIDE_WORKING, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        mono_ns asked = cases[i].retry_after_s * NS_PER_S;
        struct outside_result r = outside_sort(cases[i].source, cases[i].code, asked);

        print_message("  %d of source %d\n", cases[i].code, (int)cases[i].source);
        assert_int_equal(r.kind, cases[i].kind);
        assert_int_equal(r.is_of_content, cases[i].is_of_content);
        assert_int_equal(outside_wait(r, 10 * NS_PER_S), MAX(asked, 10 * NS_PER_S));
    }
    assert_int_equal(outside_sort(OUTSIDE_HTTP, 200, NS_PER_S).wait, 0);
}

TEST(test_retry_after_is_seconds_or_a_date_of_rfc_9110)
{
    const wall_ns now = INT64_C(784111717) * 1000000000; /* 1994-11-06 08:48:37 */
    const struct {
        const char *value;
        mono_ns seconds;
    } cases[] = {
        { " 120\r\n", 120 },
        { "0.4", 1 },
        { "99999999999999999999999", 6 * UINT64_C(3600) },
        { "Sun, 06 Nov 1994 08:49:37 GMT", 60 },
        { "Sunday, 06-Nov-94 08:49:37 GMT", 60 },
        { "Sun Nov  6 08:49:37 1994", 60 },
        { "Sun, 06 Nov 1994 08:47:37 GMT", 0 },
        { "Sun, 06 Nov 1994 24:49:37 GMT", 0 },
        { "Sun, 06 Nov", 0 },
        { "-5", 0 },
        { "", 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].value);
        assert_int_equal(outside_retry_after(slice_of(cases[i].value, strlen(cases[i].value)), now),
                         cases[i].seconds * NS_PER_S);
    }
}

TEST(test_words_are_one_line_of_printable_text)
{
    const char *const cases[][2] = {
        { "\r\n  no such\t key \r\nmore", "no such key" },
        { "\x1b[2Jred\xc2\x9b"
          "0m",
          "[2Jred 0m" },
        { "caf\xc3\xa9 \xff", "caf\xc3\xa9 ?" },
        { "0123456789abcd\xc3\xa9", "0123456789abcd" },
        { " \n", "" },
    };
    char out[16];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(
            outside_words(slice_of(cases[i][0], strlen(cases[i][0])), out, sizeof(out)),
            cases[i][1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_result_has_its_kind),
        cmocka_unit_test(test_retry_after_is_seconds_or_a_date_of_rfc_9110),
        cmocka_unit_test(test_words_are_one_line_of_printable_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
