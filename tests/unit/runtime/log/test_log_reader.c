/* Where readers begin: they give what a reader of everything would select, and read little more. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/prng.h"
#include "base/time/time_text.h"
#include "runtime/host/tree.h"
#include "runtime/log/log_marks.h"
#include "runtime/log/log_reader.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"

#define LINES_MAX  20000
#define TEXT_LEN   1000
#define RECORD_LEN (TEXT_LEN + 40) /* at most */
#define SECOND     ((wall_ns)NS_PER_S)

static struct path dir;
static wall_ns now, times[LINES_MAX]; /* of each line, whose text is its number */
static size_t line_count;

static int begin(void **state)
{
    (void)state;
    dir = path_of("/tmp/shoal-log-reader.XXXXXX");
    now = 1800000000 * SECOND;
    line_count = 0;
    return mkdtemp(dir.text) == NULL ? -1 : 0;
}

static int end(void **state)
{
    (void)state;
    return tree_remove(dir.text);
}

static bool can_count_and_mark(void)
{
    return access("/proc/self/io", R_OK) == 0 && setxattr(dir.text, "user.test", "", 0, 0) == 0;
}

#define NEED_MARKS()                                                                \
    do {                                                                            \
        if (!can_count_and_mark())                                                  \
            SKIP("the kernel lacks /proc/self/io, or extended attributes in /tmp"); \
    } while (0)

static FILE *open_log(void)
{
    FILE *log = fopen(log_path(dir.text, 0).text, "ae");

    assert_non_null(log);
    return log;
}

static void write_lines(size_t count) /* one each second */
{
    FILE *log = open_log();
    char time[TIME_TEXT_MAX];

    assert_true(line_count + count <= LINES_MAX);
    for (size_t i = 0; i < count; i++, line_count++) {
        times[line_count] = now += SECOND;
        time_format(now, time);
        assert_true(fprintf(log, "%s stdout F %-*zu\n", time, TEXT_LEN, line_count) > 0);
    }
    assert_int_equal(fclose(log), 0);
}

static void mark(void)
{
    log_marks_update(log_path(dir.text, 0).text, LOG_MARK_STEP);
}

static void rotate(void)
{
    log_rotate(&(struct log_rotation){
        .state_dir = dir.text, .run_dir = dir.text, .bytes_max = 1, .count_max = 100 });
    write_lines(0);
}

static uint64_t bytes_read(void) /* by this process; 0: unknown */
{
    FILE *io = fopen("/proc/self/io", "re");
    char line[64] = "rchar: 0";

    if (io != NULL) {
        assert_non_null(fgets(line, sizeof(line), io));
        assert_int_equal(fclose(io), 0);
    }
    return strtoull(line + strlen("rchar:"), NULL, 10);
}

/* Compares with the obvious selection. Returns the bytes that were read. */
static uint64_t check_reading(uint64_t tail, wall_ns since)
{
    const struct logs_options options = { .tail = tail, .since = since };
    size_t next = line_count - (size_t)MIN(tail, line_count);
    uint64_t before = bytes_read();
    static struct log_reader r;
    struct log_record record;

    log_reader_init(&r, dir.text, &options);
    do {
        assert_int_equal(log_reader_fill(&r), 0);
        while (log_reader_next(&r, &record)) {
            if (!log_record_is_wanted(&record, &options))
                continue;
            while (next < line_count && times[next] < since)
                next++;
            assert_int_equal(strtoul((const char *)record.text.ptr, NULL, 10), next++);
        }
    } while (!r.at_end);
    log_reader_deinit(&r);
    for (; next < line_count; next++)
        assert_true(times[next] < since);
    return bytes_read() - before;
}

static uint64_t read_since(size_t lines_back)
{
    return check_reading(LOGS_TAIL_ALL, times[line_count - lines_back]);
}

TEST(test_since_reads_at_most_twice_what_it_selects)
{
    NEED_MARKS();
    while (line_count < LINES_MAX) {
        write_lines(500);
        mark();
    }
    for (size_t back = 1; back < LINES_MAX; back *= 3)
        assert_in_range(read_since(back), 1, 2 * (back * RECORD_LEN + LOG_MARK_STEP));
}

TEST(test_since_and_tail_read_little_of_rotated_files)
{
    NEED_MARKS();
    for (int file = 0; file < 20; file++) {
        write_lines(file % 2 == 0 ? 100 : 1000);
        rotate();
    }
    write_lines(10);
    assert_in_range(read_since(5), 1, 40 * RECORD_LEN);
    assert_in_range(read_since(20), 1, 2 * LOG_MARK_STEP);
    assert_in_range(check_reading(20, 0), 1, 2 * LOG_READER_CHUNK);
}

