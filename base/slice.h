/* base/slice.h - Defines the slice, a pointer to bytes with their length, and small helpers for
 * strings. A slice borrows and never owns. */
#ifndef BASE_SLICE_H
#define BASE_SLICE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *ptr; /* may be NULL when len is 0 */
    size_t len;
};

static inline struct slice slice_of(const void *ptr, size_t len)
{
    return (struct slice){ .ptr = ptr, .len = len };
}

static inline struct slice slice_of_str(const char *s)
{
    return slice_of(s, s == NULL ? 0 : strlen(s));
}

static inline const char *str_or_empty(const char *s)
{
    return s == NULL ? "" : s;
}

static inline bool str_is_empty(const char *s)
{
    return s == NULL || s[0] == '\0';
}

/* `otherwise` if `s` is empty; str_or(s, NULL) suits an interface where NULL means "not given". */
static inline const char *str_or(const char *s, const char *otherwise)
{
    return str_is_empty(s) ? otherwise : s;
}

static inline bool slice_equal(struct slice a, struct slice b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.ptr, b.ptr, a.len) == 0);
}

#endif /* BASE_SLICE_H */
