/* A batch goes to the kernel directly, which has carried it out when the call returns: the answers are
 * in the socket then. */
#include "overlaynet/kernel/nft.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>

#include "overlaynet/kernel/command.h"

#define NFT_OUTPUT_MAX 4096
#define SEND_ROOM_MIN  (128 << 10) /* bytes that fit a socket as it is */

int nft_load(const char *text, struct errmsg *why)
{
    char *argv[] = { (char[]){ "nft" }, (char[]){ "-f" }, (char[]){ "-" }, NULL };
    struct buf output;
    int rc;

    buf_init(&output, NFT_OUTPUT_MAX);
    rc = command_run(argv, text, &output, why);
    buf_deinit(&output);
    return rc;
}

static bool is_old;

static void read_version(void)
{
    char *argv[] = { (char[]){ "nft" }, (char[]){ "--version" }, NULL };
    struct errmsg ignored; /* nft_load() reports an nft that does not run */
    struct buf output;

    buf_init(&output, NFT_OUTPUT_MAX);
    is_old = command_run(argv, NULL, &output, &ignored) == 0 &&
             buf_append_byte(&output, '\0') == 0 &&
             strverscmp((const char *)output.ptr, "nftables v1.0.6") < 0;
    buf_deinit(&output);
}

bool nft_is_old(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, read_version); /* cannot fail */
    return is_old;
}

/* --- Batches --------------------------------------------------------------------------------- */

/* The first error; or none, if there is an acknowledgement. */
static int read_answers(struct mnl_socket *socket)
{
    char answer[8192];
    bool is_done = false;
    int rc = 0;

    for (;;) {
        ssize_t n = recv(mnl_socket_get_fd(socket), answer, sizeof(answer), MSG_DONTWAIT);
        const struct nlmsghdr *h = (const struct nlmsghdr *)(const void *)answer;
        int left = (int)n;

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            break;
        for (; mnl_nlmsg_ok(h, left); h = mnl_nlmsg_next(h, &left)) {
            const struct nlmsgerr *e = mnl_nlmsg_get_payload(h);

            if (h->nlmsg_type != NLMSG_ERROR)
                continue;
            is_done = true;
            rc = rc == 0 ? e->error : rc;
        }
    }
    return rc == 0 && !is_done ? -EPROTO : rc;
}

static int send_batch(const struct nft_batch *b, struct mnl_socket *socket)
{
    int room = (int)MIN(2 * b->bytes.len, (size_t)INT32_MAX);

    if (b->bytes.len > SEND_ROOM_MIN &&
        setsockopt(mnl_socket_get_fd(socket), SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof(room)) < 0)
        return -errno;
    if (mnl_socket_sendto(socket, b->bytes.ptr, b->bytes.len) < 0) /* which binds it */
        return -errno;
    return read_answers(socket);
}

int nft_send_keeping(const struct nft_batch *b, struct mnl_socket **socket)
{
    int rc;

    if (*socket == NULL)
        *socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
    rc = *socket == NULL ? -errno : send_batch(b, *socket);
    if (rc < 0) { /* answers may be left in it */
        nft_close(*socket);
        *socket = NULL;
    }
    return rc;
}

void nft_close(struct mnl_socket *socket)
{
    if (socket != NULL)
        (void)mnl_socket_close(socket); /* nothing was buffered */
}

int nft_finish(struct nft_batch *b)
{
    int rc = nft_batch_end(b);

    if (rc == 0)
        rc = nft_send(b);
    nft_batch_deinit(b);
    return rc;
}

int nft_send(const struct nft_batch *b)
{
    struct mnl_socket *socket = NULL;
    int rc = nft_send_keeping(b, &socket);

    nft_close(socket);
    return rc;
}
