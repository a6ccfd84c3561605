/* What one mount of a disk image leaves for the next. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/units.h"
#include "mirror/ext4.h"
#include "mirror/journals.h"
#include "mirror/lineage.h"
#include "tests/support/privileges.h"
#include "tests/support/unit.h"

#define SHUT_DOWN       _IOR('X', 125, uint32_t)
#define WITHOUT_A_FLUSH 2

static struct path root, name;
static struct errmsg why;
static int device;

static int set_up(UNUSED void **state)
{
    const int file = open("/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    root = path_of("/tmp/shoal-mounts.XXXXXX");
    assert_non_null(mkdtemp(root.text));
    assert_int_equal(ftruncate(file, 8 * (off_t)MIB), 0);
    device = ext4_open_device(file, &name, &why);
    fd_close(file);
    return device < 0 ? device : ext4_format(name.text, NULL, &why);
}

static int tear_down(UNUSED void **state)
{
    (void)umount(root.text);
    fd_close(device);
    return rmdir(root.text);
}

/* Returns the lineage of the new mount. */
static struct path mount_again(void)
{
    struct last_mount last;
    int fd;

    (void)umount(root.text);
    last = lineage_last_mount(device);
    assert_int_equal(ext4_mount(name.text, root.text, &why), 0);
    lineage_continue(&last, device, root.text);
    fd = open(root.text, O_RDONLY | O_CLOEXEC);
    assert_int_equal(syncfs(fd), 0);
    fd_close(fd);
    last = lineage_last_mount(device);
    return lineage_name(&last, root.text);
}

static void crash(void)
{
    const int fd = open(root.text, O_RDONLY | O_CLOEXEC);

    assert_string_equal(ext4_device_of(root.text).text, name.text + strlen("/dev/"));
    assert_int_equal(ioctl(fd, SHUT_DOWN, &(uint32_t){ WITHOUT_A_FLUSH }), 0);
    fd_close(fd);
    assert_int_equal(umount(root.text), 0);
}

TEST(test_a_lineage_lasts_until_a_crash)
{
    const struct path first = mount_again();
    struct path second;

    assert_string_equal(mount_again().text, first.text);
    crash();
    second = mount_again();
    assert_string_not_equal(second.text, first.text);
    assert_string_equal(mount_again().text, second.text);
}

TEST(test_a_mount_by_an_older_release_does_not_hide_a_crash)
{
    const struct path first = mount_again();

    crash();
    assert_int_equal(ext4_mount(name.text, root.text, &why), 0);
    assert_string_not_equal(mount_again().text, first.text);
}

static void expect_new_lineage_after(enum ext4_check how)
{
    struct path before;
    struct buf output;

    (void)mount_again();
    crash();
    before = mount_again();
    crash();
    buf_init(&output, MIB);
    assert_in_range(ext4_check(name.text, how, &output, &why), EXT4_CLEAN, EXT4_REPAIRED);
    buf_deinit(&output);
    assert_string_not_equal(mount_again().text, before.text);
}

TEST(test_what_a_crash_leaves_to_do_is_no_error)
{
    struct buf output;
    int fd;

    (void)mount_again();
    fd = open(root.text, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    assert_int_equal(linkat(fd, "", AT_FDCWD, path_of("%s/a", root.text).text, AT_EMPTY_PATH), 0);
    assert_int_equal(write(fd, "a", 1), 1);
    assert_int_equal(fsync(fd), 0);
    fd_close(fd);
    crash();
    buf_init(&output, MIB);
    assert_int_equal(ext4_check(name.text, EXT4_SAFE_REPAIRS, &output, &why), EXT4_CLEAN);
    buf_deinit(&output);
}

TEST(test_a_check_does_not_hide_a_crash)
{
    expect_new_lineage_after(EXT4_IF_FLAGGED);
    expect_new_lineage_after(EXT4_SAFE_REPAIRS);
}

static bool drops_flushes(void)
{
    const struct path file =
        path_of("/sys/block/%s/queue/write_cache", name.text + strlen("/dev/"));
    char mode[32];

    assert_true(file_read_text(file.text, mode, sizeof(mode)) >= 0);
    return strstr(mode, "through") != NULL;
}

TEST(test_only_its_user_restores_the_flushes_of_a_device_in_use)
{
    (void)mount_again();
    ext4_drop_flushes(name.text);
    ext4_restore_free_devices();
    assert_true(drops_flushes());
    ext4_restore_flushes(ext4_device_of(root.text).text);
    assert_false(drops_flushes());
}

/* After an unmount, the volume's path is a folder on the host's disk. The mounted image stands for that disk. */
TEST(test_what_is_meant_for_a_volume_that_is_gone_does_not_reach_the_disk_below)
{
    const struct path uncovered = path_of("%s/lost+found", root.text);
    struct ext4_state before;

    (void)mount_again();
    before = ext4_examine(root.text);
    (void)ext4_limit_free_space(uncovered.text, &before, 0);
    assert_int_equal(ext4_examine(root.text).available, before.available);
    assert_false(ext4_limit_dirty_data(uncovered.text));
    assert_false(ext4_examine(uncovered.text).is_mounted);

    assert_true(before.is_mounted && before.available > 0);
    (void)ext4_limit_free_space(root.text, &before, 0);
    assert_int_equal(ext4_examine(root.text).available, 0);

    before.free *= 1024; /* the kernel refuses to keep more than it has */
    assert_true(ext4_limit_free_space(root.text, &before, 0) < 0);
}

/* As a commit of SQLite does. */
static void come_and_go(const char *file)
{
    assert_int_equal(file_write(file, slice_of_str("undo"), 0600), 0);
    assert_int_equal(file_system_sync(root.text), 0);
    assert_int_equal(unlink(file), 0);
}

TEST(test_a_removed_journal_stays_away_after_a_crash_whether_or_not_the_watcher_was_late)
{
    const struct path journal = path_of("%s/db-journal", root.text);
    const int events = journals_open();

    assert_int_equal(fcntl(events, F_SETFL, O_NONBLOCK), 0);
    (void)mount_again();
    journals_watch(events, root.text);
    for (int is_first = 1; is_first >= 0; is_first--) {
        come_and_go(journal.text);
        if (is_first)
            journals_run(events, root.text);
        crash();
        (void)mount_again();
        assert_int_not_equal(access(journal.text, F_OK), 0);
    }
    fd_close(events);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_a_removed_journal_stays_away_after_a_crash_whether_or_not_the_watcher_was_late,
            set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_lineage_lasts_until_a_crash, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_mount_by_an_older_release_does_not_hide_a_crash,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_a_crash_leaves_to_do_is_no_error, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_check_does_not_hide_a_crash, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_only_its_user_restores_the_flushes_of_a_device_in_use,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_what_is_meant_for_a_volume_that_is_gone_does_not_reach_the_disk_below, set_up,
            tear_down),
    };

    if (privileges_missing() != NULL || access("/dev/loop-control", W_OK) < 0) {
        (void)puts("skipped: needs root and loop devices");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
