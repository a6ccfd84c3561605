/* node/manager/storage/volumes/copies.h - Decides where copies of volumes go: moves
 * (docs/guides/volumes.md), standby copies and failovers. Pure.
 *
 * A request stores the work in the volume. The nodes' commands follow from what is stored
 * (node/shared/object/volume_copy.h), so a new leader continues where the last one stopped. */
#ifndef NODE_MANAGER_STORAGE_VOLUMES_COPIES_H
#define NODE_MANAGER_STORAGE_VOLUMES_COPIES_H

#include "node/manager/claims/activity.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/plan.h"
#include "node/manager/storage/hooks.h"

/* --- Requests. An error is explained in `why`; the plan is then to be dropped. */

/* A request to move to the holder itself cancels a move. *out_id is the id of the move, or none. */
NODISCARD int move_request(struct plan *p, const struct volume *v, const struct node *to,
                           struct id *out_id, struct errmsg *why);
NODISCARD int failover_request(struct plan *p, const struct volume *v, struct id *out_id,
                               struct errmsg *why);
/* The volume `source` of a node becomes the data of `name`. With `on` NULL, only one node may have it. */
NODISCARD int adopt_request(struct plan *p, const char *source, const struct node *on,
                            const char *name, struct id *out_id, struct errmsg *why);
/* With `on` NULL, the volume gives up its standby copy, which is deleted. */
NODISCARD int standby_request(struct plan *p, const struct volume *v, const struct node *on,
                              int64_t interval, struct errmsg *why);
/* With `on` NULL, the mirror stays where it is, or the managers choose. */
struct mirror_request;
NODISCARD int mirror_request(struct plan *p, const struct volume *v, const struct node *on,
                             const struct mirror_request *r, struct errmsg *why);

/* Cancels an activity that is in progress. Returns 0 if the activity has ended, and 1 if a node has
 * yet to undo it. */
NODISCARD int activity_cancel(struct plan *p, const struct volume *v, enum activity a,
                              struct errmsg *why);
/* Stops trying to remove an outdated copy of the volume, and leaves that copy on its node. Only a
 * removal that keeps failing can be cancelled. Returns ERR_CONFLICT if there is none. */
NODISCARD int removal_cancel(struct plan *p, const struct volume *v, struct errmsg *why);

/* For a plan that is never stored, and in which the holder of the mirrored volume is down. Fails the volume's
 * group over if a report of its mirror would, and counts the volumes as mounted on their new holder. */
NODISCARD int mirror_rehearse_failover(struct plan *p, const struct volume *v, struct errmsg *why);
/* Predicts whether fsync on the volume would still complete after the loss of the mirror. That
 * depends on whether the managers would let the holder continue alone. Changes nothing. */
bool mirror_rehearse_going_alone(const struct volume *v);

/* --- Drains */

/* Tells whether the drain of `n` still has to replace a mirror or standby copy of `v`. Unless the answer is
 * "done", `text` says what it waits for, or why it has failed. */
enum outcome_state drain_judge_copies(struct plan *p, const struct volume *v, const struct node *n,
                                      struct errmsg *text);
/* Whether the drain of `n` has cost the volume points, or has left its mirror there to save them. `text` then says so. */
bool drain_concerns_points(const struct plan *p, const struct volume *v, const struct node *n,
                           struct errmsg *text);

/* For a mirrored volume that has changed nodes: whether it has fewer points than it should. `text` then says so. */
bool volume_warn_of_lost_points(const struct volume *v, wall_ns now, struct errmsg *text);
/* Fails unless the volume keeps points, and its holder is up. */
NODISCARD int volume_check_points(const struct store *s, const struct volume *v,
                                  struct errmsg *why);
/* Adds the volume to the rewind `id`, which has `size` volumes. */
NODISCARD int rewind_request(struct plan *p, const struct volume *seen, wall_ns target,
                             const struct id *id, uint32_t size, struct errmsg *why);
/* Fails if a claim, a volume on any node or a restore in progress has the name. */
NODISCARD int volume_check_name_is_free(struct plan *p, const char *name, struct errmsg *why);

#endif /* NODE_MANAGER_STORAGE_VOLUMES_COPIES_H */
