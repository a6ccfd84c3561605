/* Reads the lines of a Dockerfile: directives first, then instructions and comments. */
#include "runtime/dockerfile/parse.h"

#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "base/text/encoding.h"
#include "base/utf8.h"

#define OPTIONS_MAX 256 /* of one instruction */

/* An option with "=" needs a value; one with "+" too, and may be repeated. */
static const struct {
    const char *name, *options;
} keywords[KEYWORD_COUNT] = {
    [KEYWORD_ADD] = { "ADD", " chown= chmod= link checksum= keep-git-dir unpack exclude+ " },
    [KEYWORD_ARG] = { "ARG", "" },
    [KEYWORD_CMD] = { "CMD", "" },
    [KEYWORD_COPY] = { "COPY", " from= chown= chmod= link parents exclude+ " },
    [KEYWORD_ENTRYPOINT] = { "ENTRYPOINT", "" },
    [KEYWORD_ENV] = { "ENV", "" },
    [KEYWORD_EXPOSE] = { "EXPOSE", "" },
    [KEYWORD_FROM] = { "FROM", " platform= " },
    [KEYWORD_HEALTHCHECK] = { "HEALTHCHECK",
                              " interval= timeout= start-period= start-interval= retries= " },
    [KEYWORD_LABEL] = { "LABEL", "" },
    [KEYWORD_MAINTAINER] = { "MAINTAINER", "" },
    [KEYWORD_ONBUILD] = { "ONBUILD", "" },
    [KEYWORD_RUN] = { "RUN", " mount+ network= security= device+ " },
    [KEYWORD_SHELL] = { "SHELL", "" },
    [KEYWORD_STOPSIGNAL] = { "STOPSIGNAL", "" },
    [KEYWORD_USER] = { "USER", "" },
    [KEYWORD_VOLUME] = { "VOLUME", "" },
    [KEYWORD_WORKDIR] = { "WORKDIR", "" },
};

const char *keyword_name(enum keyword keyword)
{
    return keywords[keyword].name;
}

/* --- Words */

static const char *skip_blanks(const char *text)
{
    return text + strspn(text, BLANKS);
}

static size_t trimmed_len(const char *text, size_t len, const char *blanks)
{
    while (len > 0 && strchr(blanks, text[len - 1]) != NULL)
        len--;
    return len;
}

/* Returns the end of the word, and appends it without its quotes to `plain`, unless that is NULL. */
static const char *scan_word(const char *at, char escape, struct buf *plain)
{
    for (char quote = 0; *at != '\0' && (quote != 0 || strchr(BLANKS, *at) == NULL); at++) {
        if (*at == quote || (quote == 0 && (*at == '"' || *at == '\''))) {
            quote = (char)(quote == 0 ? *at : 0);
            continue;
        }
        at += *at == escape && quote != '\'' && at[1] != '\0';
        if (plain != NULL)
            buf_put_byte(plain, (uint8_t)*at);
    }
    return at;
}

static char *take_plain_word(struct reading *r, const char **at)
{
    struct buf plain;

    buf_init(&plain, DOCKERFILE_BYTES_MAX);
    *at = scan_word(*at, r->escape, &plain);
    return reading_take(r, &plain);
}

struct str_list words_parse(struct reading *r, const char *text)
{
    struct str_list words = { 0 };

    while (*(text = skip_blanks(text)) != '\0') {
        const char *end = scan_word(text, r->escape, NULL);
        char *word = reading_copy(r, text, (size_t)(end - text));

        READING_ADD(r, &words, &word);
        text = end;
    }
    return words;
}

bool array_parse(struct reading *r, const char *text, struct str_list *out)
{
    json_auto_t *array = text[0] == '[' ? json_loads(text, 0, NULL) : NULL;

    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *item = json_string_value(json_array_get(array, i));

        if (item == NULL)
            reading_fail(r, "a JSON array may have only strings; put its items in double quotes");
        reading_add_text(r, out, str_or_empty(item));
    }
    return array != NULL;
}

/* --- Lines */

struct lines {
    const char *at;
    unsigned count; /* that were taken */
};

/* Returns its length, without the end of the line. */
static size_t take_line(struct lines *l, const char **out)
{
    size_t len = strcspn(l->at, "\n");

    *out = l->at;
    l->at += len + (l->at[len] == '\n');
    l->count++;
    return trimmed_len(*out, len, "\r");
}

static bool is_empty_or_comment(const char *line)
{
    return strchr("#\n", *skip_blanks(line)) != NULL;
}

/* `line` is the last one that was taken from `l`. */
static void check_encoding(struct reading *r, const struct lines *l, struct slice line)
{
    if (r->err == 0 && !utf8_is_valid(line)) {
        r->line = l->count;
        reading_fail(r, TEXT_NOT_UTF8);
    }
}

