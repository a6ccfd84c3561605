/* For how long the marker of a rewind keeps the point that it names. */
#include <errno.h>
#include <string.h>

#include "node/worker/mirror/points/marker.h"
#include "node/worker/mirror/protocol/replica.h"
#include "tests/support/unit.h"

#define SECTOR_LEN ((size_t)32)
#define FILES_MAX  16

/* A holder without a mirror, whose disk is memory. */
static struct holder {
    uint8_t image[8 * SECTOR_LEN], checksums[8 * REPLICA_CHECKSUM_LEN], bitmaps[BITMAP_COUNT][1];
    struct file {
        bool exists;
        size_t len;
        uint8_t bytes[2048];
    } files[FILES_MAX];
    enum { SYNCS_NOTHING, SYNCS_FILES, SYNCS_IMAGE } sync;
    wall_ns now;
    struct point_log *log;
    struct replica *replica;
} h;

/* --- The files of the points */

static struct file *file_of(uint64_t number)
{
    assert_true(number < FILES_MAX);
    return &h.files[number];
}

static int list_files(UNUSED void *ctx, UNUSED int (*each)(void *arg, uint64_t number),
                      UNUSED void *arg)
{
    return 0; /* The log asks only when it opens. */
}

static int read_file(UNUSED void *ctx, uint64_t number, uint64_t offset, uint8_t *out, size_t len)
{
    const struct file *f = file_of(number);

    if (!f->exists)
        return -ENOENT;
    len = offset >= f->len ? 0 : MIN(len, f->len - offset);
    memcpy(out, f->bytes + offset, len);
    return (int)len;
}

static int write_file(UNUSED void *ctx, uint64_t number, uint64_t offset, struct slice bytes)
{
    struct file *f = file_of(number);

    assert_true(f->exists && offset + bytes.len <= sizeof(f->bytes));
    memcpy(f->bytes + offset, bytes.ptr, bytes.len);
    f->len = MAX(f->len, offset + bytes.len);
    return 0;
}

static int resize_file(UNUSED void *ctx, uint64_t number, uint64_t len)
{
    file_of(number)->exists = true;
    file_of(number)->len = len;
    return 0;
}

static int remove_file(UNUSED void *ctx, uint64_t number)
{
    if (number != POINT_DRAFT)
        file_of(number)->exists = false;
    return 0;
}

static int sync_files(UNUSED void *ctx, UNUSED struct point_sync which)
{
    return 0;
}

static void begin_files_sync(UNUSED void *ctx, UNUSED struct point_sync which)
{
    h.sync = SYNCS_FILES;
}

/* --- The image */

static int read_image(UNUSED void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    memcpy(out, h.image + offset, len);
    return 0;
}

static int write_image(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    memcpy(h.image + offset, data.ptr, data.len);
    return 0;
}

static void begin_image_sync(UNUSED void *ctx, UNUSED bool with_checksums)
{
    h.sync = SYNCS_IMAGE;
}

static int read_checksums(UNUSED void *ctx, uint64_t offset, uint8_t *out, size_t len)
{
    memcpy(out, h.checksums + offset, len);
    return 0;
}

static int write_checksums(UNUSED void *ctx, uint64_t offset, struct slice data)
{
    memcpy(h.checksums + offset, data.ptr, data.len);
    return 0;
}

static int save_checksums(UNUSED void *ctx)
{
    return 0;
}

static int save_state(UNUSED void *ctx, UNUSED const struct replica_state *state)
{
    return 0;
}

static int save_bits(UNUSED void *ctx, UNUSED enum replica_bitmap which, UNUSED size_t offset,
                     UNUSED struct slice bits)
{
    return 0;
}

static bool can_send(UNUSED void *ctx)
{
    return true;
}

static void ignore(UNUSED void *ctx)
{
}

static wall_ns wall_time(UNUSED void *ctx)
{
    return h.now;
}

/* --- Steps */

/* Runs the holder until it is idle, or waits for a sync of the image. */
static void run(void)
{
    for (int i = 0; i < 20; i++) {
        h.now += (wall_ns)NS_PER_MS;
        (void)replica_step(h.replica, (mono_ns)h.now);
        if (h.sync == SYNCS_FILES) {
            h.sync = SYNCS_NOTHING;
            replica_synced(h.replica, 0);
        }
    }
}

static void end_sync(void)
{
    assert_int_equal(h.sync, SYNCS_IMAGE);
    h.sync = SYNCS_NOTHING;
    replica_synced(h.replica, 0);
    run();
}

