/* overlaynet/services/services_apply.h - Loads the rules for DNS names, virtual IPs and published
 * ports into the kernel.
 *
 * Tables are loaded whole: the first time creates, a repetition repairs, one after a restart
 * adopts. The maps of virtual IPs and ports, which change with every backend, are the only
 * thing that is changed while their table is known to exist. Runs on the worker thread. */
#ifndef OVERLAYNET_SERVICES_SERVICES_APPLY_H
#define OVERLAYNET_SERVICES_SERVICES_APPLY_H

#include <stddef.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/errmsg.h"
#include "overlaynet/kernel/nft.h"
#include "overlaynet/rules/allow.h"
#include "overlaynet/rules/ingress.h"
#include "overlaynet/rules/vip.h"
#include "overlaynet/rules/vip_leads.h"
#include "overlaynet/services/resolver.h"

#define SERVICES_INGRESS_NETWORKS_MAX 16
#define SERVICES_RULES_MAX            (64u << 20) /* bytes of one table, as text or as a batch */
#define SERVICES_MARKS_TABLE          "shoal_gateways"
#define SERVICES_DATAGRAMS_TABLE      "shoal_datagrams"

/* What the tables of a namespace had when they were loaded: fewer rules mean that another program
 * has removed some. */
struct services_rule_counts {
    int main, marks, datagrams, allow;
    uint64_t routes; /* hash of those back to gateways; 0: unknown */
};

struct services_apply_sandbox {
    struct services_rule_counts *counts; /* read, and updated */
    bool is_check;                       /* nothing has changed: only restore what is missing */
    const char *netns_path;
    const struct vip_plan *plan;
    const struct vip_plan *plan_before; /* in force, unless `is_whole` */
    const struct vip_leads *leads;
    bool is_whole;                /* replace the table, not only the contents of its maps */
    const struct buf *text;       /* routes back to gateways; ends with NUL */
    size_t zones_len;             /* its beginning, which is for new sandboxes only */
    bool has_text;                /* load it, and make the routes to the gateways */
    bool clears_text;             /* whole: there is none, and an earlier table is removed */
    const struct buf *allow_text; /* allow_write_table(); NULL: anyone may connect */
    const struct allow_plan *allowed;
    const struct allow_plan *allowed_before; /* in force; NULL: replace or remove that table */
    const struct nft_batch *entrance; /* entrance_write_table(); NULL: that table stays as it is */
    bool replaces_entrance;           /* else it is loaded only if it is missing */
    size_t interface_count;
    char ifnames[OVERLAY_ATTACHMENTS_MAX][OVERLAY_IFNAME_MAX];
    const struct ingress_gateway *gateways; /* of its ingress networks */
    size_t gateway_count;
    bool opens_sockets;               /* else `sockets` has the ports of the open ones */
    struct resolver_sockets *sockets; /* on success the caller's, when opened */
    struct mnl_socket **netlink;      /* kept between calls: nft_send_keeping() */
};

/* On failure `why` has a sentence.
 *   -ENOENT (no such namespace, no such table), ERR_INVALID (text refused), errors of the kernel */
NODISCARD int services_apply_sandbox(const struct services_apply_sandbox *a, struct errmsg *why);

struct services_apply_host {
    struct services_rule_counts *counts; /* as for a sandbox */
    bool is_check;
    const char *run_dir;              /* for the record of settings */
    const struct buf *rules;          /* ingress_write_host() */
    const struct nft_batch *contents; /* tried first; NULL: the table must be replaced */
    struct mnl_socket **netlink;
    const struct id *networks; /* those with an interface of this host */
    const bool *
        has_ip6; /* whether that interface has an address of IPv6; one on an older network lacks it */
    size_t network_count;
    const struct ingress_neighbour *neighbours, *before; /* both sorted; `before` are in force */
    size_t neighbour_count, before_count;
    const struct ingress_target *port_targets,
        *port_targets_before; /* the same for published ports */
    size_t port_target_count, port_targets_before_count;
};

/* In the host's namespace.
 *   ERR_UNAVAILABLE  a interface is not there yet: try again */
NODISCARD int services_apply_host(const struct services_apply_host *a, struct errmsg *why);

#endif /* OVERLAYNET_SERVICES_SERVICES_APPLY_H */
