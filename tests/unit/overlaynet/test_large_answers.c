/* Replies that do not fit a small datagram, from the host's name server to a client in a sandbox. The
 * test is client and server, and runs the loop while it waits. */
#include <string.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/units.h"
#include "overlaynet/kernel/netns.h"
#include "support_sandboxes.h"
#include "tests/support/unit.h"

#define RECORDS 100
#define FLAG_TC 2

static const uint8_t query[] = { 0x12, 0x34, 1, 0, 0, 1, 0, 0,  0,    0, 0, 1, 3, 'b', 'i', 'g',
                                 0,    0,    1, 0, 1, 0, 0, 41, 0x10, 0, 0, 0, 0, 0,   0,   0 };
#define PLAIN_LEN 21 /* of the query without EDNS */

static int udp, tcp; /* of the name server */

static int open_at(int type, const char *address, bool listens)
{
    struct sockaddr_in addr = { .sin_family = AF_INET, .sin_port = htons(53) };
    int fd = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1;

    (void)inet_pton(AF_INET, address, &addr.sin_addr);
    if (listens) {
        assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
        assert_int_equal(bind(fd, (const struct sockaddr *)&addr, sizeof(addr)), 0);
        if (type == SOCK_STREAM)
            assert_int_equal(listen(fd, 8), 0);
    } else {
        IGNORE(connect(fd, (const struct sockaddr *)&addr, sizeof(addr))); /* TCP: in progress */
    }
    return fd;
}

static int connect_in_sandbox(int type)
{
    int netns = sandboxes_open_netns(&sandboxes.alice_id), home, fd;

    assert_int_equal(netns_enter(netns, &home), 0);
    fd = open_at(type, OVERLAY_RESOLVER_ADDRESS, false);
    netns_leave(home);
    (void)close(netns);
    return fd;
}

/* Runs the loop until the socket is ready, at most 10 s. */
static void await(int fd, short events)
{
    struct pollfd p = { .fd = fd, .events = events };
    uint64_t end = uv_hrtime() + 10 * NS_PER_S;

    while (poll(&p, 1, 1) == 0 && uv_hrtime() < end)
        (void)uv_run(&sandboxes.loop, UV_RUN_NOWAIT);
    assert_true((p.revents & events) != 0);
}

static size_t make_reply(const uint8_t *asked, size_t records, uint8_t flags, uint8_t *out)
{
    static const uint8_t record[] = { 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 203, 0, 113, 7 };
    size_t len = PLAIN_LEN;

    memcpy(out, asked, len);
    out[2] = 0x80 | 1 | flags;
    out[7] = (uint8_t)records;
    out[11] = 0;
    for (size_t i = 0; i < records; i++, len += sizeof(record))
        memcpy(out + len, record, sizeof(record));
    return len;
}

static void reply_by_udp(size_t records, uint8_t flags)
{
    uint8_t asked[512], reply[4096];
    struct sockaddr_in from;
    socklen_t from_len = sizeof(from);
    size_t len;

    await(udp, POLLIN);
    assert_true(recvfrom(udp, asked, sizeof(asked), 0, (struct sockaddr *)&from, &from_len) > 0);
    len = make_reply(asked, records, flags, reply);
    assert_int_equal(sendto(udp, reply, len, 0, (const struct sockaddr *)&from, from_len), len);
}

static void reply_by_tcp(void)
{
    uint8_t asked[512], reply[4096];
    size_t len;
    int fd;

    await(tcp, POLLIN);
    fd = accept4(tcp, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    await(fd, POLLIN);
    assert_true(recv(fd, asked, sizeof(asked), 0) > 2);
    len = make_reply(asked + 2, RECORDS, 0, reply + 2);
    reply[0] = (uint8_t)(len >> 8);
    reply[1] = (uint8_t)len;
    assert_int_equal(send(fd, reply, len + 2, 0), len + 2);
    (void)close(fd);
}

static size_t ask(int fd, size_t len, void (*serve)(void), uint8_t reply[4096])
{
    ssize_t n;

    assert_int_equal(send(fd, query, len, 0), len);
    serve();
    await(fd, POLLIN);
    n = recv(fd, reply, 4096, 0);
    assert_true(n > 0);
    return (size_t)n;
}

static void serve_all(void)
{
    reply_by_udp(RECORDS, 0);
}

static void serve_a_part(void)
{
    reply_by_udp(2, FLAG_TC);
}

TEST(test_a_large_datagram_reaches_a_client_that_takes_it)
{
    uint8_t reply[4096];
    int fd;

    sandboxes_need();
    fd = connect_in_sandbox(SOCK_DGRAM);
    assert_int_equal(ask(fd, sizeof(query), serve_all, reply), PLAIN_LEN + RECORDS * 16);
    assert_int_equal(reply[0] << 8 | reply[1], 0x1234);
    assert_int_equal(reply[7], RECORDS);
    (void)close(fd);
}

TEST(test_a_client_is_told_that_records_are_missing_and_gets_the_others)
{
    uint8_t reply[4096];
    int fd;

    sandboxes_need();
    fd = connect_in_sandbox(SOCK_DGRAM);
    assert_int_equal(ask(fd, sizeof(query), serve_a_part, reply), PLAIN_LEN + 2 * 16);
    assert_int_equal(reply[2] & FLAG_TC, FLAG_TC);
    assert_int_equal(reply[7], 2);
    (void)close(fd);
}

TEST(test_over_tcp_a_client_gets_all_records)
{
    uint8_t message[2 + sizeof(query)] = { 0, sizeof(query) }, reply[4096];
    size_t got = 0;
    int fd;

    sandboxes_need();
    memcpy(message + 2, query, sizeof(query));
    fd = connect_in_sandbox(SOCK_STREAM);
    await(fd, POLLOUT);
    assert_int_equal(send(fd, message, sizeof(message), 0), sizeof(message));
    serve_a_part();
    reply_by_tcp();
    while (got < 2 + PLAIN_LEN + RECORDS * 16) {
        ssize_t n;

        await(fd, POLLIN);
        n = recv(fd, reply + got, sizeof(reply) - got, 0);
        assert_true(n > 0);
        got += (size_t)n;
    }
    assert_int_equal(reply[2 + 7], RECORDS);
    (void)close(fd);
}

static int set_up(void **state)
{
    int rc = sandboxes_set_up(state);
    struct overlay_attachment iface;

    if (!sandboxes.is_ready)
        return rc;
    iface = sandboxes_attachment(&sandboxes.network_id, &sandboxes.alice_id, "10.77.0.2", NULL);
    sandboxes_attach(&iface, &sandboxes.alice_id, true);
    udp = open_at(SOCK_DGRAM, "127.0.0.1", true);
    tcp = open_at(SOCK_STREAM, "127.0.0.1", true);
    return rc;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_large_datagram_reaches_a_client_that_takes_it),
        cmocka_unit_test(test_a_client_is_told_that_records_are_missing_and_gets_the_others),
        cmocka_unit_test(test_over_tcp_a_client_gets_all_records),
    };

    return cmocka_run_group_tests_name("large answers", tests, set_up, sandboxes_tear_down);
}