static void settle(void)
{
    for (run(); h.sync == SYNCS_IMAGE;)
        end_sync();
}

static void ask_for_points(int64_t keep)
{
    replica_command(h.replica,
                    &(struct mirror_command){ .set = { 1, 1, sizeof(h.image), .holder.key = { 1 } },
                                              .points = { .keep = keep, .budget = MIB } });
    settle();
}

static void write_first_sector(wall_ns origin)
{
    uint8_t sector[SECTOR_LEN] = { 1 };

    if (origin != 0)
        rewind_marker_write(sector, origin);
    assert_int_equal(replica_write(h.replica, 0, slice_of(sector, sizeof(sector))), 0);
}

static void begin_flush(void)
{
    (void)replica_flush(h.replica);
    run();
}

static bool has_point(wall_ns time)
{
    return points_find(point_log_points(h.log), time) != NULL;
}

/* Leaves a marker on disk, and managers that ask for no points any more. Returns the marker's origin. */
static wall_ns start_with_marker(void)
{
    static const struct point_io files = { .list = list_files,
                                           .read = read_file,
                                           .write = write_file,
                                           .resize = resize_file,
                                           .remove = remove_file,
                                           .sync = sync_files };
    static const struct point_log_io log_io = { write_image, begin_image_sync, begin_files_sync };
    static const struct replica_io io = { .read = read_image,
                                          .read_checksums = read_checksums,
                                          .write_checksums = write_checksums,
                                          .save_checksums = save_checksums,
                                          .save_state = save_state,
                                          .save_bits = save_bits,
                                          .can_send = can_send,
                                          .disconnect = ignore,
                                          .detach = ignore,
                                          .wall_time = wall_time };
    const struct point_log_config log = { .store = { &files, NULL, SECTOR_LEN },
                                          .io = &log_io,
                                          .interval = POINTS_INTERVAL_NS,
                                          .points_max = 8,
                                          .held_len = 16 * SECTOR_LEN,
                                          .cache_len = 1 };
    struct replica_config cfg = { .io = &io,
                                  .key = { 1 },
                                  .sector_len = SECTOR_LEN,
                                  .block_sectors = 2,
                                  .extent_blocks = 2,
                                  .sync_every = sizeof(h.image),
                                  .state.summed_extents = REPLICA_ALL_SUMMED,
                                  .bitmaps = { h.bitmaps[BITMAP_MARKS], h.bitmaps[BITMAP_DIRTY] },
                                  .bitmap_len = sizeof(h.bitmaps[0]) };
    wall_ns origin;

    h = (struct holder){ .now = 100 * POINTS_INTERVAL_NS };
    assert_int_equal(point_log_open(&log, /*is_trusted=*/true, &h.log), 0);
    cfg.points = h.log;
    assert_int_equal(replica_new(&cfg, &h.replica), 0);
    ask_for_points(POINTS_OF_SURVIVOR_NS);
    assert_non_null(point_log_current(h.log));
    origin = point_log_current(h.log)->since;
    write_first_sector(origin);
    begin_flush();
    ask_for_points(0);
    assert_true(has_point(origin));
    return origin;
}

static int stop(UNUSED void **state)
{
    replica_free(h.replica);
    point_log_free(h.log);
    return 0;
}

/* --- Tests */

TEST(test_the_origin_stays_until_the_superblock_is_on_disk)
{
    const wall_ns origin = start_with_marker();

    write_first_sector(0);
    begin_flush();
    assert_true(has_point(origin));
    end_sync();
    assert_false(has_point(origin));
}

TEST(test_a_sync_that_began_before_the_superblock_was_written_releases_nothing)
{
    const wall_ns origin = start_with_marker();

    write_first_sector(origin);
    begin_flush();
    write_first_sector(0);
    end_sync();
    assert_true(has_point(origin));
    begin_flush();
    settle();
    assert_false(has_point(origin));
}

TEST(test_a_marker_that_is_written_during_the_sync_keeps_its_origin)
{
    const wall_ns origin = start_with_marker();

    write_first_sector(0);
    begin_flush();
    write_first_sector(origin);
    end_sync();
    begin_flush();
    settle();
    assert_true(has_point(origin));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_the_origin_stays_until_the_superblock_is_on_disk, stop),
        cmocka_unit_test_teardown(
            test_a_sync_that_began_before_the_superblock_was_written_releases_nothing, stop),
        cmocka_unit_test_teardown(test_a_marker_that_is_written_during_the_sync_keeps_its_origin,
                                  stop),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
