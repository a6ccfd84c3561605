/* overlaynet/overlay.h - Sets up the container networks of one host, and connects them to other
 * hosts with encryption.
 *
 * Containers of one network share one Ethernet segment whatever host they run on. Between hosts
 * every frame is encrypted with keys that only the two hosts have; a network is unencrypted only
 * if it was created so. The formats are in docs/formats/overlay.md.
 *
 * The caller (the agent) gives the desired state, in any order and as often as it likes; the
 * kernel is brought to it and kept there:
 *
 *     overlay_open(&cfg, &o)
 *     overlay_network_set, overlay_peer_set, overlay_endpoint_set   desired state, idempotent
 *     overlay_sandbox_create(o, &sandbox, done, ctx)                a container's network
 *     overlay_settle(o)                                             desired state is complete:
 *                                                                   remove everything else
 *     overlay_close(o, done, ctx)                                   keys are wiped, kernel state stays
 *
 * Nothing that runs depends on this process: after overlay_close, a crash or kill -9 the
 * namespaces, bridges and interfaces stay, traffic inside the host continues, and the next
 * overlay_open adopts them by their names. Traffic between hosts resumes when endpoints and
 * peers are set again. overlay_settle() removes left-overs: call it when all desired state of
 * this start has been given.
 *
 * Where things are, all under `run_dir`, all named by ids:
 *     netns/<sandbox id>       namespace of a sandbox: interfaces as the caller named them
 *     netns/net-<network id>   namespace of a network: bridge br0, TAP tap0, a port per endpoint
 * `run_dir` must lie on a mount that outlives the process: where the program runs in a mount
 * namespace of its own, on one that propagates to the host's.
 *
 * Everything runs on the loop's thread except the data path, which has threads of its own, and
 * kernel configuration, which runs on one worker thread; callbacks come on the loop's thread and
 * never from inside a call into this header. Needs CAP_NET_ADMIN, CAP_SYS_ADMIN and CAP_BPF.
 * Functions borrow their arguments for the call and copy what they keep. Not thread-safe. */
#ifndef OVERLAYNET_OVERLAY_H
#define OVERLAYNET_OVERLAY_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlaynet/address/ip.h"

#define OVERLAY_PORT_DEFAULT    7947 /* udp; not 4789: network cards parse that as plain VXLAN */
#define OVERLAY_KEY_LEN         32
#define OVERLAY_MAC_LEN         6
#define OVERLAY_IFNAME_MAX      16 /* with the NUL, as the kernel's IFNAMSIZ */
#define OVERLAY_PATH_MAX        256
#define OVERLAY_NAME_MAX        64
#define OVERLAY_DNS_NAME_MAX    256
#define OVERLAY_PEER_ADDRS_MAX  4
#define OVERLAY_ATTACHMENTS_MAX 64
#define OVERLAY_PUBLISH_MAX     1024 /* unless the sandbox is local */
#define OVERLAY_SERVERS_MAX     16
#define OVERLAY_THREADS_MAX     7
#define OVERLAY_NETWORKS_MAX    4096
#define OVERLAY_PEERS_MAX       4096
#define OVERLAY_ENDPOINTS_MAX   1000000
#define OVERLAY_SANDBOXES_MAX   4096

struct overlay;
struct uv_loop_s; /* uv_loop_t: <uv.h> brings macros that readers of this page do not need */

/* --- Events, for the caller's log and status -------------------------------------------------- */

enum overlay_event_kind {
    OVERLAY_PEER_UP,        /* keys agreed and the peer answers */
    OVERLAY_PEER_DOWN,      /* no authentic packet arrived for 15 s although we sent */
    OVERLAY_PEER_PATH,      /* packets to it take another route: overlay_peer_status() */
    OVERLAY_PEER_SILENT,    /* no data for 100 to 200 ms after a TCP SYN; at most ten a second */
    OVERLAY_NETWORK_READY,  /* its kernel objects exist */
    OVERLAY_NETWORK_FAILED, /* they could not be created; retried at the next reconciliation */
    OVERLAY_DRIFT,          /* kernel state differed from desired state and was repaired */
    OVERLAY_PATH_MTU,       /* the largest packet that reaches a peer changed */
    OVERLAY_HOST_REPAIRED,  /* rules or settings of this host were missing, or would have dropped
                             * containers' traffic; subject: this node */
    OVERLAY_HOST_FAILED,    /* .. and could not be corrected; retried */
};

