/* Accepts TCP connections on this machine, and passes each to a task through its own connection to the API.
 * There is one thread, because dial() forks. So the open connections pause while a new one is being made. */
#include "node/client/cli/services/service_forward.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/units.h"
#include "node/client/cli/client/upgrade.h"
#include "node/client/cli/output/printable.h"
#include "node/shared/remote/tcp.h"

#define CONNECTIONS_MAX 60 /* further ones wait; dial() keeps track of 64 child processes */
#define ADDRESS_DEFAULT "127.0.0.1"

const struct option_def service_forward_options[] = {
    { .name = "address",
      .placeholder = "IP",
      .help = "address of this machine to listen on (default " ADDRESS_DEFAULT ")" },
    OPTIONS_END,
};

/* One socket, and the bytes that were read from it. */
struct side {
    int fd;
    bool has_ended;
    size_t begin, end;
    uint8_t bytes[32 * KIB];
};

enum { LOCAL, REMOTE, SIDES };

struct forwarder {
    struct invocation *in;
    char path[URL_CAP];
    int listener;
    size_t count;
    struct side *connections[CONNECTIONS_MAX]; /* each has SIDES */
};

static bool has_bytes(const struct side *s)
{
    return s->begin < s->end;
}

static bool would_block(void)
{
    return errno == EAGAIN || errno == EINTR;
}

static struct pollfd watch(const struct side *s, const struct side *other)
{
    const short events =
        (short)((s->has_ended || has_bytes(s) ? 0 : POLLIN) | (has_bytes(other) ? POLLOUT : 0));

    return (struct pollfd){ .fd = events == 0 ? -1 : s->fd, .events = events };
}

/* False: `to` takes no more bytes. */
static bool copy(struct side *from, const struct side *to)
{
    ssize_t n;

    if (!from->has_ended && !has_bytes(from)) {
        n = read(from->fd, from->bytes, sizeof(from->bytes));
        from->begin = 0;
        from->end = n > 0 ? (size_t)n : 0;
        from->has_ended = n == 0 || (n < 0 && !would_block());
        if (from->has_ended)
            (void)shutdown(to->fd, SHUT_WR); /* fails if its reader has gone */
    }
    if (!has_bytes(from))
        return true;
    n = write(to->fd, from->bytes + from->begin, from->end - from->begin);
    from->begin += n > 0 ? (size_t)n : 0;
    return n >= 0 || would_block();
}

/* False: the connection is over. A task that takes no more input may still have sent an answer. */
static bool advance(struct side *c)
{
    if (!copy(&c[LOCAL], &c[REMOTE])) {
        c[LOCAL].has_ended = true;
        c[LOCAL].begin = c[LOCAL].end;
    }
    return copy(&c[REMOTE], &c[LOCAL]) && !c[REMOTE].has_ended;
}

static void close_connection(struct forwarder *f, size_t i)
{
    (void)close(f->connections[i][LOCAL].fd); /* what was written is still delivered */
    (void)close(f->connections[i][REMOTE].fd);
    free(f->connections[i]);
    f->connections[i] = f->connections[--f->count];
}

/* If the manager does not answer, a poll makes the client choose another one. */
static int open_remote(const struct forwarder *f)
{
    struct client *client = f->in->client;
    int fd = upgrade_open(client_socket(client), f->path, NULL);
    char why[256];

    if (fd >= 0 || !client_has_chooser(client) ||
        exit_of(client_poll(client, "/nodes", NULL, why, sizeof(why))) == EXIT_OK)
        return fd;
    return client_socket(client)[0] == '\0' ? fd
                                            : upgrade_open(client_socket(client), f->path, NULL);
}

static void accept_connection(struct forwarder *f)
{
    const int local = accept(f->listener, NULL, NULL);
    struct side *c;

    if (local < 0)
        return;
    (void)fcntl(local, F_SETFD, FD_CLOEXEC); /* cannot fail */
    c = calloc(SIDES, sizeof(*c));
    if (c == NULL || (c[REMOTE].fd = open_remote(f)) < 0) {
        (void)close(local); /* nothing was written */
        free(c);
        return;
    }
    c[LOCAL].fd = local;
    tcp_set_interactive(local);
    for (size_t i = 0; i < SIDES; i++)
        (void)fcntl(c[i].fd, F_SETFL, O_NONBLOCK); /* cannot fail for a socket */
    f->connections[f->count++] = c;
}

