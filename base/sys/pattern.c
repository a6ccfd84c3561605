#include "base/sys/pattern.h"

#include <regex.h>
#include <string.h>

#include "base/slice.h"

#define DOUBLINGS_MAX 4

/* What the C library matches in linear time. It compiles X+ as XX*, so each + after a group or after
 * another repetition may double the size. */
static bool is_safe_pattern(const char *text)
{
    unsigned doublings = 0;

    for (const char *p = text; *p != '\0'; p++) {
        doublings += p[1] == '+' && strchr(")+*?", *p) != NULL;
        if (*p == '{' || (*p == '\\' && p[1] >= '0' && p[1] <= '9'))
            return false;
    }
    return doublings <= DOUBLINGS_MAX && strlen(text) <= PATTERN_LEN_MAX;
}

bool pattern_matches(const char *wanted, const char *value)
{
    regex_t pattern;
    bool found;

    if (!is_safe_pattern(wanted) || regcomp(&pattern, wanted, REG_EXTENDED | REG_NOSUB) != 0)
        return strstr(value, wanted) != NULL;
    found = regexec(&pattern, value, 0, NULL, 0) == 0;
    regfree(&pattern);
    return found;
}

bool pattern_selects(const char *name, const char *names, const char *pattern)
{
    for (size_t len; names != NULL && *names != '\0'; names += len + (names[len] == ',')) {
        len = strcspn(names, ",");
        if (strncmp(name, names, len) == 0 && name[len] == '\0')
            return true;
    }
    return !str_is_empty(pattern) && pattern_matches(pattern, name);
}
