/* Reads a text file that a person has written. */
#include "base/sys/text_file.h"

#include <fcntl.h>

#include "base/err.h"
#include "base/sys/file.h"

int text_file_read(const char *path, struct buf *out, struct errmsg *why)
{
    struct buf raw;
    int rc;

    buf_init(&raw, out->limit);
    rc = file_read(AT_FDCWD, path, &raw);
    if (rc == 0)
        rc = text_decode(path, buf_slice(&raw), out, why);
    else
        (void)errmsg_system(why, rc, "cannot read %.400s", path);
    buf_wipe(&raw);
    return rc == ERR_TOO_LARGE ? errmsg_set(why, rc, "%.400s: must be smaller than %zu KiB", path,
                                            (size_t)(out->limit / KIB))
                               : rc;
}
