/* node/transport/link/link.h - Sends messages and streams to other nodes over secure links: every byte
 * between two nodes goes through here.
 *
 * One struct links per process keeps at most one link to each other node: TCP, inside
 * it Noise_XX_25519_ChaChaPoly_SHA256 with both certificates in the handshake, inside
 * it channels. Callers name nodes, not connections: sending to a node dials it if need
 * be, and sending to this node itself works the same way without a socket.
 *
 *     links_new(loop, &cfg, &l)
 *     links_handle(l, LINK_RAFT, &(struct link_handler){ ... })    one per channel used
 *     links_listen(l, "0.0.0.0:2377")
 *     link_set_peer(l, &id, &(struct link_peer_hint){ ... })       who is where
 *     link_send(l, &id, LINK_RAFT, bytes)
 *     link_stream_open(l, &id, LINK_BLOBS, header, &callbacks, ctx, &stream)
 *     links_close(l, on_closed, ctx)                               then links_free(l)
 *
 * Two primitives. A **message** is delivered whole, in order within its channel, at most once: what
 * was queued when a link was lost is dropped without notice. A **stream** is an ordered pipe of
 * bytes in both directions with back-pressure, an end with a status for each direction, and a last
 * callback that always comes.
 *
 * Small messages overtake large ones: everything is sent in pieces of 16 KiB, and each piece is
 * chosen by the weight of its channel, so that a blob of gigabytes delays a heartbeat by the
 * sending time of a few pieces.
 *
 * A node that cannot be dialled is reached through a manager that has a link to it. That link has its
 * own handshake, so the manager cannot read it. A direct one replaces it when it carries no stream.
 *
 * The role of the peer that sends a message or opens a stream decides whether it may use the
 * channel: RAFT, FORWARD, LOGS and EXEC are for managers only, the others for every member. A
 * demoted manager may use RAFT until it has a worker's certificate: only there does it learn that
 * it was removed. A connection without a valid certificate can do nothing but ask to join or to
 * renew (node/transport/link/enroll.h).
 *
 * Callbacks run on the loop's thread, never inside a call of this header, and may call
 * anything here except links_free(). The program ignores SIGPIPE, because libuv does not.
 * Not thread-safe. Formats: docs/formats/links.md. */
#ifndef NODE_TRANSPORT_LINK_LINK_H
#define NODE_TRANSPORT_LINK_LINK_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/id.h"
#include "base/release.h"
#include "base/rope.h"
#include "base/slice.h"
#include "base/units.h"
#include "node/shared/identity/cert.h"
#include "node/shared/identity/identity.h"

#define LINK_PORT              2377
#define LINK_ADDRESS_LEN       64 /* "10.0.0.1:2377", "[fd00::1]:2377", and a NUL */
#define LINK_ADDRESSES_MAX     8  /* hints kept per node */
#define LINK_MESSAGE_LEN_MAX   (4 * MIB)
#define LINK_DATAGRAM_LEN_MAX  (10 * KIB)
#define LINK_HEADER_LEN_MAX    (16 * KIB)  /* of a stream */
#define LINK_STREAM_WINDOW     (256 * KIB) /* bytes that a stream may send ahead of its reader */
#define LINK_STREAM_WINDOW_MAX (8 * MIB)   /* the same after link_stream_let_grow() */

/* As on the wire: never renumbered. In order of urgency. */
enum link_channel {
    LINK_RAFT = 1,
    LINK_GOSSIP = 2,   /* exchange of member tables */
    LINK_DISPATCH = 3, /* assignments to agents, status to managers */
    LINK_FORWARD = 4,  /* API requests to the manager that can answer */
    LINK_EXEC = 5,
    LINK_LOGS = 6,
    LINK_BLOBS = 7,
    LINK_RELAY = 8, /* datagrams, and links through a manager; it takes no handler */
};
#define LINK_CHANNEL_MAX LINK_RELAY

struct uv_loop_s; /* uv_loop_t */
struct links;
struct link_stream;

/* The node at the other end, as known now. */
struct link_peer {
    struct id node;
    enum node_role role;                   /* what admit() granted */
    uint8_t static_key[CLUSTER_KEY_LEN];   /* X25519 */
    uint8_t identity_key[CLUSTER_KEY_LEN]; /* Ed25519 */
    char address[LINK_ADDRESS_LEN];        /* where the link comes from or goes to; "" = self */
};

/* --- The manager --- */

