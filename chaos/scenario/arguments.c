/* chaos/scenario/arguments.c - Words with quotes, kept in one array. */
#include "chaos/scenario/arguments.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"

#define SPACE " \t\r"

void arguments_add(struct arguments *a, const char *format, ...)
{
    size_t room = sizeof(a->text) - a->len;
    va_list values;
    int len;

    va_start(values, format);
    len = vsnprintf(a->text + a->len, room, format, values);
    va_end(values);
    if (len < 0 || (size_t)len >= room || a->count == ARGUMENTS_MAX) {
        a->overflowed = true;
        return;
    }
    a->len += (size_t)len + 1;
    a->count++;
}

void arguments_add_from(struct arguments *a, const struct arguments *more, size_t first)
{
    for (size_t i = first; i < more->count; i++)
        arguments_add(a, "%s", arguments_at(more, i));
    a->overflowed |= more->overflowed;
}

/* Returns what follows the word; NULL: a quote is not closed. */
static const char *add_word(struct arguments *a, const char *at)
{
    char word[ARGUMENTS_LEN_MAX + 1] = "", quote = '\0';
    size_t len = 0;

    for (; *at != '\0' && (quote != '\0' || strchr(SPACE "#", *at) == NULL); at++) {
        if (*at == quote)
            quote = '\0';
        else if (quote == '\0' && (*at == '"' || *at == '\''))
            quote = *at;
        else if (len < ARGUMENTS_LEN_MAX)
            word[len++] = *at;
    }
    arguments_add(a, "%s", word);
    return quote == '\0' ? at : NULL;
}

int arguments_parse(struct arguments *a, const char *line, struct errmsg *why)
{
    for (line += strspn(line, SPACE); *line != '\0' && *line != '#'; line += strspn(line, SPACE)) {
        line = add_word(a, line);
        if (line == NULL)
            return errmsg_set(why, ERR_INVALID, "a closing quote is missing");
    }
    if (a->overflowed)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d arguments of %d bytes in all",
                          ARGUMENTS_MAX, ARGUMENTS_LEN_MAX);
    return 0;
}

const char *arguments_at(const struct arguments *a, size_t index)
{
    const char *at = a->text;

    if (index >= a->count)
        return "";
    while (index-- > 0)
        at += strlen(at) + 1;
    return at;
}

void arguments_vector(struct arguments *a, char *out[ARGUMENTS_MAX + 1])
{
    char *at = a->text;

    for (size_t i = 0; i < a->count; i++, at += strlen(at) + 1)
        out[i] = at;
    out[a->count] = NULL;
}
