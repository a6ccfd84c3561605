/* node/manager/control/volumes/stray.h - Finds stray copies. Pure.
 *
 * A stray copy is a mirror or standby copy of a volume that the cluster has no record of, for
 * example after the only manager was lost. It may be all that is left of the data, so a task that
 * mounts the volume waits instead of starting with an empty one. */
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

/* Returns the stray copy that keeps a task from mounting volume `w`. If there is none, the result's
 * `node` is NULL.
 *
 * If some node already has a volume named w->name, the task normally uses that volume and does not
 * wait. It still waits if a stray copy has `is_pending` set, because the node may be listing the
 * copy's empty mount point as that volume. */
struct stray_copy stray_copy_awaited(const struct store *s, const struct wanted_volume *w);

/* Returns a text that says where the copy is and what the user can do. The caller must name the
 * volume before this text. */
struct errmsg stray_copy_advice(const struct stray_copy *c);

#endif /* NODE_MANAGER_CONTROL_VOLUMES_STRAY_H */
