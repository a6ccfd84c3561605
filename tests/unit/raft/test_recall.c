/* tests/unit/raft/test_recall.c - After a start, a node asks the others what its disk may have
 * lost. One node of three and constructed messages; tests/scenario/raft/recovery/restored_disk.txt has a
 * whole cluster. */
#include <stdlib.h>
#include <string.h>

#include "raft/core.h"
#include "tests/support/unit.h"

enum { ME = 1, NODES = 3 };

struct fixture {
    struct raft *r;
    struct raft_output out;
    mono_ns now;
};

static void step(struct fixture *f, const struct raft_event *event)
{
    assert_int_equal(raft_step(f->r, event, f->now, &f->out), 0);
}

/* A node whose disk has two entries of term 1, and no vote. */
static void start(struct fixture *f)
{
    static struct raft_conf conf;
    uint8_t bytes[RAFT_CONF_LEN_MAX];
    struct raft_entry entries[] = { { .id = { .term = 1, .index = 1 } },
                                    { .id = { .term = 1, .index = 2 } } };
    struct raft_config cfg = { .id = ME, .cluster = 7, .seed = 3 };
    struct raft_event event = { .type = RAFT_START };

    conf.epoch = 1;
    conf.member_count = NODES;
    for (uint32_t i = 0; i < NODES; i++)
        conf.members[i] = (struct raft_member){ .id = i + 1, .flags = RAFT_VOTER };
    event.start.hard_state.term = 1;
    event.start.base.conf = slice_of(bytes, raft_conf_encode(&conf, bytes));
    event.start.entries = entries;
    event.start.entry_count = ARRAY_LEN(entries);
    event.start.recall = true;
    f->now = 10 * NS_PER_S;
    assert_int_equal(raft_new(&cfg, &f->r), 0);
    step(f, &event);
}

static struct raft_event message(enum raft_message_type type, raft_node_id from, raft_term term)
{
    struct raft_event event = { .type = RAFT_MESSAGE };

    event.message = (struct raft_message){
        .type = type, .cluster = 7, .epoch = 1, .from = from, .to = ME, .term = term
    };
    return event;
}

static size_t count(const struct fixture *f, enum raft_message_type type)
{
    size_t n = 0;

    for (size_t i = 0; i < f->out.message_count; i++)
        n += f->out.messages[i].type == type;
    return n;
}

static void answer(struct fixture *f, raft_node_id from, raft_term term, struct raft_entry_id last)
{
    struct raft_event event = message(RAFT_RECALL_RES, from, term);

    event.message.recall_res.id = f->r->recall.id;
    event.message.recall_res.last = last;
    step(f, &event);
}

static bool votes_for(struct fixture *f, raft_node_id candidate, raft_term term,
                      struct raft_entry_id last)
{
    struct raft_event event = message(RAFT_VOTE_REQ, candidate, term);

    event.message.vote.last = last;
    step(f, &event);
    return count(f, RAFT_VOTE_RES) == 1 && f->out.messages[0].vote_res.granted;
}

static const struct raft_entry_id two = { .term = 1, .index = 2 };

TEST(test_it_does_not_take_part_until_both_others_have_answered)
{
    struct raft_event heartbeat = message(RAFT_HEARTBEAT, 2, 1);
    struct fixture f;

    start(&f);
    assert_int_equal(count(&f, RAFT_RECALL_REQ), 2);
    assert_false(votes_for(&f, 3, 5, two));
    assert_int_equal(f.out.message_count, 0);
    answer(&f, 2, 1, two);
    assert_true(is_recalling(f.r));
    step(&f, &heartbeat);
    assert_int_equal(count(&f, RAFT_HEARTBEAT_RES), 0);
    answer(&f, 2, 1, two); /* again: it counts once */
    assert_true(is_recalling(f.r));
    answer(&f, 3, 1, two);
    assert_false(is_recalling(f.r));
    step(&f, &heartbeat);
    assert_int_equal(count(&f, RAFT_HEARTBEAT_RES), 1);
    raft_free(f.r);
}