struct overlay_event {
    enum overlay_event_kind kind;
    struct id subject;  /* the peer's node id, or the network's id */
    int err;            /* OVERLAY_NETWORK_FAILED, OVERLAY_HOST_FAILED */
    uint32_t value;     /* drifted objects, or bytes of path MTU */
    const char *detail; /* a sentence, or ""; borrowed for the call */
};

typedef void (*overlay_on_event)(void *ctx, const struct overlay_event *event);

/* --- Life cycle ------------------------------------------------------------------------------ */

struct overlay_config {
    struct uv_loop_s *loop; /* borrowed until overlay_close has called back */
    const char *state_dir;  /* survives reboots: the boot epoch that keeps handshakes fresh */
    const char *run_dir;    /* tmpfs */
    struct id node_id;      /* this node; none = in no cluster until overlay_join() */
    uint8_t static_secret[OVERLAY_KEY_LEN]; /* X25519; copied, wiped on close */
    uint8_t static_public[OVERLAY_KEY_LEN];
    struct ip_endpoint bind;   /* none = all addresses of both families; port 0 = default */
    unsigned threads;          /* data-path threads; 0 = one per core, at most 4 */
    uint32_t underlay_mtu;     /* 0 = of the interface with the default route, else 1500 */
    struct ip_prefix egress4;  /* addresses of sandboxes on the host's bridge for external
                                * connectivity; they never leave the host. None = automatic:
                                * 172.31.192.0/18, or another one if this host has a route there.
                                * It does not change while sandboxes use it */
    struct ip_prefix egress6;  /* none = fdf6:7368:6f61:6c00::/64 */
    uint16_t vxlan_port;       /* udp port of unencrypted networks; 0 = 4789 */
    bool no_egress;            /* never touch the host's own namespace (tests, labs) */
    bool no_hardware_aes;      /* offer only ChaCha20-Poly1305 */
    overlay_on_event on_event; /* may be NULL */
    void *event_ctx;
    bool no_relay;       /* forward no packets between other nodes */
    uint64_t relay_rate; /* bytes a second that are forwarded at most; 0 = no limit */
    /* May be NULL; with event_ctx. Takes a packet to a peer by other means than UDP, or drops it.
     * `is_route`: all packets go this way now. It may be called from inside a call into this header, as
     * may OVERLAY_PEER_PATH; they may only read from it. */
    void (*carry)(void *ctx, const struct id *to, struct slice packet, bool is_route);
    void (*on_message)(void *ctx, const struct id *from, struct slice message); /* overlay_send() */
};

/* Opens the data port, starts the data path and removes nothing. Copies `cfg`. The caller owns
 * *out: overlay_close(). On failure `why` has a sentence.
 *   -EPERM (capabilities), -EADDRINUSE, ERR_INVALID (a rule at its field is broken), ERR_CORRUPT
 *   (the epoch file), ERR_CONFLICT (egress4 conflicts with a route of this host), -ENOMEM, .. */
NODISCARD int overlay_open(const struct overlay_config *cfg, struct overlay **out,
                           struct errmsg *why);

/* Stops the data path, forgets all keys, leaves kernel state. Pending operations end with
 * ERR_CLOSED before `done`. Accepts NULL (then `done` is not called). */
void overlay_close(struct overlay *o, void (*done)(void *ctx), void *ctx);

/* on_event, carry and on_message are not called any more. */
void overlay_stop_events(struct overlay *o);

/* All desired state of this start has been given: namespaces and interfaces of other networks and
 * sandboxes are removed. Before this call nothing that was found is removed. */
