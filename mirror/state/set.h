/* mirror/state/set.h - The two copies of a mirrored volume and its in-sync list, what each copy is
 * told, and what it reports: docs/formats/mirrors.md. The functions make every change of that list. Pure.
 *
 * Invariants:
 *   - The holder is always in the in-sync list, and the mirror is if `is_in_sync`. Each member
 *     has every write that a flush has acknowledged.
 *   - Each change raises the version, and a node's wish counts only for the version that it has seen. So
 *     of "drop", "promote" and a delayed "add", only one takes effect.
 *   - Each epoch begins with its holder alone in the list.
 *   - One exception to the first: a mirror that shuts down leaves the list by a record on its own
 *     disk. It then refuses to serve, so promoting it loses nothing.
 *   - While the mirror is being replaced, a third copy, the spare, gets the writes too. It joins and leaves
 *     the list by the mirror's rules, and takes over only after it has become the mirror. */
#ifndef MIRROR_STATE_SET_H
#define MIRROR_STATE_SET_H

#include "base/fields/fields.h"
#include "mirror/state/points_command.h"

#define MIRROR_IMAGES_MAX     8u
#define MIRROR_LOSSES_MAX     8
#define MIRROR_RELAYED_MAX    8
#define MIRROR_LOST_FILES_LEN 400
#define MIRROR_SECTOR_LEN     4096
#define MIRROR_KEY_LEN        32
#define MIRROR_EXTENT_LEN     (UINT64_C(2) << 20)  /* sizes are multiples of it */
#define MIRROR_MARGIN         (UINT64_C(64) << 20) /* that a thin copy keeps beyond what it holds */
#define MIRROR_SIZE_MIN       (UINT64_C(32) << 20)
#define MIRROR_SIZE_MAX       (UINT64_C(8) << 40)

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
    X(S, 8, STRUCT, mirror_copy, spare, "Spare", OPTIONAL)        \
    X(S, 9, BOOL, ANY, is_spare_in_sync, "SpareInSync", OPTIONAL) \
    X(S, 7, BOOL, ANY, needs_both, "NeedsBoth", ALWAYS) /* without a mirror, flushes wait */
FIELDS_STRUCT(mirror_set, MIRROR_SET_FIELDS);

static inline bool mirror_set_waits_for_mirror(const struct mirror_set *s)
{
    return s->is_in_sync || s->needs_both;
}

#define MIRROR_WISH_LIST(E)                                                                 \
    E(WISH_NONE, 0, "none")                                                                 \
    E(WISH_ADD, 1, "add")         /* the mirror has caught up, and flushes wait for it */   \
    E(WISH_DROP, 2, "drop")       /* flushes have waited too long */                        \
    E(WISH_RESTART, 3, "restart") /* the holder has crashed, and needs an epoch to go on */ \
    E(WISH_RESIGN, 4, "resign")   /* the holder's disk fails, hangs or is full */
FIELDS_ENUM(mirror_wish, MIRROR_WISH_LIST);

#define FSCK_OUTCOME_LIST(E)                            \
    E(FSCK_NONE, 0, "none")                             \
    E(FSCK_CLEAN, 1, "clean")                           \
    E(FSCK_REPAIRED, 2, "repaired")                     \
    E(FSCK_DAMAGED, 3, "damaged") /* errors are left */ \
    E(FSCK_FAILED, 4, "failed")   /* e2fsck could not run to its end */
FIELDS_ENUM(fsck_outcome, FSCK_OUTCOME_LIST);

/* The last check of the file system. */
#define FSCK_RESULT_FIELDS(X, S)                                                                   \
    X(S, 1, U64, ANY, number, NULL, OPTIONAL) /* of the request; without one, the holder's time */ \
    X(S, 2, ENUM, fsck_outcome, outcome, "Outcome", OPTIONAL)
FIELDS_STRUCT(fsck_result, FSCK_RESULT_FIELDS);

