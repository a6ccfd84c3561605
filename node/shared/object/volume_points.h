/* node/shared/object/volume_points.h - These types record how far back in time a mirrored volume can go,
 * and the rewind that takes it there: docs/decisions/points.md. Pure.
 *
 * Terms:
 *   - A point is a past state of a volume that its copies can reproduce. It is named by a time at which
 *     the volume had that state.
 *   - A rewind makes a point, its target, the present state of one or more volumes.
 *   - The undo point of a rewind is a point of the state just before. A rewind that fails returns to its
 *     undo point, and so does a user who undoes a rewind.
 *   - A rewind without an undo needs no space. It gives up the undo point and all other points after its target.
 *   - Points are set aside when the labels no longer ask for them. They stay under the former limits.
 *   - The present is the undo point of the first of several rewinds that follow each other.
 *   - A mark says what a point was taken for, such as a deploy. All volumes of a stack get it, with the
 *     same time, and each records which of its points that is.
 *   - A replacement is a rewind, restore or adoption. It begins with a mark, which also records its end.
 *   - A pin keeps a point, whatever the labels and limits say, while a deploy needs it. */
#ifndef NODE_SHARED_OBJECT_VOLUME_POINTS_H
#define NODE_SHARED_OBJECT_VOLUME_POINTS_H

#include "base/fields/fields.h"
#include "mirror/state/points_command.h"

#define POINTS_OF_SURVIVOR_NS (24 * 3600 * (int64_t)NS_PER_S) /* kept with `survive: true` */
#define REWIND_VOLUMES_MAX    1024
#define POINT_PINS_MAX        16 /* of one volume */
#define POINT_MARKS_MAX       32 /* of one volume */
#define POINT_MARK_NAME_MAX   128
#define REWIND_ERROR_MAX      1024

/* The present or last rewind of a volume. All volumes that go back together have the same ID. */
#define VOLUME_REWIND_FIELDS(X, S)                                                               \
    X(S, 1, ID, ANY, id, "ID", OPTIONAL)                                                         \
    X(S, 2, U32, ANY, size, NULL, OPTIONAL) /* the number of volumes in this rewind */           \
    X(S, 3, ENUM, rewind_step, step, "Step", OPTIONAL)                                           \
    X(S, 4, TIME, ANY, since, "Since", OPTIONAL) /* when the step began */                       \
    X(S, 5, TIME, ANY, target, "Target", OPTIONAL)                                               \
    X(S, 6, TIME, ANY, undo_point, NULL, OPTIONAL)                                               \
    X(S, 7, BOOL, ANY, is_done, NULL, OPTIONAL) /* this volume has finished `step` */            \
    /* The rewind is being reverted: the volume returns to `undo_point`. */                      \
    X(S, 8, BOOL, ANY, is_returning, "Returning", OPTIONAL)                                      \
    X(S, 9, STR, LEN(REWIND_ERROR_MAX), error, "Error", OPTIONAL)                                \
    /* True if the mirror must take over, because the holder has failed to undo the rewind. */   \
    X(S, 50, BOOL, ANY, leaves_holder, NULL, OPTIONAL)                                           \
    X(S, 11, BOOL, ANY, has_no_undo, "NoUndo", OPTIONAL)                                         \
    X(S, 12, BOOL, ANY, is_mirror_checked, NULL, OPTIONAL) /* for room */                        \
    /* True if the mirror has the rewind point that it needs to take over while the rewind is */ \
    /* writing. That point is normally `undo_point`. With --no-undo, it is `target`. */          \
    X(S, 10, BOOL, ANY, mirror_has_undo_point, NULL, OPTIONAL)
FIELDS_STRUCT(volume_rewind, VOLUME_REWIND_FIELDS);

/* A rewind that has succeeded. */
#define GOOD_REWIND_FIELDS(X, S)         \
    X(S, 1, ID, ANY, id, "ID", OPTIONAL) \
    X(S, 2, TIME, ANY, ended_at, "EndedAt", OPTIONAL)
FIELDS_STRUCT(good_rewind, GOOD_REWIND_FIELDS);

/* The previous limits for a volume's rewind points. They are stored when a user lowers the time or
 * space limit, or turns rewind points off. While they are stored, the nodes apply the higher of the
 * old and new limits. So the points from before the change (`since`) are not deleted at once.
 * Messages call such points "set aside". */