void overlay_settle(struct overlay *o);

/* What a node has only in a cluster; as in struct overlay_config. */
struct overlay_identity {
    struct id node_id;
    const uint8_t *static_secret, *static_public;
    uint16_t port;
    uint16_t link_port;   /* packets are also received at this number, if it is free; 0 = no */
    bool hides_addresses; /* peers are not offered the other addresses of this host */
};

/* Without a node id an overlay has local networks only: no data port, no data path. Joining opens
 * both. Leaving closes them, forgets all keys and removes peers, and the networks and sandboxes that
 * are not local.  -EADDRINUSE, -ENOMEM; nothing has changed then */
NODISCARD int overlay_join(struct overlay *o, const struct overlay_identity *identity,
                           struct errmsg *why);
void overlay_leave(struct overlay *o);

/* A subnet that is chosen avoids the routes of all tables, since VPNs have their own. One that a user
 * has named is refused only for the main table: the others may be for other traffic. */
enum overlay_tables { OVERLAY_MAIN_TABLE, OVERLAY_ALL_TABLES };

/* The first `cap` destinations that this host has a route to, except by default and by local networks.
 * Needs no overlay. Returns their number.  Errors of the kernel */
NODISCARD int overlay_host_routes(enum overlay_tables tables, struct ip_prefix *out, size_t cap);

/* --- Desired state --------------------------------------------------------------------------- */

struct overlay_network {
    struct id id;
    uint32_t vni;
    char name[OVERLAY_NAME_MAX]; /* for messages */
    struct ip_prefix subnet4, subnet6;
    struct ip_addr gateway4, gateway6; /* reserved in the subnet; nothing answers there */
    uint32_t mtu;                      /* of the containers' interfaces; 0 = what fits underlay_mtu:
                                        * 74 bytes less over IPv4, 94 over IPv6 */
    bool encrypted;                    /* false: kernel VXLAN, readable on the wire */
    bool internal;                     /* no external connectivity */
    bool ingress;                      /* carries published ports between nodes */
    bool local;    /* of this host alone: no VNI, no peers; the host has the gateway addresses */
    bool isolates; /* a local network whose containers cannot reach each other */
};

/* Sets a network. It costs kernel objects from its first sandbox on this node until it is
 * removed. A repetition with other values changes mtu, name and internal; the rest of a network is
 * fixed. ERR_INVALID, ERR_CONFLICT (VNI of another network; a fixed value changed), ERR_FULL,
 * -ENOMEM */
NODISCARD int overlay_network_set(struct overlay *o, const struct overlay_network *network);
/* Forgets it with its endpoints; unknown is no error.  ERR_IN_USE: a sandbox is attached */
NODISCARD int overlay_network_remove(struct overlay *o, const struct id *network_id);

struct overlay_peer {
    struct id node_id;
    uint8_t static_public[OVERLAY_KEY_LEN];
    struct ip_endpoint addrs[OVERLAY_PEER_ADDRS_MAX]; /* hints, tried in turn; port 0 = default */
    size_t addr_count;
    uint16_t link_port; /* at the first address; 0 = unknown */
    bool is_down;       /* known to be: that it does not answer is no fault of the network */
};

/* Sets a node and its key. Sessions are set up with peers that share a network with this node.
 * New addresses are used at the next handshake; a new key closes the sessions of the old one.
 * This node itself is ignored.  ERR_INVALID, ERR_CONFLICT (key of another peer), ERR_FULL, -ENOMEM
 */
NODISCARD int overlay_peer_set(struct overlay *o, const struct overlay_peer *peer);
/* The node answers at `host` by other means than UDP. If `carry` is its route, its ports there are
 * tried, at most every 10 s. */
void overlay_peer_suggest(struct overlay *o, const struct id *node_id, const struct ip_addr *host);
/* Nothing sent by that node is accepted from now on; its endpoints are unreachable. */
void overlay_peer_remove(struct overlay *o, const struct id *node_id);