TEST(test_marking_reads_each_byte_once)
{
    uint64_t before = bytes_read();

    NEED_MARKS();
    for (int round = 0; round < 50; round++) {
        write_lines(100);
        mark();
    }
    assert_in_range(bytes_read() - before, 1, line_count * RECORD_LEN * 11 / 10);
}

TEST(test_readers_miss_nothing_when_the_clock_steps_back)
{
    struct prng prng;

    prng_init(&prng, 1);
    while (line_count < 8000) {
        write_lines((size_t)prng_range(&prng, 1, 300));
        if (prng_chance(&prng, 0.3))
            now += ((wall_ns)prng_below(&prng, 3000) - 2000) * SECOND;
        if (prng_chance(&prng, 0.5))
            mark();
        if (prng_chance(&prng, 0.05))
            rotate();
    }
    for (int i = 0; i < 40; i++)
        (void)check_reading(i % 4 == 0 ? prng_below(&prng, line_count) : LOGS_TAIL_ALL,
                            times[prng_below(&prng, line_count)]);
}

TEST(test_one_early_line_from_the_future_is_found)
{
    write_lines(300);
    now += 100000 * SECOND;
    write_lines(1);
    now -= 100000 * SECOND;
    write_lines(2000);
    mark();
    (void)check_reading(LOGS_TAIL_ALL, times[300]);
}

TEST(test_marks_of_records_that_were_cut_off_do_not_count)
{
    NEED_MARKS();
    write_lines(2000);
    mark();
    assert_int_equal(truncate(log_path(dir.text, 0).text, 0), 0);
    line_count = 0;
    write_lines(3000);
    (void)read_since(3000);
    mark();
    (void)read_since(3000);
    assert_in_range(read_since(1), 1, 2 * LOG_MARK_STEP);
}

static wall_ns write_record(const char *stream, char flag, const char *text)
{
    FILE *log = open_log();
    char time[TIME_TEXT_MAX];

    time_format(now += 1000, time);
    assert_true(fprintf(log, "%s %s %c %s\n", time, stream, flag, text) > 0);
    assert_int_equal(fclose(log), 0);
    return now;
}

static void write_piece(char flag, const char *text)
{
    (void)write_record("stdout", flag, text);
}

static const char *chosen_text(struct logs_options options)
{
    static struct log_reader r;
    static char text[32 * KIB];
    struct log_record record;
    size_t len = 0;

    log_reader_init(&r, dir.text, &options);
    do {
        assert_int_equal(log_reader_fill(&r), 0);
        while (log_reader_next(&r, &record)) {
            if (!log_record_is_wanted(&record, &options))
                continue;
            assert_true(len + record.text.len < sizeof(text));
            memcpy(text + len, record.text.ptr, record.text.len);
            len += record.text.len;
        }
    } while (!r.at_end);
    log_reader_deinit(&r);
    text[len] = '\0';
    return text;
}

static const char *tail_text(uint64_t tail)
{
    return chosen_text((struct logs_options){ .tail = tail });
}

static const char *text_between(uint64_t tail, wall_ns since, wall_ns until)
{
    return chosen_text((struct logs_options){ .tail = tail, .since = since, .until = until });
}

TEST(test_a_tail_counts_lines_and_not_their_pieces)
{
    write_piece('F', "one");
    write_piece('P', "t");
    rotate();
    write_piece('P', "w");
    write_piece('F', "o");
    assert_string_equal(tail_text(0), "");
    assert_string_equal(tail_text(1), "two\n");
    assert_string_equal(tail_text(2), "one\ntwo\n");
    write_piece('P', "op");
    write_piece('P', "en");
    assert_string_equal(tail_text(0), "");
    assert_string_equal(tail_text(1), "open");
    assert_string_equal(tail_text(2), "two\nopen");
}

TEST(test_a_tail_has_the_start_of_a_line_that_the_other_stream_cuts)
{
    wall_ns first = write_record("stdout", 'P', "a");

    write_piece('P', "b");
    (void)write_record("stderr", 'F', "E");
    assert_string_equal(tail_text(0), "");
    write_piece('F', "c");
    write_piece('F', "d");
    assert_string_equal(tail_text(1), "d\n");
    assert_string_equal(tail_text(2), "abc\nd\n");
    assert_string_equal(text_between(2, first, first), "abc\n");
}

TEST(test_the_tail_of_an_endless_line_is_short)
{
    for (int i = 0; i < 3000; i++)
        write_piece('P', "a bar of progress\r");
    assert_in_range(strlen(tail_text(1)), 1, 16 * KIB);
}

