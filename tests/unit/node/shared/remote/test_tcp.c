/* A connection over TCP waits no longer than its caller does. */
#include <sys/socket.h>
#include <sys/time.h>

#include "base/sys/file.h"
#include "node/shared/remote/tcp.h"
#include "tests/support/unit.h"

TEST(test_the_callers_limit_applies_if_it_is_shorter)
{
    const long cases[][2] = { { 2, 2 }, { 0, TCP_CONNECT_S }, { 3600, TCP_CONNECT_S } };
    char address[TCP_ADDRESS_MAX];
    struct host_port at;
    struct errmsg why;
    const int listener = tcp_listen("127.0.0.1:0", &why);

    tcp_address(listener, TCP_LOCAL, address);
    assert_int_equal(host_port_parse(slice_of_str(address), &at), 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const int fd = tcp_connect(&at, cases[i][0], &why);
        struct timeval to_send, to_receive;
        socklen_t len = sizeof(to_send);

        assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &to_send, &len), 0);
        assert_int_equal(getsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &to_receive, &len), 0);
        assert_int_equal(to_send.tv_sec, cases[i][1]);
        assert_int_equal(to_receive.tv_sec, cases[i][1]);
        fd_close(fd);
    }
    fd_close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_callers_limit_applies_if_it_is_shorter),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
