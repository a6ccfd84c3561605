/* chaos/scenario/words.c - Splitting and reading values. */
#include "chaos/scenario/words.h"

#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"

static const char space[] = " \t\r";

int words_split(struct words *w, const char *line, size_t len)
{
    char *at = w->split;

    *w = (struct words){ .count = 0 };
    if (len >= sizeof(w->line) || memchr(line, '\0', len) != NULL)
        return ERR_TOO_LARGE;
    memcpy(w->line, line, len);
    memcpy(w->split, line, len);
    w->is_comment = w->line[strspn(w->line, space)] == '#';
    w->split[strcspn(w->split, "#")] = '\0';
    for (;;) {
        at += strspn(at, space);
        if (*at == '\0')
            return 0;
        if (w->count == WORDS_MAX)
            return ERR_TOO_LARGE;
        w->items[w->count++] = at;
        at += strcspn(at, space);
        if (*at != '\0')
            *at++ = '\0';
    }
}

const char *words_rest(const struct words *w)
{
    return w->at < w->count ? w->line + (w->items[w->at] - w->split) : "";
}

static int parse_number(const char *text, uint64_t *out, const char **rest)
{
    *rest = text;
    return take_uint(rest, 0, UINT64_MAX, out) ? 0 : ERR_INVALID;
}

/* "20%", "0.5%" */
static int parse_share(const char *text, int64_t *out)
{
    double percent;

    if (text[0] < '0' || text[0] > '9' || !take_real(&text, 0, 1e6, &percent) ||
        strcmp(text, "%") != 0)
        return ERR_INVALID;
    *out = (int64_t)(percent * 10000 + 0.5);
    return 0;
}

static int parse_bytes_text(const char *text, uint64_t *out)
{
    static const char units[] = "kmgt";
    const char *rest, *unit;

    if (parse_number(text, out, &rest) < 0)
        return ERR_INVALID;
    if (rest[0] == '\0')
        return 0;
    unit = strchr(units, rest[0]);
    if (unit == NULL || rest[1] != '\0')
        return ERR_INVALID;
    return ckd_mul(out, *out, UINT64_C(1) << (10 * (unit - units + 1))) || *out > INT64_MAX
               ? ERR_INVALID
               : 0;
}

int value_parse(const char *text, enum value_type type, void *out)
{
    const char *rest = "";

    switch (type) {
    case VALUE_NUMBER:
        return parse_number(text, out, &rest) < 0 || rest[0] != '\0' ? ERR_INVALID : 0;
    case VALUE_DURATION:
        return duration_parse(slice_of_str(text), out) < 0 ? ERR_INVALID : 0;
    case VALUE_SHARE:
        return parse_share(text, out);
    case VALUE_BYTES:
        return parse_bytes_text(text, out);
    case VALUE_TEXT:
    case VALUE_REST:
        break;
    }
    return ERR_INVALID;
}

static const char *example_of(enum value_type type)
{
    static const char *const examples[] = { "3", "500ms", "20%", "64m", "text", "text" };

    return examples[type];
}

static int set_value(struct words *w, const struct value_def *d, const char *text,
                     struct errmsg *why)
{
    int64_t value = 0;

    if (d->type == VALUE_TEXT || d->type == VALUE_REST) {
        if (d->type == VALUE_REST) { /* as it was written, to the end */
            text = w->line + (text - w->split);
            w->at = w->count;
        }
        if (strlen(text) >= (size_t)d->high)
            return errmsg_set(why, ERR_INVALID, "%s is too long", d->name);
        (void)snprintf(d->out, (size_t)d->high, "%s", text);
        return 0;
    }
    if (value_parse(text, d->type, &value) < 0)
        return errmsg_set(why, ERR_INVALID, "%s must be a value such as %s, not '%s'", d->name,
                          example_of(d->type), text);
    if (value < d->low || value > d->high)
        return errmsg_set(why, ERR_INVALID, "%s=%s is out of its range", d->name, text);
    memcpy(d->out, &value, sizeof(value));
    return 0;
}

static int unknown_name(const char *word, const struct value_def *defs, size_t count,
                        struct errmsg *why)
{
    char names[256] = "";

    for (size_t i = 0; i < count; i++) {
        size_t len = strlen(names);

        (void)snprintf(names + len, sizeof(names) - len, "%s%s=", i == 0 ? "" : ", ", defs[i].name);
    }
    return errmsg_set(why, ERR_INVALID, "'%s' is not known here; %s%s", word,
                      count == 0 ? "nothing may follow" : "there are: ", names);
}

int values_parse(struct words *w, const struct value_def *defs, size_t count, struct errmsg *why)
{
    while (w->at < w->count) {
        char *word = w->items[w->at++], *equals = strchr(word, '=');
        size_t len = equals == NULL ? 0 : (size_t)(equals - word), i = 0;

        while (i < count && (strlen(defs[i].name) != len || strncmp(defs[i].name, word, len) != 0))
            i++;
        if (equals == NULL || i == count)
            return unknown_name(word, defs, count, why);
        if (set_value(w, &defs[i], equals + 1, why) < 0)
            return ERR_INVALID;
    }
    return 0;
}
