/* node/manager/storage/claims/mirror_size.h - Chooses the size of a mirrored volume for which no label gives
 * one, and decides when that volume grows. Pure.
 *
 * Both nodes allocate the whole size, so a volume begins small and grows ahead of its files. It never shrinks. */
#ifndef NODE_MANAGER_STORAGE_CLAIMS_MIRROR_SIZE_H
#define NODE_MANAGER_STORAGE_CLAIMS_MIRROR_SIZE_H

#include "node/manager/storage/storage.h"

/* Returns the size that the mirrored volume should have now, which is its present size or a larger one. */
uint64_t mirror_size_next(const struct plan *p, const struct volume *v);

/* Returns the new size for a mirrored volume that must grow to at least `needed` bytes for incoming
 * files. */
uint64_t mirror_size_to_hold(const struct plan *p, const struct volume *v, uint64_t needed);

/* Whether the mirrored volume needs to grow, but node `n` lacks the disk space for even the
 * smallest step. `n` may be NULL. */
bool mirror_size_is_blocked_by(const struct volume *v, const struct node *n);
/* This much free space on a node lets a mirrored volume grow by at least the smallest step. */
#define MIRROR_SIZE_SPARE (256 * (uint64_t)MIB)

/* If the mirrored volume needs to grow but cannot, returns whichever of its two nodes has less free
 * space. Otherwise returns NULL. */
const struct node *mirror_size_blocker(const struct plan *p, const struct volume *v);

#endif /* NODE_MANAGER_STORAGE_CLAIMS_MIRROR_SIZE_H */
