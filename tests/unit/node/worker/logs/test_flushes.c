/* A crash does not make a node forget how far it has sent the logs. */
#include "node/worker/logs/positions.h"
#include "tests/support/flushes.h"

TEST(test_the_positions_are_saved)
{
    assert_int_equal(log_positions_save(".", &(struct log_positions){ 0 }), 0);
    expect_saved("top", "log-positions");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_the_positions_are_saved),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
