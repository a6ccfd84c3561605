/* tests/unit/mirror/points/support_headers.h - Starts an undo log from given headers, for states that only a long history reaches. */
#ifndef TESTS_UNIT_MIRROR_POINTS_SUPPORT_HEADERS_H
#define TESTS_UNIT_MIRROR_POINTS_SUPPORT_HEADERS_H

#include "mirror/points/impl.h"
#include "tests/unit/mirror/points/support_log.h"

#define START      ((mono_ns)time_of(0))
#define RECORD_LEN (POINT_RECORD_HEAD_LEN + SECTOR_LEN)
#define AMPLE      ((struct point_policy){ .keep = FOREVER, .budget = MIB })

static inline uint64_t number_after(const char *word, char sign, uint64_t otherwise)
{
    return has(word, sign) ? strtoull(strchr(word, sign) + 1, NULL, 10) : otherwise;
}

/* A word has a point's minute, and the signs "-", ".", "*", "j" and "r" of live_through(). "#" precedes the file's
 * number, ">" the next file's, and "/" a length, for which the file has no records. With "u" the point is unconfirmed,
 * with "l" it lacks its past, with "?" it is unmeasured, and with "d" redated. */
static inline void write_headers(const char *words)
{
    uint64_t number = 0;

    (void)stop(NULL);
    while (*words != '\0') {
        char *signs;
        const int64_t minute = strtol(words, &signs, 10);
        struct point p = { .since = time_of(minute),
                           .epoch = 1,
                           .len = number_after(signs, '/', POINT_HEADER_LEN),
                           .is_marked = has(signs, '*') || has(signs, 'j') || has(signs, 'r'),
                           .is_confirmed = !has(signs, 'u'),
                           .is_unmeasured = has(signs, '?'),
                           .is_redated = has(signs, 'd'),
                           .lacks_past = has(signs, 'l'),
                           .purpose = has(signs, 'j')   ? POINT_FOR_JOB
                                      : has(signs, 'r') ? POINT_FOR_REWIND
                                                        : POINT_FOR_DEPLOY };

        words = signs + strcspn(signs, " ");
        p.number = number = number_after(signs, '#', number + 1);
        p.next =
            number_after(signs, '>', *words == '\0' ? 0 : number_after(words + 1, '#', number + 1));
        p.until =
            has(signs, '.') ? 0 : time_of((int64_t)number_after(signs, '-', (uint64_t)minute));
        copy.files[number].exists = true;
        assert_int_equal(point_header_write(&config.store, &p), 0);
    }
}

static inline int step_after(int64_t elapsed)
{
    return point_log_step(copy.log, START + (mono_ns)elapsed);
}

/* Opens the log beside another copy, without a policy. Its newest point has the age 0 at START. */
static inline void start_from(const char *words)
{
    write_headers(words);
    config.gap_len = 4;
    reopen(true);
    config.gap_len = 0;
    assert_int_equal(step_after(0), 0);
    copy.blocking_syncs = copy.file_writes = 0;
}

static inline struct point header_of(uint64_t number)
{
    struct point p = { 0 };

    assert_int_equal(point_header_read(&config.store, number, &p), 0);
    return p;
}

static inline struct point_sync begin_sync(void)
{
    struct point_sync which = { 0 };

    assert_true(point_log_next_sync(copy.log, &which));
    return which;
}

static inline void end_sync(struct point_sync which)
{
    assert_int_equal(point_log_synced(copy.log, which, 0), 0);
}

static inline void assert_covers(struct point_sync which, uint64_t first, uint64_t last,
                                 bool with_names)
{
    assert_int_equal(which.first, first);
    assert_int_equal(which.last, last);
    assert_int_equal(which.with_names, with_names);
}

static inline bool asks(void)
{
    struct point_request request;

    return point_fetch_begin(copy.log, &request);
}

/* Begins to fetch a point into file 9. */
static inline void start_fetching(void)
{
    start_from("0 5#10l 6.");
    set_policy(AMPLE);
    assert_true(asks());
}

#endif /* TESTS_UNIT_MIRROR_POINTS_SUPPORT_HEADERS_H */
