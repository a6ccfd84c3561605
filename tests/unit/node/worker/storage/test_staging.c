/* The directories of two copies that are complete only together, and what a crash leaves in them. */
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/err.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/staging.h"
#include "runtime/host/tree.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"

static struct id ids[] = { { "a000000000000000000000000" }, { "b000000000000000000000000" } };
static struct path root, dirs[2];

static void prepare(size_t i)
{
    assert_int_equal(staging_prepare(dirs[i].text, 0, NULL, &(struct errmsg){ "" }), 0);
}

static int receive(size_t i, wall_ns time)
{
    const struct volume_sync request = { .copy_id = ids[i], .taken_at = time, .set = { ids, 2 } };

    prepare(i);
    return staging_sync(dirs[i].text, &request, &(struct errmsg){ "" });
}

static bool has(size_t i, const char *name)
{
    return access(path_of("%s/%s", dirs[i].text, name).text, F_OK) == 0;
}

static void assert_both_of(int time)
{
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        struct volume_sync meta = { 0 };

        assert_int_equal(staging_describe(dirs[i].text, &meta, &(struct errmsg){ "" }), 1);
        assert_int_equal(meta.taken_at, time);
        assert_true(has(i, path_of("copy-%d", time).text));
        fields_deinit(&volume_sync_type, &meta);
    }
}

TEST(test_the_previous_set_stays_until_all_copies_of_one_moment_are_there)
{
    assert_int_equal(receive(0, 2), 0);
    assert_both_of(1);
    assert_int_equal(receive(1, 3), 0);
    assert_both_of(1);
    assert_int_equal(receive(0, 3), 0);
    assert_both_of(3);
    assert_false(has(0, "copy-1") || has(1, "copy-1"));
}

TEST(test_a_copy_that_is_written_again_completes_no_set)
{
    assert_int_equal(receive(0, 2), 0);
    prepare(0);
    assert_int_equal(receive(1, 2), 0);
    assert_both_of(1);
}

TEST(test_a_set_whose_renames_were_interrupted_is_finished)
{
    const struct path obstacle = path_of("%s/meta", dirs[1].text);

    assert_int_equal(unlink(obstacle.text), 0);
    assert_int_equal(dir_make(obstacle.text, 0700), 0);
    assert_int_equal(receive(0, 2), 0);
    assert_true(receive(1, 2) < 0);
    assert_true(has(0, "copy-2") && !has(1, "copy-2"));
    assert_int_equal(rmdir(obstacle.text), 0);
    prepare(0);
    assert_both_of(2);
}

TEST(test_after_a_crash_a_directory_is_emptied_only_if_the_whole_data_is_elsewhere)
{
    const struct path whole = path_of("%s/aside", root.text);
    struct copy c = { .dir = dirs[0] };

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP("a mount needs root");
    assert_int_equal(mount("disk", dirs[1].text, "tmpfs", 0, NULL), 0);
    prepare(1);
    for (int is_there = 0; is_there <= 1; is_there++) {
        assert_int_equal(dir_make(path_of("%s/%s", whole.text, is_there ? "rows" : ".").text, 0700),
                         0);
        assert_int_equal(
            file_write(path_of("%s/whole", c.dir.text).text, slice_of_str(whole.text), 0600), 0);
        assert_int_equal(data_dir_recover(&c.job, dirs[1].text), 0);
        assert_int_equal(data_dir_is_empty(dirs[1].text), is_there);
        assert_false(has(0, "whole"));
    }
    assert_int_equal(umount(dirs[1].text), 0);
    assert_int_equal(
        file_write(path_of("%s/whole", c.dir.text).text, slice_of_str(whole.text), 0600), 0);
    assert_int_equal(data_dir_recover(&c.job, dirs[1].text), 0);
    assert_true(has(1, "copy-1")); /* what the mount had hidden */
}

static int set_up(UNUSED void **state)
{
    root = path_of("/tmp/shoal-staging.XXXXXX");
    assert_non_null(mkdtemp(root.text));
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        dirs[i] = path_of("%s/%s", root.text, ids[i].text);
        assert_int_equal(receive(i, 1), 0);
    }
    return 0;
}

static int tear_down(UNUSED void **state)
{
    return tree_remove(root.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_the_previous_set_stays_until_all_copies_of_one_moment_are_there, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(test_a_copy_that_is_written_again_completes_no_set, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_set_whose_renames_were_interrupted_is_finished,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_after_a_crash_a_directory_is_emptied_only_if_the_whole_data_is_elsewhere, set_up,
            tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
