/* node/shared/object/volume_mirror.h - These types record the two copies of a mirrored volume, and the
 * functions make every change of its in-sync list: docs/formats/mirrors.md. Pure.
 *
 * Invariants:
 *   - The holder is always in the in-sync list, and the mirror is if `is_in_sync`. Each member
 *     has every write that a flush has acknowledged.
 *   - Each change raises the version, and a node's wish counts only for the version that it has seen. So
 *     of "drop", "promote" and a delayed "add", only one takes effect.
 *   - Each epoch begins with its holder alone in the list.
 *   - One exception to the first: a mirror that shuts down leaves the list by a record on its own
 *     disk. It then refuses to serve, so promoting it loses nothing. */
#ifndef NODE_SHARED_OBJECT_VOLUME_MIRROR_H
#define NODE_SHARED_OBJECT_VOLUME_MIRROR_H

#include "node/shared/object/volume_copy.h"
#include "node/shared/object/volume_points.h"

#define MIRROR_IMAGES_MAX     8u
#define MIRROR_LOSSES_MAX     8
#define MIRROR_RELAYED_MAX    8
#define MIRROR_LOST_FILES_LEN 400
#define MIRROR_SECTOR_LEN     4096
#define MIRROR_KEY_LEN        32
#define MIRROR_EXTENT_LEN     (UINT64_C(2) << 20) /* sizes are multiples of it */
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
    E(WISH_RESIGN, 4, "resign")   /* the holder's disk fails or hangs */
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

/* A node without CAPABILITY_ONLINE_MIRRORS must get none of the tags from 9 on: its report would lack them, and
 * so not match the command. */
#define MIRROR_COMMAND_FIELDS(X, S)                                                              \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL)                                             \
    X(S, 2, LIST_STR, COUNT_LEN(8, 64), addresses, NULL, OPTIONAL) /* of the mirror */           \
    X(S, 3, U64, RANGE(0, MIRROR_SIZE_MAX), room, NULL, OPTIONAL)  /* bytes to allocate */       \
    /* A timestamp that identifies a request to compare the two copies in full. 0 means no */    \
    /* request. */                                                                               \
    X(S, 4, U64, ANY, comparison, NULL, OPTIONAL)                                                \
    X(S, 5, BOOL, ANY, unmounts, NULL, OPTIONAL)                                                 \
    X(S, 8, BOOL, ANY, knows_of_lost_flush, NULL, OPTIONAL) /* of this copy */                   \
    /* A user is waiting for the full comparison of the two copies. */                           \
    X(S, 7, BOOL, ANY, is_comparison_urgent, NULL, OPTIONAL)                                     \
    /* Used when an ordinary volume is converted to a mirrored one: start copying its files */   \
    /* into the new disk image while the tasks are still running. */                             \
    X(S, 9, BOOL, ANY, precopies, NULL, OPTIONAL)                                                \
    /* Grow the file system to `set.size`. */                                                    \
    X(S, 10, BOOL, ANY, grows, NULL, OPTIONAL)                                                   \
    /* The sequence number of a request to check the file system; 0 means no request. */         \
    X(S, 11, U64, ANY, fsck, NULL, OPTIONAL)                                                     \
    /* Allow the file system check to make repairs that may delete files. */                     \
    X(S, 12, BOOL, ANY, is_fsck_forced, NULL, OPTIONAL)                                          \
    X(S, 13, BOOL, ANY, syncs_writes, NULL, OPTIONAL) /* each write waits for both disks */      \
    /* How many seconds unsynced writes may take to reach both copies. 0 means the default of */ \
    /* one second. Only nodes that announce CAPABILITY_WRITE_DELAY apply this setting. */        \
    X(S, 15, U32, ANY, write_delay_s, NULL, OPTIONAL)                                            \
    /* As in struct volume_mirror, but at least 1. A leader before 0.16.0 sends 0, and any */    \
    /* new mirror then counts as a user's choice. */                                             \
    X(S, 16, U64, ANY, chosen_in, NULL, OPTIONAL)                                                \
    X(S, 14, STRUCT, points_command, points, NULL, OPTIONAL)                                     \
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

