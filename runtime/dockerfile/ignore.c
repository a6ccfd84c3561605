/* runtime/dockerfile/ignore.c - Matches paths against the rules of a .dockerignore.
 *
 * A rule is '+' (an exception) or '-', and a pattern without empty parts, "." and "..". Matching
 * keeps the set of places in the path that the pattern so far can end at, so that no pattern takes
 * long. */
#include "runtime/dockerfile/ignore.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/utf8.h"

/* --- Lines */

static struct slice cut(struct slice *text, char separator)
{
    const uint8_t *end = memchr(text->ptr, separator, text->len);
    struct slice part = slice_of(text->ptr, end == NULL ? text->len : (size_t)(end - text->ptr));
    size_t taken = part.len + (end != NULL);

    *text = slice_of(text->ptr + taken, text->len - taken);
    return part;
}

static struct slice trim(struct slice text)
{
    while (text.len > 0 && isspace(text.ptr[0]))
        text = slice_of(text.ptr + 1, text.len - 1);
    while (text.len > 0 && isspace(text.ptr[text.len - 1]))
        text.len--;
    return text;
}

/* Returns the length; 0: it names nothing inside the context. */
static size_t clean(struct slice pattern, char *out)
{
    size_t len = 0;

    while (pattern.len > 0) {
        struct slice part = cut(&pattern, '/');

        if (slice_equal(part, slice_of_str(".."))) {
            if (len == 0)
                return 0;
            while (len > 0 && out[--len] != '/')
                continue;
        } else if (part.len > 0 && !slice_equal(part, slice_of_str("."))) {
            if (len > 0)
                out[len++] = '/';
            memcpy(out + len, part.ptr, part.len);
            len += part.len;
        }
    }
    out[len] = '\0';
    return len;
}

static int add_rule(struct slice line, struct str_list *rules)
{
    bool is_exception = line.len > 0 && line.ptr[0] == '!';
    char *rule = malloc(line.len + 2);
    int rc = 0;

    if (rule == NULL)
        return -ENOMEM;
    rule[0] = is_exception ? '+' : '-';
    if (clean(trim(slice_of(line.ptr + is_exception, line.len - is_exception)), rule + 1) > 0)
        rc = str_list_append(rules, rule);
    free(rule);
    return rc;
}

int ignore_parse(struct slice text, struct str_list *rules)
{
    int rc = 0;

    while (rc == 0 && text.len > 0) {
        struct slice line = cut(&text, '\n');

        if (line.len > 0 && line.ptr[0] != '#')
            rc = add_rule(trim(line), rules);
    }
    return rc;
}

/* --- Wrong lines, by the syntax of Go's filepath.Match() */

/* Passes one end of a range. Returns false if there is none. */
static bool pass_range_end(struct slice pattern, size_t *at)
{
    if (*at == pattern.len || pattern.ptr[*at] == '-' || pattern.ptr[*at] == ']')
        return false;
    *at += pattern.ptr[*at] == '\\' && *at + 1 < pattern.len ? 2 : 1;
    return true;
}

/* *at is after a '[', and is moved to its ']'. Returns false if the class is wrong. */
static bool pass_class(struct slice pattern, size_t *at)
{
    *at += *at < pattern.len && pattern.ptr[*at] == '^';
    do {
        if (!pass_range_end(pattern, at))
            return false;
        if (*at == pattern.len || pattern.ptr[*at] != '-')
            continue;
        ++*at;
        if (!pass_range_end(pattern, at))
            return false;
    } while (*at == pattern.len || pattern.ptr[*at] != ']');
    return true;
}

/* NULL: it has none. */
static const char *fault_of(struct slice pattern)
{
    for (size_t at = 0; at < pattern.len;) {
        const uint8_t c = pattern.ptr[at++];

        if (c == '\\' && at++ == pattern.len)
            return "ends with a backslash; remove it, and separate directories with /";
        if (c == '[' && !pass_class(pattern, &at))
            return "its [ does not begin a class such as [a-z]; close it, or write \\[ for the "
                   "character";
    }
    return NULL;
}

/* A wrong pattern comes before a lone '!', because only the pattern can make a transfer fail. */
int ignore_check(const char *file, struct slice text, struct errmsg *why)
{
    int rc = 0;

    for (unsigned number = 1; text.len > 0; number++) {
        const struct slice whole = cut(&text, '\n'), line = trim(whole);
        const char *fault = line.len == 0 || whole.ptr[0] == '#' ? NULL : fault_of(line);

        if (fault != NULL) {
            errmsg_set(why, ERR_INVALID, "%.200s, line %u: %.*s: %s", file, number,
                       (int)MIN(line.len, (size_t)100), (const char *)line.ptr, fault);
            utf8_repair(why->text);
            return ERR_INVALID;
        }
        if (rc == 0 && slice_equal(line, slice_of_str("!")))
            rc = errmsg_set(why, ERR_INVALID, "%.200s, line %u: ! needs a pattern; remove the line",
                            file, number);
    }
    return rc;
}

