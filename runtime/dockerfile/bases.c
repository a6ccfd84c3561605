#include "runtime/dockerfile/bases.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "runtime/dockerfile/dockerfile.h"

struct scan {
    struct dockerfile file;
    const struct str_map *args;
    struct str_map variables; /* ARG before the first FROM */
    struct bases *out;
};

/* Among the first `count`, by name or number. Else `count`. */
static size_t find_stage(const struct bases *b, size_t count, const char *name)
{
    size_t number = strlen(name) <= 3 && name[strspn(name, "0123456789")] == '\0'
                        ? (size_t)leading_uint(name)
                        : count;

    for (size_t i = count; i-- > 0;)
        if (slice_is_any_case(b->stages[i].name, name))
            return i;
    return MIN(number, count);
}

/* In the last stage so far. */
static int scan_source(struct scan *s, struct slice word)
{
    struct bases *b = s->out;
    char *name = NULL;
    int rc = dockerfile_expand(&s->file, word, &s->variables, &name);

    if (rc == 0 && b->use_count == BASES_MAX)
        rc = ERR_TOO_LARGE;
    if (rc < 0 || name[0] == '\0' || strcmp(name, "scratch") == 0) {
        free(name);
        return rc;
    }
    b->uses[b->use_count].word = word;
    b->uses[b->use_count].stage = b->stage_count - 1;
    b->uses[b->use_count].name = name;
    b->uses[b->use_count++].is_stage = find_stage(b, b->stage_count, name) < b->stage_count;
    return 0;
}

static int define(struct scan *s, struct slice word)
{
    char *name = NULL, *fallback = NULL;
    int rc = dockerfile_expand(&s->file, slice_cut(&word, '='), &s->variables, &name);

    if (rc == 0)
        rc = dockerfile_expand(&s->file, word, &s->variables, &fallback);
    if (rc == 0 && s->variables.count == BASES_MAX)
        rc = ERR_TOO_LARGE;
    if (rc == 0) {
        const char *given = str_map_get(s->args, name);

        rc = str_map_set(&s->variables, name, given != NULL ? given : fallback);
    }
    free(name);
    free(fallback);
    return rc;
}

static int scan_arg(struct scan *s)
{
    struct slice word;
    int rc = 0;

    while (rc == 0 && dockerfile_next_word(&s->file, &word))
        rc = define(s, word);
    return rc;
}

/* FROM [--flag..] SOURCE [AS NAME] */
static int scan_from(struct scan *s, struct slice keyword)
{
    struct bases *b = s->out;
    struct slice source, as;
    int rc;

    while (dockerfile_next_word(&s->file, &source) && slice_strip(&source, "--"))
        continue;
    if (dockerfile_next_word(&s->file, &as) && !slice_is_any_case(as, "AS"))
        return 0; /* a mistake */
    if (b->stage_count == BASES_MAX)
        return ERR_TOO_LARGE;
    b->stages[b->stage_count++].start = (const char *)keyword.ptr;
    rc = scan_source(s, source);
    b->stages[b->stage_count - 1].name = dockerfile_rest(&s->file);
    return rc;
}

/* --from=SOURCE, --mount=type=bind,from=SOURCE */
static int scan_flags(struct scan *s)
{
    struct slice flag;
    int rc = 0;

    while (dockerfile_next_word(&s->file, &flag) && slice_strip(&flag, "--")) {
        (void)slice_strip(&flag, "mount=");
        while (rc == 0 && flag.len > 0) {
            struct slice option = slice_cut(&flag, ',');

            if (!slice_strip(&option, "from="))
                continue;
            /* Variables of a stage are only known to the builder; they can name stages. */
            if (memchr(option.ptr, '$', option.len) != NULL)
                s->out->stages[s->out->stage_count - 1].needs_all = true;
            else
                rc = scan_source(s, option);
        }
    }
    return rc;
}

/* These need no ARG. */
static int define_platform(struct scan *s)
{
    static const char *const names[] = { "BUILDOS", "BUILDARCH", "TARGETOS", "TARGETARCH" };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(names); i++)
        rc = define(s, slice_of_str(names[i]));
    return rc;
}

static int explain(int err, const char *line, struct errmsg *f)
{
    return errmsg_set(
        f, err, "%.*s: %s", (int)MIN(strcspn(line, "\r\n"), 200u), line,
        err == ERR_INVALID     ? "quotes and ${..} must be closed; modifiers must be :- or :+"
        : err == ERR_TOO_LARGE ? "exceeds 1024 stages, images or arguments, or 32 KiB per word"
                               : err_text(err));
}

