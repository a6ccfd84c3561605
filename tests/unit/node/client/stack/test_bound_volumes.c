/* Which volumes keep the wait for a drain going, and which end it. */
#include "node/client/cli/client/bound_volumes.h"
#include "node/shared/object/operation.h"
#include "node/shared/object/volume.h"
#include "tests/support/unit.h"

TEST(test_only_the_claims_of_the_node_count)
{
    static const char *const rows[][3] = {
        { "a", "n1", "held" }, { "b", "n2", "held" },  { "c", "n1", "copy" },
        { "d", "n1", "new" },  { "e", "n1", "local" },
    };
    json_auto_t *all = json_array(), *wanted = json_pack("[s,s]", "a", "d"), *names = NULL;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        (void)json_array_append_new(all, json_pack("{s:s,s:s,s:s}", "Name", rows[i][0], "NodeID",
                                                   rows[i][1], "State", rows[i][2]));
    names = bound_volumes(all, "n1");
    assert_true(json_equal(names, wanted));
}

/* The state of the drain of a node whose only volume has not moved for so many seconds. */
static enum outcome_state state_after(const struct volume *v, int64_t seconds, const char *message)
{
    const struct node n = { .spec.availability = AVAILABILITY_DRAIN, .status.state = NODE_READY };
    const struct drain_remains left = { .volumes = v, .volume_count = 1 };
    struct operation op = { 0 };
    enum outcome_state state;

    assert_int_equal(operation_init(&op, OPERATION_DRAIN, "h1", ""), 0);
    assert_int_equal(operation_of_drain(&op, &n, &left, seconds * (int64_t)NS_PER_S), 0);
    if (message != NULL)
        assert_string_equal(op.message, message);
    state = op.state;
    fields_deinit(&operation_type, &op);
    return state;
}

TEST(test_the_wait_ends_when_a_move_waits_fails_or_never_begins)
{
    char name[] = "data", error[] = "no space";
    struct volume_move last = { .copy.phase = PHASE_FINAL_SYNC },
                       waiting = { .copy.phase = PHASE_WAITING };
    const struct volume moves = { .name = name, .move = &last, .last_move.error = error },
                        waits = { .name = name, .move = &waiting };
    const struct volume failed = { .name = name, .last_move.error = error },
                        rests = { .name = name };

    assert_int_equal(state_after(&moves, 300, NULL), OUTCOME_IN_PROGRESS);
    assert_int_equal(state_after(&waits, 0, NULL), OUTCOME_FAILED);
    assert_int_equal(state_after(&failed, 1, NULL), OUTCOME_IN_PROGRESS);
    assert_int_equal(state_after(&failed, 3, "volume data is still on h1: no space"),
                     OUTCOME_FAILED);
    assert_int_equal(state_after(&rests, 3, NULL), OUTCOME_IN_PROGRESS);
    assert_int_equal(state_after(&rests, 300, NULL), OUTCOME_FAILED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_claims_of_the_node_count),
        cmocka_unit_test(test_the_wait_ends_when_a_move_waits_fails_or_never_begins),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
