/* Members that are far apart, on links that keep the order and repeat what is lost, as TCP does. */
#include <string.h>

#include "base/prng.h"
#include "raft/raft.h"
#include "tests/support/unit.h"

enum { NODES_MAX = 5, FLIGHTS_MAX = 256, SEEDS = 3 };

#define NEAR_NS   NS_PER_MS
#define TICK_NS   (10 * NS_PER_MS)
#define REPEAT_NS (200 * NS_PER_MS) /* and a round trip, until TCP sends a packet again */

struct flight {
    mono_ns at;
    size_t len;
    uint8_t bytes[512];
};

struct wire {
    struct flight flights[FLIGHTS_MAX];
    size_t first, count;
    mono_ns last_at;
};

static struct {
    struct raft *nodes[NODES_MAX]; /* NULL: crashed */
    struct wire wires[NODES_MAX][NODES_MAX];
    unsigned count;
    unsigned far; /* bit per node: it is `round_trip` away from all others */
    unsigned old; /* bit per node: it is told no distance */
    mono_ns round_trip, now;
    double loss;
    struct prng prng;
    raft_term term; /* of the last leader */
    unsigned leader, elections;
} w;

static mono_ns round_trip(unsigned a, unsigned b)
{
    return ((w.far >> a | w.far >> b) & 1) != 0 ? w.round_trip : NEAR_NS;
}

static void post(unsigned from, const struct raft_message *m)
{
    unsigned to = (unsigned)m->to - 1;
    struct wire *wire = &w.wires[from][to];
    struct flight *f = &wire->flights[(wire->first + wire->count) % FLIGHTS_MAX];
    mono_ns at = w.now + round_trip(from, to) / 2;
    int64_t len;

    if (wire->count == FLIGHTS_MAX)
        return;
    for (mono_ns wait = REPEAT_NS + round_trip(from, to); prng_chance(&w.prng, w.loss); wait *= 2)
        at += wait;
    len = raft_message_encode(m, f->bytes, sizeof(f->bytes));
    assert_true(len > 0);
    f->len = (size_t)len;
    f->at = wire->last_at = MAX(at, wire->last_at);
    wire->count++;
}

static void note_role(unsigned node)
{
    struct raft_status s;

    raft_status(w.nodes[node], &s);
    if (s.role != RAFT_LEADER || s.term < w.term)
        return;
    assert_true(s.term > w.term || node == w.leader); /* one leader in a term */
    w.elections += s.term > w.term;
    w.term = s.term;
    w.leader = node;
}

/* Writes are durable at once. */
static void step(unsigned node, struct raft_event event)
{
    struct raft_output out;

    do {
        assert_int_equal(raft_step(w.nodes[node], &event, w.now, &out), 0);
        for (size_t i = 0; i < out.message_count; i++)
            post(node, &out.messages[i]);
        note_role(node);
        if (out.write_count > 0)
            event = (struct raft_event){ .type = RAFT_PERSISTED,
                                         .persisted = out.writes[out.write_count - 1].seq };
    } while (out.write_count > 0);
}

static void deliver(struct wire *wire, unsigned to)
{
    static struct raft_entry entries[RAFT_MESSAGE_ENTRIES_MAX];

    while (wire->count > 0 && wire->flights[wire->first].at <= w.now) {
        const struct flight *f = &wire->flights[wire->first];
        struct raft_event event = { .type = RAFT_MESSAGE };

        assert_int_equal(raft_message_decode(slice_of(f->bytes, f->len), entries, &event.message),
                         0);
        step(to, event);
        wire->first = (wire->first + 1) % FLIGHTS_MAX;
        wire->count--;
    }
}

/* Each second, and never the same twice. */
static void tell_distance(unsigned node, unsigned peer)
{
    mono_ns measured = round_trip(node, peer) + prng_below(&w.prng, NS_PER_MS);

    if (w.now % NS_PER_S == 0 && peer != node && (w.old >> node & 1) == 0)
        step(node,
             (struct raft_event){ .type = RAFT_DISTANCE, .distance = { peer + 1, measured } });
}

static void run(mono_ns length)
{
    for (mono_ns end = w.now + length; w.now < end; w.now += TICK_NS)
        for (unsigned node = 0; node < w.count; node++) {
            if (w.nodes[node] == NULL)
                continue;
            for (unsigned peer = 0; peer < w.count; peer++) {
                tell_distance(node, peer);
                deliver(&w.wires[peer][node], node);
            }
            step(node, (struct raft_event){ .type = RAFT_TIMEOUT });
        }
}

