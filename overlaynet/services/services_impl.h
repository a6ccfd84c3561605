/* overlaynet/services/services_impl.h - Declares the network namespaces that have rules for
 * services, and a change of those rules that the worker thread applies. Private to services*.c. */
#ifndef OVERLAYNET_SERVICES_SERVICES_IMPL_H
#define OVERLAYNET_SERVICES_SERVICES_IMPL_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "base/buf.h"
#include "base/collections/map.h"
#include "base/threads/work.h"
#include "overlaynet/kernel/host_watch.h"
#include "overlaynet/kernel/plumb.h"
#include "overlaynet/names/services_table.h"
#include "overlaynet/rules/entrance.h"
#include "overlaynet/rules/ingress.h"
#include "overlaynet/rules/vip.h"
#include "overlaynet/services.h"
#include "overlaynet/services/resolver.h"
#include "overlaynet/services/services_apply.h"

/* A namespace whose rules follow from the table: an attached sandbox, or the host. */
struct rule_target {
    struct overlay_services *services;
    struct id id; /* none: the host */
    size_t network_count;
    struct id networks[OVERLAY_ATTACHMENTS_MAX];
    bool has_ip6[OVERLAY_ATTACHMENTS_MAX];
    char ifnames[OVERLAY_ATTACHMENTS_MAX][OVERLAY_IFNAME_MAX];
    struct ip_addr servers[OVERLAY_SERVERS_MAX]; /* name servers of its own */
    size_t server_count;
    bool has_egress;
    struct overlay_link *links; /* owned */
    size_t link_count;
    struct entrance
        *entrance; /* owned; NULL: it has no published ports, and the next three are not set */
    char owner[OVERLAY_DNS_NAME_MAX];
    bool is_local;
    bool is_served; /* a program was seen to listen on those ports */
    struct resolver_seat *seat;
    struct resolver_sockets ports; /* of the seat; the descriptors are not kept */
    unsigned pending;              /* operations under way */
    bool is_dirty, is_gone;
    uint64_t loaded;             /* hash of the applied rules; 0 = unknown */
    uint64_t loaded_text;        /* that of what only nft(8) can change; 0 also if there is none */
    struct vip_plan plan;        /* in force */
    struct vip_leads leads;      /* in force */
    struct overlay_allow *allow; /* owned; NULL: anyone may connect */
    uint64_t loaded_allow;       /* hash of its table without the elements; 0: there is none */
    struct allow_plan allowed;   /* in force */
    struct services_rule_counts counts;
    bool is_check_due;
    uint64_t behind;            /* number of the first change that it lacks; 0: none */
    uint64_t loading;           /* likewise, of what is being loaded */
    struct mnl_socket *netlink; /* in its namespace; only the worker uses it */
    struct work closing;        /* of that socket */
};

/* A client that is refused often ends for that reason, before anyone asks for its name. */
struct departed_task {
    uint8_t mac[OVERLAY_MAC_LEN];
    char service_name[OVERLAY_NAME_MAX];
};
#define DEPARTED_MAX 256

struct overlay_services {
    struct overlay_services_config cfg;
    struct hash_seed seed;
    struct work_pools *worker; /* one thread, so that rules are loaded in order */
    struct resolver *resolver;
    struct services_table table;
    struct map targets; /* struct rule_target, by id */
    struct rule_target host;
    struct host_watch *watch;             /* NULL = none */
    bool has_host_rules;                  /* the table of published ports must be there */
    struct ingress_neighbour *neighbours; /* in force on the host */
    size_t neighbour_count;
    struct ingress_target *port_targets; /* as last applied */
    size_t port_target_count;
    struct departed_task departed[DEPARTED_MAX]; /* a ring */
    size_t departures;
    struct overlay_refusal refusals[OVERLAY_REFUSALS_MAX];
    size_t refusal_count;
    bool is_reading; /* the next ones */
    struct overlay_hidden_name hidden[OVERLAY_HIDDEN_NAMES_MAX];
    uv_timer_t flush, check, read;
    uint64_t flushed_ms; /* when the last flush was, by the loop's clock */
    uint64_t changes;    /* counted */
    uint64_t urgent;     /* the last change that was not just one more ready backend */
    uint64_t confirmed;  /* `awaited` at the last call of on_applied */
    uint64_t awaited;    /* on_applied is called when this one and all before it are in force */
    void (*on_applied)(void *ctx);
    void *applied_ctx;
    bool is_settled, is_closing;
    unsigned open_parts;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* Copies of all that the worker needs. */
struct rules_op {
    struct work work;
    struct rule_target *target;
    struct buf rules;          /* text */
    struct nft_batch contents; /* of the host's maps, or a sandbox's table of entrance.h */
    struct vip_plan plan;
    struct vip_leads leads;
    struct buf allow_text;
    struct allow_plan allowed;
    uint64_t hash, text_hash, allow_hash;
    struct services_rule_counts counts;
    char path[OVERLAY_PATH_MAX];
    struct services_apply_sandbox apply;
    struct resolver_sockets sockets;
    struct ingress_gateway *gateways;
    struct id networks[SERVICES_INGRESS_NETWORKS_MAX]; /* of the host */
    bool has_ip6[SERVICES_INGRESS_NETWORKS_MAX];       /* its interface there */
    struct services_apply_host host;
    struct ingress_neighbour *neighbours;
    struct ingress_target *port_targets;
    int rc;
    struct errmsg why;
    overlay_done done; /* NULL: a flush */
    void *ctx;
};

/* Fill the operation with the rules that the table gives the sandbox, or the host; its hash is that
 * of all that is put in force. On failure it is freed as it is.  ERR_TOO_LARGE (of the rules),
 * -ENOMEM */
NODISCARD int services_write_sandbox(struct rule_target *b, struct rules_op *op);
NODISCARD int services_write_host(struct rule_target *b, struct rules_op *op);

/* A part of the first. */
NODISCARD int services_write_entrance(const struct rule_target *target, struct rules_op *op);
/* Copies the published ports of the sandbox.  -ENOMEM */
NODISCARD int services_keep_entrance(struct rule_target *target,
                                     const struct overlay_sandbox *sandbox);

/* A part of the first; it adds to the hash. */
NODISCARD int services_write_allow(const struct rule_target *target, struct rules_op *op);

/* Copies `allow`, which may be NULL.  -ENOMEM */
NODISCARD int services_keep_allow(struct rule_target *target, const struct overlay_allow *allow);

/* From now on, while a sandbox has rules. */
void services_watch_refusals(struct overlay_services *s);
/* Call it before the backend is removed. */
void services_note_departure(struct overlay_services *s, const struct id *network_id,
                             const struct id *endpoint_id);

/* Restores the rules and routes that other programs have removed; a timer calls it. */
void services_check(struct overlay_services *s);
/* The table gets no further changes. */
void services_freeze(struct overlay_services *s);

/* Those whose names and virtual IPs the sandbox has; `out` has room for OVERLAY_ATTACHMENTS_MAX. */
size_t services_named_networks(const struct rule_target *target, struct id *out);
bool services_is_ingress(const struct overlay_services *s, const struct id *network_id);

/* services_hidden.c */
void services_note_outside_name(void *services, const struct id *network, const char *name,
                                const struct ip_addr *address);

#endif /* OVERLAYNET_SERVICES_SERVICES_IMPL_H */
