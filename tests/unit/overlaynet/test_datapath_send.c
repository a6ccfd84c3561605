/* What a data-path thread sends of what a container says, and what it refuses to. */
#include <string.h>

#include <poll.h>
#include <sys/socket.h>

#include "base/byte_order.h"
#include "support_datapath.h"
#include "tests/support/unit.h"

TEST(test_a_frame_leaves_encrypted)
{
    size_t len = frame_make(
        &(struct frame_recipe){ .version = 4, .protocol = 1, .payload_len = 200 }, bench_frame);
    struct packet_header h;
    ssize_t n;

    memcpy(bench_frame + 60, "MARKER-IN-VXLAN", 15);
    bench_send_tap(&bench_plain, bench_frame, len);
    assert_true(bench_is_readable(bench->wire, BENCH_WAIT_MS));
    n = recv(bench->wire, bench_packet, sizeof(bench_packet), 0);
    assert_int_equal(n, len + PACKET_OVERHEAD);
    assert_null(memmem(bench_packet, (size_t)n, "MARKER", 6));
    assert_int_equal(packet_header_read(bench_packet, (size_t)n, &h), 0);
    assert_int_equal(h.session, BENCH_REMOTE_BLOCK << PACKET_THREAD_BITS);
    assert_int_equal(h.vni, BENCH_VNI);
    assert_true(aead_open(&bench->from_thread, h.counter, bench_packet,
                          bench_packet + PACKET_HEADER_LEN, (size_t)n - PACKET_HEADER_LEN,
                          bench_packet + PACKET_HEADER_LEN));
    assert_memory_equal(bench_packet + PACKET_HEADER_LEN, bench_frame, len);
}

TEST(test_a_large_frame_leaves_in_packets_with_counters_in_order)
{
    size_t len = frame_make(
        &(struct frame_recipe){
            .version = 4, .protocol = FRAME_PROTO_TCP, .payload_len = 30000, .tcp_flags = 0x10 },
        bench_frame);
    struct vnet_header h = { .flags = VNET_NEEDS_CHECKSUM,
                             .gso_type = VNET_GSO_TCP4,
                             .gso_size = 1300,
                             .checksum_start = 34,
                             .checksum_offset = 16 };
    size_t total = 0;

    bench_send_tap(&h, bench_frame, len);
    for (uint64_t i = 0; total < 30000; i++) {
        struct packet_header got;
        ssize_t n;

        assert_true(bench_is_readable(bench->wire, BENCH_WAIT_MS));
        n = recv(bench->wire, bench_packet, sizeof(bench_packet), 0);
        assert_int_equal(packet_header_read(bench_packet, (size_t)n, &got), 0);
        assert_int_equal(got.counter, i);
        assert_int_equal(got.flags, PACKET_CHECKSUM_PARTIAL);
        assert_true(n <= 1440 + PACKET_OVERHEAD);
        total += (size_t)n - PACKET_OVERHEAD - 54;
    }
    assert_int_equal(total, 30000);
}

static void test_without_udp_offload_the_same_packets_leave(void **state)
{
    atomic_store(&bench->fabric.udp_gso, false);
    test_a_large_frame_leaves_in_packets_with_counters_in_order(state);
}

TEST(test_nothing_leaves_without_keys)
{
    size_t len = frame_make(&(struct frame_recipe){ .version = 4, .protocol = 1, .payload_len = 9 },
                            bench_frame);

    atomic_store(&bench->peer.tx, NULL);
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&bench_net_counters()->drop_tx_no_session, 1);
    assert_false(bench_is_readable(bench->wire, 0));
}

TEST(test_a_spent_key_encrypts_nothing)
{
    size_t len = frame_make(&(struct frame_recipe){ .version = 4, .protocol = 1, .payload_len = 9 },
                            bench_frame);
    struct fabric_note note;

    bench->tx->threads[0].counter = SESSION_PACKETS_MAX - 1;
    bench_send_tap(&bench_plain, bench_frame, len);
    assert_true(bench_is_readable(bench->wire, BENCH_WAIT_MS));
    (void)recv(bench->wire, bench_packet, sizeof(bench_packet), 0);
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&bench_net_counters()->drop_tx_key_spent, 1);
    assert_false(bench_is_readable(bench->wire, 0));
    assert_true(datapath_take_note(bench->thread, &note));
    assert_int_equal(note.kind, FABRIC_SPENT); /* once, and the control thread renews */
    assert_false(datapath_take_note(bench->thread, &note));
}