static mono_ns until_election(mono_ns limit)
{
    mono_ns began = w.now;

    for (unsigned before = w.elections; w.elections == before; run(TICK_NS))
        assert_true(w.now - began < limit);
    return w.now - began;
}

static void start(unsigned count, unsigned far, mono_ns distance, uint64_t seed)
{
    static struct raft_conf conf;

    memset(&w, 0, sizeof(w));
    w.count = count;
    w.far = far;
    w.round_trip = distance;
    w.now = 100 * NS_PER_S;
    prng_init(&w.prng, seed);
    conf.epoch = 1;
    conf.member_count = count;
    for (unsigned i = 0; i < count; i++)
        conf.members[i] = (struct raft_member){ .id = i + 1, .flags = RAFT_VOTER };
    for (unsigned i = 0; i < count; i++) {
        struct raft_config cfg = { .id = i + 1, .cluster = 7, .seed = prng_u64(&w.prng) };

        assert_int_equal(raft_new(&cfg, &w.nodes[i]), 0);
        step(i, (struct raft_event){ .type = RAFT_START, .start.bootstrap = &conf });
    }
}

static void lead(unsigned node)
{
    run(30 * NS_PER_S);
    step(w.leader, (struct raft_event){ .type = RAFT_TRANSFER, .transfer = node + 1 });
    run(10 * NS_PER_S);
    assert_int_equal(w.leader, node);
}

static void crash(unsigned node)
{
    raft_free(w.nodes[node]);
    w.nodes[node] = NULL;
}

static void stop(void)
{
    for (unsigned i = 0; i < w.count; i++)
        crash(i);
}

TEST(test_distance_and_loss_cause_no_election)
{
    const mono_ns distances_ms[] = { 150, 300, 600, 1000 };

    for (size_t i = 0; i < ARRAY_LEN(distances_ms); i++)
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            start(3, 7, distances_ms[i] * NS_PER_MS, seed);
            w.loss = 0.01;
            (void)until_election(60 * NS_PER_S);
            run(600 * NS_PER_S);
            assert_int_equal(w.elections, 1);
            stop();
        }
}

TEST(test_far_members_replace_their_leader)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        start(3, 7, NS_PER_S, seed);
        (void)until_election(60 * NS_PER_S);
        run(10 * NS_PER_S);
        crash(w.leader);
        assert_in_range(until_election(60 * NS_PER_S), 5 * NS_PER_S, 25 * NS_PER_S);
        stop();
    }
}

TEST(test_one_far_member_does_not_slow_down_the_near_ones)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        start(5, 1, NS_PER_S, seed);
        lead(1);
        crash(w.leader);
        (void)until_election(2100 * NS_PER_MS); /* with time for one split vote */
        stop();
    }
}

TEST(test_a_near_and_a_far_member_elect_without_the_other_near_one)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        start(3, 1, NS_PER_S, seed);
        lead(1);
        crash(w.leader);
        (void)until_election(25 * NS_PER_S);
        stop();
    }
}

TEST(test_a_member_with_short_timeouts_does_not_depose_a_leader)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        unsigned before;

        start(3, 7, 400 * NS_PER_MS, seed);
        w.old = 1;
        lead(1);
        before = w.elections;
        w.loss = 0.01;
        run(600 * NS_PER_S);
        assert_int_equal(w.elections, before);
        stop();
    }
}

/* note_role() checks each step. */
TEST(test_timeouts_that_differ_and_change_elect_one_leader_in_a_term)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        start(5, 0, 0, seed);
        w.loss = 0.1;
        for (unsigned i = 0; i < 100; i++) {
            w.far = (unsigned)prng_below(&w.prng, 32);
            w.old = (unsigned)prng_below(&w.prng, 32);
            w.round_trip = prng_below(&w.prng, 2 * NS_PER_S);
            run(3 * NS_PER_S);
        }
        assert_true(w.elections > 1);
        stop();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_distance_and_loss_cause_no_election),
        cmocka_unit_test(test_far_members_replace_their_leader),
        cmocka_unit_test(test_one_far_member_does_not_slow_down_the_near_ones),
        cmocka_unit_test(test_a_near_and_a_far_member_elect_without_the_other_near_one),
        cmocka_unit_test(test_a_member_with_short_timeouts_does_not_depose_a_leader),
        cmocka_unit_test(test_timeouts_that_differ_and_change_elect_one_leader_in_a_term),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
