/* Steady loads go back a whole day, and their last hour by the minute. The log runs for three days of simulated time, at the
 * rates of docs/benchmarks/volumes.md. All sizes are a 1024th: a volume of 2 GiB has 4096 sectors of 512 bytes. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "mirror/points/log.h"
#include "tests/support/unit.h"

#define SECTOR_LEN ((size_t)512)
#define SECTORS    4096
#define MINUTE     ((int64_t)600)
#define DAY        1440 /* minutes */
#define MINUTES    (3 * DAY)
#define GB         (UINT64_C(1000000000) / 1024)

static struct file {
    uint8_t *bytes;
    size_t len;
} files[MINUTES + 1];

static int list_files(UNUSED void *ctx, UNUSED int (*each)(void *arg, uint64_t number),
                      UNUSED void *arg)
{
    return 0;
}

static int read_file(UNUSED void *ctx, uint64_t number, uint64_t offset, uint8_t *out, size_t len)
{
    const struct file *f = &files[number];

    if (f->bytes == NULL)
        return -ENOENT;
    len = offset >= f->len ? 0 : MIN(len, f->len - offset);
    memcpy(out, f->bytes + offset, len);
    return (int)len;
}

static size_t room_for(size_t len)
{
    return (size_t)1 << (64 - __builtin_clzll(len | 1));
}

static int resize_file(UNUSED void *ctx, uint64_t number, uint64_t len)
{
    struct file *f = &files[number];
    uint8_t *bytes = f->bytes;

    if (bytes == NULL || room_for(len) > room_for(f->len))
        bytes = realloc(f->bytes, room_for(len));
    assert_non_null(bytes);
    *f = (struct file){ bytes, len };
    return 0;
}

static int write_file(void *ctx, uint64_t number, uint64_t offset, struct slice bytes)
{
    (void)resize_file(ctx, number, MAX(files[number].len, offset + bytes.len));
    memcpy(files[number].bytes + offset, bytes.ptr, bytes.len);
    return 0;
}

static int remove_file(UNUSED void *ctx, uint64_t number)
{
    free(files[number].bytes);
    files[number] = (struct file){ 0 };
    return 0;
}

static int sync_files(UNUSED void *ctx, UNUSED struct point_sync which)
{
    return 0;
}

static void settle(struct point_log *log, wall_ns now)
{
    for (bool is_busy = true; is_busy;) {
        const int rc = point_log_step(log, (mono_ns)now);
        struct point_sync which;

        assert_true(rc >= 0);
        is_busy = rc > 0;
        if (point_log_wants_image_sync(log)) {
            point_log_image_sync_begins(log);
            assert_int_equal(point_log_image_synced(log), 0);
        }
        for (; point_log_next_sync(log, &which); is_busy = true)
            assert_int_equal(point_log_synced(log, which, 0), 0);
    }
}

struct load {
    const char *name;
    uint64_t budget;
    /* Each minute it overwrites so many sectors of a ring, and so many at random in a table behind that. */
    uint64_t in_ring, ring_len, in_table, table_len;
};

static void overwrite(struct point_log *log, uint64_t sector)
{
    static const uint8_t content[SECTOR_LEN] = { 1 };

    assert_int_equal(point_log_save(log, sector, point_log_unsaved(log, sector, 1), content), 0);
}

static void assert_reach(const struct point_log *log, const struct load *load, int minute)
{
    const struct point_list *all = point_log_points(log);

    assert_in_range(point_log_summary(log).used, 0, load->budget);
    if (all->items[0].since > MAX(minute - DAY, 1) * MINUTE)
        fail_msg("%s: minute %d goes back only to %d", load->name, minute,
                 (int)(all->items[0].since / MINUTE));
    for (int earlier = minute; earlier >= MAX(minute - 60, 1); earlier--)
        if (points_find(all, earlier * MINUTE) == NULL)
            fail_msg("%s: minute %d lacks minute %d", load->name, minute, earlier);
}

static void live_through(const struct load *load)
{
    static const struct point_io io = { list_files,  read_file,   write_file,
                                        resize_file, remove_file, sync_files };
    const struct point_log_config config = { .store = { &io, NULL, SECTOR_LEN },
                                             .interval = MINUTE,
                                             .points_max = 4096,
                                             .step_len = MIB,
                                             .draft_sync_len = MIB,
                                             .cache_len = 1024 };
    struct point_log *log;
    struct prng random;
    uint64_t written = 0;

    prng_init(&random, 1);
    assert_int_equal(point_log_open(&config, /*is_trusted=*/true, &log), 0);
    point_log_set_policy(log, &(struct point_policy){ .keep = DAY * MINUTE,
                                                      .budget = load->budget,
                                                      .volume_size = SECTORS * SECTOR_LEN });
    for (int minute = 1; minute <= MINUTES; minute++) {
        const wall_ns now = minute * MINUTE;

        assert_true(point_log_take(log, now, 1, (mono_ns)now));
        assert_int_equal(point_log_end_current(log, now), 0);
        for (uint64_t i = 0; i < load->in_ring; i++)
            overwrite(log, written++ % load->ring_len);
        for (uint64_t i = 0; i < load->in_table; i++)
            overwrite(log, load->ring_len + prng_below(&random, load->table_len));
        settle(log, now + MINUTE / 2);
        assert_reach(log, load, minute);
    }
    point_log_free(log);
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        (void)remove_file(NULL, i);
}

/* With 20 GB free, the points get 10. If all four loads share a node, the two large ones get almost half of that each. */
TEST(test_steady_loads_reach_a_day)
{
    static const struct load loads[] = {
        { "a log file or SQLite, rounded up to 512 KiB", 2 * GB, 1, 128, 0, 0 },
        { "PostgreSQL", 10 * GB, 8, 512, 8, 340 },
        { "PostgreSQL on a shared node", 48 * GB / 10, 8, 512, 8, 340 },
        { "a dump that reuses its space", 10 * GB, 52, 256, 0, 0 },
        { "the same on a shared node", 48 * GB / 10, 52, 256, 0, 0 },
        { "a dump that wanders over the volume", 10 * GB, 52, SECTORS, 0, 0 },
        { "which shares its node", 48 * GB / 10, 52, SECTORS, 0, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(loads); i++)
        live_through(&loads[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_steady_loads_reach_a_day) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
