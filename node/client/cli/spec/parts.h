/* node/client/cli/spec/parts.h - Some options take a value of several parts: "type=volume,source=data,target=/data".
 * Pure.
 *
 * What `--mount`, `--network`, `--secret`, `--config` and `--publish` take. Each part is
 * NAME=VALUE, or NAME alone for a flag; a table has the place of each. */
#ifndef NODE_CLIENT_CLI_SPEC_PARTS_H
#define NODE_CLIENT_CLI_SPEC_PARTS_H

#include "node/client/cli/spec/value.h"

/* Puts each part of `text` into `object`. `rows` has a row for each name of a part and ends with a
 * NULL one.  ERR_INVALID: the reason has been printed */
NODISCARD int spec_parts_read(const char *option, const char *text, const struct spec_row *rows,
                              json_t *object);

#endif /* NODE_CLIENT_CLI_SPEC_PARTS_H */
