/* What a node does later, or not at all, while the cluster is overloaded. */
#include "base/attr.h"
#include "node/daemon/member/member_strain.h"
#include "tests/support/unit.h"

TEST(test_the_search_for_managers_begins_later_under_strain)
{
    const struct {
        const char *why;
        unsigned lost_s, strain_s;
        bool was_searching, searches;
    } cases[] = {
        { "an election is no reason to search", 2, 0, false, false },
        { "a calm node searches after three seconds", 3, 0, false, true },
        { "strain adds to that time", 10, 8, false, false },
        { "strain does not prevent the search", 11, 8, false, true },
        { "strain does not end a search", 4, 8, true, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].why);
        assert_int_equal(strain_allows_search(cases[i].lost_s * NS_PER_S,
                                              cases[i].strain_s * NS_PER_S, cases[i].was_searching),
                         cases[i].searches);
    }
}

TEST(test_a_starved_node_skips_only_the_detours_to_suspects)
{
    const struct {
        const char *why;
        enum gossip_notice_kind kind;
        size_t node_count;
        bool when_rested, when_starved;
    } cases[] = {
        { "a suspect may only be slow", GOSSIP_NOTICE_SUSPECT, 100, true, false },
        { "an unreachable node needs another way", GOSSIP_NOTICE_UNREACHABLE, 100, true, true },
        { "a new address may not work", GOSSIP_NOTICE_ADDR, 100, true, true },
        { "a new node of a small cluster gets one", GOSSIP_NOTICE_JOINED, 16, true, true },
        { "that of a large cluster gets none", GOSSIP_NOTICE_JOINED, 17, false, false },
        { "a node that answers needs none", GOSSIP_NOTICE_ALIVE, 3, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct gossip_notice notice = { .kind = cases[i].kind, .status = GOSSIP_ALIVE };

        print_message("  %s\n", cases[i].why);
        assert_int_equal(strain_allows_detour(&notice, cases[i].node_count, false),
                         cases[i].when_rested);
        assert_int_equal(strain_allows_detour(&notice, cases[i].node_count, true),
                         cases[i].when_starved);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_search_for_managers_begins_later_under_strain),
        cmocka_unit_test(test_a_starved_node_skips_only_the_detours_to_suspects),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