/* And each is sent in the end. */
TEST(test_a_dense_stream_of_datagrams_is_gathered)
{
    size_t len = frame_make(
        &(struct frame_recipe){ .version = 4, .protocol = FRAME_PROTO_UDP, .payload_len = 50 },
        bench_frame);
    unsigned sent = 0;

    while (bench_read(&bench_thread_counters()->gathered) < 3 && sent < 1000000) {
        struct pollfd room = { .fd = bench->tap, .events = POLLOUT };

        assert_true(poll(&room, 1, BENCH_WAIT_MS) > 0);
        bench_send_tap(&bench_plain, bench_frame, len);
        sent++;
        (void)recv(bench->wire, bench_packet, sizeof(bench_packet), MSG_DONTWAIT);
    }
    assert_true(bench_read(&bench_thread_counters()->gathered) >= 3);
    bench_await(&bench_net_counters()->tx_frames, sent);
}

TEST(test_what_a_container_may_not_send_is_dropped_and_counted)
{
    struct fabric_counters *c = bench_net_counters();
    const struct frame_recipe r = { .version = 4, .protocol = FRAME_PROTO_UDP, .payload_len = 50 };
    const struct vnet_header bad = { .flags = 1,
                                     .gso_type = VNET_GSO_TCP4,
                                     .gso_size = 100,
                                     .checksum_start = 34,
                                     .checksum_offset = 6 };
    size_t len;

    len = frame_make(&r, bench_frame);
    bench_frame[11] ^= 7;
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&c->drop_tx_forged_source, 1);
    len = frame_make(&r, bench_frame);
    bench_frame[29] ^= 7;
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&c->drop_tx_forged_source, 2);
    len = frame_make(&r, bench_frame);
    bench_frame[5] ^= 7;
    bench_frame[33] ^= 7;
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&c->drop_tx_unknown_destination, 1);
    len = frame_make(&r, bench_frame);
    memset(bench_frame, 0xff, 6);
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&c->drop_tx_group, 1);
    len = frame_make(&r, bench_frame);
    frame_put16(bench_frame + 34, 67);
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&c->drop_tx_forbidden, 1);
    len = frame_make(&r, bench_frame);
    bench_send_tap(&bad, bench_frame, len);
    bench_await(&c->drop_tx_malformed, 1);
    bench_send_tap(&bench_plain, bench_frame, 13);
    bench_await(&c->drop_tx_malformed, 2);
    len = frame_make(&(struct frame_recipe){ .version = 4, .protocol = 1, .payload_len = 3000 },
                     bench_frame);
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&c->drop_tx_too_large, 1);
    assert_false(bench_is_readable(bench->wire, 0));
}

static void ask_arp(const uint8_t ip4[4])
{
    static const uint8_t ask[] = { 0, 1, 8, 0, 6, 4, 0, 1 };

    memset(bench_frame, 0, 42);
    memset(bench_frame, 0xff, 6);
    memcpy(bench_frame + 6, alice.mac, 6);
    frame_put16(bench_frame + 12, FRAME_TYPE_ARP);
    memcpy(bench_frame + 14, ask, sizeof(ask));
    memcpy(bench_frame + 22, alice.mac, 6);
    memcpy(bench_frame + 28, alice.ip4, 4);
    memcpy(bench_frame + 38, ip4, 4);
    bench_send_tap(&bench_plain, bench_frame, 42);
}

