/* The text is copied as it is, up to each place that changes. */
#include "runtime/build/rewrite.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/hash.h"
#include "base/text/scan.h"

#define TEXT_BYTES_MAX (8 * DOCKERFILE_BYTES_MAX) /* of the result; also of all files */
#define FILES_MAX      1024
#define PIECE_BYTES    4096 /* of a script, on one line: buildah reads at most 64 KiB */
#define NAME_LETTERS   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.+@"
#define UNSURE         "an earlier ARG, ENV or WORKDIR has a form of ${..} other than :- and :+"

struct pass {
    struct rewrite *r;
    struct dockerfile file;
    const char *copied; /* the text before it is done */
    size_t file_bytes;
    struct errmsg *f;
    bool mounts_stage;        /* anywhere in the text */
    bool has_unkeyed_trigger; /* so far */

    /* of the present instruction */
    struct slice keyword;
    bool is_trigger; /* after ONBUILD: it runs in a stage that is not known */
    struct heredoc heredocs[HEREDOCS_MAX];
    size_t heredoc_count;
    const char *end; /* after them */
};

static const char *end_of(struct slice s)
{
    return (const char *)s.ptr + s.len;
}

/* Copies what is before `part`, and skips it. */
static void cut(struct pass *p, struct slice part)
{
    buf_put(&p->r->text, p->copied, (size_t)((const char *)part.ptr - p->copied));
    p->copied = end_of(part);
}

static int refuse(struct pass *p, const char *why)
{
    const char *line = (const char *)p->keyword.ptr;

    return errmsg_set(p->f, ERR_INVALID, "%.*s: %s", (int)MIN(strcspn(line, "\r\n"), 200u), line,
                      why);
}

/* --- The cache. buildah's key for a RUN is its text, without the files that it mounts. */

enum { READS_CONTEXT = 1, READS_STAGE = 2 };

static bool is_option(struct slice word, const char *prefix)
{
    return slice_strip(&word, prefix);
}

/* Empty if the mount has no such option. */
static struct slice mount_option(struct slice options, const char *name)
{
    struct slice found = slice_of_str("");

    while (options.len > 0) {
        struct slice value = slice_cut(&options, ',');

        if (slice_is_any_case(slice_cut(&value, '='), name))
            found = value;
    }
    return found;
}

static unsigned unkeyed_by_mount(const struct stages *s, struct slice options)
{
    struct slice type = mount_option(options, "type"), from = mount_option(options, "from");

    if (options.len > 0 && options.ptr[options.len - 1] == ',') /* continued on the next line */
        return READS_CONTEXT | READS_STAGE;
    for (size_t i = 0; i < s->base_count; i++)
        if (slice_is_any_case(from, s->bases[i].id))
            return 0; /* the id stands for the files */
    if (from.len > 0)
        return READS_STAGE;
    return slice_is_any_case(type, "cache") || slice_is_any_case(type, "tmpfs") ||
                   slice_is_any_case(type, "secret") || slice_is_any_case(type, "ssh")
               ? 0
               : READS_CONTEXT;
}

/* What an instruction reads and its key lacks. `words` is after the keyword. */
static unsigned unkeyed_by_instruction(const struct stages *s, struct dockerfile words)
{
    struct slice word;
    unsigned inputs = 0;

    while (dockerfile_next_word(&words, &word) && is_option(word, "--"))
        if (slice_is_any_case(slice_cut(&word, '='), "--mount"))
            inputs |= unkeyed_by_mount(s, word);
    return inputs;
}

static unsigned unkeyed_by_text(const struct stages *s, const char *text)
{
    struct dockerfile d = dockerfile_begin(text);
    struct slice keyword;
    unsigned inputs = 0;

    while (dockerfile_next_instruction(&d, &keyword))
        inputs |= unkeyed_by_instruction(s, d);
    return inputs;
}

static bool has_base_with_unkeyed_trigger(const struct stages *s)
{
    for (size_t i = 0; i < s->base_count; i++) {
        const struct str_list *triggers = &s->bases[i].config->on_build;

        for (size_t k = 0; k < triggers->count; k++)
            if (unkeyed_by_text(s, str_or_empty(triggers->items[k])) != 0)
                return true;
    }
    return false;
}

/* A trigger becomes part of the image, where a nonce would be the same for each later build. */
static void keep_from_cache(struct pass *p)
{
    struct dockerfile ahead = p->file;
    struct slice first;

    if (unkeyed_by_instruction(&p->r->stages, p->file) == 0)
        return;
    p->has_unkeyed_trigger |= p->is_trigger;
    if (p->is_trigger || !dockerfile_next_word(&ahead, &first))
        return;
    cut(p, slice_of(first.ptr, 0));
    buf_putf(&p->r->text, "--mount=type=tmpfs,target=" REWRITE_UNCACHED "%016" PRIx64 " ",
             p->r->nonce);
}

