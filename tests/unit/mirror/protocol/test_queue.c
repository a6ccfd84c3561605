/* How many requests the two copies keep under way, and what they make of a disk that is slow. */
#include <errno.h>

#include "tests/unit/mirror/protocol/support_pair.h"

#define ALL_VERBS      (~0u)
#define EXTENT_SECTORS (EXTENT_LEN / SECTOR_LEN)

/* The first `sectors` have data from before the newest point. No extent has a mark or a dirty bit. */
static void begin_idle(size_t sectors, int64_t points_keep)
{
    pair_begin(points_keep);
    if (sectors > 0)
        (void)pair_write(0, sectors, 1);
    pair_idle(95000);
    pair.holder.costs = pair.mirror.costs = (struct costs){ 0 };
    pair.holder.releases = 0;
}

static void begin_full(void)
{
    begin_idle(IMAGE_LEN / SECTOR_LEN, DAY_OF_POINTS);
}

static uint64_t write_scattered(size_t count)
{
    uint64_t last = 0;

    for (size_t i = 0; i < count; i++)
        last = pair_begin_write(3 * i + 1, 1, 2);
    return last;
}

static void step_holder(void)
{
    (void)replica_step(pair.holder.replica, pair.now);
}

/* --- Batches */

TEST(test_reads_are_under_way_together_and_wait_for_no_flush)
{
    struct replica_read reads[16];
    struct slice data;

    begin_full();
    pair.holder.hangs = true;
    (void)pair_write(100, 1, 2);
    for (size_t i = 0; i < ARRAY_LEN(reads); i++) {
        reads[i] = (struct replica_read){ .offset = i * SECTOR_LEN, .len = SECTOR_LEN };
        assert_int_equal(replica_read(pair.holder.replica, &reads[i], &data), -EAGAIN);
    }
    assert_int_equal(pair_count_requests(&pair.holder, VERB_READ), ARRAY_LEN(reads));
    pair_settle(&pair.holder);
    for (size_t i = 0; i < ARRAY_LEN(reads); i++)
        assert_int_equal(replica_read(pair.holder.replica, &reads[i], &data), 0);
}

TEST(test_both_copies_take_each_step_of_a_checkpoint_for_all_writes_at_once)
{
    struct side *const sides[] = { &pair.holder, &pair.mirror };
    uint64_t last;

    begin_full();
    pair.holder.stuck_verbs = pair.mirror.stuck_verbs = ALL_VERBS;
    last = write_scattered(8);
    for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
        struct side *s = sides[i];

        pair_run(TICK_MS);
        assert_int_equal(pair_count_requests(s, VERB_READ), 8);
        assert_int_equal(pair_count_requests(s, VERB_SAVE_BITS), s == &pair.holder ? 2 : 1);
        s->stuck_verbs = 1 << VERB_SYNC_POINTS | 1 << VERB_WRITE;
        pair_run(TICK_MS);
        assert_int_equal(pair_count_requests(s, VERB_WRITE), 0);
        s->stuck_verbs = 1 << VERB_WRITE;
        pair_run(TICK_MS);
        assert_int_equal(pair_count_requests(s, VERB_WRITE), 8);
        assert_int_equal(s->costs.syncs, 0);
        s->stuck_verbs = 0;
    }
    pair_run(TICK_MS);
    assert_int_equal(replica_flushed(pair.holder.replica), last);
    assert_int_equal(pair.holder.costs.syncs + pair.mirror.costs.syncs, 2);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_FLUSH], 1);
}

TEST(test_cold_checksums_are_fetched_together)
{
    begin_idle(0, 0);
    pair.holder.has_cold_checksums = true;
    (void)write_scattered(8);
    step_holder();
    assert_int_equal(pair_count_requests(&pair.holder, VERB_READ), 8);
    pair_run(50);
    assert_int_equal(pair.holder.costs.reads, 0);
    assert_int_equal(pair.holder.costs.writes, 8);
}