/* A packet that a peer's `carry` was given. It is checked like any other. */
void overlay_carried(struct overlay *o, struct slice packet);

/* Whether such a packet may be forwarded between two other nodes now, by the limit of relays. */
bool overlay_may_forward(struct overlay *o, struct slice packet);

/* Sends a short message to the peer's on_message, encrypted, at most once. False: no UDP route to it
 * works now, or the message does not fit one packet. */
bool overlay_send(struct overlay *o, const struct id *to, struct slice message);

struct overlay_endpoint {
    struct id network_id;
    struct id endpoint_id; /* unique in its network */
    struct id node_id;     /* where it is; may be this node, or a peer that is not set yet */
    struct ip_addr ip4, ip6;
    uint8_t mac[OVERLAY_MAC_LEN]; /* overlay_mac() */
    uint64_t generation;          /* of the allocation; a lower one than known is stale */
    bool gateway; /* a node's interface on the ingress network: may send from any address */
};

/* Sets where an address is. An endpoint on another node makes that node a member of the
 * network: only its own endpoints may be sources there.
 *   ERR_NOT_FOUND (network), ERR_STALE (lower generation; nothing changed), ERR_CONFLICT (MAC or
 *   address of another endpoint with a higher generation; the lower one is replaced),
 *   ERR_INVALID, ERR_FULL, -ENOMEM (then it is forgotten: set it again) */
NODISCARD int overlay_endpoint_set(struct overlay *o, const struct overlay_endpoint *endpoint);
void overlay_endpoint_remove(struct overlay *o, const struct id *network_id,
                             const struct id *endpoint_id); /* unknown is no error */

/* The address of an endpoint: locally administered, from a hash of network, address and
 * generation, so that an address given to another task has another MAC. Pure. */
void overlay_mac(const struct id *network_id, const struct ip_addr *addr, uint64_t generation,
                 uint8_t out[OVERLAY_MAC_LEN]);

/* --- Sandboxes ------------------------------------------------------------------------------- */

/* A sandbox's interface on a network. It is a local endpoint from overlay_sandbox_create() on;
 * setting it by overlay_endpoint_set() too is harmless. */
struct overlay_attachment {
    struct id network_id;
    struct id endpoint_id;
    struct ip_addr ip4, ip6;
    uint8_t mac[OVERLAY_MAC_LEN];
    uint64_t generation;
    bool gateway;                    /* as in struct overlay_endpoint */
    char ifname[OVERLAY_IFNAME_MAX]; /* inside the sandbox, such as "eth0" */
};

/* A port of the host that leads to this sandbox alone (host mode). */
struct overlay_publish {
    uint8_t protocol;         /* IPPROTO_TCP or IPPROTO_UDP */
    struct ip_addr host_addr; /* none = all; 0.0.0.0 and :: = all of that family */
    uint16_t host_port;
    uint16_t target_port;
};

/* Whether a packet could be meant for both. Pure. */
bool overlay_publish_overlap(const struct overlay_publish *a, const struct overlay_publish *b);

/* The sandbox's end of a published port. */
struct overlay_open_port {
    uint8_t protocol;
    bool is_host_mode;
    uint16_t port;
};

/* For one sandbox, `alias` is another name of whatever has `name` on that network. */
struct overlay_link {
    struct id network_id;
    char alias[OVERLAY_DNS_NAME_MAX], name[OVERLAY_DNS_NAME_MAX];
};

struct overlay_sandbox {
    struct id id;
    bool local; /* of a standalone container: overlay_leave() keeps it */
    bool
        in_host; /* no namespace of its own: the interfaces are interfaces of the host, for a node's
                   * gateway on the ingress network; ifname must then be unique on the host */
    bool egress; /* external connectivity through the host, masqueraded; refused if all its
                   * networks are internal, unless `local`. The interface is named "egress0" */
    const struct overlay_attachment *attachments;
    size_t attachment_count;
    const struct overlay_publish *publish; /* needs egress */
    size_t publish_count;
    const struct ip_addr *name_servers; /* for names outside the cluster, asked from inside the
                                         * sandbox; none: the host's, asked from the host */
    size_t name_server_count;
    /* Only overlay_services_attach() reads the rest. */
    const char *owner; /* the name of its service or container, for reports; may be NULL */
    const struct overlay_open_port *open_ports;
    size_t open_port_count;
    const struct overlay_link *links;
    size_t link_count;
};

