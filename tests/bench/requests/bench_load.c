/* bench_requests_load new|kept|quick CLIENTS ADDRESS:PORT..: sends HTTP requests until SIGTERM.
 *
 * Each client sends one request after the other, to the addresses in turn: "new" with a connection
 * per request, "kept" on connections that stay open. A request is lost when it was not answered with
 * 200 within LIMIT_MS. A server may close an open connection at any time, so a request that meets
 * that is sent again on a new one, as every HTTP client does; it is counted as "resent". "quick" is "new"
 * with QUICK_MS as the limit, to find out for how long connections fail.
 *
 * Each lost request is a line of stderr. At the end: requests, lost, resent, p50, p99 and max in ms. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum {
    CLIENTS_MAX = 64,
    TARGETS_MAX = 16,
    LIMIT_MS = 3000,
    QUICK_MS = 250,
    PAUSE_US = 1000, /* the daemons and servers run on the same cores */
    BUCKET_US = 20,
    BUCKETS = LIMIT_MS * 1000 / BUCKET_US + 1,
};

struct target {
    const char *name;
    struct sockaddr_in addr;
};

struct client {
    pthread_t thread;
    size_t first;
    int fds[TARGETS_MAX]; /* open connections, or -1 */
};

static struct target targets[TARGETS_MAX];
static size_t target_count;
static bool keeps;
static struct timeval limit = { .tv_sec = LIMIT_MS / 1000 };
static atomic_bool stopping;
static atomic_ulong requests, lost, resent, times[BUCKETS];

static uint64_t now_us(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000u + (uint64_t)t.tv_nsec / 1000u;
}

static int dial(const struct target *t)
{
    int one = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    if (connect(fd, (const struct sockaddr *)&t->addr, sizeof(t->addr)) == 0)
        return fd;
    one = errno;
    (void)close(fd);
    errno = one == EINPROGRESS ? ETIMEDOUT : one;
    return -1;
}

/* NULL: answered with 200; else what failed, with errno. `*stays`: the server keeps the connection. */
static const char *ask(int fd, bool *stays)
{
    static const char kept[] = "GET / HTTP/1.1\r\nHost: web\r\n\r\n";
    static const char single[] = "GET / HTTP/1.1\r\nHost: web\r\nConnection: close\r\n\r\n";
    const char *request = keeps ? kept : single, *end, *length;
    char answer[2048];
    size_t len = 0;

    *stays = false;
    if (send(fd, request, strlen(request), MSG_NOSIGNAL) < 0)
        return "send";
    for (;;) {
        ssize_t n = recv(fd, answer + len, sizeof(answer) - 1 - len, 0);

        if (n <= 0) {
            errno = n == 0 ? ECONNRESET : errno == EAGAIN ? ETIMEDOUT : errno;
            return len > 0 ? "rest of the answer" : "answer";
        }
        len += (size_t)n;
        answer[len] = '\0';
        end = strstr(answer, "\r\n\r\n");
        length = strcasestr(answer, "content-length:");
        if (end != NULL && length != NULL &&
            (size_t)(end + 4 - answer) + strtoul(length + 15, NULL, 10) <= len)
            break;
    }
    errno = 0;
    if (strncmp(answer, "HTTP/1.1 200", 12) != 0)
        return "status";
    *stays = keeps && strcasestr(answer, "connection: close") == NULL;
    return NULL;
}

static void note_lost(const struct target *t, const char *what, uint64_t took_us)
{
    int err = errno;
    struct timespec wall;

    (void)clock_gettime(CLOCK_REALTIME, &wall);
    (void)fprintf(stderr, "%lld.%03ld %s %s: %s after %.1f ms\n", (long long)wall.tv_sec,
                  wall.tv_nsec / 1000000, t->name, what, strerror(err), (double)took_us / 1000);
    atomic_fetch_add(&lost, 1);
}

