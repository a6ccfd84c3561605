/* base/sys/text_file.h - Reads a text file that a person has written. */
#ifndef BASE_SYS_TEXT_FILE_H
#define BASE_SYS_TEXT_FILE_H

#include "base/text/encoding.h"
#include "base/units.h"

#define TEXT_FILE_LEN_MAX (4 * MIB)

/* As text_decode(). The limit of `out` also bounds the file.  And the errors of file_read() */
NODISCARD int text_file_read(const char *path, struct buf *out, struct errmsg *why);

#endif /* BASE_SYS_TEXT_FILE_H */
