/* mirror/guard.h - The guard is the process that freezes the tasks whose leases have ended, and thaws them
 * when a lease is renewed. It needs no daemon: docs/decisions/leases.md. */
#ifndef MIRROR_GUARD_H
#define MIRROR_GUARD_H

#include "mirror/state/leases.h"

/* The guard is started with the directory of the leases open here, and with its lock. */
enum { GUARD_DIR_FD = 3 };

/* Reads the file of leases in that directory. The caller owns *out.  -ENOENT, ERR_MALFORMED, .. */
NODISCARD int guard_read_leases(int dir_fd, struct leases *out);

/* Returns when there is nothing left to guard. */
void guard_leases(void);

/* For the process of a copy, which has the copy's file `state` open as `state_fd`. */
void guard_tell_cut_off(int state_fd, bool is_cut_off);

#endif /* MIRROR_GUARD_H */
