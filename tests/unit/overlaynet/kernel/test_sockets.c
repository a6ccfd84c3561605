/* The listeners of this process, on loopback, as the kernel lists them. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "overlaynet/kernel/sockets.h"
#include "tests/support/unit.h"

/* Other programs may use the same number at other addresses. */
static size_t count_own(uint16_t port, uint8_t protocol)
{
    const struct ip_addr loopback = ip4_of_u32(INADDR_LOOPBACK);
    struct overlay_listeners found = { 0 };
    struct overlay_port_set ports = { .has_udp = protocol == IPPROTO_UDP };
    size_t count = 0;

    overlay_port_set_add(&ports, port);
    assert_int_equal(sockets_read(&ports, &found), 0);
    sockets_name(&found);
    for (size_t i = 0; i < found.all.count; i++) {
        const struct overlay_listener *l = &found.all.items[i];

        assert_int_equal(l->port, port);
        if (l->protocol != protocol || !ip_equal(&l->addr, &loopback))
            continue;
        assert_string_equal(l->program, "a?b");
        count++;
    }
    free(found.all.items);
    return count;
}

TEST(test_only_sockets_that_take_new_clients_are_listeners)
{
    assert_int_equal(prctl(PR_SET_NAME, "a\033b"), 0);
    for (int is_tcp = 0; is_tcp < 2; is_tcp++) {
        struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
        int fd = socket(AF_INET, is_tcp ? SOCK_STREAM : SOCK_DGRAM, 0);
        uint8_t protocol = is_tcp ? IPPROTO_TCP : IPPROTO_UDP;
        socklen_t len = sizeof(at);

        assert_true(fd >= 0);
        assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
        assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
        assert_int_equal(count_own(ntohs(at.sin_port), protocol), !is_tcp);
        assert_int_equal(is_tcp ? listen(fd, 1) : connect(fd, (struct sockaddr *)&at, len), 0);
        assert_int_equal(count_own(ntohs(at.sin_port), protocol), is_tcp);
        assert_int_equal(close(fd), 0);
    }
}

TEST(test_udp_sockets_are_read_only_on_request)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
    int fd = socket(AF_INET, SOCK_DGRAM, 0);
    struct overlay_listeners found = { 0 };
    struct overlay_port_set ports = { 0 };
    socklen_t len = sizeof(at);

    assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    overlay_port_set_add(&ports, ntohs(at.sin_port));
    assert_int_equal(sockets_read(&ports, &found), 0);
    for (size_t i = 0; i < found.all.count; i++)
        assert_int_equal(found.all.items[i].protocol, IPPROTO_TCP);
    free(found.all.items);
    assert_int_equal(close(fd), 0);
}

TEST(test_an_ipv6_socket_may_stand_for_ipv4)
{
    const struct ip_addr loopback = ip4_of_u32(INADDR_LOOPBACK);
    struct overlay_listener l;
    char line[160];

    assert_true(sockets_parse_line(" 0: 00000000000000000000000000000000:0016 0:0 0A 0 0 0 0 0 77",
                                   IPPROTO_TCP, &l));
    assert_true(ip_is_none(&l.addr) && l.port == 22 && l.inode == 77);
    (void)snprintf(line, sizeof(line), "0: 0000000000000000%08X%08X:0016 0:0 0A", htonl(0xffff),
                   htonl(INADDR_LOOPBACK));
    assert_true(sockets_parse_line(line, IPPROTO_TCP, &l));
    assert_true(ip_equal(&l.addr, &loopback));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_sockets_that_take_new_clients_are_listeners),
        cmocka_unit_test(test_udp_sockets_are_read_only_on_request),
        cmocka_unit_test(test_an_ipv6_socket_may_stand_for_ipv4),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
