/* A daemon that stops at any moment continues a log without a lost or a repeated line. */
#include "base/prng.h"
#include "node/worker/logs/progress.h"
#include "tests/support/unit.h"

#define RECORDS 60
#define SEEDS   300

struct record {
    enum stream_source source;
    wall_ns time;
    size_t len;
    bool partial;
};

/* Each record's text repeats its number, so a line tells which records it has. */
struct daemon {
    struct log_progress progress;
    struct line {
        bool has[RECORDS];
        struct log_offset resume;
    } lines[RECORDS];
    size_t line_count;
};

static void on_line(void *daemon, UNUSED enum stream_source source, UNUSED wall_ns time,
                    struct slice text, struct log_offset resume)
{
    struct daemon *d = daemon;
    struct line *line = &d->lines[d->line_count++];

    line->resume = resume;
    for (size_t i = 0; i < text.len; i++)
        line->has[text.ptr[i]] = true;
}

static void start(struct daemon *d, struct log_offset from)
{
    *d = (struct daemon){ 0 };
    log_progress_init(&d->progress, from, on_line, d);
}

static void read_log(struct daemon *d, const struct record *log, size_t count)
{
    static uint8_t text[LOG_LINE_LEN_MAX];
    const wall_ns since = log_progress_rewind(&d->progress);

    for (size_t i = 0; i < count; i++) {
        memset(text, (int)i, log[i].len);
        if (log[i].time >= since)
            log_progress_add(&d->progress, log[i].source, log[i].time, slice_of(text, log[i].len),
                             log[i].partial);
    }
}

static void make_log(struct prng *random, bool has_two_streams, struct record log[RECORDS])
{
    wall_ns time = 1000;

    for (size_t i = 0; i < RECORDS; i++) {
        time += prng_chance(random, 0.3);
        log[i].source = has_two_streams && prng_chance(random, 0.5) ? STREAM_STDERR : STREAM_STDOUT;
        log[i].time = time;
        log[i].len = prng_chance(random, 0.3) ? LOG_LINE_LEN_MAX / 2 : 1;
        log[i].partial = prng_chance(random, 0.5);
    }
}

/* Sends the first lines, stops the daemon, and returns the offset that it saves. */
static struct log_offset send_and_stop(struct daemon *d, size_t line_count, unsigned sent[RECORDS])
{
    const struct log_offset saved = line_count < d->line_count ? d->lines[line_count].resume
                                                               : log_progress_offset(&d->progress);

    for (size_t i = 0; i < line_count; i++)
        for (size_t j = 0; j < RECORDS; j++)
            sent[j] += d->lines[i].has[j];
    log_progress_deinit(&d->progress);
    return saved;
}

static void stop_at_random(uint64_t seed, bool has_two_streams, bool sends_all,
                           unsigned sent[RECORDS])
{
    struct log_offset saved = { 0 };
    struct record log[RECORDS];
    struct prng random;
    struct daemon d;

    prng_init(&random, seed);
    make_log(&random, has_two_streams, log);
    for (size_t printed = 0; printed < RECORDS; printed += prng_below(&random, 12)) {
        start(&d, saved);
        read_log(&d, log, printed / 2); /* the container restarts, and its log is opened again */
        read_log(&d, log, printed);
        if (sends_all || prng_chance(&random, 0.5))
            log_progress_finish(&d.progress);
        saved = send_and_stop(&d, sends_all ? d.line_count : prng_range(&random, 0, d.line_count),
                              sent);
    }
    start(&d, saved);
    read_log(&d, log, RECORDS);
    log_progress_finish(&d.progress);
    (void)send_and_stop(&d, d.line_count, sent);
}

static void expect_each_record(bool has_two_streams, bool sends_all, unsigned times_max)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        unsigned sent[RECORDS] = { 0 };

        stop_at_random(seed, has_two_streams, sends_all, sent);
        for (size_t i = 0; i < RECORDS; i++)
            if (sent[i] < 1 || sent[i] > times_max)
                fail_msg("seed %d: record %zu was sent %u times", (int)seed, i, sent[i]);
    }
}

TEST(test_one_stream_is_sent_exactly_once)
{
    expect_each_record(false, false, 1);
}

TEST(test_two_streams_are_sent_exactly_once_if_the_queue_is_emptied)
{
    expect_each_record(true, true, 1);
}

TEST(test_two_streams_lose_nothing_if_lines_stay_in_the_queue)
{
    expect_each_record(true, false, UINT32_MAX);
}

TEST(test_the_log_of_an_exited_container_is_not_read_again)
{
    const struct record log[] = { { STREAM_STDOUT, 7, 1, false } };
    struct daemon d;

    start(&d, (struct log_offset){ 0 });
    read_log(&d, log, ARRAY_LEN(log));
    log_progress_pass_exit(&d.progress, 6); /* conmon wrote the last line after the exit */
    assert_int_equal(log_progress_offset(&d.progress).time, 7);
    assert_int_equal(log_progress_offset(&d.progress).count, 1);
    log_progress_pass_exit(&d.progress, 7);
    assert_int_equal(log_progress_offset(&d.progress).time, 8);
    assert_int_equal(log_progress_offset(&d.progress).count, 0);
    assert_int_equal(log_progress_rewind(&d.progress), 8);
    log_progress_deinit(&d.progress);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_stream_is_sent_exactly_once),
        cmocka_unit_test(test_two_streams_are_sent_exactly_once_if_the_queue_is_emptied),
        cmocka_unit_test(test_two_streams_lose_nothing_if_lines_stay_in_the_queue),
        cmocka_unit_test(test_the_log_of_an_exited_container_is_not_read_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
