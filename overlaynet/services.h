/* overlaynet/services.h - Provides the DNS names, virtual IPs and published ports of services on
 * one host.
 *
 * Builds on overlay.h. The caller sets services and their backends, network by network, in any
 * order and as often as it likes; these follow from them and are kept up to date:
 *   - in every attached sandbox a resolver at 127.0.0.11: service names and aliases -> virtual IP
 *     (or the ready backends), tasks.<service>, <slot>.<service>, task names; other names are
 *     forwarded to the host's resolvers, if the sandbox has external connectivity;
 *   - connections of attached sandboxes to a virtual IP go to a ready backend, without
 *     NAT in the path;
 *   - the published ports of services on an ingress network are open on this host and lead to a
 *     backend on any host, which sees the client's address. IPv4 and IPv6, also at 127.0.0.1 and ::1;
 *   - a sandbox with rules accepts connections only from the backends of the services that they name.
 * A sandbox sees only names and virtual IPs of the networks that it is attached to, and none of ingress
 * networks: through these it accepts connections of hosts only. Only
 * ready backends get new connections; established connections continue.
 *
 * As with overlay.h: on the loop's thread; borrows arguments for the call; kernel state
 * outlives a restart and is adopted; overlay_services_settle() removes left-overs. */
#ifndef OVERLAYNET_SERVICES_H
#define OVERLAYNET_SERVICES_H

#include "overlaynet/overlay.h"

#define OVERLAY_RESOLVER_ADDRESS "127.0.0.11"
#define OVERLAY_ALIASES_MAX      64
#define OVERLAY_PORTS_MAX        1024

struct overlay_services;

struct overlay_services_config {
    struct uv_loop_s *loop;
    struct overlay *overlay; /* borrowed until closed */
    const char *run_dir;     /* as of overlay_config */
    struct id node_id;
};

/* The caller owns *out: overlay_services_close().  On failure `why` has a sentence. */
NODISCARD int overlay_services_open(const struct overlay_services_config *cfg,
                                    struct overlay_services **out, struct errmsg *why);
void overlay_services_close(struct overlay_services *s, void (*done)(void *ctx), void *ctx);
void overlay_services_settle(struct overlay_services *s);

/* Call it after overlay_join() and overlay_leave(): forgets what the overlay no longer has. */
void overlay_services_follow(struct overlay_services *s);

/* The name of the service that publishes the port on every node, borrowed; NULL = none. */
const char *overlay_services_publisher(const struct overlay_services *s, uint8_t protocol,
                                       uint16_t port);

enum overlay_service_mode { OVERLAY_VIP, OVERLAY_DNSRR };

struct overlay_published {
    uint8_t protocol; /* IPPROTO_TCP or IPPROTO_UDP */
    uint16_t published_port, target_port;
    struct ip_addr addr; /* only at this address of a host; none = all */
    char ifname
        [OVERLAY_IFNAME_MAX]; /* only through this interface, and for the host itself; "" = all */
    bool spares_loopback;     /* not at 127.0.0.0/8 and ::1; only without `addr` */
};

struct overlay_service {
    struct id network_id, service_id;
    const char *name;
    const char *stack; /* its backends prefer the names of this stack; NULL = none */
    const char *const *aliases;
    size_t alias_count;
    enum overlay_service_mode mode;
    struct ip_addr vip;                    /* none = no virtual IP */
    const struct overlay_published *ports; /* on the ingress network only */
    size_t port_count;
    bool prefers_local; /* both lead to other hosts only while no backend of this one is ready */
};

/* Of two services with the same port the one that was set first keeps it until it is
 * removed or changed: the removal of one and the creation of the other may arrive in any order.
 *   ERR_NOT_FOUND (network not set), ERR_INVALID, ERR_FULL, -ENOMEM */
NODISCARD int overlay_service_set(struct overlay_services *s,
                                  const struct overlay_service *service);
void overlay_service_remove(struct overlay_services *s, const struct id *network_id,
                            const struct id *service_id); /* unknown is no error */

/* A published port that leads to another port in one backend than its service says. */
struct overlay_target {
    uint16_t protocol, published_port;
    uint16_t target_port; /* 0 = it does not lead to this backend */
};

struct overlay_backend {
    struct id network_id, endpoint_id, service_id, node_id;
    struct ip_addr ip4, ip6;
    uint64_t slot;                   /* 0 = none */
    struct slice service_name;       /* for rules, which outlast the service; empty = none */
    const char *task_name;           /* a DNS name of this backend alone; NULL = none */
    const char *short_id, *hostname; /* likewise */
    const char *const *aliases;
    size_t alias_count;
    const struct overlay_target *targets;
    size_t target_count;
    bool ready;    /* may get new connections */
    bool starting; /* not ready, but found by its own names and by its service's other backends */
    /* True if this backend may be used while it is still starting. As long as its service has no
     * ready backend, the service's DNS names and virtual IP then lead to this one. */
    bool fallback;
    /* Neither, in a service without roles. The virtual IP and published ports never lead to a replica,
     * nor to any backend while another one is a ready primary. Names of backends ignore both. */
    bool primary, replica;
    bool
        gateway; /* a node's interface on the ingress network: never a backend, but replies return to it */
    uint8_t mac[OVERLAY_MAC_LEN];
};

/* The service may be set later.  ERR_NOT_FOUND (network), ERR_INVALID, ERR_FULL, -ENOMEM */
NODISCARD int overlay_backend_set(struct overlay_services *s,
                                  const struct overlay_backend *backend);
