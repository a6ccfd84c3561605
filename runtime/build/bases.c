#include "runtime/build/bases.h"

#include <stdlib.h>

#include "base/err.h"
#include "runtime/build/dockerfile.h"

struct scan {
    struct dockerfile file;
    const struct str_map *args;
    struct str_map variables;       /* ARG before the first FROM */
    struct slice stages[BASES_MAX]; /* their names; may be empty */
    size_t stage_count;
    struct bases *out;
};

static bool is_stage(const struct scan *s, const char *name)
{
    for (size_t i = 0; i < s->stage_count; i++)
        if (word_is(s->stages[i], name))
            return true;
    return strlen(name) <= 3 && name[strspn(name, "0123456789")] == '\0'; /* by number */
}

static int add_use(struct bases *b, struct slice word, const char *image)
{
    size_t i = 0;

    if (b->use_count == BASES_MAX)
        return ERR_TOO_LARGE;
    while (i < b->images.count && strcmp(b->images.items[i], image) != 0)
        i++;
    b->uses[b->use_count].word = word;
    b->uses[b->use_count++].image = i;
    return i < b->images.count ? 0 : str_list_append(&b->images, image);
}

static int scan_source(struct scan *s, struct slice word)
{
    char *name = NULL;
    int rc = dockerfile_expand(&s->file, word, &s->variables, &name);

    if (rc == 0 && name[0] != '\0' && strcmp(name, "scratch") != 0 && !is_stage(s, name))
        rc = add_use(s->out, word, name);
    free(name);
    return rc;
}

static int define(struct scan *s, struct slice word)
{
    char *name = NULL, *fallback = NULL;
    int rc = dockerfile_expand(&s->file, word_cut(&word, '='), &s->variables, &name);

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
static int scan_from(struct scan *s)
{
    struct slice source, as;
    int rc;

    while (dockerfile_next_word(&s->file, &source) && word_strip(&source, "--"))
        continue;
    if (dockerfile_next_word(&s->file, &as) && !word_is(as, "AS"))
        return 0; /* a mistake, or a line of a here-document */
    if (s->stage_count == BASES_MAX)
        return ERR_TOO_LARGE;
    rc = scan_source(s, source);
    s->stages[s->stage_count++] = dockerfile_rest(&s->file);
    return rc;
}

/* --from=SOURCE, --mount=type=bind,from=SOURCE */
static int scan_flags(struct scan *s)
{
    struct slice flag;
    int rc = 0;

    while (dockerfile_next_word(&s->file, &flag) && word_strip(&flag, "--")) {
        (void)word_strip(&flag, "mount=");
        while (rc == 0 && flag.len > 0) {
            struct slice option = word_cut(&flag, ',');

            /* Variables of a stage are only known to the builder; they can name stages. */
            if (word_strip(&option, "from=") && memchr(option.ptr, '$', option.len) == NULL)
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

static int explain(int err, const char *line, struct fault *f)
{
    return fault_set(
        f, err, "%.*s: %s", (int)MIN(strcspn(line, "\r\n"), 200u), line,
        err == ERR_INVALID     ? "quotes and ${..} must be closed; modifiers must be :- or :+"
        : err == ERR_TOO_LARGE ? "exceeds 256 stages, images or arguments, or 32 KiB per word"
                               : err_text(err));
}

int bases_find(const char *text, const struct str_map *args, const char *target, struct bases *out,
               struct fault *f)
{
    struct scan s = { .file = dockerfile_begin(text), .args = args, .out = out };
    struct slice keyword = slice_of_str(text);
    bool is_empty = true;
    int rc = define_platform(&s);

    *out = (struct bases){ .use_count = 0 };
    while (rc == 0 && dockerfile_next_instruction(&s.file, &keyword)) {
        bool in_target = !str_is_empty(target) && s.stage_count > 0 &&
                         word_is(s.stages[s.stage_count - 1], target);

        is_empty = false;
        if (word_is(keyword, "FROM") && in_target)
            break;
        if (word_is(keyword, "FROM"))
            rc = scan_from(&s);
        else if (word_is(keyword, "ARG") && s.stage_count == 0)
            rc = scan_arg(&s);
        else if (word_is(keyword, "COPY") || word_is(keyword, "RUN"))
            rc = scan_flags(&s);
    }
    str_map_clear(&s.variables);
    if (rc < 0)
        return explain(rc, (const char *)keyword.ptr, f);
    if (is_empty) /* clients look for Docker's words */
        return fault_set(f, ERR_INVALID, "%s; begin it with FROM",
                         text[0] == '\0' ? "cannot be empty" : "file with no instructions");
    return 0;
}

void bases_deinit(struct bases *b)
{
    str_list_clear(&b->images);
}

int bases_replace(const struct bases *b, const char *text, const struct str_list *ids,
                  struct buf *out)
{
    for (size_t i = 0; i < b->use_count; i++) {
        const char *word = (const char *)b->uses[i].word.ptr;
        int rc = buf_printf(out, "%.*s%s", (int)(word - text), text, ids->items[b->uses[i].image]);

        if (rc < 0)
            return rc;
        text = word + b->uses[i].word.len;
    }
    return buf_append_str(out, text);
}
