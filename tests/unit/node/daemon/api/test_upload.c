/* How the end of an upload reaches its reader. */
#include <errno.h>
#include <unistd.h>

#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "tests/support/unit.h"

/* What the reader gets after the bytes: 0 for the end of file, or an error. */
static int read_after(int outcome)
{
    uv_loop_t loop;
    struct api api = { .cfg.loop = &loop };
    struct request r = { .api = &api };
    char bytes[8];
    size_t len = 3;
    int reader, rc;

    assert_int_equal(uv_loop_init(&loop), 0);
    reader = upload_open(&r);
    assert_true(reader >= 0);
    upload_bytes(&r, "tar", &len);
    assert_int_equal(len, 0);
    upload_end(&r, outcome);
    upload_end(&r, ERR_CLOSED); /* as for every request that is over */
    assert_int_equal(read(reader, bytes, sizeof(bytes)), 3);
    assert_memory_equal(bytes, "tar", 3);
    rc = (int)read(reader, bytes, sizeof(bytes));
    rc = rc < 0 ? -errno : rc;
    assert_int_equal(close(reader), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    return rc;
}

TEST(test_a_whole_upload_ends_with_the_end_of_file)
{
    assert_int_equal(read_after(0), 0);
}

TEST(test_an_upload_that_breaks_off_fails_its_reader)
{
    assert_int_equal(read_after(ERR_CLOSED), -ECONNRESET);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_whole_upload_ends_with_the_end_of_file),
        cmocka_unit_test(test_an_upload_that_breaks_off_fails_its_reader),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
