#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "node/worker/storage/transfer/changes.h"
#include "runtime/host/tree.h"
#include "tests/support/unit.h"

static char dir[] = "/var/tmp/shoal-changes.XXXXXX";

static void put(const char *name, const char *text)
{
    const struct timespec times[2] = { { 5, 0 }, { 5, 0 } };

    assert_int_equal(file_write(name, slice_of_str(text), 0600), 0);
    assert_int_equal(utimensat(AT_FDCWD, name, times, 0), 0);
}

/* The listed paths with spaces between them; "*": everything. */
static const char *round_finds(struct baseline *b, bool is_baseline)
{
    static char text[256];
    FILE *list = fmemopen(text, sizeof(text), "w");
    atomic_bool is_cancelled = false;
    struct changes found;
    long len;

    assert_int_equal(changes_find(".", b, CHANGES_WITH_BASELINE, &is_cancelled, list, &found), 0);
    len = ftell(list);
    assert_int_equal(fclose(list), 0);
    for (long i = 0; i < len; i++)
        text[i] = text[i] == '\0' ? ' ' : text[i];
    text[len] = '\0';
    changes_end(&found, b, is_baseline);
    return found.is_everything ? "*" : text;
}

static void test_changes_that_keep_size_and_mtime_are_found(UNUSED void **state)
{
    struct baseline b = { 0 };
    struct statfs fs;
    wall_ns aged;
    char *map;
    int fd;

    assert_int_equal(statfs(".", &fs), 0);
    assert_int_not_equal(fs.f_type, TMPFS_MAGIC);
    assert_int_equal(mkdir("d", 0700), 0);
    put("d/f", "1");
    put("same", "1");
    put("mapped", "1");
    fd = open("mapped", O_RDWR | O_CLOEXEC);
    map = mmap(NULL, 1, PROT_WRITE, MAP_SHARED, fd, 0);
    map[0] = '2';
    for (aged = clock_wall_exact() + 1300 * (int64_t)NS_PER_MS; clock_wall_exact() < aged;)
        (void)usleep(50000); /* beyond the margin */
    assert_string_equal(round_finds(&b, true), "*");
    assert_string_equal(round_finds(&b, true), "");

    assert_int_equal(rename("d", "e"), 0);
    assert_string_equal(round_finds(&b, false), "./e/f ");
    assert_int_equal(rename("e", "d"), 0);
    assert_string_equal(round_finds(&b, true), "./d/f ");
    map[0] = '3';
    assert_string_equal(round_finds(&b, false), "./mapped ");
    put("same", "2");
    assert_non_null(strstr(round_finds(&b, false), "./same "));
    b.clock_offset += (int64_t)NS_PER_S;
    assert_string_equal(round_finds(&b, false), "*");
    assert_int_equal(munmap(map, 1), 0);
    close(fd);
    baseline_clear(&b);
}

static bool has_holes(const char *path)
{
    FILE *list = tmpfile();
    atomic_bool is_cancelled = false;
    struct baseline b = { 0 };
    struct changes found;

    assert_non_null(list);
    assert_int_equal(changes_find(path, &b, CHANGES_ONLY, &is_cancelled, list, &found), 0);
    assert_int_equal(fclose(list), 0);
    changes_end(&found, &b, false);
    return found.has_holes;
}

static void test_a_hole_is_found_also_where_reserved_blocks_outweigh_it(UNUSED void **state)
{
    static const uint8_t zeros[256 * KIB];
    int fd;

    assert_int_equal(mkdir("holes", 0700), 0);
    assert_int_equal(file_write("holes/f", slice_of(zeros, sizeof(zeros)), 0600), 0);
    assert_false(has_holes("holes"));

    fd = open("holes/f", O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(fallocate(fd, FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE, 0, 64 * KIB), 0);
    assert_true(has_holes("holes"));
    assert_int_equal(fallocate(fd, FALLOC_FL_KEEP_SIZE, sizeof(zeros), sizeof(zeros)), 0);
    assert_true(has_holes("holes"));
    close(fd);
}

static void test_a_write_between_two_times_is_found(UNUSED void **state)
{
    const wall_ns minute = 60 * (int64_t)NS_PER_S, now = clock_wall_exact();
    const atomic_bool is_cancelled = false;

    assert_int_equal(mkdir("top", 0700), 0);
    assert_int_equal(mkdir("top/d", 0700), 0);
    assert_false(changes_are_between("top", now - minute, now + minute, &is_cancelled));
    put("top/d/f", "1");
    assert_true(changes_are_between("top", now - minute, now + minute, &is_cancelled));
    assert_false(changes_are_between("top", 1, now - minute, &is_cancelled));
    assert_false(changes_are_between("top", now + minute, INT64_MAX, &is_cancelled));
    assert_true(changes_are_between("absent", 1, 2, &is_cancelled));
}

static void test_an_old_file_with_a_newer_live_time_is_found(UNUSED void **state)
{
    const atomic_bool is_cancelled = false;

    assert_int_equal(mkdir("past", 0700), 0);
    assert_int_equal(mkdir("live", 0700), 0);
    put("past/f", "1");
    assert_true(changes_are_pending("past", "live", INT64_MAX, &is_cancelled));
    assert_int_equal(link("past/f", "live/f"), 0);
    assert_false(changes_are_pending("past", "live", INT64_MAX, &is_cancelled));
    assert_int_equal(unlink("live/f"), 0);
    assert_int_equal(usleep(20000), 0); /* two ticks of the coarsest kernel clock */
    put("live/f", "2");
    assert_true(changes_are_pending("past", "live", INT64_MAX, &is_cancelled));
    assert_false(changes_are_pending("past", "live", 1, &is_cancelled));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes_that_keep_size_and_mtime_are_found),
        cmocka_unit_test(test_a_hole_is_found_also_where_reserved_blocks_outweigh_it),
        cmocka_unit_test(test_a_write_between_two_times_is_found),
        cmocka_unit_test(test_an_old_file_with_a_newer_live_time_is_found),
    };
    int failed;

    if (mkdtemp(dir) == NULL || chdir(dir) < 0)
        return 1;
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return tree_remove(dir) < 0 ? 1 : failed;
}