/* The next frame for containers, without its vnet header; returns its length. */
static size_t take_frame(uint8_t out[2048])
{
    ssize_t n;

    assert_true(bench_is_readable(bench->tap, BENCH_WAIT_MS));
    n = recv(bench->tap, out, 2048, 0);
    assert_true(n > (ssize_t)sizeof(struct vnet_header));
    memmove(out, out + sizeof(struct vnet_header), (size_t)n - sizeof(struct vnet_header));
    return (size_t)n - sizeof(struct vnet_header);
}

TEST(test_arp_is_answered_here)
{
    uint8_t got[2048];

    ask_arp(bob.ip4);
    assert_int_equal(take_frame(got), 42);
    assert_memory_equal(got + 22, bob.mac, 6);
    assert_false(bench_is_readable(bench->wire, 0));
    bench_await(&bench_net_counters()->answered, 1);
}

/* As after the end of a container: its address is free, and clients still know it. */
TEST(test_a_connection_to_a_free_address_is_refused)
{
    static const uint8_t free4[] = { 10, 0, 9, 77 };
    uint8_t got[2048], mac[6];
    struct frame_view v;
    size_t len;

    atomic_store(&bench->fabric.is_settled, true);
    ask_arp(free4);
    assert_int_equal(take_frame(got), 42);
    memcpy(mac, got + 22, 6);
    len = frame_make(
        &(struct frame_recipe){
            .version = 4, .protocol = FRAME_PROTO_TCP, .tcp_flags = 2, .seq = 0xffffffff },
        bench_frame);
    memcpy(bench_frame, mac, 6);
    memcpy(bench_frame + 30, free4, 4);
    bench_send_tap(&bench_plain, bench_frame, len);
    len = take_frame(got);
    assert_true(frame_is_sound(got, len));
    assert_int_equal(frame_parse(got, len, &v), 0);
    assert_memory_equal(got, alice.mac, 6);
    assert_memory_equal(got + 26, free4, 4);
    assert_int_equal(be_get16(got + v.l4), 80);
    assert_int_equal(got[v.l4 + 13], 0x14);        /* reset, acknowledges .. */
    assert_int_equal(be_get32(got + v.l4 + 8), 0); /* .. the SYN */
    assert_false(bench_is_readable(bench->wire, 0));
}

/* Endpoints are stated one by one after a start, and connections are older than it. */
TEST(test_nothing_is_refused_before_all_endpoints_are_known)
{
    static const uint8_t unknown[] = { 10, 0, 9, 77 };
    size_t len;

    ask_arp(unknown);
    len = frame_make(&(struct frame_recipe){ .version = 4, .protocol = FRAME_PROTO_TCP },
                     bench_frame);
    bench_frame[5] ^= 7;
    memcpy(bench_frame + 30, unknown, 4);
    bench_send_tap(&bench_plain, bench_frame, len);
    bench_await(&bench_net_counters()->drop_tx_unknown_destination, 1);
    assert_false(bench_is_readable(bench->tap, 0));
}

/* An address that was given to another container, while the sender remembers the first one's MAC. */
TEST(test_a_frame_to_an_old_mac_reaches_the_address_and_corrects_the_sender)
{
    size_t len = frame_make(&(struct frame_recipe){ .version = 4, .protocol = 1, .payload_len = 9 },
                            bench_frame);
    uint8_t got[2048];

    bench_frame[5] ^= 7;
    bench_send_tap(&bench_plain, bench_frame, len);
    assert_true(bench_is_readable(bench->wire, BENCH_WAIT_MS));
    assert_int_equal(take_frame(got), 42);
    assert_int_equal(be_get16(got + 20), 2); /* an ARP reply */
    assert_memory_equal(got + 22, bob.mac, 6);
    assert_memory_equal(got + 28, bob.ip4, 4);
}

