/* The memory, the order and the size of a replica's requests to its disk. */
#include "tests/unit/mirror/protocol/support_pair.h"

#define QUEUE_LEN (4 * IMAGE_LEN)

static const uint8_t zeros[IMAGE_LEN];

static struct replica *begin(void)
{
    pair_begin(0);
    pair_forget_costs();
    return HOLDER_REPLICA;
}

static struct buffer *queue_sectors(size_t sector, size_t count)
{
    struct buffer *b = buffer_new(HOLDER_REPLICA, POOL_WRITES, count * SECTOR_LEN);

    for (size_t i = 0; i < count; i++)
        memset(b->data + i * SECTOR_LEN, (int)(sector + i), SECTOR_LEN);
    queue_write(HOLDER_REPLICA, b, sector * SECTOR_LEN, count * SECTOR_LEN);
    return b;
}

static struct buffer *load_sectors(enum pool_name pool, size_t sector, size_t count)
{
    struct buffer *b = NULL;

    assert_false(load_range(HOLDER_REPLICA, pool, &b, sector * SECTOR_LEN, count * SECTOR_LEN));
    return b;
}

static size_t requests(enum disk_verb verb)
{
    return pair_count_requests(&pair.holder, verb);
}

/* --- Memory */

TEST(test_each_pool_hands_out_its_own_aligned_sectors)
{
    struct replica *r = begin();
    const uint8_t *end = r->queue.pools[POOL_BACKGROUND].is_used + 32;

    for (enum pool_name pool = 0; pool < POOL_COUNT; pool++) {
        const size_t len = pool == POOL_BACKGROUND ? 12 * EXTENT_LEN : QUEUE_LEN;
        struct buffer *first = buffer_new(r, pool, 0), *rest = buffer_new(r, pool, SECTOR_LEN + 1);

        assert_true(first->data >= end && (uintptr_t)first->data % SECTOR_LEN == 0);
        assert_ptr_equal(rest->data, first->data + SECTOR_LEN);
        assert_ptr_equal(r->queue.pools[pool].is_used,
                         r->queue.pools[0].is_used + pool * QUEUE_LEN / SECTOR_LEN);
        end = first->data + len;
        buffer_free(r, first);
        assert_null(buffer_new(r, pool, len - 2 * SECTOR_LEN));
        assert_non_null(buffer_new(r, pool, len - 3 * SECTOR_LEN));
        assert_ptr_equal(buffer_new(r, pool, SECTOR_LEN), first);
        assert_null(load_sectors(pool, 0, 1));
    }
    assert_true(end <= r->queue.memory.ptr + r->queue.memory.len);
}

TEST(test_used_memory_is_released_at_most_every_five_seconds)
{
    struct replica *r = begin();

    for (size_t releases = 1; releases <= 2; releases++) {
        buffer_free(r, buffer_new(r, POOL_READS, 1));
        (void)pair_step_at(&pair.holder, pair.now + 5 * NS_PER_S - 1);
        assert_int_equal(pair.holder.releases, 1);
    }
    (void)pair_step_at(&pair.holder, pair.now + 1);
    assert_int_equal(pair.holder.releases, 2);
    (void)pair_step_at(&pair.holder, pair.now + 5 * NS_PER_S);
    assert_int_equal(pair.holder.releases, 2);
}