struct link_enrollment; /* node/transport/link/enroll.h */

struct links_events {
    void *ctx;

    /* Whether the cluster's state still knows this node: asked after the certificate has been
     * checked, at each handshake and each new certificate, and then about once a second, so that
     * removal and demotion take effect on live links. Must be quick. May lower *role below the
     * certificate's; a peer that is no manager any more loses its streams on LOGS and
     * EXEC. Returns 0, or the error that the peer is sent: ERR_REMOVED, ERR_FORBIDDEN.
     * NULL admits every valid certificate. Must not call back into links. */
    int (*admit)(void *ctx, const struct cert *cert, enum node_role *role);

    /* A link is usable; it no longer is. Strictly alternating per node. `reason` is a code of
     * base/err.h. A role that changes on a live link is reported as up again, without a down.
     * Borrow `peer` for the call. May be NULL. */
    void (*on_peer_up)(void *ctx, const struct link_peer *peer);
    void (*on_peer_down)(void *ctx, const struct link_peer *peer, int reason);

    /* A node wants to join or to renew its certificate. Answer now or later with
     * link_enrollment_grant() or link_enrollment_refuse(), exactly once. NULL refuses all. */
    void (*on_enroll)(void *ctx, const struct link_enrollment *request);

    /* A connection was refused or dropped for what its peer did: for the log, which the
     * caller must rate-limit. `address` may be "". May be NULL. */
    void (*on_refused)(void *ctx, const char *address, int reason, const char *what);

    /* link_send_datagram(). `from` is a manager's word if it has forwarded it. Borrow. May be NULL. */
    void (*on_datagram)(void *ctx, const struct id *from, struct slice datagram);
    /* On a manager: whether to forward one between two other nodes. NULL: all. */
    bool (*may_forward)(void *ctx, struct slice datagram);

    /* Somebody unknown has dialled the copy of a mirrored volume, which has its own handshake. Borrow the
     * socket. May be NULL. */
    void (*on_mirror)(void *ctx, const struct id *copy, bool is_from_holder, int fd);
};

struct links_config {
    const struct identity *identity; /* copied: keys, certificate, trusted roots */
    struct links_events events;
    size_t link_count_max;      /* 0 = 16384: established links, both directions */
    uint64_t rekey_len;         /* 0 = 1 GiB: bytes sent under one key; also after an hour */
    size_t handshake_count_max; /* 0 = 256: connections that have not proved themselves yet */
};

/* Creates the manager of a node that has an identity. Owned by the caller: links_close(), then
 * links_free().  ERR_INVALID (the identity has no certificate), -ENOMEM */
NODISCARD int links_new(struct uv_loop_s *loop, const struct links_config *cfg, struct links **out);

/* Accepts links at `address` ("0.0.0.0:2377"; port 0 = any).  ERR_INVALID, -EADDRINUSE, ... */
NODISCARD int links_listen(struct links *l, const char *address);

/* The address as bound, with its real port; "" before links_listen(). Borrowed from `l`. */
const char *links_address(const struct links *l);

/* Closes every link and stream (reason ERR_CLOSED), then calls on_closed once. */
void links_close(struct links *l, void (*on_closed)(void *ctx), void *ctx);
void links_free(struct links *l); /* after on_closed; accepts NULL */

/* A renewed certificate, a new role, other roots: copied, shown to every live peer, and the
 * existing links are checked again against the new roots.  ERR_INVALID (another node's) */
NODISCARD int links_set_identity(struct links *l, const struct identity *identity);

/* --- Peers --- */

enum link_want {
    LINK_ON_DEMAND, /* dialled to send something, closed by its dialler after an idle minute */
    LINK_WANTED,    /* kept up: dialled now and after each loss, with back-off */
};

struct link_peer_hint {
    const char *const *addresses; /* numeric, best first; replaces what was known, if count > 0 */
    size_t address_count;         /* <= LINK_ADDRESSES_MAX */
    enum link_want want;
};

/* States where a node may be and whether to keep a link. Copies `hint`. This node itself is
 * ignored.  ERR_INVALID (an address that cannot be parsed), ERR_FULL, -ENOMEM */
NODISCARD int link_set_peer(struct links *l, const struct id *node,
                            const struct link_peer_hint *hint);

/* Adds one address to try first, from gossip or an incoming link; keeps the rest. Unparsable
 * hints are ignored: they are hints. */
