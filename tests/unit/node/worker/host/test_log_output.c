#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/worker/host/log_output.h"
#include "tests/support/unit.h"

#define LINES 4000

static wall_ns no_date(UNUSED void *arg)
{
    return 0;
}

static mono_ns no_time(UNUSED void *arg)
{
    return 0;
}

static size_t count_lines(int fd)
{
    char bytes[4096];
    size_t count = 0;

    for (ssize_t n; (n = read(fd, bytes, sizeof(bytes))) > 0;) {
        for (ssize_t i = 0; i < n; i++)
            count += bytes[i] == '\n';
    }
    return count;
}

static void check_stalled_reader(const int ends[2], bool is_ending)
{
    char rest[512] = "", expected[64];
    int before = dup(STDERR_FILENO);
    size_t arrived;

    assert_int_equal(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    log_output_open();
    log_setup(&(struct log_config){
        .sink = log_output_write, .wall_clock = no_date, .mono_clock = no_time });
    for (int i = 0; i < LINES; i++)
        log_info("test", "%01000d", i);
    arrived = count_lines(ends[0]);
    if (is_ending)
        log_output_flush();
    else
        log_info("test", "again");
    log_setup(NULL);
    assert_int_equal(dup2(before, STDERR_FILENO), STDERR_FILENO);

    assert_true(read(ends[0], rest, sizeof(rest) - 1) > 0);
    (void)snprintf(expected, sizeof(expected), "dropped %zu lines", LINES - arrived);
    assert_int_equal(strstr(rest, "again") == NULL, is_ending);
    assert_non_null(strstr(rest, expected));
    assert_int_equal(fcntl(ends[1], F_GETFL) & O_NONBLOCK, 0); /* others share it */
    close(before);
    close(ends[0]);
    close(ends[1]);
}

TEST(test_a_full_pipe_drops_lines_and_counts_them)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    check_stalled_reader(ends, false);
}

TEST(test_a_full_socket_drops_lines_and_counts_them)
{
    int ends[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    assert_int_equal(setsockopt(ends[1], SOL_SOCKET, SO_SNDBUF, &(int){ 65536 }, sizeof(int)), 0);
    check_stalled_reader(ends, false);
}

TEST(test_the_count_is_written_at_the_end)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    check_stalled_reader(ends, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_full_pipe_drops_lines_and_counts_them),
        cmocka_unit_test(test_a_full_socket_drops_lines_and_counts_them),
        cmocka_unit_test(test_the_count_is_written_at_the_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
