/* A copy of a volume is on disk before it counts as complete, and before the data that it replaces goes. */
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include "mirror/image.h"
#include "node/worker/storage/backup/restic.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/staging.h"
#include "runtime/volume/mirrored.h"
#include "tests/support/flushes.h"
#include "tests/support/skip.h"

static struct errmsg why;
static struct id ids[] = { { "a000000000000000000000000" }, { "b000000000000000000000000" } };

static void receive(const char *dir, struct volume_sync request)
{
    assert_int_equal(staging_prepare(dir, 0, NULL, &why), 0);
    flushes_watch();
    assert_int_equal(staging_sync(dir, &request, &why), 0);
}

TEST(test_a_received_copy_is_on_disk_before_it_is_complete_and_installed)
{
    struct copy c = { .dir = in_top("copy") };

    receive("copy", (struct volume_sync){ .copy_id = ids[0], .taken_at = 5 });
    expect_flush(NULL, "syncfs */copy", "rename * */copy-5");
    expect_saved("copy", "meta");
    expect_flush("rename * */copy-5", "flush */copy", NULL);
    assert_int_equal(staging_set_name("copy", "db", &why), 0);
    expect_saved("copy", "volume");
    assert_int_equal(staging_set_epoch("copy", 2, &why), 0);
    expect_saved("copy", "epoch");
    assert_int_equal(dir_make("db/_data", 0700), 0);
    assert_int_equal(staging_install("copy", "db/_data", &c.job), 0);
    expect_saved("copy", "installed");
    expect_flush("rename * */db/_data", "flush */db", NULL);
    assert_int_equal(staging_uninstall("copy", "db/_data", &c.job), 1);
    assert_int_equal(dir_make("source/_data", 0700), 0);
    assert_int_equal(staging_give_back("copy", "source/_data", &c.job), 0);
    expect_flush("remove */copy/installed", "flush */copy", "rename * */source/_data");
}

TEST(test_a_copy_of_a_set_is_not_ready_again_after_a_crash)
{
    const struct path a = in_top(ids[0].text), b = in_top(ids[1].text);
    struct volume_sync request = { .copy_id = ids[0], .taken_at = 5, .set = { ids, 2 } };

    receive(a.text, request);
    assert_int_equal(staging_prepare(a.text, 0, NULL, &why), 0);
    expect_flush("remove */a0*/ready", "flush */a0*0", NULL);
    receive(a.text, request);
    request.copy_id = ids[1];
    receive(b.text, request);
    expect_flush("remove */b0*/ready", "flush */b0*0", NULL);
}

TEST(test_a_new_directory_is_on_disk_before_a_volume_moves_into_it)
{
    struct copy c = { .dir = in_top("copy") };

    assert_int_equal(dir_make("copy", 0700), 0);
    assert_int_equal(dir_make("db/_data", 0700), 0);
    assert_int_equal(
        staging_take("copy", &(struct volume_sync){ .copy_id = ids[0] }, "db/_data", &c.job), 0);
    expect_flush("create */copy", "syncfs */copy", "rename */db/_data *");
}

TEST(test_a_baseline_has_only_what_is_on_disk)
{
    atomic_bool is_cancelled = false;
    struct changes all;

    assert_int_equal(changes_find(".", &(struct baseline){ 0 }, CHANGES_WITH_BASELINE,
                                  &is_cancelled, NULL, &all),
                     0);
    baseline_clear(&all.next);
    expect_flush(NULL, "syncfs */top", NULL);
}

TEST(test_a_failed_last_flush_is_noted_for_the_next_daemon)
{
    const char *dir = VOLUMES_DIR "/" MIRRORS_DIR "/copy", *data = VOLUMES_DIR "/db/_data";

    assert_int_equal(dir_make(dir, 0700), 0);
    assert_int_equal(dir_make(VOLUMES_DIR "/db", 0700), 0);
    assert_int_equal(staging_set_name(dir, "db", &why), 0);
    assert_int_equal(mirrored_set(data, "copy"), 0);
    assert_int_equal(symlink("_data", data), 0); /* which cannot be opened */
    assert_true(mirrors_shut_down(in_top("").text, in_top("").text, 0) < 0);
    expect_saved("copy", MIRROR_NOT_FLUSHED);
}

/* Some file systems count freed blocks only after a flush. */
TEST(test_a_restore_flushes_before_it_gives_up_for_lack_of_space)
{
    struct path top = in_top("");
    char none[] = "";
    const struct backup_settings settings = { .repository = top.text, .host_key = none };
    struct background_job job = { 0 };
    struct restic r;

    assert_int_equal(
        file_write("restic",
                   slice_of_str("#!/bin/sh\ncase $* in *restore*) exec sleep 600 ;; esac\n"), 0700),
        0);
    assert_int_equal(setenv("PATH", path_of("%.100s:/usr/bin:/bin", top.text).text, 1), 0);
    assert_int_equal(
        restic_open(&r, &job, &settings, "db", top.text, slice_of_str("word"), slice_of_str("")),
        0);
    assert_true(restic_restore(&r, "id", &(struct disk_limit){ UINT64_MAX, 100 }) < 0);
    restic_close(&r);
    expect_flush(NULL, "syncfs */top", NULL);
}

TEST(test_a_mount_point_is_emptied_only_when_its_data_is_on_another_disk)
{
    struct copier copier = { 0 };
    struct copy c = { .copier = &copier, .dir = in_top("copy") };

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP("a mount needs root");
    assert_int_equal(dir_make("copy", 0700), 0);
    assert_int_equal(dir_make("disk", 0700), 0);
    assert_int_equal(mount("disk", "disk", "tmpfs", 0, NULL), 0);
    assert_int_equal(file_write("disk/rows", slice_of_str("1"), 0600), 0);
    assert_int_equal(data_dir_vacate(&c.job, in_top("disk").text, in_top("aside").text), 0);
    assert_int_equal(umount("disk"), 0);
    expect_saved("copy", "whole");
    expect_flush("rename * */whole", "syncfs */passing", "rename */passing */aside");
    expect_flush("rename */passing */aside", "flush */top", "remove */disk/rows");
    expect_flush("remove */disk/rows", "syncfs */disk", "remove */whole");
    expect_flush("remove */whole", "flush */copy", NULL);

    assert_int_equal(file_write("copy/whole", slice_of_str("elsewhere"), 0600), 0);
    assert_int_equal(data_dir_recover(&c.job, "disk"), 0);
    expect_flush("remove */whole", "flush */copy", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_received_copy_is_on_disk_before_it_is_complete_and_installed),
        FLUSH_TEST(test_a_copy_of_a_set_is_not_ready_again_after_a_crash),
        FLUSH_TEST(test_a_new_directory_is_on_disk_before_a_volume_moves_into_it),
        FLUSH_TEST(test_a_baseline_has_only_what_is_on_disk),
        FLUSH_TEST(test_a_failed_last_flush_is_noted_for_the_next_daemon),
        FLUSH_TEST(test_a_restore_flushes_before_it_gives_up_for_lack_of_space),
        FLUSH_TEST(test_a_mount_point_is_emptied_only_when_its_data_is_on_another_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