#define MIRROR_COMMAND_FIELDS(X, S)                                                               \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL)                                              \
    X(S, 2, LIST_STR, COUNT_LEN(8, 64), addresses, NULL, OPTIONAL) /* of the mirror */            \
    X(S, 3, U64, RANGE(0, MIRROR_SIZE_MAX), room, NULL, OPTIONAL)  /* bytes to allocate */        \
    /* A timestamp that identifies a request to compare the two copies in full. 0 means no */     \
    /* request. */                                                                                \
    X(S, 4, U64, ANY, comparison, NULL, OPTIONAL)                                                 \
    X(S, 5, BOOL, ANY, unmounts, NULL, OPTIONAL)                                                  \
    X(S, 8, BOOL, ANY, knows_of_lost_flush, NULL, OPTIONAL) /* of this copy */                    \
    /* A user is waiting for the full comparison of the two copies. */                            \
    X(S, 7, BOOL, ANY, is_comparison_urgent, NULL, OPTIONAL)                                      \
    /* Used when an ordinary volume is converted to a mirrored one: start copying its files */    \
    /* into the new disk image while the tasks are still running. */                              \
    X(S, 9, BOOL, ANY, precopies, NULL, OPTIONAL)                                                 \
    /* Grow the file system to `set.size`. */                                                     \
    X(S, 10, BOOL, ANY, grows, NULL, OPTIONAL)                                                    \
    /* The sequence number of a request to check the file system; 0 means no request. */          \
    X(S, 11, U64, ANY, fsck, NULL, OPTIONAL)                                                      \
    /* Allow the file system check to make repairs that may delete files. */                      \
    X(S, 12, BOOL, ANY, is_fsck_forced, NULL, OPTIONAL)                                           \
    X(S, 13, BOOL, ANY, syncs_writes, NULL, OPTIONAL) /* each write waits for both disks */       \
    /* How many seconds unsynced writes may take to reach both copies. 0 means the default of */  \
    /* one second. */                                                                             \
    X(S, 15, U32, ANY, write_delay_s, NULL, OPTIONAL)                                             \
    /* As in struct volume_mirror, but at least 1. With 0, any */                                 \
    /* new mirror then counts as a user's choice. */                                              \
    X(S, 16, U64, ANY, chosen_in, NULL, OPTIONAL)                                                 \
    X(S, 17, LIST_STR, COUNT_LEN(8, 64), spare_addresses, NULL, OPTIONAL)                         \
    /* If not 0, a new image is thin. A thin image keeps at least this much space on the disk. */ \
    X(S, 18, U64, RANGE(0, MIRROR_SIZE_MAX), reserved, NULL, OPTIONAL)                            \
    X(S, 19, BOOL, ANY, is_limited, NULL, OPTIONAL) /* its files may not take more than that */   \
    X(S, 14, STRUCT, points_command, points, NULL, OPTIONAL)                                      \
    X(S, 6, LIST_STR, COUNT(MIRROR_IMAGES_MAX), images, NULL, OPTIONAL) /* to fetch in advance */
FIELDS_STRUCT(mirror_command, MIRROR_COMMAND_FIELDS);

/* The progress of a full comparison. */
#define MIRROR_SCRUB_FIELDS(X, S)                                                                 \
    X(S, 1, U64, ANY, number, NULL, OPTIONAL)                                                     \
    X(S, 2, U64, ANY, next_extent, NULL, OPTIONAL)                                                \
    /* Bytes that differed, and were repaired by sending them to the mirror. */                   \
    X(S, 3, U64, ANY, mended, NULL, OPTIONAL)                                                     \
    /* The number of bytes that still differed between the copies after the holder resent them */ \
    /* to the mirror. They are not counted in `mended`. */                                        \
    X(S, 5, U64, ANY, unmended, NULL, OPTIONAL)                                                   \
    /* The number of bytes in which the copies differed and no checksum showed which copy was */  \
    /* right. Both copies now have the holder's version of these bytes. */                        \
    X(S, 4, U64, ANY, undecided, NULL, OPTIONAL)
FIELDS_STRUCT(mirror_scrub, MIRROR_SCRUB_FIELDS);

/* The first few sectors that are known to be damaged in both copies. Each slot has the sector's number
 * plus one in four bytes, or zeros. */
#define MIRROR_LOSSES_FIELDS(X, S) \
    X(S, 1, FIXED, SIZE(4 * MIRROR_LOSSES_MAX), slots, NULL, OPTIONAL)
FIELDS_STRUCT(mirror_losses, MIRROR_LOSSES_FIELDS);

