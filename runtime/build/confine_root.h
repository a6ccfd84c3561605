/* runtime/build/confine_root.h - Sets up the root file system in which buildah is confined, so that
 * a build cannot reach the host's files. confine.h lists what is in it. */
#ifndef RUNTIME_BUILD_CONFINE_ROOT_H
#define RUNTIME_BUILD_CONFINE_ROOT_H

#include "base/errmsg.h"
#include "runtime/build/confine.h"

#define CONFINE_REAL_RUNTIME "/shoal/runtime"
#define CONFINE_STEP_NETNS   "/shoal/network" /* that of the caller of confine_enter_root() */

/* For a process with one thread and its own mount and PID namespaces. */
NODISCARD int confine_enter_root(const struct confinement *c, struct errmsg *f);

/* In that root: whether a step may have `path` mounted. Not what steers the kernel, or contains it. */
bool confine_may_mount(const char *path);

#endif /* RUNTIME_BUILD_CONFINE_ROOT_H */