/* --- Rules */

int ignore_patterns(const struct str_list *rules, struct str_list *out)
{
    for (size_t i = 0; i < rules->count; i++) {
        bool is_exception = rules->items[i][0] == '+';

        if (str_list_append(out, rules->items[i] + !is_exception) < 0)
            return -ENOMEM;
        if (is_exception)
            out->items[out->count - 1][0] = '!';
    }
    return 0;
}

/* --- Patterns */

struct match {
    char path[IGNORE_PATH_MAX + 1];
    size_t len;
    bool ends[IGNORE_PATH_MAX + 1]; /* [i]: the pattern so far matches the first i bytes */
    bool has_passed_all;            /* ends[len] was true after some part of the pattern */
};

/* One character of UTF-8, as a number that keeps their order. *text must not be at its end. */
static uint32_t take_character(const char **text)
{
    uint32_t c = (uint8_t) * (*text)++;

    for (int i = 0; i < 3 && c >= 0xc0 && ((uint8_t) * *text & 0xc0) == 0x80; i++)
        c = c << 8 | (uint8_t) * (*text)++;
    return c;
}

static uint32_t take_literal(const char **pattern)
{
    if ((*pattern)[0] == '\\' && (*pattern)[1] != '\0')
        (*pattern)++;
    return take_character(pattern);
}

/* Takes '?', a class or a literal from the pattern. */
static bool take_accepts(const char **pattern, uint32_t c)
{
    bool is_negated, is_member = false;

    if (**pattern == '?') {
        (*pattern)++;
        return c != '/';
    }
    if (**pattern != '[')
        return take_literal(pattern) == c;
    is_negated = *++*pattern == '^';
    for (*pattern += is_negated; **pattern != ']' && **pattern != '\0';) {
        uint32_t low = take_literal(pattern), high = low;

        if (**pattern == '-' && (*pattern)[1] != ']' && (*pattern)[1] != '\0') {
            (*pattern)++;
            high = take_literal(pattern);
        }
        is_member |= low <= c && c <= high;
    }
    *pattern += **pattern == ']';
    return c != '/' && is_member != is_negated;
}

/* These two return the rest of the pattern. */
static const char *match_character(struct match *m, const char *pattern)
{
    m->ends[m->len] = false;
    for (size_t i = m->len; i-- > 0;) {
        const char *rest = pattern, *next = m->path + i;

        if (m->ends[i] && take_accepts(&rest, take_character(&next)))
            m->ends[next - m->path] = true;
        m->ends[i] = false;
    }
    (void)take_accepts(&pattern, 0);
    return pattern;
}

static const char *match_stars(struct match *m, const char *pattern)
{
    bool is_deep = pattern[1] == '*', is_of_directories = is_deep && pattern[2] == '/';
    bool has_begun = false;

    for (size_t i = 0; i <= m->len; i++) {
        bool follows_slash = i > 0 && m->path[i - 1] == '/';

        has_begun = m->ends[i] || (has_begun && (is_deep || !follows_slash));
        m->ends[i] |= has_begun && (!is_of_directories || follows_slash);
    }
    return pattern + 1 + is_deep + is_of_directories;
}

/* Whether the pattern matches the path or one of its parents. */
static bool applies(struct match *m, const char *pattern)
{
    memset(m->ends, 0, m->len + 1);
    m->ends[0] = true;
    m->has_passed_all = false;
    while (*pattern != '\0') {
        if (memchr(m->ends, 1, m->len + 1) == NULL)
            return false;
        pattern = *pattern == '*' ? match_stars(m, pattern) : match_character(m, pattern);
        m->has_passed_all |= m->ends[m->len];
    }
    for (size_t i = 0; i < m->len; i++)
        if (m->ends[i] && m->path[i] == '/')
            return true;
    return false;
}

static void begin(struct match *m, const char *path)
{
    m->len = strlen(path) + 1;
    CHECK(m->len <= IGNORE_PATH_MAX);
    memcpy(m->path, path, m->len - 1);
    memcpy(m->path + m->len - 1, "/", 2);
}

bool ignore_excludes(const struct str_list *rules, const char *path)
{
    struct match m;

    begin(&m, path);
    for (size_t i = rules->count; i-- > 0;)
        if (applies(&m, rules->items[i] + 1))
            return rules->items[i][0] == '-';
    return false;
}

bool ignore_may_except_below(const struct str_list *rules, const char *dir)
{
    struct match m;

    begin(&m, dir);
    for (size_t i = 0; i < rules->count; i++)
        if (rules->items[i][0] == '+' && (applies(&m, rules->items[i] + 1) || m.has_passed_all))
            return true;
    return false;
}
