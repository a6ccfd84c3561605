/* runtime/container/bundle/sharing.h - Finds what a container shares at its start: devices, namespaces of other
 * containers, shared memory. On a thread. */
#ifndef RUNTIME_CONTAINER_BUNDLE_SHARING_H
#define RUNTIME_CONTAINER_BUNDLE_SHARING_H

#include "runtime/container/runtime_impl.h"

struct sharing {
    struct path pidns, ipcns, shm;
    struct device_edits edits; /* the caller's to free in any case */
};

/* Fills the zeroed `s`, and lets `in` borrow from it. launch_clean_up() unmounts the shared memory.
 *   ERR_CONFLICT: the other container is not running; ERR_INVALID */
NODISCARD int sharing_prepare(const struct container *c, struct sharing *s, struct spec_input *in,
                              struct errmsg *f);

#endif /* RUNTIME_CONTAINER_BUNDLE_SHARING_H */
