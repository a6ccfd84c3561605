/* node/client/cli/spec/text_file.h - This reader takes text files as people save them: UTF-8 or UTF-16, with or
 * without a byte-order
 * mark, or in the code page of Western Windows. */
#ifndef NODE_CLIENT_CLI_SPEC_TEXT_FILE_H
#define NODE_CLIENT_CLI_SPEC_TEXT_FILE_H

#include "base/buf.h"
#include "base/units.h"

#define TEXT_FILE_LEN_MAX (4 * MIB)

enum text_encoding { TEXT_UTF8, TEXT_UTF16, TEXT_WINDOWS_1252 };

/* Appends `bytes` as UTF-8, and a NUL.  ERR_MALFORMED (UTF-16 that ends or is paired wrongly),
 * ERR_TOO_LARGE, -ENOMEM */
NODISCARD int text_decode(struct slice bytes, struct buf *out, enum text_encoding *encoding);

/* The same of a file.  And libuv's codes */
NODISCARD int text_file_read(const char *path, struct buf *out, enum text_encoding *encoding);

#endif /* NODE_CLIENT_CLI_SPEC_TEXT_FILE_H */
