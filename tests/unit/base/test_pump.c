/* The pump between a source that overshoots and a sink that is slow, with errors at any point. */
#include <errno.h>

#include "base/err.h"
#include "base/prng.h"
#include "base/pump.h"
#include "tests/support/unit.h"

#define HIGH  64
#define PIECE 24

enum trouble { NONE, SOURCE_FAILS, SINK_FAILS, ABORTED, DEAF_SOURCE, TROUBLE_COUNT };

struct world {
    struct pump pump;
    struct prng prng;
    enum trouble trouble;
    size_t total, trouble_at, sent, taken, room;
    bool is_held, has_finished;
    int ends, outcome;
};

static uint8_t byte_at(size_t at)
{
    return (uint8_t)(at % 251);
}

static void produce(struct world *w)
{
    uint8_t bytes[PIECE];
    size_t wanted = prng_range(&w->prng, 1, PIECE), len = MIN(wanted, w->total - w->sent);

    if (len == 0) {
        w->has_finished = true;
        pump_finish(&w->pump, w->trouble == SOURCE_FAILS ? -EIO : 0);
        return;
    }
    for (size_t i = 0; i < len; i++)
        bytes[i] = byte_at(w->sent++);
    (void)pump_put(&w->pump, slice_of(bytes, len / 2), slice_of(bytes + len / 2, len - len / 2));
    assert_true(w->pump.queue.len <= (w->trouble == DEAF_SOURCE ? 4 * HIGH : HIGH + PIECE));
}

static int write_sink(struct pump *p, struct slice bytes)
{
    struct world *w = CONTAINER_OF(p, struct world, pump);
    size_t len = MIN(bytes.len, w->room);

    assert_int_equal(w->ends, 0);
    if (w->taken >= w->trouble_at && w->trouble == SINK_FAILS)
        return -EPIPE;
    if (w->taken >= w->trouble_at && w->trouble == ABORTED)
        pump_abort(p, ERR_CLOSED);
    for (size_t i = 0; i < len; i++)
        assert_int_equal(bytes.ptr[i], byte_at(w->taken++));
    w->room -= len;
    return len == 0 ? ERR_FULL : (int)len;
}

static void hold(struct pump *p, bool is_held)
{
    struct world *w = CONTAINER_OF(p, struct world, pump);

    assert_int_equal(w->ends, 0);
    w->is_held = is_held && w->trouble != DEAF_SOURCE;
    while (!is_held && !w->is_held && !w->has_finished && prng_chance(&w->prng, 0.8))
        produce(w);
}

static void end(struct pump *p, int outcome)
{
    struct world *w = CONTAINER_OF(p, struct world, pump);

    w->ends++;
    w->outcome = outcome;
}

static const struct pump_ops ops = { .write = write_sink, .hold = hold, .end = end };

static void run(struct world *w)
{
    pump_init(&w->pump, &ops, HIGH, 4 * HIGH);
    for (size_t steps = 0; w->ends == 0; steps++) {
        assert_true(steps < 100000);
        if (prng_chance(&w->prng, 0.3)) {
            w->room = prng_below(&w->prng, 100);
            pump_run(&w->pump);
        } else if (!w->is_held && !w->has_finished) {
            produce(w);
        }
    }
    assert_false(pump_put(&w->pump, slice_of("", 0), slice_of_str("late")));
    pump_finish(&w->pump, 0);
    pump_abort(&w->pump, ERR_TIMEOUT);
    assert_int_equal(w->ends, 1);
}

TEST(test_bytes_arrive_in_order_or_the_one_outcome_is_an_error)
{
    static const int outcomes[] = { [SOURCE_FAILS] = -EIO,
                                    [SINK_FAILS] = -EPIPE,
                                    [ABORTED] = ERR_CLOSED,
                                    [DEAF_SOURCE] = ERR_TOO_LARGE };
    size_t failures[TROUBLE_COUNT] = { 0 };

    for (uint64_t seed = 0; seed < 2000; seed++) {
        struct world w = { .trouble = (enum trouble)(seed % TROUBLE_COUNT) };

        prng_init(&w.prng, seed);
        w.total = prng_below(&w.prng, 2000);
        w.trouble_at = prng_below(&w.prng, w.total + 1);
        run(&w);
        if (w.outcome != 0 || w.trouble == SOURCE_FAILS)
            assert_int_equal(w.outcome, outcomes[w.trouble]);
        if (w.outcome == 0 || w.trouble == SOURCE_FAILS)
            assert_int_equal(w.taken, w.total);
        failures[w.trouble] += w.outcome != 0;
    }
    for (size_t i = SOURCE_FAILS; i < TROUBLE_COUNT; i++)
        assert_true(failures[i] > 0);
}

TEST(test_a_source_that_missed_the_hold_is_held_at_its_next_bytes)
{
    struct world w = { .total = 1000 };

    prng_init(&w.prng, 1);
    pump_init(&w.pump, &ops, HIGH, 4 * HIGH);
    while (!w.is_held)
        produce(&w);
    w.is_held = false;
    assert_true(pump_put(&w.pump, slice_of("", 0), slice_of_str("x")));
    assert_true(w.is_held);
    pump_deinit(&w.pump);
}

static int write_pairs(UNUSED struct pump *p, struct slice bytes)
{
    return bytes.len < 2 ? 0 : 2;
}

TEST(test_an_end_inside_a_frame_is_an_error)
{
    static const struct pump_ops pairs = { .write = write_pairs, .end = end };
    struct world w = { 0 };

    pump_init(&w.pump, &pairs, HIGH, HIGH);
    assert_true(pump_put(&w.pump, slice_of("", 0), slice_of_str("abc")));
    assert_int_equal(w.ends, 0);
    pump_finish(&w.pump, 0);
    assert_int_equal(w.outcome, ERR_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bytes_arrive_in_order_or_the_one_outcome_is_an_error),
        cmocka_unit_test(test_a_source_that_missed_the_hold_is_held_at_its_next_bytes),
        cmocka_unit_test(test_an_end_inside_a_frame_is_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
