/* Plans COPY and ADD. */
#include <sodium.h>
#include <string.h>

#include "base/text/digest.h"
#include "base/unconst.h"
#include "runtime/dockerfile/mode.h"
#include "runtime/dockerfile/recipe_impl.h"

#define COMMIT_PREFIX_LEN_MIN 4

static bool has_flag(const struct planning *p, const char *name)
{
    return planning_flag(p, name, instruction_option(p->in, name));
}

static struct step_input text_source(const struct planning *p, const struct heredoc *h)
{
    const char *body =
        h->is_quoted ? h->body : expand_heredoc(p->r, p->stage->settings.variables, h->body);
    const char *slash = strrchr(h->name, '/');

    return (struct step_input){ .kind = INPUT_TEXT,
                                .path = reading_path(p->r, "/", slash == NULL ? h->name : slash),
                                .text = { unconst(body), strlen(body) } };
}

static char *percent_decoded(struct reading *r, const char *at, const char *stops)
{
    struct buf path;

    buf_init(&path, DOCKERFILE_BYTES_MAX);
    for (; strchr(stops, *at) == NULL; at++) {
        uint8_t byte = (uint8_t)*at;

        if (*at == '%' && at[1] != '\0' &&
            sodium_hex2bin(&byte, 1, at + 1, 2, NULL, NULL, NULL) == 0)
            at += 2;
        buf_put_byte(&path, byte);
    }
    return reading_take(r, &path);
}

static char *download_name(struct reading *r, const char *url)
{
    const char *host = strstr(url, "//") + 2;
    const char *name =
        strrchr(reading_path(r, "/", percent_decoded(r, host + strcspn(host, "/?#"), "?#")), '/');

    return reading_text(r, "%s", name == NULL || name[1] == '\0' ? "/__unnamed__" : name);
}

/* Brings URL?KEY=VALUE&.. to the form URL#REF:DIRECTORY. */
static void read_git_query(const struct planning *p, struct step_input *in)
{
    size_t len = strcspn(in->place, "?#");
    const char *at = in->place + len, *ref = "", *dir = "";

    if (*at != '?')
        return;
    for (; *at++ != '\0'; at += strcspn(at, "&")) {
        const char *pair = percent_decoded(p->r, at, "&"),
                   *key = reading_copy(p->r, pair, strcspn(pair, "="));
        const char *value = pair[strlen(key)] == '=' ? pair + strlen(key) + 1 : "true";

        if (strcmp(key, "ref") == 0 || strcmp(key, "branch") == 0 || strcmp(key, "tag") == 0)
            ref = reading_text(p->r, "%s%s",
                               key[0] == 'b'   ? "refs/heads/"
                               : key[0] == 't' ? "refs/tags/"
                                               : "",
                               value);
        else if (strcmp(key, "checksum") == 0 || strcmp(key, "commit") == 0)
            in->checksum = unconst(value);
        else if (strcmp(key, "subdir") == 0)
            dir = value;
        else if (strcmp(key, "keep-git-dir") == 0)
            in->keeps_git_dir = planning_flag(p, key, value);
        else
            reading_fail(p->r, "%.100s in the URL of a Git repository is not supported; remove it",
                         key);
    }
    in->place = reading_text(p->r, "%.*s#%s:%s", (int)len, in->place, ref, dir);
}

static struct step_input remote_source(const struct planning *p, char *url)
{
    struct step_input in = { .place = url,
                             .checksum =
                                 planning_expand(p, instruction_option(p->in, "checksum")) };
    size_t len;
    struct digest digest;

    if (p->in->keyword == KEYWORD_COPY)
        reading_fail(p->r, "source can't be a URL for COPY; use ADD");
    if (place_is_git(url)) {
        in.kind = INPUT_GIT;
        in.path = reading_text(p->r, "/");
        in.keeps_git_dir = has_flag(p, "keep-git-dir");
        read_git_query(p, &in);
        len = strspn(in.checksum, "0123456789abcdef");
        if (in.checksum[len] != '\0' || (len > 0 && len < COMMIT_PREFIX_LEN_MIN))
            reading_fail(p->r, "--checksum of a Git repository must be the id of a commit");
    } else {
        in.kind = INPUT_DOWNLOAD;
        in.path = download_name(p->r, url);
        in.unpacks = has_flag(p, "unpack");
        if (in.checksum[0] != '\0' && digest_parse(slice_of_str(in.checksum), &digest) < 0)
            reading_fail(p->r, "--checksum must be sha256: and 64 hexadecimal digits");
    }
    return in;
}

