/* node/manager/storage/replication/mirror.h - Declares the decisions about mirrored volumes, for the other files
 * of this folder. A `struct volume *` is being edited in the plan. */
#ifndef NODE_MANAGER_STORAGE_REPLICATION_MIRROR_H
#define NODE_MANAGER_STORAGE_REPLICATION_MIRROR_H

#include "node/manager/storage/volumes/impl.h"
#include "node/shared/object/volume_mirror.h"

/* mirror_placement.c */

/* Returns a node for a new mirror of `v`, or NULL with the reason in `why`. */
const struct node *mirror_choose_node(struct plan *p, const struct group *g, const struct volume *v,
                                      struct errmsg *why);
/* The same for a mirror on a drained node, which is given up only for a node that has room. */
const struct node *mirror_choose_successor(struct plan *p, const struct volume *v,
                                           struct errmsg *why);
/* Puts the mirror of each volume in the group on `node`, as far as the mirrors may be replaced. */
void mirror_place_group(struct plan *p, const struct group *g, struct id node,
                        enum spare_cause cause);
/* Tracks whether the mirror is fit to take over, and replaces a mirror that is missing, has been unfit for too
 * long, keeps the volume from growing, needs a relay, or is not on the target of a move. */
void mirror_follow_fitness(struct plan *p, struct volume *v);
/* Moves volumes to their mirrors for tasks that their holders cannot run. */
void mirrors_follow_waiting_tasks(struct plan *p);
/* Moves volumes that cannot grow because their holder's disk is too full. A volume is moved only
 * once its own usage has reached HOLDER_LEAVES_AT_PERCENT. */
void mirrors_leave_full_holders(struct plan *p);
/* Whether the volume could move to node `to` now, without copying anything. */
bool mirror_can_swap_with(const struct plan *p, const struct volume *v, const struct id *to);
bool mirror_may_be_replaced(const struct plan *p, const struct volume *v);
void mirror_replace(struct plan *p, struct volume *v, struct id node);
void mirror_abandon(struct plan *p, struct volume *v, struct id node);
/* Whether a copy has had its time to recover. The holder must exist. */
bool mirror_is_overdue(struct plan *p, const struct volume *v, wall_ns unfit_since);
/* Forgets which nodes were rejected as mirrors because the holder could not reach them directly. */
void mirror_forget_relays(struct volume_mirror *m);

/* spare.c */

/* Whether the mirror can stay until its successor is in sync. */
bool spare_is_possible(const struct plan *p, const struct volume *v);
void spare_begin(struct plan *p, struct volume *v, struct id node, enum spare_cause cause);
void spare_discard(struct plan *p, struct volume *v); /* if there is one */
void spare_end_move(struct plan *p,
                    struct volume *v); /* discards it, unless only it has the points */
/* Like spare_discard(), but its node keeps the data as a volume of its own. */
void spare_forget(struct volume_mirror *m);
/* Steps a volume that has a spare. `is_needed` says whether the mirror is still unfit. */
void spare_reconcile(struct plan *p, struct volume *v, bool is_needed);
/* Whether the mirror stays on its drained node for the sake of its points. */
bool spare_leaves_points_to_mirror(const struct store *s, const struct volume_mirror *m,
                                   const struct node *of_mirror);
/* Whether the spare is such a mirror, which had to yield its place. */
bool spare_returns_with_points(const struct volume_mirror *m);
/* Fails with ERR_CONFLICT if it is known by now that a mirror on `node` would cost the volume points. */
NODISCARD int spare_check_points(const struct plan *p, const struct volume *v,
                                 const struct id *node, struct errmsg *why);
/* Whether nothing else delays the exchange of `v`. It may be another volume of its group that has those points. */
bool spare_awaits_only_room(struct plan *p, const struct volume *v);
void spare_follow_holder(struct plan *p, struct volume *v, const struct mirror_status *s);
/* `s` is NULL if the report has only an error. */
void spare_reported(struct plan *p, struct volume *v, const struct mirror_status *s,
                    const char *error);

