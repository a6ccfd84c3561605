/* What the raft driver does now and what it leaves for later: notices that wait for an append,
 * flushes that wait for the appends to leave, and where a flush runs. One member with a log on real
 * files; its peers are messages made by hand. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/hash.h"
#include "node/transport/driver/raft_priv.h"
#include "tests/support/unit.h"

#define SELF   1
#define LEADER 9

struct rig {
    uv_loop_t loop;
    struct raft_driver *driver;
    uint64_t cluster;
    raft_index last;
    unsigned sent[RAFT_RECALL_RES + 1]; /* messages by type */
    raft_index acked;
    char dir[64];
};

static void note_sent(void *ctx, raft_node_id to, struct slice bytes)
{
    static struct raft_entry entries[RAFT_MESSAGE_ENTRIES_MAX];
    struct raft_message m;
    struct rig *r = ctx;

    (void)to;
    assert_int_equal(raft_message_decode(bytes, entries, &m), 0);
    r->sent[m.type]++;
    if (m.type == RAFT_APPEND_RES)
        r->acked = m.append_res.match;
}

static int on_apply(void *ctx, raft_index index, raft_term term, struct slice data)
{
    (void)ctx;
    (void)index;
    (void)term;
    (void)data;
    return 0;
}

static void on_applied(void *ctx, raft_index index)
{
    (void)ctx;
    (void)index;
}

static void on_failed(void *ctx, int err, const char *why)
{
    (void)ctx;
    fail_msg("%s (%d)", why, err);
}

/* The only member of a cluster, a node that has not joined one, or one of three voters. */
enum place { ALONE, NEW, ONE_OF_THREE };

static void rig_open(struct rig *r, enum place place)
{
    static const struct hash_seed no_seed;
    struct raft_driver_config cfg = {
        .loop = &r->loop,
        .dir = r->dir,
        .id = SELF,
        .machine = { .ctx = r, .on_apply = on_apply, .on_applied = on_applied },
        .ctx = r,
        .send = note_sent,
        .on_failed = on_failed,
    };
    struct raft_conf conf;
    struct errmsg why = { "" };

    memset(r, 0, sizeof(*r));
    (void)snprintf(r->dir, sizeof(r->dir), "/tmp/raft-pump.XXXXXX");
    assert_non_null(mkdtemp(r->dir));
    assert_int_equal(uv_loop_init(&r->loop), 0);
    assert_int_equal(id_parse(slice_of_str("0123456789abcdefghijklmno"), &cfg.cluster), 0);
    r->cluster = hash_bytes(&no_seed, id_slice(&cfg.cluster)) | 1;
    assert_int_equal(raft_conf_init(&conf, SELF, (struct slice){ 0 }), 0);
    for (raft_node_id id = 8; place == ONE_OF_THREE && id <= LEADER; id++)
        conf.members[conf.member_count++] = (struct raft_member){ .id = id, .flags = RAFT_VOTER };
    cfg.bootstrap = place == NEW ? NULL : &conf;
    /* A follower must not campaign while a busy machine flushes its log. */
    cfg.election_timeout_ns = place == ONE_OF_THREE ? 2 * NS_PER_S : 50 * NS_PER_MS;
    cfg.heartbeat_ns = 10 * NS_PER_MS;
    if (raft_driver_open(&cfg, &r->driver, &why) < 0)
        fail_msg("%s", why.text);
}

static void wait_for_room(struct rig *r)
{
    while (wal_room(r->driver->wal) == 0)
        (void)uv_run(&r->loop, UV_RUN_ONCE);
}

static void rig_init(struct rig *r, enum place place)
{
    rig_open(r, place);
    wait_for_room(r); /* NEW: a thread makes its first segment */
}

static void on_stopped(void *ctx)
{
    struct rig *r = ctx;

    r->driver = NULL;
}

static void rig_deinit(struct rig *r)
{
    char command[128];

    raft_driver_stop(r->driver, on_stopped, r);
    while (r->driver != NULL)
        (void)uv_run(&r->loop, UV_RUN_ONCE);
    (void)uv_run(&r->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&r->loop), 0);
    (void)snprintf(command, sizeof(command), "rm -rf '%s'", r->dir);
    assert_int_equal(system(command), 0);
}

