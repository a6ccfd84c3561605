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
    bool is_pending;         /* the copy is not yet listed by `volume ls` on its node */
};

/* Returns whether `name` is a stray copy. It must have the form NAME.copied-ID, and both NAME and
 * NAME.copied-ID must be unknown to the store. */
bool copy_is_stray(const struct store *s, const char *name);

/* Returns a stray copy of volume `w` if tasks must wait because of that copy. Otherwise the
 * result's `node` is NULL.
 *
 * Tasks need not wait if some node reports a volume named w->name, because they can use that
 * volume. But such a report is not trusted while a copy has `is_pending` set: the reported volume
 * may be just the copy's empty mount point. */
struct stray_copy stray_copy_awaited(const struct store *s, const struct wanted_volume *w);

/* Returns a text that says where the copy is and what the user can do. The caller must name the
 * volume before this text. */
struct errmsg stray_copy_advice(const struct stray_copy *c);

#endif /* NODE_MANAGER_CONTROL_VOLUMES_STRAY_H */
