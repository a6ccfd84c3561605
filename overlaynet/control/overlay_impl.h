/* overlaynet/control/overlay_impl.h - Declares the state of the overlay's control side, which
 * manages networks, peers and keys for the data-path threads. Private to the folder. */
#ifndef OVERLAYNET_CONTROL_OVERLAY_IMPL_H
#define OVERLAYNET_CONTROL_OVERLAY_IMPL_H

#include <uv.h>

#include "base/collections/heap.h"
#include "base/collections/list.h"
#include "base/collections/map.h"
#include "base/threads/work.h"
#include "overlaynet/datapath/datapath.h"
#include "overlaynet/datapath/fabric.h"
#include "overlaynet/datapath/underlay.h"
#include "overlaynet/kernel/host_watch.h"
#include "overlaynet/kernel/plumb.h"
#include "overlaynet/wire/pmtu.h"

#define OVERLAY_RECONCILE_MS         30000
#define OVERLAY_MESH_PEERS_MAX       16 /* with more peers, sessions are made on demand .. */
#define OVERLAY_IDLE_NS              (60 * NS_PER_S) /* .. and not renewed after so long without traffic */
#define OVERLAY_HINTS                16 /* of unknown peers, for each data-path thread .. */
#define OVERLAY_HINTS_NS             (100 * NS_PER_MS) /* .. in so long */
#define OVERLAY_CUT_NS               (4 * NS_PER_S) /* without a route: then a peer's backends are avoided */
#define OVERLAY_RELAYS_TRIED         3              /* at a time */
#define OVERLAY_SEEN_MAX             3              /* addresses of this node as peers see it */
#define OVERLAY_UNDERLAY_MTU_DEFAULT 1500
#define OVERLAY_HOST_RETRY_MS        2000
#define OVERLAY_VXLAN_PORT_DEFAULT   4789
#define OVERLAY_VXLAN_HEADER_LEN     8

/* A node other than this one. */
struct peer {
    struct fabric_peer fabric;
    struct heap_node timer;
    struct pmtu pmtu;
    struct peer_path *path;     /* while it is up; else NULL */
    struct path_route route;    /* in use, or last used; PATH_NONE: none yet */
    struct path_route measured; /* that `pmtu` is about */
    uint16_t link_port;
    bool is_cut;
    bool is_down;          /* as stated .. */
    mono_ns up_at;         /* .. until then */
    mono_ns failing_since; /* it is wanted and no route works; 0: not so */
    mono_ns suggest_at;    /* overlay_peer_suggest() does nothing before */
    size_t shared;         /* networks in which both this node and the peer have endpoints */
    mono_ns used_until;    /* counts as in use, after its last traffic */
    mono_ns needed_until;  /* the same, after the last frame of this node's containers */
    uint64_t key_number;
    struct fabric_tx *next_tx; /* installed, not active yet */
    uint16_t next_tx_block;
};

enum net_state { NET_DOWN, NET_RISING, NET_UP, NET_FAILED };

struct member {
    struct peer *peer;
    size_t endpoint_count;
};

struct net {
    struct overlay *overlay;
    struct overlay_network spec;
    struct fabric_network *fabric;
    struct table by_id;     /* struct fabric_endpoint */
    struct map members;     /* struct member, by node id */
    size_t local_count;     /* endpoints of this node */
    size_t interface_count; /* of sandboxes that exist or are being made */
    enum net_state state;
    bool is_published; /* data-path threads know it */
    bool is_syncing;   /* unencrypted: static entries are being written .. */
    bool is_dirty;     /* .. and have changed since */
};

