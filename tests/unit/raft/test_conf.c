/* tests/unit/raft/test_conf.c - Changing, leaving, encoding configurations; the stack of them. */
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/prng.h"
#include "raft/core.h"
#include "tests/support/unit.h"

static void make(struct raft_conf *c, uint32_t voters, uint32_t learners)
{
    memset(c, 0, sizeof(*c));
    c->epoch = 1;
    for (uint32_t i = 0; i < voters + learners; i++)
        c->members[c->member_count++] =
            (struct raft_member){ .id = i + 1, .flags = i < voters ? RAFT_VOTER : 0 };
}

TEST(test_what_each_operation_does)
{
    enum { J = RAFT_VOTER | RAFT_VOTER_OLD };
    const struct {
        const char *why;
        struct raft_conf_op op;
        int rc;
        bool joint;
        uint32_t flags; /* of the member, after it */
    } cases[] = {
        { "a new voter learns first", { RAFT_ADD_VOTER, 9, { 0 } }, 0, false, RAFT_PROMOTE },
        { "a learner is marked", { RAFT_ADD_VOTER, 4, { 0 } }, 0, false, RAFT_PROMOTE },
        { "a voter stays one", { RAFT_ADD_VOTER, 1, { 0 } }, 0, false, RAFT_VOTER },
        { "a learner is made a voter", { RAFT_MAKE_VOTER, 4, { 0 } }, 0, true, RAFT_VOTER },
        { "an unknown node is not", { RAFT_MAKE_VOTER, 9, { 0 } }, ERR_NOT_FOUND, false, 0 },
        { "a new learner", { RAFT_ADD_LEARNER, 9, { 0 } }, 0, false, 0 },
        { "a demoted voter counts in the old half",
          { RAFT_ADD_LEARNER, 2, { 0 } },
          0,
          true,
          RAFT_VOTER_OLD },
        { "a removed voter too",
          { RAFT_REMOVE, 2, { 0 } },
          0,
          true,
          RAFT_VOTER_OLD | RAFT_LEAVING },
        { "an unknown node cannot be removed", { RAFT_REMOVE, 9, { 0 } }, ERR_NOT_FOUND, false, 0 },
        { "only a context changes", { RAFT_SET_CONTEXT, 1, { 0 } }, 0, false, RAFT_VOTER },
        { "id 0 is invalid", { RAFT_ADD_VOTER, 0, { 0 } }, ERR_INVALID, false, 0 },
    };
    struct raft_conf c, next;

    (void)J;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        print_message("  %s\n", cases[i].why);
        make(&c, 3, 1);
        assert_int_equal(raft_conf_change(&c, &cases[i].op, 1, &next), cases[i].rc);
        if (cases[i].rc < 0)
            continue;
        assert_int_equal(next.joint, cases[i].joint);
        assert_int_equal(raft_conf_find(&next, cases[i].op.id)->flags, cases[i].flags);
    }
}

TEST(test_the_last_voter_cannot_be_removed)
{
    const struct raft_conf_op ops[] = { { RAFT_REMOVE, 1, { 0 } }, { RAFT_ADD_LEARNER, 2, { 0 } } };
    struct raft_conf c, next;

    make(&c, 2, 0);
    assert_int_equal(raft_conf_change(&c, ops, 2, &next), ERR_INVALID);
    assert_int_equal(raft_conf_change(&c, ops, 1, &next), 0);
}

TEST(test_a_joint_configuration_must_be_left_first)
{
    const struct raft_conf_op op = { RAFT_REMOVE, 3, { 0 } };
    struct raft_conf c, joint, next;

    make(&c, 3, 0);
    assert_int_equal(raft_conf_change(&c, &op, 1, &joint), 0);
    assert_int_equal(raft_conf_change(&joint, &op, 1, &next), ERR_CONFLICT);
    raft_conf_leave(&joint, &next);
    assert_false(next.joint);
    assert_null(raft_conf_find(&next, 3));
    assert_true(raft_conf_is_removed(&next, 3));
    assert_int_equal(raft_conf_find(&next, 1)->flags, RAFT_VOTER);
    assert_int_equal(
        raft_conf_change(&next, &(struct raft_conf_op){ RAFT_ADD_VOTER, 3, { 0 } }, 1, &c),
        ERR_REMOVED);
}

TEST(test_an_id_named_twice_is_refused)
{
    const struct raft_conf_op ops[] = { { RAFT_REMOVE, 2, { 0 } }, { RAFT_ADD_LEARNER, 2, { 0 } } };
    struct raft_conf c, next;

    make(&c, 3, 0);
    assert_int_equal(raft_conf_change(&c, ops, 2, &next), ERR_INVALID);
}

