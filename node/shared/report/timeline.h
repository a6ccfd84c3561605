/* node/shared/report/timeline.h - Keeps a week of the memory, processor time and restarts of services, containers
 * and nodes, in a fixed size: docs/decisions/history.md. Pure.
 *
 * A timeline is a list of frames. A frame has the figures of one span of time, and names the nodes that have
 * measured them: its sources. A node makes a frame of one slot at each sample. Managers merge the frames of all
 * nodes, and those of each other, by one rule, which never counts a source twice.
 *
 * Invariants: frames are in the order of time and do not overlap; each has one of the four lengths, and begins at a
 * multiple of it; there are at most TIMELINE_FRAMES_MAX, each with at most TIMELINE_ROWS_LEN_MAX bytes of rows. */
#ifndef NODE_SHARED_REPORT_TIMELINE_H
#define NODE_SHARED_REPORT_TIMELINE_H

#include "base/fields/fields.h"
#include "base/units.h"

#define TIMELINE_SLOT_S       15
#define TIMELINE_KEPT_S       (7 * 24 * 3600)
#define TIMELINE_OWN_KEPT_S   (20 * 60) /* by a node, for managers that were away */
#define TIMELINE_FRAMES_MAX   600
#define TIMELINE_ROWS_LEN_MAX (8 * KIB)
#define TIMELINE_SOURCES_MAX  1024
#define TIMELINE_NAME_LEN_MAX 63
#define TIMELINE_OTHERS       "(others)" /* the name of the rows that did not fit, together */

/* A number on the wire, so that a manager passes on the kinds of later versions. */
enum timeline_kind { TIMELINE_SERVICE, TIMELINE_CONTAINER, TIMELINE_NODE, TIMELINE_KINDS };

#define TIMELINE_FIGURE RANGE(0, INT64_C(1) << 48)

/* The memory of a slot is the sum over the containers, and `peak_kib` that of the fullest slot. */
#define TIMELINE_ROW_FIELDS(X, S)                                                               \
    X(S, 1, U32, RANGE(0, 15), kind, NULL, OPTIONAL) /* enum timeline_kind */                   \
    X(S, 2, STR, LEN(TIMELINE_NAME_LEN_MAX), name, NULL, OPTIONAL)                              \
    X(S, 3, U32, ANY, source, NULL, OPTIONAL) /* of a node, whose name need not be unique */    \
    X(S, 4, U64, TIMELINE_FIGURE, samples, NULL, OPTIONAL) /* slots in which it was measured */ \
    X(S, 5, U64, TIMELINE_FIGURE, sum_kib, NULL, OPTIONAL) /* over those slots */               \
    X(S, 6, U64, TIMELINE_FIGURE, peak_kib, NULL, OPTIONAL)                                     \
    X(S, 7, U64, TIMELINE_FIGURE, cpu_ms, NULL, OPTIONAL)                                       \
    X(S, 8, U64, TIMELINE_FIGURE, restarts, NULL, OPTIONAL)
FIELDS_STRUCT(timeline_row, TIMELINE_ROW_FIELDS);

#define TIMELINE_ROWS_FIELDS(X, S) X(S, 1, LIST, OF(timeline_row, 4096), list, NULL, OPTIONAL)
FIELDS_STRUCT(timeline_rows, TIMELINE_ROWS_FIELDS);

/* The rows stay encoded, so a timeline takes as much memory as its file. Times are seconds since 1970. */
#define TIMELINE_FRAME_FIELDS(X, S)                                                             \
    X(S, 1, I64, RANGE(0, INT64_C(1) << 33), start, NULL, OPTIONAL)                             \
    X(S, 2, I64, RANGE(0, 3600), len, NULL, OPTIONAL)                                           \
    X(S, 3, LIST_U64, COUNT(TIMELINE_SOURCES_MAX), sources, NULL, OPTIONAL) /* ascending */     \
    X(S, 4, U64, TIMELINE_FIGURE, weight, NULL, OPTIONAL) /* the slots of all of its sources */ \
    X(S, 5, BYTES, LEN(TIMELINE_ROWS_LEN_MAX), rows, NULL, OPTIONAL) /* timeline_rows */        \
    X(S, 6, U64, ANY, change, NULL, OPTIONAL) /* its last one, in its timeline's count */
