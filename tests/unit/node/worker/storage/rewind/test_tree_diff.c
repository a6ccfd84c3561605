/* A comparison of two trees finds what differs, and nothing else. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/worker/storage/rewind/tree_diff.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

static char dir[] = "/var/tmp/shoal-tree-diff.XXXXXX";
static char found[1024];
static atomic_bool is_cancelled;

static void put(const char *name, const char *text)
{
    const struct timespec times[2] = { { 5, 0 }, { 5, 0 } };

    assert_int_equal(file_write(name, slice_of_str(text), 0600), 0);
    assert_int_equal(utimensat(AT_FDCWD, name, times, 0), 0);
}

static void make_dirs(const char *const *names)
{
    for (; *names != NULL; names++)
        assert_int_equal(mkdir(*names, 0700), 0);
}

static int note(UNUSED void *ctx, enum tree_change change, const char *path)
{
    (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%c%.100s ", change, path);
    return 0;
}

static int compare(const char *first, const char *second, const char *path)
{
    const int before = first == NULL ? -ENOENT : open(first, O_PATH | O_CLOEXEC),
              after = open(second, O_PATH | O_CLOEXEC);
    int rc;

    found[0] = '\0';
    rc = tree_diff(&(struct tree_diff){ note, NULL, &is_cancelled }, before, after, path);
    fd_close(before);
    fd_close(after);
    return rc;
}

TEST(test_each_kind_of_difference_is_found_in_the_order_of_the_names)
{
    make_dirs((const char *[]){ "a", "b", "a/gone", "a/kept", "b/kept", "b/new", "a/type", NULL });
    put("a/gone/f", "1");
    put("a/kept/content", "1");
    put("b/kept/content", "2");
    put("a/kept/same", "1");
    put("b/kept/same", "1");
    assert_int_equal(utimensat(AT_FDCWD, "b/kept/same", NULL, 0), 0);
    put("a/mode", "1");
    put("b/mode", "1");
    assert_int_equal(chmod("b/mode", 0400), 0);
    put("b/new/f", "1");
    put("a/size", "1");
    put("b/size", "11");
    put("a/type/f", "1");
    put("b/type", "1");
    assert_int_equal(symlink("kept", "a/link") | symlink("kept", "b/link"), 0);
    assert_int_equal(symlink("mode", "a/other") | symlink("size", "b/other"), 0);
    assert_int_equal(mkfifo("a/pipe", 0600) | mkfifo("b/pipe", 0600), 0);

    assert_int_equal(compare("a", "b", "/"), 0);
    assert_string_equal(
        found,
        "D/gone/ D/gone/f C/kept/content C/mode A/new/ A/new/f C/other C/size C/type D/type/f ");
    assert_int_equal(compare("a", "a", "/"), 0);
    assert_string_equal(found, "");
    assert_int_equal(compare(NULL, "b/new", "new/"), 0);
    assert_string_equal(found, "A/new/ A/new/f ");
    assert_int_equal(compare("a/size", "b/size", "/size"), 0);
    assert_string_equal(found, "C/size ");
}

TEST(test_a_tree_that_is_too_deep_or_a_cancellation_is_an_error)
{
    char path[2 * TREE_DIFF_DEPTH_MAX + 8] = "d";

    for (size_t i = 1; i <= TREE_DIFF_DEPTH_MAX + 2; i++) {
        assert_int_equal(mkdir(path, 0700), 0);
        memcpy(path + 2 * i - 1, "/d", 3);
    }
    assert_int_equal(compare("d", "d", "/"), -ENAMETOOLONG);
    assert_int_equal(compare("d/d", "d/d", "/"), 0);
    is_cancelled = true;
    assert_int_equal(compare("d/d", "d/d", "/"), -ECANCELED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_of_difference_is_found_in_the_order_of_the_names),
        cmocka_unit_test(test_a_tree_that_is_too_deep_or_a_cancellation_is_an_error),
    };
    int failed;

    if (mkdtemp(dir) == NULL || chdir(dir) < 0)
        return 1;
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return tree_remove(dir) < 0 ? 1 : failed;
}