void mirror_losses_add(struct mirror_losses *l, uint64_t sector); /* unless all slots are taken */
void mirror_losses_remove(struct mirror_losses *l, uint64_t sector);
bool mirror_losses_get(const struct mirror_losses *l, size_t slot, uint64_t *out_sector);
bool mirror_losses_have(const struct mirror_losses *l, uint64_t sector);
bool mirror_losses_are_none(const struct mirror_losses *l);

/* What a holder says of its connection to the spare. The members mean what they do for the mirror. */
#define SPARE_STATUS_FIELDS(X, S)                               \
    X(S, 1, BOOL, ANY, is_supported, NULL,                      \
      OPTIONAL) /* by its process, which outlives an upgrade */ \
    X(S, 2, ENUM, mirror_wish, wish, NULL, OPTIONAL)            \
    X(S, 3, BOOL, ANY, is_connected, NULL, OPTIONAL)            \
    X(S, 4, U64, ANY, remaining, NULL, OPTIONAL)                \
    X(S, 5, I32, ANY, dial_error, NULL, OPTIONAL)               \
    X(S, 6, BOOL, ANY, is_relayed, NULL, OPTIONAL)
FIELDS_STRUCT(spare_status, SPARE_STATUS_FIELDS);

/* What a node says of its copy. It owns no memory either. */
#define MIRROR_STATUS_FIELDS(X, S)                                                                            \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL) /* the newest that it has seen */                        \
    X(S, 2, FIXED, SIZE(MIRROR_KEY_LEN), key, NULL, OPTIONAL)                                                 \
    X(S, 3, ENUM, mirror_wish, wish, NULL, OPTIONAL)                                                          \
    X(S, 4, BOOL, ANY, is_serving, NULL, OPTIONAL) /* it takes writes, as the holder */                       \
    X(S, 5, BOOL, ANY, is_connected, NULL, OPTIONAL)                                                          \
    X(S, 6, BOOL, ANY, is_partial, NULL, OPTIONAL)   /* it has begun to catch up */                           \
    X(S, 7, I32, ANY, disk_error, NULL, OPTIONAL)    /* a negative errno */                                   \
    X(S, 8, U64, ANY, remaining, NULL, OPTIONAL)     /* bytes to compare */                                   \
    X(S, 9, U64, ANY, comparison, NULL, OPTIONAL)    /* the last one that has ended */                        \
    X(S, 10, U64, ANY, mended, NULL, OPTIONAL)       /* bytes that differed in it */                          \
    X(S, 11, BOOL, ANY, is_attached, NULL, OPTIONAL) /* as a block device, or about to be */                  \
    X(S, 12, BOOL, ANY, is_mounted, NULL, OPTIONAL)                                                           \
    X(S, 13, U64, ANY, room, NULL, OPTIONAL) /* bytes that are allocated */                                   \
    X(S, 14, I32, ANY, dial_error, NULL, OPTIONAL)                                                            \
    X(S, 15, BOOL, ANY, is_lost, NULL, OPTIONAL)    /* the copy is missing or damaged */                      \
    X(S, 16, BOOL, ANY, is_removed, NULL, OPTIONAL) /* a user has removed the volume */                       \
    X(S, 17, U32, ANY, protocol, NULL,                                                                        \
      OPTIONAL) /* the process's highest version; 0 for the first */                                          \
    X(S, 18, U64, ANY, generation, NULL, OPTIONAL) /* grows as the copy changes */                            \
    X(S, 19, BOOL, ANY, is_behind, NULL, OPTIONAL) /* it may lack writes, whatever the set says */            \
    X(S, 20, BOOL, ANY, went_back, NULL, OPTIONAL) /* as the holder, it has met a newer mirror */             \
    X(S, 21, BOOL, ANY, has_refused_holder, NULL, OPTIONAL) /* which may have gone back in time */            \
    X(S, 22, U64, ANY, repaired, NULL,                                                                        \
      OPTIONAL) /* bytes from the mirror, since a comparison began */                                         \
    X(S, 23, STRUCT, mirror_losses, losses, NULL, OPTIONAL)                                                   \
    X(S, 24, FIXED, SIZE(MIRROR_LOST_FILES_LEN), lost_files, NULL,                                            \
      OPTIONAL)                                          /* text, then zeros */                               \
    X(S, 25, BOOL, ANY, was_not_flushed, NULL, OPTIONAL) /* when its machine last shut down */                \
    X(S, 26, U64, ANY, undecided, NULL, OPTIONAL)        /* of `mended`, as in mirror_scrub */                \
    X(S, 27, BOOL, ANY, has_grown, NULL, OPTIONAL)       /* the file system has the set's size */             \
    X(S, 28, BOOL, ANY, cannot_grow_mounted, NULL, OPTIONAL)                                                  \
    X(S, 29, BOOL, ANY, cannot_mount, NULL, OPTIONAL)                                                         \
    X(S, 30, STRUCT, fsck_result, fsck, NULL, OPTIONAL)                                                       \
    X(S, 31, U32, RANGE(0, 100), used_percent, NULL, OPTIONAL) /* of its blocks or inodes */                  \
    X(S, 32, BOOL, ANY, syncs_writes, NULL, OPTIONAL)                                                         \
    /* Bytes on the holder's disk that were damaged, and stayed damaged after being rewritten. */             \
    X(S, 50, U64, ANY, unrepaired, NULL, OPTIONAL)                                                            \
    X(S, 51, U64, ANY, unmended, NULL, OPTIONAL) /* as in mirror_scrub */                                     \
    /* The two copies have no direct connection, so the daemons relay their traffic. */                       \
    X(S, 52, BOOL, ANY, is_relayed, NULL, OPTIONAL)                                                           \
    /* Its image is thin, and a write has found no space on the disk. */                                      \
    X(S, 54, BOOL, ANY, lacks_room, NULL, OPTIONAL)                                                           \
    X(S, 55, U64, ANY, held, NULL, OPTIONAL) /* the space that a thin image takes; else 0 */                  \
    /* Of a thin image: a part of its reservation is missing; its file system's free space is not limited. */ \
    X(S, 56, BOOL, ANY, lacks_reservation, NULL, OPTIONAL)                                                    \
    X(S, 57, BOOL, ANY, lacks_limit, NULL, OPTIONAL)                                                          \
    X(S, 53, STRUCT, spare_status, spare, NULL, OPTIONAL)                                                     \
    X(S, 34, STRUCT, points_status, points, NULL, OPTIONAL)                                                   \
    X(S, 33, U32, ANY, lag_s, NULL, OPTIONAL) /* of writes that nobody syncs; 0: it has no limit */
