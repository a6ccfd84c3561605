/* The image's file says which of its space it has never stored. */
#include <sys/mman.h>
#include <unistd.h>

#include "mirror/image.h"
#include "tests/support/unit.h"

TEST(test_stored_zeros_and_a_missing_end_are_not_unwritten)
{
    static const uint8_t zeros[MIRROR_SECTOR_LEN];
    const struct mirror_image m = { .image_fd = memfd_create("image", MFD_CLOEXEC) };

    assert_int_equal(ftruncate(m.image_fd, 16 * MIB), 0);
    assert_int_equal(mirror_image_write(&m, 4 * MIB, slice_of(zeros, sizeof(zeros))), 0);
    assert_int_equal(mirror_image_unwritten_len(&m, 0, 2 * MIB), 2 * MIB);
    assert_int_equal(mirror_image_unwritten_len(&m, 2 * MIB, 8 * MIB), 2 * MIB);
    assert_int_equal(mirror_image_unwritten_len(&m, 4 * MIB, 8 * MIB), 0);
    assert_int_equal(mirror_image_unwritten_len(&m, 8 * MIB, 8 * MIB), 8 * MIB);
    assert_int_equal(mirror_image_unwritten_len(&m, 8 * MIB, 10 * MIB), 0);
    close(m.image_fd);
    assert_int_equal(mirror_image_unwritten_len(&m, 0, 2 * MIB), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_zeros_and_a_missing_end_are_not_unwritten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
