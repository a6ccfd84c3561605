/* The records of a mirrored volume: its in-sync list, generations, lost sectors, and what a doubt cancels. */
#include "node/shared/object/volume_mirror.h"
#include "tests/support/unit.h"

static void expect_set(const struct mirror_set *s, uint64_t epoch, uint64_t version,
                       bool is_in_sync)
{
    assert_int_equal(s->epoch, epoch);
    assert_int_equal(s->version, version);
    assert_int_equal(s->is_in_sync, is_in_sync);
}

TEST(test_a_wish_is_granted_once_and_for_the_version_that_it_has_seen)
{
    static const struct {
        enum mirror_wish wish;
        bool was_in_sync, is_behind, is_granted, is_in_sync;
    } rows[] = {
        { .wish = WISH_NONE },
        { WISH_ADD, .is_granted = true, .is_in_sync = true },
        { WISH_DROP, .was_in_sync = true, .is_granted = true },
        { WISH_DROP, .is_granted = true },
        { WISH_RESTART, .was_in_sync = true, .is_granted = true },
        { .wish = WISH_RESIGN },
        { WISH_RESIGN, .is_behind = true, .is_granted = true, .is_in_sync = true },
        { WISH_RESIGN, .was_in_sync = true, .is_behind = true, .is_in_sync = true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct mirror_set s = { .is_in_sync = rows[i].was_in_sync };
        const struct mirror_status holder = { .wish = rows[i].wish,
                                              .is_behind = rows[i].is_behind };

        assert_int_equal(mirror_set_grant(&s, &holder), rows[i].is_granted);
        assert_false(mirror_set_grant(&s, &holder));
        expect_set(&s, rows[i].wish == WISH_RESTART, rows[i].is_granted, rows[i].is_in_sync);
    }
}

TEST(test_only_a_mirror_in_sync_is_dropped_or_promoted_and_each_change_has_a_version)
{
    struct mirror_set s = { .holder.key = { 1 }, .mirror.key = { 2 }, .is_in_sync = true };

    assert_true(mirror_set_drop(&s));
    assert_false(mirror_set_drop(&s));
    assert_false(mirror_set_promote(&s));
    expect_set(&s, 0, 1, false);
    s.is_in_sync = true;
    assert_true(mirror_set_promote(&s));
    expect_set(&s, 1, 2, false);
    assert_int_equal(s.holder.key[0], 2);
    assert_int_equal(s.mirror.key[0], 1);
    s.is_in_sync = true;
    mirror_set_grow(&s, 5);
    assert_int_equal(s.size, 5);
    mirror_set_replace(&s, &(struct mirror_copy){ 0 });
    expect_set(&s, 1, 4, false);
    assert_false(mirror_copy_is_made(&s.mirror));
}

TEST(test_a_lower_generation_is_a_reset_disk_only_in_a_copy_that_is_alone)
{
#define AT(n) .key = { 1 }, .generation = n
    static const struct {
        struct mirror_status status;
        enum { IGNORED, TAKEN, WENT_BACK } result;
    } rows[] = {
        { { .generation = 0 }, IGNORED },
        { { AT(5) }, TAKEN },
        { { AT(4) }, WENT_BACK },
        { { AT(4), .is_serving = true }, TAKEN },
        { { AT(4), .is_connected = true }, TAKEN },
        { { AT(4), .is_connected = true, .is_partial = true }, IGNORED },
        { { AT(4), .is_connected = true, .is_behind = true }, IGNORED },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct mirror_view view = { .generation = 5, .went_back = rows[i].result == TAKEN };

        mirror_view_follow_generation(&view, &rows[i].status);
        assert_int_equal(view.generation, rows[i].result == TAKEN ? rows[i].status.generation : 5);
        assert_int_equal(view.went_back, rows[i].result == WENT_BACK);
    }
}

TEST(test_each_lost_sector_takes_one_slot_while_there_is_room)
{
    struct mirror_losses l = { 0 };
    uint64_t sector;

    for (uint64_t i = 0; i <= MIRROR_LOSSES_MAX; i++) {
        mirror_losses_add(&l, i);
        mirror_losses_add(&l, i);
        assert_int_equal(mirror_losses_have(&l, i), i < MIRROR_LOSSES_MAX);
    }
    for (size_t i = 0; i < MIRROR_LOSSES_MAX; i++) {
        assert_false(mirror_losses_are_none(&l));
        assert_true(mirror_losses_get(&l, i, &sector));
        assert_int_equal(sector, i);
        mirror_losses_remove(&l, i);
        assert_false(mirror_losses_get(&l, i, &sector));
    }
    assert_true(mirror_losses_are_none(&l));
}

TEST(test_a_doubt_cancels_all_requests_but_a_rewind_that_writes)
{
    static const enum rewind_step steps[] = { REWIND_NONE, REWIND_STOPPING, REWIND_WRITING };

    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        const bool writes = steps[i] == REWIND_WRITING, has_mirror = i > 0;
        struct volume_mirror m = { .set = { .size = 5, .mirror.key = { has_mirror } },
                                   .phase = MIRROR_STOPPING,
                                   .fsck_due = 1,
                                   .former.key = { 1 },
                                   .points.rewind = { .id = { "a" }, .step = steps[i] } };

        mirror_doubt(&m);
        assert_true(m.of_holder.is_in_doubt);
        assert_int_equal(m.of_mirror.is_in_doubt, has_mirror);
        assert_int_equal(m.size, 5);
        assert_int_equal(m.fsck_due, 0);
        assert_false(mirror_copy_is_made(&m.former));
        assert_int_equal(m.phase, writes ? MIRROR_UNMOUNTING : MIRROR_ON);
        assert_int_equal(mirror_is_rewound(&m), writes);
        assert_int_equal(id_is_none(&m.points.rewind.id), steps[i] == REWIND_STOPPING);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_wish_is_granted_once_and_for_the_version_that_it_has_seen),
        cmocka_unit_test(
            test_only_a_mirror_in_sync_is_dropped_or_promoted_and_each_change_has_a_version),
        cmocka_unit_test(test_a_lower_generation_is_a_reset_disk_only_in_a_copy_that_is_alone),
        cmocka_unit_test(test_each_lost_sector_takes_one_slot_while_there_is_room),
        cmocka_unit_test(test_a_doubt_cancels_all_requests_but_a_rewind_that_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