/* With --parents, the parents begin after "/./". */
static struct step_input file_source(const struct planning *p, char *place, const char *path)
{
    struct step_input in = { .place = place, .path = reading_path(p->r, "/", path) };
    const char *pivot = strstr(path, "/./");

    in.unpacks = p->in->keyword == KEYWORD_ADD &&
                 (instruction_option(p->in, "unpack") == NULL || has_flag(p, "unpack"));
    if (has_flag(p, "parents")) {
        in.pattern = reading_path(p->r, "/", pivot == NULL ? path : pivot);
        in.path = reading_path(
            p->r, "/", reading_copy(p->r, path, pivot == NULL ? 0 : (size_t)(pivot - path)));
    }
    return in;
}

static void add_sources(struct planning *p, struct str_list *words)
{
    char *place = planning_place(p, instruction_option(p->in, "from"));
    size_t texts = 0;

    for (size_t i = 0; i + 1 < words->count; i++) {
        const struct heredoc *h =
            texts < p->in->heredocs.count ? &p->in->heredocs.items[texts] : NULL;
        struct step_input in;

        if (h != NULL && text_after(h->marker, words->items[i]) != NULL) {
            i += strpbrk(h->marker, BLANKS) != NULL;
            in = text_source(p, h);
            texts++;
        } else {
            char *source = words->items[i] = planning_expand(p, words->items[i]);

            in = place_is_web(source) || place_is_git(source) ? remote_source(p, source)
                                                              : file_source(p, place, source);
        }
        if (!str_is_empty(instruction_option(p->in, "checksum")) &&
            (in.checksum == NULL || words->count > 2))
            reading_fail(p->r, "--checksum needs exactly one source, which is a URL");
        READING_ADD(p->r, &p->step.action.inputs, &in);
    }
    if (texts < p->in->heredocs.count)
        reading_fail(p->r, "the destination cannot be a heredoc; give a path last");
}

static char *destination(const struct planning *p, const char *path)
{
    const char *slash = strrchr(path, '/'), *last = slash == NULL ? path : slash + 1;
    bool is_dir = last[0] == '\0' || strcmp(last, ".") == 0;

    return reading_text(
        p->r, "%s%s",
        reading_path(p->r, settings_text(p->r, &p->stage->settings, "WorkingDir"), path),
        is_dir ? "/" : "");
}

void recipe_copy(struct planning *p)
{
    struct step_action *a = &p->step.action;
    struct str_list words = { 0 };

    if (!array_parse(p->r, p->in->rest, &words))
        words = reading_split(p->r, p->in->rest);
    if (words.count < 2 || words.count > STEP_INPUTS_MAX) {
        reading_fail(
            p->r,
            "%s requires at least two arguments, and at most %d: the sources, and then the "
            "destination",
            keyword_name(p->in->keyword), STEP_INPUTS_MAX);
        return;
    }
    a->kind = STEP_COPIES;
    a->user = planning_expand(p, instruction_option(p->in, "chown"));
    a->mode = planning_expand(p, instruction_option(p->in, "chmod"));
    (void)has_flag(p, "link"); /* a plain copy, as in a dockerd with overlay2 */
    if (!mode_apply(a->mode, false, &(uint32_t){ 0 }))
        reading_fail(p->r, "--chmod=%.100s must be octal up to 7777, or such as u+x,go=rX",
                     a->mode);
    for (size_t i = 0; i < p->in->options.count; i++)
        if (text_after(p->in->options.items[i], "exclude=") != NULL)
            reading_add_text(p->r, &a->excludes, p->in->options.items[i] + strlen("exclude="));
    add_sources(p, &words);
    words.items[words.count - 1] = planning_expand(p, words.items[words.count - 1]);
    a->path = destination(p, words.items[words.count - 1]);
    p->step.history =
        reading_text(p->r, "%s %s", keyword_name(p->in->keyword), reading_join(p->r, &words));
}