TEST(test_a_line_is_chosen_whole_by_the_time_of_its_first_piece)
{
    wall_ns first = write_record("stdout", 'P', "a");
    wall_ns other = write_record("stderr", 'F', "E");
    wall_ns rest = write_record("stdout", 'F', "b");

    write_piece('F', "c");
    assert_string_equal(text_between(LOGS_TAIL_ALL, first, 0), "aE\nb\nc\n");
    assert_string_equal(text_between(LOGS_TAIL_ALL, other, 0), "E\nc\n");
    assert_string_equal(text_between(LOGS_TAIL_ALL, rest, 0), "c\n");
    assert_string_equal(text_between(LOGS_TAIL_ALL, 0, first), "ab\n");
    assert_string_equal(text_between(3, other, 0), "E\nc\n");
    assert_string_equal(text_between(2, rest, 0), "c\n");
    assert_string_equal(text_between(3, 0, first), "ab\n");
}

TEST(test_a_mark_within_a_line_does_not_cut_it)
{
    wall_ns rest;

    NEED_MARKS();
    write_lines(600);
    write_piece('P', "a");
    rest = write_record("stdout", 'F', "b");
    mark();
    write_piece('F', "c");
    assert_string_equal(text_between(LOGS_TAIL_ALL, rest, 0), "c\n");
}

TEST(test_what_continues_a_line_much_later_has_its_own_time)
{
    wall_ns prompt = write_record("stdout", 'P', "$ "), restart = now += SECOND;

    write_piece('P', "next ");
    write_piece('F', "run");
    assert_string_equal(text_between(LOGS_TAIL_ALL, restart, 0), "next run\n");
    assert_string_equal(text_between(LOGS_TAIL_ALL, 0, prompt), "$ ");
}

TEST(test_a_chosen_line_keeps_its_rest_when_the_clock_steps_back)
{
    wall_ns first = write_record("stderr", 'P', "a");

    rotate();
    now -= 10000 * SECOND;
    (void)write_record("stderr", 'F', "b");
    write_lines(600);
    mark();
    assert_string_equal(text_between(LOGS_TAIL_ALL, first, 0), "ab\n");
}

TEST(test_the_last_lines_are_one_line_that_keeps_their_end)
{
    char lines[LOG_LAST_LINES_LEN_MAX + 1];
    FILE *log;

    log_last_lines(dir.text, lines);
    assert_string_equal(lines, "");
    log = open_log();
    for (int i = 1; i <= 4; i++)
        assert_true(fprintf(log, "2026-11-23T01:02:03Z stderr F line\t%d\n", i) > 0);
    assert_int_equal(fflush(log), 0);
    log_last_lines(dir.text, lines);
    assert_string_equal(lines, "line 2 line 3 line 4 ");
    assert_true(fprintf(log, "2026-11-23T01:02:03Z stdout F %0500d\n", 7) > 0);
    assert_int_equal(fclose(log), 0);
    log_last_lines(dir.text, lines);
    assert_int_equal(strspn(lines, "0"), LOG_LAST_LINES_LEN_MAX - 2);
    assert_string_equal(lines + LOG_LAST_LINES_LEN_MAX - 2, "7 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_last_lines_are_one_line_that_keeps_their_end,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_since_reads_at_most_twice_what_it_selects, begin, end),
        cmocka_unit_test_setup_teardown(test_since_and_tail_read_little_of_rotated_files, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_marking_reads_each_byte_once, begin, end),
        cmocka_unit_test_setup_teardown(test_readers_miss_nothing_when_the_clock_steps_back, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_one_early_line_from_the_future_is_found, begin, end),
        cmocka_unit_test_setup_teardown(test_marks_of_records_that_were_cut_off_do_not_count, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_a_tail_counts_lines_and_not_their_pieces, begin, end),
        cmocka_unit_test_setup_teardown(test_the_tail_of_an_endless_line_is_short, begin, end),
        cmocka_unit_test_setup_teardown(
            test_a_tail_has_the_start_of_a_line_that_the_other_stream_cuts, begin, end),
        cmocka_unit_test_setup_teardown(test_a_line_is_chosen_whole_by_the_time_of_its_first_piece,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_a_mark_within_a_line_does_not_cut_it, begin, end),
        cmocka_unit_test_setup_teardown(test_what_continues_a_line_much_later_has_its_own_time,
                                        begin, end),
        cmocka_unit_test_setup_teardown(test_a_chosen_line_keeps_its_rest_when_the_clock_steps_back,
                                        begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
