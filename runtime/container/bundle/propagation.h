/* runtime/container/bundle/propagation.h - Makes shared and slave bind mounts work on a hybrid
 * host, one with controllers in both cgroup v1 and v2.
 *
 * There the OCI runtime has a mount namespace of its own (host/mountns.h), from which nothing reaches
 * the host. So such a source is copied from the host's namespace, with its propagation, and stays in
 * the bundle until the OCI runtime has mounted it. On a thread. */
#ifndef RUNTIME_CONTAINER_BUNDLE_PROPAGATION_H
#define RUNTIME_CONTAINER_BUNDLE_PROPAGATION_H

#include "runtime/container/launch.h"

/* Replaces the paths of such sources. Call propagation_release() also after an error. */
NODISCARD int propagation_prepare(const struct container *c, struct sources *sources,
                                  struct errmsg *f);

/* Removes the copies, if there are any, and nothing of the host. */
void propagation_release(const struct container *c);

#endif /* RUNTIME_CONTAINER_BUNDLE_PROPAGATION_H */
