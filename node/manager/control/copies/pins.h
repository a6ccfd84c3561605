/* node/manager/control/copies/pins.h - Holds points for the deploys that need them, and fills the volumes of a
 * clone from them. Pure. stacks/data.c calls these functions in the order of a deploy's phases. */
#ifndef NODE_MANAGER_CONTROL_COPIES_PINS_H
#define NODE_MANAGER_CONTROL_COPIES_PINS_H

#include "node/manager/control/plan/plan.h"

/* `owner` is the ID of a deploy's data. The pin lasts until that deploy no longer needs it.
 *   ERR_CONFLICT, ERR_INVALID, -ENOMEM */
NODISCARD int pin_request(struct plan *p, const struct rewind_target *point, const struct id *owner,
                          struct errmsg *why);

/* Ends the pins and copies whose deploy has ended. */
void pins_release(struct plan *p);

/* Returns whether the report is about a pin or a clone. `error` names the node, and is "" after a success. */
bool pins_reported(struct plan *p, const struct volume *seen, const struct copy_report *r,
                   const char *error);

/* Whether the volume is only what a failed clone with that name has left, so that the next may replace it. */
bool clone_has_left(const struct store *s, const struct volume *v, const char *stack);

/* --- Each of these asks a node for work unless that has been done, and returns 1 once the work is done,
 * and 0 while it is under way.
 *   ERR_UNAVAILABLE   something is in its way that may pass
 *   other errors      it has failed */

/* The holder confirms that it has the point. One of an older version is not asked. */
NODISCARD int pin_await_check(struct plan *p, const char *volume, const struct id *owner,
                              struct errmsg *why);

struct clone_target {
    const char *stack, *volume;
    const struct id *owner;
};
/* The point's holder copies its files, and becomes the holder of the new volume. */
NODISCARD int clone_await_copy(struct plan *p, const struct rewind_target *point,
                               const struct clone_target *to, struct errmsg *why);
/* The copy becomes the data of the new volume. What a failed clone has left there gets another name. */
NODISCARD int clone_await_install(struct plan *p, const struct clone_target *to,
                                  struct errmsg *why);

#endif /* NODE_MANAGER_CONTROL_COPIES_PINS_H */