TEST(test_a_frame_to_an_old_mac_reaches_a_container_of_this_host)
{
    struct guard_identity carol = { .mac = { 2, 0, 0, 0, 0, 3 },
                                    .has_ip4 = true,
                                    .ip4 = { 10, 0, 9, 3 } };
    size_t len = frame_make(&(struct frame_recipe){ .version = 4, .protocol = 1, .payload_len = 9 },
                            bench_frame);
    uint8_t got[2048];

    bench_add_endpoint(bench->network, &bench->stranger, &carol, NULL);
    bench_frame[5] ^= 7;
    memcpy(bench_frame + 30, carol.ip4, 4);
    bench_send_tap(&bench_plain, bench_frame, len);
    assert_int_equal(take_frame(got), 42);
    assert_int_equal(take_frame(got), len);
    assert_memory_equal(got, carol.mac, 6);
    assert_memory_equal(got + 6, bench_frame + 6, len - 6);
    assert_false(bench_is_readable(bench->wire, 0));
}

TEST(test_a_frame_asks_for_keys_and_waits_for_them)
{
    size_t len = frame_make(&(struct frame_recipe){ .version = 4, .protocol = 1, .payload_len = 9 },
                            bench_frame);
    struct fabric_note note;

    datapath_pause(bench->thread);
    atomic_store(&bench->peer.tx, NULL);
    atomic_store(&bench->peer.is_used, false);
    bench_send_tap(&bench_plain, bench_frame, len);
    datapath_read_tap(bench->thread, &bench->network->ports[0]);
    assert_true(datapath_take_note(bench->thread, &note));
    assert_int_equal(note.kind, FABRIC_USED);
    atomic_store(&bench->peer.tx, bench->tx);
    datapath_wake(bench->thread);
    assert_int_equal(datapath_run(bench->thread), 0);
    assert_true(bench_is_readable(bench->wire, BENCH_WAIT_MS));
    assert_int_equal(recv(bench->wire, bench_packet, sizeof(bench_packet), 0),
                     len + PACKET_OVERHEAD);
}

static void send_tcp(uint8_t flags)
{
    const struct frame_recipe tcp = { .version = 4,
                                      .protocol = FRAME_PROTO_TCP,
                                      .tcp_flags = flags };
    uint64_t sent = bench_read(&bench_net_counters()->tx_frames);

    bench_send_tap(&bench_plain, bench_frame, frame_make(&tcp, bench_frame));
    bench_await(&bench_net_counters()->tx_frames, sent + 1);
}

TEST(test_a_syn_is_remembered_until_the_peer_sends_data)
{
    send_tcp(FRAME_TCP_ACK);
    assert_int_equal(atomic_load(&bench->peer.syn), FABRIC_SYN_ANSWERED);
    send_tcp(FRAME_TCP_SYN);
    assert_int_equal(atomic_load(&bench->peer.syn), FABRIC_SYN_SENT);
    assert_true(atomic_load(&bench->fabric.has_sent_syn));
    atomic_store(&bench->peer.syn, FABRIC_SYN_WAITING);
    send_tcp(FRAME_TCP_SYN); /* the first one counts */
    assert_int_equal(atomic_load(&bench->peer.syn), FABRIC_SYN_WAITING);
    bench_assert_works();
    assert_int_equal(atomic_load(&bench->peer.syn), FABRIC_SYN_ANSWERED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BENCH_TEST(test_a_frame_leaves_encrypted),
        BENCH_TEST(test_a_large_frame_leaves_in_packets_with_counters_in_order),
        BENCH_TEST(test_without_udp_offload_the_same_packets_leave),
        BENCH_TEST(test_nothing_leaves_without_keys),
        BENCH_TEST(test_a_spent_key_encrypts_nothing),
        BENCH_TEST(test_a_dense_stream_of_datagrams_is_gathered),
        BENCH_TEST(test_what_a_container_may_not_send_is_dropped_and_counted),
        BENCH_TEST(test_arp_is_answered_here),
        BENCH_TEST(test_a_connection_to_a_free_address_is_refused),
        BENCH_TEST(test_nothing_is_refused_before_all_endpoints_are_known),
        BENCH_TEST(test_a_frame_to_an_old_mac_reaches_the_address_and_corrects_the_sender),
        BENCH_TEST(test_a_frame_to_an_old_mac_reaches_a_container_of_this_host),
        BENCH_TEST(test_a_frame_asks_for_keys_and_waits_for_them),
        BENCH_TEST(test_a_syn_is_remembered_until_the_peer_sends_data),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