TEST(test_adjacent_writes_become_one_request)
{
    begin_idle(0, 0);
    (void)pair_begin_write(0, 1, 2);
    (void)pair_begin_write(1, 1, 3);
    (void)pair_begin_write(3, 1, 4);
    pair.holder.stuck_verbs = 1 << VERB_WRITE;
    pair_settle(&pair.holder);
    assert_int_equal(pair_count_requests(&pair.holder, VERB_WRITE), 2);
}

TEST(test_a_sequential_overwrite_reads_each_sector_once)
{
    begin_full();
    for (size_t i = 0; i < 16; i++)
        (void)pair_begin_write(i, 1, 2);
    pair_run(50);
    assert_int_equal(pair.holder.costs.reads, 5); /* of 1, 2, 4, 8 and 16 sectors */
    assert_int_equal(pair.mirror.costs.reads, 5);
}

TEST(test_blank_space_is_saved_without_a_read_and_far_ahead)
{
    begin_idle(0, DAY_OF_POINTS);
    for (size_t i = 0; i < 32; i += 4) {
        (void)pair_write(i, 4, 2);
        pair_run(30);
    }
    assert_int_equal(pair.holder.costs.reads + pair.mirror.costs.reads, 0);
    assert_int_equal(pair.holder.costs.files_syncs, 2);
}

TEST(test_one_checksum_of_zeros_does_not_make_a_sector_blank)
{
    begin_idle(0, DAY_OF_POINTS);
    (void)pair_write(11, 1, 2);
    pair_run(30);
    (void)pair_write(10, 1, 2);
    assert_int_equal(pair.holder.costs.reads, 1);
}

/* --- Small syncs */

TEST(test_a_commit_of_one_write_is_one_request)
{
    static const size_t writes[] = { 1, 1, 2, 1 }, syncs[] = { 0, 0, 1, 1 };

    begin_idle(IMAGE_LEN / SECTOR_LEN, 0);
    pair.joins_syncs = true;
    pair_restart(&pair.mirror);
    pair_run(3000);
    (void)write_scattered(2); /* for the bits of their extents */
    pair_run(50);
    pair.mirror.costs.syncs = 0;
    for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
        const uint64_t last = write_scattered(writes[i]);

        pair_run(50);
        assert_int_equal(replica_flushed(pair.holder.replica), last);
        assert_int_equal(pair.mirror.costs.syncs, syncs[i]);
    }
}

