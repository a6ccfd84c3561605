/* Files that were copied into a mount are on disk when the copy succeeds. */
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include "runtime/copy/tar.h"
#include "tests/support/flushes.h"
#include "tests/support/skip.h"

static bool never(UNUSED void *arg)
{
    return false;
}

static void mount_empty(const char *dir)
{
    assert_int_equal(dir_make(dir, 0700), 0);
    assert_int_equal(mount("none", dir, "tmpfs", 0, NULL), 0);
}

static void copy_into_root(void)
{
    const int from = open("from", O_PATH | O_CLOEXEC);
    const struct tar_target target = { .root_fd = open("root", O_PATH | O_CLOEXEC),
                                       .dir = "",
                                       .flushes_mounts = true };
    struct errmsg why;
    int fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
    assert_int_equal(
        tar_send(from, NULL, &(struct channel){ .socket = fds[0], .is_cancelled = never }, &why),
        0);
    fd_close(fds[0]);
    flushes_watch();
    assert_int_equal(
        tar_receive(&target, &(struct channel){ .socket = fds[1], .is_cancelled = never }, &why),
        0);
    fd_close(fds[1]);
    fd_close(target.root_fd);
    fd_close(from);
}

TEST(test_each_mount_that_got_files_is_flushed)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP("mounting needs root");
    mount_empty("root/a");
    mount_empty("root/b");
    assert_int_equal(dir_make("from/a", 0700), 0);
    assert_int_equal(dir_make("from/b", 0700), 0);
    assert_int_equal(file_write("from/a/rows", slice_of_str("1"), 0600), 0);
    assert_int_equal(file_write("from/b/rows", slice_of_str("2"), 0600), 0);
    copy_into_root();
    assert_int_equal(umount("root/a"), 0);
    assert_int_equal(umount("root/b"), 0);
    expect_flush("rename * */root/a/rows", "syncfs */root/a", NULL);
    expect_flush("rename * */root/b/rows", "syncfs */root/b", NULL);
    expect_flush("syncfs */root/b", "flush */root/b", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = { FLUSH_TEST(test_each_mount_that_got_files_is_flushed) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
