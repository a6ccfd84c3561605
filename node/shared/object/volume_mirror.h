/* node/shared/object/volume_mirror.h - The managers' record of a mirrored volume, and the requests
 * about it: docs/formats/mirrors.md. Pure. */
#ifndef NODE_SHARED_OBJECT_VOLUME_MIRROR_H
#define NODE_SHARED_OBJECT_VOLUME_MIRROR_H

#include "mirror/state/set.h"
#include "node/shared/object/volume_copy.h"
#include "node/shared/object/volume_points.h"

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
    /* The volume is mounted, and previous_mirror_may_deadlock(). */                              \
    X(S, 16, BOOL, ANY, has_old_mount, NULL, OPTIONAL)                                            \
    X(S, 17, BOOL, ANY, refuses_spare, NULL, OPTIONAL)     /* its protocol is an earlier one */   \
    X(S, 18, BOOL, ANY, lacks_reservation, NULL, OPTIONAL) /* both as in mirror_status */         \
    X(S, 19, BOOL, ANY, lacks_limit, NULL, OPTIONAL)                                              \
    X(S, 20, ENUM, points_shortage, points_shortage, NULL, OPTIONAL)                              \
    X(S, 8, BOOL, ANY, has_checksums, "Checksums", OPTIONAL)
FIELDS_STRUCT(mirror_view, MIRROR_VIEW_FIELDS);

/* Why a volume has a spare. */
#define SPARE_CAUSE_LIST(E)                                                                      \
    E(SPARE_FOR_FITNESS, 0, "fitness") /* the mirror is drained, faulty, cramped or relayed */   \
    E(SPARE_FOR_USER, 1, "request")                                                              \
    E(SPARE_FOR_GROUP, 2, "group") /* the other volumes of its tasks have their mirrors there */ \
    E(SPARE_FOR_MOVE, 3, "move")                                                                 \
    E(SPARE_FOR_RETURN, 4, "return") /* it was the mirror, and may be needed again */
FIELDS_ENUM(spare_cause, SPARE_CAUSE_LIST);

/* What the managers know of `set.spare`. */
#define SPARE_RECORD_FIELDS(X, S)                                                           \
    X(S, 1, ENUM, spare_cause, cause, "Cause", OPTIONAL)                                    \
    X(S, 2, STRUCT, mirror_view, view, "OfSpare", OPTIONAL)                                 \
    X(S, 3, LIST_STR, COUNT_LEN(8, 64), addresses, NULL, OPTIONAL)                          \
    X(S, 4, U64, ANY, remaining, "Remaining", OPTIONAL)                                     \
    X(S, 5, BOOL, ANY, lacks_past, "Copying", OPTIONAL)                                     \
    X(S, 6, I32, ANY, dial_error, NULL, OPTIONAL)                                           \
    /* The mirror has points that the holder has given up, and that the spare lacks too. */ \
    /* With SPARE_FOR_RETURN, it is the spare that has them. */                             \
    X(S, 7, BOOL, ANY, needs_mirror, NULL, OPTIONAL)                                        \
    X(S, 9, BOOL, ANY, may_drop_points, NULL, OPTIONAL) /* with SPARE_FOR_USER */           \
    X(S, 8, TIME, ANY, away_since, NULL, OPTIONAL) /* with SPARE_FOR_RETURN; 0: it can return */
FIELDS_STRUCT(spare_record, SPARE_RECORD_FIELDS);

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
    /* A mirror that was replaced without a spare, until the next is in sync. */                   \
    X(S, 20, STRUCT, mirror_copy, former, "Former", OPTIONAL)                                      \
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
    /* Tags 39, 43, 56, 58 and 59 are reserved. */                                                 \
    X(S, 40, STR, LEN(COPY_ERROR_MAX), missing, "Missing", OPTIONAL) /* since the last failover */ \
    X(S, 41, STRUCT, volume_points, points, "Points", OPTIONAL)                                    \
    /* How many seconds unsynced writes may take to reach both copies, as set by the user. 0 */    \
    /* means the default of 1 s. */                                                                \
    X(S, 42, U32, ANY, write_delay_s, "WriteDelaySeconds", OPTIONAL)                               \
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
    X(S, 53, STRUCT, spare_record, spare, "Spare", OPTIONAL)                                       \
    /* Not 0 if the images are thin. They then take `held` on the holder, and at least this. */    \
    X(S, 54, U64, RANGE(0, MIRROR_SIZE_MAX), reserved, "Reserved", OPTIONAL)                       \
    X(S, 55, U64, RANGE(0, MIRROR_SIZE_MAX), held, "Held", OPTIONAL)                               \
    X(S, 57, BOOL, ANY, is_limited, "Limited", OPTIONAL) /* to `reserved`, by a label's size */    \
    /* An obstacle that concerns the task's other data. Unlike `obstacle`, it fails no deploy. */  \
    X(S, 60, STR, LEN(COPY_ERROR_MAX), task_obstacle, "TaskObstacle", OPTIONAL)                    \
    X(S, 19, LIST_STR, COUNT(MIRROR_IMAGES_MAX), images, NULL, OPTIONAL)