#define POINTS_ASIDE_FIELDS(X, S)                                                               \
    X(S, 1, TIME, ANY, since, "Since", OPTIONAL)                                                \
    X(S, 2, TIME, ANY, until, "Until", OPTIONAL)                                                \
    /* The previous retention period; 0: no points are set aside. */                            \
    X(S, 3, DURATION, RANGE(0, INT64_MAX), keep, "Keep", OPTIONAL)                              \
    /* The previous space limit in bytes, or 0 if the user had set none. */                     \
    X(S, 4, U64, ANY, budget, "Budget", OPTIONAL)                                               \
    /* After several changes: a share of the disk was a previous limit too, beside `budget`. */ \
    X(S, 5, BOOL, ANY, keeps_share, NULL, OPTIONAL)
FIELDS_STRUCT(points_aside, POINTS_ASIDE_FIELDS);

/* A pin protects the rewind point at `time` from deletion while a deploy needs it. The managers ask
 * the holder whether the rewind point exists. `check` is the ID of their request, and is cleared
 * when the answer arrives. */
#define POINT_PIN_FIELDS(X, S)                                                              \
    /* Identifies the deploy that needs the rewind point; see `id` in struct stack_data. */ \
    X(S, 1, ID, ANY, owner, NULL, OPTIONAL)                                                 \
    X(S, 2, TIME, ANY, time, "Time", ALWAYS)                                                \
    X(S, 3, ID, ANY, check, NULL, OPTIONAL)                                                 \
    /* The node that was last asked whether it has the point. */                            \
    X(S, 4, ID, ANY, node_id, NULL, OPTIONAL)                                               \
    X(S, 5, STR, LEN(REWIND_ERROR_MAX), error, NULL, OPTIONAL)
FIELDS_STRUCT(point_pin, POINT_PIN_FIELDS);

#define MARK_CAUSE_LIST(E)                                                          \
    E(MARK_DEPLOY, 0, "deploy")                                                     \
    E(MARK_JOB, 1, "job")                                                           \
    E(MARK_RESTORE, 2, "restore") /* also an adoption, whose source is in `name` */ \
    E(MARK_BACKUP, 3, "backup")                                                     \
    E(MARK_REWIND, 4, "rewind")
FIELDS_ENUM(mark_cause, MARK_CAUSE_LIST);

#define MARK_STATE_LIST(E)                                                  \
    /* The holder was asked to save the point, and has not confirmed it. */ \
    E(MARK_ASKED, 0, "asked")                                               \
    E(MARK_TAKEN, 1, "taken")                                               \
    E(MARK_MISSED, 2, "missed") /* the holder had no room, or did not answer in time */
FIELDS_ENUM(mark_state, MARK_STATE_LIST);

#define POINT_MARK_FIELDS(X, S)                                                              \
    /* The time for which the point was requested, by the managers' clock. */                \
    X(S, 1, TIME, ANY, time, "Time", ALWAYS)                                                 \
    /* The point's time by the holder's clock. If it is 0, use `time`. */                    \
    X(S, 2, TIME, ANY, holder_time, "HolderTime", OPTIONAL)                                  \
    X(S, 3, ENUM, mark_cause, cause, "Cause", ALWAYS)                                        \
    X(S, 4, ENUM, mark_state, state, "State", ALWAYS)                                        \
    /* The name of the stack or job for which the point was requested. */                    \
    X(S, 5, STR, LEN(POINT_MARK_NAME_MAX), name, "Name", OPTIONAL)                           \
    X(S, 6, U64, ANY, revision, "Revision", OPTIONAL) /* of the stack */                     \
    X(S, 7, TIME, ANY, target, "Target", OPTIONAL)    /* of the rewind */                    \
    /* The volume's data is being replaced, or was until that time. */                       \
    X(S, 8, BOOL, ANY, is_replacing, "Replacing", OPTIONAL)                                  \
    X(S, 9, TIME, ANY, replaced_at, "ReplacedAt", OPTIONAL)                                  \
    /* The replacement is of another volume of the stack. */                                 \
    X(S, 10, BOOL, ANY, is_for_other, "ForOtherVolume", OPTIONAL)                            \
    /* The point may have writes from after `time`, which the other volumes' points lack. */ \
    X(S, 11, BOOL, ANY, is_late, "Late", OPTIONAL)