/* What a node says of its copy. It owns no memory either. */
#define MIRROR_STATUS_FIELDS(X, S)                                                                 \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL) /* the newest that it has seen */             \
    X(S, 2, FIXED, SIZE(MIRROR_KEY_LEN), key, NULL, OPTIONAL)                                      \
    X(S, 3, ENUM, mirror_wish, wish, NULL, OPTIONAL)                                               \
    X(S, 4, BOOL, ANY, is_serving, NULL, OPTIONAL) /* it takes writes, as the holder */            \
    X(S, 5, BOOL, ANY, is_connected, NULL, OPTIONAL)                                               \
    X(S, 6, BOOL, ANY, is_partial, NULL, OPTIONAL)   /* it has begun to catch up */                \
    X(S, 7, I32, ANY, disk_error, NULL, OPTIONAL)    /* a negative errno */                        \
    X(S, 8, U64, ANY, remaining, NULL, OPTIONAL)     /* bytes to compare */                        \
    X(S, 9, U64, ANY, comparison, NULL, OPTIONAL)    /* the last one that has ended */             \
    X(S, 10, U64, ANY, mended, NULL, OPTIONAL)       /* bytes that differed in it */               \
    X(S, 11, BOOL, ANY, is_attached, NULL, OPTIONAL) /* the kernel has it as a block device */     \
    X(S, 12, BOOL, ANY, is_mounted, NULL, OPTIONAL)                                                \
    X(S, 13, U64, ANY, room, NULL, OPTIONAL) /* bytes that are allocated */                        \
    X(S, 14, I32, ANY, dial_error, NULL, OPTIONAL)                                                 \
    X(S, 15, BOOL, ANY, is_lost, NULL, OPTIONAL)    /* the copy is missing or damaged */           \
    X(S, 16, BOOL, ANY, is_removed, NULL, OPTIONAL) /* a user has removed the volume */            \
    X(S, 17, U32, ANY, protocol, NULL,                                                             \
      OPTIONAL) /* the process's highest version; 0 for the first */                               \
    X(S, 18, U64, ANY, generation, NULL, OPTIONAL) /* grows as the copy changes */                 \
    X(S, 19, BOOL, ANY, is_behind, NULL, OPTIONAL) /* it may lack writes, whatever the set says */ \
    X(S, 20, BOOL, ANY, went_back, NULL, OPTIONAL) /* as the holder, it has met a newer mirror */  \
    X(S, 21, BOOL, ANY, has_refused_holder, NULL, OPTIONAL) /* which may have gone back in time */ \
    X(S, 22, U64, ANY, repaired, NULL,                                                             \
      OPTIONAL) /* bytes from the mirror, since a comparison began */                              \
    X(S, 23, STRUCT, mirror_losses, losses, NULL, OPTIONAL)                                        \
    X(S, 24, FIXED, SIZE(MIRROR_LOST_FILES_LEN), lost_files, NULL,                                 \
      OPTIONAL)                                          /* text, then zeros */                    \
    X(S, 25, BOOL, ANY, was_not_flushed, NULL, OPTIONAL) /* when its machine last shut down */     \
    X(S, 26, U64, ANY, undecided, NULL, OPTIONAL)        /* of `mended`, as in mirror_scrub */     \
    X(S, 27, BOOL, ANY, has_grown, NULL, OPTIONAL)       /* the file system has the set's size */  \
    X(S, 28, BOOL, ANY, cannot_grow_mounted, NULL, OPTIONAL)                                       \
    X(S, 29, BOOL, ANY, cannot_mount, NULL, OPTIONAL)                                              \
    X(S, 30, STRUCT, fsck_result, fsck, NULL, OPTIONAL)                                            \
    X(S, 31, U32, RANGE(0, 100), used_percent, NULL, OPTIONAL) /* of its blocks or inodes */       \
    X(S, 32, BOOL, ANY, syncs_writes, NULL, OPTIONAL)                                              \
    /* Bytes on the holder's disk that were damaged, and stayed damaged after being rewritten. */  \
    X(S, 50, U64, ANY, unrepaired, NULL, OPTIONAL)                                                 \
    X(S, 51, U64, ANY, unmended, NULL, OPTIONAL) /* as in mirror_scrub */                          \
    /* The two copies have no direct connection, so the daemons relay their traffic. */            \
    X(S, 52, BOOL, ANY, is_relayed, NULL, OPTIONAL)                                                \
    X(S, 34, STRUCT, points_status, points, NULL, OPTIONAL)                                        \
    X(S, 33, U32, ANY, lag_s, NULL, OPTIONAL) /* of writes that nobody syncs; 0: it has no limit */