/* `err` is 0 or an error; `why` is a sentence, "" on success, borrowed for the call. */
typedef void (*overlay_done)(void *ctx, int err, const char *why);

/* Creates the namespace and its interfaces, or adopts those of an earlier run. Repeating it for a
 * sandbox that exists compares and repairs, and may add or remove attachments. Filters
 * are in place before the first frame can leave. `done` is always called, once.
 * A failed creation leaves nothing behind.
 *   ERR_NOT_FOUND (network not set), ERR_INVALID, ERR_CONFLICT (MAC or address of another
 *   endpoint), ERR_FULL, ERR_CLOSED, errors of the kernel */
void overlay_sandbox_create(struct overlay *o, const struct overlay_sandbox *sandbox,
                            overlay_done done, void *ctx);

/* A local sandbox of an earlier run is still wanted, and overlay_sandbox_create() will follow. Until then
 * it stays as it is, also through overlay_settle(), and it can be destroyed.  ERR_FULL, -ENOMEM */
NODISCARD int overlay_sandbox_keep(struct overlay *o, const struct id *sandbox_id);

/* Removes it with its endpoints; unknown is no error. Processes still inside keep a namespace
 * without interfaces. */
void overlay_sandbox_destroy(struct overlay *o, const struct id *sandbox_id, overlay_done done,
                             void *ctx);

/* The IPv4 address of its interface "egress0"; none if it has none, or is not up yet. */
struct ip_addr overlay_sandbox_egress(const struct overlay *o, const struct id *sandbox_id);

/* The path of its namespace, for an OCI runtime or setns(2); it need not exist yet. */
void overlay_sandbox_netns(const struct overlay *o, const struct id *sandbox_id,
                           char out[OVERLAY_PATH_MAX]);

/* --- Counters -------------------------------------------------------------------------------- */

/* X(name, meaning). Everything that is not delivered is counted under one of these. */
#define OVERLAY_DROP_LIST(X)                                                                       \
    X(tx_malformed, "malformed frame or offload request of a container")                           \
    X(tx_forged_source, "source MAC or address is not the sender's")                               \
    X(tx_forbidden, "protocol that containers may not send: RA, redirect, DHCP, unknown type")     \
    X(tx_group, "broadcast or multicast, which the overlay does not carry")                        \
    X(tx_unknown_destination, "no endpoint has that MAC")                                          \
    X(tx_no_session, "no keys with the destination's node yet")                                    \
    X(tx_key_spent, "packet limit of a key reached before the next key was negotiated")            \
    X(tx_too_large, "larger than the path MTU and must not be fragmented")                         \
    X(tx_underlay, "the host's network stack rejected it or its queue was full")                   \
    X(rx_malformed, "not an overlay packet: plain VXLAN, wrong version, truncated")                \
    X(rx_unknown_session, "unknown session index: from before a restart, or from an unknown peer") \
    X(rx_replay, "counter seen before or older than the window")                                   \
    X(rx_forged, "authentication failed")                                                          \
    X(rx_unknown_network, "VNI of a network that is not on this node")                             \
    X(rx_forged_source, "source is not an endpoint of the sending node in that network")           \
    X(rx_unknown_destination, "destination is not an endpoint of this node")                       \
    X(rx_forbidden, "protocol that the overlay does not carry")                                    \
    X(rx_bad_frame, "encrypted content is not a valid frame")                                      \
    X(rx_tap, "the network's interface rejected it")                                               \
    X(rx_hatch, "the thread that it is for did not keep up")                                       \
    X(relay_limit, "to be forwarded, but this node does not relay, or not so much")                \
    X(relay_no_path, "to be forwarded to a node to which this one has no direct path")             \
    X(handshake_unknown_peer, "handshake of an unknown peer")                                      \
    X(handshake_replay, "handshake older than one already seen")                                   \
    X(handshake_failed, "handshake that failed verification")                                      \
    X(handshake_overflow, "handshakes arriving faster than they are processed")

