/* Trees are removed and copied whatever their depth: a container can make one deeper than any path. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/sys/file.h"
#include "runtime/host/tree.h"
#include "tests/support/privileges.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"

/* Code that recursed for each level would overflow this stack. */
#define LEVELS    10000
#define STACK_LEN (512 * 1024)

static char dir[64];

static int set_up(UNUSED void **state)
{
    struct rlimit stack;

    if (getrlimit(RLIMIT_STACK, &stack) < 0 ||
        setrlimit(RLIMIT_STACK, &(struct rlimit){ STACK_LEN, stack.rlim_max }) < 0)
        return -1;
    /* In memory if possible: a disk takes minutes for so many directories. */
    (void)snprintf(dir, sizeof(dir), "%s/shoal-tree-%d",
                   access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp", (int)getpid());
    return dir_make(dir, 0755);
}

static int tear_down(UNUSED void **state)
{
    return tree_remove(dir);
}

static int open_dir(int parent, const char *name)
{
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    assert_true(fd >= 0);
    return fd;
}

static void make_file(int parent, const char *name, const char *text)
{
    int fd = openat(parent, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
}

/* d/d/d/.. below `path`, with a file in every thousandth and in the last. */
static void make_chain(const char *path, int levels)
{
    int fd, next;

    assert_int_equal(dir_make(path, 0755), 0);
    fd = open_dir(AT_FDCWD, path);
    for (int i = 0; i < levels; i++) {
        assert_int_equal(mkdirat(fd, "d", 0755), 0);
        next = open_dir(fd, "d");
        close(fd);
        fd = next;
        if (i % 1000 == 0 || i == levels - 1)
            make_file(fd, "file", "deep");
    }
    close(fd);
}

static void limit_descriptors(rlim_t count)
{
    struct rlimit limit;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = count;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

TEST(test_a_tree_deeper_than_any_path_is_removed)
{
    struct path top = path_of("%s/deep", dir);

    make_chain(top.text, LEVELS);
    limit_descriptors(256);
    assert_int_equal(tree_remove(top.text), 0);
    limit_descriptors(1024);
    assert_int_equal(access(top.text, F_OK), -1);
}

/* Deep down are names that the removal chooses itself. */
TEST(test_no_name_is_in_the_way)
{
    struct path top = path_of("%s/names", dir), inner = path_of("%s", top.text);

    for (int i = 0; i < 100; i++)
        inner = path_of("%s/.removing.0", inner.text);
    assert_int_equal(dir_make(inner.text, 0755), 0);
    assert_int_equal(dir_make(path_of("%s/a/.removing.1/.removing.0", top.text).text, 0755), 0);
    assert_int_equal(tree_remove(top.text), 0);
    assert_int_equal(access(top.text, F_OK), -1);
}

/* A volume that is still mounted in a container's directory. */
TEST(test_a_mount_is_not_emptied)
{
    struct path top = path_of("%s/mounted", dir), data = path_of("%s/data", dir);
    struct path point = path_of("%s/a/point", top.text), file = path_of("%s/file", data.text);

    if (privileges_missing() != NULL)
        SKIP("needs root");
    assert_int_equal(dir_make(point.text, 0755), 0);
    assert_int_equal(dir_make(data.text, 0755), 0);
    assert_int_equal(file_write(file.text, slice_of_str("kept"), 0644), 0);
    assert_int_equal(mount(data.text, point.text, NULL, MS_BIND, NULL), 0);
    assert_int_equal(tree_remove(top.text), -EBUSY);
    assert_int_equal(tree_remove(point.text), -EBUSY);
    assert_int_equal(access(file.text, F_OK), 0);
    assert_int_equal(umount2(point.text, MNT_DETACH), 0);
    assert_int_equal(tree_remove(top.text), 0);
}

/* Names that the removal could choose itself are in use. */
TEST(test_many_branches_are_removed)
{
    struct path top = path_of("%s/wide", dir);
    char name[32];

    for (int i = 0; i < 50; i++) {
        (void)snprintf(name, sizeof(name), "%d", i);
        make_chain(path_of("%s/%s", top.text, name).text, 200);
        make_chain(path_of("%s/.removing.%s", top.text, name).text, 200);
    }
    assert_int_equal(dir_clear(top.text), 0);
    assert_int_equal(rmdir(top.text), 0); /* it is empty */
}

TEST(test_a_tree_deeper_than_any_path_is_copied)
{
    struct path from = path_of("%s/from", dir), to = path_of("%s/to", dir);
    int from_fd, to_fd, levels = 0;
    struct stat st;

    make_chain(from.text, LEVELS);
    assert_int_equal(dir_make(to.text, 0755), 0);
    from_fd = open_dir(AT_FDCWD, from.text);
    to_fd = open_dir(AT_FDCWD, to.text);
    limit_descriptors(256);
    assert_int_equal(tree_copy(from_fd, to_fd), 0);
    limit_descriptors(1024);
    close(from_fd);
    while (fstatat(to_fd, "d", &st, 0) == 0) {
        int next = open_dir(to_fd, "d");

        close(to_fd);
        to_fd = next;
        levels++;
    }
    assert_int_equal(levels, LEVELS);
    assert_int_equal(fstatat(to_fd, "file", &st, 0), 0);
    assert_int_equal(st.st_size, 4);
    close(to_fd);
}

/* Several directories on each level, so that reading goes on where it was left. */
static void make_bush(int parent, int levels)
{
    char name[16];

    for (int i = 0; levels > 0 && i < 3; i++) {
        int fd;

        (void)snprintf(name, sizeof(name), "dir%d", i);
        assert_int_equal(mkdirat(parent, name, 0750), 0);
        fd = open_dir(parent, name);
        make_bush(fd, i == 1 ? levels - 1 : MIN(levels - 1, 1));
        close(fd);
        (void)snprintf(name, sizeof(name), "file%d", i);
        make_file(parent, name, name);
    }
}

static size_t count_entries(const char *path)
{
    char command[512];
    size_t count = 0;
    FILE *f;

    /* Newer versions of find need more stack than this program allows itself. */
    (void)snprintf(command, sizeof(command), "ulimit -s 8192; find %s | wc -l", path);
    f = popen(command, "r"); /* NOLINT(cert-env33-c): paths of our own */
    assert_non_null(f);
    assert_int_equal(fscanf(f, "%zu", &count), 1); /* NOLINT(cert-err34-c): wc's number */
    (void)pclose(f);
    return count;
}

TEST(test_a_copy_is_complete)
{
    struct path from = path_of("%s/bush", dir), to = path_of("%s/copy", dir);
    const struct timespec times[2] = { { .tv_sec = 1000 }, { .tv_sec = 1700000000 } };
    struct stat one, two;
    int from_fd, to_fd;

    assert_int_equal(dir_make(from.text, 0755), 0);
    assert_int_equal(dir_make(to.text, 0700), 0);
    from_fd = open_dir(AT_FDCWD, from.text);
    to_fd = open_dir(AT_FDCWD, to.text);
    make_bush(from_fd, 150);
    make_file(from_fd, "first", "linked");
    assert_int_equal(linkat(from_fd, "first", from_fd, "dir1/dir1/second", 0), 0);
    assert_int_equal(symlinkat("nowhere", from_fd, "link"), 0);
    assert_int_equal(utimensat(from_fd, "dir1", times, 0), 0);
    assert_int_equal(tree_copy(from_fd, to_fd), 0);
    assert_int_equal(count_entries(from.text), count_entries(to.text));
    assert_int_equal(fstatat(to_fd, "dir1", &one, 0), 0);
    assert_int_equal(one.st_mode & 07777, 0750);
    assert_int_equal(one.st_mtim.tv_sec, 1700000000);
    assert_int_equal(fstatat(to_fd, "first", &one, 0), 0);
    assert_int_equal(fstatat(to_fd, "dir1/dir1/second", &two, 0), 0);
    assert_int_equal(one.st_ino, two.st_ino);
    assert_int_equal(one.st_nlink, 2);
    close(from_fd);
    close(to_fd);
}

TEST(test_a_cancelled_count_reads_no_further)
{
    struct path top = path_of("%s/sized", dir);
    atomic_bool cancel = false;
    int fd;

    assert_int_equal(dir_make(top.text, 0755), 0);
    fd = open_dir(AT_FDCWD, top.text);
    make_file(fd, "f", "four");
    close(fd);
    assert_int_equal(tree_size(top.text, &cancel), 4);
    atomic_store(&cancel, true);
    assert_int_equal(tree_size(top.text, &cancel), 0);
    assert_int_equal(tree_remove(top.text), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_tree_deeper_than_any_path_is_removed),
        cmocka_unit_test(test_no_name_is_in_the_way),
        cmocka_unit_test(test_a_mount_is_not_emptied),
        cmocka_unit_test(test_many_branches_are_removed),
        cmocka_unit_test(test_a_tree_deeper_than_any_path_is_copied),
        cmocka_unit_test(test_a_copy_is_complete),
        cmocka_unit_test(test_a_cancelled_count_reads_no_further),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