FIELDS_STRUCT(mirror_status, MIRROR_STATUS_FIELDS);

#define MIRROR_PHASE_LIST(E)                                                      \
    E(MIRROR_ON, 0, "on")                                                         \
    E(MIRROR_STOPPING, 1, "stopping") /* its tasks */                             \
    E(MIRROR_FILLING, 2, "filling")   /* the first image, with the plain files */ \
    E(MIRROR_UNMOUNTING, 3, "unmounting")                                         \
    E(MIRROR_EXTRACTING, 4, "extracting")                                         \
    E(MIRROR_OFF, 5, "off") /* it is a plain volume, and `failure` says why */
FIELDS_ENUM(mirror_phase, MIRROR_PHASE_LIST);

/* The steps after the set has got a larger size. */
#define MIRROR_GROWTH_LIST(E)                                                            \
    E(GROWTH_NONE, 0, "none")                                                            \
    E(GROWTH_ANNOUNCED, 1, "announced")   /* the mirror has yet to learn of the size */  \
    E(GROWTH_RESIZING, 2, "resizing")     /* the holder grows the mounted file system */ \
    E(GROWTH_REMOUNTING, 3, "remounting") /* it could not, and the next mount does */
FIELDS_ENUM(mirror_growth, MIRROR_GROWTH_LIST);

/* What the managers keep of a node's reports. */
#define MIRROR_VIEW_FIELDS(X, S)                                                                  \
    X(S, 1, STR, LEN(COPY_ERROR_MAX), error, "Error", OPTIONAL)                                   \
    X(S, 2, BOOL, ANY, is_connected, "Connected", OPTIONAL)                                       \
    /* The copy is crash-consistent: it is not in the middle of catching up. */                   \
    X(S, 3, BOOL, ANY, is_whole, "Whole", OPTIONAL)                                               \
    /* This node has yet to confirm which copies are in sync. The managers require that when */   \
    /* their own record may be outdated, as after a restore of the cluster. */                    \
    X(S, 4, BOOL, ANY, is_in_doubt, "InDoubt", OPTIONAL)                                          \
    X(S, 5, U64, ANY, room, NULL, OPTIONAL)                                                       \
    /* A counter that rises as the copy's data changes. If the node later reports a lower */      \
    /* value, its disk may have been reset; see mirror_view_follow_generation(). */               \
    X(S, 6, U64, ANY, generation, NULL, OPTIONAL)                                                 \
    /* The node's disk seems to have been reset to an older state, such as a VM snapshot. */      \
    X(S, 7, BOOL, ANY, went_back, "WentBack", OPTIONAL)                                           \
    X(S, 9, BOOL, ANY, is_behind, NULL, OPTIONAL)                                                 \
    /* The size of the volume, as this node has recorded it. */                                   \
    X(S, 10, U64, ANY, size, NULL, OPTIONAL)                                                      \
    X(S, 11, BOOL, ANY, cannot_mount, NULL, OPTIONAL)                                             \
    /* `syncs_writes` is true if each write waits for both disks. `lag_s` is how many seconds */  \
    /* writes stay unflushed. If the volume is unmounted, both keep their last values. */         \
    X(S, 12, BOOL, ANY, syncs_writes, "SyncWrites", OPTIONAL)                                     \
    X(S, 13, U32, ANY, lag_s, "LagSeconds", OPTIONAL)                                             \
    /* When a user lowers the time or space limit for rewind points, the existing points are */   \
    /* kept for a grace period; see struct points_aside. Once this copy's oldest point is */      \
    /* newer than that change, this field holds the time of the change. Otherwise it is 0. The */ \
    /* managers use it to tell when the old limits are no longer needed. */                       \
    X(S, 14, TIME, ANY, lacks_points_before, NULL, OPTIONAL)                                      \
    X(S, 15, BOOL, ANY, refuses_mirror, NULL, OPTIONAL) /* see mirror_awaited_peer() */           \
    /* The volume is mounted by processes of a version before 0.15.0. */                          \
    X(S, 16, BOOL, ANY, has_old_mount, NULL, OPTIONAL)                                            \
    X(S, 8, BOOL, ANY, has_checksums, "Checksums", OPTIONAL)
