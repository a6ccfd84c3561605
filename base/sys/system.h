/* base/sys/system.h - What Linux does better than POSIX. linux.c serves the whole program, and posix/posix.c
 * the portable client, also on Linux, where it is tested. Both also define some functions of clock.h,
 * process.h and socket.h. If the client calls one that only linux.c has, it does not link. */
#ifndef BASE_SYS_SYSTEM_H
#define BASE_SYS_SYSTEM_H

#include <sys/socket.h>
#include <sys/types.h>

#include "base/attr.h"

/* The descriptors close on exec. A failure is negative, and leaves errno set. */
NODISCARD int system_pipe(int fds[2]);
NODISCARD int system_unnamed_file(const char *name);

/* With this address, bind(2) chooses a free one that only this machine reaches. Returns its length. */
socklen_t system_any_local_address(struct sockaddr *out);

/* For both: waitpid(2) that no signal interrupts. */
NODISCARD int process_reap(pid_t pid, int *out_status);

#endif /* BASE_SYS_SYSTEM_H */
