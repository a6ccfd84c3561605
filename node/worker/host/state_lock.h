/* node/worker/host/state_lock.h - Allows only one daemon per state directory, by a lock on the file
 * STATE/lock.
 *
 * The kernel knows the holder and releases the lock when that process exits, however it exits. The
 * lock is the process's (fcntl): children do not inherit it, and no other descriptor of the file
 * may be opened and closed in the process. */
#ifndef NODE_WORKER_HOST_STATE_LOCK_H
#define NODE_WORKER_HOST_STATE_LOCK_H

#include "base/attr.h"

/* Makes the directory and the file. Returns a descriptor, which holds what is locked with it until
 * the process ends; or a negative errno. */
NODISCARD int state_lock_open(const char *state_dir);

/* ERR_IN_USE: another process has it */
NODISCARD int state_lock_take(int lock);

/* Waits until the holder has exited. */
NODISCARD int state_lock_wait(int lock);

/* Sends the signal to the process that holds the lock, and to no other.  -ESRCH: none does */
NODISCARD int state_lock_signal(int lock, int signal);

#endif /* NODE_WORKER_HOST_STATE_LOCK_H */
