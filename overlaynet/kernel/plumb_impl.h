/* overlaynet/kernel/plumb_impl.h - Declares the kernel's network objects as the worker thread knows
 * them, and the functions that plumb*.c share. Private to those files. */
#ifndef OVERLAYNET_KERNEL_PLUMB_IMPL_H
#define OVERLAYNET_KERNEL_PLUMB_IMPL_H

#include "base/collections/list.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/plumb.h"
#include "overlaynet/kernel/uplink.h"

/* A network that is up on this host, as the worker thread knows it. */
struct wired_network {
    struct list link;
    struct id id;
    int netns;
    struct netlink *nl;
    uint32_t bridge, uplink;
    struct plumb_remote *remotes; /* static entries of an unencrypted network, sorted by MAC */
    size_t remote_count;
};

struct plumb {
    char run_dir[OVERLAY_PATH_MAX];
    struct netlink *host;
    struct uplink *uplink; /* NULL = none */
    struct list networks;
};

void plumb_network_path(const struct plumb *p, const struct id *id, char out[OVERLAY_PATH_MAX]);
struct wired_network *plumb_find_network(struct plumb *p, const struct id *id);
void plumb_forget_network(struct wired_network *n);

/* One filtered veth pair, from its network to the namespace `netns` of `nl`; -1 = the host's. */
NODISCARD int plumb_connect(struct plumb *p, struct netlink *nl, int netns,
                            const struct plumb_interface *iface, unsigned *changes,
                            struct errmsg *why);

/* Opens a socket inside the namespace; the thread is in it for no longer than that. */
NODISCARD int plumb_open_netlink(int netns, struct netlink **out);

#endif /* OVERLAYNET_KERNEL_PLUMB_IMPL_H */