static void request_once(struct client *c, size_t i)
{
    uint64_t start = now_us(), took;
    int *fd = &c->fds[i];
    bool reused = *fd >= 0, stays = false;
    const char *failed = NULL;

    if (reused && (failed = ask(*fd, &stays)) != NULL && (errno == ECONNRESET || errno == EPIPE) &&
        strcmp(failed, "rest of the answer") != 0) {
        atomic_fetch_add(&resent, 1);
        (void)close(*fd);
        *fd = -1;
        reused = false;
    }
    if (!reused) {
        *fd = dial(&targets[i]);
        failed = *fd < 0 ? "connect" : ask(*fd, &stays);
    }
    took = now_us() - start;
    atomic_fetch_add(&requests, 1);
    if (failed != NULL)
        note_lost(&targets[i], failed, took);
    atomic_fetch_add(&times[took / BUCKET_US < BUCKETS ? took / BUCKET_US : BUCKETS - 1], 1);
    if (*fd >= 0 && !stays) {
        (void)close(*fd);
        *fd = -1;
    }
}

static void *run(void *ctx)
{
    struct client *c = ctx;

    for (size_t i = 0; i < TARGETS_MAX; i++)
        c->fds[i] = -1;
    for (size_t i = c->first; !atomic_load(&stopping); i++) {
        request_once(c, i % target_count);
        (void)usleep(PAUSE_US);
    }
    return NULL;
}

static double percentile(double share)
{
    unsigned long rest = (unsigned long)((double)atomic_load(&requests) * share);
    size_t i = 0;

    while (i < BUCKETS - 1 && rest >= atomic_load(&times[i]))
        rest -= atomic_load(&times[i++]);
    return (double)(i + 1) * (double)BUCKET_US / 1000;
}

static double longest(void)
{
    size_t i = BUCKETS - 1;

    while (i > 0 && atomic_load(&times[i]) == 0)
        i--;
    return (double)(i + 1) * (double)BUCKET_US / 1000;
}

static bool parse_target(const char *text)
{
    struct target *t = &targets[target_count];
    char host[INET_ADDRSTRLEN];
    unsigned port;

    if (target_count == TARGETS_MAX || sscanf(text, "%15[0-9.]:%u", host, &port) != 2)
        return false;
    *t = (struct target){ .name = text,
                          .addr = { .sin_family = AF_INET, .sin_port = htons((uint16_t)port) } };
    target_count++;
    return inet_pton(AF_INET, host, &t->addr.sin_addr) == 1;
}

int main(int argc, char **argv)
{
    static struct client clients[CLIENTS_MAX];
    unsigned long count = argc > 3 ? strtoul(argv[2], NULL, 10) : 0;
    bool valid = count > 0 && count <= CLIENTS_MAX;
    sigset_t end;
    int signal;

    for (int i = 3; i < argc; i++)
        valid = parse_target(argv[i]) && valid;
    if (!valid || (strcmp(argv[1], "new") != 0 && strcmp(argv[1], "kept") != 0 &&
                   strcmp(argv[1], "quick") != 0)) {
        (void)fprintf(stderr, "usage: %s new|kept|quick CLIENTS ADDRESS:PORT..\n", argv[0]);
        return 2;
    }
    keeps = strcmp(argv[1], "kept") == 0;
    if (strcmp(argv[1], "quick") == 0)
        limit = (struct timeval){ .tv_usec = QUICK_MS * 1000L };
    (void)sigemptyset(&end);
    (void)sigaddset(&end, SIGTERM);
    (void)sigaddset(&end, SIGINT);
    (void)pthread_sigmask(SIG_BLOCK, &end, NULL);
    for (size_t i = 0; i < count; i++) {
        clients[i].first = i;
        if (pthread_create(&clients[i].thread, NULL, run, &clients[i]) != 0)
            return 1;
    }
    (void)sigwait(&end, &signal);
    atomic_store(&stopping, true);
    for (size_t i = 0; i < count; i++)
        (void)pthread_join(clients[i].thread, NULL);
    printf("%lu %lu %lu %.2f %.2f %.2f\n", atomic_load(&requests), atomic_load(&lost),
           atomic_load(&resent), percentile(0.5), percentile(0.99), longest());
    return 0;
}