static int serve(struct forwarder *f)
{
    for (;;) {
        struct pollfd p[1 + SIDES * CONNECTIONS_MAX];

        p[0] = (struct pollfd){ .fd = f->count < CONNECTIONS_MAX ? f->listener : -1,
                                .events = POLLIN };
        for (size_t i = 0; i < f->count; i++) {
            const struct side *c = f->connections[i];

            p[1 + SIDES * i + LOCAL] = watch(&c[LOCAL], &c[REMOTE]);
            p[1 + SIDES * i + REMOTE] = watch(&c[REMOTE], &c[LOCAL]);
        }
        if (poll(p, (nfds_t)(1 + SIDES * f->count), -1) < 0 && errno != EINTR)
            return err_errno();
        for (size_t i = f->count; i-- > 0;)
            if ((p[1 + SIDES * i + LOCAL].revents | p[1 + SIDES * i + REMOTE].revents) != 0 &&
                !advance(f->connections[i]))
                close_connection(f, i);
        if (p[0].revents != 0)
            accept_connection(f);
    }
}

/* "[LOCAL:]PORT" */
static bool parse_ports(const char *text, uint64_t *local, uint64_t *remote)
{
    if (!take_uint(&text, 0, UINT16_MAX, local) || (*text != '\0' && *text != ':'))
        return false;
    *remote = *local;
    return *text == '\0' ? *remote != 0 : parse_uint(text + 1, 1, UINT16_MAX, remote);
}

static int listen_at(const struct args *a, uint64_t port)
{
    const char *ip = args_text(a, "address", ADDRESS_DEFAULT);
    const bool is_v6 = strchr(ip, ':') != NULL;
    char address[TCP_ADDRESS_MAX];
    struct errmsg why;
    int fd;

    (void)snprintf(address, sizeof(address), "%s%.64s%s:%u", is_v6 ? "[" : "", ip, is_v6 ? "]" : "",
                   (unsigned)(uint16_t)port);
    fd = tcp_listen(address, &why);
    if (fd < 0)
        printable_printf(stderr, "shoal: %s; choose another local port with LOCAL:PORT\n",
                         why.text);
    else if (strncmp(ip, "127.", 4) != 0 && strcmp(ip, "::1") != 0)
        (void)fputs("shoal: warning: the service is open to all machines that reach this address\n",
                    stderr);
    return fd;
}

int service_forward_run(struct invocation *in)
{
    const char *service = in->args.positional[0];
    struct forwarder f = { .in = in };
    char address[TCP_ADDRESS_MAX];
    uint64_t local, remote;
    int rc;

    if (!parse_ports(in->args.positional[1], &local, &remote)) {
        printable_printf(stderr, "shoal: %s: must be PORT or LOCAL:PORT, such as 13306:3306\n",
                         in->args.positional[1]);
        return EXIT_USAGE;
    }
    /* This request needs the same role and a running task, so most failures show before the first connection. */
    if (exit_of(call(in, "GET", NULL, NULL, "/services/%s/task", in_url(in, service).text)) !=
        EXIT_OK)
        return EXIT_ERROR;
    f.listener = listen_at(&in->args, local);
    if (f.listener < 0)
        return EXIT_ERROR;
    (void)snprintf(f.path, sizeof(f.path), "/services/%s/forward?port=%u", in_url(in, service).text,
                   (unsigned)remote);
    tcp_address(f.listener, TCP_LOCAL, address);
    printable_printf(stdout, "%s leads to port %u of %s, until you press Ctrl-C\n", address,
                     (unsigned)remote, service);
    (void)fflush(stdout);
    (void)signal(SIGPIPE, SIG_IGN);
    rc = serve(&f);
    (void)fprintf(stderr, "shoal: cannot wait for connections: %s\n", err_text(rc));
    while (f.count > 0)
        close_connection(&f, 0);
    (void)close(f.listener); /* nothing was written */
    return EXIT_ERROR;
}
