/* base/text/parse.h - Parses numbers and sizes from text.
 *
 * parse_*() read the whole text, take_*() a part of it. They return false and change nothing if it
 * is not such a number or is outside the bounds, which are inclusive. */
#ifndef BASE_TEXT_PARSE_H
#define BASE_TEXT_PARSE_H

#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"

/* Decimal digits and nothing else. */
NODISCARD bool parse_uint(const char *text, uint64_t min, uint64_t max, uint64_t *out);
NODISCARD bool parse_octal(const char *text, uint64_t max, uint64_t *out);

/* White space and a sign may come first. */
NODISCARD bool parse_int(const char *text, int64_t min, int64_t max, int64_t *out);
NODISCARD bool parse_real(const char *text, double min, double max, double *out);

/* "512", "10m", "10MB", "1.5GiB": b, k, m, g and t in either case, all powers of 1024. The result
 * is at most INT64_MAX. */
NODISCARD bool parse_size(const char *text, uint64_t *out);

/* As parse_uint(), parse_int() and parse_real(), for a number at *at; moves *at behind it. */
NODISCARD bool take_uint(const char **at, uint64_t min, uint64_t max, uint64_t *out);
NODISCARD bool take_int(const char **at, int64_t min, int64_t max, int64_t *out);
NODISCARD bool take_real(const char **at, double min, double max, double *out);

/* The decimal number that a text without a NUL begins with, of at most `digits_max` (up to 19) digits.
 * Returns how many it has read; with none, *out is 0. */
size_t leading_digits(struct slice text, size_t digits_max, uint64_t *out);

/* "80" or "80-89", in ascending order. A dash that no digit follows is left at *at. */
NODISCARD bool take_range(const char **at, uint64_t max, uint64_t *first, uint64_t *last);

/* The number that the text begins with, after white space: 0 if there is none, the nearest value if
 * it does not fit. For what the kernel prints, and where a wrong text is not an error. */
uint64_t leading_uint(const char *text);
int64_t leading_int(const char *text);

#endif /* BASE_TEXT_PARSE_H */
