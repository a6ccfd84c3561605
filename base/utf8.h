/* base/utf8.h - Validates and repairs UTF-8 as RFC 3629 defines it: no overlong forms, no
 * surrogates. */
#ifndef BASE_UTF8_H
#define BASE_UTF8_H

#include <stddef.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"

/* Length of the valid sequence that `bytes` starts with, 1 to 4; 0 when there is none. */
size_t utf8_sequence_len(struct slice bytes);

bool utf8_is_valid(struct slice bytes);

/* Appends the text with U+FFFD in place of each byte that is not part of a valid sequence.
 *   ERR_TOO_LARGE, -ENOMEM */
NODISCARD int utf8_clean(struct slice text, struct buf *out);

/* Puts '?' in place of each such byte, for a message in a buffer of a fixed size. */
void utf8_repair(char *text);

#endif /* BASE_UTF8_H */
