/* base/text/scan.h - Compares texts that have no NUL, and takes them apart from the front. */
#ifndef BASE_TEXT_SCAN_H
#define BASE_TEXT_SCAN_H

#include "base/slice.h"

bool slice_is(struct slice s, const char *text);
bool slice_is_any_case(struct slice s, const char *text); /* of ASCII letters, in every locale */

/* Removes `prefix` from the front of *s; false: *s does not begin with it, and stays as it is. */
bool slice_strip(struct slice *s, const char *prefix);

/* Returns the part before the first `separator`, or all, and leaves the part behind it in *s. */
struct slice slice_cut(struct slice *s, char separator);

/* The value of a hexadecimal digit in either case; -1 for any other byte. */
int hex_value(uint8_t c);

static inline char ascii_lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

#endif /* BASE_TEXT_SCAN_H */
