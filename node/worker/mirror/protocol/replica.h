/* node/worker/mirror/protocol/replica.h - Keeps one of the two copies of a mirrored volume: as the holder,
 * which takes the writes, or as the mirror, which receives them. Pure.
 *
 * The driver reports events, and calls replica_step() after each batch of them. No call of `replica_io`
 * may call back. The rules and their reasons: docs/decisions/mirrors.md. */
#ifndef NODE_WORKER_MIRROR_PROTOCOL_REPLICA_H
#define NODE_WORKER_MIRROR_PROTOCOL_REPLICA_H

#include "node/shared/object/volume_mirror.h"

#define REPLICA_HEAD_LEN     17 /* of a message */
#define REPLICA_DATA_LEN_MAX (60 * KIB)
#define REPLICA_SALT_LEN     16
#define REPLICA_HELLO_LEN    (8 + REPLICA_SALT_LEN)
#define REPLICA_TICK_NS      (250 * NS_PER_MS) /* the longest time between two steps */

/* What a copy keeps on disk beside its image and its marks. */
#define REPLICA_STATE_FIELDS(X, S)                   \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL) \
    X(S, 2, BOOL, ANY, is_partial, NULL, OPTIONAL)
FIELDS_STRUCT(replica_state, REPLICA_STATE_FIELDS);

/* Those that return int return 0 or a negative errno. All borrow. */
struct replica_io {
    int (*read)(void *ctx, uint64_t offset, uint8_t *out, size_t len);
    int (*write)(void *ctx, uint64_t offset, struct slice data);
    void (*begin_sync)(void *ctx); /* of the image; one at a time, until replica_synced() */
    /* These two are on disk when they return. A crash leaves the state, and each byte, old or new. */
    int (*save_state)(void *ctx, const struct replica_state *state);
    int (*save_marks)(void *ctx, size_t offset, struct slice marks);

    void (*send)(void *ctx, const uint8_t head[REPLICA_HEAD_LEN], struct slice data);
    bool (*can_send)(void *ctx); /* there is room for one more write of the largest size */
    void (*disconnect)(void *ctx);
    void (*detach)(void *ctx); /* the flushes that wait have failed, and the mount is over */
};

struct replica_config {
    const struct replica_io *io;
    void *ctx;
    uint8_t key[MIRROR_KEY_LEN];
    size_t block_len;     /* the unit of comparison; at most REPLICA_DATA_LEN_MAX */
    size_t extent_blocks; /* for each mark; at most 64 */
    size_t sync_every;    /* bytes; at most twice as many are written and not on disk */
    struct replica_state state;
    /* One bit for each extent in which the two copies may differ, as saved. Borrowed until the end; its
     * length limits the size of the volume. */
    uint8_t *marks;
    size_t marks_len;
};

struct replica;

NODISCARD int replica_new(const struct replica_config *cfg, struct replica **out); /* -ENOMEM */
void replica_free(struct replica *r); /* accepts NULL */

/* From the managers. A set is ignored if it is not newer, or does not have this copy's key. */
void replica_command(struct replica *r, const struct mirror_command *command);
void replica_synced(struct replica *r, int err);
void replica_step(struct replica *r, mono_ns now);
struct mirror_status replica_status(const struct replica *r);

/* --- The volume, while the status says `is_serving`. Errors are -EIO. */

bool replica_can_write(const struct replica *r);
NODISCARD int replica_read(struct replica *r, uint64_t offset, uint8_t *out, size_t len);
NODISCARD int replica_write(struct replica *r, uint64_t offset, struct slice data);

/* Returns a number: the flush has succeeded once replica_flushed() is that large. */
uint64_t replica_flush(struct replica *r);
uint64_t replica_flushed(const struct replica *r);

/* --- The connection: ordered, and to the copy that has the key of replica_peer(). The holder dials. */

const struct mirror_copy *replica_peer(const struct replica *r);
bool replica_wants_to_dial(const struct replica *r);

/* Begins a connection that was dialled. `salt` is random. */
void replica_greet(struct replica *r, const uint8_t salt[REPLICA_SALT_LEN],
                   uint8_t out_hello[REPLICA_HELLO_LEN]);

/* Decides on a connection that came in. True: it has replaced the present one, and the next step begins
 * to use it. Else send it the message in `out_refusal`, and close it. */
bool replica_accept(struct replica *r, const uint8_t hello[REPLICA_HELLO_LEN],
                    uint8_t out_refusal[REPLICA_HEAD_LEN]);

void replica_receive(struct replica *r, struct slice message); /* a bad one ends the connection */
void replica_disconnect(struct replica *r);

#endif /* NODE_WORKER_MIRROR_PROTOCOL_REPLICA_H */