static const char *take_continued_line(struct reading *r, struct lines *l)
{
    bool continues = true;
    struct buf text;

    buf_init(&text, DOCKERFILE_BYTES_MAX);
    while (continues && *l->at != '\0') {
        const char *line;
        size_t len = take_line(l, &line);

        if (is_empty_or_comment(line))
            continue;
        check_encoding(r, l, slice_of(line, len));
        len = trimmed_len(line, len, BLANKS);
        continues = line[len - 1] == r->escape && (len == 1 || line[len - 2] != r->escape);
        buf_put(&text, line, len - continues);
    }
    text.len = trimmed_len((const char *)text.ptr, text.len, BLANKS);
    return skip_blanks(reading_take(r, &text));
}

/* --- Directives */

bool dockerfile_is_frontend(const char *image)
{
    const char *name = strstr(image, "docker/dockerfile"), *rest;

    if (name == NULL || (name != image && name[-1] != '/'))
        return false;
    rest = name + strlen("docker/dockerfile");
    return strchr(":@", *rest) != NULL || text_after(rest, "-upstream") != NULL;
}

/* Of "# NAME = VALUE", or NULL. */
static const char *directive_value(struct reading *r, const char *line, const char *name)
{
    line = skip_blanks(line);
    if (line[0] != '#' || strncasecmp(skip_blanks(line + 1), name, strlen(name)) != 0)
        return NULL;
    line = skip_blanks(skip_blanks(line + 1) + strlen(name));
    if (line[0] != '=')
        return NULL;
    line = skip_blanks(line + 1);
    return str_or(reading_copy(r, line, strcspn(line, BLANKS "\n")), NULL);
}

static void read_directives(struct reading *r, struct lines l)
{
    enum { SYNTAX, ESCAPE, CHECK_RULES, DIRECTIVES };
    static const char *const names[DIRECTIVES] = { "syntax", "escape", "check" };
    bool is_seen[DIRECTIVES] = { false };

    while (r->err == 0) {
        const char *line, *value = NULL;
        size_t i = 0;

        (void)take_line(&l, &line);
        r->line = l.count;
        while (i < DIRECTIVES && (value = directive_value(r, line, names[i])) == NULL)
            i++;
        if (i == DIRECTIVES)
            return;
        if (is_seen[i])
            reading_fail(r, "the directive %s is given twice; remove one", names[i]);
        is_seen[i] = true;
        if (i == SYNTAX && !dockerfile_is_frontend(value))
            reading_fail(r,
                         "the frontend %.200s is not supported; use docker/dockerfile:1, or a "
                         "builder from `docker buildx create`",
                         value);
        if (i == ESCAPE && strcmp(value, "\\") != 0 && strcmp(value, "`") != 0)
            reading_fail(r, "the escape character must be \\ or `");
        if (i == ESCAPE)
            r->escape = value[0];
    }
}

/* --- Here-documents */

/* False: no line ends it, and none is taken. */
static bool take_body(struct reading *r, struct lines *l, bool strips_tabs, struct heredoc *h)
{
    const struct slice name = slice_of_str(h->name);
    struct lines rest = *l;
    struct buf lines, body;
    bool has_ended = false;

    buf_init(&lines, DOCKERFILE_BYTES_MAX);
    buf_init(&body, DOCKERFILE_BYTES_MAX);
    while (!has_ended && *rest.at != '\0') {
        const char *line;
        size_t len = take_line(&rest, &line), tabs = strips_tabs ? strspn(line, "\t") : 0;

        has_ended = slice_equal(slice_of(line + tabs, len - tabs), name);
        buf_put(&lines, line, len);
        if (has_ended)
            continue;
        buf_put_byte(&lines, '\n');
        buf_put(&body, line + tabs, len - tabs);
        buf_put_byte(&body, '\n');
    }
    h->lines = reading_take(r, &lines);
    h->body = reading_take(r, &body);
    while (has_ended && l->at != rest.at) {
        const char *line;
        const size_t len = take_line(l, &line);

        check_encoding(r, l, slice_of(line, len));
    }
    return has_ended;
}

/* "<< 2" without a line "2" is a shift in the shell's arithmetic. */
static void take_heredocs(struct reading *r, struct lines *l, struct instruction *in)
{
    for (const char *at = in->rest; r->err == 0 && *at != '\0';
         at = skip_blanks(scan_word(at, '\\', NULL))) {
        const char *sign = text_after(at + strspn(at, "0123456789"), "<<"), *name, *end;
        struct heredoc h;

        if (sign == NULL)
            continue;
        name = end = skip_blanks(sign + (*sign == '-'));
        h.name = take_plain_word(r, &end);
        h.marker = reading_copy(r, at, (size_t)(end - at));
        h.is_quoted = strpbrk(h.marker, "'\"") != NULL;
        if (h.name[0] == '\0' || strchr(h.name, '<') != NULL)
            continue;
        if (take_body(r, l, *sign == '-', &h))
            READING_ADD(r, &in->heredocs, &h);
        else if (strchr(BLANKS, name[-1]) == NULL)
            reading_fail(r, "unterminated heredoc; end it with a line that is only %.100s", h.name);
    }
}

