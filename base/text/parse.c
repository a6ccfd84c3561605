#include "base/text/parse.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static bool take_digits(const char **at, int base, uint64_t min, uint64_t max, uint64_t *out)
{
    char *end;
    uint64_t n;

    if (**at < '0' || **at >= '0' + base)
        return false;
    errno = 0;
    n = strtoull(*at, &end, base);
    if (errno != 0 || n < min || n > max)
        return false;
    *at = end;
    *out = n;
    return true;
}

bool take_uint(const char **at, uint64_t min, uint64_t max, uint64_t *out)
{
    return take_digits(at, 10, min, max, out);
}

bool take_int(const char **at, int64_t min, int64_t max, int64_t *out)
{
    char *end;
    int64_t n;

    errno = 0;
    n = strtoll(*at, &end, 10);
    if (errno != 0 || end == *at || n < min || n > max)
        return false;
    *at = end;
    *out = n;
    return true;
}

bool take_real(const char **at, double min, double max, double *out)
{
    char *end;
    double n = strtod(*at, &end);

    if (end == *at || !(n >= min && n <= max)) /* also NaN */
        return false;
    *at = end;
    *out = n;
    return true;
}

size_t leading_digits(struct slice text, size_t digits_max, uint64_t *out)
{
    size_t n = 0;

    for (*out = 0; n < MIN(text.len, digits_max) && text.ptr[n] >= '0' && text.ptr[n] <= '9'; n++)
        *out = *out * 10 + (uint64_t)(text.ptr[n] - '0');
    return n;
}

bool take_range(const char **at, uint64_t max, uint64_t *first, uint64_t *last)
{
    const char *p = *at;
    uint64_t low, high;

    if (!take_uint(&p, 0, max, &low))
        return false;
    high = low;
    if (p[0] == '-' && p[1] >= '0' && p[1] <= '9') {
        p++;
        if (!take_uint(&p, low, max, &high))
            return false;
    }
    *at = p;
    *first = low;
    *last = high;
    return true;
}

bool parse_uint(const char *text, uint64_t min, uint64_t max, uint64_t *out)
{
    return text[strspn(text, "0123456789")] == '\0' && take_uint(&text, min, max, out);
}

bool parse_octal(const char *text, uint64_t max, uint64_t *out)
{
    return text[strspn(text, "01234567")] == '\0' && take_digits(&text, 8, 0, max, out);
}

bool parse_int(const char *text, int64_t min, int64_t max, int64_t *out)
{
    int64_t n;

    if (!take_int(&text, min, max, &n) || *text != '\0')
        return false;
    *out = n;
    return true;
}

bool parse_real(const char *text, double min, double max, double *out)
{
    double n;

    if (!take_real(&text, min, max, &n) || *text != '\0')
        return false;
    *out = n;
    return true;
}

/* In either case; moves behind it. */
static bool take_letter(const char **at, char lower)
{
    bool found = **at == lower || **at == lower - 'a' + 'A';

    *at += found;
    return found;
}

bool parse_size(const char *text, uint64_t *out)
{
    static const char units[] = "bkmgt";
    unsigned unit = 0;
    double n;

    if (!take_real(&text, 0, 0x1p63, &n))
        return false;
    text += text[0] == ' ' && text[1] != '\0';
    while (*text != '\0' && !take_letter(&text, units[unit]))
        if (units[++unit] == '\0')
            return false;
    (void)take_letter(&text, 'i');
    (void)take_letter(&text, 'b');
    if (*text != '\0')
        return false;
    n *= (double)(UINT64_C(1) << 10 * unit);
    if (n >= 0x1p63)
        return false;
    *out = (uint64_t)n;
    return true;
}

uint64_t leading_uint(const char *text)
{
    return strtoull(text, NULL, 10);
}

int64_t leading_int(const char *text)
{
    return strtoll(text, NULL, 10);
}
