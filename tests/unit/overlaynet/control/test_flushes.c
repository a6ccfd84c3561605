/* A node uses the number of its start only when no crash can make it use that number again. */
#include <errno.h>

#include "overlaynet/control/succession.h"
#include "tests/support/flushes.h"

TEST(test_the_epoch_is_saved_also_on_a_full_disk)
{
    struct errmsg why;
    uint32_t epoch;

    assert_int_equal(succession_announce(".", &epoch, &why), 0);
    expect_saved("top", "epoch");
    call_log_fail_next_write(ENOSPC);
    assert_int_equal(succession_announce(".", &epoch, &why), 0);
    expect_flush("write */epoch", "flush */epoch", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_the_epoch_is_saved_also_on_a_full_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
