/* base/sys/proc_file.h - Reads what Linux shows of a process in /proc. */
#ifndef BASE_SYS_PROC_FILE_H
#define BASE_SYS_PROC_FILE_H

#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"

/* Appends the contents of /proc/PID/NAME; `name` is, for example, "net/tcp".
 *   -ENOENT: no such file or process, or not Linux; ERR_TOO_LARGE */
NODISCARD int proc_file_read(int64_t pid, const char *name, struct buf *out);

#endif /* BASE_SYS_PROC_FILE_H */