/* The loop turns once and does not sleep: one pass of the pump. */
static void turn(struct rig *r)
{
    (void)uv_run(&r->loop, UV_RUN_NOWAIT);
}

static bool is_flushing(const struct rig *r)
{
    return raft_disk_is_busy(r->driver->disk, QUEUE_LOG);
}

/* Nothing noted, nothing staged, no flush under way. */
static void settle(struct rig *r)
{
    do
        (void)uv_run(&r->loop, UV_RUN_NOWAIT);
    while (is_flushing(r) || uv_is_active((uv_handle_t *)&r->driver->idle));
}

/* One entry of a leader elsewhere. */
static void receive_append(struct rig *r, size_t len)
{
    static uint8_t bytes[64 * KIB], data[32 * KIB];
    struct raft_entry e = { .id = { .term = 1, .index = r->last + 1 }, .type = RAFT_ENTRY_DATA };
    struct raft_message m = {
        .type = RAFT_APPEND, .cluster = r->cluster, .from = LEADER, .to = SELF, .term = 1
    };
    int64_t encoded;

    e.data = slice_of(data, len);
    m.append.prev = (struct raft_entry_id){ .term = r->last == 0 ? 0 : 1, .index = r->last };
    m.append.entries = &e;
    m.append.entry_count = 1;
    encoded = raft_message_encode(&m, bytes, sizeof(bytes));
    assert_true(encoded > 0);
    assert_int_equal(raft_driver_receive(r->driver, LEADER, slice_of(bytes, (size_t)encoded)), 0);
    r->last++;
}

static void receive_heartbeat(struct rig *r)
{
    struct raft_message m = { .type = RAFT_HEARTBEAT,
                              .cluster = r->cluster,
                              .epoch = 1,
                              .from = LEADER,
                              .to = SELF,
                              .term = 1 };
    uint8_t bytes[512];
    int64_t len = raft_message_encode(&m, bytes, sizeof(bytes));

    assert_true(len > 0);
    assert_int_equal(raft_driver_receive(r->driver, LEADER, slice_of(bytes, (size_t)len)), 0);
}

static void on_done(void *owner, int err, raft_index index, int apply_result)
{
    unsigned *done = owner;

    (void)index;
    (void)apply_result;
    assert_int_equal(err, 0);
    (*done)++;
}

/* --- Notices. */

static void add(struct rig *r, enum raft_message_type type, raft_node_id to, bool quiet)
{
    struct raft_message m = {
        .type = type, .cluster = r->cluster, .from = SELF, .to = to, .term = 1
    };

    if (type == RAFT_HEARTBEAT)
        m.heartbeat.quiet = quiet;
    raft_outbox_add(r->driver, &m);
    raft_outbox_send(r->driver);
}

TEST(test_an_append_takes_the_place_of_a_notice)
{
    struct rig r;

    rig_init(&r, NEW);
    add(&r, RAFT_HEARTBEAT, 2, true);
    assert_int_equal(r.sent[RAFT_HEARTBEAT], 0);
    assert_true(raft_outbox_deadline(r.driver) < MONO_NEVER);
    add(&r, RAFT_APPEND, 2, false);
    assert_int_equal(r.sent[RAFT_APPEND], 1);
    assert_true(raft_outbox_deadline(r.driver) == MONO_NEVER);
    rig_deinit(&r);
    assert_int_equal(r.sent[RAFT_HEARTBEAT], 0);
}

TEST(test_a_notice_leaves_by_itself_when_nothing_else_does)
{
    struct rig r;

    rig_init(&r, NEW);
    add(&r, RAFT_HEARTBEAT, 2, true);
    add(&r, RAFT_HEARTBEAT, 2, true); /* the newest counts */
    add(&r, RAFT_APPEND, 3, false);   /* says nothing to member 2 */
    add(&r, RAFT_APPEND_RES, 2, false);
    while (r.sent[RAFT_HEARTBEAT] == 0)
        (void)uv_run(&r.loop, UV_RUN_ONCE); /* for ever, if no timer brings it */
    assert_int_equal(r.sent[RAFT_HEARTBEAT], 1);
    assert_true(raft_outbox_deadline(r.driver) == MONO_NEVER);
    rig_deinit(&r);
    assert_int_equal(r.sent[RAFT_HEARTBEAT], 1);
}

