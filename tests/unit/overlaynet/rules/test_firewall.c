/* Where the jump to our chain belongs in the FORWARD chains of other firewalls. */
#include <string.h>

#include "overlaynet/rules/firewall.h"
#include "tests/support/unit.h"

#define OURS                                                                       \
    "-N SHOAL-FORWARD\n"                                                           \
    "-A SHOAL-FORWARD -i shoal0 -j ACCEPT\n-A SHOAL-FORWARD -o shoal0 -j ACCEPT\n" \
    "-A SHOAL-FORWARD -i sh-+ -j ACCEPT\n-A SHOAL-FORWARD -o sh-+ -j ACCEPT\n"

static void parse(const char *text, struct firewall_table *t)
{
    *t = (struct firewall_table){ 0 };
    assert_int_equal(firewall_parse_iptables(slice_of_str(text), t), 0);
}

static size_t forward_of(const struct firewall_table *t)
{
    for (size_t i = 0; i < t->chain_count; i++)
        if (t->chains[i].filters_forwarded)
            return i;
    fail();
    return 0;
}

TEST(test_the_jump_is_behind_all_rules_that_decide_and_before_the_drop)
{
    static const struct {
        const char *why, *text;
        bool drops, needs;
        size_t before;
    } cases[] = {
        { "an open chain", "-P FORWARD ACCEPT\n", false, true, 0 },
        { "a policy", "-P FORWARD DROP\n-A FORWARD -i lan0 -j ACCEPT\n", true, true, 1 },
        { "a last rule that rejects",
          "-P FORWARD ACCEPT\n-A FORWARD -i lan0 -j ACCEPT\n"
          "-A FORWARD -j REJECT --reject-with icmp-host-prohibited\n",
          true, true, 1 },
        { "a comment is no condition",
          "-P FORWARD ACCEPT\n-A FORWARD -m comment --comment \"the -j rest\" -j DROP\n", true,
          true, 0 },
        { "what the administrator forbids comes first",
          "-P FORWARD DROP\n-A FORWARD -s 10.6.6.6/32 -j DROP\n", true, true, 1 },
        { "chains that only log come after",
          "-P FORWARD DROP\n-N user\n-N log\n-N empty\n-A FORWARD -j user\n-A FORWARD -j empty\n"
          "-A FORWARD -j log\n-A user -p tcp -m tcp --dport 80 -j DROP\n"
          "-A log -m limit --limit 3/min -j LOG --log-prefix \"[BLOCK] \"\n",
          true, true, 1 },
        { "a chain that rejects everything, two jumps away",
          "-P FORWARD ACCEPT\n-N zones\n-N public\n-A FORWARD -i lo -j ACCEPT\n-A FORWARD -j "
          "zones\n"
          "-A zones -g public\n-A public -j REJECT --reject-with icmp-port-unreachable\n",
          true, true, 1 },
        { "a chain that returns first rejects nothing",
          "-P FORWARD ACCEPT\n-N a\n-A FORWARD -j a\n-A a -j RETURN\n-A a -j DROP\n", false, true,
          1 },
        { "there already",
          "-P FORWARD DROP\n" OURS "-A FORWARD -i lan0 -j ACCEPT\n"
          "-A FORWARD -j SHOAL-FORWARD\n",
          true, false, 2 },
        { "there, and a firewall was started since",
          "-P FORWARD DROP\n" OURS "-N user\n-A FORWARD -j SHOAL-FORWARD\n-A FORWARD -j user\n"
          "-A user -p tcp -j DROP\n",
          true, true, 2 },
        { "flushed: our chain is empty",
          "-P FORWARD DROP\n-N SHOAL-FORWARD\n-A FORWARD -j SHOAL-FORWARD\n", true, true, 1 },
        { "a chain that leads to ours decides, even while ours is empty",
          "-P FORWARD DROP\n-N SHOAL-FORWARD\n-N a\n-A FORWARD -j a\n"
          "-A a -i lan0 -j SHOAL-FORWARD\n",
          true, true, 1 },
        { "what our chain holds now is replaced, so it drops nothing",
          "-P FORWARD ACCEPT\n-N SHOAL-FORWARD\n-A SHOAL-FORWARD -j DROP\n"
          "-A FORWARD -g SHOAL-FORWARD\n",
          false, true, 1 },
        { "twice",
          "-P FORWARD DROP\n" OURS "-A FORWARD -j SHOAL-FORWARD\n-A FORWARD -j SHOAL-FORWARD\n",
          true, true, 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct firewall_table t;
        size_t before = 99;

        print_message("  %s\n", cases[i].why);
        parse(cases[i].text, &t);
        assert_int_equal(firewall_drops(&t, forward_of(&t)), cases[i].drops);
        assert_int_equal(firewall_needs_jump(&t, forward_of(&t), &before), cases[i].needs);
        assert_int_equal(before, cases[i].before);
        firewall_table_deinit(&t);
    }
}

TEST(test_chains_that_jump_in_circles_end_the_search)
{
    struct firewall_table t;
    size_t before;

    parse("-P FORWARD ACCEPT\n-N a\n-N b\n-A FORWARD -j a\n-A a -j b\n-A b -j a\n", &t);
    assert_false(firewall_drops(&t, forward_of(&t)));
    assert_true(firewall_needs_jump(&t, forward_of(&t), &before));
    firewall_table_deinit(&t);
}

TEST(test_the_change_for_iptables_moves_the_jump)
{
    struct firewall_table t;
    struct buf out;
    size_t before;

    buf_init(&out, 4096);
    parse("-P FORWARD DROP\n" OURS "-N user\n-A FORWARD -j SHOAL-FORWARD\n-A FORWARD -j user\n"
          "-A user -p tcp -j DROP\n",
          &t);
    assert_true(firewall_needs_jump(&t, forward_of(&t), &before));
    assert_int_equal(firewall_write_iptables(&t, forward_of(&t), before, &out), 0);
    assert_int_equal(buf_append_byte(&out, '\0'), 0);
    assert_string_equal((const char *)out.ptr, "*filter\n"
                                               ":SHOAL-FORWARD - [0:0]\n"
                                               "-A SHOAL-FORWARD -i shoal0 -j ACCEPT\n"
                                               "-A SHOAL-FORWARD -o shoal0 -j ACCEPT\n"
                                               "-A SHOAL-FORWARD -i sh-+ -j ACCEPT\n"
                                               "-A SHOAL-FORWARD -o sh-+ -j ACCEPT\n"
                                               "-D FORWARD -j SHOAL-FORWARD\n"
                                               "-I FORWARD 2 -j SHOAL-FORWARD\n"
                                               "COMMIT\n");
    buf_deinit(&out);
    firewall_table_deinit(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_jump_is_behind_all_rules_that_decide_and_before_the_drop),
        cmocka_unit_test(test_chains_that_jump_in_circles_end_the_search),
        cmocka_unit_test(test_the_change_for_iptables_moves_the_jump),
    };

    return cmocka_run_group_tests_name("firewall", tests, NULL, NULL);
}
