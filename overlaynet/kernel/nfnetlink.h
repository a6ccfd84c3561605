/* overlaynet/kernel/nfnetlink.h - Sends requests to the parts of netfilter in the thread's network
 * namespace, and reads their answers. Private to nft_list.c and conntrack.c. */
#ifndef OVERLAYNET_KERNEL_NFNETLINK_H
#define OVERLAYNET_KERNEL_NFNETLINK_H

#include <libmnl/libmnl.h>
#include <stdint.h>

#include "base/attr.h"

struct nfnetlink_request {
    char message[1024];
    struct nlmsghdr *header; /* attributes are added to it */
};

/* `type` is subsystem << 8 | message. */
void nfnetlink_begin(struct nfnetlink_request *r, unsigned type, uint8_t family, unsigned flags);

/* Sends it and calls `each` for every message of the answer. A callback fails by
 * nfnetlink_fail().  Errors of the kernel, of socket(2) and of `each` */
NODISCARD int nfnetlink_exchange(struct nfnetlink_request *r, mnl_cb_t each, void *ctx);
/* The same in the namespace of that socket. */
NODISCARD int nfnetlink_exchange_on(struct mnl_socket *socket, struct nfnetlink_request *r,
                                    mnl_cb_t each, void *ctx);
int nfnetlink_fail(int rc);

/* Attributes by type; unknown types are left out. */
struct nfnetlink_attributes {
    const struct nlattr *items[32];
};
struct nfnetlink_attributes nfnetlink_attributes(const struct nlmsghdr *h);
struct nfnetlink_attributes nfnetlink_nested(const struct nlattr *a); /* accepts NULL */

#endif /* OVERLAYNET_KERNEL_NFNETLINK_H */
