/* node/manager/storage/rewind/pins.h - Keeps points (saved past states of volumes) from being
 * deleted while a rollback or clone needs them, and fills a clone's volumes from those points.
 * Pure. stacks/data/data.c calls these functions as a deploy goes through its phases. */
#ifndef NODE_MANAGER_STORAGE_REWIND_PINS_H
#define NODE_MANAGER_STORAGE_REWIND_PINS_H

#include "node/manager/plan/plan.h"

/* Pins a point, so that the volume keeps it until a deploy (a clone or a rollback) no longer needs
 * it. `owner` identifies the deploy, and is the stack's deploy.data.id. Fails with ERR_CONFLICT,
 * ERR_INVALID or -ENOMEM. */
NODISCARD int pin_request(struct plan *p, const struct rewind_target *point, const struct id *owner,
                          struct errmsg *why);

/* Releases what finished or failed deploys no longer need. Unpins their rewind points, so that
 * those may be deleted again. If a clone has ended early, also stops the copying of its files. */
void pins_release(struct plan *p);

/* Handles a node's report on checking a rewind point or on cloning a volume. Returns false for any
 * other report. `error` is the failure message including the node's name, or "" after a success. */
bool pins_reported(struct plan *p, const struct volume *seen, const struct copy_report *r,
                   const char *error);

/* Whether the volume was left behind by a failed attempt to clone into `stack`. The next attempt
 * may replace such a volume. */
bool clone_has_left(const struct store *s, const struct volume *v, const char *stack);

/* --- Each of these asks a node for work unless that has been done, and returns 1 once the work is done,
 * and 0 while it is under way.
 *   ERR_UNAVAILABLE   something is in its way that may pass
 *   other errors      it has failed */

/* Waits for the holder to confirm that the rewind point passed to pin_request() exists. */
NODISCARD int pin_await_check(struct plan *p, const char *volume, const struct id *owner,
                              struct errmsg *why);

struct clone_target {
    const char *stack, *volume;
    const struct id *owner;
};
/* Waits for the source volume's holder to copy the files of `point`. That node also becomes the
 * holder of the new volume. */
NODISCARD int clone_await_copy(struct plan *p, const struct rewind_target *point,
                               const struct clone_target *to, struct errmsg *why);
/* Waits until the copied files have become the new volume's data. If an earlier, failed clone
 * has left data in that volume, the old data is kept under another name. */
NODISCARD int clone_await_install(struct plan *p, const struct clone_target *to,
                                  struct errmsg *why);

#endif /* NODE_MANAGER_STORAGE_REWIND_PINS_H */
