#include "runtime/dockerfile/dockerfile.h"

#include <ctype.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/text/scan.h"

#define BLANKS            " \t\r"
#define NESTING_MAX       8  /* of ${A:-${B:-..}} */
#define OPEN_HEREDOCS_MAX 64 /* each costs a search to the end of the file */

/* --- Lines and words */

static const char *next_line(const char *at)
{
    at += strcspn(at, "\n");
    return *at == '\0' ? at : at + 1;
}

static const char *skip_comments(const char *line)
{
    for (;;) {
        line += strspn(line, BLANKS "\n");
        if (*line != '#')
            return line;
        line = next_line(line);
    }
}

static bool continues(const struct dockerfile *d)
{
    return *d->at == d->escape && d->at[1 + strspn(d->at + 1, BLANKS)] == '\n';
}

struct dockerfile dockerfile_begin(const char *text)
{
    struct dockerfile d = { .at = text, .escape = '\\' };

    if (strncmp(text, "\xef\xbb\xbf", 3) == 0) /* a byte order mark */
        d.at += 3;
    for (; *d.at == '#'; d.at = next_line(d.at)) {
        const char *name = d.at + 1 + strspn(d.at + 1, BLANKS);
        size_t len = strcspn(name, BLANKS "=\n");

        if (slice_is_any_case(slice_of(name, len), "escape") &&
            name[len + strspn(name + len, BLANKS "=")] == '`')
            d.escape = '`';
    }
    return d;
}

bool dockerfile_next_word(struct dockerfile *d, struct slice *word)
{
    const char *start;
    char quote = 0;

    d->at += strspn(d->at, BLANKS);
    while (continues(d))
        d->at = skip_comments(next_line(d->at));
    start = d->at;
    for (bool escaped = false; *d->at != '\0' && *d->at != '\n' && !continues(d); d->at++) {
        if (escaped)
            escaped = false;
        else if (*d->at == d->escape && quote != '\'')
            escaped = true;
        else if (*d->at == quote)
            quote = 0;
        else if (quote == 0 && (*d->at == '"' || *d->at == '\''))
            quote = *d->at;
        else if (quote == 0 && strchr(BLANKS, *d->at) != NULL)
            break;
    }
    *word = slice_of(start, (size_t)(d->at - start));
    return word->len > 0;
}

struct slice dockerfile_rest(struct dockerfile *d)
{
    struct slice rest, word;

    (void)dockerfile_next_word(d, &rest); /* else it is empty */
    while (dockerfile_next_word(d, &word))
        rest.len = (size_t)(word.ptr - rest.ptr) + word.len;
    return rest;
}

/* `word` is the one before d->at. */
static bool read_marker(struct dockerfile d, struct slice word, struct heredoc *out)
{
    struct slice name = word;

    while (name.len > 0 && isdigit(name.ptr[0])) /* a file descriptor */
        name = slice_of(name.ptr + 1, name.len - 1);
    if (!slice_strip(&name, "<<"))
        return false;
    *out = (struct heredoc){ .strips_tabs = slice_strip(&name, "-") };
    if (name.len == 0 && !dockerfile_next_word(&d, &name))
        return false;
    out->marker = slice_of(word.ptr, (size_t)(name.ptr - word.ptr) + name.len);
    if (name.len > 2 && strchr("'\"", name.ptr[0]) != NULL && name.ptr[name.len - 1] == name.ptr[0])
        out->name = slice_of(name.ptr + 1, name.len - 2);
    else
        out->name = name;
    out->is_quoted = out->name.len < name.len || slice_strip(&out->name, "\\");
    return out->name.len > 0 && memchr(name.ptr, '<', name.len) == NULL;
}

/* False: no line ends it, so it is something else, such as $((1 << 2)). */
static bool find_body(const char *first, struct heredoc *h)
{
    for (const char *line = first; *line != '\0'; line = next_line(line)) {
        const char *text = line + (h->strips_tabs ? strspn(line, "\t") : 0);
        size_t len = strcspn(text, "\n");

        len -= len > 0 && text[len - 1] == '\r';
        if (slice_equal(slice_of(text, len), h->name)) {
            h->body = slice_of(first, (size_t)(line - first));
            h->lines = slice_of(first, (size_t)(next_line(line) - first));
            return true;
        }
    }
    return false;
}

size_t dockerfile_end_instruction(struct dockerfile *d, struct heredoc out[HEREDOCS_MAX])
{
    struct dockerfile words = *d;
    struct slice word;
    size_t count = 0;

    if (d->words == NULL)
        return 0;
    words.at = d->words;
    (void)dockerfile_rest(d);
    d->at = next_line(d->at);
    d->words = NULL;
    while (d->may_have_heredocs && count < HEREDOCS_MAX && d->open_heredocs < OPEN_HEREDOCS_MAX &&
           dockerfile_next_word(&words, &word)) {
        if (!read_marker(words, word, &out[count]))
            continue;
        if (find_body(d->at, &out[count])) {
            words.at = (const char *)out[count].marker.ptr + out[count].marker.len;
            d->at += out[count++].lines.len;
        } else {
            d->open_heredocs++;
        }
    }
    return count;
}

