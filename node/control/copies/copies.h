/* node/control/copies/copies.h - Moves (docs/guides/volume-moves.md), standby copies and failover. Pure.
 *
 *     preparing -> copying <-> waiting
 *                     `-> stopping -> last pass -> installing -> handed over
 *
 * The volumes of a task go through the phases together. The holder changes only in the last step, which is
 * one log entry. Up to there any failure ends the move, and the tasks run at the source again. A failover is
 * a move that begins with installing the standby copy. */
#ifndef NODE_CONTROL_COPIES_COPIES_H
#define NODE_CONTROL_COPIES_COPIES_H

#include "node/control/plan/plan.h"

#define MAX_PAUSE_DEFAULT_NS (30 * NS_PER_S)

/* --- Requests. An error is explained in `why`; the plan is then to be dropped. */

/* To the holder itself: cancels a move. *out_id is the move's, or none. */
NODISCARD int move_request(struct plan *p, const struct volume *v, const struct node *to,
                           struct id *out_id, struct fault *why);
NODISCARD int failover_request(struct plan *p, const struct volume *v, struct id *out_id,
                               struct fault *why);
/* `on` NULL: ends it, and deletes the copy. */
NODISCARD int standby_request(struct plan *p, const struct volume *v, const struct node *on,
                              int64_t interval, struct fault *why);

/* --- Turns */

void copies_reported(struct plan *p, const struct id *node, const struct copy_report *r);

/* Before the services. True: tasks have to stop, or may get a node. */
bool copies_reconcile(struct plan *p);

#endif /* NODE_CONTROL_COPIES_COPIES_H */
