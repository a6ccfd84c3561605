/* When a start of the daemon waits, and when it is refused. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/worker/host/start_guard.h"
#include "tests/support/unit.h"

static char dir[] = "/tmp/shoal-start.XXXXXX";
static mono_ns now = NS_PER_S;

/* Returns its pause. */
static unsigned start_and_fail_after(unsigned seconds)
{
    unsigned failures = starts_take_failures(dir, now), pause_s = starts_pause_s(failures);

    now += pause_s * NS_PER_S;
    starts_note(dir, failures, now);
    now += seconds * NS_PER_S;
    return pause_s;
}

static void fail_often(void)
{
    static const unsigned pauses[] = { 0, 0, 0, 0, 1, 2, 4, 8, 16 };

    starts_forget(dir);
    for (size_t i = 0; i < 100; i++)
        assert_int_equal(start_and_fail_after(1), i < ARRAY_LEN(pauses) ? pauses[i] : 30);
}

TEST(test_the_pause_grows_until_a_daemon_has_run_for_a_while)
{
    fail_often();
    assert_int_equal(start_and_fail_after(START_STABLE_S), START_PAUSE_MAX_S);
    assert_int_equal(start_and_fail_after(1), 0);
}

TEST(test_a_restart_during_the_pause_does_not_wait)
{
    fail_often();
    assert_int_equal(starts_take_failures(dir, now), 100);
    assert_int_equal(start_and_fail_after(1), 0);
}

TEST(test_the_state_directory_needs_its_mounts)
{
    static const struct {
        const char *why, *state, *point, *options, *mounted;
        int result;
    } cases[] = {
        { "a disk that is late", "disk/shoal", "disk", "nofail", "other", ERR_UNAVAILABLE },
        { "the directory is the disk", "disk", "disk/", "defaults", "other", ERR_UNAVAILABLE },
        { "a link leads to the disk", "link/shoal", "disk", "nofail", "other", ERR_UNAVAILABLE },
        { "it is mounted", "disk/shoal", "disk/", "nofail", "disk", 0 },
        { "it is mounted by hand", "disk/shoal", "disk", "ro,noauto", "other", 0 },
        { "another disk with a shorter name", "disk2/shoal", "disk", "nofail", "other", 0 },
    };
    const struct path fstab = path_of("%s/fstab", dir), mounts = path_of("%s/mounts", dir),
                      disk = path_of("%s/disk", dir), link = path_of("%s/link", dir);
    struct errmsg why;

    assert_int_equal(start_check_mounts(dir, fstab.text, mounts.text, &why), 0);
    assert_int_equal(dir_make(disk.text, 0700), 0);
    assert_int_equal(symlink("disk", link.text), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct path wanted = path_of("a / ext4 rw 0 1\nb none swap sw\nc %s/%s ext4 %s 0 2\n",
                                           dir, cases[i].point, cases[i].options);
        const struct path present = path_of("c %s/%s ext4 rw 0 0\n", dir, cases[i].mounted);

        print_message("  %s\n", cases[i].why);
        assert_int_equal(file_write(fstab.text, slice_of_str(wanted.text), 0600), 0);
        assert_int_equal(file_write(mounts.text, slice_of_str(present.text), 0600), 0);
        assert_int_equal(start_check_mounts(path_of("%s/%s", dir, cases[i].state).text, fstab.text,
                                            mounts.text, &why),
                         cases[i].result);
    }
    assert_int_equal(unlink(fstab.text) | unlink(mounts.text) | unlink(link.text), 0);
    assert_int_equal(rmdir(disk.text), 0);
}

static int make_dir(UNUSED void **state)
{
    return mkdtemp(dir) == NULL;
}

static int remove_dir(UNUSED void **state)
{
    starts_forget(dir);
    return rmdir(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_pause_grows_until_a_daemon_has_run_for_a_while),
        cmocka_unit_test(test_a_restart_during_the_pause_does_not_wait),
        cmocka_unit_test(test_the_state_directory_needs_its_mounts),
    };

    return cmocka_run_group_tests(tests, make_dir, remove_dir);
}
