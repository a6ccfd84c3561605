/* node/shared/backup/backup.h - Encodes and decodes a backup, which holds the cluster's objects and the
 * identity of one manager.
 *
 *     backup_draft_init    on the loop: copies the store, which may change afterwards
 *     backup_encode        on any thread: compresses and encrypts the draft
 *     backup_decode        on any thread: decrypts a file and checks every object in it
 *
 * No I/O. The bytes: docs/formats/store.md. */
#ifndef NODE_SHARED_BACKUP_BACKUP_H
#define NODE_SHARED_BACKUP_BACKUP_H

#include "node/shared/identity/backup_key.h"
#include "node/shared/identity/identity.h"
#include "node/shared/store/store.h"

#define BACKUP_LEN_MAX (1 * GIB) /* of a file, and of its contents when decompressed */

#define BACKUP_RECORD_FIELDS(X, S)                                                       \
    X(S, 1, TIME, ANY, created_at, NULL, REQUIRED)                                       \
    X(S, 2, ID, ANY, node, NULL, REQUIRED) /* the manager that made it */                \
    X(S, 3, FIXED, SIZE(NODE_KEYS_SEED_LEN), node_seed, NULL, SECRET(REQUIRED))          \
    X(S, 4, U64, RANGE(0, INT64_C(1) << 47), boot_epoch, NULL, OPTIONAL) /* of gossip */ \
    X(S, 5, BYTES, ANY, snapshot, NULL, SECRET(REQUIRED))
FIELDS_STRUCT(backup_record, BACKUP_RECORD_FIELDS);

struct backup_draft {
    struct backup_record record;
    uint8_t key[BACKUP_KEY_LEN];
};

/* ERR_UNAVAILABLE (the store does not have the cluster or this node yet), ERR_TOO_LARGE, -ENOMEM */
NODISCARD int backup_draft_init(struct backup_draft *d, const struct store *s,
                                const struct identity *self, uint64_t boot_epoch, wall_ns now,
                                struct errmsg *why);
void backup_draft_deinit(struct backup_draft *d); /* wipes; accepts a zeroed one */

/* Fills the empty buffer `out` with the file's bytes.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int backup_encode(const struct backup_draft *d, struct buf *out);

/* A backup that was read. */
struct backup {
    wall_ns created_at;
    struct id node; /* it is in the store, with these keys */
    struct node_keys keys;
    uint64_t boot_epoch;
    struct store *store; /* has the cluster, with a root CA key */
};

/* The caller owns *out, which is zeroed after an error.
 *   ERR_MALFORMED (not a backup, or damaged), ERR_INVALID (another key),
 *   ERR_UNSUPPORTED (a newer format), -ENOMEM */
NODISCARD int backup_decode(struct slice file, const uint8_t key[BACKUP_KEY_LEN],
                            struct backup *out, struct errmsg *why);
/* The part of it that follows decryption and decompression.  ERR_MALFORMED, -ENOMEM */
NODISCARD int backup_decode_record(struct slice record, struct backup *out);
void backup_deinit(struct backup *b); /* wipes; accepts a zeroed one */

#endif /* NODE_SHARED_BACKUP_BACKUP_H */
