/* What a power cut leaves of a disk's content. */
#include "chaos/lab/unflushed.h"

#include <sys/mman.h>
#include <unistd.h>

#include "tests/support/unit.h"

enum { SIZE = 3 * 4096 + 512, ACROSS_BLOCKS = 4094, AT_END = SIZE - 4 };

static void put(struct unflushed *u, off_t offset, const char *four)
{
    assert_int_equal(unflushed_add(u, (uint64_t)offset, 4), 0);
    assert_int_equal(pwrite(u->file, four, 4, offset), 4);
}

static void assert_has(int file, off_t offset, const char *four)
{
    char found[4];

    assert_int_equal(pread(file, found, 4, offset), 4);
    assert_memory_equal(found, four, 4);
}

TEST(test_each_cut_leaves_exactly_what_was_flushed)
{
    const int file = memfd_create("disk", MFD_CLOEXEC);
    struct unflushed u;

    assert_int_equal(ftruncate(file, SIZE), 0);
    assert_int_equal(unflushed_init(&u, file), 0);
    put(&u, ACROSS_BLOCKS, "kept");
    unflushed_keep(&u);
    for (int cut = 0; cut < 2; cut++) {
        put(&u, ACROSS_BLOCKS, "lost");
        put(&u, ACROSS_BLOCKS, "gone");
        put(&u, AT_END, "lost");
        assert_int_equal(unflushed_lose(&u), 0);
        assert_has(file, ACROSS_BLOCKS, "kept");
        assert_has(file, AT_END, "\0\0\0");
    }
    assert_int_equal(lseek(file, 0, SEEK_END), SIZE);
    assert_true(unflushed_add(&u, AT_END, 5) < 0);
    unflushed_deinit(&u);
    assert_int_equal(close(file), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_cut_leaves_exactly_what_was_flushed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
