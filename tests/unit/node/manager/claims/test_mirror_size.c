/* The sizes that Shoal chooses for a mirrored volume. The tables count in MiB; a room of 0 is unknown. */
#include "node/manager/claims/claim.h"
#include "node/manager/claims/mirror_size.h"
#include "node/shared/object/volume_mirror.h"
#include "tests/unit/node/manager/support_mirror_sketch.h"

#define LARGEST (MIRROR_SIZE_MAX / MIB)

static struct fixture {
    struct sketch sketch;
    struct store *store;
    struct plan p;
    struct volume *v;
    struct node *holder;
} f;

static void begin(const char *baseline, const char *change, uint64_t room)
{
    f = (struct fixture){ 0 };
    f.store = sketch_store(&f.sketch, baseline, change);
    plan_init(&f.p, f.store, (struct control_time){ .wall = STATE_NOW }, NULL);
    f.v = plan_edit_volume(&f.p, &sketch_get(&f.p, "v1")->id);
    f.holder = plan_edit_node(&f.p, &f.v->node_id);
    f.holder->description.disk_room = room * MIB;
}

static void end(void)
{
    plan_deinit(&f.p);
    sketch_clear(&f.sketch);
    store_free(f.store);
}

TEST(test_without_thin_images_the_first_size_follows_the_files_and_the_free_space)
{
    static const struct {
        const char *change;
        uint64_t room, files, size;
    } rows[] = {
        { "", 0, 0, 2048 },
        { "", 4095, 0, 128 },
        { "", 1, 0, 128 },
        { "", 0, 8192, 20480 + 64 },   /* 40 % full */
        { "", 0, 10240, 16384 + 64 },  /* a large one grows later */
        { "", 3000, 1024, 1472 + 64 }, /* half of the room */
        { "", 1, 1024, 1280 + 64 },    /* a quarter for the file system */
        { "", 0, LARGEST, LARGEST },
        { LISTS(h1, v1) ".size=1073741824", 1, 1, 1280 + 64 },
        { "v1.clone.files=1073741824", 1, 4096, 1280 + 64 },
        { "v1.clone.size=1073741824", 2048, 0, 1024 },
        { "v1.clone.size=1073741824", 2047, 0, 128 },
        { "v1.name=other", 1, 0, 128 },
        { MIRRORED, 0, 0, 32 },
    };
    struct wanted_volume w = { .name = "v1", .mirror_size = 32 * MIB };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin("h1 v1", rows[i].change, rows[i].room);
        w.first_bytes = rows[i].files * MIB;
        w.is_sized_by_shoal = false;
        assert_int_equal(mirror_size_at_first(&f.p, &w, f.holder).mirror_size, 32 * MIB);
        assert_int_equal(mirror_size_at_least(&w), 32 * MIB);
        w.is_sized_by_shoal = true;
        assert_int_equal(mirror_size_at_first(&f.p, &w, f.holder).mirror_size, rows[i].size * MIB);
        if (rows[i].room == 0)
            assert_int_equal(mirror_size_at_first(&f.p, &w, NULL).mirror_size, rows[i].size * MIB);
        if (rows[i].room == 1 && *rows[i].change == '\0')
            assert_int_equal(mirror_size_at_least(&w), rows[i].size * MIB);
        end();
    }
}