FIELDS_STRUCT(mirror_view, MIRROR_VIEW_FIELDS);

#define VOLUME_MIRROR_FIELDS(X, S)                                                                 \
    X(S, 1, STRUCT, mirror_set, set, "Set", ALWAYS)                                                \
    X(S, 2, U64, RANGE(0, MIRROR_SIZE_MAX), size, "Size", ALWAYS) /* wanted; 0: plain */           \
    X(S, 3, ENUM, mirror_phase, phase, "Phase", ALWAYS)                                            \
    X(S, 4, STR, LEN(COPY_ERROR_MAX), failure, "Failure", OPTIONAL)   /* of the last request */    \
    X(S, 5, STR, LEN(COPY_ERROR_MAX), obstacle, "Obstacle", OPTIONAL) /* to a failover */          \
    X(S, 6, STRUCT, mirror_view, of_holder, "OfHolder", ALWAYS)                                    \
    X(S, 7, STRUCT, mirror_view, of_mirror, "OfMirror", ALWAYS)                                    \
    X(S, 8, BOOL, ANY, is_mounted, "Mounted", ALWAYS)                                              \
    X(S, 9, BOOL, ANY, resigns, NULL, OPTIONAL)                                                    \
    X(S, 10, I32, ANY, dial_error, NULL, OPTIONAL)                                                 \
    X(S, 11, U64, ANY, remaining, "Remaining", OPTIONAL)                                           \
    X(S, 12, BOOL, ANY, is_misplaced, NULL, OPTIONAL) /* the tasks cannot run at the mirror */     \
    X(S, 13, TIME, ANY, unfit_since, NULL, OPTIONAL)  /* the mirror's node */                      \
    X(S, 14, TIME, ANY, alone_since, "AloneSince", OPTIONAL)                                       \
    X(S, 15, TIME, ANY, compared_at, "ComparedAt", OPTIONAL)                                       \
    X(S, 16, BOOL, ANY, is_comparing, NULL, OPTIONAL)                                              \
    X(S, 17, U64, ANY, mended, "Mended", OPTIONAL)                                                 \
    X(S, 18, LIST_STR, COUNT_LEN(8, 64), addresses, NULL, OPTIONAL)                                \
    X(S, 20, STRUCT, mirror_copy, former, "Former", OPTIONAL) /* until the next is in sync */      \
    X(S, 21, U64, ANY, refused_size, NULL, OPTIONAL)                                               \
    X(S, 22, BOOL, ANY, is_verifying, "Verifying",                                                 \
      OPTIONAL) /* a user has asked for a comparison */                                            \
    X(S, 23, U64, ANY, repaired, "Repaired", OPTIONAL)                                             \
    X(S, 24, STR, LEN(MIRROR_LOST_FILES_LEN), lost_files, "LostFiles", OPTIONAL)                   \
    X(S, 25, ID, ANY, went_back_on, "WentBackOn",                                                  \
      OPTIONAL) /* a node; until the next comparison */                                            \
    X(S, 26, ID, ANY, not_flushed_on, "NotFlushedOn",                                              \
      OPTIONAL)                                          /* a node; until a user verifies */       \
    X(S, 27, U64, ANY, undecided, "Undecided", OPTIONAL) /* bytes; until a user verifies */        \
    X(S, 28, TIME, ANY, verified_at, "VerifiedAt", OPTIONAL)                                       \
    X(S, 29, BOOL, ANY, is_hindered, NULL, OPTIONAL) /* they could run there, but not now */       \
    X(S, 30, ENUM, mirror_growth, growth, "Growth", OPTIONAL)                                      \
    X(S, 31, BOOL, ANY, is_precopying, "Precopying", OPTIONAL) /* before its tasks stop */         \
    X(S, 32, U64, ANY, fsck_due, "FsckDue", OPTIONAL) /* the number of a user's request */         \
    X(S, 33, BOOL, ANY, is_fsck_forced, NULL, OPTIONAL)                                            \
    X(S, 34, STRUCT, fsck_result, fsck, "Fsck", OPTIONAL)                                          \
    X(S, 35, BOOL, ANY, was_fs_repaired, NULL, OPTIONAL) /* unasked; until a user checks */        \
    X(S, 36, U32, RANGE(0, 100), used_percent, "UsedPercent", OPTIONAL)                            \
    X(S, 37, BOOL, ANY, follows_failed_mount, NULL, OPTIONAL) /* of the former holder */           \
    X(S, 38, BOOL, ANY, syncs_writes, "SyncWrites", OPTIONAL) /* wanted */                         \
    X(S, 39, BOOL, ANY, cannot_sync_writes, "CannotSyncWrites", OPTIONAL) /* a node is too old */  \
    X(S, 40, STR, LEN(COPY_ERROR_MAX), missing, "Missing", OPTIONAL) /* since the last failover */ \
    X(S, 41, STRUCT, volume_points, points, "Points", OPTIONAL)                                    \
    /* How many seconds unsynced writes may take to reach both copies, as set by the user. 0 */    \
    /* means the default of 1 s. */                                                                \
    X(S, 42, U32, ANY, write_delay_s, "WriteDelaySeconds", OPTIONAL)                               \
    /* A node's version is too old to support `write_delay_s`. */                                  \
    X(S, 43, BOOL, ANY, cannot_delay_writes, NULL, OPTIONAL)                                       \
    X(S, 44, BOOL, ANY, is_relayed, "Relayed", OPTIONAL)                                           \
    X(S, 45, LIST_STR, COUNT_LEN(8, 64), holder_addresses, NULL, OPTIONAL)                         \
    /* The holder's node ID, if blocks on its disk stayed damaged after being rewritten. */        \
    X(S, 50, ID, ANY, unrepaired_on, "UnrepairedOn", OPTIONAL)                                     \
    /* The mirror's node ID, if the last full comparison found blocks on its disk that could */    \
    /* not be repaired. */                                                                         \
    X(S, 51, ID, ANY, unmended_on, "UnmendedOn", OPTIONAL)                                         \
    X(S, 46, TIME, ANY, relayed_since, NULL, OPTIONAL)                                             \
    /* Nodes that the current holder could reach only through a relay. The mirror was moved */     \
    /* away from each of them for that reason. */                                                  \
    X(S, 47, LIST_ID, COUNT(MIRROR_RELAYED_MAX), relayed_nodes, NULL, OPTIONAL)                    \
    /* The version of `set` in which a user last chose a holder that may lack writes. */           \
    X(S, 52, U64, ANY, chosen_in, NULL, OPTIONAL)                                                  \
    X(S, 19, LIST_STR, COUNT(MIRROR_IMAGES_MAX), images, NULL, OPTIONAL)
