/* These tests check how long a rewind or restore waits for the tasks. */
#include "node/client/cli/client/ready_wait.h"
#include "tests/support/unit.h"

static enum readiness judge(const char *list, const char *code, enum ready_aim aim)
{
    json_auto_t *why = json_pack("{s:[{s:s,s:s}]}", list, "Code", code, "Message", "because");
    const char *cause;
    const enum readiness r = readiness_of(why, aim, &cause);

    assert_string_equal(cause, r == READY_NOW ? "" : "because");
    return r;
}

TEST(test_only_what_keeps_a_task_from_answering_is_awaited)
{
    const struct {
        const char *list, *code;
        enum readiness with_any_spec, with_present_spec;
    } cases[] = {
        { "Places", "waits_for_node", READY_STARTING, READY_STARTING },
        { "Places", "waits_for_health", READY_STARTING, READY_STARTING },
        { "Places", "not_ready", READY_STARTING, READY_STARTING },
        { "Places", "backs_off", READY_BLOCKED, READY_BLOCKED },
        { "Places", "no_suitable_node", READY_BLOCKED, READY_BLOCKED },
        { "Places", "of_a_later_version", READY_BLOCKED, READY_BLOCKED },
        { "Places", "given_up", READY_NEVER, READY_NEVER },
        { "Places", "outdated", READY_NOW, READY_STARTING },
        { "Reasons", "waits_for_managers", READY_STARTING, READY_STARTING },
        { "Reasons", "stopping", READY_NOW, READY_STARTING },
        { "Reasons", "scaled_to_zero", READY_NOW, READY_NOW },
        { "Reasons", "updating", READY_NOW, READY_STARTING },
        { "Reasons", "rolling_back", READY_NOW, READY_STARTING },
        { "Reasons", "update_monitored", READY_NOW, READY_STARTING },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].code);
        assert_int_equal(judge(cases[i].list, cases[i].code, READY_WITH_ANY_SPEC),
                         cases[i].with_any_spec);
        assert_int_equal(judge(cases[i].list, cases[i].code, READY_WITH_PRESENT_SPEC),
                         cases[i].with_present_spec);
    }
}

TEST(test_every_wait_ends_and_a_blocked_one_sooner)
{
    assert_false(readiness_is_awaited(READY_NOW, 0));
    assert_false(readiness_is_awaited(READY_NEVER, 0));
    assert_true(readiness_is_awaited(READY_BLOCKED, 0));
    assert_false(readiness_is_awaited(READY_BLOCKED, READY_BLOCKED_PATIENCE_NS));
    assert_true(readiness_is_awaited(READY_STARTING, READY_BLOCKED_PATIENCE_NS));
    assert_false(readiness_is_awaited(READY_STARTING, READY_PATIENCE_NS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_what_keeps_a_task_from_answering_is_awaited),
        cmocka_unit_test(test_every_wait_ends_and_a_blocked_one_sooner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