void overlay_backend_remove(struct overlay_services *s, const struct id *network_id,
                            const struct id *endpoint_id); /* unknown is no error */

/* Backends of a node that gossip reports as unreachable get no new connections meanwhile. Nor do those
 * of a node to which the overlay has no path; that needs no call. */
void overlay_services_reachable(struct overlay_services *s, const struct id *node_id,
                                bool reachable);
/* Those of a node that has only missed a probe get none if their service has others. */
void overlay_services_suspect(struct overlay_services *s, const struct id *node_id, bool suspect);

/* Calls `done` once everything stated so far is in force on this host. One call waits at a time:
 * another one replaces it, NULL cancels it. Not called from within the call. */
void overlay_services_when_applied(struct overlay_services *s, void (*done)(void *ctx), void *ctx);

/* Whether this kernel has IPv6. If not, interfaces on ingress networks must be IPv4 only. */
bool overlay_services_ip6(void);

/* --- Sandboxes, and who may connect to them --------------------------------------------------- */

struct overlay_rule {
    char source[OVERLAY_NAME_MAX]; /* a service_name of backends */
    uint8_t protocol;              /* IPPROTO_TCP or IPPROTO_UDP */
    uint16_t port;                 /* 0 = all ports and protocols */
};

/* What becomes of a connection that no rule allows: accepted, refused, or accepted and counted. */
enum overlay_allow_mode { OVERLAY_OPEN, OVERLAY_ENFORCE, OVERLAY_AUDIT };

struct overlay_allow {
    char service[OVERLAY_NAME_MAX]; /* of the sandbox, for overlay_services_refusals() */
    enum overlay_allow_mode mode;
    const struct overlay_rule *rules;
    size_t rule_count;
    const struct overlay_open_port *ports; /* are open whatever the rules say */
    size_t port_count;
    struct id isolated; /* in any mode, on this network all are refused; none = no such ... */
    char only[OVERLAY_NAME_MAX];  /* ... except the backends of `service`, of this one ... */
    char check[OVERLAY_NAME_MAX]; /* ... and of this one, which may be "" */
};

/* Gives a sandbox of overlay_sandbox_create() its resolver, virtual IPs and rules; repeat it after
 * a restart, or when its attachments change. `allow` NULL: anyone may connect. `done` as in overlay.h,
 * always called, once. */
void overlay_services_attach(struct overlay_services *s, const struct overlay_sandbox *sandbox,
                             const struct overlay_allow *allow, overlay_done done, void *ctx);
void overlay_services_detach(struct overlay_services *s, const struct id *sandbox_id);

/* Replaces the rules; a sandbox that is not attached is no error.  -ENOMEM */
NODISCARD int overlay_services_allow(struct overlay_services *s, const struct id *sandbox_id,
                                     const struct overlay_allow *allow);

#define OVERLAY_REFUSALS_MAX 32

struct overlay_refusal {
    char service[OVERLAY_NAME_MAX];
    char source[OVERLAY_NAME_MAX]; /* a service, or else an address */
    uint8_t protocol;
    uint16_t port;
    bool is_audit; /* it was only counted */
    uint64_t count;
};

/* The most frequent ones since a sandbox got its present rules, as of a few seconds ago. Borrowed until
 * the loop continues. */
const struct overlay_refusal *overlay_services_refusals(const struct overlay_services *s,
                                                        size_t *out_count);

/* --- Outside names that a network hides ------------------------------------------------------- */

#define OVERLAY_HIDDEN_NAMES_MAX 8

struct overlay_hidden_name {
    char name[OVERLAY_DNS_NAME_MAX], network[OVERLAY_NAME_MAX];
    struct ip_addr address; /* lies in the subnet of `network` */
    struct id network_id;
    uint64_t asked_ms; /* time of the last lookup, by the event loop's clock */
};

/* Fills `out` with the external DNS names that containers have recently looked up but cannot reach,
 * and returns the count. A name is unreachable if its address lies inside one of the container's
 * own subnets. */
size_t overlay_services_hidden_names(const struct overlay_services *s,
                                     struct overlay_hidden_name out[OVERLAY_HIDDEN_NAMES_MAX]);

/* --- Published ports that no program listens on ----------------------------------------------- */

#define OVERLAY_MISDIRECTED_MAX 32

struct overlay_misdirected {
    const char *owner; /* as in struct overlay_sandbox; borrowed until the loop continues */
    bool is_local;
    uint16_t port;                 /* the sandbox's end of a published TCP port */
    struct ip_endpoint listens_at; /* instead: loopback with that port, or another port */
};

/* Lists one for each owner, and returns their number. Asks the kernel. */
size_t overlay_services_misdirected(struct overlay_services *s,
                                    struct overlay_misdirected out[OVERLAY_MISDIRECTED_MAX]);

/* --- While the program does not run ----------------------------------------------------------
 *
 * A program that stops, such as for an upgrade, leaves its traffic to a child process instead of
 * closing the overlay:
 *     overlay_services_pause(s)    ends all threads: now the program can fork
 *     overlay_services_linger(s)   in the child, which ends when the next overlay_open() with the
 *                                  same state_dir begins
 * Encrypted traffic, names, virtual IPs and published ports continue. The child learns of no
 * changes: not of tasks that moved, nor of removed nodes. So its published ports prefer the backends of
 * this host, which cannot move, and it ends after OVERLAY_LINGER_MS. */
#define OVERLAY_LINGER_MS (60 * 60 * 1000)

void overlay_services_pause(struct overlay_services *s);
[[noreturn]] void overlay_services_linger(struct overlay_services *s);

#endif /* OVERLAYNET_SERVICES_H */