bool dockerfile_next_instruction(struct dockerfile *d, struct slice *keyword)
{
    struct heredoc skipped[HEREDOCS_MAX];
    bool has_next;

    (void)dockerfile_end_instruction(d, skipped);
    d->at = skip_comments(d->at);
    has_next = dockerfile_next_word(d, keyword);
    d->words = d->at;
    d->may_have_heredocs =
        slice_is_any_case(*keyword, "RUN") || slice_is_any_case(*keyword, "COPY") ||
        slice_is_any_case(*keyword, "ADD") || slice_is_any_case(*keyword, "ONBUILD");
    return has_next;
}

/* --- Expansion */

struct expansion {
    struct slice rest;
    const struct str_map *variables;
    char escape;
    bool keeps_quotes;
    unsigned depth;
    struct buf out;
};

static int expand_until(struct expansion *e, char end);

static char take(struct expansion *e)
{
    e->rest.len--;
    return (char)*e->rest.ptr++;
}

/* After "${NAME". `value` is NULL if the variable is not set. */
static int expand_modifier(struct expansion *e, const char *value)
{
    bool empty_is_unset = slice_strip(&e->rest, ":");
    bool is_set = value != NULL && !(empty_is_unset && value[0] == '\0');
    bool is_default = slice_strip(&e->rest, "-");
    size_t before = e->out.len;
    int rc;

    if ((!is_default && !slice_strip(&e->rest, "+")) || ++e->depth > NESTING_MAX)
        return ERR_INVALID;
    rc = expand_until(e, '}');
    e->depth--;
    if (rc < 0 || is_default != is_set)
        return rc;
    e->out.len = before;
    return is_set ? buf_append_str(&e->out, value) : 0;
}

/* After "$". */
static int expand_variable(struct expansion *e)
{
    bool has_braces = slice_strip(&e->rest, "{");
    char name[256] = "";
    const char *value;
    size_t len = 0;

    while (e->rest.len > 0 && len + 1 < sizeof(name) &&
           (isalnum(*e->rest.ptr) || *e->rest.ptr == '_'))
        name[len++] = take(e);
    if (len == 0)
        return has_braces ? ERR_INVALID : buf_append_byte(&e->out, '$');
    value = str_map_get(e->variables, name);
    if (has_braces && !slice_strip(&e->rest, "}"))
        return expand_modifier(e, value);
    return value == NULL ? 0 : buf_append_str(&e->out, value);
}

static bool is_escaped(const struct expansion *e, char end)
{
    return e->rest.len > 0 && (end != '"' || *e->rest.ptr == '"' || *e->rest.ptr == '$' ||
                               (char)*e->rest.ptr == e->escape);
}

/* `end`: a quote, a brace, or 0 for the end of the word. */
static int expand_until(struct expansion *e, char end)
{
    while (e->rest.len > 0) {
        char c = take(e);
        bool is_literal = end == '\'';
        int rc;

        if (c == end)
            return 0;
        if (!is_literal && c == '$')
            rc = expand_variable(e);
        else if (!is_literal && !e->keeps_quotes && end != '"' && (c == '"' || c == '\''))
            rc = expand_until(e, c);
        else if (!is_literal && c == e->escape && is_escaped(e, end))
            rc = buf_append_byte(&e->out, (uint8_t)take(e));
        else
            rc = buf_append_byte(&e->out, (uint8_t)c);
        if (rc < 0)
            return rc;
    }
    return end == 0 ? 0 : ERR_INVALID;
}

int dockerfile_expand(const struct dockerfile *d, struct slice word,
                      const struct str_map *variables, char **out)
{
    struct expansion e = { .rest = word, .variables = variables, .escape = d->escape };
    size_t len;
    int rc;

    buf_init(&e.out, DOCKERFILE_WORD_MAX);
    rc = expand_until(&e, 0);
    if (rc == 0)
        rc = buf_append_byte(&e.out, 0);
    if (rc == 0)
        *out = (char *)buf_take(&e.out, &len);
    buf_deinit(&e.out);
    return rc;
}

int dockerfile_expand_text(struct slice text, const struct str_map *variables, struct buf *out)
{
    struct expansion e = {
        .rest = text, .variables = variables, .escape = '\\', .keeps_quotes = true, .out = *out
    };
    int rc = expand_until(&e, 0);

    *out = e.out;
    return rc;
}
