/* node/worker/host/start_guard.h - Holds a start of the daemon back where systemd would start it too
 * often or too early. */
#ifndef NODE_WORKER_HOST_START_GUARD_H
#define NODE_WORKER_HOST_START_GUARD_H

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/units.h"

#define START_FREE_FAILURES 3  /* in a row, after which the daemon still starts at once */
#define START_PAUSE_MAX_S   30 /* below systemd's limit of 90 s for a start */
#define START_STABLE_S      30 /* a daemon that has run this long ends a row of failures */

/* The file `starts` in the run directory has the time of the last start, and the number of failures
 * before it. It is absent after a clean stop and during a pause, so `systemctl restart` never waits.
 * If it cannot be written, there is no pause. */

/* Removes the file, and returns how many starts in a row have failed. */
unsigned starts_take_failures(const char *run_dir, mono_ns now);
unsigned starts_pause_s(unsigned failures);
void starts_note(const char *run_dir, unsigned failures, mono_ns now);
void starts_forget(const char *run_dir);

/* Fails if the file `fstab` has a file system for `dir` that the file `mounts` lacks. An entry with
 * `noauto` does not count.  ERR_UNAVAILABLE */
NODISCARD int start_check_mounts(const char *dir, const char *fstab, const char *mounts,
                                 struct errmsg *why);

#endif /* NODE_WORKER_HOST_START_GUARD_H */
