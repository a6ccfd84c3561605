/* node/manager/claims/mirror_size.h - Chooses the size of a mirrored volume for which no label gives
 * one, and decides when that volume grows. Pure.
 *
 * Its images are thin, and as large as its first disk's free space. If that is little, both nodes
 * allocate the whole size, so the volume begins small and grows ahead of its files. It never shrinks. */
#ifndef NODE_MANAGER_CLAIMS_MIRROR_SIZE_H
#define NODE_MANAGER_CLAIMS_MIRROR_SIZE_H

#include "node/manager/claims/claims.h"

/* Returns the size that the mirrored volume should have now, which is its present size or a larger one. */
uint64_t mirror_size_next(const struct plan *p, const struct volume *v);

/* Records the space that a thin holder reports. */
void mirror_size_follow_holder(struct volume_mirror *m, const struct mirror_status *s);

/* Returns the new size for a mirrored volume that must grow to at least `needed` bytes for incoming
 * files. */
uint64_t mirror_size_to_hold(const struct plan *p, const struct volume *v, uint64_t needed);

/* Whether the mirrored volume needs to grow, but node `n` lacks the disk space for even the
 * smallest step. `n` may be NULL. */
bool mirror_size_is_blocked_by(const struct volume *v, const struct node *n);
/* Returns the free space that a node must have beside a copy of `v`, so that it does not block `v` at once. */
uint64_t mirror_size_spare(const struct volume *v);

/* If the mirrored volume needs to grow but cannot, returns whichever of its two nodes has less free
 * space. Otherwise returns NULL. */
const struct node *mirror_size_blocker(const struct plan *p, const struct volume *v);

#endif /* NODE_MANAGER_CLAIMS_MIRROR_SIZE_H */
