/* mirror/points/transfer.h - Transfers rewind points between the two copies of a
 * mirrored volume, so that each copy gets those that it has missed. Pure.
 *
 * A rewind point is stored as records of its differences from a newer point. A "shared" point is
 * one that both copies have, with identical data. The sender transmits the differences between the
 * missed point and a newer shared point, so the receiver can use them unchanged. The receiver
 * fetches one point at a time, newest first. */
#ifndef MIRROR_POINTS_TRANSFER_H
#define MIRROR_POINTS_TRANSFER_H

#include "mirror/points/log.h"

/* Identifies a point. A point has the same name in both copies of the volume. */
struct point_name {
    wall_ns since;
    uint64_t epoch;
};

static inline bool point_name_equal(struct point_name a, struct point_name b)
{
    return a.since == b.since && a.epoch == b.epoch;
}

/* Returns the first rewind point with this name that is not incomplete, or else an incomplete one, or NULL. Two
 * points may have the same name, because a mirror can create a point twice while it catches up with the holder,
 * and a copy fetches a point that a crash has left incomplete. */
const struct point *point_log_find_name(const struct point_log *l, struct point_name name);

/* A request for the newest rewind point between `after` and `before`, both exclusive. The answer
 * contains its differences from `shared`, a newer point that both nodes are expected to have. */
struct point_request {
    struct point_name before, shared, after; /* an `after` of zeros sets no lower bound */
};

/* These values are part of the wire format. */
enum point_answer {
    POINT_SENT = 0,
    POINT_NONE = 1, /* the sender has no such point */
    /* The sender cannot use the request's `shared` as a common point. Retry with a later one. */
    POINT_NOT_SHARED = 2,
    POINT_FAILED = 3, /* the point is not on disk yet, has changed, or cannot be read */
    POINT_PAUSED = 4, /* more records follow on request */
};

/* --- The receiver */

/* Records whether this node may have missed rewind points, for example while it was disconnected
 * from the other node. If so, the next point taken here gets the flag `lacks_past`. That flag
 * causes the missed points to be fetched. */
void point_log_set_absent(struct point_log *l, bool was_absent);
bool point_log_was_absent(const struct point_log *l);
/* The copy then asks again for older points, which the former peer may have lacked too. */
void point_log_note_new_peer(struct point_log *l);
/* Leaves numbers free before the next point, so that a point that turns out to be missing there can be fetched. */
void point_log_leave_gap(struct point_log *l);
/* Returns whether this copy is still waiting to fetch missing points from the other copy. Returns
 * false while the disk has no room for those points. Also returns false once repeated attempts have
 * found no point that both copies have. */
bool point_log_lacks_past(const struct point_log *l);
/* These return whether this copy does without points that the other copy may have, and why. Points that were only
 * thinned out do not count. */
bool point_log_is_short_of_disk(const struct point_log *l);
bool point_log_is_short_of_budget(const struct point_log *l);
/* Returns whether the other copy may have a point directly before the named one, which this copy lacks. */
bool point_log_may_miss_before(const struct point_log *l, struct point_name name);

/* Records that the other copy keeps this point for a deploy. It is marked here too, or fetched if it is missing
 * or incomplete. */
NODISCARD int point_log_note_deploy(struct point_log *l, struct point_name name);

/* Begins to fetch a missing point, if one is due. Returns true if the caller must send the request
 * in `*out` to the other copy. */
bool point_fetch_begin(struct point_log *l, struct point_request *out);
/* Returns whether the fetch still accepts records. If the fetch has been abandoned, the caller
 * must ignore the remaining records and the final answer. */
bool point_fetch_is_open(const struct point_log *l);
bool point_fetch_is_storing(const struct point_log *l); /* it has ended, and is being synced */
bool point_fetch_wants_more(const struct point_log *l);
void point_fetch_add(struct point_log *l, const struct point_record *r);
void point_fetch_end(struct point_log *l, enum point_answer answer, const struct point *sent);
void point_fetch_cancel(struct point_log *l);

/* --- The sender, of one point at a time */

/* Returns whether any point lies within the request's bounds, by its name. */
bool point_log_may_answer(const struct point_log *l, const struct point_request *request);
/* Finds the requested point and stores it in `*out`. On success, returns POINT_PAUSED, which here
 * means "records follow". Read them with point_send_next(). */
enum point_answer point_send_begin(struct point_log *l, const struct point_request *request,
                                   struct point *out);
/* Reads the next record to send into `*out`, which stays valid until the next call. Returns
 * POINT_PAUSED if it has read a record, POINT_SENT if none is left, or POINT_FAILED. */
enum point_answer point_send_next(struct point_log *l, struct point_record *out);

#endif /* MIRROR_POINTS_TRANSFER_H */
