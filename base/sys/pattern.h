/* base/sys/pattern.h - Matches texts against regular expressions that users have written. Not pure:
 * the C library matches by the locale. */
#ifndef BASE_SYS_PATTERN_H
#define BASE_SYS_PATTERN_H

#define PATTERN_LEN_MAX 256

/* `wanted` is an extended regular expression, which may match anywhere. One that is invalid or too
 * costly counts as plain text. */
bool pattern_matches(const char *wanted, const char *value);

/* Whether `name` is among `names` ("a,b") or matches `pattern`. Either may be empty or NULL. */
bool pattern_selects(const char *name, const char *names, const char *pattern);

#endif /* BASE_SYS_PATTERN_H */