TEST(test_it_votes_in_later_terms_only_and_for_logs_as_long_as_reported)
{
    const struct {
        const char *why;
        raft_term term;
        struct raft_entry_id last;
        bool granted;
    } cases[] = {
        { "the highest term reported: it may have voted there", 4, { 4, 9 }, false },
        { "a later term, a shorter log than reported", 5, { 1, 8 }, false },
        { "a later term, as long a log", 5, { 3, 7 }, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct fixture f;

        print_message("  %s\n", cases[i].why);
        start(&f);
        answer(&f, 2, 4, (struct raft_entry_id){ .term = 3, .index = 7 });
        answer(&f, 3, 1, two);
        assert_int_equal(f.r->term, 4);
        assert_false(may_campaign(f.r)); /* its own log is also shorter */
        assert_int_equal(votes_for(&f, 3, cases[i].term, cases[i].last), cases[i].granted);
        raft_free(f.r);
    }
}

TEST(test_a_leader_elected_earlier_must_answer_first)
{
    struct raft_event event = message(RAFT_HEARTBEAT, 2, 1);
    struct fixture f;

    start(&f);
    /* In a larger cluster, enough other answers could lead to this state. */
    f.r->recall.floor = 1;
    step(&f, &event);
    assert_int_equal(count(&f, RAFT_HEARTBEAT_RES), 0);
    assert_int_equal(count(&f, RAFT_RECALL_REQ), 1);
    answer(&f, 2, 1, two);
    step(&f, &event);
    assert_int_equal(count(&f, RAFT_HEARTBEAT_RES), 1);
    event = message(RAFT_HEARTBEAT, 3, 2); /* elected after the start */
    step(&f, &event);
    assert_int_equal(count(&f, RAFT_HEARTBEAT_RES), 1);
    raft_free(f.r);
}

TEST(test_without_enough_answers_it_relies_on_its_disk_after_a_time_limit)
{
    struct fixture f;

    start(&f);
    answer(&f, 2, 1, (struct raft_entry_id){ .term = 1, .index = 9 });
    f.now += f.r->cfg.recall_ns - 1;
    step(&f, &(struct raft_event){ .type = RAFT_TIMEOUT });
    assert_true(is_recalling(f.r));
    f.now++;
    step(&f, &(struct raft_event){ .type = RAFT_TIMEOUT });
    assert_false(is_recalling(f.r));
    assert_true(may_campaign(f.r));
    assert_true(votes_for(&f, 2, 2, two));
    raft_free(f.r);
}

TEST(test_a_lost_longer_log_does_not_block_elections)
{
    struct fixture f;

    start(&f);
    answer(&f, 2, 1, (struct raft_entry_id){ .term = 1, .index = 9 });
    answer(&f, 3, 1, two);
    assert_false(may_campaign(f.r));
    f.now += f.r->cfg.election_timeout_ns;
    step(&f, &(struct raft_event){ .type = RAFT_TIMEOUT });
    assert_int_equal(count(&f, RAFT_RECALL_REQ), 2); /* no leader was elected: it asks again */
    answer(&f, 2, 1, two);
    answer(&f, 3, 1, two);
    assert_true(may_campaign(f.r));
    raft_free(f.r);
}

TEST(test_a_loss_is_reported_once_and_repaired_before_it_campaigns)
{
    struct raft_event event;
    struct fixture f;

    start(&f);
    answer(&f, 3, 1, two);
    event = message(RAFT_RECALL_RES, 2, 1);
    event.message.recall_res = (struct raft_recall_res){ .id = f.r->recall.id,
                                                         .last = { .term = 1, .index = 6 },
                                                         .acknowledged = 5 };
    step(&f, &event);
    assert_int_equal(f.out.loss.member, ME);
    assert_int_equal(f.out.loss.last, 2);
    assert_int_equal(f.out.loss.acknowledged, 5);
    assert_true(is_repairing(f.r));
    event = message(RAFT_HEARTBEAT, 2, 1);
    event.message.heartbeat.commit = 5;
    step(&f, &event);
    assert_int_equal(f.out.loss.member, 0);
    raft_free(f.r);
}

/* A leader of an older version does not answer, but its commit index shows what was
 * acknowledged. */
TEST(test_a_heartbeat_beyond_the_log_proves_a_loss)
{
    struct raft_event event = message(RAFT_HEARTBEAT, 2, 1);
    struct fixture f;

    start(&f);
    f.now += f.r->cfg.recall_ns;
    step(&f, &(struct raft_event){ .type = RAFT_TIMEOUT });
    event.message.heartbeat.commit = 5;
    step(&f, &event);
    assert_int_equal(f.out.loss.acknowledged, 5);
    assert_int_equal(count(&f, RAFT_APPEND_RES), 1);
    assert_true(f.out.messages[0].append_res.repair);
    assert_int_equal(f.out.messages[0].append_res.hint.index, 2);
    raft_free(f.r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_does_not_take_part_until_both_others_have_answered),
        cmocka_unit_test(test_it_votes_in_later_terms_only_and_for_logs_as_long_as_reported),
        cmocka_unit_test(test_a_leader_elected_earlier_must_answer_first),
        cmocka_unit_test(test_without_enough_answers_it_relies_on_its_disk_after_a_time_limit),
        cmocka_unit_test(test_a_lost_longer_log_does_not_block_elections),
        cmocka_unit_test(test_a_loss_is_reported_once_and_repaired_before_it_campaigns),
        cmocka_unit_test(test_a_heartbeat_beyond_the_log_proves_a_loss),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
