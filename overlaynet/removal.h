/* overlaynet/removal.h - Takes the networks off a host on which no daemon and no container runs. */
#ifndef OVERLAYNET_REMOVAL_H
#define OVERLAYNET_REMOVAL_H

#include "base/attr.h"
#include "base/errmsg.h"

/* Ends the process that carries the traffic, and undoes what overlay.h and services.h have left in the
 * thread's namespace: settings, then rules, then interfaces and namespaces. It stops at the first step
 * that fails, so the rules stay as long as the host forwards for Shoal, and it may be called again.
 * The directories are those of overlay_config. If no overlay was opened with `run_dir` in this namespace,
 * the kernel is left alone: what is there belongs to another daemon. Blocks. */
NODISCARD int overlay_remove_from_host(const char *state_dir, const char *run_dir,
                                       struct errmsg *why);

#endif /* OVERLAYNET_REMOVAL_H */