/* buildah 1.28 mounts a stage as it was before its last step, if that came from the cache. So each
 * stage gets a last step that changes no file. */
static void end_stage(struct pass *p)
{
    p->r->forbids_cache |= p->has_unkeyed_trigger;
    if (!p->mounts_stage || p->r->stages.count == 0)
        return;
    cut(p, slice_of(p->keyword.ptr, 0));
    buf_putf(&p->r->text, REWRITE_STAGE_END);
}

/* --- Options */

static int rewrite_target(struct pass *p, struct slice value)
{
    const struct stage *stage = stages_present(&p->r->stages);
    char *path = NULL;
    int rc = dockerfile_expand(&p->file, value, &stage->variables, &path);
    bool is_relative = rc == 0 && path[0] != '/' && path[0] != '\0';

    free(path);
    if (!is_relative || p->is_trigger)
        return rc == -ENOMEM ? rc : 0;
    if (stage->is_unsure || strpbrk(str_or_empty(stage->directory), " \t\r\n,$'\"\\`") != NULL)
        return refuse(p, "the working directory cannot be put before the target; make it absolute");
    cut(p, slice_of(value.ptr, 0));
    buf_putf(&p->r->text, "%s/", str_or_empty(stage->directory));
    return 0;
}

static int rewrite_mount(struct pass *p, struct slice options)
{
    int rc = 0;

    /* buildah 1.28 would take the type of the mount before. A type that follows still counts. */
    if (options.len > 0 && mount_option(options, "type").len == 0 && !p->is_trigger) {
        cut(p, slice_of(options.ptr, 0));
        buf_putf(&p->r->text, "type=bind,");
    }
    while (rc == 0 && options.len > 0) {
        struct slice value = slice_cut(&options, ','), name = slice_cut(&value, '=');

        if (slice_is_any_case(name, "target") || slice_is_any_case(name, "dst") ||
            slice_is_any_case(name, "destination"))
            rc = rewrite_target(p, value);
    }
    return rc;
}

static int rewrite_option(struct pass *p, struct slice option)
{
    struct slice value = option, name = slice_cut(&value, '=');
    bool is_network = slice_is_any_case(name, "--network") && !p->is_trigger;

    if (slice_is_any_case(name, "--mount"))
        return rewrite_mount(p, value);
    if (is_network && slice_is_any_case(value, "none")) {
        cut(p, option);
        buf_putf(&p->r->text, "--mount=type=tmpfs,target=" REWRITE_NO_NETWORK);
    } else if (slice_is_any_case(name, "--start-interval") && !p->r->has_start_interval) {
        cut(p, option);
        p->r->dropped_start_interval = true;
    } else if (slice_is_any_case(name, "--link") ||
               (is_network && slice_is_any_case(value, "default")) ||
               (is_network && slice_is_any_case(value, "host") && p->r->has_host_network)) {
        cut(p, option);
    }
    return 0;
}

/* Leaves p->file before the first word that is none. */
static int rewrite_options(struct pass *p)
{
    struct dockerfile ahead = p->file;
    struct slice word;
    int rc = 0;

    while (rc == 0 && dockerfile_next_word(&ahead, &word) && is_option(word, "--")) {
        p->file = ahead;
        rc = rewrite_option(p, word);
    }
    return rc;
}

/* --- Here-documents */

static void put_body(struct buf *out, struct slice lines, bool strips_tabs, bool strips_returns)
{
    bool at_start = true;

    for (size_t i = 0; i < lines.len; i++) {
        uint8_t c = lines.ptr[i];

        if ((c == '\t' && at_start && strips_tabs) ||
            (c == '\r' && strips_returns && (i + 1 == lines.len || lines.ptr[i + 1] == '\n')))
            continue;
        buf_put_byte(out, c);
        at_start = c == '\n';
    }
}

/* The remaining words, with the blanks between them but without continuations. */
static void put_command(struct pass *p, struct buf *out)
{
    const char *gap = NULL;
    struct slice word;

    while (dockerfile_next_word(&p->file, &word)) {
        const char *start = (const char *)word.ptr, *blank = start;

        while (gap != NULL && blank > gap && (blank[-1] == ' ' || blank[-1] == '\t'))
            blank--;
        if (gap != NULL && blank > gap)
            buf_put(out, gap, strspn(gap, " \t"));
        buf_put(out, blank, (size_t)(start - blank) + word.len);
        gap = end_of(word);
    }
}

