/* Which node gets a floating address, and what users are told about it. The first node is the holder. */
#include "node/manager/explain/impl.h"
#include "node/manager/policy/floating.h"
#include "tests/unit/node/manager/support_state.h"

#define ADDRESS "192.0.2.7"
#define EPOCH   50
#define NODES   3

enum {
    FINE = 0,
    ABSENT = 1 << 0,
    DOWN = 1 << 1,
    DRAINED = 1 << 3,
    DEPARTING = 1 << 4,
    PAUSED = 1 << 5,
    EXCLUDED = 1 << 6, /* by the address's constraint */
    NO_LINK = 1 << 7,
    NETWORK_FAULT = 1 << 8,
    PAST_FAULT = 1 << 9,
    LOW_MEMORY = 1 << 10,
    OBSTACLE = 1 << 11,
    UNREPORTED = 1 << 12, /* it has reported only on another address */
    STOPPED = 1 << 13,
    UNHEARD = 1 << 14,
    HOLDS = 1 << 15,
    RIVAL = 1 << 16,
    HOOK_FAILS = 1 << 17,
};

static struct store *store;
static struct liveness *liveness;

static void add_node(unsigned number, unsigned facts)
{
    struct node n = state_node(number);
    struct floating_status *s = LIST_ADD(&n.description.problems.floating);

    *s = (struct floating_status){ .epoch = facts & HOLDS ? EPOCH : 0,
                                   .hook_fails = facts & HOOK_FAILS };
    assert_int_equal(str_set(&s->address, facts & UNREPORTED ? "192.0.2.8" : ADDRESS), 0);
    assert_int_equal(str_set(&s->obstacle, facts & OBSTACLE ? "no carrier" : ""), 0);
    assert_int_equal(str_set(&s->rival, facts & RIVAL ? "02:00:00:00:00:09" : ""), 0);
    assert_int_equal(str_map_set(&n.spec.labels, "edge", facts & EXCLUDED ? "no" : "yes"), 0);
    n.status.state = facts & DOWN ? NODE_DOWN : NODE_READY;
    n.spec.availability = facts & DRAINED  ? AVAILABILITY_DRAIN
                          : facts & PAUSED ? AVAILABILITY_PAUSE
                                           : AVAILABILITY_ACTIVE;
    n.description.is_departing = facts & DEPARTING;
    n.description.stopped = facts & STOPPED;
    if (facts & NO_LINK)
        (void)state_condition(&n, CONDITION_LINK);
    if (facts & (NETWORK_FAULT | PAST_FAULT))
        state_condition(&n, CONDITION_NETWORK)->is_over = facts & PAST_FAULT;
    if (facts & LOW_MEMORY)
        (void)state_condition(&n, CONDITION_MEMORY);
    if (!(facts & UNHEARD))
        liveness_add(liveness, &n.id, CONTROL_ALIVE, 1);
    state_add_node(store, &n);
}

static const struct floating_address *begin(const unsigned nodes[NODES], bool is_new)
{
    char *constraint = unconst("node.labels.edge==yes");
    struct floating_address a = { .name = unconst("web"),
                                  .address = unconst(ADDRESS),
                                  .constraints = { &constraint, 1 },
                                  .node_id = state_id(1),
                                  .epoch = EPOCH,
                                  .is_new = is_new };
    struct cluster c = { .id = state_id(100), .subnet_size = 24, .floating = { &a, 1 } };

    store = state_new();
    assert_int_equal(liveness_new(&(struct control_config){ 0 }, &liveness), 0);
    state_add(store, OBJECT_CLUSTER, cluster_object(&c));
    for (unsigned i = 0; i < NODES; i++)
        if (!(nodes[i] & ABSENT))
            add_node(i + 1, nodes[i]);
    return floating_named(store, "web");
}

static void end(void)
{
    liveness_free(liveness);
    store_free(store);
}

/* The texts of the result are not valid. */
static struct floating_address reconcile(void)
{
    struct floating_address a;
    struct plan p;

    plan_init(&p, store, (struct control_time){ .wall = STATE_NOW }, NULL);
    floating_reconcile(&p, liveness);
    assert_int_equal(p.err, 0);
    a = plan_get_cluster(&p, &store_the_cluster(store)->id)->floating.items[0];
    plan_deinit(&p);
    return a;
}

