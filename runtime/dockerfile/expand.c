/* Expands a word by recursive descent. */
#include "runtime/dockerfile/expand.h"

#include <string.h>

#define DEPTH_MAX 64
#define DIGITS    "0123456789"

struct lexer {
    struct reading *r;
    const json_t *variables;
    const char *at;
    char escape;
    bool has_quotes;
    unsigned depth;
};

static char *read_until(struct lexer *l, char stop, bool is_pattern);

/* --- Patterns, with ?, * and a backslash */

static bool is_inside_character(const char *text)
{
    return ((uint8_t)*text & 0xc0) == 0x80;
}

static bool matches(struct reading *r, const char *pattern, const char *text, const char *end)
{
    const char *after_star = NULL, *resume = NULL;

    if (is_inside_character(text) || is_inside_character(end))
        return false;
    while (reading_spend(r, 1) && text < end) {
        bool is_escaped = pattern[0] == '\\' && pattern[1] != '\0';

        if (*pattern == '*') {
            after_star = ++pattern;
            resume = text;
        } else if (*pattern == '?') {
            for (pattern++, text++; is_inside_character(text);)
                text++;
        } else if (pattern[is_escaped] == *text) {
            pattern += 1 + is_escaped;
            text++;
        } else if (after_star != NULL) {
            pattern = after_star;
            text = ++resume;
        } else {
            return false;
        }
    }
    return pattern[strspn(pattern, "*")] == '\0';
}

/* How many bytes at one end of the text match; 0 also if none do. */
static size_t match_len(struct reading *r, const char *pattern, const char *text, bool is_suffix,
                        bool is_longest)
{
    size_t len = strlen(text);

    for (size_t i = 0; i <= len && r->err == 0; i++) {
        size_t n = is_longest ? len - i : i;
        const char *start = is_suffix ? text + len - n : text;

        if (matches(r, pattern, start, start + n))
            return n;
    }
    return 0;
}

/* --- Variables */

static bool take(struct lexer *l, char c)
{
    bool is_next = *l->at == c;

    l->at += is_next;
    return is_next;
}

static void put_trimmed(struct lexer *l, char sign, const char *value, struct buf *out)
{
    bool is_longest = take(l, sign);
    size_t n = match_len(l->r, read_until(l, '}', true), value, sign == '%', is_longest);

    buf_put(out, sign == '%' ? value : value + n, strlen(value) - n);
}

static void put_replaced(struct lexer *l, const char *value, struct buf *out)
{
    bool is_global = take(l, '/');
    const char *pattern = read_until(l, '/', true), *replacement = read_until(l, '}', true);

    while (*value != '\0' && l->r->err == 0) {
        size_t n = match_len(l->r, pattern, value, false, true);

        if (n == 0)
            buf_put_byte(out, (uint8_t)*value++);
        else
            buf_put_str(out, replacement);
        value += n;
        if (n > 0 && !is_global)
            break;
    }
    buf_put_str(out, value);
}

static void put_modified(struct lexer *l, const char *name, const char *value, struct buf *out)
{
    bool has_colon = take(l, ':'), is_set = has_colon ? !str_is_empty(value) : value != NULL;
    char sign = *l->at;
    const char *word;

    if (name[0] == '\0' || sign == '\0' || strchr(has_colon ? "-+?" : "-+?#%/", sign) == NULL) {
        reading_fail(
            l->r,
            "bad substitution after ${%.100s; it must continue with }, :-, :+, :?, #, %% or /",
            name);
        return;
    }
    l->at++;
    if (sign == '/') {
        put_replaced(l, str_or_empty(value), out);
    } else if (sign == '#' || sign == '%') {
        put_trimmed(l, sign, str_or_empty(value), out);
    } else {
        word = read_until(l, '}', false);
        if (sign == '?' && !is_set)
            reading_fail(l->r, "%.100s: %s", name, str_or(word, "the variable must be set"));
        buf_put_str(out, is_set == (sign == '+') ? word : str_or_empty(value));
    }
}

static size_t name_len(const char *at)
{
    if (*at != '\0' && strchr("@*#?-$!", *at) != NULL)
        return 1;
    return strspn(at, *at >= '0' && *at <= '9' ? DIGITS
                                               : DIGITS
                          "_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");
}

static void put_variable(struct lexer *l, struct buf *out)
{
    bool has_brace = take(l, '{');
    const char *name = reading_copy(l->r, l->at, name_len(l->at));
    const char *value = json_string_value(json_object_get(l->variables, name));

    l->at += strlen(name);
    if (has_brace && (name[0] == '\0' || !take(l, '}')))
        put_modified(l, name, value, out);
    else
        buf_put_str(out, name[0] == '\0' ? "$" : str_or_empty(value));
    reading_check(l->r, buf_error(out));
}

/* --- Quotes */

static void put_quoted(struct lexer *l, char quote, struct buf *out)
{
    while (l->r->err == 0 && !take(l, quote)) {
        if (*l->at == '\0') {
            reading_fail(l->r, "a quote is not closed; add the matching %c", quote);
        } else if (quote == '"' && take(l, '$')) {
            put_variable(l, out);
        } else {
            l->at += quote == '"' && *l->at == l->escape &&
                     (l->at[1] == '"' || l->at[1] == '$' || l->at[1] == l->escape);
            buf_put_byte(out, (uint8_t)*l->at++);
        }
    }
}

/* A pattern keeps its escape characters. */
static char *read_until(struct lexer *l, char stop, bool is_pattern)
{
    struct buf out;

    buf_init(&out, DOCKERFILE_BYTES_MAX);
    if (++l->depth > DEPTH_MAX)
        reading_fail(l->r, "variables may be nested at most %d deep", DEPTH_MAX);
    while (l->r->err == 0 && *l->at != stop && *l->at != '\0') {
        char c = *l->at++;

        if (c == '$')
            put_variable(l, &out);
        else if (l->has_quotes && (c == '"' || c == '\''))
            put_quoted(l, c, &out);
        else if (c != l->escape || is_pattern)
            buf_put_byte(&out, (uint8_t)c);
        if (c == l->escape && *l->at != '\0')
            buf_put_byte(&out, (uint8_t)*l->at++);
    }
    if (stop != '\0' && !take(l, stop))
        reading_fail(l->r, "missing '%c' in a variable", stop);
    l->depth--;
    return reading_take(l->r, &out);
}

char *expand_word(struct reading *r, const json_t *variables, const char *word)
{
    return read_until(
        &(struct lexer){
            .r = r, .variables = variables, .at = word, .escape = r->escape, .has_quotes = true },
        '\0', false);
}

char *expand_heredoc(struct reading *r, const json_t *variables, const char *body)
{
    return read_until(&(struct lexer){ .r = r, .variables = variables, .at = body, .escape = '\\' },
                      '\0', false);
}
