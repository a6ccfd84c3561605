/* node/client/stack/compose/env_file.c - Parses Compose's files of KEY=VALUE lines. Values are decoded in
 * place, in a copy of the file: no escape is shorter than what it stands for. */
#include "node/client/stack/compose/env_file.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/encoding.h"
#include "base/utf8.h"

#define BLANKS    " \t"
#define LONG_FORM "for Compose's syntax use `env_file: [{path: FILE}]`"

struct reader {
    struct compose *c;
    const struct compose_scope *scope;
    enum compose_env_format format;
    char *at;
    size_t line;                /* the line number of `at` */
    struct compose_value value; /* the value being parsed */
    /* The names of the variables whose values Compose and `docker stack deploy` would parse
     * differently. They are collected for a warning. */
    char differing[400];
    struct compose_origin first_differing;
};

/* Turns CR LF and CR into LF. */
static void unify_line_ends(char *text)
{
    char *out = text;

    for (; *text != '\0'; text++)
        if (text[0] != '\r' || text[1] != '\n')
            *out++ = *text == '\r' ? '\n' : *text;
    *out = '\0';
}

static char *take_rest_of_line(struct reader *r)
{
    char *text = r->at;

    r->at += strcspn(r->at, "\n");
    if (*r->at == '\n')
        *r->at++ = '\0';
    r->line++;
    return text;
}

static int read_quoted(struct reader *r)
{
    static const char escapes[] = "abfvnrt\\\"$", meanings[] = "\a\b\f\v\n\r\t\\\"$";
    char quote = *r->at++, *out = r->at;

    r->value.text = out;
    for (; *r->at != quote; r->at++) {
        bool is_escape = r->at[0] == '\\' && r->at[1] != '\0';
        const char *escape = is_escape && quote == '"' ? strchr(escapes, r->at[1]) : NULL;

        if (*r->at == '\0')
            return compose_refuse(r->c, &r->value, "the quote %c is not closed", quote);
        r->line += *r->at == '\n';
        if (escape != NULL || (is_escape && r->at[1] == quote))
            r->at++;
        if (escape != NULL && *escape == '$')
            *out++ = '$'; /* doubled, for the interpolation below */
        *out++ = escape != NULL ? meanings[escape - escapes] : *r->at;
    }
    r->at += 1 + strspn(r->at + 1, BLANKS);
    *out = '\0';
    if (strchr("#", *take_rest_of_line(r)) == NULL)
        return compose_refuse(r->c, &r->value, "only a comment may follow the closing quote");
    return quote == '"' ? compose_interpolate(r->c, r->scope, &r->value) : 0;
}

static int read_dotenv(struct reader *r)
{
    char *text = r->at + strspn(r->at, BLANKS), *end;

    if (*text == '"' || *text == '\'') {
        r->at = text;
        return read_quoted(r);
    }
    end = strstr(take_rest_of_line(r), " #");
    end = end == NULL ? text + strlen(text) : MAX(end, text);
    while (end > text && strchr(BLANKS, end[-1]) != NULL)
        end--;
    *end = '\0';
    r->value.text = text;
    return compose_interpolate(r->c, r->scope, &r->value);
}

static void read_raw(struct reader *r)
{
    const char *text = r->value.text = take_rest_of_line(r);

    if (r->format == COMPOSE_ENV_STACK &&
        (*text == '"' || *text == '\'' || strstr(text, "${") != NULL || strstr(text, " #") != NULL))
        compose_warn(r->c, &r->value,
                     "quotes, variables and comments stay in the value, as with `docker stack "
                     "deploy`; " LONG_FORM);
}

static void report_differing(struct reader *r)
{
    if (r->differing[0] != '\0')
        compose_warn(r->c, &(struct compose_value){ .origin = r->first_differing, .key = "" },
                     "Shoal follows Compose's rules for quotes, variables and comments, so these "
                     "variables get different values than with `docker stack deploy`: %s",
                     r->differing);
    r->differing[0] = '\0';
}

/* Reads a value as Compose does, and compares it with what `docker stack deploy` would read. For
 * example, in A="x" Compose strips the quotes, but `docker stack deploy` keeps them.
 *
 * If the two differ, saves the variable's name for a warning. The warning omits the value, which
 * may be a password. */
static int read_compared(struct reader *r, struct slice key)
{
    const char *raw = compose_copy_text(r->c, r->at, strcspn(r->at, "\n"));
    int rc = raw == NULL ? ERR_TOO_LARGE : read_dotenv(r);
    size_t len;

    if (rc < 0 || strcmp(raw, r->value.text) == 0)
        return rc;
    if (strlen(r->differing) + key.len + 2 >= sizeof(r->differing))
        report_differing(r);
    len = strlen(r->differing);
    if (len == 0)
        r->first_differing = r->value.origin;
    (void)snprintf(r->differing + len, sizeof(r->differing) - len, "%s%.*s", len == 0 ? "" : ", ",
                   (int)key.len, (const char *)key.ptr);
    return 0;
}

static int read_line(struct reader *r)
{
    bool is_dotenv = r->format == COMPOSE_ENV_DOTENV || r->format == COMPOSE_ENV_COMPOSE;
    struct slice key;
    int rc = 0;

    r->value.origin.line = r->line;
    r->at += strspn(r->at, BLANKS);
    if (is_dotenv && strncmp(r->at, "export ", 7) == 0)
        r->at += 7 + strspn(r->at + 7, BLANKS);
    key = slice_of(r->at, strcspn(r->at, is_dotenv ? BLANKS "\n=:" : BLANKS "\n="));
    if (strchr("#\n", *r->at) != NULL) {
        (void)take_rest_of_line(r);
        return 0;
    }
    r->at += key.len + (is_dotenv ? strspn(r->at + key.len, BLANKS) : 0);
    if (key.len == 0 || strchr("=:\n", *r->at) == NULL)
        return compose_refuse(r->c, &r->value, "must be KEY=VALUE, without blanks in KEY%s",
                              r->format == COMPOSE_ENV_STACK ? "; " LONG_FORM : "");
    if (!utf8_is_valid(key))
        return compose_refuse(r->c, &r->value, TEXT_NOT_UTF8);
    if (*r->at == '\n' || *r->at == '\0')
        return compose_lookup(r->scope, key) == NULL
                   ? 0
                   : compose_add_text(r->c, r->scope->variables, &r->value, key,
                                      compose_lookup(r->scope, key));
    r->at++;
    if (r->format == COMPOSE_ENV_COMPOSE)
        rc = read_compared(r, key);
    else if (is_dotenv)
        rc = read_dotenv(r);
    else
        read_raw(r);
    if (rc == 0 && !utf8_is_valid(slice_of_str(r->value.text)))
        rc = compose_refuse(r->c, &r->value, TEXT_NOT_UTF8);
    return rc < 0 ? rc : compose_add_text(r->c, r->scope->variables, &r->value, key, r->value.text);
}

int compose_env_parse(struct compose *c, const struct compose_value *file,
                      enum compose_env_format format, const struct compose_scope *scope)
{
    struct reader r = { .c = c,
                        .scope = scope,
                        .format = format,
                        .line = 1,
                        .at = compose_copy_text(c, file->text, strlen(file->text)),
                        .value = { .origin = file->origin, .key = "" } };
    int rc = 0;

    if (r.at == NULL)
        return ERR_TOO_LARGE;
    unify_line_ends(r.at);
    while (*r.at != '\0' && rc == 0)
        rc = read_line(&r);
    if (rc == 0)
        report_differing(&r);
    return rc;
}
