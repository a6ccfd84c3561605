/* base/sys/proc_file.h - Reads the files under /proc/PID, in which Linux describes a process. */
#ifndef BASE_SYS_PROC_FILE_H
#define BASE_SYS_PROC_FILE_H

#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"

/* Appends the contents of /proc/PID/NAME to `out`; `name` is, for example, "net/tcp". Returns
 * -ENOENT if the file or process does not exist or the system is not Linux, and ERR_TOO_LARGE if
 * the contents do not fit. */
NODISCARD int proc_file_read(int64_t pid, const char *name, struct buf *out);

/* The same for a regular file at `path` as the process sees it. No link leads out of its root. */
NODISCARD int proc_root_file_read(int64_t pid, const char *path, struct buf *out);

/* Returns a stream socket in the network namespace of the process, or a negative errno value. */
NODISCARD int proc_socket_open(int64_t pid, int family);

#endif /* BASE_SYS_PROC_FILE_H */