TEST(test_limits_of_members_and_tombstones)
{
    struct raft_conf c, next;

    make(&c, 1, RAFT_MEMBERS_MAX - 1);
    assert_int_equal(
        raft_conf_change(&c, &(struct raft_conf_op){ RAFT_ADD_LEARNER, 99, { 0 } }, 1, &next),
        ERR_FULL);
    make(&c, 1, 0);
    for (raft_node_id id = 100; id < 100 + RAFT_TOMBSTONES_MAX + 5; id++) {
        assert_int_equal(
            raft_conf_change(&c, &(struct raft_conf_op){ RAFT_ADD_LEARNER, id, { 0 } }, 1, &next),
            0);
        assert_int_equal(
            raft_conf_change(&next, &(struct raft_conf_op){ RAFT_REMOVE, id, { 0 } }, 1, &c), 0);
    }
    assert_int_equal(c.tombstone_count, RAFT_TOMBSTONES_MAX);
    assert_false(raft_conf_is_removed(&c, 104)); /* the oldest are dropped */
    assert_true(raft_conf_is_removed(&c, 105));
}

TEST(test_random_changes_keep_the_rules_and_survive_encoding)
{
    static uint8_t bytes[RAFT_CONF_LEN_MAX];
    struct prng p;
    struct raft_conf c, next, decoded;

    prng_init(&p, 6);
    make(&c, 3, 1);
    for (int round = 0; round < 20000; round++) {
        struct raft_conf_op ops[3];
        size_t count = 1 + prng_below(&p, 3), len;

        for (size_t i = 0; i < count; i++)
            ops[i] =
                (struct raft_conf_op){ (enum raft_conf_op_type)prng_below(&p, 5),
                                       1 + prng_below(&p, 40), slice_of("ctx", prng_below(&p, 4)) };
        if (raft_conf_change(&c, ops, count, &next) < 0)
            continue;
        len = raft_conf_encode(&next, bytes);
        assert_int_equal(raft_conf_decode(slice_of(bytes, len), &decoded), 0);
        assert_true(raft_conf_equal(&next, &decoded));
        assert_int_equal(raft_conf_decode(slice_of(bytes, len - 1), &decoded), ERR_MALFORMED);
        if (next.joint)
            raft_conf_leave(&next, &c);
        else
            c = next;
        if (c.member_count > 20 || c.tombstone_count > 30)
            make(&c, 3, 1);
    }
}

TEST(test_decoding_refuses_what_encoding_never_writes)
{
    static uint8_t good[RAFT_CONF_LEN_MAX], bad[RAFT_CONF_LEN_MAX];
    struct raft_conf c, out;
    size_t len;

    make(&c, 2, 0);
    len = raft_conf_encode(&c, good);
    memcpy(bad, good, len);
    bad[0] = 9; /* version */
    assert_int_equal(raft_conf_decode(slice_of(bad, len), &out), ERR_MALFORMED);
    memcpy(bad, good, len);
    bad[14] = 2; /* the first id equals the second */
    assert_int_equal(raft_conf_decode(slice_of(bad, len), &out), ERR_MALFORMED);
    memcpy(bad, good, len);
    bad[22] = 0; /* no voters .. */
    bad[33] = 0;
    assert_int_equal(raft_conf_decode(slice_of(bad, len), &out), ERR_MALFORMED);
    memcpy(bad, good, len);
    bad[22] = RAFT_VOTER | RAFT_VOTER_OLD; /* an old half, but not joint */
    assert_int_equal(raft_conf_decode(slice_of(bad, len), &out), ERR_MALFORMED);
}

/* --- the stack of configurations in a follower */

static void step_append(struct raft *r, raft_term term, struct raft_entry_id prev,
                        const struct raft_entry *entries, size_t count, raft_index commit)
{
    struct raft_event event = { .type = RAFT_MESSAGE };
    struct raft_output out;
    struct raft_message *m = &event.message;

    *m = (struct raft_message){
        .type = RAFT_APPEND, .cluster = 7, .from = 2, .to = 1, .term = term
    };
    m->append = (struct raft_append){
        .prev = prev, .commit = commit, .entries = entries, .entry_count = count
    };
    assert_int_equal(raft_step(r, &event, 1, &out), 0);
    event = (struct raft_event){ .type = RAFT_PERSISTED, .persisted = r->issued };
    assert_int_equal(raft_step(r, &event, 1, &out), 0);
}

