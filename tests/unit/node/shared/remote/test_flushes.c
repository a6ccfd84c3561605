/* Certificates outlast a crash once they are issued. */
#include "node/shared/remote/issue.h"
#include "tests/support/flushes.h"

TEST(test_a_key_is_on_disk_when_it_is_issued)
{
    const struct issue_order order = { .name = "ca", .use = ISSUE_CA, .until = NS_PER_S };

    assert_int_equal(issue_certificate(&order, "ca", &(struct errmsg){ "" }), 0);
    expect_saved("ca", "key.pem");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_key_is_on_disk_when_it_is_issued),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
