/* Who would still reach a leader after the loss of a node. */
#include "node/manager/plan/reach.h"
#include "tests/unit/node/manager/support_state.h"

enum { NODES_MAX = 6 };

/* Each node is a word: M or W for its role, and then for each manager d (direct), r (relayed) or - (no report).
 * The first node is lost. Returns a letter for each other node: + if it reaches the leader, and else -. */
static struct errmsg reached(const char *const words[NODES_MAX], enum reach_view view)
{
    struct store *s = state_new();
    struct errmsg text = { "" };
    struct reach r;
    unsigned count = 0;

    for (; count < NODES_MAX && words[count] != NULL; count++) {
        struct node n = state_node(count + 1);

        n.spec.role = words[count][0] == 'M' ? ROLE_MANAGER : ROLE_WORKER;
        for (unsigned i = 1; words[count][i] != '\0'; i++) {
            struct id_list *list = words[count][i] == 'd' ? &n.description.observed.direct
                                                          : &n.description.observed.relayed;

            if (words[count][i] != '-')
                *(struct id *)LIST_ADD(list) = state_id(i);
        }
        state_add_node(s, &n);
    }
    r = reach_without(s, store_node(s, (struct id[]){ state_id(1) }), view);
    for (unsigned i = 1; i < count; i++)
        text.text[i - 1] =
            reach_has(&r, store_node(s, (struct id[]){ state_id(i + 1) })) ? '+' : '-';
    store_free(s);
    return text;
}

TEST(test_a_node_needs_a_direct_link_or_one_relay)
{
    static const struct {
        const char *nodes[NODES_MAX], *at_best, *at_worst;
    } rows[] = {
        { { "M-dd", "Md-d", "Mdd-", "Wddd" }, "+++", "+++" },
        { { "M-dd", "Md-r", "Mdr-", "Wddd" }, "---", "---" },
        { { "M-dd", "Md-d", "Mdd-", "Wdrr" }, "++-", "++-" },
        { { "M-dd", "Md-d", "Mdd-", "Wdrd" }, "+++", "+++" },
        { { "M-dd", "Md-d", "Mdd-", "Wd--" }, "+++", "++-" },
        { { "M---", "M---", "M---" }, "++", "--" },
        { { "M-d", "Md-", "Wdd" }, "--", "--" },
        { { "M-dddd", "Md-ddd", "Mdd-rr", "Mddr-r", "Mddrr-" }, "++++", "++++" },
        { { "M-dddd", "Md-drr", "Mdd-rr", "Mdrr-d", "Mdrrd-" }, "----", "----" },
        /* The worker reaches only two of the managers that may be elected. */
        { { "M-dddd", "Md-ddd", "Mdd-rr", "Mddr-r", "Mddrr-", "Wdrdrr" }, "+++++", "++++-" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_string_equal(reached(rows[i].nodes, REACH_AT_BEST).text, rows[i].at_best);
        assert_string_equal(reached(rows[i].nodes, REACH_AT_WORST).text, rows[i].at_worst);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_needs_a_direct_link_or_one_relay),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