static struct raft *new_follower(void)
{
    struct raft_config cfg = {
        .id = 1, .cluster = 7, .seed = 1, .compact_count = 1, .keep_count = 1
    };
    struct raft_event event = { .type = RAFT_START };
    struct raft_output out;
    struct raft *r;

    assert_int_equal(raft_new(&cfg, &r), 0);
    assert_int_equal(raft_step(r, &event, 1, &out), 0);
    return r;
}

static struct raft_entry conf_entry(struct raft_entry_id id, uint32_t voters, uint8_t *bytes)
{
    struct raft_conf c;

    make(&c, voters, 0);
    return (struct raft_entry){ .id = id,
                                .type = RAFT_ENTRY_CONF,
                                .data = slice_of(bytes, raft_conf_encode(&c, bytes)) };
}

TEST(test_truncation_reverts_all_configurations_in_the_tail)
{
    uint8_t bytes[3][256];
    struct raft *r = new_follower();
    struct raft_entry e[3], noop = { .id = { 2, 2 } };

    for (uint32_t i = 0; i < 3; i++)
        e[i] = conf_entry((struct raft_entry_id){ 1, i + 1 }, i + 1, bytes[i]);
    step_append(r, 1, (struct raft_entry_id){ 0, 0 }, e, 3, 1);
    assert_int_equal(raft_conf_current(r)->member_count, 3);
    step_append(r, 2, (struct raft_entry_id){ 1, 1 }, &noop, 1, 1); /* replaces entries 2 and 3 */
    assert_int_equal(raft_conf_current(r)->member_count, 1);
    raft_free(r);
}

TEST(test_the_configuration_at_an_index_survives_compactions)
{
    uint8_t bytes[4][256];
    struct raft *r = new_follower();
    struct raft_entry e[4];
    struct raft_event event = { .type = RAFT_APPLIED };
    struct raft_output out;

    for (uint32_t i = 0; i < 4; i++)
        e[i] = conf_entry((struct raft_entry_id){ 1, i + 1 }, i + 1, bytes[i]);
    step_append(r, 1, (struct raft_entry_id){ 0, 0 }, e, 4, 4);
    for (raft_index applied = 1; applied <= 4; applied++) {
        event.applied.index = event.applied.durable = applied;
        assert_int_equal(raft_step(r, &event, 1, &out), 0);
        for (raft_index i = MAX(r->log.base.last.index, 1); i <= 4; i++)
            assert_int_equal(conf_at(r, i)->member_count, i);
    }
    assert_int_equal(r->log.base.last.index, 3);
    raft_free(r);
}

/* Returns the most entries that a follower's log has had while it applied 400. */
static size_t longest_log(uint64_t snapshot_cost)
{
    struct raft_event event = { .type = RAFT_START };
    struct raft_output out;
    size_t longest = 0;
    struct raft *r;

    assert_int_equal(
        raft_new(
            &(struct raft_config){
                .id = 1, .cluster = 7, .seed = 1, .keep_count = 100, .compact_count = 200 },
            &r),
        0);
    assert_int_equal(raft_step(r, &event, 1, &out), 0);
    for (raft_index i = 1; i <= 400; i++) {
        const struct raft_entry noop = { .id = { .term = 1, .index = i } };

        step_append(r, 1, log_last(&r->log), &noop, 1, i);
        event = (struct raft_event){ .type = RAFT_APPLIED, .applied = { i, i, snapshot_cost } };
        assert_int_equal(raft_step(r, &event, 1, &out), 0);
        assert_true(r->log.count >= MIN(i, MIN(snapshot_cost, 100)));
        longest = MAX(longest, r->log.count);
    }
    raft_free(r);
    return longest;
}

TEST(test_the_log_keeps_no_more_than_a_snapshot_costs)
{
    assert_int_equal(longest_log(40), 40 + 10 - 1);
    assert_int_equal(longest_log(100000), 100 + 200 - 1);
    assert_int_equal(longest_log(0), 100 + 200 - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_log_keeps_no_more_than_a_snapshot_costs),
        cmocka_unit_test(test_what_each_operation_does),
        cmocka_unit_test(test_the_last_voter_cannot_be_removed),
        cmocka_unit_test(test_a_joint_configuration_must_be_left_first),
        cmocka_unit_test(test_an_id_named_twice_is_refused),
        cmocka_unit_test(test_limits_of_members_and_tombstones),
        cmocka_unit_test(test_random_changes_keep_the_rules_and_survive_encoding),
        cmocka_unit_test(test_decoding_refuses_what_encoding_never_writes),
        cmocka_unit_test(test_truncation_reverts_all_configurations_in_the_tail),
        cmocka_unit_test(test_the_configuration_at_an_index_survives_compactions),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
