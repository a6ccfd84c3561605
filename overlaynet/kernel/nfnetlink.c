/* Most requests are rare, and have a socket of their own. */
#include "overlaynet/kernel/nfnetlink.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdlib.h>
#include <sys/socket.h>

#define ANSWER_ROOM 32768

void nfnetlink_begin(struct nfnetlink_request *r, unsigned type, uint8_t family, unsigned flags)
{
    struct nfgenmsg *g;

    r->header = mnl_nlmsg_put_header(r->message);
    r->header->nlmsg_type = (uint16_t)type;
    r->header->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
    r->header->nlmsg_seq = 1;
    g = mnl_nlmsg_put_extra_header(r->header, sizeof(*g));
    g->nfgen_family = family;
    g->version = NFNETLINK_V0;
}

int nfnetlink_exchange_on(struct mnl_socket *socket, struct nfnetlink_request *r, mnl_cb_t each,
                          void *ctx)
{
    char *answer = malloc(ANSWER_ROOM);
    int rc = MNL_CB_OK;

    if (answer == NULL || mnl_socket_sendto(socket, r->header, r->header->nlmsg_len) < 0)
        rc = MNL_CB_ERROR;
    while (rc == MNL_CB_OK) {
        ssize_t n = mnl_socket_recvfrom(socket, answer, ANSWER_ROOM);

        rc = n < 0 ? MNL_CB_ERROR
                   : mnl_cb_run(answer, (size_t)n, 1, mnl_socket_get_portid(socket), each, ctx);
    }
    rc = rc == MNL_CB_ERROR ? -errno : 0;
    free(answer);
    return rc;
}

int nfnetlink_exchange(struct nfnetlink_request *r, mnl_cb_t each, void *ctx)
{
    struct mnl_socket *socket = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
    int rc = socket == NULL || mnl_socket_bind(socket, 0, MNL_SOCKET_AUTOPID) < 0
                 ? -errno
                 : nfnetlink_exchange_on(socket, r, each, ctx);

    if (socket != NULL)
        (void)mnl_socket_close(socket); /* nothing was buffered */
    return rc;
}

static int keep_attribute(const struct nlattr *a, void *ctx)
{
    struct nfnetlink_attributes *all = ctx;

    if (mnl_attr_get_type(a) < ARRAY_LEN(all->items))
        all->items[mnl_attr_get_type(a)] = a;
    return MNL_CB_OK;
}

struct nfnetlink_attributes nfnetlink_nested(const struct nlattr *a)
{
    struct nfnetlink_attributes all = { { NULL } };

    if (a != NULL)
        IGNORE(mnl_attr_parse_nested(a, keep_attribute, &all)); /* the callback does not fail */
    return all;
}

struct nfnetlink_attributes nfnetlink_attributes(const struct nlmsghdr *h)
{
    struct nfnetlink_attributes all = { { NULL } };

    IGNORE(mnl_attr_parse(h, sizeof(struct nfgenmsg), keep_attribute, &all));
    return all;
}

int nfnetlink_fail(int rc)
{
    errno = -rc;
    return MNL_CB_ERROR;
}