/* A stage uses only earlier ones, so one pass backwards is enough. */
static void mark_needed(struct bases *b)
{
    size_t use = b->use_count;
    bool needs_all = false;

    for (size_t i = b->stage_count; i-- > 0;) {
        b->stages[i].is_needed |= needs_all || i + 1 == b->stage_count;
        needs_all |= b->stages[i].is_needed && b->stages[i].needs_all;
        for (; use > 0 && b->uses[use - 1].stage == i; use--)
            if (b->stages[i].is_needed && b->uses[use - 1].is_stage)
                b->stages[find_stage(b, i, b->uses[use - 1].name)].is_needed = true;
    }
}

static size_t find_image(const struct bases *b, const char *name)
{
    size_t i = 0;

    while (i < b->images.count && strcmp(b->images.items[i], name) != 0)
        i++;
    return i;
}

static int list_images(struct bases *b)
{
    int rc = 0;

    mark_needed(b);
    for (size_t i = 0; rc == 0 && i < b->use_count; i++)
        if (!b->uses[i].is_stage && b->stages[b->uses[i].stage].is_needed &&
            find_image(b, b->uses[i].name) == b->images.count)
            rc = str_list_append(&b->images, b->uses[i].name);
    return rc;
}

int bases_find(const char *text, const struct str_map *args, const char *target, struct bases *out,
               struct errmsg *f)
{
    struct scan s = { .file = dockerfile_begin(text), .args = args, .out = out };
    struct slice keyword = slice_of_str(text);
    bool is_empty = true;
    int rc = define_platform(&s);

    *out = (struct bases){ .end = text + strlen(text) };
    while (rc == 0 && dockerfile_next_instruction(&s.file, &keyword)) {
        bool in_target = !str_is_empty(target) && out->stage_count > 0 &&
                         slice_is_any_case(out->stages[out->stage_count - 1].name, target);

        is_empty = false;
        if (slice_is_any_case(keyword, "FROM") && in_target) {
            out->end = (const char *)keyword.ptr;
            break;
        }
        if (slice_is_any_case(keyword, "FROM"))
            rc = scan_from(&s, keyword);
        else if (out->stage_count == 0)
            rc = slice_is_any_case(keyword, "ARG") ? scan_arg(&s) : 0;
        else if (slice_is_any_case(keyword, "COPY") || slice_is_any_case(keyword, "RUN"))
            rc = scan_flags(&s);
    }
    str_map_clear(&s.variables);
    if (rc == 0)
        rc = list_images(out);
    if (rc < 0)
        return explain(rc, (const char *)keyword.ptr, f);
    if (is_empty) /* clients look for Docker's words */
        return errmsg_set(f, ERR_INVALID, "%s; begin it with FROM",
                          text[0] == '\0' ? "cannot be empty" : "file with no instructions");
    return 0;
}

void bases_deinit(struct bases *b)
{
    for (size_t i = 0; i < b->use_count; i++)
        free(b->uses[i].name);
    b->use_count = 0;
    str_list_clear(&b->images);
}

static void put_stage(const struct bases *b, size_t stage, const struct str_list *ids,
                      struct buf *out)
{
    const char *text = b->stages[stage].start;
    const char *end = stage + 1 < b->stage_count ? b->stages[stage + 1].start : b->end;

    for (size_t i = 0; i < b->use_count; i++) {
        const char *word = (const char *)b->uses[i].word.ptr, *name = b->uses[i].name;

        if (b->uses[i].stage != stage)
            continue;
        buf_putf(out, "%.*s%s", (int)(word - text), text,
                 b->uses[i].is_stage ? name : ids->items[find_image(b, name)]);
        text = word + b->uses[i].word.len;
    }
    buf_put(out, text, (size_t)(end - text));
}

int bases_replace(const struct bases *b, const char *text, const struct str_list *ids,
                  struct buf *out)
{
    buf_put(out, text, (size_t)((b->stage_count > 0 ? b->stages[0].start : b->end) - text));
    for (size_t i = 0; i < b->stage_count; i++) {
        if (b->stages[i].is_needed)
            put_stage(b, i, ids, out);
        else
            buf_putf(out, "FROM scratch\n"); /* the others keep their numbers */
    }
    return buf_error(out);
}