static void put_script(struct pass *p, struct slice command, struct buf *out)
{
    const struct heredoc *first = &p->heredocs[0];
    struct slice body = first->body;

    if (!slice_equal(command, first->marker)) {
        put_command(p, out);
        buf_put_byte(out, '\n');
        for (size_t i = 0; i < p->heredoc_count; i++)
            put_body(out, p->heredocs[i].lines, /*strips_tabs=*/false, /*strips_returns=*/true);
        return;
    }
    while (first->strips_tabs && slice_strip(&body, "\t"))
        continue;
    if (!slice_strip(&body, "#!")) {
        put_body(out, body, first->strips_tabs, /*strips_returns=*/true);
        return;
    }
    put_body(out, slice_cut(&body, '\n'), /*strips_tabs=*/false, /*strips_returns=*/true);
    buf_putf(out, " /dev/fd/3 3<<'%.*s'\n", (int)first->name.len, (const char *)first->name.ptr);
    put_body(out, first->lines, first->strips_tabs, /*strips_returns=*/true);
}

static void put_evaluation(struct pass *p, struct slice script)
{
    struct buf *out = &p->r->text;

    buf_putf(out, "eval \"$(printf %%b '");
    for (size_t i = 0; i < script.len; i++) {
        uint8_t c = script.ptr[i];

        if (i > 0 && i % PIECE_BYTES == 0)
            buf_putf(out, "' %c\n'", p->file.escape);
        if (c == '\n')
            buf_putf(out, "\\n");
        else if (c == '\'' || c == '\\' || c == '<' || c < ' ') /* a new buildah would see "<<" */
            buf_putf(out, "\\0%03o", c);
        else
            buf_put_byte(out, c);
    }
    buf_putf(out, "')\"\n");
}

static int rewrite_run(struct pass *p)
{
    struct dockerfile ahead = p->file;
    struct slice command = dockerfile_rest(&ahead);
    struct buf script;
    int rc;

    buf_init(&script, 2 * DOCKERFILE_BYTES_MAX);
    put_script(p, command, &script);
    cut(p, slice_of(command.ptr, (size_t)(p->end - (const char *)command.ptr)));
    put_evaluation(p, buf_slice(&script));
    rc = buf_error(&script);
    buf_deinit(&script);
    return rc;
}

/* Appends NUL too. */
static int read_file(struct pass *p, const struct heredoc *h, struct buf *out)
{
    const struct stage *stage = stages_present(&p->r->stages);
    struct buf body;
    int rc;

    if (!h->is_quoted && stage->is_unsure && memchr(h->body.ptr, '$', h->body.len) != NULL)
        return refuse(p, "its variables are unknown: " UNSURE);
    buf_init(&body, 2 * DOCKERFILE_BYTES_MAX);
    put_body(h->is_quoted ? out : &body, h->body, h->strips_tabs, /*strips_returns=*/false);
    rc = buf_error(&body);
    if (rc == 0 && !h->is_quoted)
        rc = dockerfile_expand_text(buf_slice(&body), &stage->variables, out);
    buf_deinit(&body);
    if (rc == ERR_INVALID)
        return refuse(p, "${..} must be closed, and modifiers must be :- or :+; to keep the text "
                         "as it is, put the word after << in quotes");
    buf_put_byte(out, 0);
    return rc < 0 ? rc : buf_error(out);
}

/* The directory is named after the contents, so that the instruction changes with them. */
static int add_file(struct pass *p, const struct heredoc *h)
{
    struct buf contents;
    char path[300];
    int rc;

    if (h->name.len > 255 || strspn((const char *)h->name.ptr, NAME_LETTERS) < h->name.len ||
        slice_is_any_case(h->name, ".") || slice_is_any_case(h->name, ".."))
        return refuse(p, "the word after << must be a file name of letters, digits and _-.+@");
    buf_init(&contents, TEXT_BYTES_MAX - p->file_bytes + 1);
    rc = p->r->files.count == FILES_MAX ? ERR_TOO_LARGE : read_file(p, h, &contents);
    if (rc == 0) {
        p->file_bytes += contents.len - 1;
        (void)snprintf(path, sizeof(path), "%016" PRIx64 "/%.*s",
                       hash_bytes(&(struct hash_seed){ 0 }, buf_slice(&contents)), (int)h->name.len,
                       (const char *)h->name.ptr);
        buf_putf(&p->r->text, " %s", path);
        rc = str_map_set(&p->r->files, path, (const char *)contents.ptr);
    }
    buf_deinit(&contents);
    return rc;
}

