/* A disk image may change its size while it is being attached to a loop device. */
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/units.h"
#include "mirror/ext4.h"
#include "tests/support/privileges.h"
#include "tests/support/unit.h"

static off_t size_at_attach;

/* Replaces the C library's function, to resize the file just before the kernel attaches it. */
int ioctl(int fd, unsigned long request, ...)
{
    const struct loop_config *config;
    va_list args;

    va_start(args, request);
    config = va_arg(args, const struct loop_config *);
    va_end(args);
    if (request == LOOP_CONFIGURE)
        assert_int_equal(ftruncate((int)config->fd, size_at_attach), 0);
    return (int)syscall(SYS_ioctl, fd, request, config);
}

/* Attaches a file of 2 MiB that meanwhile gets `size`. Returns the device's size, or an error. */
static off_t attach(off_t size)
{
    const int file = open("/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    struct path name;
    off_t result;
    int device;

    assert_int_equal(ftruncate(file, 2 * (off_t)MIB), 0);
    size_at_attach = size;
    device = ext4_open_device(file, &name, &(struct errmsg){ "" });
    result = device < 0 ? device : lseek(device, 0, SEEK_END);
    fd_close(device);
    fd_close(file);
    return result;
}

TEST(test_an_image_that_has_grown_is_attached)
{
    assert_int_equal(attach(4 * (off_t)MIB), 4 * (off_t)MIB);
}

TEST(test_a_device_that_is_too_small_is_refused)
{
    assert_int_equal(attach((off_t)MIB), -EIO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_image_that_has_grown_is_attached),
        cmocka_unit_test(test_a_device_that_is_too_small_is_refused),
    };

    if (privileges_missing() != NULL || access("/dev/loop-control", W_OK) < 0) {
        (void)puts("skipped: needs root and loop devices");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
