/* base/text/encoding.h - Turns the bytes of a text file into UTF-8, and quotes text for a shell. Pure.
 *
 * A text file is UTF-8, or UTF-16 with a byte-order mark. No other encoding is guessed. A byte that is
 * not UTF-8 is harmless in a comment, and only a parser knows what a comment is. So text_decode() leaves
 * such bytes as they are, and each parser refuses them in the text that it uses.
 *
 * An error has the form "NAME:LINE: cause; way out", and never quotes the text. */
#ifndef BASE_TEXT_ENCODING_H
#define BASE_TEXT_ENCODING_H

#include "base/buf.h"
#include "base/errmsg.h"

#define TEXT_NOT_UTF8 "the line is not UTF-8; save the file in that encoding"

bool text_is_utf16(struct slice start); /* it begins with one of the two byte-order marks */

/* Fills the empty `out` with the text, without a byte-order mark. A NUL follows, which its length does
 * not count.  ERR_MALFORMED (a NUL in the text, or broken UTF-16), ERR_TOO_LARGE, -ENOMEM */
NODISCARD int text_decode(const char *name, struct slice bytes, struct buf *out,
                          struct errmsg *why);

/* The same for a key, a password or a file of credentials. It also loses the blanks at the ends of
 * its lines, and the empty lines around it. */
NODISCARD int text_decode_key(const char *name, struct slice bytes, struct buf *out,
                              struct errmsg *why);

/* For a format whose only comments are lines that begin with '#': all other lines must be UTF-8.
 *   ERR_MALFORMED */
NODISCARD int text_check_lines(const char *name, const char *text, struct errmsg *why);

/* Whether `start` ends with a whole line, in the encoding that it begins with. */
bool text_ends_line(struct slice start);

/* Appends `text` in single quotes, as one word of a POSIX shell. Fails as buf_put(). */
void text_put_shell_word(struct buf *out, const char *text);

#endif /* BASE_TEXT_ENCODING_H */