FIELDS_STRUCT(mirror_status, MIRROR_STATUS_FIELDS);

bool mirror_copy_is_made(const struct mirror_copy *c);

/* Removes the mirror from the list of in-sync copies. Call it when the mirror is known to lack
 * writes. Returns false if nothing changed. */
bool mirror_set_drop(struct mirror_set *s);

/* Applies the holder's request, for example to add the mirror to the list of in-sync copies or to
 * drop the mirror from that list. Returns false if nothing changed. */
bool mirror_set_grant(struct mirror_set *s, const struct mirror_status *holder);

/* The copies exchange their roles. False: the mirror is not in sync, and the set is unchanged. */
bool mirror_set_promote(struct mirror_set *s);

/* A copy that is behind refuses to be the holder of a new mirror, unless a user has chosen its data:
 * only its former peer has the writes that it lacks. Returns that peer if the holder of `next` is in
 * this position, or else NULL. `saved` and `is_behind` are what that holder has on its disk, and
 * the result borrows `saved`. */
const struct mirror_copy *mirror_awaited_peer(const struct mirror_set *saved, bool is_behind,
                                              const struct mirror_set *next, uint64_t chosen_in);

void mirror_set_begin_epoch(struct mirror_set *s);
/* Neither the epoch nor the members change: the added space is zeros in both copies. */
void mirror_set_grow(struct mirror_set *s, uint64_t size);
void mirror_set_replace(struct mirror_set *s, const struct mirror_copy *mirror);

/* A copy of zeros removes the spare. */
void mirror_set_replace_spare(struct mirror_set *s, const struct mirror_copy *spare);
/* The spare becomes the mirror, and the mirror the spare. False: the spare is not in sync, and the set is
 * unchanged. */
bool mirror_set_exchange(struct mirror_set *s);
/* Returns the set that the spare is told: it acts as a mirror outside the list, so any release can be one. */
struct mirror_set mirror_set_for_spare(const struct mirror_set *s);

#endif /* MIRROR_STATE_SET_H */
