/* base/sys/proc_file.h - Reads what Linux shows of a process in /proc. */
#ifndef BASE_SYS_PROC_FILE_H
#define BASE_SYS_PROC_FILE_H

#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"

/* Appends a file such as "net/tcp".  -ENOENT: also without such a process, and on other systems; ERR_TOO_LARGE */
NODISCARD int proc_file_read(int64_t pid, const char *name, struct buf *out);

#endif /* BASE_SYS_PROC_FILE_H */