FIELDS_STRUCT(point_mark, POINT_MARK_FIELDS);

#define VOLUME_POINTS_FIELDS(X, S)                                                                 \
    X(S, 1, DURATION, RANGE(0, INT64_MAX), keep, "Keep", OPTIONAL)                                 \
    /* The space limit for points, in bytes. With 0, the limit is the volume's size or its */      \
    /* share of the disk, whichever is larger. */                                                  \
    X(S, 2, U64, ANY, budget, "Budget", OPTIONAL)                                                  \
    /* Rewind points are not expected to exist before this time. It is set when the retention */   \
    /* period is raised. For example, if the period goes from 1 h to 24 h at 12:00, this is */     \
    /* 11:00. Older points had already expired, so their absence does not count as a shortfall. */ \
    X(S, 3, TIME, ANY, kept_since, NULL, OPTIONAL)                                                 \
    /* The time of the holder's oldest point. It is updated only now and then. */                  \
    X(S, 4, TIME, ANY, oldest, "Oldest", OPTIONAL)                                                 \
    /* The points cover less time than the retention period, `keep`. */                            \
    X(S, 5, BOOL, ANY, is_short, "Short", OPTIONAL)                                                \
    /* The node of the last mirror, if it left while `is_short` was set, with its points. */       \
    X(S, 35, ID, ANY, short_without, NULL, OPTIONAL)                                               \
    X(S, 6, TIME, ANY, mark_at, NULL, OPTIONAL)                                                    \
    X(S, 7, STRUCT, volume_rewind, rewind, "Rewind", OPTIONAL)                                     \
    /* The time to which --undo returns. The last successful rewind saved the volume's state at */ \
    /* that time, before overwriting it. It is 0 after a rewind with --no-undo. */                 \
    X(S, 8, TIME, ANY, undo_to, "UndoTo", OPTIONAL)                                                \
    /* That rewind, once a later attempt has taken its place in `rewind`. */                       \
    X(S, 34, STRUCT, good_rewind, earlier_rewind, "EarlierRewind", OPTIONAL)                       \
    X(S, 10, STRUCT, points_aside, aside, "SetAside", OPTIONAL)                                    \
    X(S, 60, LIST, OF(point_pin, POINT_PINS_MAX), pins, "Pins", OPTIONAL)                          \
    X(S, 20, BOOL, ANY, holder_lacks_past, "Fetching", OPTIONAL)                                   \
    X(S, 21, BOOL, ANY, mirror_lacks_past, "Copying", OPTIONAL)                                    \
    X(S, 22, U32, ANY, damaged, "Damaged", OPTIONAL)                                               \
    X(S, 23, DURATION, RANGE(0, INT64_MAX), reach, "Reach", OPTIONAL)                              \
    X(S, 24, U64, ANY, needed, "Needed", OPTIONAL)                                                 \
    /* An upper bound on the bytes that the holder's points use. It may be 0 while they use */     \
    /* no more than the volume's size. */                                                          \
    X(S, 27, U64, ANY, used_at_most, NULL, OPTIONAL)                                               \
    X(S, 30, LIST, OF(point_mark, POINT_MARKS_MAX), marks, "Marks", OPTIONAL) /* oldest first */   \
    /* The holder is new enough to confirm that it has saved a requested point. */                 \
    X(S, 31, BOOL, ANY, confirms_marks, NULL, OPTIONAL)                                            \
    /* After several rewinds in a row, the option --present undoes them all. It returns to the */  \
    /* state that was saved just before the first rewind. This is the time of that state, or 0. */ \
    X(S, 32, TIME, ANY, present, "Present", OPTIONAL)                                              \
    /* When the last successful rewind ended. Rewinds with --no-undo do not count. */              \
    X(S, 33, TIME, ANY, rewound_at, NULL, OPTIONAL)                                                \
    /* New points are compressed. */                                                               \
    X(S, 25, BOOL, ANY, packs, NULL, OPTIONAL)                                                     \
    /* Tag 26 is reserved. */                                                                      \
    /* The mirror may hold a mix of old and rewound data, because it has not been in sync */       \
    /* since a rewind began to write. */                                                           \
    X(S, 9, BOOL, ANY, is_mirror_mixed, NULL, OPTIONAL)
