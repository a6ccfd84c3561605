/* What a thin image allocates and frees, and what its copies do on a full disk. */
#include <errno.h>

#include "tests/unit/mirror/protocol/support_pair.h"

#define EXTENT_SECTORS (EXTENT_LEN / SECTOR_LEN)

static void begin(bool is_mirror_thin, unsigned protocol)
{
    pair_begin(0);
    pair.protocol = protocol;
    pair.holder.is_thin = true;
    pair.mirror.is_thin = is_mirror_thin;
    pair_restart(&pair.holder);
    pair_restart(&pair.mirror);
    for (int i = 0; i < 2; i++) { /* a new epoch, and then the mirror's place in it */
        struct mirror_status holder;

        pair_command();
        pair_run(100);
        holder = HOLDER_STATUS;
        assert_true(mirror_set_grant(&pair.command.set, &holder));
    }
    pair_command();
    pair_forget_costs();
}

static void discard(uint64_t offset, uint64_t len)
{
    for (uint64_t taken; len > 0; offset += taken, len -= taken)
        assert_int_not_equal(taken = replica_discard(HOLDER_REPLICA, offset, len), 0);
    replica_flush(HOLDER_REPLICA);
    pair_run(50);
    assert_int_equal(replica_flushed(HOLDER_REPLICA), replica_accepted(HOLDER_REPLICA));
}

static void write_and_wait(size_t sector, size_t count)
{
    (void)pair_write(sector, count, 7);
    pair_run(50);
}

TEST(test_an_extent_is_allocated_once_and_again_after_a_discard)
{
    begin(true, REPLICA_PROTOCOL);
    write_and_wait(3 * EXTENT_SECTORS + 2, 1);
    write_and_wait(3 * EXTENT_SECTORS, 1);
    assert_int_equal(pair.holder.costs.allocations, 1);
    assert_int_equal(pair.holder.last_allocation.offset, 3 * EXTENT_LEN);
    assert_int_equal(pair.holder.last_allocation.len, EXTENT_LEN);
    assert_true(pair.holder.last_allocation.is_for_holder);
    assert_false(pair.mirror.last_allocation.is_for_holder);
    discard(3 * EXTENT_LEN, SECTOR_LEN);
    write_and_wait(3 * EXTENT_SECTORS, 1);
    assert_int_equal(pair.holder.costs.allocations, 2);
    assert_int_equal(pair.mirror.costs.allocations, 2);
}

TEST(test_a_sequential_writer_gets_space_ahead_unless_the_disk_refuses_that)
{
    begin(true, REPLICA_PROTOCOL);
    write_and_wait(0, 8 * EXTENT_SECTORS);
    write_and_wait(8 * EXTENT_SECTORS, 5 * EXTENT_SECTORS);
    assert_int_equal(pair.holder.last_allocation.len, 9 * EXTENT_LEN);
    write_and_wait(13 * EXTENT_SECTORS, 4 * EXTENT_SECTORS);
    pair.holder.stuck_verbs = 1 << VERB_ALLOCATE;
    (void)pair_write(17 * EXTENT_SECTORS, EXTENT_SECTORS, 7);
    pair.holder.allocation_error = -ENOSPC;
    pair_end_first(&pair.holder, VERB_ALLOCATE);
    assert_false(HOLDER_STATUS.lacks_room);
    pair.holder.allocation_error = 0;
    pair.holder.stuck_verbs = 0;
    pair_settle(&pair.holder);
    assert_int_equal(pair.holder.last_allocation.len, EXTENT_LEN);
}

