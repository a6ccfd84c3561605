/* base/text/scan.c - Compares and cuts slices of text; an empty one may have no pointer. */
#include "base/text/scan.h"

bool slice_is(struct slice s, const char *text)
{
    return slice_equal(s, slice_of_str(text));
}

bool slice_is_any_case(struct slice s, const char *text)
{
    size_t i = 0;

    while (i < s.len && text[i] != '\0' && ascii_lower((char)s.ptr[i]) == ascii_lower(text[i]))
        i++;
    return i == s.len && text[i] == '\0';
}

bool slice_strip(struct slice *s, const char *prefix)
{
    size_t len = strlen(prefix);

    if (s->len < len || !slice_equal(slice_of(s->ptr, len), slice_of(prefix, len)))
        return false;
    *s = slice_of(s->ptr + len, s->len - len);
    return true;
}

struct slice slice_cut(struct slice *s, char separator)
{
    const uint8_t *found = s->len == 0 ? NULL : memchr(s->ptr, separator, s->len);
    struct slice head = slice_of(s->ptr, found == NULL ? s->len : (size_t)(found - s->ptr));
    size_t used = head.len + (found != NULL);

    if (used > 0)
        *s = slice_of(s->ptr + used, s->len - used);
    return head;
}

int hex_value(uint8_t c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}