FIELDS_STRUCT(volume_points, VOLUME_POINTS_FIELDS);

#define REWIND_TARGET_FIELDS(X, S)                      \
    X(S, 1, STR, LEN(1, 253), volume, "Name", REQUIRED) \
    X(S, 2, TIME, ANY, time, "Time", REQUIRED)
FIELDS_STRUCT(rewind_target, REWIND_TARGET_FIELDS);

/* The body of POST /volumes/rewind. */
#define REWIND_REQUEST_FIELDS(X, S)                                                    \
    X(S, 1, LIST, OF(rewind_target, REWIND_VOLUMES_MAX), targets, "Volumes", REQUIRED) \
    X(S, 2, BOOL, ANY, has_no_undo, "NoUndo", OPTIONAL)
FIELDS_STRUCT(rewind_request, REWIND_REQUEST_FIELDS);

/* The volume had one state from `since` to `until`. Without `until`, it still has that state. */
#define POINT_SPAN_FIELDS(X, S)                                                                   \
    X(S, 1, TIME, ANY, since, "Since", ALWAYS)                                                    \
    X(S, 2, TIME, ANY, until, "Until", OPTIONAL)                                                  \
    X(S, 3, BOOL, ANY, is_marked, "Marked", OPTIONAL)                                             \
    /* How many bytes were overwritten between this rewind point and the next. For the newest */  \
    /* point, the count runs up to now. The old contents of these bytes are saved for rewinds. */ \
    X(S, 4, U64, ANY, changed, "Changed", OPTIONAL)                                               \
    /* Roughly how many bytes were written to unused space between this rewind point and the */   \
    /* next. They are not counted in `changed`. */                                                \
    X(S, 5, U64, ANY, added, "Added", OPTIONAL)
FIELDS_STRUCT(point_span, POINT_SPAN_FIELDS);

/* The answer to GET /volumes/NAME/points. */
#define POINT_SPANS_FIELDS(X, S)                                                            \
    X(S, 1, LIST, OF(point_span, 65536), spans, "Points", ALWAYS)                           \
    X(S, 2, TIME, ANY, now, "Now", ALWAYS) /* by the holder's clock */                      \
    /* The disk space, in bytes, used by all points except the newest. */                   \
    X(S, 3, U64, ANY, size, "Size", ALWAYS)                                                 \
    /* The free bytes on the holder's disk, minus the space that must stay free. 0 means */ \
    /* unknown, so a full disk is reported as 1. */                                         \
    X(S, 4, U64, ANY, room, "Room", OPTIONAL)
FIELDS_STRUCT(point_spans, POINT_SPANS_FIELDS);

/* Returns the volume's last successful rewind, or zeros. A stored volume may lack it if
 * another rewind was requested since. */
struct good_rewind points_last_good_rewind(const struct volume_points *p);

/* Whether a rewind to `time` may cause earlier rewind points to be deleted. A rewind saves the
 * overwritten data for an undo. If that data exceeds `volume->room`, old points are deleted to make
 * space. */
bool points_undo_may_evict(const struct point_spans *volume, wall_ns time, uint64_t volume_size);

/* Whether the volume keeps points, under either its current limits or its previous ones
 * (`aside`). */
static inline bool points_are_kept(const struct volume_points *p)
{
    return p->keep != 0 || p->aside.keep != 0;
}

/* Returns whether a change of the space limit from `former` to `budget` lowers it. A limit of 0
 * stands for a share of the disk. As the new limit, it counts as `volume_size`, which is all that
 * it guarantees. As the former one, it counts as the space in use, if that is more. */
bool points_space_shrinks(const struct volume_points *p, uint64_t former, uint64_t budget,
                          uint64_t volume_size);

/* Sets how long points are kept (`keep`) and how many bytes they may use (`budget`).
 *
 * If a limit is lowered, the previous limits are saved in `p->aside`, so that existing points are
 * not deleted at once. `p->aside` is cleared if both limits are raised to at least the saved
 * values. */
void points_set_limits(struct volume_points *p, int64_t keep, uint64_t budget, uint64_t volume_size,
                       wall_ns now);

struct points_command points_command_of(const struct volume_points *p, uint64_t volume_size);

#endif /* NODE_SHARED_OBJECT_VOLUME_POINTS_H */
