/* The search for a path's MTU, and the word to containers about it. */
#include <stdio.h>
#include <string.h>

#include "base/byte_order.h"
#include "overlaynet/wire/error_reply.h"
#include "overlaynet/wire/pmtu.h"
#include "support_frames.h"
#include "tests/support/unit.h"

/* Runs a search on a path that carries `mtu` for `length`; returns the probes sent. */
static int run(struct pmtu *p, mono_ns *now, mono_ns length, uint32_t mtu)
{
    mono_ns end = *now + length;
    int sent = 0;

    while (pmtu_deadline(p) <= end) {
        uint32_t sizes[PMTU_PROBES_MAX], before = p->size;
        size_t count;

        *now = MAX(pmtu_deadline(p), *now);
        count = pmtu_on_timer(p, *now, sizes);
        sent += (int)count;
        for (size_t i = 0; i < count; i++)
            if (sizes[i] <= mtu)
                pmtu_on_ack(p, sizes[i], *now + NS_PER_MS);
        assert_true(p->size <= MAX(before, mtu)); /* data never has a size that is only tried */
    }
    *now = end;
    return sent;
}

TEST(test_search_ends_at_what_passes)
{
    static const struct {
        uint32_t top, path, found;
    } cases[] = { { 1500, 1500, 1500 }, { 1500, 1499, 1492 }, { 1500, 1450, 1450 },
                  { 1500, 1300, 1280 }, { 9000, 1500, 1500 }, { 1500, 9000, 1500 },
                  { 1500, 600, 1280 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        mono_ns now = 5 * NS_PER_S;
        struct pmtu p;

        pmtu_init(&p, cases[i].top);
        assert_int_equal(pmtu_deadline(&p), MONO_NEVER);
        pmtu_start(&p, now);
        (void)run(&p, &now, 3 * NS_PER_S, cases[i].path);
        assert_int_equal(p.size, cases[i].found);
    }
}

TEST(test_lost_probes_change_nothing_while_no_size_passes)
{
    mono_ns now = 0;
    struct pmtu p;

    pmtu_init(&p, 1500);
    assert_int_equal(p.size, PMTU_MIN);
    assert_int_equal(p.limit, 1500);
    pmtu_start(&p, now);
    assert_int_equal(run(&p, &now, NS_PER_S, 1500), 1);
    (void)run(&p, &now, 100 * NS_PER_S, 0);
    assert_int_equal(p.size, 1500);
    assert_int_equal(p.limit, 1500);
}

TEST(test_a_path_that_changes_is_followed_both_ways)
{
    mono_ns now = 0;
    struct pmtu p;

    pmtu_init(&p, 1500);
    pmtu_start(&p, now);
    (void)run(&p, &now, 10 * NS_PER_S, 1500);
    (void)run(&p, &now, 90 * NS_PER_S, 1400);
    assert_int_equal(p.size, 1400);
    (void)run(&p, &now, 1300 * NS_PER_S, 1400); /* larger ones are tried twice */
    assert_int_equal(p.limit, 1400);
    (void)run(&p, &now, 700 * NS_PER_S, 1500);
    assert_int_equal(p.size, 1500);
    assert_in_range(run(&p, &now, 600 * NS_PER_S, 1500), 5, 15); /* quiet when it is found */
}

TEST(test_the_sender_of_a_large_packet_is_told)
{
    uint8_t frame[2048], out[ERROR_REPLY_LEN_MAX];

    for (uint8_t version = 4; version <= 6; version += 2) {
        size_t len = frame_make(&(struct frame_recipe){ .version = version,
                                                        .protocol = FRAME_PROTO_UDP,
                                                        .payload_len = 1400 },
                                frame);
        size_t ip = version == 4 ? 20 : 40, n;
        struct frame_view v;

        assert_int_equal(frame_parse(frame, len, &v), 0);
        n = error_reply_too_big(frame, &v, 1326, out);
        assert_in_range(n, FRAME_ETH_LEN + ip + 8 + 28, ERROR_REPLY_LEN_MAX);
        assert_memory_equal(out, alice.mac, 6);
        assert_int_equal(frame_parse(out, n, &v), 0);
        assert_int_equal(v.len, n);
        if (version == 4) {
            assert_int_equal(frame_fold(frame_sum(0, out + 14, 20)), 0xffff);
            assert_int_equal(frame_fold(frame_sum(0, out + 34, n - 34)), 0xffff);
            assert_int_equal(be_get16(out + 34), 3 << 8 | 4);
            assert_int_equal(be_get16(out + 40), 1326);
            assert_int_equal(error_reply_too_big(out, &v, 1326, frame),
                             0); /* no error about an error */
        } else {
            assert_int_equal(out[54], 2);
            assert_int_equal(be_get32(out + 58), 1326);
            assert_int_equal(
                frame_fold(frame_sum(frame_pseudo_sum(out, &v, n - 54), out + 54, n - 54)), 0xffff);
            assert_int_equal(error_reply_too_big(out, &v, 1326, frame), 0);
        }
    }
}

TEST(test_what_is_refused_and_how)
{
    const struct {
        const char *why;
        struct frame_recipe ask;
        size_t len; /* of the reply; 0 = none */
        uint8_t type, code;
    } cases[] = {
        { "a datagram: port unreachable", { .version = 4, .protocol = FRAME_PROTO_UDP }, 70, 3, 3 },
        { "over IPv6 too", { .version = 6, .protocol = FRAME_PROTO_UDP }, 110, 1, 4 },
        { "a reset is not answered",
          { .version = 4, .protocol = FRAME_PROTO_TCP, .tcp_flags = 4 },
          0,
          0,
          0 },
        { "a segment is reset", { .version = 4, .protocol = FRAME_PROTO_TCP }, 54, 0, 0 },
        { "over IPv6 too", { .version = 6, .protocol = FRAME_PROTO_TCP }, 74, 0, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint8_t frame[2048], out[ERROR_REPLY_LEN_MAX];
        size_t len = frame_make(&cases[i].ask, frame), n;
        struct frame_view v;

        print_message("  %s\n", cases[i].why);
        assert_int_equal(frame_parse(frame, len, &v), 0);
        n = error_reply_refused(frame, &v, out);
        assert_int_equal(n, cases[i].len);
        if (n == 0)
            continue;
        assert_int_equal(frame_parse(out, n, &v), 0);
        if (v.protocol == FRAME_PROTO_TCP) {
            assert_true(frame_is_sound(out, n));
            continue;
        }
        assert_int_equal(out[v.l4], cases[i].type);
        assert_int_equal(out[v.l4 + 1], cases[i].code);
        assert_int_equal(error_reply_refused(out, &v, frame), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_search_ends_at_what_passes),
        cmocka_unit_test(test_lost_probes_change_nothing_while_no_size_passes),
        cmocka_unit_test(test_a_path_that_changes_is_followed_both_ways),
        cmocka_unit_test(test_the_sender_of_a_large_packet_is_told),
        cmocka_unit_test(test_what_is_refused_and_how),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
