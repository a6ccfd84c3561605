/* node/shared/options/config.c - Parses a configuration file by the table of a command's options. */
#include "node/shared/options/config.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/errmsg.h"
#include "base/text/scan.h"
#include "base/utf8.h"

/* The last three come with text that was copied from a web page or joined from several files: no-break
 * space, zero-width space, byte order mark. */
static const char *const blanks[] = { " ", "\t", "\xc2\xa0", "\xe2\x80\x8b", "\xef\xbb\xbf" };

static const struct {
    const char *open, *close;
} quotes[] = {
    { "\"", "\"" },
    { "'", "'" },
    { "\xe2\x80\x9c", "\xe2\x80\x9d" }, /* what word processors make of them */
    { "\xe2\x80\x98", "\xe2\x80\x99" },
};

/* --- Taking from the front of a text */

static void skip(struct slice *s, size_t len)
{
    *s = slice_of(s->ptr + len, s->len - len);
}

static bool take_blanks(struct slice *s)
{
    size_t len = s->len;

    for (size_t i = 0; i < ARRAY_LEN(blanks);)
        i = slice_strip(s, blanks[i]) ? 0 : i + 1;
    return s->len < len;
}

static struct slice take_line(struct slice *text)
{
    struct slice line = slice_of(text->ptr, 0);

    while (text->len > 0 && !slice_strip(text, "\r\n") && !slice_strip(text, "\n") &&
           !slice_strip(text, "\r")) {
        skip(text, 1);
        line.len++;
    }
    return line;
}

static bool is_over(struct slice rest)
{
    return rest.len == 0 || rest.ptr[0] == '#';
}

/* --- One line */

static bool is_plain_text(struct slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        bool is_c1 = i > 0 && s.ptr[i - 1] == 0xc2 && s.ptr[i] < 0xa0;

        if ((s.ptr[i] < ' ' && s.ptr[i] != '\t') || s.ptr[i] == 0x7f || is_c1)
            return false;
    }
    return utf8_is_valid(s);
}

/* NULL: `why` says what is wrong. */
static const struct option_def *take_name(struct slice *s, const struct options *known,
                                          struct errmsg *why)
{
    char name[OPTION_NAME_MAX];
    size_t len = 0;
    bool has_blank;

    (void)slice_strip(s, "--"); /* as on the command line */
    while (s->len > 0 && len < sizeof(name) - 1 &&
           (isalnum(s->ptr[0]) || s->ptr[0] == '-' || s->ptr[0] == '_')) {
        name[len++] = (char)(s->ptr[0] == '_' ? '-' : tolower(s->ptr[0]));
        skip(s, 1);
    }
    name[len] = '\0';
    has_blank = take_blanks(s);
    if (len == 0 || !(slice_strip(s, "=") || has_blank || s->len == 0)) {
        (void)errmsg_set(why, ERR_INVALID, "must be NAME = VALUE, or a comment that starts with #");
        return NULL;
    }
    for (size_t i = 0; i < known->count; i++)
        if (strcmp(known->items[i].def->name, name) == 0)
            return known->items[i].def;
    (void)errmsg_set(why, ERR_INVALID, "%s: not an option of this file; shoal-daemon(8) lists them",
                     name);
    return NULL;
}

static int take_quoted(struct slice *s, const char *close, struct slice *out, struct errmsg *why)
{
    for (*out = slice_of(s->ptr, 0); !slice_strip(s, close); out->len++) {
        if (s->len == 0)
            return errmsg_set(why, ERR_INVALID, "the quote is not closed; add %s", close);
        skip(s, 1);
    }
    return 0;
}

static int take_value(struct slice *s, struct slice *out, struct errmsg *why)
{
    (void)take_blanks(s);
    *out = slice_of(s->ptr, 0);
    if (is_over(*s))
        return 0;
    for (size_t i = 0; i < ARRAY_LEN(quotes); i++)
        if (slice_strip(s, quotes[i].open))
            return take_quoted(s, quotes[i].close, out, why);
    for (; s->len > 0 && !take_blanks(s); out->len++)
        skip(s, 1);
    return 0;
}

static int read_flag(struct slice *value, struct errmsg *why)
{
    static const char *const words[][2] = {
        { "false", "true" }, { "no", "yes" }, { "off", "on" }, { "0", "1" }
    };

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        for (size_t is_on = 0; is_on < 2; is_on++)
            if (slice_is_any_case(*value, words[i][is_on])) {
                *value = slice_of_str(words[0][is_on]);
                return 0;
            }
    return errmsg_set(why, ERR_INVALID, "must be true or false");
}

