/* Which change of Raft's members follows from the nodes in the store. */
#include <string.h>

#include "node/manager/role/membership.h"
#include "tests/support/unit.h"

enum { LEADER = 1, FOLLOWER = 3 };

static void add_node(struct transaction *t, uint8_t number, enum node_role role, uint64_t raft_id)
{
    const uint8_t bits[ID_RANDOM_LEN] = { number };
    struct manager_status manager = { .raft_id = raft_id };
    struct node n = { .id = id_from_random(bits),
                      .spec.role = role,
                      .manager = raft_id == 0 ? NULL : &manager };

    assert_int_equal(transaction_create(t, OBJECT_NODE, node_object(&n)), 0);
}

/* Raft has both members, and the store has this of the follower's node. */
static enum membership_step next_step(enum node_role role, uint64_t raft_id,
                                      struct raft_conf_op *op)
{
    static const struct raft_conf conf = {
        .member_count = 2,
        .members = { { .id = LEADER, .flags = RAFT_VOTER },
                     { .id = FOLLOWER, .flags = RAFT_VOTER } },
    };
    char name[] = "default";
    const uint8_t bits[ID_RANDOM_LEN] = { 9 };
    struct cluster cluster = { .id = id_from_random(bits), .spec.name = name };
    struct store_changes changes = { 0 };
    struct transaction t = { 0 };
    enum membership_step step;
    struct store *s;

    assert_int_equal(store_new(&s), 0);
    assert_int_equal(transaction_create(&t, OBJECT_CLUSTER, cluster_object(&cluster)), 0);
    add_node(&t, 1, ROLE_MANAGER, LEADER);
    add_node(&t, 2, role, raft_id);
    assert_int_equal(store_apply(s, 1, &t, &changes, &(struct errmsg){ "" }), 0);
    step = membership_next(s, &conf, LEADER, op);
    fields_deinit(&transaction_type, &t);
    store_free(s);
    return step;
}

/* A promotion before that would keep an id that Raft never admits again. */
TEST(test_a_demoted_node_stays_in_raft_until_the_store_has_dropped_its_id)
{
    struct raft_conf_op op = { 0 };

    assert_int_equal(next_step(ROLE_WORKER, FOLLOWER, &op), MEMBERSHIP_DONE);
    assert_int_equal(next_step(ROLE_MANAGER, FOLLOWER, &op), MEMBERSHIP_DONE);
    assert_int_equal(next_step(ROLE_WORKER, 0, &op), MEMBERSHIP_CHANGE);
    assert_int_equal(op.type, RAFT_REMOVE);
    assert_int_equal(op.id, FOLLOWER);
}

/* Raft would refuse to remove the other one for ever. */
TEST(test_of_two_demoted_nodes_the_one_that_is_down_leaves_first)
{
    static struct raft_conf conf = { .member_count = 3, .members = { { .id = LEADER } } };
    char name[] = "default";
    const uint8_t bits[ID_RANDOM_LEN] = { 9 };
    struct cluster cluster = { .id = id_from_random(bits), .spec.name = name };
    struct store_changes changes = { 0 };
    struct raft_conf_op op = { 0 };
    struct transaction t = { 0 };
    struct store *s;

    assert_int_equal(store_new(&s), 0);
    assert_int_equal(transaction_create(&t, OBJECT_CLUSTER, cluster_object(&cluster)), 0);
    add_node(&t, 1, ROLE_MANAGER, LEADER);
    for (uint8_t i = 2; i <= 3; i++) {
        const uint8_t number[ID_RANDOM_LEN] = { i };
        struct node n = { .id = id_from_random(number),
                          .status.state = i == 2 ? NODE_READY : NODE_DOWN };
        struct raft_member *m = &conf.members[i - 1];

        m->id = i;
        m->context_len = (uint32_t)id_slice(&n.id).len;
        memcpy(m->context, n.id.text, m->context_len);
        assert_int_equal(transaction_create(&t, OBJECT_NODE, node_object(&n)), 0);
    }
    assert_int_equal(store_apply(s, 1, &t, &changes, &(struct errmsg){ "" }), 0);
    assert_int_equal(membership_next(s, &conf, LEADER, &op), MEMBERSHIP_CHANGE);
    assert_int_equal(op.id, 3);
    fields_deinit(&transaction_type, &t);
    store_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_demoted_node_stays_in_raft_until_the_store_has_dropped_its_id),
        cmocka_unit_test(test_of_two_demoted_nodes_the_one_that_is_down_leaves_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
