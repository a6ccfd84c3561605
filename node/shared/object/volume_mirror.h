/* node/shared/object/volume_mirror.h - These types record the two copies of a mirrored volume, and the
 * functions make every change of its in-sync set: docs/formats/mirrors.md. Pure.
 *
 * Invariants:
 *   - The holder is always in the in-sync set, and the mirror is if `is_in_sync`. Each member has every
 *     write that a flush has acknowledged.
 *   - Each change raises the version, and a node's wish counts only for the version that it has seen. So
 *     of "drop", "promote" and a delayed "add", only one takes effect.
 *   - Each epoch begins with its holder alone in the set. */
#ifndef NODE_SHARED_OBJECT_VOLUME_MIRROR_H
#define NODE_SHARED_OBJECT_VOLUME_MIRROR_H

#include "node/shared/object/volume_copy.h"

#define MIRROR_KEY_LEN    32
#define MIRROR_EXTENT_LEN (UINT64_C(2) << 20) /* sizes are multiples of it */
#define MIRROR_SIZE_MIN   (UINT64_C(32) << 20)
#define MIRROR_SIZE_MAX   (UINT64_C(8) << 40)

/* A block image on a node. Its key is made with it, so one that was made again is not taken for it. */
#define MIRROR_COPY_FIELDS(X, S)                  \
    X(S, 1, ID, ANY, id, "ID", OPTIONAL)          \
    X(S, 2, ID, ANY, node_id, "NodeID", OPTIONAL) \
    X(S, 3, FIXED, SIZE(MIRROR_KEY_LEN), key, NULL, OPTIONAL) /* X25519; zeros: not made yet */
FIELDS_STRUCT(mirror_copy, MIRROR_COPY_FIELDS);

/* What both nodes save before they act on it. It owns no memory, so it is copied by assignment. */
#define MIRROR_SET_FIELDS(X, S)                                   \
    X(S, 1, U64, ANY, epoch, "Epoch", ALWAYS)                     \
    X(S, 2, U64, ANY, version, "Version", ALWAYS)                 \
    X(S, 3, U64, RANGE(0, MIRROR_SIZE_MAX), size, "Size", ALWAYS) \
    X(S, 4, STRUCT, mirror_copy, holder, "Holder", ALWAYS)        \
    X(S, 5, STRUCT, mirror_copy, mirror, "Mirror", ALWAYS)        \
    X(S, 6, BOOL, ANY, is_in_sync, "InSync", ALWAYS)              \
    X(S, 7, BOOL, ANY, needs_both, "NeedsBoth", ALWAYS) /* without a mirror, flushes wait */
FIELDS_STRUCT(mirror_set, MIRROR_SET_FIELDS);

#define MIRROR_WISH_LIST(E)                                                                 \
    E(WISH_NONE, 0, "none")                                                                 \
    E(WISH_ADD, 1, "add")         /* the mirror has caught up, and flushes wait for it */   \
    E(WISH_DROP, 2, "drop")       /* flushes have waited too long */                        \
    E(WISH_RESTART, 3, "restart") /* the holder has crashed, and needs an epoch to go on */ \
    E(WISH_RESIGN, 4, "resign")   /* the holder's disk fails or hangs */
FIELDS_ENUM(mirror_wish, MIRROR_WISH_LIST);

#define MIRROR_COMMAND_FIELDS(X, S)                                                         \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL)                                        \
    X(S, 2, LIST_STR, COUNT_LEN(8, 64), addresses, NULL, OPTIONAL) /* of the mirror */      \
    X(S, 3, U64, RANGE(0, MIRROR_SIZE_MAX), room, NULL, OPTIONAL)  /* bytes to allocate */  \
    X(S, 4, U64, ANY, comparison, NULL, OPTIONAL) /* the number of one that is due, or 0 */ \
    X(S, 5, BOOL, ANY, unmounts, NULL, OPTIONAL)
FIELDS_STRUCT(mirror_command, MIRROR_COMMAND_FIELDS);

/* What a node says of its copy. It owns no memory either. */
#define MIRROR_STATUS_FIELDS(X, S)                                                             \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL) /* the newest that it has seen */         \
    X(S, 2, FIXED, SIZE(MIRROR_KEY_LEN), key, NULL, OPTIONAL)                                  \
    X(S, 3, ENUM, mirror_wish, wish, NULL, OPTIONAL)                                           \
    X(S, 4, BOOL, ANY, is_serving, NULL, OPTIONAL) /* it takes writes, as the holder */        \
    X(S, 5, BOOL, ANY, is_connected, NULL, OPTIONAL)                                           \
    X(S, 6, BOOL, ANY, is_partial, NULL, OPTIONAL)   /* it has begun to catch up */            \
    X(S, 7, I32, ANY, disk_error, NULL, OPTIONAL)    /* a negative errno */                    \
    X(S, 8, U64, ANY, remaining, NULL, OPTIONAL)     /* bytes to compare */                    \
    X(S, 9, U64, ANY, comparison, NULL, OPTIONAL)    /* the last one that has ended */         \
    X(S, 10, U64, ANY, mended, NULL, OPTIONAL)       /* bytes that differed in it */           \
    X(S, 11, BOOL, ANY, is_attached, NULL, OPTIONAL) /* the kernel has it as a block device */ \
    X(S, 12, BOOL, ANY, is_mounted, NULL, OPTIONAL)                                            \
    X(S, 13, U64, ANY, room, NULL, OPTIONAL) /* bytes that are allocated */
FIELDS_STRUCT(mirror_status, MIRROR_STATUS_FIELDS);

bool mirror_copy_is_made(const struct mirror_copy *c);

/* Follows the holder's wish to add, drop or restart. False: the set is unchanged. */
bool mirror_set_grant(struct mirror_set *s, const struct mirror_status *holder);

/* The copies exchange their roles. False: the mirror is not in sync, and the set is unchanged. */
bool mirror_set_promote(struct mirror_set *s);

void mirror_set_begin_epoch(struct mirror_set *s);
void mirror_set_replace(struct mirror_set *s, const struct mirror_copy *mirror);

#endif /* NODE_SHARED_OBJECT_VOLUME_MIRROR_H */
