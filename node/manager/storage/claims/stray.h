/* node/manager/storage/claims/stray.h - Finds copies of volumes unknown to the cluster. Pure.
 *
 * The cluster can lose its record of a volume, for example when the only manager is lost. A mirror
 * or standby copy of that volume is then called stray. It may be the last copy of the data. Tasks
 * therefore wait for the user's decision, instead of starting with an empty volume. */
#ifndef NODE_MANAGER_STORAGE_CLAIMS_STRAY_H
#define NODE_MANAGER_STORAGE_CLAIMS_STRAY_H

#include "node/manager/storage/claims/wanted.h"

struct stray_copy {
    const struct node *node; /* the node that has the copy; NULL if no copy was found */
    const char *name;        /* the copy's volume name, of the form NAME.copied-ID; borrowed */
    bool is_pending;         /* the copy is not yet listed by `volume ls` on its node */
};

/* Returns whether `name` is a stray copy. It must have the form NAME.copied-ID, and both NAME and
 * NAME.copied-ID must be unknown to the store. */
bool copy_is_stray(const struct store *s, const char *name);

/* Looks for a stray copy of volume `w` that must keep tasks from starting. If there is none, the
 * result's `node` is NULL. Tasks never wait for a cache, or for a volume of which each node has its
 * own directory.
 *
 * Tasks need not wait either if some node lists a volume with the original name, because they can
 * use that one. However, a copy with `is_pending` always makes them wait: the listed volume may
 * then be just the empty directory on which that copy was mounted. */
struct stray_copy stray_copy_awaited(const struct store *s, const struct wanted_volume *w);

/* Returns a text that says where the copy is and what the user can do. The caller must name the
 * volume before this text. */
struct errmsg stray_copy_advice(const struct stray_copy *c);

#endif /* NODE_MANAGER_STORAGE_CLAIMS_STRAY_H */
