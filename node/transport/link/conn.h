/* node/transport/link/conn.h - Runs one connection to another node: TCP, the handshake, encrypted records and
 * pings.
 *
 * Carries frames for its owner, whose callbacks are called in this order:
 *
 *     on_hello    the peer has shown its certificate: admit it, or return the error to send to it
 *     on_open     frames may be sent
 *     on_frame    a frame from the peer; < 0 closes the connection with that reason
 *     next_frame  room for one more frame: write it, or return 0
 *     on_tick     about once a second while open; < 0 closes the connection
 *     on_down     the connection is closed: exactly once, whatever happened before
 *     on_released its memory is freed after this call
 *
 * on_down may be the first of them. After conn_close() or conn_end() only on_released follows.
 * Rekeying, pings and the closing frame are done here. */
#ifndef NODE_TRANSPORT_LINK_CONN_H
#define NODE_TRANSPORT_LINK_CONN_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include <uv.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/collections/list.h"
#include "base/noise.h"
#include "base/release.h"
#include "base/time/round_trip.h"
#include "node/transport/link/frame.h"
#include "node/transport/link/msg.h"

struct conn;
struct tunnel;

struct conn_events {
    int (*on_hello)(void *ctx, struct conn *c, const struct link_hello *hello);
    void (*on_open)(void *ctx, struct conn *c);
    int (*on_frame)(void *ctx, struct conn *c, const struct frame *f);
    size_t (*next_frame)(void *ctx, struct conn *c, uint8_t *out);
    int (*on_tick)(void *ctx, struct conn *c, mono_ns now);
    void (*on_down)(void *ctx, struct conn *c, int reason);
    void (*on_released)(void *ctx, struct conn *c);
    /* Instead of a handshake, the dialler has named the copy of a mirrored volume. Borrows `fd`. */
    void (*on_mirror)(void *ctx, const struct id *copy, bool is_from_holder, int fd);
};

/* Buffers of all connections of one owner: only one is being read or written at any moment, so
 * an idle connection holds none. */
struct conn_scratch {
    uint8_t in[64 * KIB];
    uint8_t out[WRITE_LEN + RECORD_OVERHEAD + FRAME_LEN_MAX];
};

/* What connections of one owner have in common. Outlives them. */
struct conn_shared {
    uv_loop_t *loop;
    const struct conn_events *events;
    void *ctx;
    const struct identity *identity; /* ours; may change between calls */
    struct conn_scratch *scratch;
    uint64_t rekey_len; /* bytes sent under one key */
    uint64_t *rekey_count;
    size_t conn_count; /* not released yet */
    mono_ns strain;    /* see links_set_strain() */
};

enum conn_state {
    CONN_CONNECTING,      /* dialler: for TCP */
    CONN_AWAITING_OFFER,  /* responder: for message 1 */
    CONN_AWAITING_HELLO,  /* dialler: for message 2 */
    CONN_AWAITING_REPLY,  /* responder: for message 3 */
    CONN_AWAITING_ACCEPT, /* dialler: for the first record */
    CONN_OPEN,
    CONN_LINGERING, /* for the last bytes to leave */
    CONN_CLOSED,    /* for libuv to close the handles */
};

struct conn {
    struct conn_shared *shared;
    uv_tcp_t tcp;
    struct tunnel *tunnel; /* not NULL: instead of `tcp`; valid until CONN_CLOSED */
    uv_timer_t timer;
    uv_connect_t connect;
    uv_write_t write;
    unsigned open_handles;
    enum conn_state state;
    bool is_dialler;
    enum link_purpose purpose; /* the dialler's */
    struct sockaddr_storage address;
    char address_text[LINK_ADDRESS_LEN];
    mono_ns deadline; /* closes with ERR_TIMEOUT then; MONO_NEVER */
    mono_ns wake;     /* when the timer should fire */
    bool is_told;     /* the reason of on_down came from the peer */

    struct noise_handshake noise; /* until the state is past it */
    struct noise_cipher send, receive;
    uint8_t handshake_hash[NOISE_HASH_LEN];
    uint8_t static_key[NOISE_KEY_LEN]; /* the peer's, proven */

    struct buf in;  /* the beginning of a record that has not all arrived */
    struct buf out; /* what the kernel would not take yet */
    bool is_writing;

    bool accept_due, ping_due, pong_due, close_due; /* frames of our own to send */
    uint64_t pong_value;
    int32_t close_code;

    mono_ns last_received, last_ping; /* a ping carries the time at which it was sent */
    mono_ns answered_ping;
    mono_ns heard_at; /* as last_received, but a stall of this process does not advance it */
    struct round_trip round_trip;
    mono_ns rekeyed;
    uint64_t sent_since_rekey;
    uint64_t bytes_in, bytes_out;

    /* The owner's. */
    struct list link;
    void *owner;
    struct cert cert;       /* what the peer showed, once admitted */
    enum node_role role;    /* what it was granted */
    release_number release; /* by its hello */
};

/* Starts to connect. A failure later is reported by on_down.  Negative errno, -ENOMEM */
NODISCARD int conn_dial(struct conn_shared *shared, const struct sockaddr *address,
                        enum link_purpose purpose, struct conn **out);

/* Takes one waiting connection of `listener`. */
NODISCARD int conn_accept(struct conn_shared *shared, uv_stream_t *listener, struct conn **out);

/* A connection between members whose bytes pass through `relay`. The tunnel reports with the next three. */
NODISCARD int conn_through(struct conn_shared *shared, struct tunnel *tunnel,
                           const struct id *relay, bool is_dialler, struct conn **out);
void conn_on_bytes(struct conn *c, uint8_t *bytes,
                   size_t len); /* at most WRITE_LEN; overwrites them */
void conn_on_room(struct conn *c);
void conn_fail(struct conn *c, int reason); /* closes, and reports it to the owner */

/* There may be something to send. */
void conn_flush(struct conn *c);

/* Closes now, or after sending the reason to the peer. No on_down follows. */
void conn_close(struct conn *c);
void conn_end(struct conn *c, int code);

void conn_set_deadline(struct conn *c, mono_ns deadline);

mono_ns conn_delay(const struct conn *c); /* see link_info.delay */
/* Returns what conn_delay() would for a connection with the round trip `rtt`. It is for a peer that
 * has no connection. */
mono_ns conn_shared_delay(const struct conn_shared *shared, mono_ns rtt);

/* What the peer proved in the handshake, so that signatures can be bound to this connection. */
struct slice conn_handshake_hash(const struct conn *c);

#endif /* NODE_TRANSPORT_LINK_CONN_H */
