/* tests/unit/mirror/points/support_log.h - An undo log whose image and files are memory. */
#ifndef TESTS_UNIT_MIRROR_POINTS_SUPPORT_LOG_H
#define TESTS_UNIT_MIRROR_POINTS_SUPPORT_LOG_H

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "mirror/points/transfer.h"
#include "tests/support/unit.h"

#define SECTOR_LEN ((size_t)64)
#define SECTORS    ((size_t)POINT_RECORD_SECTORS)
#define POINTS_MAX 32
#define FILES_MAX  48
#define MINUTE     ((int64_t)600)
#define FOREVER    (100000 * MINUTE)
#define POINT_LEN  (POINT_HEADER_LEN + POINT_RECORD_HEAD_LEN + SECTOR_LEN) /* with one sector */

static struct copy {
    struct point_log *log;
    uint8_t image[SECTORS * SECTOR_LEN];
    struct file {
        bool exists;
        size_t len;
        uint8_t bytes[8192];
        uint8_t image[SECTORS * SECTOR_LEN]; /* as the point must read back */
    } files[FILES_MAX];
    size_t disk_len;   /* 0: the disk is never full */
    int write_error;   /* of the points' files */
    uint64_t bad_file; /* cannot be written; 0: none */
    int list_error, resize_error, remove_error, sync_error;
    int record_error;    /* when anything but a header is read */
    unsigned torn_reads; /* so many of the next reads get a wrong first byte */
    /* After `good_reads` reads, the next `bad_reads` return `read_error`. */
    unsigned good_reads, bad_reads;
    int read_error;
    size_t read_len, file_writes, blocking_syncs;
    struct point_sync last_blocking_sync;
    bool lists_backwards;
    uint8_t writes;
    int64_t clock_ahead; /* minutes */
} copy;

static inline size_t used(void)
{
    size_t len = 0;

    for (size_t i = 0; i < FILES_MAX; i++)
        len += copy.files[i].exists ? copy.files[i].len : 0;
    return len;
}

static inline int list_files(UNUSED void *ctx, int (*each)(void *arg, uint64_t number), void *arg)
{
    int rc = 0;

    for (size_t i = 0; i < FILES_MAX && rc == 0; i++) {
        const size_t number = copy.lists_backwards ? FILES_MAX - 1 - i : i;

        rc = copy.files[number].exists ? each(arg, number) : 0;
    }
    return rc < 0 ? rc : copy.list_error;
}

static inline int read_file(UNUSED void *ctx, uint64_t number, uint64_t offset, uint8_t *out,
                            size_t len)
{
    const struct file *f = &copy.files[number];

    if (!f->exists)
        return -ENOENT;
    if (copy.good_reads > 0) {
        copy.good_reads--;
    } else if (copy.bad_reads > 0) {
        copy.bad_reads--;
        return copy.read_error;
    }
    if (offset > 0 && copy.record_error != 0)
        return copy.record_error;
    len = offset >= f->len ? 0 : MIN(len, f->len - offset);
    memcpy(out, f->bytes + offset, len);
    if (len > 0 && copy.torn_reads > 0) {
        copy.torn_reads--;
        out[0] ^= 1;
    }
    copy.read_len += len;
    return (int)len;
}

static inline int write_file(UNUSED void *ctx, uint64_t number, uint64_t offset, struct slice bytes)
{
    struct file *f = &copy.files[number];
    const size_t len = MAX(f->len, offset + bytes.len);

    assert_true(f->exists && len <= sizeof(f->bytes));
    if (copy.write_error != 0)
        return copy.write_error;
    if (number == copy.bad_file)
        return -EIO;
    if (copy.disk_len != 0 && used() + len - f->len > copy.disk_len)
        return -ENOSPC;
    memcpy(f->bytes + offset, bytes.ptr, bytes.len);
    f->len = len;
    copy.file_writes++;
    return 0;
}

static inline int resize_file(UNUSED void *ctx, uint64_t number, uint64_t len)
{
    assert_true(number < FILES_MAX);
    if (copy.resize_error != 0)
        return copy.resize_error;
    copy.files[number].exists = true;
    copy.files[number].len = len;
    return 0;
}

static inline int remove_file(UNUSED void *ctx, uint64_t number)
{
    copy.files[number].exists = false;
    return copy.remove_error;
}

static inline int sync_files(UNUSED void *ctx, struct point_sync which)
{
    copy.blocking_syncs++;
    copy.last_blocking_sync = which;
    return copy.sync_error;
}

static const struct point_io files_io = { list_files,  read_file,   write_file,
                                          resize_file, remove_file, sync_files };
static struct point_log_config config = { .store = { &files_io, NULL, SECTOR_LEN },
                                          .interval = MINUTE,
                                          .points_max = POINTS_MAX,
                                          .step_len = 4 * SECTOR_LEN,
                                          .draft_sync_len = 4 * SECTOR_LEN,
                                          .cache_len = 4 };

static inline int stop(UNUSED void **state)
{
    point_log_free(copy.log);
    memset(&copy, 0, sizeof(copy));
    return 0;
}

static inline void reopen(bool is_trusted)
{
    point_log_free(copy.log);
    copy.log = NULL;
    assert_int_equal(point_log_open(&config, is_trusted, &copy.log), 0);
}

static inline wall_ns time_of(int64_t minute)
{
    return (6000 + minute) * MINUTE; /* minute 0 is a full hour */
}

static inline void set_policy(struct point_policy policy)
{
    policy.volume_size = sizeof(copy.image);
    point_log_set_policy(copy.log, &policy);
}

static inline bool take_at(int64_t minute)
{
    return point_log_take(copy.log, time_of(minute), 1,
                          (mono_ns)time_of(minute - copy.clock_ahead));
}

