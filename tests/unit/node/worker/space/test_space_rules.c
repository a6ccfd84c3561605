/* When a disk is full, and which image is removed. */
#include "node/worker/space/space_rules.h"
#include "tests/support/unit.h"

TEST(test_the_level_follows_free_bytes_and_inodes)
{
    const struct disk_limit limit = { .bytes = 1000, .percent = 5 }, none = { 0 };
    const struct {
        const char *why;
        struct disk_usage usage;
        enum disk_level before, after;
    } cases[] = {
        { "twice the limit", { 100000, 2000, 0, 0 }, DISK_OK, DISK_OK },
        { "at the limit", { 100000, 1000, 0, 0 }, DISK_OK, DISK_LOW },
        { "below it", { 100000, 999, 0, 0 }, DISK_OK, DISK_FULL },
        { "a little more is not enough", { 100000, 1249, 0, 0 }, DISK_FULL, DISK_FULL },
        { "a quarter more is", { 100000, 1250, 0, 0 }, DISK_FULL, DISK_LOW },
        { "a small disk has a small limit", { 2000, 200, 0, 0 }, DISK_OK, DISK_OK },
        { "few inodes", { 100000, 90000, 1000, 49 }, DISK_OK, DISK_FULL },
        { "a small share of many inodes", { 100000, 90000, 9000000, 20000 }, DISK_OK, DISK_OK },
        { "a file system without a size", { 0, 0, 0, 0 }, DISK_OK, DISK_OK },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].why);
        assert_int_equal(disk_level_of(&limit, &cases[i].usage, cases[i].before), cases[i].after);
        assert_int_equal(disk_level_of(&none, &cases[i].usage, cases[i].before), DISK_OK);
    }
}

TEST(test_the_least_recently_used_image_is_removed_beyond_a_limit)
{
    const struct unused_image images[] = { { "new", 30, 1005 }, { "old", 20, 1000 } };
    const struct {
        const char *why;
        wall_ns now;
        uint64_t max_bytes;
        enum disk_level disk;
        bool removes;
    } cases[] = {
        { "within all limits", 1099, 50, DISK_OK, false },
        { "too old", 1100, 50, DISK_OK, true },
        { "too large together", 1010, 49, DISK_OK, true },
        { "space is low", 1010, 50, DISK_LOW, true },
        { "just used", 1009, 0, DISK_FULL, false },
        { "the clock was set back", 900, 0, DISK_FULL, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct image_limits limits = { 10, 100, cases[i].max_bytes };

        print_message("  %s\n", cases[i].why);
        assert_int_equal(image_to_remove(images, 2, &limits, cases[i].disk, cases[i].now),
                         cases[i].removes ? 1 : 2);
        assert_int_equal(image_to_remove(NULL, 0, &limits, cases[i].disk, cases[i].now), 0);
    }
}

TEST(test_a_built_image_goes_only_when_the_managers_have_long_not_needed_it)
{
    const mono_ns hour = 3600 * NS_PER_S;
    const struct {
        const char *why;
        const char *looks; /* one an hour: needed, unneeded, or without an answer */
        mono_ns max_age;
        enum disk_level disk;
        bool is_due;
    } cases[] = {
        { "needed", "nnnn", hour, DISK_FULL, false },
        { "its revision has just left the history", "nnnuu", hour, DISK_FULL, false },
        { "that was image-min-age ago", "nuuu", 168 * hour, DISK_OK, true },
        { "the managers do not answer", "nuuu?", hour, DISK_FULL, false },
        { "silence does not count as an answer", "n???u", hour, DISK_FULL, false },
        { "a new need begins the wait again", "nuunuu", hour, DISK_OK, false },
        { "a deploy may still come", "uuuuuuuuuuuuuuuuuuuuuuuu", hour, DISK_FULL, false },
        { "none came for a day", "uuuuuuuuuuuuuuuuuuuuuuuuu", hour, DISK_OK, true },
        { "the user keeps old images", "nuuu", MONO_NEVER, DISK_OK, false },
        { "but not on a full disk", "nuuu", MONO_NEVER, DISK_LOW, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct image_limits limits = { 2 * hour, cases[i].max_age, UINT64_MAX };
        struct built_image image = { 0 };
        mono_ns now = 0;

        print_message("  %s\n", cases[i].why);
        for (const char *look = cases[i].looks; *look != '\0'; look++) {
            now += hour;
            built_image_note(&image,
                             *look == 'n'   ? BUILT_IS_NEEDED
                             : *look == 'u' ? BUILT_IS_UNNEEDED
                                            : BUILT_NEED_UNKNOWN,
                             now);
        }
        assert_int_equal(built_image_is_due(&image, &limits, cases[i].disk, now), cases[i].is_due);
    }
}

TEST(test_points_share_half_of_the_disk_fairly)
{
    static const struct {
        const char *rule;
        int64_t room;
        uint64_t used[3];
        size_t count;
        uint64_t share;
    } rows[] = {
        { "a volume alone", 1000, { 0 }, 1, 500 },
        { "its own points count as free", 600, { 400 }, 1, 500 },
        { "another user of the disk takes room", 200, { 400 }, 1, 300 },
        { "idle volumes leave their parts", 580, { 400, 10, 10 }, 3, 480 },
        { "busy ones get equal parts", 400, { 0, 400, 400 }, 3, 200 },
        { "what one leaves is shared", 500, { 200, 20, 280 }, 3, 240 },
        { "a growth waits for more than is free", -200, { 600 }, 1, 200 },
        { "or than there is", -700, { 600 }, 1, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (points_share_of_disk(rows[i].room, rows[i].used, rows[i].count) != rows[i].share)
            fail_msg("%s", rows[i].rule);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_level_follows_free_bytes_and_inodes),
        cmocka_unit_test(test_the_least_recently_used_image_is_removed_beyond_a_limit),
        cmocka_unit_test(test_a_built_image_goes_only_when_the_managers_have_long_not_needed_it),
        cmocka_unit_test(test_points_share_half_of_the_disk_fairly),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