FIELDS_STRUCT(timeline_frame, TIMELINE_FRAME_FIELDS);

/* A manager's file, and a page of an answer. */
#define TIMELINE_FIELDS(X, S)                                                      \
    X(S, 1, ID, ANY, cluster_id, NULL, OPTIONAL)                                   \
    X(S, 2, U64, ANY, change, NULL, OPTIONAL)                                      \
    X(S, 3, LIST, OF(timeline_frame, TIMELINE_FRAMES_MAX), frames, NULL, OPTIONAL) \
    X(S, 4, I64, RANGE(0, INT64_C(1) << 33), now, NULL, OPTIONAL) /* of a page */  \
    X(S, 5, BOOL, ANY, has_more, NULL, OPTIONAL)                  /* the same */
FIELDS_STRUCT(timeline, TIMELINE_FIELDS);

#define TIMELINE_QUESTION_FIELDS(X, S)                                                 \
    X(S, 1, U64, ANY, change, NULL, OPTIONAL)          /* what has changed after it */ \
    X(S, 2, BOOL, ANY, is_for_cluster, NULL, OPTIONAL) /* else the node's own frames */
FIELDS_STRUCT(timeline_question, TIMELINE_QUESTION_FIELDS);

uint32_t timeline_source(const struct id *node);

/* Adds the figures of `row`, which is borrowed, to those of the same subject at the same time.  -ENOMEM */
NODISCARD int timeline_rows_add(struct timeline_rows *rows, const struct timeline_row *row);
/* The same for another time. */
NODISCARD int timeline_rows_extend(struct timeline_rows *rows, const struct timeline_row *row);
/* In rows that these two have filled. NULL: there is none of that subject. */
const struct timeline_row *timeline_rows_find(const struct timeline_rows *rows,
                                              const struct timeline_row *like);

/* The processor time for one slot, of `cpu_ms` that were used in `elapsed`. Samples are 14 or 16 seconds apart, or
 * minutes on a machine that has stalled, and a steady load must show as steady. A much shorter time is not scaled
 * up, which would exaggerate a burst. */
uint64_t timeline_cpu_per_slot(uint64_t cpu_ms, mono_ns elapsed);

/* Merges one node's rows for the slot of `now`. It may fold them.  -ENOMEM, ERR_INVALID */
NODISCARD int timeline_record(struct timeline *t, uint32_t source, struct timeline_rows *rows,
                              int64_t now);

/* Merges copies of the frames of a page or a file, which may come from anywhere: a frame that breaks the invariants,
 * is in the future or tells nothing new is left out. `shift` is added to their times.  -ENOMEM */
NODISCARD int timeline_merge(struct timeline *t, const struct timeline *page, int64_t shift,
                             int64_t now);

/* The same for a manager's own file, whose frames are taken whatever their times: a machine without a battery for
 * its clock starts in the past.  -ENOMEM */
NODISCARD int timeline_restore(struct timeline *t, const struct timeline *file, int64_t now);

/* Drops the frames of the slot of `now` and of later ones, which a node has only if its clock was set back. */
void timeline_drop_from(struct timeline *t, int64_t now);

/* By how much the times of a node's page differ from this clock: 0, or whole slots if it is over a minute. */
int64_t timeline_shift(const struct timeline *page, int64_t now);

/* Joins the frames that have grown old, and drops those older than `kept` seconds.  -ENOMEM */
NODISCARD int timeline_age(struct timeline *t, int64_t now, int64_t kept);

/* The oldest changes after `change`, as many as one answer holds. The page borrows from `t` and `room`. */
#define TIMELINE_PAGE_LEN 64
struct timeline timeline_page(const struct timeline *t, uint64_t change, int64_t now,
                              struct timeline_frame room[TIMELINE_PAGE_LEN]);

#endif /* NODE_SHARED_REPORT_TIMELINE_H */