FIELDS_STRUCT(volume_mirror, VOLUME_MIRROR_FIELDS);

#define WRITE_MODE_LIST(E)                                                  \
    E(WRITES_UNCHANGED, 0, "")                                              \
    E(WRITES_ASYNC, 1, "async") /* they reach the mirror within a second */ \
    E(WRITES_SYNC, 2, "sync")   /* each waits for both disks */
FIELDS_ENUM(write_mode, WRITE_MODE_LIST);

/* The body of POST /volumes/NAME/mirror. What is absent stays as it is. */
#define MIRROR_REQUEST_FIELDS(X, S)                                                                       \
    X(S, 1, STR, LEN(256), node, "Node", OPTIONAL)                                                        \
    X(S, 2, U64, ANY, size, "Size", OPTIONAL)                                                             \
    X(S, 3, U32, RANGE(0, 2), min_copies, "MinCopies", OPTIONAL)                                          \
    X(S, 4, BOOL, ANY, is_off, "Off", OPTIONAL)                                                           \
    X(S, 5, BOOL, ANY, verifies, "Verify", OPTIONAL)          /* only by itself */                        \
    X(S, 6, BOOL, ANY, runs_fsck, "Fsck", OPTIONAL)           /* the same */                              \
    X(S, 7, BOOL, ANY, is_forced, "Force", OPTIONAL)          /* with Fsck */                             \
    X(S, 9, BOOL, ANY, frees_points, "FreePoints", OPTIONAL)  /* only by itself */                        \
    X(S, 12, BOOL, ANY, drops_points, "DropPoints", OPTIONAL) /* with Node */                             \
    X(S, 8, ENUM, write_mode, writes, "Writes", OPTIONAL)                                                 \
    /* The node on which a name without a claim becomes a thin volume, and the bytes that are to come. */ \
    X(S, 10, STR, LEN(256), holder, "Holder", OPTIONAL) /* only with Files */                             \
    X(S, 11, U64, ANY, files, "Files", OPTIONAL)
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

/* The only writer of `phase`. Builds for tests check that the phase may follow the present one. */
void mirror_enter(struct volume_mirror *m, enum mirror_phase phase);

static inline bool mirror_is_in_doubt(const struct volume_mirror *m)
{
    return m->of_holder.is_in_doubt || m->of_mirror.is_in_doubt;
}

static inline bool mirror_is_thin(const struct volume_mirror *m)
{
    return m->reserved != 0;
}

/* Returns how much of an image a full copy or comparison has to read. */
static inline uint64_t mirror_content(const struct volume_mirror *m)
{
    return mirror_is_thin(m) ? MAX(m->held, MIRROR_EXTENT_LEN) : m->set.size;
}

/* Returns the disk space that each copy takes, without its points. */
static inline uint64_t mirror_space(const struct volume_mirror *m)
{
    if (!mirror_is_thin(m))
        return m->set.size;
    return m->is_limited ? m->reserved : MAX(m->reserved, m->held + MIRROR_MARGIN);
}

/* The same, once a requested growth is done. */
static inline uint64_t mirror_wanted_space(const struct volume_mirror *m)
{
    return mirror_is_thin(m) ? mirror_space(m) : m->size;
}

static inline bool mirror_has_spare(const struct volume_mirror *m)
{
    return !id_is_none(&m->set.spare.id);
}

/* Accepts NULL. */
static inline bool mirror_is_rewound(const struct volume_mirror *m)
{
    return m != NULL && m->points.rewind.step != REWIND_NONE;
}

/* Whether a process of the first protocol still serves the volume. Such a process outlives an upgrade of
 * its node, and runs until the volume is unmounted. It keeps no rewind points. It keeps no
 * checksums either, which is how this function recognizes it. */
static inline bool mirror_has_old_process(const struct volume_mirror *m)
{
    return m->is_mounted && m->of_holder.is_whole && !m->of_holder.has_checksums;
}

/* Records the generation that a copy reports, and sets `went_back` if it has reported a higher one. */
void mirror_view_follow_generation(struct mirror_view *view, const struct mirror_status *s);

#endif /* NODE_SHARED_OBJECT_VOLUME_MIRROR_H */