TEST(test_a_volume_grows_ahead_of_its_files_as_far_as_both_disks_allow)
{
    static const struct {
        const char *change;
        uint64_t room, size, percent, next;
        const char *blocker;
    } rows[] = {
        { "", 16384, 128, 15, 128, "" },
        { "", 16384, 128, 16, 1024, "" },
        { "", 0, 16384, 50, 16384, "" },
        { "", 0, 16384, 51, 32768, "" },
        { "", 0, 32768, 70, 32768, "" },
        { "", 0, 32768, 71, 49152, "" },
        { "", 0, 131072, 71, 163840, "" },
        { "", 0, LARGEST - 64, 71, LARGEST, "" },
        { "", 128, 4096, 51, 4160, "" },
        { "", 127, 4096, 51, 4096, "h1" },
        { "", 127, 4096, 50, 4096, "" },
        { "h2.disk_room=1048576", 2, 4096, 51, 4096, "h2" },
        { "h2.disk_room=1048576", 1, 4096, 51, 4096, "h1" },
        { "v1.refused_size=8589934592", 0, 4096, 51, 6144, "" },
        { "v1.refused_size=4294967296", 0, 4096, 51, 8192, "" },
        { "v1.is_mounted=", 0, 4096, 51, 4096, "" },
        { "v1.growth=resizing", 0, 4096, 51, 4096, "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct node *blocker;

        begin(MIRRORED, rows[i].change, rows[i].room);
        f.v->mirror->size = f.v->mirror->set.size = rows[i].size * MIB;
        f.v->mirror->used_percent = (uint32_t)rows[i].percent;
        assert_int_equal(mirror_size_next(&f.p, f.v), rows[i].next * MIB);
        blocker = mirror_size_blocker(&f.p, f.v);
        assert_string_equal(blocker == NULL ? "" : blocker->description.hostname, rows[i].blocker);
        assert_int_equal(mirror_size_is_blocked_by(f.v, f.holder), blocker != NULL);
        f.v->mirror->size += 2 * MIB; /* a request that is under way stays as it is */
        assert_int_equal(mirror_size_next(&f.p, f.v), f.v->mirror->size);
        end();
    }
}

TEST(test_incoming_files_get_room_to_spare_if_the_disks_have_it)
{
    static const struct {
        uint64_t room, needed, size;
    } rows[] = { { 0, 100, 192 },           { 0, 8192, 16384 }, { 0, 10240, 12800 },
                 { 2048, 1000, 64 + 1024 }, { 1, 1000, 1000 },  { 0, LARGEST, LARGEST } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin(MIRRORED, "", rows[i].room);
        assert_int_equal(mirror_size_to_hold(&f.p, f.v, rows[i].needed * MIB), rows[i].size * MIB);
        end();
    }
}

TEST(test_a_new_volume_is_thin_and_as_large_as_the_free_space_if_all_nodes_know_that)
{
    static const struct {
        uint64_t room, files, size;
    } rows[] = { { 4095, 0, 128 },    { 4096, 0, 4096 },    { 40000, 0, 40960 },
                 { 40961, 0, 49152 }, { 1000, 4000, 6144 }, { 4 * LARGEST, 0, LARGEST } };
    struct wanted_volume w = { .name = "v1", .is_sized_by_shoal = true };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct wanted_volume sized;

        begin("h1 v1", "", rows[i].room);
        w.first_bytes = rows[i].files * MIB;
        sized = mirror_size_at_first(&f.p, &w, f.holder);
        assert_int_equal(sized.is_thin, rows[i].size > 128);
        assert_int_equal(sized.mirror_size, rows[i].size * MIB);
        assert_int_equal(sized.first_bytes, w.first_bytes);
        end();
    }
}

static struct volume_mirror *begin_thin(const char *change, uint64_t room, uint64_t held)
{
    begin(MIRRORED, change, room);
    f.v->mirror->size = f.v->mirror->set.size = 4096 * (uint64_t)MIB;
    mirror_size_follow_holder(f.v->mirror, &(struct mirror_status){ .held = held * MIB });
    return f.v->mirror;
}

TEST(test_a_thin_volume_grows_only_on_a_larger_disk_and_is_blocked_by_a_small_one)
{
    static const struct {
        const char *change;
        uint64_t room, held, percent, next;
        const char *blocker;
    } rows[] = {
        { "", 4000, 16, 0, 4096, "" },      { "", 1096, 3000, 73, 4096, "" },
        { "", 3143, 3000, 73, 4096, "" },   { "", 3144, 3000, 73, 6144, "" },
        { "", 100000, 2000, 50, 4096, "" }, { "", 750, 3000, 80, 4096, "" },
        { "", 749, 3000, 80, 4096, "h1" },  { "h2.disk_room=1048576", 1096, 16, 1, 4096, "h2" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct node *blocker;

        begin_thin(rows[i].change, rows[i].room, rows[i].held)->used_percent =
            (uint32_t)rows[i].percent;
        assert_int_equal(mirror_size_next(&f.p, f.v), rows[i].next * MIB);
        blocker = mirror_size_blocker(&f.p, f.v);
        assert_string_equal(blocker == NULL ? "" : blocker->description.hostname, rows[i].blocker);
        end();
    }
}

TEST(test_the_size_in_a_label_limits_a_thin_volume_but_leaves_its_files_room)
{
    struct volume_mirror *m = begin_thin("", 4000, 500);
    struct wanted_volume w = { .name = "v1", .mirror_size = 100 * MIB };

    volume_follow_label(&f.p, &w, f.holder);
    assert_true(m->is_limited);
    assert_int_equal(mirror_space(m), 1000 * MIB);
    m->held = 900 * MIB;
    volume_follow_label(&f.p, &w, f.holder);
    assert_int_equal(mirror_space(m), 1000 * MIB);
    w.mirror_size = 1500 * MIB;
    volume_follow_label(&f.p, &w, f.holder);
    assert_int_equal(mirror_space(m), 1500 * MIB);
    w.is_sized_by_shoal = true;
    volume_follow_label(&f.p, &w, f.holder);
    assert_false(m->is_limited);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            test_without_thin_images_the_first_size_follows_the_files_and_the_free_space),
        cmocka_unit_test(test_a_volume_grows_ahead_of_its_files_as_far_as_both_disks_allow),
        cmocka_unit_test(
            test_a_new_volume_is_thin_and_as_large_as_the_free_space_if_all_nodes_know_that),
        cmocka_unit_test(
            test_a_thin_volume_grows_only_on_a_larger_disk_and_is_blocked_by_a_small_one),
        cmocka_unit_test(test_the_size_in_a_label_limits_a_thin_volume_but_leaves_its_files_room),
        cmocka_unit_test(test_incoming_files_get_room_to_spare_if_the_disks_have_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
