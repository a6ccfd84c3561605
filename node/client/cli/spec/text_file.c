/* Reads a text file in any of the encodings in which editors save it. */
#include "node/client/cli/spec/text_file.h"

#include <fcntl.h>

#include "base/sys/file.h"

int text_file_read(const char *path, struct buf *out, enum text_encoding *encoding)
{
    struct buf raw;
    int rc;

    buf_init(&raw, TEXT_FILE_LEN_MAX);
    rc = file_read(AT_FDCWD, path, &raw);
    if (rc == 0)
        rc = text_decode(buf_slice(&raw), out, encoding);
    buf_deinit(&raw);
    return rc;
}