/* gather.c */

/* Moves volumes to one node, for a task of a service that is to survive and mounts volumes of two nodes. */
void gather_holders(struct plan *p);
/* Has the replicas and readers of such a service replaced on the holders of their volumes. True: tasks have to stop. */
bool gather_tasks(struct plan *p);
/* Puts the mirrors of such a service's group on one node. `v` is the group's first volume. */
void gather_mirrors(struct plan *p, const struct group *g, const struct volume *v);

/* mirror.c */
void mirror_give_up(struct plan *p, struct volume *v, const char *failure);
void mirror_reconcile(struct plan *p, const struct id *volume);

/* rewind.c */
void rewind_follow_holder(struct plan *p, struct volume *v, const struct mirror_status *s,
                          const char *error);
/* `s` is the holder's answer to a command to unmount. */
void rewind_follow_unmount(struct volume_mirror *m, const struct mirror_status *s);
/* `s` answers a command in the step REWIND_CHECKING. */
void rewind_check_mirror(struct plan *p, struct volume *v, const struct mirror_status *s);
/* False: the mirror's image may be a mixture of two states, and its points lead to neither. */
bool rewind_allows_failover(const struct volume_mirror *m);
NODISCARD int rewind_cancel(struct plan *p, struct volume *v, struct errmsg *why);
void rewind_reconcile(struct plan *p, struct volume *v);

/* marks.c */
/* Asks for the mark before a restore or adoption, records its end, and limits the wait for any mark. */
void marks_reconcile(struct plan *p, struct volume *v);
/* Asks the other volumes of the stacks that use `v` for the mark of its replacement. */
void marks_ask_others(struct plan *p, const struct volume *v, const struct point_mark *mark);
/* Whether a restore or adoption of `v` must wait, because a volume has yet to take the point before it. */
bool marks_hold_installation(const struct plan *p, const struct volume *v);

/* mirror_failover.c */

/* False: the report is not of a mirrored copy. `error` names the node, or is "". */
bool mirror_reported(struct plan *p, const struct volume *seen, const struct copy_report *r,
                     const char *error);

/* Records what any copy reports of itself. */
void mirror_follow_view(const struct volume_mirror *m, struct mirror_view *view,
                        const struct mirror_status *s);
/* Stores the bytes that are left to compare, unless they have fallen only a little. */
void mirror_follow_progress(const struct volume_mirror *m, uint64_t *stored, uint64_t remaining);
void mirror_drop_change(struct volume_mirror *m); /* of its size; the phase stays */
/* The same after an error; the volume may be mounted again. */
void mirror_refuse_change(struct plan *p, struct volume_mirror *m, const char *error);

/* For a move: 1 if the mirror is in sync on its target, 0 if it catches up there, or an error. */
NODISCARD int mirror_check_swap(const struct volume *v, struct errmsg *why);
void mirror_swap(struct plan *p, struct volume *v);

/* For a user who accepts a loss. */
NODISCARD int mirror_force_failover(struct plan *p, const struct volume *v, struct id *out_id,
                                    struct errmsg *why);

/* points.c */
void points_follow_copy(struct volume_mirror *m, const struct mirror_status *s, bool holds);
/* Records that the mirror on `node` is replaced. It may have points for which the holder has no room. */
void points_note_leaving_mirror(struct volume_points *points, struct id node);
/* Whether the spare has what the holder has given up. A holder that reports a shortage also relays. */
bool spare_has_relayed_points(const struct volume_mirror *m);
void points_follow_need(struct volume_mirror *m); /* sets `spare.needs_mirror` */
/* These return whether older rewind points are still being transferred:
 * - mirror_has_more_past(): from the mirror to the holder;
 * - mirror_fetches_past(): from the holder to the mirror. */
bool mirror_has_more_past(const struct volume_mirror *m);
bool mirror_fetches_past(const struct volume_mirror *m);

#endif /* NODE_MANAGER_STORAGE_REPLICATION_MIRROR_H */
