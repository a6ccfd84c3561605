/* Two machines, with a network between them in which each kind of route works or does not. */
#include <string.h>

#include "base/prng.h"
#include "overlaynet/path/path.h"
#include "tests/support/unit.h"

#define FLIGHTS_MAX 512
#define THREADS     4
#define RELAY       77

/* Best first. */
enum way { CONFIGURED, LAN, PUBLIC, RELAYED, LINKS, WAYS };

struct flight {
    mono_ns at;
    unsigned to;
    struct path_route from;
    uint8_t bytes[PATH_MESSAGE_LEN_MAX];
    size_t len;
};

static struct world {
    struct peer_path paths[2];
    bool is_open[2][WAYS]; /* by sender */
    bool is_busy, drops_thread_ports;
    mono_ns mapping; /* not 0: PUBLIC lets in only what answers a packet of at most this age */
    mono_ns sent_public[2];
    mono_ns now, delay;
    struct flight flights[FLIGHTS_MAX];
    size_t flight_count, sent;
} w;

static struct path_route route_to(unsigned node, enum way way)
{
    static const uint32_t nets[] = { 0x0a000000, 0xc0a80100, 0xcb007100 };

    if (way >= RELAYED)
        return (struct path_route){ .kind = way == LINKS ? PATH_LINK : PATH_RELAY,
                                    .relay = way == LINKS ? 0 : RELAY };
    return (struct path_route){ .kind = PATH_DIRECT,
                                .address.at = { ip4_of_u32(nets[way] + node + 1), 7947 } };
}

static enum way way_of(unsigned node, const struct path_route *route)
{
    for (enum way way = 0; way < WAYS; way++) {
        struct path_route known = route_to(node, way);

        if (path_route_equal(&known, route))
            return way;
    }
    fail_msg("a route that nobody named");
    return WAYS;
}

static enum way used_by(unsigned node)
{
    return w.paths[node].is_working ? way_of(!node, path_route(&w.paths[node])) : WAYS;
}

static bool passes(unsigned from, enum way way, const struct path_message *m)
{
    if (way == PUBLIC)
        w.sent_public[from] = w.now;
    if (m->kind == PATH_PING && m->thread != 0 && w.drops_thread_ports)
        return false;
    return w.is_open[from][way] &&
           (way != PUBLIC || w.mapping == 0 || w.now < w.sent_public[!from] + w.mapping);
}

static void obey(unsigned node, struct path_output *out)
{
    struct path_route relay = route_to(!node, RELAYED);

    for (size_t i = 0; i < out->count; i++) {
        struct path_message *m = &out->sends[i].message;
        enum way way = way_of(!node, &out->sends[i].route);
        struct flight *f = &w.flights[w.flight_count];

        w.sent++;
        if (m->kind == PATH_OFFER || m->kind == PATH_COUNTER) {
            m->addresses[m->address_count++] = route_to(node, LAN).address;
            m->addresses[m->address_count++] = route_to(node, PUBLIC).address;
        }
        if (!passes(node, way, m))
            continue;
        assert_true(++w.flight_count < FLIGHTS_MAX);
        *f = (struct flight){ .at = w.now + w.delay, .to = !node, .from = route_to(node, way) };
        f->len = path_message_write(m, f->bytes);
    }
    if (out->wants_relays)
        path_suggest(&w.paths[node], &relay, w.now);
}

static void deliver(void)
{
    struct flight f = w.flights[0];
    struct path_output out;
    struct path_message m;

    memmove(w.flights, w.flights + 1, --w.flight_count * sizeof(f));
    assert_int_equal(path_message_read(slice_of(f.bytes, f.len), &m), 0);
    path_on_message(&w.paths[f.to], &m, &f.from, w.now, &out);
    obey(f.to, &out);
}

static void run(mono_ns length)
{
    mono_ns end = w.now + length;

    for (unsigned steps = 0;; steps++) {
        mono_ns at = MIN(path_deadline(&w.paths[0]), path_deadline(&w.paths[1]));
        struct path_output out;

        assert_true(steps < 100000); /* a deadline that is never met */
        at = w.flight_count > 0 ? MIN(at, w.flights[0].at) : at;
        if (at > end)
            break;
        w.now = MAX(w.now, at);
        if (w.flight_count > 0 && w.flights[0].at <= w.now)
            deliver();
        for (unsigned i = 0; i < 2; i++) {
            if (w.is_busy)
                path_on_used(&w.paths[i], w.now);
            path_on_timer(&w.paths[i], w.now, &out);
            obey(i, &out);
        }
    }
    w.now = end;
}

static void set_way(enum way way, bool is_open)
{
    w.is_open[0][way] = w.is_open[1][way] = is_open;
}

/* The handshake has taken `first`; it and all worse ways are open. */
static void start(enum way first)
{
    w = (struct world){ .now = 1000 * NS_PER_S, .delay = 10 * NS_PER_MS };
    for (enum way way = first; way < WAYS; way++)
        set_way(way, true);
    for (unsigned i = 0; i < 2; i++) {
        struct path_route route = route_to(!i, first), configured = route_to(!i, CONFIGURED);

        path_start(&w.paths[i], &route, THREADS, i == 0, w.now);
        path_configure(&w.paths[i], &configured.address, 1, w.now);
    }
}

static void expect_both(enum way way)
{
    assert_int_equal(used_by(0), way);
    assert_int_equal(used_by(1), way);
}