TEST(test_a_discard_frees_only_what_was_used_and_any_mirror_gets_its_zeros)
{
    static const struct {
        bool is_thin;
        unsigned protocol;
        size_t punched, messages;
    } rows[] = { { true, 5, EXTENT_LEN, 1 }, { false, 5, 0, 1 }, { true, 4, 0, 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin(rows[i].is_thin, rows[i].protocol);
        write_and_wait(5 * EXTENT_SECTORS, EXTENT_SECTORS);
        discard(0, IMAGE_LEN);
        assert_int_equal(pair.holder.costs.punched, EXTENT_LEN);
        assert_int_equal(pair.mirror.costs.punched, rows[i].punched);
        assert_int_equal(pair.holder.costs.sent[MESSAGE_ZEROS], rows[i].messages);
        assert_true(is_all_zeros(pair.holder.image, IMAGE_LEN));
        assert_true(is_all_zeros(pair.mirror.image, IMAGE_LEN));
        assert_int_equal(replica_discard(HOLDER_REPLICA, IMAGE_LEN, SECTOR_LEN), 0);
    }
}

TEST(test_a_mirror_that_has_missed_a_discard_frees_that_space_too)
{
    begin(true, REPLICA_PROTOCOL);
    write_and_wait(0, EXTENT_SECTORS);
    pair_cut();
    (void)mirror_set_drop(&pair.command.set);
    pair_command();
    discard(0, EXTENT_LEN);
    pair.is_cut = false;
    pair_run(200);
    assert_int_equal(pair.mirror.costs.punched, EXTENT_LEN);
}

TEST(test_a_holder_without_space_waits_and_then_resigns)
{
    uint64_t write;

    begin(true, REPLICA_PROTOCOL);
    pair.holder.allocation_error = -ENOSPC;
    write = pair_write(0, 1, 7);
    pair_run(7900);
    assert_true(HOLDER_STATUS.lacks_room && HOLDER_STATUS.is_serving);
    assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
    assert_int_equal(pair.holder.costs.writes + pair.mirror.costs.writes, 0);
    assert_in_range(pair.holder.costs.allocations, 30, 33);
    pair_run(200);
    assert_int_equal(HOLDER_STATUS.wish, WISH_RESIGN);
    pair.holder.allocation_error = 0;
    pair_run(300);
    assert_int_equal(replica_flushed(HOLDER_REPLICA), write);
    assert_false(HOLDER_STATUS.lacks_room);
    assert_int_equal(HOLDER_STATUS.wish, WISH_NONE);
}

TEST(test_a_mirror_without_space_leaves_at_once_and_returns_when_it_has_some)
{
    uint64_t write;

    begin(true, REPLICA_PROTOCOL);
    pair.mirror.allocation_error = -ENOSPC;
    write = pair_write(0, 1, 7);
    pair_run(50);
    assert_int_equal(replica_flushed(HOLDER_REPLICA), write);
    assert_true(MIRROR_STATUS.is_behind && MIRROR_STATUS.lacks_room);
    pair_run(9000);
    assert_int_equal(pair.mirror.costs.allocations, 1);
    pair.mirror.allocation_error = 0;
    pair_run(2000);
    assert_false(MIRROR_STATUS.is_behind || MIRROR_STATUS.lacks_room);
    assert_int_equal(pair.mirror.image[0], 7);
}

TEST(test_a_mirror_without_space_frees_what_was_discarded_before_it_asks_for_more)
{
    begin(true, REPLICA_PROTOCOL);
    write_and_wait(4 * EXTENT_SECTORS, EXTENT_SECTORS);
    write_and_wait(9 * EXTENT_SECTORS, EXTENT_SECTORS);
    pair.mirror.allocation_error = -ENOSPC;
    write_and_wait(0, 1);
    write_and_wait(6 * EXTENT_SECTORS, 1);
    discard(4 * EXTENT_LEN, EXTENT_LEN);
    discard(9 * EXTENT_LEN, EXTENT_LEN);
    pair_run(11000);
    assert_int_equal(pair.mirror.costs.punched, 2 * EXTENT_LEN);
    assert_true(MIRROR_STATUS.is_behind);
    pair.mirror.allocation_error = 0;
    pair_run(11000);
    assert_false(MIRROR_STATUS.is_behind);
    assert_memory_equal(pair.mirror.image, pair.holder.image, IMAGE_LEN);
}

/* The first pass waits for the mirror's disk at extent 9, and has passed over extent 0. */
static void begin_freeing(void)
{
    begin(true, REPLICA_PROTOCOL);
    write_and_wait(9 * EXTENT_SECTORS, EXTENT_SECTORS);
    pair.mirror.allocation_error = -ENOSPC;
    write_and_wait(0, 1);
    discard(9 * EXTENT_LEN, EXTENT_LEN);
    pair.mirror.stuck_verbs = 1 << VERB_READ;
    pair_run(11000);
    assert_int_equal(HOLDER_REPLICA->session.comparison.window[0].extent, 9);
}

TEST(test_an_extent_that_was_passed_over_while_freeing_does_not_count_as_compared)
{
    begin_freeing();
    assert_false(compare_is_equal(HOLDER_REPLICA, 0));
    assert_int_equal(HOLDER_STATUS.remaining, 2 * EXTENT_LEN);
    assert_true(compare_is_equal(HOLDER_REPLICA, 20 * EXTENT_LEN));
    write_and_wait(20 * EXTENT_SECTORS, 1);
    assert_false(compare_is_equal(HOLDER_REPLICA, 20 * EXTENT_LEN));
}

TEST(test_a_write_while_freeing_is_compared_in_the_second_pass)
{
    begin_freeing();
    write_and_wait(20 * EXTENT_SECTORS, 1);
    pair.mirror.stuck_verbs = 0;
    pair.mirror.allocation_error = 0;
    pair_run(500);
    assert_false(MIRROR_STATUS.is_behind);
    assert_memory_equal(pair.mirror.image, pair.holder.image, IMAGE_LEN);
}

TEST(test_a_write_while_freeing_does_not_keep_the_mirror_from_making_room)
{
    begin_freeing();
    write_and_wait(20 * EXTENT_SECTORS, 1);
    assert_int_equal(replica_flushed(HOLDER_REPLICA), replica_accepted(HOLDER_REPLICA));
    pair.mirror.stuck_verbs = 0;
    pair_run(500);
    assert_int_equal(pair.mirror.costs.punched, EXTENT_LEN);
    pair.mirror.allocation_error = 0;
    pair_run(11000);
    assert_false(MIRROR_STATUS.is_behind);
    assert_memory_equal(pair.mirror.image, pair.holder.image, IMAGE_LEN);
}

TEST(test_any_other_error_of_an_allocation_is_one_of_the_disk)
{
    begin(true, REPLICA_PROTOCOL);
    pair.holder.allocation_error = -EIO;
    (void)pair_write(0, 1, 7);
    assert_int_equal(HOLDER_STATUS.disk_error, -EIO);
}

TEST(test_unused_extents_do_not_count_as_left_to_compare)
{
    begin(true, REPLICA_PROTOCOL);
    write_and_wait(4 * EXTENT_SECTORS, 1);
    write_and_wait(20 * EXTENT_SECTORS, 1);
    pair_compare(/*is_urgent=*/false);
    (void)pair_step_at(&pair.holder, pair.now);
    assert_int_equal(HOLDER_STATUS.remaining, 2 * EXTENT_LEN);
}

TEST(test_zeros_that_are_too_long_or_of_an_older_protocol_end_the_connection)
{
    static const struct {
        unsigned protocol;
        uint64_t at, len;
        bool is_taken;
    } rows[] = { { 5, 0, IMAGE_LEN, true },   { 4, 0, SECTOR_LEN, false },
                 { 5, 0, 0, false },          { 5, SECTOR_LEN, IMAGE_LEN, false },
                 { 5, 0, UINT64_MAX, false }, { 5, 1, SECTOR_LEN, false } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin(true, rows[i].protocol);
        pair_deliver(&pair.mirror,
                     (struct message){ MESSAGE_ZEROS, rows[i].at, rows[i].len, { 0 } });
        assert_int_equal(pair.mirror.is_connected, rows[i].is_taken);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_an_extent_is_allocated_once_and_again_after_a_discard,
                                  pair_end),
        cmocka_unit_test_teardown(
            test_a_sequential_writer_gets_space_ahead_unless_the_disk_refuses_that, pair_end),
        cmocka_unit_test_teardown(
            test_a_discard_frees_only_what_was_used_and_any_mirror_gets_its_zeros, pair_end),
        cmocka_unit_test_teardown(test_a_mirror_that_has_missed_a_discard_frees_that_space_too,
                                  pair_end),
        cmocka_unit_test_teardown(test_a_holder_without_space_waits_and_then_resigns, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_without_space_leaves_at_once_and_returns_when_it_has_some, pair_end),
        cmocka_unit_test_teardown(
            test_a_mirror_without_space_frees_what_was_discarded_before_it_asks_for_more, pair_end),
        cmocka_unit_test_teardown(
            test_an_extent_that_was_passed_over_while_freeing_does_not_count_as_compared, pair_end),
        cmocka_unit_test_teardown(
            test_a_write_while_freeing_does_not_keep_the_mirror_from_making_room, pair_end),
        cmocka_unit_test_teardown(test_a_write_while_freeing_is_compared_in_the_second_pass,
                                  pair_end),
        cmocka_unit_test_teardown(test_any_other_error_of_an_allocation_is_one_of_the_disk,
                                  pair_end),
        cmocka_unit_test_teardown(test_unused_extents_do_not_count_as_left_to_compare, pair_end),
        cmocka_unit_test_teardown(
            test_zeros_that_are_too_long_or_of_an_older_protocol_end_the_connection, pair_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