void link_learn(struct links *l, const struct id *node, const char *address);

/* The same for a "host:port" whose port is another service's: the port of links stays as known. */
void link_learn_host(struct links *l, const struct id *node, const char *address);

/* Forgets the node, its addresses and its link (on_peer_down has ERR_REMOVED). It may come back
 * only if admit() lets it. */
void link_forget(struct links *l, const struct id *node);

/* Closes the link, if there is one. A wanted peer is dialled again, which calls admit() again. */
void link_drop(struct links *l, const struct id *node, int reason);

/* Calls admit() for the node now, because its answer may have changed: does not wait for the next
 * periodic check. */
void link_check(struct links *l, const struct id *node);

/* Whether a link is usable now. This node's own always is. */
bool link_is_up(const struct links *l, const struct id *node);

/* Whether the node's present link has received anything since that time. A live peer is never silent
 * for much longer than a second, because it gets pings. True for this node itself. */
bool link_was_heard(const struct links *l, const struct id *node, mono_ns since);

/* Whether, since the last link, that node has answered a dial by saying that this one was removed or
 * has a certificate that it does not trust. A hint for people: whoever has its address can say so. */
bool link_is_refused(const struct links *l, const struct id *node);

/* Records the last handshake with a peer that either side refused. The record is kept until a link
 * to that peer is established, or until the table is full and a newer record replaces it.
 *
 * An impostor at the peer's address can cause a refusal too. Before acting on the record, check
 * that `static_key` is the known key of `node`. */
#define LINK_REFUSALS_MAX 16
struct link_refusal {
    struct id node; /* none: the slot is free */
    char host[LINK_ADDRESS_LEN];
    int reason;
    uint8_t static_key[CLUSTER_KEY_LEN]; /* the handshake has proved that the peer owns this key */
    bool is_by_peer;
    bool has_lapsed; /* the refused certificate does not even serve for a renewal */
    mono_ns at;
};
const struct link_refusal *links_refusals(const struct links *l); /* all slots; borrows */

struct link_info {
    struct link_peer peer;
    mono_ns rtt;   /* base/time/round_trip.h; 0 = not measured yet */
    mono_ns delay; /* what timeouts should take for the round trip: more than `rtt` under strain */
    mono_ns since; /* up since, on uv_hrtime()'s clock */
    mono_ns heard_at; /* when the last byte came, on the same clock */
    bool is_relayed;  /* the link passes through a manager */
    bool is_outgoing; /* this node dialled the peer */
    uint64_t bytes_in, bytes_out;
    size_t queued;  /* bytes waiting to be sent */
    size_t streams; /* open */
};

/*   ERR_UNAVAILABLE (no link) */
NODISCARD int link_get_info(const struct links *l, const struct id *node, struct link_info *out);

/* Returns link_info.delay also while the link is down: from its last round trip and the present strain.
 * 0: the node is unknown. */
mono_ns link_delay(const struct links *l, const struct id *node);

/* The release that the node has named in its handshake; 0: it has named none, or there is no link. */
release_number link_release(const struct links *l, const struct id *node);

/* The cluster is overloaded, so handshakes and pings may take so much longer. A link that is given up
 * only has to be made again, which adds to the load. */
void links_set_strain(struct links *l, mono_ns strain);

/* --- Channels --- */

struct link_handler {
    void *ctx;

    /* One message. Borrow `message` for the call. NULL: messages are dropped and counted. */
    void (*on_message)(void *ctx, const struct link_peer *from, enum link_channel channel,
                       struct slice message);

    /* A peer opened a stream: accept it with link_stream_accept() and return 0, or return the
     * status it is reset with. Borrow `header` for the call. NULL: refuses, ERR_UNSUPPORTED. */
    int (*on_stream)(void *ctx, const struct link_peer *from, enum link_channel channel,
                     struct slice header, struct link_stream *stream);
};

/* Sets the handler of one channel; before links_listen(), or peers may be refused. Copies. */
void links_handle(struct links *l, enum link_channel channel, const struct link_handler *handler);

/* Queues one message; copies it. Without a link, starts dialling and keeps the message for one
 * round of attempts.
 *   ERR_TOO_LARGE    over LINK_MESSAGE_LEN_MAX
 *   ERR_FULL         the queue of that channel to that node reached its cap: drop or back off
 *   ERR_UNAVAILABLE  no link, and no address, or the last attempts failed a moment ago
 *   -ENOMEM */