TEST(test_zeros_are_written_only_ahead_of_a_log_in_blank_space)
{
    static const struct {
        const char *rule;
        size_t old_sectors, stride, count;
        bool has_hidden_data;
        size_t zeros; /* sectors */
    } rows[] = {
        { "a log", 0, 1, 1, false, 8 },
        { "a log over old data", 64, 1, 1, false, 0 },
        { "scattered writes", 0, 3, 1, false, 0 },
        { "bulk writes", 0, 4, 4, false, 0 },
        { "data that has the checksum of zeros", 0, 1, 1, true, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_idle(rows[i].old_sectors, 0);
        for (size_t sector = 4; sector < 16 && rows[i].has_hidden_data; sector++)
            pair.holder.image[sector * SECTOR_LEN] = 7;
        for (size_t n = 0; n < 4; n++) {
            (void)pair_write(n * rows[i].stride, rows[i].count, 2);
            pair_run(30);
        }
        if (pair.holder.costs.written != (4 * rows[i].count + rows[i].zeros) * SECTOR_LEN)
            fail_msg("%s: %zu sectors", rows[i].rule, pair.holder.costs.written / SECTOR_LEN);
        assert_int_equal(pair.holder.image[4 * SECTOR_LEN - 1], 2);
    }
}

TEST(test_a_log_is_followed_beside_scattered_writes_and_after_bulk_writes)
{
    struct replica *r;

    begin_idle(0, 0);
    r = pair.holder.replica;
    for (uint64_t i = 0; i < 100; i++)
        (void)streams_follow(r, (i + 10) * MIB, 64 * KIB);
    pair_run(1000);
    for (uint64_t i = 0; i < 4; i++) {
        assert_int_equal(streams_follow(r, i * KIB, KIB), i * KIB);
        assert_int_equal(streams_follow(r, MIB + i * KIB, KIB), i * KIB);
    }
    for (uint64_t i = 0; i < 100; i++)
        (void)streams_follow(r, (i + 200) * MIB, KIB);
    assert_int_equal(streams_follow(r, 4 * KIB, KIB), 4 * KIB);
}

static size_t count_records(struct side *s, uint64_t number)
{
    uint8_t buffer[POINT_RECORD_HEAD_LEN + POINT_RECORD_SECTORS * SECTOR_LEN];
    struct point_reader reader = { .store = pair_store(s), .buffer = buffer };
    struct point_record record;
    size_t count = 0;
    int rc = point_reader_start(&reader, number);

    while (rc >= 0 && (rc = point_reader_next_in_file(&reader, &record)) > 0)
        count++;
    assert_int_equal(rc, 0);
    return count;
}

TEST(test_a_file_of_records_seldom_grows_and_loses_its_padding_when_it_is_closed)
{
    const struct point_list *all;
    const struct pair_file *file;
    size_t growths = 0, index;

    begin_full();
    pair.padding_len = 62 * SECTOR_LEN;
    pair_restart(&pair.mirror);
    pair_command();
    pair_run_until(121000);
    all = point_log_points(pair.mirror.log);
    index = all->count - 1;
    file = &pair.mirror.files[all->items[index].number];
    for (size_t i = 0; i < 40; i++) {
        const size_t len = file->len;

        (void)pair_write(3 * i, 1, 2);
        pair_run(30);
        growths += file->len > len + POINT_RECORD_HEAD_LEN;
        assert_int_equal(count_records(&pair.mirror, all->items[index].number), i + 1);
    }
    assert_in_range(growths, 2, 4);
    assert_true(file->len > all->items[index].len);
    pair_run_until(181000);
    assert_int_equal(file->len, all->items[index].len);
}

/* --- Slow is not dead */

/* Lets the side's disk end one read or write in that time, until the write is safe or the holder has a wish. */
static void crawl(struct side *s, uint64_t write, uint64_t request_ms)
{
    s->stuck_verbs = 1 << VERB_READ | 1 << VERB_WRITE;
    while (replica_flushed(pair.holder.replica) < write && HOLDER_STATUS.wish == WISH_NONE) {
        pair_run(request_ms);
        if (HOLDER_STATUS.wish != WISH_NONE)
            return;
        if (pair_count_requests(s, VERB_READ) > 0)
            pair_end_first(s, VERB_READ);
        else if (pair_count_requests(s, VERB_WRITE) > 0)
            pair_end_first(s, VERB_WRITE);
        pair_run(TICK_MS);
    }
}

TEST(test_a_disk_that_makes_progress_is_waited_for)
{
    static const struct {
        bool is_mirror;
        size_t writes;
        uint64_t request_ms;
        enum mirror_wish wish;
    } rows[] = {
        { true, 6, 4000, WISH_NONE },
        { false, 4, 7000, WISH_NONE },
        { true, 2, 5500, WISH_DROP },
        { false, 2, 8500, WISH_RESIGN },
        /* The last request waits for more than half a minute. */
        { true, 12, 4000, WISH_DROP },
        { false, 6, 7000, WISH_RESIGN },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct side *s = rows[i].is_mirror ? &pair.mirror : &pair.holder;

        begin_full();
        crawl(s, write_scattered(rows[i].writes), rows[i].request_ms);
        if (HOLDER_STATUS.wish != rows[i].wish)
            fail_msg("row %zu", i);
    }
}

/* Keeps the backlog full while the holder's writes take that long, and returns how many are under way in the end. */
static size_t writes_under_way(uint64_t request_ms)
{
    size_t count = 0, at = 0;

    for (int round = 0; round < 12; round++) {
        pair.holder.stuck_verbs = 1 << VERB_WRITE;
        for (; replica_can_write(pair.holder.replica); at = (at + 2) % EXTENTS)
            (void)pair_begin_write(at * EXTENT_SECTORS, EXTENT_SECTORS, 2);
        pair_run(request_ms);
        count = pair_count_requests(&pair.holder, VERB_WRITE);
        for (size_t i = 0; i < count; i++)
            pair_end_first(&pair.holder, VERB_WRITE);
    }
    return count;
}

TEST(test_a_slow_disk_gets_fewer_writes_at_once)
{
    begin_idle(0, 0);
    assert_int_equal(writes_under_way(500), 2); /* the least window */
    assert_int_equal(writes_under_way(300), 2);
    assert_true(writes_under_way(100) >= 8);
}

TEST(test_a_mirror_that_cannot_listen_keeps_its_connection)
{
    uint64_t last = 0;

    begin_full();
    pair.mirror.stuck_verbs = 1 << VERB_READ;
    while (replica_can_receive(pair.mirror.replica)) {
        last = pair_write(1, 1, 2);
        pair_run(TICK_MS);
    }
    pair_run(4000);
    assert_true(MIRROR_STATUS.is_connected);
    pair.mirror.stuck_verbs = 0;
    pair_run(50);
    assert_int_equal(replica_flushed(pair.holder.replica), last);
}

/* --- Comparisons */

TEST(test_a_comparison_has_a_window_unless_the_application_needs_the_disk)
{
    static const struct {
        bool is_urgent, is_in_use;
        size_t reads;
    } rows[] = { { true, false, COMPARE_WINDOW }, { true, true, 2 }, { false, false, 1 } };
    uint8_t data[SECTOR_LEN];

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_full();
        if (rows[i].is_in_use)
            assert_int_equal(pair_read(0, 1, data), 0);
        pair.command.comparison++;
        pair.command.is_comparison_urgent = rows[i].is_urgent;
        pair.mirror.stuck_verbs = 1 << VERB_READ;
        pair_command();
        pair_run(90);
        assert_int_equal(pair_count_requests(&pair.mirror, VERB_READ), rows[i].reads);
        pair_run(100);
        assert_int_equal(pair_count_requests(&pair.mirror, VERB_READ),
                         rows[i].is_urgent ? COMPARE_WINDOW : 1);
    }
}

