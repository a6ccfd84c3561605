/* base/text/encoding.h - Takes text as people save it: UTF-8 or UTF-16, with or without a byte-order mark, or in
 * the code page of Western Windows. Also quotes text for a shell. Pure. */
#ifndef BASE_TEXT_ENCODING_H
#define BASE_TEXT_ENCODING_H

#include "base/buf.h"

enum text_encoding { TEXT_UTF8, TEXT_UTF16, TEXT_WINDOWS_1252 };

/* Appends `bytes` as UTF-8, and a NUL.  ERR_MALFORMED (UTF-16 that ends or is paired wrongly),
 * ERR_TOO_LARGE, -ENOMEM */
NODISCARD int text_decode(struct slice bytes, struct buf *out, enum text_encoding *encoding);

/* Appends a key, a password or a file of credentials without what editors add to it: UTF-16, a
 * byte-order mark, blanks at the ends of lines, and empty lines around it. Other bytes stay, so a
 * key need not be text. Appends no NUL.  1: it was UTF-16; 0; ERR_TOO_LARGE, -ENOMEM */
NODISCARD int text_decode_key(struct slice bytes, struct buf *out);

/* Whether `start` ends with a whole line, in the encoding that it begins with. */
bool text_ends_line(struct slice start);

/* Appends `text` in single quotes, as one word of a POSIX shell. Fails as buf_put(). */
void text_put_shell_word(struct buf *out, const char *text);

#endif /* BASE_TEXT_ENCODING_H */
