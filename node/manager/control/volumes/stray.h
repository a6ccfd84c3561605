/* node/manager/control/volumes/stray.h - Finds stray copies: mirrors and standby copies of a volume that this
 * cluster has no claim for, as after the loss of the only manager. One may be all that is left of the data, so no task
 * starts with an empty volume beside it. Pure. */
#ifndef NODE_MANAGER_CONTROL_VOLUMES_STRAY_H
#define NODE_MANAGER_CONTROL_VOLUMES_STRAY_H

#include "node/manager/control/volumes/wanted.h"

struct stray_copy {
    const struct node *node; /* the node that has the copy; NULL if no copy was found */
    const char *name;        /* the copy's volume name, of the form NAME.copied-ID; borrowed */
    bool is_pending;         /* the node has not turned the copy into a volume yet */
};

/* Whether `name` has the form NAME.copied-ID, and the store has a record of neither that copy nor
 * the volume NAME. */
bool copy_is_stray(const struct store *s, const char *name);

/* Returns the stray copy that a task mounting `w` must wait for. The task does not wait if a node
 * has a volume with exactly that name, unless a copy is pending: that volume may then be the copy's
 * empty mount point. */
struct stray_copy stray_copy_awaited(const struct store *s, const struct wanted_volume *w);

/* Names the copy and the user's options, in a clause that refers to the volume as "it". */
struct errmsg stray_copy_advice(const struct stray_copy *c);

#endif /* NODE_MANAGER_CONTROL_VOLUMES_STRAY_H */
