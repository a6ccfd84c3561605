/* A thread packs or extracts files at one end of a socket pair, and the API's request uses the other. */
#include "node/tools/tree_transfer.h"

#include <locale.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/client/cli/client/calls.h"
#include "node/client/cli/output/printable.h"

struct job {
    const struct tar_target *target; /* NULL: packs `fd` as `top` */
    int fd;
    const char *top;
    struct channel channel;
    int err;
    struct errmsg why;
};

static int report(const struct errmsg *why)
{
    (void)fputs("shoal: ", stderr);
    printable_put(why->text, stderr);
    (void)fputc('\n', stderr);
    return EXIT_ERROR;
}

static bool never(UNUSED void *arg)
{
    return false;
}

static void *run_job(void *arg)
{
    struct job *j = arg;

    j->err = j->target != NULL ? tar_receive(j->target, &j->channel, &j->why)
                               : tar_send(j->fd, j->top, &j->channel, &j->why);
    (void)shutdown(j->channel.socket, SHUT_RDWR); /* it is connected */
    return NULL;
}

static bool send_piece(void *socket, const uint8_t *bytes, size_t len)
{
    for (ssize_t n; len > 0; bytes += n, len -= (size_t)n) {
        n = send(*(int *)socket, bytes, len, MSG_NOSIGNAL);
        if (n < 0)
            return false; /* the thread has stopped, and has the reason */
    }
    return true;
}

static int transfer(struct client *c, const char *url, struct job *j)
{
    int fds[2], rc, result = EXIT_ERROR;
    pthread_t thread;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0) {
        perror("shoal: socketpair");
        return EXIT_ERROR;
    }
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* of names in archives; without it they stay bytes */
    j->channel = (struct channel){ .socket = fds[1], .is_cancelled = never };
    rc = pthread_create(&thread, NULL, run_job, j);
    if (rc == 0) {
        result = exit_of(j->target != NULL ? client_stream(c, url, send_piece, &fds[0])
                                           : client_put(c, url, fds[0], CONTAINER_TAR_TYPE));
        (void)shutdown(fds[0], SHUT_RDWR);
        (void)pthread_join(thread, NULL);
    } else {
        j->err = errmsg_system(&j->why, -rc, "cannot start a thread");
    }
    (void)close(fds[0]);
    (void)close(fds[1]);
    return j->err < 0 ? report(&j->why) : result;
}

int tree_transfer_put(struct client *c, const char *url, int fd, const char *top)
{
    return transfer(c, url, &(struct job){ .fd = fd, .top = top });
}

int tree_transfer_extract(struct client *c, const char *url, const struct tar_target *target)
{
    return transfer(c, url, &(struct job){ .target = target });
}