/* `rest` follows the name. */
static int read_value(struct slice rest, const struct option_def *def, struct slice *out,
                      struct errmsg *why)
{
    int rc = take_value(&rest, out, why);

    if (rc < 0)
        return rc;
    (void)take_blanks(&rest);
    if (!is_over(rest))
        return errmsg_set(why, ERR_INVALID,
                          "text follows the value; put each value on a line of its own, one with "
                          "spaces in quotes, and # before a comment");
    if (!is_plain_text(*out))
        return errmsg_set(why, ERR_INVALID,
                          "the value has a control character or is not UTF-8; type it again");
    if (def->kind == OPTION_FLAG)
        return read_flag(out, why);
    if (out->len == 0)
        return errmsg_set(why, ERR_INVALID, "needs a value: %s; remove the line for the default",
                          def->placeholder);
    return 0;
}

static int check_room(const struct config *c, const struct option_def *def, struct errmsg *why)
{
    if (c->count == CONFIG_SETTINGS_MAX)
        return errmsg_set(why, ERR_INVALID, "a file may have at most %d settings",
                          CONFIG_SETTINGS_MAX);
    for (size_t i = 0; i < c->count && def->kind != OPTION_LIST && def->kind != OPTION_PAIR; i++)
        if (c->settings[i].def == def)
            return errmsg_set(why, ERR_INVALID, "is already set in line %u; remove one of the two",
                              c->settings[i].line);
    return 0;
}

static int add_line(struct config *c, struct slice line, unsigned number,
                    const struct options *known, struct errmsg *why)
{
    struct config_setting s = { .line = number };
    struct slice whole = line, value = slice_of_str("true");
    int rc = 0;

    (void)take_blanks(&line);
    if (is_over(line))
        return 0;
    s.def = take_name(&line, known, why);
    if (s.def == NULL)
        return ERR_INVALID;
    /* A flag's name alone turns it on, but not with an = that lacks its value. */
    if (s.def->kind != OPTION_FLAG || !is_over(line) ||
        memchr(whole.ptr, '=', whole.len - line.len) != NULL)
        rc = read_value(line, s.def, &value, why);
    if (rc == 0)
        rc = check_room(c, s.def, why);
    if (rc < 0)
        return errmsg_prefix(why, rc, "%s", s.def->name);
    s.value = calloc(value.len + 1, 1);
    if (s.value == NULL)
        return -ENOMEM;
    memcpy(s.value, value.ptr, value.len);
    c->settings[c->count++] = s;
    return 0;
}

/* --- The file */

int config_parse(struct slice text, const struct option_def *defs, config_refused refused,
                 void *ctx, struct config *out)
{
    struct options known;
    int result = 0;

    out->count = 0;
    options_expand(defs, &known);
    for (unsigned number = 1; text.len > 0; number++) {
        struct errmsg why;
        int rc = add_line(out, take_line(&text), number, &known, &why);

        if (rc == -ENOMEM)
            return rc;
        if (rc < 0) {
            refused(ctx, number, why.text);
            result = rc;
        }
    }
    return result;
}

void config_deinit(struct config *c)
{
    while (c->count > 0)
        config_drop(c, c->count - 1);
}

void config_drop(struct config *c, size_t index)
{
    CHECK(index < c->count);
    free(c->settings[index].value);
    c->count--;
    memmove(&c->settings[index], &c->settings[index + 1],
            (c->count - index) * sizeof(c->settings[0]));
}

static struct str_list *values_of(struct args *a, const struct option_def *def)
{
    for (size_t i = 0; i < a->options.count; i++)
        if (a->options.items[i].def == def)
            return &a->options.items[i].values;
    UNREACHABLE("the table of the command line includes that of the file");
}

int config_apply(struct config *c, struct args *a)
{
    int rc = 0;

    for (size_t i = c->count; i-- > 0;)
        if (values_of(a, c->settings[i].def)->count > 0)
            config_drop(c, i);
    for (size_t i = 0; i < c->count && rc == 0; i++)
        rc = str_list_append(values_of(a, c->settings[i].def), c->settings[i].value);
    return rc;
}

unsigned config_line(const struct config *c, const char *name, const char *value)
{
    for (size_t i = 0; i < c->count; i++) {
        const struct config_setting *s = &c->settings[i];

        if (strcmp(s->def->name, name) == 0 && strcmp(s->value, value) == 0)
            return s->line;
    }
    return 0;
}