static bool is_marker(const struct pass *p, struct slice word)
{
    for (size_t i = 0; i < p->heredoc_count; i++)
        if (word.ptr >= p->heredocs[i].marker.ptr && end_of(word) <= end_of(p->heredocs[i].marker))
            return true;
    return false;
}

static void put_word(struct pass *p, struct slice word)
{
    buf_putf(&p->r->text, " %.*s", (int)word.len, (const char *)word.ptr);
}

/* The instruction without its here-documents. */
static void put_other_sources(struct pass *p)
{
    struct dockerfile words = p->file;
    struct slice word;

    buf_put(&p->r->text, p->keyword.ptr, p->keyword.len);
    while (dockerfile_next_word(&words, &word))
        if (!is_marker(p, word) && !is_option(word, "--link"))
            put_word(p, word);
    buf_put_byte(&p->r->text, '\n');
}

static int rewrite_copy(struct pass *p)
{
    struct dockerfile words = p->file;
    struct slice word, destination = p->keyword;
    size_t path_count = 0;
    int rc = 0;

    for (; dockerfile_next_word(&words, &word); destination = word)
        path_count += !is_marker(p, word) && !is_option(word, "--");
    if (p->is_trigger || is_marker(p, destination) || path_count == 0)
        return refuse(p, "needs a destination after its here-documents, and cannot follow ONBUILD");
    cut(p, slice_of(p->keyword.ptr, (size_t)(p->end - (const char *)p->keyword.ptr)));
    if (path_count > 1)
        put_other_sources(p);
    buf_putf(&p->r->text, "COPY --from=" REWRITE_CONTEXT);
    while (dockerfile_next_word(&p->file, &word))
        if (is_option(word, "--chown=") || is_option(word, "--chmod="))
            put_word(p, word);
    for (size_t i = 0; rc == 0 && i < p->heredoc_count; i++)
        rc = add_file(p, &p->heredocs[i]);
    put_word(p, destination);
    buf_put_byte(&p->r->text, '\n');
    return rc;
}

/* --- Instructions */

static int rewrite_instruction(struct pass *p)
{
    struct dockerfile after = p->file;
    struct slice keyword = p->keyword;
    bool is_copy;
    int rc;

    p->heredoc_count = dockerfile_end_instruction(&after, p->heredocs);
    p->end = after.at;
    p->is_trigger =
        slice_is_any_case(keyword, "ONBUILD") && dockerfile_next_word(&p->file, &keyword);
    is_copy = slice_is_any_case(keyword, "COPY") || slice_is_any_case(keyword, "ADD");
    if (slice_is_any_case(p->keyword, "FROM"))
        end_stage(p);
    if (slice_is_any_case(keyword, "RUN"))
        keep_from_cache(p);
    if (is_copy && p->heredoc_count > 0)
        rc = rewrite_copy(p);
    else if (is_copy || slice_is_any_case(keyword, "RUN") ||
             slice_is_any_case(keyword, "HEALTHCHECK"))
        rc = rewrite_options(p);
    else
        rc = stages_follow(&p->r->stages, p->file, p->keyword);
    if (rc == 0 && slice_is_any_case(keyword, "RUN") && p->heredoc_count > 0)
        rc = rewrite_run(p);
    p->file = after;
    return rc;
}

int rewrite_dockerfile(struct rewrite *r, const char *text, struct errmsg *f)
{
    struct pass p = { .r = r, .file = dockerfile_begin(text), .copied = text, .f = f };
    int rc = 0;

    p.mounts_stage = (unkeyed_by_text(&r->stages, text) & READS_STAGE) != 0;
    r->forbids_cache = has_base_with_unkeyed_trigger(&r->stages);
    buf_init(&r->text, TEXT_BYTES_MAX);
    while (rc == 0 && dockerfile_next_instruction(&p.file, &p.keyword))
        rc = rewrite_instruction(&p);
    if (rc == 0) {
        buf_put(&r->text, p.copied, strlen(p.copied));
        rc = buf_error(&r->text);
    }
    if (rc == ERR_TOO_LARGE)
        return errmsg_set(
            f, rc, "its here-documents exceed 8 MiB or 1024 files; use files of the context");
    return rc == -ENOMEM ? errmsg_system(f, rc, "here-documents") : rc;
}

void rewrite_deinit(struct rewrite *r)
{
    stages_deinit(&r->stages);
    buf_deinit(&r->text);
    str_map_clear(&r->files);
}
