/* bench_rules_pairs SECONDS PORT DAEMON-PID DAEMON-PID CLIENT-NETNS (NETNS ADDRESS)..: TCP from one
 * network namespace to several others.
 *
 * One thread is both ends. The kernel does its work in that thread, and between hosts also in the two
 * daemons. So rates are per second of the processor time of these three, whatever else the machine does.
 * It turns to the next server after each batch, so that all meet the same machine. For each kind of work it
 * prints the number of rounds, the median rate of the first server, and for each other one the quartiles of
 * its rate in percent of the first one's in that round. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { SERVERS_MAX = 8, ROUNDS_MAX = 20000, BATCH = 16 };

struct server {
    struct sockaddr_in addr;
    int listener;
    double rates[ROUNDS_MAX];
};

static struct server servers[SERVERS_MAX];
static clockid_t clocks[3] = { CLOCK_THREAD_CPUTIME_ID }; /* and the daemons' */
static char data[65536];

static int need(long rc, const char *what)
{
    if (rc >= 0)
        return (int)rc;
    perror(what);
    _exit(1);
}

static void enter(const char *path)
{
    int fd = need(open(path, O_RDONLY | O_CLOEXEC), path);

    (void)need(setns(fd, CLONE_NEWNET), "setns");
    (void)close(fd);
}

static double read_ns(clockid_t id)
{
    struct timespec t;

    (void)need(clock_gettime(id, &t), "clock_gettime");
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
}

static double used_ns(void)
{
    return read_ns(clocks[0]) + read_ns(clocks[1]) + read_ns(clocks[2]);
}

static void open_pair(const struct server *s, int *near, int *far)
{
    *near = need(socket(AF_INET, SOCK_STREAM, 0), "socket");
    (void)need(connect(*near, (const struct sockaddr *)&s->addr, sizeof(s->addr)), "connect");
    *far = need(accept(s->listener, NULL, NULL), "accept");
}

static void pass(int from, int to, size_t len)
{
    for (size_t left = len; left > 0;) {
        ssize_t sent = send(from, data, left, MSG_DONTWAIT);

        if (sent < 0 &&
            errno == EAGAIN) { /* an acknowledgement is on its way from the other host */
            (void)need(poll(&(struct pollfd){ .fd = from, .events = POLLOUT }, 1, -1), "poll");
            continue;
        }
        (void)need(sent, "send");
        (void)need(recv(to, data, (size_t)sent, MSG_WAITALL), "recv");
        left -= (size_t)sent;
    }
}

static void close_pair(int near, int far)
{
    (void)close(far);
    (void)need(recv(near, data, 1, 0), "recv");
    (void)close(near);
}

/* `len` 0: new connections, each with one request and its answer. */
static void run_batch(const struct server *s, int from, int to, size_t len)
{
    for (unsigned i = 0; i < BATCH; i++) {
        int near, far;

        if (len > 0) {
            pass(from, to, len);
            continue;
        }
        open_pair(s, &near, &far);
        pass(near, far, 64);
        pass(far, near, 64);
        close_pair(near, far);
    }
}

/* On a connection of its own, because one can be 10 % faster than another. The first batch warms up. */
static double run_turn(const struct server *s, size_t len)
{
    double start, spent;
    int near, far;

    open_pair(s, &near, &far);
    (void)need(setsockopt(near, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)), "setsockopt");
    run_batch(s, near, far, len);
    start = used_ns();
    run_batch(s, near, far, len);
    spent = used_ns() - start;
    close_pair(near, far);
    return (double)BATCH * 1e9 / spent;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static void measure(const char *name, size_t len, size_t count, double seconds)
{
    double end = read_ns(CLOCK_MONOTONIC) + seconds * 1e9;
    size_t rounds = 0;

    do {
        for (size_t i = 0; i < count; i++) {
            struct server *s = &servers[(rounds + i) % count];

            s->rates[rounds] = run_turn(s, len);
        }
    } while (++rounds < ROUNDS_MAX && read_ns(CLOCK_MONOTONIC) < end);
    for (size_t i = count; i-- > 0;) {
        for (size_t r = 0; r < rounds && i > 0; r++)
            servers[i].rates[r] *= 100 / servers[0].rates[r];
        qsort(servers[i].rates, rounds, sizeof(double), compare);
    }
    (void)printf("%-20s %6zu %9.0f/s", name, rounds, servers[0].rates[rounds / 2]);
    for (size_t i = 1; i < count; i++)
        (void)printf("   %5.1f (%5.1f to %5.1f)", servers[i].rates[rounds / 2],
                     servers[i].rates[rounds / 4], servers[i].rates[3 * rounds / 4]);
    (void)printf("\n");
}

static void listen_in(struct server *s, const char *netns, const char *address, uint16_t port)
{
    enter(netns);
    s->addr = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons(port) };
    (void)need(inet_pton(AF_INET, address, &s->addr.sin_addr) - 1, address);
    s->listener = need(socket(AF_INET, SOCK_STREAM, 0), "socket");
    (void)need(bind(s->listener, (const struct sockaddr *)&s->addr, sizeof(s->addr)), "bind");
    (void)need(listen(s->listener, 16), "listen");
}

int main(int argc, char **argv)
{
    size_t count = argc < 8 ? 0 : (size_t)(argc - 6) / 2;
    unsigned long port = count == 0 ? 0 : strtoul(argv[2], NULL, 10);
    double seconds = count == 0 ? 0 : strtod(argv[1], NULL);

    if (count == 0 || count > SERVERS_MAX || port > UINT16_MAX ||
        clock_getcpuclockid((pid_t)strtol(argv[3], NULL, 10), &clocks[1]) != 0 ||
        clock_getcpuclockid((pid_t)strtol(argv[4], NULL, 10), &clocks[2]) != 0) {
        (void)fprintf(
            stderr, "usage: %s SECONDS PORT DAEMON-PID DAEMON-PID CLIENT-NETNS (NETNS ADDRESS)..\n",
            argv[0]);
        return 2;
    }
    for (size_t i = 0; i < count; i++)
        listen_in(&servers[i], argv[6 + 2 * i], argv[7 + 2 * i], (uint16_t)port);
    enter(argv[5]);
    measure("writes of 64 KB", sizeof(data), count, seconds);
    measure("writes of 1 KB", 1024, count, seconds);
    measure("new connections", 0, count, seconds);
    return 0;
}
