/* overlaynet/kernel/plumb.h - Brings the kernel's network objects to their desired state.
 *
 * All of it runs on the worker thread, which owns a struct plumb. Every function compares the
 * observed with the desired state and changes the difference: the first call creates, one after a
 * restart adopts, a later one repairs; *changes counts what was changed.
 *
 *     namespace net-<network>           namespace of a sandbox
 *       br0 --- tap0 ===> data path        (or clear0: kernel VXLAN; or sl-<network> of the host)
 *        |----- p<endpoint> ------------- eth0
 *                                         egress0 ------- e<sandbox> --- shoal0 (host) --- world
 *
 * Names come from ids, so an object with the right name in the right namespace is ours. */
#ifndef OVERLAYNET_KERNEL_PLUMB_H
#define OVERLAYNET_KERNEL_PLUMB_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/id.h"
#include "overlaynet/overlay.h"
#include "overlaynet/wire/guard.h"

#define PLUMB_GSO_SEGS \
    44 /* pieces of one large frame that fit one call: DATAPATH_BURST_MAX / 1472 */

struct plumb;

struct plumb_config {
    const char *run_dir;                             /* copied */
    struct ip_prefix egress4, egress6, last_egress4; /* as in struct uplink_config */
    bool no_egress;
};

struct plumb_interface {
    struct id network_id, endpoint_id;
    struct ip_addr ip4, ip6;
    uint8_t bits4, bits6;
    uint8_t mac[OVERLAY_MAC_LEN];
    uint32_t mtu;
    bool gateway;
    bool is_isolated; /* from the other containers of the network */
    char ifname[OVERLAY_IFNAME_MAX];
};

struct plumb_network {
    struct id id;
    uint32_t mtu;
    unsigned threads;
    bool is_vxlan; /* kernel VXLAN instead of a TAP, with the next three */
    uint32_t vni;
    uint16_t vxlan_port;
    bool vxlan_ip6; /* the underlay is IPv6 */
    bool is_local;  /* neither: the bridge leads to this interface of the host */
    struct plumb_interface gateway;
};

/* An endpoint of another host in an unencrypted network. */
struct plumb_remote {
    uint8_t mac[OVERLAY_MAC_LEN];
    struct ip_addr ip4, ip6;
    struct ip_addr host;
};

struct plumb_sandbox {
    struct id id;
    bool local, in_host, egress;
    size_t interface_count;
    struct plumb_interface interfaces[OVERLAY_ATTACHMENTS_MAX];
    size_t publish_count;
    struct overlay_publish *publish; /* owned */
};

/* Creates the directories.
 *   ERR_CONFLICT (the egress subnet overlaps a route), -ENOMEM, errors of the kernel */
NODISCARD int plumb_new(const struct plumb_config *cfg, struct plumb **out, struct errmsg *why);
void plumb_free(struct plumb *p); /* kernel objects stay; accepts NULL */

/* The subnet of sandboxes' external connectivity; none without. */
struct ip_prefix plumb_egress4(const struct plumb *p);

/* Restores rules and settings of the host that other programs removed: uplink_check(). */
NODISCARD int plumb_host_check(struct plumb *p, unsigned *changes, struct errmsg *why);

/* Brings a network up. With `tap_fds` (for network->threads descriptors, which the caller takes) the
 * TAP's queues are opened too; without, only the rest is checked. */
NODISCARD int plumb_network_up(struct plumb *p, const struct plumb_network *network, int *tap_fds,
                               bool *out_uso, unsigned *changes, struct errmsg *why);
void plumb_network_down(struct plumb *p, const struct id *network_id);

/* Makes the static entries of an unencrypted network those of `remotes`, sorted by MAC, which it takes
 * (free(3)). With `refresh` unchanged entries are written again too. */
NODISCARD int plumb_vxlan_sync(struct plumb *p, const struct id *network_id,
                               struct plumb_remote *remotes, size_t count, bool refresh);

/* Brings a sandbox up; its networks are up. Ports of removed endpoints are deleted.
 * A failed creation is undone by plumb_sandbox_down(). */
NODISCARD int plumb_sandbox_up(struct plumb *p, const struct plumb_sandbox *sandbox,
                               unsigned *changes, struct errmsg *why);
NODISCARD int plumb_sandbox_down(struct plumb *p, const struct plumb_sandbox *sandbox,
                                 struct errmsg *why);

struct ip_addr plumb_sandbox_egress(const struct plumb *p, const struct id *id); /* none without */

/* Removes namespaces under run_dir and links of ours that belong to none of the ids (networks and
 * sandboxes together). */
void plumb_purge(struct plumb *p, const struct id *keep, size_t count);

void plumb_gateway_name(const struct id *network_id, char out[OVERLAY_IFNAME_MAX]);
void plumb_sandbox_path(const char *run_dir, const struct id *id, char out[OVERLAY_PATH_MAX]);

#endif /* OVERLAYNET_KERNEL_PLUMB_H */
