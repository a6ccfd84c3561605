/* These tests check what the one wait of the commands outlasts, and how it ends. */
#include "base/err.h"
#include "node/client/cli/client/wait.h"
#include "tests/support/unit.h"

TEST(test_only_the_absence_of_a_working_manager_is_outlasted)
{
    static const int passing[] = { ERR_UNAVAILABLE, 500, 503 },
                     final[] = { 200, 400, 401, 403, 404 };

    for (size_t i = 0; i < ARRAY_LEN(passing); i++)
        assert_true(wait_pause_after(passing[i], 0, false) > 0);
    for (size_t i = 0; i < ARRAY_LEN(final); i++)
        assert_int_equal(wait_pause_after(final[i], 0, true), 0);
}

TEST(test_patience_ends_and_lasts_longer_for_a_reboot)
{
    assert_true(wait_pause_after(503, WAIT_PATIENCE_NS, false) > 0);
    assert_int_equal(wait_pause_after(503, WAIT_PATIENCE_NS + 1, false), 0);
    assert_true(wait_pause_after(ERR_UNAVAILABLE, WAIT_LONG_PATIENCE_NS, true) > 0);
    assert_int_equal(wait_pause_after(ERR_UNAVAILABLE, WAIT_LONG_PATIENCE_NS + 1, true), 0);
}

TEST(test_only_done_and_held_are_a_success)
{
    static const enum outcome_state bad[] = { OUTCOME_PAUSED, OUTCOME_ROLLED_BACK, OUTCOME_FAILED,
                                              OUTCOME_REPLACED, OUTCOME_UNKNOWN };

    assert_int_equal(wait_exit_status(OUTCOME_IN_PROGRESS), WAIT_AGAIN);
    assert_int_equal(wait_exit_status(OUTCOME_DONE), EXIT_OK);
    assert_int_equal(wait_exit_status(OUTCOME_AWAITING_PROMOTION), EXIT_OK);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(wait_exit_status(bad[i]), EXIT_ERROR);
}

static int lose_the_manager(struct waiter *w)
{
    ++*(int *)w->ctx;
    w->is_lost = true;
    return WAIT_AGAIN;
}

TEST(test_an_unknown_outcome_is_a_failure_and_a_detached_wait_does_not_look)
{
    int looks = 0;
    struct waiter lost = { .look = lose_the_manager, .ctx = &looks };
    struct waiter detached = { .look = lose_the_manager, .ctx = &looks, .detaches = true };

    assert_int_equal(wait_for(&detached, "drain:h1"), EXIT_OK);
    assert_int_equal(looks, 0);
    assert_int_equal(wait_for(&lost, "drain:h1"), EXIT_ERROR);
    assert_int_equal(looks, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_absence_of_a_working_manager_is_outlasted),
        cmocka_unit_test(test_patience_ends_and_lasts_longer_for_a_reboot),
        cmocka_unit_test(test_only_done_and_held_are_a_success),
        cmocka_unit_test(test_an_unknown_outcome_is_a_failure_and_a_detached_wait_does_not_look),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