struct overlay {
    struct overlay_config cfg;
    char state_dir[OVERLAY_PATH_MAX], run_dir[OVERLAY_PATH_MAX];
    uint32_t underlay_mtu;
    uint16_t port;
    uint32_t boot;  /* number of this start */
    int succession; /* the lock of succession.h */
    uv_loop_t *loop;
    uv_async_t notes;
    uv_timer_t timer, reconcile_timer, host_timer;
    struct host_watch *host_watch; /* NULL = none */
    bool is_host_checked;          /* .. by a job that is in progress */
    bool is_host_dirty;            /* .. and has changed since it began */
    struct errmsg host_errmsg;     /* of the last check; "" = none */
    /* One thread, because it moves between network namespaces, and what it does for a network must come
     * before what it does for a sandbox of that network. */
    struct work_pools *worker;
    struct plumb *plumb; /* worker thread */
    struct fabric fabric;
    int family;
    struct session_local local;
    struct hash_seed seed;
    struct map nets;       /* struct net, by id */
    struct map peers;      /* struct peer, by node id */
    struct map peer_marks; /* struct peer, by the address of its fabric_peer */
    struct map sandboxes;  /* struct sandbox, by id */
    mono_ns hints_at;
    bool has_taken_hints; /* since then */
    mono_ns silence_at;   /* of the next check; 0: none is needed */
    struct heap timers;
    uint16_t link_port; /* 0: not open */
    bool hides_addresses;
    struct path_address seen[OVERLAY_SEEN_MAX];     /* newest first */
    struct ip_addr local_addrs[PATH_ADDRESSES_MAX]; /* of this host's interfaces .. */
    size_t local_addr_count;
    mono_ns local_addrs_until; /* .. until they are read again */
    uint64_t relay_draw;       /* changes with each choice of relays */
    mono_ns new_relay_at;      /* before that, only relays that have a session are tried */
    uint64_t forwards_refused; /* by overlay_may_forward() */
    /* For the table of services, also when events have stopped. May be NULL. */
    void (*on_cut)(void *ctx, const struct id *node_id, bool is_cut);
    void *cut_ctx;
    size_t local_sandbox_count, endpoint_count, peers_up, peers_cut;
    uint64_t next_serial;
    uint64_t drift_total;
    uint32_t block_used[PACKET_BLOCKS / 32];
    bool is_closing;
    unsigned open_handles;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* overlay.c */
void overlay_emit(struct overlay *o, enum overlay_event_kind kind, const struct id *subject,
                  int err, uint32_t value, const char *detail);
/* Ends all threads, waiting for what they are doing; starts them again, also in a child process. */
void overlay_pause(struct overlay *o);
NODISCARD int overlay_resume(struct overlay *o);

/* overlay_table.c: peers, endpoints */
struct peer *overlay_find_peer(const struct overlay *o, const struct id *node_id);
void overlay_forget_endpoints(struct net *n);
void overlay_free_tables(struct overlay *o); /* networks too */

/* overlay_network.c */
struct net *overlay_find_net(const struct overlay *o, const struct id *id);
void overlay_net_forget(struct net *n); /* with its endpoints */
void overlay_free_networks(struct overlay *o);
uint32_t overlay_net_mtu(const struct overlay *o, const struct net *n);
void overlay_net_publish(struct net *n, const int *tap_fds); /* takes the descriptors */

/* overlay_peer.c: sessions */
void overlay_peer_retime(struct overlay *o, struct peer *p);
void overlay_peer_want(struct overlay *o, struct peer *p);
void overlay_peer_drop_sessions(struct overlay *o, struct peer *p);
void overlay_take_notes(struct overlay *o);
void overlay_run_timers(struct overlay *o);

/* overlay_send.c: packets of the control thread. What is lost is sent again by a timer. */
void overlay_send_packet(struct overlay *o, struct peer *p, const struct path_route *route,
                         struct slice packet);
/* From the own port of `thread`, unless that is 0. A probe is padded instead of having a body. */
void overlay_send_control(struct overlay *o, struct peer *p, const struct path_route *route,
                          unsigned thread, const struct packet_control *c, struct slice body);
void overlay_take_parcels(struct overlay *o, struct datapath_thread *l);
struct peer *overlay_peer_of_number(const struct overlay *o, uint64_t number);

/* overlay_path.c: routes, and their MTU */
void overlay_path_send_hello(struct overlay *o, struct peer *p, struct slice packet);
void overlay_path_on_handshake(struct peer *p, const struct fabric_note *note);
void overlay_path_on_control(struct overlay *o, struct peer *p, const struct fabric_note *note);
void overlay_path_on_timer(struct overlay *o, struct peer *p, mono_ns now);
void overlay_path_configure(struct overlay *o, struct peer *p); /* its addresses have changed */
void overlay_path_follow(struct overlay *o, struct peer *p);    /* after every event: publishes */
mono_ns overlay_path_deadline(const struct peer *p);
void overlay_path_status(const struct overlay *o, const struct peer *p,
                         struct overlay_peer_status *out);

/* Then sessions are made on demand. */
static inline bool overlay_is_large(const struct overlay *o)
{
    return o->peers.count > OVERLAY_MESH_PEERS_MAX;
}

static inline bool peer_is_working(const struct peer *p)
{
    return p->fabric.session.is_up && (p->path == NULL || p->path->is_working);
}

/* overlay_addresses.c: of this node */
void overlay_note_seen(struct overlay *o, const struct path_address *seen);
size_t overlay_own_addresses(struct overlay *o, struct path_address out[PATH_ADDRESSES_MAX]);
uint32_t overlay_route_mtu(const struct ip_endpoint *to); /* 0: there is no route */

/* overlay_silence.c: peers that do not answer new connections */
void overlay_silence_watch(struct overlay *o, mono_ns now);
void overlay_silence_check(struct overlay *o, mono_ns now); /* harmless when early */

/* overlay_host.c: rules and settings of the host */
NODISCARD int overlay_host_watch(struct overlay *o);
void overlay_host_check(struct overlay *o);
struct ip_prefix
overlay_last_egress4(const struct overlay *o); /* of the last start; none = unknown */
void overlay_keep_egress4(const struct overlay *o);

/* overlay_net_op.c, overlay_sandbox.c, overlay_op.c */
void overlay_sync_vxlan(struct net *n,
                        bool refresh); /* endpoints of an unencrypted network changed */
void overlay_reconcile(struct overlay *o);
void overlay_destroy_cluster_sandboxes(struct overlay *o);
void overlay_free_sandboxes(struct overlay *o);

#endif /* OVERLAYNET_CONTROL_OVERLAY_IMPL_H */
