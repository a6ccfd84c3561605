/* Whether a file system that reserves no space is told from one that does. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "node/worker/storage/reserve.h"
#include "tests/support/unit.h"

static enum { RESERVES, ONLY_GROWS, IS_FULL } file_system;

/* Replaces the C library's. */
int posix_fallocate(int fd, off_t offset, off_t len)
{
    static const char bytes[1 << 20] = { 1 };

    if (file_system == IS_FULL)
        return ENOSPC;
    if (file_system == RESERVES)
        return pwrite(fd, bytes, MIN(sizeof(bytes), (size_t)len), offset) < 0 || fsync(fd) < 0
                   ? errno
                   : 0;
    return ftruncate(fd, offset + len) < 0 ? errno : 0;
}

TEST(test_only_a_success_without_blocks_counts)
{
    file_system = RESERVES;
    assert_false(reserve_is_ignored("/tmp"));
    file_system = IS_FULL;
    assert_false(reserve_is_ignored("/tmp"));
    file_system = ONLY_GROWS;
    assert_true(reserve_is_ignored("/tmp"));
    assert_false(reserve_is_ignored("/no/such/folder"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_success_without_blocks_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