TEST(test_a_heartbeat_that_wants_an_answer_leaves_at_once)
{
    struct rig r;

    rig_init(&r, NEW);
    add(&r, RAFT_HEARTBEAT, 2, true);
    add(&r, RAFT_HEARTBEAT, 2, false);
    assert_int_equal(r.sent[RAFT_HEARTBEAT], 1);
    assert_true(raft_outbox_deadline(r.driver) == MONO_NEVER);
    rig_deinit(&r);
}

/* --- Flushes. */

TEST(test_a_leader_with_few_requests_sends_before_it_flushes)
{
    unsigned done = 0;
    struct rig r;

    rig_init(&r, ALONE);
    settle(&r);
    raft_driver_propose(r.driver, slice_of_str("x"), on_done, &done);
    turn(&r);
    assert_false(is_flushing(&r));
    turn(&r);
    assert_true(is_flushing(&r) || r.driver->has_flushed);
    settle(&r);
    assert_int_equal(done, 1);
    rig_deinit(&r);
}

TEST(test_a_leader_with_many_requests_flushes_at_once)
{
    unsigned done = 0;
    struct rig r;

    rig_init(&r, ALONE);
    settle(&r);
    for (unsigned i = 0; i < 64; i++)
        raft_driver_propose(r.driver, slice_of_str("x"), on_done, &done);
    turn(&r);
    assert_true(is_flushing(&r) || r.driver->has_flushed);
    settle(&r);
    assert_int_equal(done, 64);
    rig_deinit(&r);
}

TEST(test_a_follower_never_flushes_on_the_loop)
{
    static const size_t lens[] = { 256, 16 * KIB };

    for (size_t i = 0; i < ARRAY_LEN(lens); i++) {
        struct rig r;

        rig_init(&r, NEW);
        settle(&r);
        receive_append(&r, lens[i]);
        turn(&r);
        assert_int_equal(r.acked, 0);
        assert_true(is_flushing(&r) || r.driver->has_flushed);
        settle(&r);
        assert_int_equal(r.acked, 1);
        rig_deinit(&r);
    }
}

TEST(test_a_new_member_with_a_full_disk_refuses_entries_until_there_is_room)
{
    struct disk_job job;
    struct rig r;

    rig_open(&r, NEW);
    (void)uv_timer_stop(&r.driver->housekeeping); /* it would try the disk again */
    assert_true(wal_take_job(r.driver->wal, WAL_QUEUE_SPARE, &job));
    wal_job_done(r.driver->wal, WAL_QUEUE_SPARE, -ENOSPC);
    receive_heartbeat(&r);
    receive_append(&r, 256);
    settle(&r);
    assert_true(r.driver->is_refusing);
    assert_int_equal(r.driver->inbound_bytes, 0);

    assert_int_equal(uv_timer_again(&r.driver->housekeeping), 0);
    wait_for_room(&r);
    r.last = 0; /* the leader sends the entry again */
    receive_append(&r, 256);
    while (r.acked == 0)
        (void)uv_run(&r.loop, UV_RUN_ONCE);
    assert_false(r.driver->is_refusing);
    rig_deinit(&r);
}

TEST(test_a_new_member_stops_while_messages_wait_for_its_first_segment)
{
    struct rig r;

    rig_open(&r, NEW);
    receive_append(&r, 256);
    raft_pump_run(r.driver);
    assert_false(list_is_empty(&r.driver->no_room));
    rig_deinit(&r);
}

/* --- Time. */

static void on_readable(uv_async_t *async)
{
    receive_heartbeat(async->data);
}

/* The process was stopped, or busy with something else, until after its election timeout. The
 * leader's heartbeat has arrived meanwhile, but the loop looks at its timers before it reads its
 * sockets. */