TEST(test_an_address_leaves_an_unfit_holder_for_the_best_other_node)
{
    static const struct {
        const char *why;
        unsigned nodes[NODES], holder;
    } cases[] = {
        { "it stays on a fit holder", { HOLDS }, 1 },
        { "it leaves a removed node", { ABSENT }, 2 },
        { "it leaves a node that is down", { DOWN }, 2 },
        { "it leaves a drained node", { DRAINED }, 2 },
        { "it leaves a node that shuts down", { DEPARTING }, 2 },
        { "it leaves a node outside its constraints", { EXCLUDED }, 2 },
        { "it leaves a node without a link", { NO_LINK }, 2 },
        { "it leaves a node with a network fault", { NETWORK_FAULT }, 2 },
        { "it leaves a node that reports an obstacle", { OBSTACLE }, 2 },
        { "it stays after a fault that is over", { PAST_FAULT }, 1 },
        { "it stays despite an unrelated fault", { LOW_MEMORY }, 1 },
        { "it stays on a paused node", { PAUSED }, 1 },
        { "it stays while the daemon restarts", { STOPPED }, 1 },
        { "it stays until a new daemon has reported", { UNREPORTED | OBSTACLE }, 1 },
        { "it stays if no other node is fit", { DOWN, DRAINED, OBSTACLE }, 1 },
        { "the next holder must be fit", { DOWN, DRAINED }, 3 },
        { "the next holder must have reported", { DOWN, UNREPORTED }, 3 },
        { "the next holder's daemon must run", { DOWN, STOPPED }, 3 },
        { "the next holder must be known to be alive", { DOWN, UNHEARD }, 3 },
        { "the node with fewer conditions is preferred", { DOWN, LOW_MEMORY }, 3 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct floating_address a;

        print_message("  %s\n", cases[i].why);
        (void)begin(cases[i].nodes, /*is_new=*/false);
        a = reconcile();
        assert_string_equal(a.node_id.text, state_id(cases[i].holder).text);
        assert_int_equal(a.epoch, EPOCH + (cases[i].holder != 1));
        end();
    }
}

/* Nodes may have seen a later epoch than restored managers know. */
TEST(test_a_new_epoch_is_at_least_the_index_of_the_log)
{
    (void)begin((unsigned[NODES]){ DOWN }, /*is_new=*/false);
    store_set_applied(store, 9000);
    assert_int_equal(reconcile().epoch, 9000);
    assert_null(floating_named(store, "mail"));
    end();
}

TEST(test_an_address_is_new_until_its_holder_has_taken_it)
{
    static const struct {
        unsigned holder;
        bool stays_new;
    } cases[] = { { HOLDS, false }, { FINE, true }, { UNREPORTED, true }, { DOWN, true } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)begin((unsigned[NODES]){ cases[i].holder }, /*is_new=*/true);
        assert_int_equal(reconcile().is_new, cases[i].stays_new);
        end();
    }
}

TEST(test_an_address_without_a_spare_node_names_the_most_useful_reason)
{
    static const struct {
        unsigned nodes[NODES];
        const char *reason; /* NULL: it has a spare node */
    } cases[] = {
        { { HOLDS, DOWN, FINE }, NULL },
        { { HOOK_FAILS }, NULL },
        { { UNREPORTED }, NULL },
        { { HOLDS | HOOK_FAILS }, "its hook now fails on node h1, whose log has the output" },
        { { HOLDS, ABSENT, ABSENT }, "the cluster has no other node" },
        { { HOLDS, EXCLUDED, ABSENT }, "node h2: it does not meet the constraints" },
        { { HOLDS, DOWN, EXCLUDED }, "node h2: it is down" },
        { { HOLDS, EXCLUDED, DRAINED }, "node h3: it is drained" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct floating_address *a = begin(cases[i].nodes, /*is_new=*/false);
        struct errmsg why = { "" };

        assert_int_equal(floating_has_spare(store, a, &why), cases[i].reason == NULL);
        if (cases[i].reason != NULL)
            assert_string_equal(why.text, cases[i].reason);
        end();
    }
}

TEST(test_an_address_is_done_only_when_a_ready_holder_has_it_alone)
{
    static const struct {
        unsigned nodes[NODES];
        enum outcome_state state;
        const char *text;
    } cases[] = {
        { { HOLDS }, OUTCOME_DONE, "held by h1" },
        { { HOLDS | RIVAL }, OUTCOME_FAILED, "another machine, 02:00:00:00:00:09, answers for it" },
        { { FINE, ABSENT, ABSENT }, OUTCOME_IN_PROGRESS, "waiting for h1" },
        { { UNREPORTED }, OUTCOME_IN_PROGRESS, "waiting for h1" },
        { { HOLDS | RIVAL | DOWN }, OUTCOME_IN_PROGRESS, "waiting for a node" },
        { { OBSTACLE, DOWN, DOWN }, OUTCOME_FAILED, "no node can hold it: node h1: no carrier" },
        { { ABSENT, DOWN, ABSENT }, OUTCOME_FAILED, "no node can hold it: node h2: it is down" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct floating_address *a = begin(cases[i].nodes, /*is_new=*/false);
        struct errmsg text = { "" };

        assert_int_equal(floating_outcome(store, a, &text), cases[i].state);
        assert_string_equal(text.text, cases[i].text);
        end();
    }
}

/* The history would take the failure of a second name for that of the first. */
TEST(test_the_findings_of_two_names_have_different_subjects)
{
    struct floating_address names[] = {
        { .name = unconst("a"), .address = unconst("a.test"), .epoch = 1 },
        { .name = unconst("b"), .address = unconst("b.test"), .epoch = 1 }
    };
    struct cluster c = { .id = state_id(100), .subnet_size = 24, .floating = { names, 2 } };
    struct cluster_health health = { 0 };

    store = state_new();
    state_add(store, OBJECT_CLUSTER, cluster_object(&c));
    health_check_floating(store, &health);
    assert_int_equal(health.findings.count, 2);
    assert_false(id_equal(&health.findings.items[0].subject, &health.findings.items[1].subject));
    fields_deinit(&cluster_health_type, &health);
    store_free(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_address_leaves_an_unfit_holder_for_the_best_other_node),
        cmocka_unit_test(test_a_new_epoch_is_at_least_the_index_of_the_log),
        cmocka_unit_test(test_an_address_is_new_until_its_holder_has_taken_it),
        cmocka_unit_test(test_an_address_without_a_spare_node_names_the_most_useful_reason),
        cmocka_unit_test(test_an_address_is_done_only_when_a_ready_holder_has_it_alone),
        cmocka_unit_test(test_the_findings_of_two_names_have_different_subjects),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
