/* mirror/state/points_command.h - What a copy is told about its points, and what it reports of them:
 * docs/decisions/points.md. Pure. */
#ifndef MIRROR_STATE_POINTS_COMMAND_H
#define MIRROR_STATE_POINTS_COMMAND_H

#include "base/fields/fields.h"

#define POINTS_INTERVAL_NS (60 * (int64_t)NS_PER_S)

/* The setting that gives points more space. Here, because the program names it in an error. */
#define LABEL_VOLUME_REWIND_SPACE "shoal.volume.rewind-space"

/* The error for a missing rewind point. %s is the requested time. */
#define POINT_IS_MISSING \
    "the volume has no saved state from %s; `shoal volume points` lists the available times"

#define REWIND_STEP_LIST(E)                                                                       \
    E(REWIND_NONE, 0, "none")                                                                     \
    /* Checking that each holder has the target point and enough disk space. */                   \
    E(REWIND_CHECKING, 1, "checking")                                                             \
    /* Stopping the tasks, and waiting until the volumes are unmounted. */                        \
    E(REWIND_STOPPING, 2, "stopping")                                                             \
    /* Saving the current state as a point (the undo point), so that the rewind can be undone. */ \
    E(REWIND_MARKING, 3, "marking")                                                               \
    E(REWIND_WRITING, 4, "writing") /* the only step that changes data */
FIELDS_ENUM(rewind_step, REWIND_STEP_LIST);

/* What both copies are told. It owns no memory. */
#define POINTS_COMMAND_FIELDS(X, S)                                                               \
    X(S, 1, DURATION, RANGE(0, INT64_MAX), keep, NULL, OPTIONAL) /* 0: no points */               \
    X(S, 2, U64, ANY, budget, NULL, OPTIONAL)                    /* bytes */                      \
    /* The time at which the holder should save an extra rewind point. Unlike the points saved */ \
    /* each minute, an extra point is not thinned out with age. */                                \
    X(S, 3, TIME, ANY, mark_at, NULL, OPTIONAL)                                                   \
    X(S, 4, ENUM, rewind_step, step, NULL, OPTIONAL)                                              \
    /* The time of a point that must not be deleted. During a rewind, this is the rewind's */     \
    /* target. Otherwise it is the earliest point that a deploy has reserved (pinned). */         \
    X(S, 5, TIME, ANY, target, NULL, OPTIONAL)                                                    \
    X(S, 6, TIME, ANY, undo_point, NULL, OPTIONAL)                                                \
    /* True if the extra rewind point requested by `mark_at` is for a job, not for a deploy. */   \
    /* When space runs short, a job's point is deleted before the points of recent deploys. */    \
    X(S, 7, BOOL, ANY, is_mark_minor, NULL, OPTIONAL)                                             \
    /* True if the user has set no space limit. The node then gives the volume's points a */      \
    /* share of its disk, and `budget` is only the minimum of that share. */                      \
    X(S, 8, BOOL, ANY, follows_disk, NULL, OPTIONAL)                                              \
    X(S, 9, BOOL, ANY, has_no_undo, NULL, OPTIONAL)                                               \
    X(S, 10, BOOL, ANY, packs, NULL, OPTIONAL) /* compress the data of new points */              \
    /* A restore or adoption is replacing the files, so the holder takes no point. */             \
    X(S, 11, BOOL, ANY, is_replaced, NULL, OPTIONAL)
FIELDS_STRUCT(points_command, POINTS_COMMAND_FIELDS);

#define REWIND_OUTCOME_LIST(E)      \
    E(REWIND_PENDING, 0, "pending") \
    E(REWIND_WRITTEN, 1, "written") \
    E(REWIND_UNREADABLE, 2, "unreadable") /* the target's files are missing or damaged */
FIELDS_ENUM(rewind_outcome, REWIND_OUTCOME_LIST);

/* Why a copy does not fetch points that it may lack. A higher value leaves it fewer points. */
#define POINTS_SHORTAGE_LIST(E)                                               \
    E(SHORT_OF_NOTHING, 0, "nothing")                                         \
    E(SHORT_OF_BUDGET, 1, "budget") /* its points have reached their limit */ \
    E(SHORT_OF_DISK, 2, "disk")
FIELDS_ENUM(points_shortage, POINTS_SHORTAGE_LIST);

/* A node's report on the rewind points (saved past states) in its copy of a volume. The fields from
 * `current` to `outcome` are set only during a rewind. */
#define POINTS_STATUS_FIELDS(X, S)                                                                 \
    X(S, 1, TIME, ANY, oldest, NULL, OPTIONAL)                                                     \
    /* The time of a rewind point with the same data as the volume has now, or 0. */               \
    X(S, 2, TIME, ANY, current, NULL, OPTIONAL)                                                    \
    X(S, 3, BOOL, ANY, has_target, NULL, OPTIONAL)                                                 \
    X(S, 4, BOOL, ANY, has_undo_point, NULL, OPTIONAL)                                             \
    /* An upper bound on the bytes that the rewind writes. */                                      \
    X(S, 5, U64, ANY, rewind_len, NULL, OPTIONAL)                                                  \
    /* There is no room to save the data that the rewind overwrites, or for its undo point. */     \
    X(S, 6, BOOL, ANY, lacks_room, NULL, OPTIONAL)                                                 \
    X(S, 7, ENUM, rewind_outcome, outcome, NULL, OPTIONAL)                                         \
    /* Tells the managers which request for an extra rewind point the holder handled last. A */    \
    /* request is identified by the time that it asked for (points_command.mark_at). */            \
    X(S, 8, TIME, ANY, mark_served, NULL, OPTIONAL)                                                \
    /* The time at which the holder saved the requested rewind point, by its own clock. It is 0 */ \
    /* if the disk had no room for the point. */                                                   \
    X(S, 9, TIME, ANY, mark_time, NULL, OPTIONAL)                                                  \
    /* This copy has yet to fetch earlier points from the other copy. */                           \
    X(S, 10, BOOL, ANY, lacks_past, NULL, OPTIONAL)                                                \
    /* The number of damaged point files, summed over both copies. */                              \
    X(S, 11, U32, ANY, damaged, NULL, OPTIONAL)                                                    \
    X(S, 12, U64, ANY, used, NULL, OPTIONAL) /* bytes */                                           \
    /* Predicts how far back in time the volume can be rewound, given the space limit for its */   \
    /* rewind points. */                                                                           \
    X(S, 13, DURATION, RANGE(0, INT64_MAX), reach, NULL, OPTIONAL)                                 \
    /* Predicts how many bytes the rewind points need to cover the whole retention period. */      \
    X(S, 14, U64, ANY, needed, NULL, OPTIONAL)                                                     \
    /* True if the process that serves this copy is new enough to confirm requests for rewind */   \
    /* points. It can be older than the daemon, because an upgrade does not restart it. */         \
    X(S, 15, BOOL, ANY, confirms_marks, NULL, OPTIONAL)                                            \
    /* With `lacks_past`: the bytes of points that have arrived on this connection. */             \
    X(S, 16, U64, ANY, fetched, NULL, OPTIONAL)                                                    \
    X(S, 17, ENUM, points_shortage, shortage, NULL, OPTIONAL)
FIELDS_STRUCT(points_status, POINTS_STATUS_FIELDS);

#endif /* MIRROR_STATE_POINTS_COMMAND_H */