struct overlay_counters {
    uint64_t tx_frames, tx_bytes; /* as containers sent them: a segmented frame counts once */
    uint64_t tx_packets;          /* encrypted packets */
    uint64_t rx_frames, rx_bytes; /* as handed to containers */
    uint64_t rx_packets;
    uint64_t answered; /* ARP and neighbour requests answered from the table */
    uint64_t gathered; /* turns after which datagrams were left in their queue; of no network */
    uint64_t relayed_packets, relayed_bytes; /* forwarded between other nodes; of no network */
    struct {
#define OVERLAY_DROP_MEMBER(name, meaning) uint64_t name;
        OVERLAY_DROP_LIST(OVERLAY_DROP_MEMBER)
#undef OVERLAY_DROP_MEMBER
    } drops;
};

/* Counters of a network since the start; with NULL the sum of all, with those drops that belong
 * to no network.  ERR_NOT_FOUND */
NODISCARD int overlay_stats(const struct overlay *o, const struct id *network_id,
                            struct overlay_counters *out);

enum overlay_route {
    OVERLAY_ROUTE_NONE, /* none works, or none was needed yet */
    OVERLAY_ROUTE_DIRECT,
    OVERLAY_ROUTE_RELAY,
    OVERLAY_ROUTE_CARRIED,
};

struct overlay_peer_status {
    bool up;
    enum overlay_route route;
    struct id relay;         /* OVERLAY_ROUTE_RELAY */
    bool is_configured;      /* the route is direct, to an address of overlay_peer_set() */
    uint64_t cut_ns;         /* for so long no route has worked, though it is needed and not down */
    uint64_t rtt_ns;         /* 0 = not measured */
    struct ip_endpoint addr; /* of a direct route; else the configured one */
    uint32_t path_mtu;       /* largest UDP payload plus headers that reaches it */
    uint64_t session_age_ns; /* of the current keys; 0 = none */
    uint64_t handshakes;     /* completed since the start */
    const char *cipher;      /* "AES-256-GCM", "ChaCha20-Poly1305" or "" */
};

/*   ERR_NOT_FOUND */
NODISCARD int overlay_peer_status(const struct overlay *o, const struct id *node_id,
                                  struct overlay_peer_status *out);

/* Whether a peer has reached this node at `addr` while no interface had it: a NAT leads here. */
bool overlay_is_seen_at(const struct overlay *o, const struct ip_addr *addr);

struct overlay_status {
    size_t networks, peers, peers_up, peers_cut, endpoints, sandboxes, local_sandboxes;
    size_t memory_bytes; /* of the endpoint and peer tables */
    unsigned threads;
    const char *cipher_engine; /* "libipsec-mb", "libsodium" */
    bool udp_gso, udp_gro;     /* offloads of the kernel; slower paths are used without */
    bool tap_uso;
    uint64_t drift_total;     /* differences repaired since the start */
    struct ip_prefix egress4; /* in use; none without external connectivity */
    const char *host_error;   /* of OVERLAY_HOST_FAILED while it lasts, else ""; borrowed */
};

void overlay_status(const struct overlay *o, struct overlay_status *out);

/* Where the host has lately dropped the most packets because it routes for containers only, as
 * "from eth0 to eth1"; "" = nowhere. Asks the kernel. */
struct overlay_unrouted {
    char ip4[64], ip6[64];
};

struct overlay_unrouted overlay_unrouted(const struct overlay *o);

#endif /* OVERLAYNET_OVERLAY_H */
