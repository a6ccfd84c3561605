/* mirror/program/network.h - Connects a replica to the other copy, by TCP and Noise KK with
 * the keys of the two copies. Either copy dials the other node's daemon, which passes the socket on. If neither can,
 * the two daemons relay the connection. */
#ifndef MIRROR_PROGRAM_NETWORK_H
#define MIRROR_PROGRAM_NETWORK_H

#include <poll.h>

#include "base/noise.h"
#include "mirror/protocol/replica.h"

/* How a connection was established. */
enum network_way { WAY_DIALLED, WAY_ACCEPTED, WAY_RELAYED, WAY_COUNT };

#define NETWORK_POLLS      (1 + WAY_COUNT)
#define NETWORK_ANSWER_LEN (NOISE_KK_OVERHEAD + 1 + REPLICA_HELLO_LEN)

/* A new connection whose peer is not authenticated yet. It does not affect the established
 * connection. */
struct handshake {
    int fd;
    enum { AWAITS_CONNECTION, AWAITS_NONCE, AWAITS_OFFER, AWAITS_ANSWER } stage;
    bool is_of_holder; /* the local copy is the holder */
    mono_ns deadline;
    struct noise_handshake noise;
    uint8_t received[NETWORK_ANSWER_LEN];
    size_t len;
};

struct network {
    struct replica *replica;
    enum replica_link link;
    const uint8_t *secret;
    struct str_list addresses; /* the addresses of the other copy's node; the caller sets them */
    int dial_error;            /* the error of the last attempt to connect */

    struct handshake handshakes[WAY_COUNT];
    size_t attempts;
    mono_ns dial_at;
    int fd;
    /* `way` and `is_of_holder` describe the connection `fd`. They stay set after it is closed. */
    enum network_way way;
    bool is_of_holder;
    mono_ns connected_at;
    struct noise_cipher send, receive;
    struct buf in, out;
    bool is_urgent, is_broken;
};

/* Initialises `n`, which borrows `r` and `secret` for the life of the process. Returns 0 or
 * -ENOMEM. */
NODISCARD int network_init(struct network *n, struct replica *r, enum replica_link link,
                           const uint8_t *secret);
/* The next three functions take ownership of the socket. */
void network_accept_holder(struct network *n, int fd);
void network_accept_mirror(struct network *n, int fd);
void network_accept_relay(struct network *n, int fd);
/* Whether a holder would take a connection that the other copy has dialled. */
bool network_awaits_call(const struct network *n);
bool network_is_relayed(const struct network *n);

/* Fills in the descriptors to poll. Returns the time by which to call network_read() even without
 * an event. */
mono_ns network_prepare(const struct network *n, struct pollfd out[NETWORK_POLLS]);
void network_read(struct network *n, const struct pollfd polls[NETWORK_POLLS]);
void network_write(struct network *n); /* sends buffered messages; call it after replica_step() */

/* These implement `send`, `can_send` and `disconnect` of struct replica_io. */
void network_send(struct network *n, const uint8_t head[REPLICA_HEAD_LEN], struct slice data);
bool network_can_send(const struct network *n);
void network_disconnect(struct network *n);

#endif /* MIRROR_PROGRAM_NETWORK_H */