TEST(test_only_a_write_to_its_extent_waits_for_a_comparison)
{
    uint64_t elsewhere, within;

    begin_idle(IMAGE_LEN / SECTOR_LEN, 0);
    pair.command.comparison++;
    pair.mirror.stuck_verbs = 1 << VERB_READ;
    pair_command();
    pair_run(50);
    elsewhere = pair_write(EXTENT_SECTORS, 1, 2);
    within = pair_write(EXTENT_SECTORS - 1, 1, 2);
    pair_run(50);
    assert_int_equal(replica_flushed(pair.holder.replica), elsewhere);
    pair.mirror.stuck_verbs = 0;
    pair_run(2000);
    assert_int_equal(replica_flushed(pair.holder.replica), within);
    assert_int_equal(HOLDER_STATUS.comparison, 1);
    assert_int_equal(HOLDER_STATUS.mended, 0);
}

/* --- Damage and memory */

TEST(test_a_bad_sector_costs_a_long_read_only_its_own_block)
{
    struct buffer *load = NULL;

    begin_full();
    pair.holder.bad_sector = 5;
    while (!load_range(pair.holder.replica, POOL_READS, &load, 0, 4 * BLOCK_LEN))
        pair_settle(&pair.holder);
    assert_int_equal(pair.holder.costs.reads,
                     1 + 4 + 2); /* the whole, its blocks, the sectors of one */
    for (size_t i = 0; i < 8; i++)
        assert_int_equal(
            replica_is_tombstone(i * SECTOR_LEN, slice_of(load->data + i * SECTOR_LEN, SECTOR_LEN)),
            i == 5);
    load_release(pair.holder.replica, &load);
}

