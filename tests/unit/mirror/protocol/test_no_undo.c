/* A rewind without an undo takes no space on either copy, and each point that stays still reads back. */
#include <errno.h>
#include <string.h>

#include "mirror/points/marker.h"
#include "tests/unit/mirror/protocol/support_pair.h"

#define SECTORS (IMAGE_LEN / SECTOR_LEN)

static uint8_t states[8][IMAGE_LEN];

static wall_ns time_of(size_t minute)
{
    return FIRST_TIME + (wall_ns)minute * POINTS_INTERVAL_NS;
}

static void write_sector(size_t sector, const uint8_t *bytes)
{
    assert_int_not_equal(
        replica_write(pair.holder.replica, sector * SECTOR_LEN, slice_of(bytes, SECTOR_LEN)), 0);
    replica_flush(pair.holder.replica);
    pair_run(200);
}

static void fill(size_t sector, uint8_t byte)
{
    uint8_t bytes[SECTOR_LEN];

    write_sector(sector, memset(bytes, byte, sizeof(bytes)));
}

static void await_point(size_t minute)
{
    pair_run_until(minute * 60000 + 1000);
    memcpy(states[minute], pair.holder.image, IMAGE_LEN);
}

static void set_step(enum rewind_step step)
{
    pair.command.points.step = step;
    pair.command.points.target = step == REWIND_NONE ? 0 : time_of(2);
    pair_command();
    pair_run(200);
}

/* Sector 2 changes only before the target, which is minute 2. Sectors 4 and 6 change after it. */
static void begin_rewind(bool has_no_undo)
{
    uint8_t marker[SECTOR_LEN] = { 0 };

    pair_begin(DAY_OF_POINTS);
    for (size_t minute = 1; minute <= 4; minute++) {
        fill(minute <= 2 ? 2 : 2 * minute - 2, (uint8_t)minute);
        await_point(minute);
    }
    set_step(REWIND_MARKING);
    set_step(REWIND_WRITING);
    rewind_marker_write(marker, time_of(has_no_undo ? 2 : 4), has_no_undo);
    write_sector(0, marker);
}

static size_t used(const struct side *s)
{
    const struct point_list *all = point_log_points(s->log);
    size_t len = 0;

    for (size_t i = 0; i < all->count; i++)
        len += all->items[i].len;
    return len;
}

static void assert_reads_back(struct side *s, const struct point *p, const uint8_t *expected)
{
    uint8_t buffer[POINT_RECORD_HEAD_LEN + POINT_RECORD_SECTORS * SECTOR_LEN], image[IMAGE_LEN];
    struct point_reader reader = { .store = pair_store(s), .buffer = buffer };
    bool has_record[SECTORS] = { false };
    struct point_record r;
    int rc = point_reader_start(&reader, p->number);

    memcpy(image, s->image, IMAGE_LEN);
    while (rc >= 0 && (rc = point_reader_next(&reader, &r)) > 0) {
        for (size_t i = 0; i < r.count; i++) {
            for (size_t at = 0; at < SECTOR_LEN && !has_record[r.sector + i]; at++)
                image[(r.sector + i) * SECTOR_LEN + at] =
                    r.data == NULL ? 0 : r.data[i * SECTOR_LEN + at];
            has_record[r.sector + i] = true;
        }
    }
    assert_int_equal(rc, 0);
    assert_memory_equal(image, expected, IMAGE_LEN);
}

/* `minutes` has a digit for each point that the files of both copies offer. */
static void assert_offered(const char *minutes)
{
    struct side *sides[] = { &pair.holder, &pair.mirror };

    for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
        const struct point_store store = pair_store(sides[i]);
        struct point items[32];
        struct point_list all = { .items = items, .cap = ARRAY_LEN(items) };

        assert_int_equal(points_list(&store, &all), 0);
        for (size_t minute = 1; minute <= 4; minute++) {
            const struct point *p = points_find(&all, time_of(minute));

            assert_int_equal(p != NULL, strchr(minutes, (int)('0' + minute)) != NULL);
            if (p != NULL)
                assert_reads_back(sides[i], p, states[minute]);
        }
    }
    assert_memory_equal(pair.holder.image, pair.mirror.image, IMAGE_LEN);
}

/* --- Tests */

TEST(test_only_a_rewind_with_an_undo_takes_space)
{
    for (int has_no_undo = 0; has_no_undo < 2; has_no_undo++) {
        size_t on_holder, on_mirror;

        begin_rewind(has_no_undo);
        on_holder = used(&pair.holder);
        on_mirror = used(&pair.mirror);
        fill(4, 9);
        fill(6, 9);
        assert_int_equal(used(&pair.holder) == on_holder, has_no_undo);
        assert_int_equal(used(&pair.mirror) == on_mirror, has_no_undo);
        assert_offered(has_no_undo ? "12" : "1234");
    }
}

TEST(test_a_sector_that_the_target_lacks_is_still_saved)
{
    begin_rewind(true);
    fill(2, 9);
    assert_offered("12");
}

TEST(test_a_restart_brings_no_point_back)
{
    begin_rewind(true);
    fill(4, 9);
    pair_restart(&pair.mirror);
    pair_command();
    pair_run(5000);
    fill(6, 9);
    assert_offered("12");
}

TEST(test_the_next_point_gets_all_records_again)
{
    begin_rewind(true);
    fill(4, 9);
    fill(0, 9);
    set_step(REWIND_NONE);
    await_point(5);
    fill(4, 10);
    assert_offered("12");
    assert_reads_back(&pair.holder, points_find(point_log_points(pair.holder.log), time_of(5)),
                      states[5]);
    assert_reads_back(&pair.mirror, points_find(point_log_points(pair.mirror.log), time_of(5)),
                      states[5]);
}

TEST(test_a_holder_says_that_it_has_no_room_for_the_undo_point)
{
    pair_begin(DAY_OF_POINTS);
    fill(2, 1);
    await_point(1);
    fill(2, 2);
    pair.holder.files_error = -ENOSPC;
    set_step(REWIND_MARKING);
    assert_true(replica_status(pair.holder.replica).points.lacks_room);
    pair.holder.files_error = 0;
    set_step(REWIND_NONE);
    set_step(REWIND_MARKING);
    assert_false(replica_status(pair.holder.replica).points.lacks_room);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_only_a_rewind_with_an_undo_takes_space, pair_end),
        cmocka_unit_test_teardown(test_a_sector_that_the_target_lacks_is_still_saved, pair_end),
        cmocka_unit_test_teardown(test_a_restart_brings_no_point_back, pair_end),
        cmocka_unit_test_teardown(test_the_next_point_gets_all_records_again, pair_end),
        cmocka_unit_test_teardown(test_a_holder_says_that_it_has_no_room_for_the_undo_point,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