/* Carries out the syncs that the log wants now, and returns whether there were any. */
static inline bool run_syncs(void)
{
    const bool syncs_image = point_log_wants_image_sync(copy.log);
    struct point_sync which;
    bool syncs_files;

    if (syncs_image) {
        point_log_image_sync_begins(copy.log);
        assert_int_equal(point_log_image_synced(copy.log), 0);
    }
    syncs_files = point_log_next_sync(copy.log, &which);
    if (syncs_files)
        assert_int_equal(point_log_synced(copy.log, which, 0), 0);
    return syncs_image || syncs_files;
}

static inline void settle(int64_t minute)
{
    for (int steps = 0; steps < 1000; steps++) {
        const int rc = point_log_step(copy.log, (mono_ns)time_of(minute - copy.clock_ahead));

        assert_true(rc >= 0);
        if (!run_syncs() && rc == 0)
            return;
    }
    fail_msg("the log does not come to rest");
}

static inline void take(int64_t minute)
{
    assert_true(take_at(minute));
    settle(minute);
    memcpy(copy.files[point_log_current(copy.log)->number].image, copy.image, sizeof(copy.image));
}

/* Ends the current point, and gives `count` sectors a new content. */
static inline int overwrite(int64_t minute, size_t sector, size_t count)
{
    int rc = point_log_end_current(copy.log, time_of(minute));

    if (rc == 0)
        rc = point_log_save(copy.log, sector, point_log_unsaved(copy.log, sector, count),
                            copy.image + sector * SECTOR_LEN);
    if (rc == 0)
        memset(copy.image + sector * SECTOR_LEN, ++copy.writes, count * SECTOR_LEN);
    return rc;
}

static inline bool has(const char *word, char sign)
{
    return memchr(word, sign, strcspn(word, " ")) != NULL;
}

/* Starts a log without a policy. `history` has the minute of each point, and then signs. "8-12" lasts until minute 12, and
 * "8." stays current. The point is marked for a deploy by "*", for a job by "j", and for a rewind by "r". It is followed by a
 * write to one of three sectors; with "+" to all, and with "n" to eight that are new. With "!" the clock was set to its
 * minute, one minute after the previous point. */
static inline void live_through(const char *history)
{
    int64_t previous = 0;
    size_t new_sector = 0;
    char *end;

    (void)stop(NULL);
    memset(copy.image, 0xff, sizeof(copy.image));
    reopen(true);
    for (; *history != '\0'; history = end + strcspn(end, " ")) {
        const int64_t since = strtol(history, &end, 10);
        const int64_t until = *end == '-' ? strtol(end + 1, &end, 10) : since;

        if (has(end, '!'))
            copy.clock_ahead += since - previous - 1;
        previous = since;
        take(since);
        if (has(end, '*') || has(end, 'j') || has(end, 'r'))
            assert_int_equal(point_log_mark(copy.log, has(end, '*')   ? POINT_FOR_DEPLOY
                                                      : has(end, 'j') ? POINT_FOR_JOB
                                                                      : POINT_FOR_REWIND),
                             0);
        if (has(end, '+'))
            assert_int_equal(overwrite(until, 0, SECTORS), 0);
        else if (has(end, 'n'))
            assert_int_equal(overwrite(until, 8 * new_sector++, 8), 0);
        else if (!has(end, '.'))
            assert_int_equal(overwrite(until, copy.writes % 3, 1), 0);
        while (run_syncs())
            continue;
    }
}

static inline void assert_reads_back(const struct point *p)
{
    uint8_t buffer[POINT_RECORD_HEAD_LEN + sizeof(copy.image)], image[sizeof(copy.image)];
    struct point_reader reader = { .store = config.store, .buffer = buffer };
    bool has_record[SECTORS] = { false };
    struct point_record r;
    int rc = point_reader_start(&reader, p->number);

    memcpy(image, copy.image, sizeof(image));
    while (rc >= 0 && (rc = point_reader_next(&reader, &r)) > 0) {
        for (size_t i = 0; i < r.count; i++) {
            if (!has_record[r.sector + i])
                memcpy(image + (r.sector + i) * SECTOR_LEN, r.data + i * SECTOR_LEN, SECTOR_LEN);
            has_record[r.sector + i] = true;
        }
    }
    assert_int_equal(rc, 0);
    assert_memory_equal(image, copy.files[p->number].image, sizeof(image));
}

/* The files offer the points of these minutes, each reads back, and no other file takes space. */
static inline void assert_offers(const char *rule, const char *minutes)
{
    struct point items[POINTS_MAX];
    struct point_list all = { .items = items, .cap = POINTS_MAX };
    char text[512] = "";
    size_t len = 0, files = 0;

    assert_int_equal(points_list(&config.store, &all), 0);
    for (size_t i = 0; i < all.count; i++) {
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s%d%s", i == 0 ? "" : " ",
                                (int)((items[i].since - time_of(0)) / MINUTE),
                                items[i].is_marked ? "*" : "");
        assert_reads_back(&items[i]);
    }
    if (strcmp(text, minutes) != 0)
        fail_msg("%s: the points are \"%s\", not \"%s\"", rule, text, minutes);
    for (size_t i = 0; i < FILES_MAX; i++)
        files += copy.files[i].exists;
    assert_int_equal(files, all.count);
    assert_int_equal(point_log_points(copy.log)->count, all.count);
    for (size_t i = 0; i + 1 < all.count; i++) {
        assert_int_equal(point_log_points(copy.log)->items[i].next, items[i].next);
        assert_int_equal(point_log_points(copy.log)->items[i].len, copy.files[items[i].number].len);
    }
}

#endif /* TESTS_UNIT_MIRROR_POINTS_SUPPORT_LOG_H */