TEST(test_memory_is_given_back_once_no_request_needs_it)
{
    begin_full();
    pair.holder.stuck_verbs = 1 << VERB_WRITE;
    (void)pair_write(0, 1, 2);
    pair_run(6000);
    assert_int_equal(pair.holder.releases, 0);
    pair.holder.stuck_verbs = 0;
    pair_run(12000);
    assert_int_equal(pair.holder.releases, 1);
}

TEST(test_a_save_in_the_background_does_not_bring_an_older_set_back)
{
    begin_idle(1, 0);
    pair.holder.stuck_verbs = 1 << VERB_SAVE_STATE;
    (void)pair_write(0, 1, 2);
    pair_run(1100);
    pair.command.set.version++;
    pair_command();
    pair_end_first(&pair.holder, VERB_SAVE_STATE);
    assert_int_equal(HOLDER_STATUS.set.version, pair.command.set.version);
}

/* A holder that comes back on a slightly older disk has no marks for its last writes. */
TEST(test_a_promoted_mirror_marks_what_it_has_received_lately)
{
    struct mirror_copy former;

    begin_idle(1, 0);
    former = pair.command.set.holder;
    (void)pair_write(2 * EXTENT_SECTORS, 1, 2);
    pair_run(50);
    assert_int_equal(pair.mirror.saved_bitmaps[BITMAP_MARKS][0], 0);
    pair.command.set.holder = pair.command.set.mirror;
    pair.command.set.mirror = former;
    pair.command.set.epoch++;
    pair.command.set.version++;
    replica_command(pair.mirror.replica, &pair.command);
    assert_int_equal(pair.mirror.saved_bitmaps[BITMAP_MARKS][0], 1 << 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_reads_are_under_way_together_and_wait_for_no_flush,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_both_copies_take_each_step_of_a_checkpoint_for_all_writes_at_once, pair_end),
        cmocka_unit_test_teardown(test_cold_checksums_are_fetched_together, pair_end),
        cmocka_unit_test_teardown(test_adjacent_writes_become_one_request, pair_end),
        cmocka_unit_test_teardown(test_a_sequential_overwrite_reads_each_sector_once, pair_end),
        cmocka_unit_test_teardown(test_blank_space_is_saved_without_a_read_and_far_ahead, pair_end),
        cmocka_unit_test_teardown(test_one_checksum_of_zeros_does_not_make_a_sector_blank,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_commit_of_one_write_is_one_request, pair_end),
        cmocka_unit_test_teardown(test_zeros_are_written_only_ahead_of_a_log_in_blank_space,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_log_is_followed_beside_scattered_writes_and_after_bulk_writes, pair_end),
        cmocka_unit_test_teardown(
            test_a_file_of_records_seldom_grows_and_loses_its_padding_when_it_is_closed, pair_end),
        cmocka_unit_test_teardown(test_a_disk_that_makes_progress_is_waited_for, pair_end),
        cmocka_unit_test_teardown(test_a_slow_disk_gets_fewer_writes_at_once, pair_end),
        cmocka_unit_test_teardown(test_a_mirror_that_cannot_listen_keeps_its_connection, pair_end),
        cmocka_unit_test_teardown(
            test_a_comparison_has_a_window_unless_the_application_needs_the_disk, pair_end),
        cmocka_unit_test_teardown(test_only_a_write_to_its_extent_waits_for_a_comparison, pair_end),
        cmocka_unit_test_teardown(test_a_bad_sector_costs_a_long_read_only_its_own_block, pair_end),
        cmocka_unit_test_teardown(test_memory_is_given_back_once_no_request_needs_it, pair_end),
        cmocka_unit_test_teardown(test_a_save_in_the_background_does_not_bring_an_older_set_back,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_promoted_mirror_marks_what_it_has_received_lately,
                                  pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