NODISCARD int link_send(struct links *l, const struct id *to, enum link_channel channel,
                        struct slice message);
/* The same without a copy: takes the message and leaves it empty, unless it fails. */
NODISCARD int link_send_rope(struct links *l, const struct id *to, enum link_channel channel,
                             struct rope *message);

/* Bytes of the messages that wait for that node on that channel. */
size_t link_queued(const struct links *l, const struct id *to, enum link_channel channel);

/* For what is encrypted already and may be lost: sends it on a direct link if there is one, else through
 * the hub. It waits for no link and behind no long queue. Copies. */
void link_send_datagram(struct links *l, const struct id *to, struct slice datagram);

/* The manager that has links to all nodes: the leader. */
void links_set_hub(struct links *l, const struct id *node);

/* Dials the node unless it has a link or has failed a moment ago. */
void link_wish(struct links *l, const struct id *node);

/* --- Streams ---
 * A handle is valid from open or accept until on_closed returns or link_stream_reset() is called.
 */

struct link_stream_callbacks {
    /* Bytes from the peer, lent for the call. Return them to the window with
     * link_stream_consume(), now or when they are used up: that is the back-pressure. */
    void (*on_data)(void *ctx, struct link_stream *s, struct slice data);
    /* After a write failed with ERR_FULL: room for at least half the buffer. May be NULL. */
    void (*on_writable)(void *ctx, struct link_stream *s);
    /* The peer will send no more; `status` is what it gave to link_stream_finish(). */
    void (*on_finish)(void *ctx, struct link_stream *s, int status);
    /* Over: 0 when both sides have finished, else the peer's reset or the loss of the link. Comes
     * exactly once, as the last callback, unless link_stream_reset() was called here. */
    void (*on_closed)(void *ctx, struct link_stream *s, int reason);
};

/* Opens a stream. Copies `header` and `callbacks`; on success *out is valid at once and may be
 * written to, before the peer has answered. Errors as link_send(). */
NODISCARD int link_stream_open(struct links *l, const struct id *to, enum link_channel channel,
                               struct slice header, const struct link_stream_callbacks *callbacks,
                               void *ctx, struct link_stream **out);

/* Inside on_stream only. */
void link_stream_accept(struct link_stream *s, const struct link_stream_callbacks *callbacks,
                        void *ctx);

/* Queues all of `data`, or nothing; copies it.
 *   ERR_FULL       more than link_stream_room(): wait for on_writable
 *   ERR_TOO_LARGE  more than LINK_STREAM_WINDOW at once
 *   ERR_CLOSED     after link_stream_finish(),  -ENOMEM */
NODISCARD int link_stream_write(struct link_stream *s, struct slice data);
size_t link_stream_room(const struct link_stream *s);

/* The owner can keep LINK_STREAM_WINDOW_MAX bytes. The window then grows as far as the distance needs. */
void link_stream_let_grow(struct link_stream *s);

/* Lets the peer send `len` bytes more; at most what on_data delivered. */
void link_stream_consume(struct link_stream *s, size_t len);

/* Nothing more will be written; `status` follows the data. The other direction stays open. */
void link_stream_finish(struct link_stream *s, int status);

/* Closes both directions now and drops what is queued; the peer's on_closed gets `status` (< 0). No
 * callback follows and the handle is invalid. */
void link_stream_reset(struct link_stream *s, int status);

/* --- Counters, for metrics and tests --- */

struct links_counters {
    uint64_t accepted;            /* connections */
    uint64_t refused_malformed;   /* bytes that no honest peer sends */
    uint64_t refused_unauthentic; /* keys, signatures or tags do not match */
    uint64_t refused_cluster;     /* another cluster's certificate */
    uint64_t refused_expired;
    uint64_t refused_removed;   /* by admit() */
    uint64_t refused_forbidden; /* a channel that its role may not use */
    uint64_t refused_full;      /* limits of links, handshakes, attempts to join */
    uint64_t refused_slow;      /* handshake deadline */
    uint64_t unhandled;         /* messages on a channel without a handler */
    uint64_t died_silent;       /* silent for three seconds */
    uint64_t enrolled, enroll_failed;
    uint64_t rekeys;
    uint64_t forwarded_bytes; /* between other nodes */
    uint64_t datagrams_dropped;
};
const struct links_counters *links_counters(const struct links *l);

#endif /* NODE_TRANSPORT_LINK_LINK_H */