TEST(test_a_busy_follower_reads_what_has_arrived_before_it_campaigns)
{
    uv_async_t socket; /* its callback runs when the loop polls, as that of a socket does */
    struct raft_status status;
    struct rig r;

    rig_init(&r, ONE_OF_THREE);
    socket.data = &r;
    assert_int_equal(uv_async_init(&r.loop, &socket, on_readable), 0);
    for (int i = 0; i < 3; i++) {
        receive_heartbeat(&r);
        settle(&r);
        assert_int_equal(uv_async_send(&socket), 0);
        while (uv_hrtime() <= r.driver->deadline)
            uv_sleep(1); /* the loop does not turn */
        settle(&r);
        raft_driver_status(r.driver, &status);
        assert_int_equal(status.role, RAFT_FOLLOWER);
        assert_int_equal(status.leader, LEADER);
    }
    assert_int_equal(r.sent[RAFT_VOTE_REQ], 0);
    while (r.sent[RAFT_VOTE_REQ] == 0)
        (void)uv_run(&r.loop, UV_RUN_ONCE); /* and when nothing has arrived, it does campaign */
    uv_close((uv_handle_t *)&socket, NULL);
    rig_deinit(&r);
}

/* --- Deadlines. */

static void note_error(void *owner, int err, raft_index index, int apply_result)
{
    int *out = owner;

    (void)index;
    (void)apply_result;
    *out = err;
}

TEST(test_every_request_is_answered_with_the_reason_when_its_time_is_over)
{
    static const struct {
        const char *why;
        bool is_refusing;
        int err;
    } cases[] = {
        { "the leader never answers, or this log is behind", false, ERR_BEHIND },
        { "the disk is full", true, -ENOSPC },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int read = 1, proposal = 1;
        struct rig r;

        print_message("  %s\n", cases[i].why);
        rig_init(&r, ONE_OF_THREE);
        receive_heartbeat(&r);
        settle(&r);
        r.driver->is_refusing = cases[i].is_refusing;
        raft_driver_read(r.driver, note_error, &read);
        turn(&r);
        assert_int_equal(read, 1);
        assert_true(r.driver->next_expiry < MONO_NEVER); /* the timer is set for it */
        raft_request_expire(r.driver, r.driver->next_expiry);
        turn(&r);
        assert_int_equal(read, cases[i].err);
        raft_driver_propose(r.driver, slice_of_str("x"), note_error, &proposal);
        turn(&r);
        assert_int_equal(proposal, ERR_NOT_LEADER); /* at once */
        rig_deinit(&r);
    }
}

TEST(test_a_flush_counts_as_slow_later_under_strain)
{
    const struct {
        const char *why;
        unsigned seen_ms, round_trip_ms;
        bool is_slow;
    } cases[] = {
        { "only the time until the loop last polled counts", 999, 1, false },
        { "a second is slow in a calm cluster", 1000, 1, true },
        { "the greatest strain allows 16 s", 15999, 1000, false },
        { "a disk that hangs is noticed even then", 16000, 1000, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct raft_driver d = { .flush_began = NS_PER_S,
                                       .fed_until = NS_PER_S + cases[i].seen_ms * NS_PER_MS,
                                       .round_trip = cases[i].round_trip_ms * NS_PER_MS };

        print_message("  %s\n", cases[i].why);
        assert_int_equal(raft_driver_flush_is_slow(&d), cases[i].is_slow);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_append_takes_the_place_of_a_notice),
        cmocka_unit_test(test_a_notice_leaves_by_itself_when_nothing_else_does),
        cmocka_unit_test(test_a_heartbeat_that_wants_an_answer_leaves_at_once),
        cmocka_unit_test(test_a_leader_with_few_requests_sends_before_it_flushes),
        cmocka_unit_test(test_a_leader_with_many_requests_flushes_at_once),
        cmocka_unit_test(test_a_follower_never_flushes_on_the_loop),
        cmocka_unit_test(test_a_new_member_with_a_full_disk_refuses_entries_until_there_is_room),
        cmocka_unit_test(test_a_new_member_stops_while_messages_wait_for_its_first_segment),
        cmocka_unit_test(test_a_busy_follower_reads_what_has_arrived_before_it_campaigns),
        cmocka_unit_test(test_every_request_is_answered_with_the_reason_when_its_time_is_over),
        cmocka_unit_test(test_a_flush_counts_as_slow_later_under_strain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
