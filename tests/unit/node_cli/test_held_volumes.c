/* Which volumes keep the wait for a drain going, and which end it. */
#include "node/cli/client/held_volumes.h"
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
    names = held_volumes(all, "n1");
    assert_true(json_equal(names, wanted));
}

TEST(test_the_wait_ends_when_a_move_waits_fails_or_never_begins)
{
    json_auto_t *moves = json_pack("{s:{s:{s:s}},s:{s:s}}", "Move", "Copy", "Phase", "last pass",
                                   "LastMove", "Error", "earlier");
    json_auto_t *waits = json_pack("{s:{s:{s:s}}}", "Move", "Copy", "Phase", "waiting");
    json_auto_t *failed = json_pack("{s:{s:s}}", "LastMove", "Error", "no space");
    json_auto_t *rests = json_object();

    assert_null(held_volume_obstacle(moves, 1000));
    assert_non_null(held_volume_obstacle(waits, 0));
    assert_null(held_volume_obstacle(failed, 1));
    assert_string_equal(held_volume_obstacle(failed, 10), "no space");
    assert_null(held_volume_obstacle(rests, 10));
    assert_non_null(held_volume_obstacle(rests, 1000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_claims_of_the_node_count),
        cmocka_unit_test(test_the_wait_ends_when_a_move_waits_fails_or_never_begins),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