FIELDS_STRUCT(volume_mirror, VOLUME_MIRROR_FIELDS);

#define WRITE_MODE_LIST(E)                                                  \
    E(WRITES_UNCHANGED, 0, "")                                              \
    E(WRITES_ASYNC, 1, "async") /* they reach the mirror within a second */ \
    E(WRITES_SYNC, 2, "sync")   /* each waits for both disks */
FIELDS_ENUM(write_mode, WRITE_MODE_LIST);

/* The body of POST /volumes/NAME/mirror. What is absent stays as it is. */
#define MIRROR_REQUEST_FIELDS(X, S)                                               \
    X(S, 1, STR, LEN(256), node, "Node", OPTIONAL)                                \
    X(S, 2, U64, ANY, size, "Size", OPTIONAL)                                     \
    X(S, 3, U32, RANGE(0, 2), min_copies, "MinCopies", OPTIONAL)                  \
    X(S, 4, BOOL, ANY, is_off, "Off", OPTIONAL)                                   \
    X(S, 5, BOOL, ANY, verifies, "Verify", OPTIONAL)         /* only by itself */ \
    X(S, 6, BOOL, ANY, runs_fsck, "Fsck", OPTIONAL)          /* the same */       \
    X(S, 7, BOOL, ANY, is_forced, "Force", OPTIONAL)         /* with Fsck */      \
    X(S, 9, BOOL, ANY, frees_points, "FreePoints", OPTIONAL) /* only by itself */ \
    X(S, 8, ENUM, write_mode, writes, "Writes", OPTIONAL)
