/* node/client/cli/spec/text_file.h - Reads a text file in any encoding of base/text/encoding.h. */
#ifndef NODE_CLIENT_CLI_SPEC_TEXT_FILE_H
#define NODE_CLIENT_CLI_SPEC_TEXT_FILE_H

#include "base/text/encoding.h"
#include "base/units.h"

#define TEXT_FILE_LEN_MAX (4 * MIB)

/* As text_decode().  And libuv's codes */
NODISCARD int text_file_read(const char *path, struct buf *out, enum text_encoding *encoding);

#endif /* NODE_CLIENT_CLI_SPEC_TEXT_FILE_H */
