/* mirror/write_back.h - Flushes a mounted volume periodically, so that every write
 * reaches the mirror within a set time, the "write delay". This works even if the application never
 * calls fsync(), and does not depend on the host's settings for dirty pages.
 *
 * Each mount has a dedicated write-back process, because neither existing process can do the job:
 *   - The process that serves the disk image would deadlock, since it handles the flush's I/O.
 *   - The daemon may be down while containers keep writing. */
#ifndef MIRROR_WRITE_BACK_H
#define MIRROR_WRITE_BACK_H

#include "base/errmsg.h"
#include "base/sys/clock.h"

/* Periodically flushes the volume mounted on `target`, until it is unmounted. `dir` is the
 * directory of this node's copy of the volume. Returns at once if another process is already
 * flushing that copy. The calling process must exit when this function returns. */
NODISCARD int write_back_run(const char *dir, const char *target, struct errmsg *why);

/* Returns the time at which the last successful flush began; all earlier writes have been flushed.
 * Until the first flush, returns 0. Returns
 * MONO_NEVER if the copy in `dir` has no write-back process. Never blocks on the volume. */
mono_ns write_back_progress(const char *dir);

/* Returns the write delay in effect for the copy in `dir`, in seconds. If the copy's write-back
 * process still runs Shoal 0.14.0, the delay is always 1 second. */
uint32_t write_back_delay(const char *dir);

#endif /* MIRROR_WRITE_BACK_H */
