/* The output of the mirror's program becomes an error message, so libfuse must add nothing to it. */
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#define FUSE_USE_VERSION 35
#include <fuse_lowlevel.h>

#include "mirror/program/device.h"
#include "tests/support/unit.h"

TEST(test_a_failed_read_of_a_request_prints_nothing)
{
    static const struct fuse_lowlevel_ops ops = { 0 };
    struct fuse_session *session = device_open_session(&ops, open("/", O_RDONLY | O_CLOEXEC));
    const int output = memfd_create("output", MFD_CLOEXEC), saved = dup(STDERR_FILENO);
    int rc;

    assert_non_null(session);
    assert_int_equal(dup2(output, STDERR_FILENO), STDERR_FILENO);
    rc = device_handle_request(session);
    assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);
    assert_int_equal(rc, -EISDIR);
    assert_int_equal(lseek(output, 0, SEEK_END), 0);
    fuse_session_destroy(session);
    close(output);
    close(saved);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_failed_read_of_a_request_prints_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
