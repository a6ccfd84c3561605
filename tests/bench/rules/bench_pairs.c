/* bench_rules_pairs SECONDS PORT CLIENT-NETNS (NETNS ADDRESS)..: TCP from one network namespace to
 * several others.
 *
 * One thread is both ends, and on one host the kernel does all its work in that thread. So rates are per
 * second of its processor time, whatever else the machine does. It turns to the next server every SLICE_NS.
 * For each kind of work it prints the median rate of the first server, and for each other one the quartiles
 * of its rate in percent of the first one's in that round. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { SERVERS_MAX = 4, SECONDS_MAX = 8, ROUNDS_MAX = 4000, SLICE_NS = 2000000, BATCH = 16 };

struct server {
    struct sockaddr_in addr;
    int listener;
    double rates[ROUNDS_MAX];
};

static struct server servers[SERVERS_MAX];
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

static double now_ns(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e9 + (double)t.tv_nsec;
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
        int sent = need(send(from, data, left, MSG_DONTWAIT), "send");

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
static double run_slice(const struct server *s, size_t len)
{
    double start, spent;
    unsigned count = 0;
    int near, far;

    open_pair(s, &near, &far);
    (void)need(setsockopt(near, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)), "setsockopt");
    run_batch(s, near, far, len);
    start = now_ns();
    do {
        run_batch(s, near, far, len);
        count += BATCH;
        spent = now_ns() - start;
    } while (spent < SLICE_NS);
    close_pair(near, far);
    return count * 1e9 / spent;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static void measure(const char *name, size_t len, size_t count, size_t rounds)
{
    for (size_t r = 0; r < rounds; r++)
        for (size_t i = 0; i < count; i++)
            servers[(r + i) % count].rates[r] = run_slice(&servers[(r + i) % count], len);
    for (size_t i = count; i-- > 0;) {
        for (size_t r = 0; r < rounds && i > 0; r++)
            servers[i].rates[r] *= 100 / servers[0].rates[r];
        qsort(servers[i].rates, rounds, sizeof(double), compare);
    }
    (void)printf("%-20s %9.0f/s", name, servers[0].rates[rounds / 2]);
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
    size_t count = argc < 6 ? 0 : (size_t)(argc - 4) / 2, rounds;
    unsigned long seconds = count == 0 ? 0 : strtoul(argv[1], NULL, 10);
    unsigned long port = count == 0 ? 0 : strtoul(argv[2], NULL, 10);

    if (count == 0 || count > SERVERS_MAX || seconds == 0 || seconds > SECONDS_MAX ||
        port > UINT16_MAX) {
        (void)fprintf(stderr, "usage: %s SECONDS PORT CLIENT-NETNS (NETNS ADDRESS)..\n", argv[0]);
        return 2;
    }
    rounds = seconds * (1000000000 / SLICE_NS) / count;
    for (size_t i = 0; i < count; i++)
        listen_in(&servers[i], argv[4 + 2 * i], argv[5 + 2 * i], (uint16_t)port);
    enter(argv[3]);
    measure("writes of 64 KB", sizeof(data), count, rounds);
    measure("writes of 1 KB", 1024, count, rounds);
    measure("new connections", 0, count, rounds);
    return 0;
}