FIELDS_STRUCT(mirror_request, MIRROR_REQUEST_FIELDS);

/* A format for the volume's name and the kilobytes. */
#define MIRROR_UNDECIDED                                                                    \
    "the copies of volume %s differed in %.0f kB, and no checksum showed which was right; " \
    "both now have the holder's data"

/* A printf format. Its arguments are the volume's name, and "holder" or "mirror". */
#define MIRROR_UNREPAIRED                                                                   \
    "one copy of volume %s has damaged blocks. Repairing them from the other copy failed, " \
    "because the disk on the %s node does not store data correctly"

/* Returns which copy, "holder" or "mirror", has damaged blocks that rewriting did not repair, or
 * NULL if neither has. */
static inline const char *mirror_unrepaired_copy(const struct volume_mirror *m)
{
    if (!id_is_none(&m->unrepaired_on) && id_equal(&m->unrepaired_on, &m->set.holder.node_id))
        return "holder";
    if (!id_is_none(&m->unmended_on) && id_equal(&m->unmended_on, &m->set.mirror.node_id))
        return "mirror";
    return NULL;
}

#define MIRROR_CANNOT_SYNC_WRITES                                                            \
    "its writes do not wait for the mirror, because its holder or a manager runs a version " \
    "before 0.14.0; upgrade that node"

/* Users see this message while the managers do not know which copy of a volume is up to date; see
 * mirror_doubt() below. */
#define MIRROR_IN_DOUBT                                                                            \
    "the cluster was restored, recovered or restarted, and is waiting for the volume's two nodes " \
    "to confirm which copy is newer. If either node is down, start it. If the mirror's node is "   \
    "lost for good, remove it with `shoal node rm`. If the holder is lost for good, run "          \
    "`shoal volume failover`"

/* Makes the managers wait until the volume's nodes confirm which copies are in sync. Call it when
 * the managers may have lost state, as after a restore of the cluster. It also affects unfinished
 * operations. A resize starts over. A conversion to an unmirrored volume is cancelled, and so is a
 * file system repair. A rewind is cancelled unless it has begun to write. */
void mirror_doubt(struct volume_mirror *m);

static inline bool mirror_is_in_doubt(const struct volume_mirror *m)
{
    return m->of_holder.is_in_doubt || m->of_mirror.is_in_doubt;
}

/* Accepts NULL. */
static inline bool mirror_is_rewound(const struct volume_mirror *m)
{
    return m != NULL && m->points.rewind.step != REWIND_NONE;
}

/* Whether a process of Shoal 0.13.1 still serves the volume. Such a process outlives an upgrade of
 * its node, and runs until the volume is unmounted. It keeps no rewind points. It keeps no
 * checksums either, which is how this function recognizes it. */
static inline bool mirror_has_old_process(const struct volume_mirror *m)
{
    return m->is_mounted && m->of_holder.is_whole && !m->of_holder.has_checksums;
}

bool mirror_copy_is_made(const struct mirror_copy *c);

/* Records the generation that a copy reports, and sets `went_back` if it has reported a higher one. */
void mirror_view_follow_generation(struct mirror_view *view, const struct mirror_status *s);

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

#endif /* NODE_SHARED_OBJECT_VOLUME_MIRROR_H */
