/* runtime/withdrawal.h - Takes a volume out of use while its data is moved, replaced or unmounted.
 *
 * A volume has more users than the containers that run. A copy of files (files.h) has its own mounts of a
 * container's volumes, and keeps them when the container stops. And a stopped container can be started at any time.
 * The rules of runtime.h apply. */
#ifndef RUNTIME_WITHDRAWAL_H
#define RUNTIME_WITHDRAWAL_H

#include "base/collections/list.h"
#include "base/errmsg.h"
#include "runtime/runtime.h"

/* The caller owns it, and ends it before the runtime closes. A zeroed one has not begun. */
struct withdrawal {
    struct list link;
    char volume[CONTAINER_NAME_LEN_MAX + 1];
};

/* Cancels the copies that use the volume. Until withdrawal_end(), the containers that mount it neither start nor
 * begin a copy (ERR_UNAVAILABLE). Containers that run or are starting are left to the caller. Both calls may be
 * repeated. */
void withdrawal_begin(struct withdrawal *w, struct runtime *rt, const char *volume);
void withdrawal_end(struct withdrawal *w);

/*   ERR_UNAVAILABLE: the volume is withdrawn */
NODISCARD int runtime_volume_check_withdrawn(const struct runtime *rt, const char *volume,
                                             struct errmsg *f);

/* Makes the copies of all containers that mount the volume fail with ERR_UNAVAILABLE. Returns whether any such
 * copy has yet to end; it may still change files until then. */
bool runtime_cancel_copies(struct runtime *rt, const char *volume);

bool container_mounts_volume(const struct container_info *c, const char *volume);

#endif /* RUNTIME_WITHDRAWAL_H */
