/* Which lines of a log that is read again are new. */
#include "node/shared/remote/log_position.h"
#include "tests/support/unit.h"

/* Each digit is the time of a line. Returns those that are new. */
static const char *pass(struct log_position *p, const char *lines)
{
    static char passed[16];
    size_t len = 0;

    for (; *lines != '\0'; lines++)
        if (log_position_advance(p, *lines - '0'))
            passed[len++] = *lines;
    passed[len] = '\0';
    return passed;
}

TEST(test_each_line_is_passed_once)
{
    static const struct {
        wall_ns floor;
        const char *first, *again, *expected;
    } rows[] = {
        { 0, "123", "12345", "45" },
        { 0, "122", "122223", "223" }, /* cut among lines of one time */
        { 0, "", "112", "112" },
        { 0, "12", "12313", "313" }, /* the clock steps back later */
        { 0, "123", "345", "45" },   /* older lines were rotated away */
        { 5, "3", "333567", "567" }, /* a tail that began among lines of one time */
        { 5, "356", "35677", "77" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct log_position p = log_position_at(rows[i].floor);

        assert_string_equal(pass(&p, rows[i].first), rows[i].first);
        log_position_rewind(&p);
        assert_string_equal(pass(&p, rows[i].again), rows[i].expected);
    }
}

TEST(test_a_second_loss_while_lines_are_repeated_loses_nothing)
{
    struct log_position p = log_position_at(0);

    (void)pass(&p, "1222");
    log_position_rewind(&p);
    assert_string_equal(pass(&p, "12"), "");
    log_position_rewind(&p);
    assert_string_equal(pass(&p, "122223"), "23");
}

TEST(test_a_mark_has_a_time_and_may_have_a_container)
{
    static const char *const good[] = { "0 ", "1700000000000000001 0123456789abcdefghijklmno" };
    static const char *const bad[] = { "", "1", " ", "x 0123456789abcdefghijklmno", "1 short" };
    char text[LOG_MARK_LEN_MAX];
    struct log_mark m;

    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        assert_true(log_mark_parse(slice_of_str(good[i]), &m));
        assert_int_equal(log_mark_format(&m, text), strlen(good[i]));
        assert_string_equal(text, good[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(log_mark_parse(slice_of_str(bad[i]), &m));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_line_is_passed_once),
        cmocka_unit_test(test_a_second_loss_while_lines_are_repeated_loses_nothing),
        cmocka_unit_test(test_a_mark_has_a_time_and_may_have_a_container),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
