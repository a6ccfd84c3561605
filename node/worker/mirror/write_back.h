/* node/worker/mirror/write_back.h - Writes a mounted volume back within its write delay, so that the mirror
 * also gets what no program syncs, whatever the host's settings for dirty pages are.
 *
 * Each mount has its own write-back process. The copy's process cannot do this work, because it
 * would wait for itself. Nor can the daemon, because writes continue while it is down. */
#ifndef NODE_WORKER_MIRROR_WRITE_BACK_H
#define NODE_WORKER_MIRROR_WRITE_BACK_H

#include "base/errmsg.h"
#include "base/sys/clock.h"

/* Flushes the volume on `target` periodically, until it is unmounted. Returns at once if the copy
 * in `dir` has a write-back process already. The calling process must exit afterwards. */
NODISCARD int write_back_run(const char *dir, const char *target, struct errmsg *why);

/* Returns the time before which all writes are flushed, or MONO_NEVER if the copy in `dir` has no
 * write-back process. It never blocks on the volume. */
mono_ns write_back_progress(const char *dir);

/* Returns the write delay that the copy's write-back process applies, in seconds. A process of
 * 0.14.0 always applies 1. */
uint32_t write_back_delay(const char *dir);

#endif /* NODE_WORKER_MIRROR_WRITE_BACK_H */