char *instruction_script(struct reading *r, const struct instruction *in)
{
    struct buf text;

    buf_init(&text, DOCKERFILE_BYTES_MAX);
    buf_put_str(&text, in->rest);
    for (size_t i = 0; i < in->heredocs.count; i++)
        buf_putf(&text, "\n%s", in->heredocs.items[i].lines);
    return reading_take(r, &text);
}

/* --- Instructions */

const char *instruction_option(const struct instruction *in, const char *name)
{
    for (size_t i = 0; i < in->options.count; i++) {
        const char *rest = text_after(in->options.items[i], name);

        if (rest != NULL && (*rest == '=' || *rest == '\0'))
            return *rest == '=' ? rest + 1 : "true";
    }
    return NULL;
}

static void add_option(struct reading *r, struct instruction *in, const char *option)
{
    const char *name = reading_copy(r, option, strcspn(option, "="));
    const char *row = strstr(keywords[in->keyword].options, reading_text(r, " %s", name));
    const char *kind = row == NULL || r->err < 0 ? "" : row + 1 + strlen(name);

    if (*kind == '\0' || strchr(" =+", *kind) == NULL || strpbrk(name, " +") != NULL)
        reading_fail(r, "unknown flag: --%.100s; %s has no such option", name,
                     keyword_name(in->keyword));
    else if (*kind != '+' && instruction_option(in, name) != NULL)
        reading_fail(r, "--%s is given twice; remove one", name);
    else if (*kind != ' ' && option[strlen(name)] != '=')
        reading_fail(r, "--%s needs a value: --%s=VALUE", name, name);
    else if (in->options.count == OPTIONS_MAX)
        reading_fail(r, "an instruction may have at most %d options", OPTIONS_MAX);
    reading_add_text(r, &in->options, option);
}

/* By the first word. If it is none, *out stays. */
static bool find_keyword(const char *text, enum keyword *out)
{
    size_t len = strcspn(text, BLANKS);

    for (enum keyword k = 0; k < KEYWORD_COUNT; k++) {
        if (strlen(keyword_name(k)) == len && strncasecmp(text, keyword_name(k), len) == 0) {
            *out = k;
            return true;
        }
    }
    return false;
}

static struct instruction split(struct reading *r, const char *text)
{
    struct instruction in = { .line = r->line, .text = text };
    const char *word = reading_copy(r, text, strcspn(text, BLANKS));

    if (!find_keyword(text, &in.keyword))
        reading_fail(r, "unknown instruction: %.100s", word);
    for (in.rest = skip_blanks(text + strlen(word));
         r->err == 0 && text_after(in.rest, "--") != NULL;) {
        word = take_plain_word(r, &in.rest);
        in.rest = skip_blanks(in.rest);
        if (strlen(word) <= 2)
            break;
        add_option(r, &in, word + 2);
    }
    if (in.rest[0] == '\0' && in.keyword != KEYWORD_CMD && in.keyword != KEYWORD_ENTRYPOINT &&
        in.keyword != KEYWORD_RUN)
        reading_fail(r, "%s requires at least one argument", keyword_name(in.keyword));
    return in;
}

static void check_trigger(struct reading *r, enum keyword keyword)
{
    if (keyword == KEYWORD_ONBUILD || keyword == KEYWORD_FROM || keyword == KEYWORD_MAINTAINER)
        reading_fail(r, "%s isn't allowed as an ONBUILD trigger", keyword_name(keyword));
}

static struct instruction take_instruction(struct reading *r, struct lines *l)
{
    const char *start = l->at;
    struct instruction in = split(r, take_continued_line(r, l));
    bool has_trigger = in.keyword == KEYWORD_ONBUILD &&
                       (!r->defers_triggers || find_keyword(in.rest, &(enum keyword){ 0 }));
    const struct instruction inner = has_trigger ? split(r, in.rest) : in;

    in.source = slice_of(start, (size_t)(l->at - start));
    if (has_trigger)
        check_trigger(r, inner.keyword);
    if ((inner.keyword == KEYWORD_RUN || inner.keyword == KEYWORD_COPY ||
         inner.keyword == KEYWORD_ADD) &&
        !array_parse(r, inner.rest, &(struct str_list){ 0 }))
        take_heredocs(r, l, &in);
    return in;
}

struct instruction trigger_parse(struct reading *r, const char *text)
{
    struct instruction in = take_instruction(r, &(struct lines){ .at = text });

    check_trigger(r, in.keyword);
    in.source.len = 0;
    return in;
}

struct instructions dockerfile_parse(struct reading *r, const char *text)
{
    struct lines l = { .at = text };
    const char *skipped;
    struct instructions all = { 0 };

    read_directives(r, l);
    while (r->err == 0 && *l.at != '\0') {
        struct instruction in;

        if (is_empty_or_comment(l.at)) {
            (void)take_line(&l, &skipped);
            continue;
        }
        r->line = l.count + 1;
        in = take_instruction(r, &l);
        READING_ADD(r, &all, &in);
    }
    return all;
}
