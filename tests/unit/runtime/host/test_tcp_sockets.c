/* Listeners and their backlog, in a network namespace of the test. */
#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "runtime/host/tcp_sockets.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"

#define PORT 80

static void enter_namespace(void)
{
    struct ifreq up = { .ifr_name = "lo", .ifr_flags = IFF_UP };
    int fd;

    if (unshare(CLONE_NEWNET) < 0)
        SKIP("no privilege to create a network namespace");
    fd = socket(AF_INET, SOCK_DGRAM, 0);
    assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &up), 0);
    (void)close(fd);
}

/* With the address zero, one structure serves both families. */
static int listen_on(sa_family_t family, uint16_t port)
{
    const struct sockaddr_in6 any = { .sin6_family = family, .sin6_port = htons(port) };
    int fd = socket(family, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (const struct sockaddr *)&any, sizeof(any)), 0);
    assert_int_equal(listen(fd, 8), 0);
    return fd;
}

static int connect_to_port(void)
{
    const struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons(PORT) };
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(connect(fd, (const struct sockaddr *)&to, sizeof(to)), 0);
    return fd;
}

static const struct tcp_sockets *sockets(enum tcp_sockets_scope scope)
{
    static struct tcp_sockets s;

    assert_int_equal(tcp_sockets_read(getpid(), scope, &s), 0);
    return &s;
}

TEST(test_all_listeners_of_both_families_are_found)
{
    const struct tcp_sockets *s;
    int fds[300]; /* more than one message holds */

    enter_namespace();
    for (size_t i = 0; i < ARRAY_LEN(fds); i++)
        fds[i] = listen_on(i % 2 == 0 ? AF_INET : AF_INET6, (uint16_t)(PORT + i));
    s = sockets(TCP_SOCKETS_LISTENERS);
    assert_int_equal(s->listener_count, ARRAY_LEN(fds));
    assert_false(tcp_sockets_has_port(s, PORT - 1));
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        assert_true(tcp_sockets_has_port(s, (uint16_t)(PORT + i)));
        (void)close(fds[i]);
    }
}

TEST(test_a_connection_is_backlog_from_its_handshake_until_it_is_accepted)
{
    int server, client, seconds = 60;

    enter_namespace();
    server = listen_on(AF_INET, PORT);
    assert_int_equal(setsockopt(server, IPPROTO_TCP, TCP_DEFER_ACCEPT, &seconds, sizeof(seconds)),
                     0);
    client = connect_to_port();
    assert_false(sockets(TCP_SOCKETS_LISTENERS)->has_backlog);
    assert_true(sockets(TCP_SOCKETS_HANDSHAKES)->has_backlog);
    assert_int_equal(write(client, "x", 1), 1);
    assert_int_equal(poll(&(struct pollfd){ .fd = server, .events = POLLIN }, 1, 10000), 1);
    assert_true(sockets(TCP_SOCKETS_LISTENERS)->has_backlog);
    (void)close(accept(server, NULL, NULL));
    assert_false(sockets(TCP_SOCKETS_HANDSHAKES)->has_backlog);
    (void)close(client);
    (void)close(server);
}

TEST(test_a_process_that_is_gone_is_an_error)
{
    struct tcp_sockets s;

    assert_int_equal(tcp_sockets_read(INT32_MAX, TCP_SOCKETS_LISTENERS, &s), -ENOENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_listeners_of_both_families_are_found),
        cmocka_unit_test(test_a_connection_is_backlog_from_its_handshake_until_it_is_accepted),
        cmocka_unit_test(test_a_process_that_is_gone_is_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
