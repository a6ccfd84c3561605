/* node/worker/mirror/program/network.h - Connects a replica to the other copy, by TCP and Noise KK with
 * the keys of the two copies. The holder dials the other node's daemon, which passes the socket on. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_NETWORK_H
#define NODE_WORKER_MIRROR_PROGRAM_NETWORK_H

#include <poll.h>

#include "base/noise.h"
#include "node/worker/mirror/protocol/replica.h"

#define NETWORK_POLLS      3
#define NETWORK_ANSWER_LEN (NOISE_KK_OVERHEAD + 1 + REPLICA_HELLO_LEN)

/* A connection that has not proved itself, and so does not disturb the present one. */
struct handshake {
    int fd;
    bool is_connecting;
    mono_ns deadline;
    struct noise_handshake noise;
    uint8_t received[NETWORK_ANSWER_LEN];
    size_t len;
};

struct network {
    struct replica *replica;
    const uint8_t *secret;
    struct str_list addresses; /* of the mirror's node; the owner sets them */
    int dial_error;            /* of the last attempt */

    struct handshake dialled, accepted;
    size_t attempts;
    mono_ns dial_at;
    int fd;
    struct noise_cipher send, receive;
    struct buf in, out;
    bool is_urgent, is_broken;
};

/* For the life of the process. Borrows both.  -ENOMEM */
NODISCARD int network_init(struct network *n, struct replica *r, const uint8_t *secret);
void network_accept(struct network *n, int fd); /* takes */

/* Returns the time by which to call network_read() even without an event. */
mono_ns network_prepare(const struct network *n, struct pollfd out[NETWORK_POLLS]);
void network_read(struct network *n, const struct pollfd polls[NETWORK_POLLS]);
void network_write(struct network *n); /* after the replica's step */

/* As in struct replica_io. */
void network_send(struct network *n, const uint8_t head[REPLICA_HEAD_LEN], struct slice data);
bool network_can_send(const struct network *n);
void network_disconnect(struct network *n);

#endif /* NODE_WORKER_MIRROR_PROGRAM_NETWORK_H */