TEST(test_an_idle_pair_sends_no_more_than_keep_alives_would)
{
    start(CONFIGURED);
    run(10 * NS_PER_S);
    w.sent = 0;
    run(600 * NS_PER_S);
    assert_in_range(w.sent, 200, 2 * 600 / 5 + 4);
    assert_int_equal(path_round_trip(&w.paths[0]), 2 * w.delay);
}

TEST(test_a_busy_pair_has_the_next_route_within_five_seconds)
{
    start(CONFIGURED);
    w.is_busy = true;
    for (enum way way = CONFIGURED; way < LINKS; way++) {
        run(100 * NS_PER_S);
        expect_both(way);
        set_way(way, false);
        run(5 * NS_PER_S);
        expect_both(way + 1);
    }
}

TEST(test_two_nats_are_opened_from_both_sides)
{
    start(RELAYED);
    set_way(PUBLIC, true);
    w.mapping = 20 * NS_PER_S;
    run(2 * NS_PER_S);
    expect_both(PUBLIC);
    for (int i = 0; i < 600; i++) { /* the mappings stay */
        run(NS_PER_S);
        expect_both(PUBLIC);
    }
}

TEST(test_a_relayed_pair_pauses_for_a_minute_and_is_direct_within_ninety_seconds)
{
    mono_ns longest = 0;

    start(RELAYED);
    for (int i = 0; i < 600; i++) {
        run(NS_PER_S);
        longest = MAX(longest, w.now - MAX(w.sent_public[0], w.sent_public[1]));
    }
    assert_true(longest > 60 * NS_PER_S);
    set_way(PUBLIC, true);
    run(90 * NS_PER_S);
    expect_both(PUBLIC);
}

TEST(test_threads_use_their_own_ports_only_while_these_get_through)
{
    start(CONFIGURED);
    w.is_busy = w.drops_thread_ports = true;
    run(10 * NS_PER_S);
    assert_int_equal(w.paths[0].own_threads, 0);
    w.drops_thread_ports = false;
    run(3 * NS_PER_S);
    assert_int_equal(w.paths[0].own_threads, 0x0e);
    w.drops_thread_ports = true;
    run(3 * PATH_THREADS_NS);
    assert_int_equal(w.paths[0].own_threads, 0);
    expect_both(CONFIGURED);
}

/* Ways open and close at random, also in one direction. */
TEST(test_both_end_on_the_best_way_that_works_in_both_directions)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        enum way best = CONFIGURED;
        struct prng p;

        prng_init(&p, seed);
        start((enum way)prng_below(&p, WAYS));
        w.delay = prng_range(&p, 1, 400) * NS_PER_MS;
        for (int i = 0; i < 20; i++) {
            enum way way = (enum way)prng_below(&p, LINKS);

            set_way(way, prng_below(&p, 2) == 0);
            w.is_open[prng_below(&p, 2)][way] &= prng_below(&p, 3) != 0;
            w.is_busy = prng_below(&p, 4) == 0;
            run(prng_below(&p, 8000) * NS_PER_MS);
        }
        w.is_busy = false;
        while (!w.is_open[0][best] || !w.is_open[1][best])
            best++;
        run(best < PUBLIC ? PATH_SEARCH_DIRECT_NS + 20 * NS_PER_S : 90 * NS_PER_S);
        if (used_by(0) != best || used_by(1) != best)
            fail_msg("seed %d: %d and %d, not %d", (int)seed, used_by(0), used_by(1), best);
    }
}

TEST(test_a_pair_without_a_way_knows_it_and_recovers)
{
    start(LINKS);
    set_way(LINKS, false);
    run(8 * NS_PER_S);
    expect_both(WAYS);
    set_way(CONFIGURED, true);
    run(3 * NS_PER_S);
    expect_both(CONFIGURED);
}

TEST(test_a_far_pair_finds_the_best_way_and_keeps_it)
{
    start(RELAYED);
    w.delay = 900 * NS_PER_MS;
    w.is_busy = true;
    run(20 * NS_PER_S);
    set_way(PUBLIC, true);
    run(90 * NS_PER_S);
    for (unsigned i = 0; i < 600; i++) {
        expect_both(PUBLIC);
        run(100 * NS_PER_MS);
    }
}

TEST(test_late_pongs_do_not_slow_down_the_next_change_of_route)
{
    start(CONFIGURED);
    w.is_busy = true;
    run(10 * NS_PER_S);
    w.delay = 700 * NS_PER_MS;
    run(2 * NS_PER_S);
    w.delay = 10 * NS_PER_MS;
    run(3 * NS_PER_S);
    set_way(CONFIGURED, false);
    run(PATH_BUSY_NS + PATH_TRIES * PATH_WAIT_NS);
    assert_int_not_equal(used_by(0), CONFIGURED);
    assert_int_not_equal(used_by(1), CONFIGURED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_idle_pair_sends_no_more_than_keep_alives_would),
        cmocka_unit_test(test_a_busy_pair_has_the_next_route_within_five_seconds),
        cmocka_unit_test(test_two_nats_are_opened_from_both_sides),
        cmocka_unit_test(
            test_a_relayed_pair_pauses_for_a_minute_and_is_direct_within_ninety_seconds),
        cmocka_unit_test(test_threads_use_their_own_ports_only_while_these_get_through),
        cmocka_unit_test(test_both_end_on_the_best_way_that_works_in_both_directions),
        cmocka_unit_test(test_a_pair_without_a_way_knows_it_and_recovers),
        cmocka_unit_test(test_a_far_pair_finds_the_best_way_and_keeps_it),
        cmocka_unit_test(test_late_pongs_do_not_slow_down_the_next_change_of_route),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