TEST(test_the_backlog_is_limited_by_entries_and_by_bytes)
{
    static const size_t rows[][2] = { { SECTOR_LEN, QUEUE_DEPTH }, { IMAGE_LEN, 4 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct slice data = slice_of(zeros, rows[i][0]);
        struct replica *r = begin();

        for (size_t n = 0; n <= rows[i][1]; n++) {
            const bool fits = n < rows[i][1];

            assert_int_equal(replica_can_write(r), fits);
            assert_int_equal(replica_write(r, 0, data), fits ? n + 1 : 0);
            assert_int_equal(replica_can_receive(MIRROR_REPLICA), fits);
            pair_deliver(&pair.mirror, (struct message){ MESSAGE_WRITE, .data = data });
            assert_int_equal(pair.mirror.is_connected, fits);
        }
        assert_true(replica_can_receive(r));
    }
}

/* --- The order */

TEST(test_a_load_gets_the_part_of_a_later_write_that_it_overlaps)
{
    for (size_t i = 0; i < 12; i++) {
        const size_t sector = 2 + i / 2;
        struct replica *r = begin();
        const struct buffer *load = load_sectors(POOL_READS, 4, 3);

        if (i % 2 == 1)
            pair_end_first(&pair.holder, VERB_READ);
        (void)queue_sectors(sector, 2);
        queue_step(r);
        assert_int_equal(requests(VERB_WRITE), i % 2 == 1 || sector == 2 || sector == 7);
        pair_settle(&pair.holder);
        assert_int_equal(pair.holder.costs.writes, 1);
        assert_memory_equal(load->data, pair.holder.image + 4 * SECTOR_LEN, 3 * SECTOR_LEN);
        assert_true(is_all_zeros(load->data + 3 * SECTOR_LEN, SECTOR_LEN));
    }
}

TEST(test_checksums_are_fetched_beside_writes_and_reads_beside_reads)
{
    struct replica *r = begin();
    struct buffer *before = NULL, *after = NULL;

    pair.holder.has_cold_checksums = true;
    assert_false(load_checksums(r, POOL_BACKLOG, &before, 0, IMAGE_LEN));
    (void)queue_sectors(1, 1);
    assert_false(load_checksums(r, POOL_BACKLOG, &after, 0, EXTENT_LEN));
    for (size_t i = 0; i < 3; i++)
        (void)load_sectors(POOL_READS, 1 + i, 2);
    queue_step(r);
    assert_int_equal(requests(VERB_WRITE), 1);
    assert_int_equal(requests(VERB_READ), 4);
    pair.holder.has_cold_checksums = false;
    assert_false(load_checksums(r, POOL_BACKLOG, &after, 0, EXTENT_LEN));
    load_release(r, &before);
    pair_settle(&pair.holder);
    assert_true(load_checksums(r, POOL_BACKLOG, &after, 0, EXTENT_LEN));
    assert_true(pool_has_room(r, POOL_BACKLOG, QUEUE_LEN));
}

TEST(test_a_write_joins_only_a_waiting_neighbour)
{
    enum {
        JOINS,
        BEHIND_READ,
        IS_RUNNING,
        BEFORE_SYNC,
        OTHER_HOLD,
        HAS_GAP,
        TOO_LONG,
        OTHER_MEMORY
    };

    for (int is = JOINS; is <= OTHER_MEMORY; is++) {
        struct replica *r = begin();
        struct buffer *first;

        if (is == BEHIND_READ)
            (void)load_sectors(POOL_READS, 2, 1);
        first = queue_sectors(1, 1);
        if (is == IS_RUNNING)
            queue_step(r);
        if (is == BEFORE_SYNC)
            queue_sync(r, /*with_checksums=*/false);
        if (is == OTHER_MEMORY)
            (void)buffer_new(r, POOL_WRITES, 1);
        first->hold = is == OTHER_HOLD;
        (void)queue_sectors(is == HAS_GAP ? 3 : 2, is == TOO_LONG ? 2 : 1);
        first->hold = 0;
        queue_step(r);
        assert_int_equal(requests(VERB_WRITE), is == JOINS ? 1 : is == BEHIND_READ ? 0 : 2);
        assert_int_equal(requests(VERB_SYNC), 0);
        pair_settle(&pair.holder);
        assert_int_equal(r->queue.buffer_count, is == BEHIND_READ || is == OTHER_MEMORY);
        assert_int_equal(pool_has_room(r, POOL_WRITES, QUEUE_LEN), is != OTHER_MEMORY);
    }
}

TEST(test_a_durable_write_replaces_only_a_sync_that_covers_nothing_else)
{
    enum { REPLACES, NOT_ALLOWED, TWO_WRITES, ENDED_WRITE, CHECKSUMS };

    for (int is = REPLACES; is <= CHECKSUMS; is++) {
        struct replica *r = begin();
        const struct buffer *write, *later;

        r->cfg.joins_syncs = is != NOT_ALLOWED;
        if (is == TWO_WRITES || is == ENDED_WRITE)
            (void)queue_sectors(9, 1);
        if (is == ENDED_WRITE)
            pair_settle(&pair.holder);
        write = queue_sectors(1, 1);
        queue_sync(r, is == CHECKSUMS);
        later = queue_sectors(5, 1);
        queue_step(r);
        assert_int_equal(write->operation.request.is_durable, is == REPLACES);
        assert_false(later->operation.request.is_durable);
        pair_settle(&pair.holder);
        assert_int_equal(requests(VERB_SYNC), is != REPLACES);
    }
}

TEST(test_a_read_is_split_for_the_application_a_slow_disk_or_a_bad_sector)
{
    static const struct {
        enum pool_name pool;
        bool is_in_use;
        size_t window, sector, count, bad_sector;
        const char *parts; /* sectors */
    } rows[] = {
        { POOL_BACKGROUND, false, 4 * EXTENT_LEN, 4, 4, 0, "4" },
        { POOL_BACKGROUND, false, 4 * EXTENT_LEN - 1, 4, 4, 0, "22" },
        { POOL_BACKGROUND, true, QUEUE_LEN, 4, 4, 0, "22" },
        { POOL_READS, true, 1, 4, 4, 0, "4" },
        { POOL_BACKGROUND, true, 1, 2, 4, 0, "4" },
        { POOL_BACKGROUND, true, 1, 4, 8, 0, "8" },
        { POOL_READS, true, 1, 1, 8, 2, "81211221" },
        { POOL_READS, true, 1, 2, 2, 3, "211" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct replica *r = begin();
        const struct buffer *b;

        r->used_at = rows[i].is_in_use ? r->now : 0;
        r->queue.window = rows[i].window;
        pair.holder.bad_sector = rows[i].bad_sector;
        b = load_sectors(rows[i].pool, rows[i].sector, rows[i].count);
        for (const char *part = rows[i].parts; *part != '\0'; part++) {
            assert_int_equal(b->operation.request.len / SECTOR_LEN, *part - '0');
            pair_end_first(&pair.holder, VERB_READ);
        }
        assert_int_equal(b->state, BUFFER_LOADED);
        for (size_t n = 0; n < rows[i].count; n++)
            assert_int_equal(b->data[n * SECTOR_LEN] != 0,
                             rows[i].sector + n == rows[i].bad_sector);
    }
}

TEST(test_a_cancelled_read_is_not_repeated)
{
    struct replica *r = begin();
    struct buffer *b = load_sectors(POOL_READS, 0, 8);

    pair.holder.bad_sector = 1;
    load_release(r, &b);
    pair_end_first(&pair.holder, VERB_READ);
    pair_assert_no_buffers(&pair.holder);
}

/* --- The disk's speed */

TEST(test_the_window_follows_the_time_of_a_write)
{
    static const struct {
        size_t window, sectors;
        mono_ns took;
        size_t next;
    } rows[] = { { 2048, 1, 400 * NS_PER_MS, 1024 },      { 2048, 1, 400 * NS_PER_MS - 1, 2048 },
                 { 300, 1, NS_PER_S, QUEUE_LEN / 64 },    { 2048, 32, 200 * NS_PER_MS, 2048 },
                 { 2048, 32, 200 * NS_PER_MS - 1, 2560 }, { 2048, 31, 0, 2048 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct replica *r = begin();

        assert_int_equal(r->queue.window, QUEUE_LEN / 8);
        r->queue.window = rows[i].window;
        r->queue.narrowed_at = r->now;
        (void)load_sectors(POOL_READS, 100, 1); /* which adds nothing to the effect */
        (void)queue_sectors(0, rows[i].sectors);
        queue_step(r);
        r->now += rows[i].took;
        pair_end_first(&pair.holder, VERB_READ);
        pair_end_first(&pair.holder, VERB_WRITE);
        assert_int_equal(r->queue.window, rows[i].next);
        (void)queue_sectors(0, rows[i].next / SECTOR_LEN);
        assert_false(queue_takes_writes(r));
    }
}

TEST(test_each_kind_of_request_hangs_after_its_time)
{
    for (enum disk_verb verb = VERB_READ; verb <= VERB_SAVE_STATE; verb++) {
        struct replica *r = begin();
        const bool is_watched = verb == VERB_READ || verb == VERB_SAVE_BITS;

        r->now += NS_PER_S;
        r->queue.sync.request.verb = verb;
        queue_submit(r, &r->queue.sync);
        r->now += (is_watched ? 8 : 30) * NS_PER_S - 1;
        assert_false(queue_hangs(r, 8 * NS_PER_S));
        r->now++;
        assert_true(queue_hangs(r, 8 * NS_PER_S));
        (void)queue_sectors(0, 1);
        queue_step(r);
        if (!is_watched)
            continue;
        pair_end_first(&pair.holder, VERB_WRITE);
        assert_false(queue_hangs(r, 8 * NS_PER_S));
        queue_step(r);
        r->now += 8 * NS_PER_S - 1;
        assert_false(queue_hangs(r, 8 * NS_PER_S));
        r->now++;
        assert_true(queue_hangs(r, 8 * NS_PER_S));
    }
}

TEST(test_only_what_a_flush_needs_is_progress)
{
    struct replica *r = begin();
    const uint64_t before = r->queue.progress;

    for (enum pool_name pool = POOL_BACKLOG; pool < POOL_COUNT; pool++) {
        (void)load_sectors(pool, 0, 1);
        pair_run(1000); /* in which the state is saved */
        assert_int_equal(r->queue.progress, before + 1);
    }
    (void)load_sectors(POOL_READS, 0, 1);
    for (int writes = 0; writes < 2; writes++, r->now += 30 * NS_PER_S) {
        (void)queue_sectors(1, 1);
        queue_step(r);
        pair_end_first(&pair.holder, VERB_WRITE);
        assert_int_equal(r->queue.progress, before + 2);
    }
}

/* --- Bitmaps */

static bool prepares(size_t extent, size_t count)
{
    return bits_prepare(HOLDER_REPLICA, BITMAP_MARKS, HOLDER_REPLICA->recent, extent * EXTENT_LEN,
                        count * EXTENT_LEN);
}

TEST(test_one_save_has_just_the_bytes_that_have_changed)
{
    static const size_t rows[][4] = {
        { 8, 23, 1, 2 }, { 24, 16, 2, 2 }, { 15, 15, 1, 1 }, { 7, 8, 0, 2 }
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct replica *r = begin();

        assert_false(prepares(rows[i][0], 1) || prepares(rows[i][1], 1));
        bits_step(r);
        assert_int_equal(r->bitmaps[BITMAP_MARKS].save.request.offset, rows[i][2]);
        assert_int_equal(r->bitmaps[BITMAP_MARKS].save.request.len, rows[i][3]);
        pair_settle(&pair.holder);
        assert_true(prepares(rows[i][0], 1) && prepares(rows[i][1], 1));
        assert_false(prepares(rows[i][0] - 1, 2));
        pair_settle(&pair.holder);
        assert_true(prepares(rows[i][0] - 1, 2));
        assert_false(has_bit(r->recent, rows[i][0] + 2) && i < 3);
        pair_restart(&pair.holder);
        assert_true(prepares(rows[i][0], 1) && prepares(rows[i][1], 1));
    }
}

TEST(test_a_bit_that_a_later_save_clears_is_not_on_disk)
{
    struct replica *r = begin();

    assert_false(prepares(0, 1));
    bits_step(r);
    pair.holder.bitmaps[BITMAP_MARKS][0] = 0;
    assert_false(prepares(9, 1));
    assert_int_equal(bits_save_now(r, BITMAP_MARKS), 0);
    pair_settle(&pair.holder);
    assert_int_equal(pair.holder.costs.saves, 2);
    assert_true(prepares(9, 1));
    assert_false(prepares(0, 1));
    pair_settle(&pair.holder);
    assert_true(prepares(0, 1));
    pair.holder.bitmaps[BITMAP_MARKS][0] = 0;
    bits_save_soon(r, BITMAP_MARKS);
    bits_step(r);
    assert_false(prepares(0, 1));
}

/* --- Streams */

TEST(test_a_write_continues_a_stream_whose_end_it_touches)
{
    static const size_t rows[][3] = {
        { 20, 5, 15 }, { 15, 5, 10 }, { 15, 8, 13 }, { 21, 5, 5 }, { 14, 5, 5 }
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct replica *r = begin();

        assert_int_equal(streams_follow(r, 10, 10), 0);
        assert_int_equal(streams_follow(r, rows[i][0], rows[i][1]), rows[i][2] >= 10 ? 10 : 0);
        assert_int_equal(streams_follow(r, rows[i][0] + rows[i][1], 0), rows[i][2]);
    }
}

TEST(test_a_new_stream_replaces_one_that_has_ended_or_else_the_shortest)
{
    for (mono_ns idle = NS_PER_S - 1; idle <= NS_PER_S; idle++) {
        struct replica *r = begin();

        for (size_t i = 0; i < 16; i++)
            (void)streams_follow(r, 100 * i + 1, i == 9 ? 5 : 10);
        r->now += idle;
        for (size_t i = 0; i < 16; i++)
            if (i != 3)
                (void)streams_follow(r, 100 * i + 1, i == 9 ? 5 : 10);
        (void)streams_follow(r, 5000, 1);
        assert_int_equal(r->streams.items[idle == NS_PER_S ? 3 : 9].end, 5001);
    }
}

TEST(test_zeros_are_written_when_a_log_has_under_four_steps_of_them_left)
{
    enum trouble { NONE, COLD, HAS_CHECKSUM, HAS_DATA, CLOSING };
    static const struct {
        size_t end, step, filled_end; /* sectors */
        enum trouble trouble;
        size_t read, written;
    } rows[] = { { 8, 2, 0, NONE, 1, 4 },         { 8, 3, 0, NONE, 0, 0 },
                 { 8, 0, 0, NONE, 0, 0 },         { 8, 1, 11, NONE, 1, 4 },
                 { 8, 1, 12, NONE, 0, 0 },        { 124, 1, 126, NONE, 1, 2 },
                 { 128, 1, 0, NONE, 0, 0 },       { 8, 1, 0, COLD, 0, 0 },
                 { 8, 1, 0, HAS_CHECKSUM, 0, 0 }, { 8, 1, 0, HAS_DATA, 1, 0 },
                 { 8, 1, 0, CLOSING, 0, 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct replica *r = begin();
        struct write_stream *s = r->streams.items;

        s[0] = s[1] = (struct write_stream){ rows[i].end * SECTOR_LEN,
                                             .unsynced_len = rows[i].step * SECTOR_LEN,
                                             .filled_end = rows[i].filled_end * SECTOR_LEN };
        pair.holder.has_cold_checksums = rows[i].trouble == COLD;
        pair.holder.checksums[9 * REPLICA_CHECKSUM_LEN] = rows[i].trouble == HAS_CHECKSUM;
        pair.holder.image[9 * SECTOR_LEN] = rows[i].trouble == HAS_DATA;
        r->is_closing = rows[i].trouble == CLOSING;
        streams_sync_has_begun(r);
        pair_settle(&pair.holder);
        assert_int_equal(pair.holder.costs.reads, rows[i].read);
        assert_int_equal(pair.holder.costs.written, rows[i].written * SECTOR_LEN);
        assert_int_equal(s[0].unsynced_len, 0);
        assert_true(rows[i].read == 0 || s[1].filled_end < s[0].filled_end); /* one at a time */
        pair_assert_no_buffers(&pair.holder);
    }
}

/* --- The backlog */

static struct replica *begin_with_point(void)
{
    pair_begin(DAY_OF_POINTS);
    (void)pair_write(0, 128, 1);
    points_take_now(HOLDER_REPLICA);
    pair_run(50);
    pair.holder.stuck_verbs = 1 << VERB_READ;
    return HOLDER_REPLICA;
}

TEST(test_old_content_is_read_within_the_window_unless_an_earlier_write_reads_it)
{
    static const struct {
        size_t sector, count, spare_window, reads;
    } rows[] = {
        { 10, 3, 1, 1 }, { 11, 1, 1, 1 }, { 9, 2, 1, 2 }, { 12, 2, 1, 2 }, { 50, 1, 0, 1 }
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_with_point()->queue.window = 3 * SECTOR_LEN + rows[i].spare_window;
        (void)pair_write(10, 3, 2);
        (void)pair_write(rows[i].sector, rows[i].count, 2);
        assert_int_equal(requests(VERB_READ), rows[i].reads);
    }
}

TEST(test_after_a_new_point_all_waiting_writes_read_together_and_the_first_gets_memory)
{
    for (int is_short = 0; is_short <= 1; is_short++) {
        struct replica *r = begin_with_point();
        uint64_t last;

        pair.holder.stuck_verbs = 0;
        (void)pair_write(10, 10, 2);
        pair_run(50);
        pair.holder.stuck_verbs = 1 << VERB_READ;
        if (is_short == 1)
            (void)buffer_new(r, POOL_BACKLOG, QUEUE_LEN - 2 * SECTOR_LEN);
        (void)pair_write(50, 1, 2);
        (void)pair_write(11, 2, 2);
        (void)pair_write(15, 1, 2);
        last = pair_write(60, 1, 2);
        assert_int_equal(requests(VERB_READ), 2);
        pair_end_first(&pair.holder, VERB_READ);
        pair_end_first(&pair.holder, VERB_READ);
        r->queue.window = SECTOR_LEN; /* so that only one is applied */
        backlog_step(r);
        r->queue.window = QUEUE_LEN;
        points_take_now(r);
        pair_run(TICK_MS);
        assert_int_equal(requests(VERB_READ), is_short == 1 ? 1 : 2);
        pair.holder.stuck_verbs = 0;
        pair_run(50);
        assert_int_equal(replica_flushed(r), last);
    }
}

TEST(test_a_mirror_lets_messages_pass_four_comparisons_of_other_extents)
{
    static const struct {
        size_t comparisons, sector, writes;
    } rows[] = { { 2, 3, 1 }, { 2, 4, 0 }, { 2, 11, 0 }, { 2, 12, 1 }, { 4, 0, 1 }, { 5, 0, 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        (void)begin();
        pair.mirror.stuck_verbs = 1 << VERB_READ;
        for (size_t extent = 1; extent <= rows[i].comparisons; extent++)
            pair_deliver(&pair.mirror,
                         (struct message){ MESSAGE_COMPARE, extent,
                                           .data = slice_of(zeros, 2 * BLOCK_HASH_LEN) });
        pair_deliver(&pair.mirror, (struct message){ .kind = MESSAGE_FLUSH, .at = EXTENT_LEN + 1 });
        pair_deliver(&pair.mirror, (struct message){ MESSAGE_WRITE, rows[i].sector * SECTOR_LEN,
                                                     .data = slice_of(zeros, SECTOR_LEN) });
        pair_settle(&pair.mirror);
        assert_int_equal(pair.mirror.costs.writes, rows[i].writes);
        pair_disconnect();
        pair.mirror.stuck_verbs = 0;
        pair_settle(&pair.mirror);
        pair_assert_no_buffers(&pair.mirror);
    }
}

TEST(test_a_write_waits_for_each_of_the_two_bitmaps)
{
    for (enum replica_bitmap saved = 0; saved < BITMAP_COUNT; saved++) {
        struct replica *r = begin();

        assert_false(replica_prepare_bits(r, 0, SECTOR_LEN));
        assert_int_equal(bits_save_now(r, saved), 0);
        assert_false(replica_prepare_bits(r, 0, SECTOR_LEN));
    }
}

TEST(test_a_long_write_is_sent_in_pieces_and_forces_a_flush)
{
    static uint8_t data[REPLICA_DATA_LEN_MAX + SECTOR_LEN];
    const struct message *last = &pair.holder.last_sent[MESSAGE_WRITE];
    struct replica *r = begin();

    pair.is_cut = true;
    holder_send_write(r, &r->session, EXTENT_LEN, slice_of(data, sizeof(data)));
    assert_int_equal(pair.holder.costs.sent[MESSAGE_WRITE], 2);
    assert_int_equal(last->at, EXTENT_LEN + REPLICA_DATA_LEN_MAX);
    assert_ptr_equal(last->data.ptr, data + REPLICA_DATA_LEN_MAX);
    assert_int_equal(last->data.len, SECTOR_LEN);
    assert_int_equal(pair_step_at(&pair.holder, pair.now), 0);
    assert_int_equal(pair.holder.costs.sent[MESSAGE_FLUSH], 1);
}

TEST(test_a_joined_write_grows_to_half_an_extent)
{
    struct replica *r = begin();

    for (size_t sector = 0; sector < 3; sector++)
        (void)queue_sectors(sector, 1);
    queue_step(r);
    assert_int_equal(requests(VERB_WRITE), 2);
}

TEST(test_no_write_takes_the_memory_that_an_earlier_one_waits_for)
{
    struct replica *r = begin_with_point();

    (void)buffer_new(r, POOL_BACKLOG, QUEUE_LEN - 2 * SECTOR_LEN);
    (void)pair_write(10, 1, 2);
    (void)pair_write(20, 2, 2);
    (void)pair_write(30, 1, 2);
    assert_int_equal(requests(VERB_READ), 1);
}

TEST(test_a_bitmap_has_one_save_under_way)
{
    struct replica *r = begin();

    for (size_t extent = 0; extent < EXTENTS; extent += 16) {
        assert_false(prepares(extent, 1));
        bits_step(r);
        assert_int_equal(requests(VERB_SAVE_BITS), 1);
    }
}

TEST(test_cold_checksums_wait_for_memory)
{
    struct replica *r = begin();
    struct entry e = { 0 };

    pair.holder.has_cold_checksums = true;
    (void)buffer_new(r, POOL_BACKLOG, QUEUE_LEN);
    assert_int_equal(entry_load_checksums(r, &e, 0, SECTOR_LEN), LACKS_MEMORY);
}

TEST(test_a_joined_write_waits_once_for_an_earlier_read)
{
    (void)begin();
    (void)load_sectors(POOL_READS, 0, 2);
    (void)queue_sectors(0, 1);
    (void)queue_sectors(1, 1);
    pair_settle(&pair.holder);
    assert_int_equal(pair.holder.costs.writes, 1);
}

TEST(test_time_with_a_full_backlog_is_no_silence)
{
    (void)begin();
    while (replica_can_receive(MIRROR_REPLICA))
        pair_deliver(&pair.mirror,
                     (struct message){ MESSAGE_WRITE, .data = slice_of(zeros, SECTOR_LEN) });
    for (int steps = 0; steps < 2; steps++)
        (void)pair_step_at(&pair.mirror, pair.now + SILENCE_NS);
    assert_true(pair.mirror.is_connected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_each_pool_hands_out_its_own_aligned_sectors, pair_end),
        cmocka_unit_test_teardown(test_used_memory_is_released_at_most_every_five_seconds,
                                  pair_end),
        cmocka_unit_test_teardown(test_the_backlog_is_limited_by_entries_and_by_bytes, pair_end),
        cmocka_unit_test_teardown(test_a_load_gets_the_part_of_a_later_write_that_it_overlaps,
                                  pair_end),
        cmocka_unit_test_teardown(test_checksums_are_fetched_beside_writes_and_reads_beside_reads,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_write_joins_only_a_waiting_neighbour, pair_end),
        cmocka_unit_test_teardown(
            test_a_durable_write_replaces_only_a_sync_that_covers_nothing_else, pair_end),
        cmocka_unit_test_teardown(
            test_a_read_is_split_for_the_application_a_slow_disk_or_a_bad_sector, pair_end),
        cmocka_unit_test_teardown(test_a_cancelled_read_is_not_repeated, pair_end),
        cmocka_unit_test_teardown(test_the_window_follows_the_time_of_a_write, pair_end),
        cmocka_unit_test_teardown(test_each_kind_of_request_hangs_after_its_time, pair_end),
        cmocka_unit_test_teardown(test_only_what_a_flush_needs_is_progress, pair_end),
        cmocka_unit_test_teardown(test_one_save_has_just_the_bytes_that_have_changed, pair_end),
        cmocka_unit_test_teardown(test_a_bit_that_a_later_save_clears_is_not_on_disk, pair_end),
        cmocka_unit_test_teardown(test_a_write_continues_a_stream_whose_end_it_touches, pair_end),
        cmocka_unit_test_teardown(
            test_a_new_stream_replaces_one_that_has_ended_or_else_the_shortest, pair_end),
        cmocka_unit_test_teardown(
            test_zeros_are_written_when_a_log_has_under_four_steps_of_them_left, pair_end),
        cmocka_unit_test_teardown(
            test_old_content_is_read_within_the_window_unless_an_earlier_write_reads_it, pair_end),
        cmocka_unit_test_teardown(
            test_after_a_new_point_all_waiting_writes_read_together_and_the_first_gets_memory,
            pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_lets_messages_pass_four_comparisons_of_other_extents, pair_end),
        cmocka_unit_test_teardown(test_a_write_waits_for_each_of_the_two_bitmaps, pair_end),
        cmocka_unit_test_teardown(test_a_long_write_is_sent_in_pieces_and_forces_a_flush, pair_end),
        cmocka_unit_test_teardown(test_a_joined_write_grows_to_half_an_extent, pair_end),
        cmocka_unit_test_teardown(test_no_write_takes_the_memory_that_an_earlier_one_waits_for,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_bitmap_has_one_save_under_way, pair_end),
        cmocka_unit_test_teardown(test_cold_checksums_wait_for_memory, pair_end),
        cmocka_unit_test_teardown(test_a_joined_write_waits_once_for_an_earlier_read, pair_end),
        cmocka_unit_test_teardown(test_time_with_a_full_backlog_is_no_silence, pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
