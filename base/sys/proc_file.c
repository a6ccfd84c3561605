/* Reads a file under /proc/PID. */
#include "base/sys/proc_file.h"

#include <fcntl.h>

#include "base/sys/file.h"

int proc_file_read(int64_t pid, const char *name, struct buf *out)
{
    return file_read(AT_FDCWD, path_of("/proc/%lld/%s", (long long)pid, name).text, out);
}
