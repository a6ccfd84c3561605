/* Reads what restic prints about its errors, while it runs. */
#include "node/worker/storage/backup/restic_output.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/outside.h"

#define EXIT_NO_REPOSITORY 10

/* The first that fits a line. restic asks "Is there a repository" after any error, so that says nothing. */
static const struct {
    const char *mark, *second_mark;
    enum restic_cause cause;
} marks[] = {
    { "wrong password", "", RESTIC_WRONG_PASSWORD },
    { "Host key verification failed", "", RESTIC_WRONG_HOST_KEY },
    { "no space left", "", RESTIC_NO_SPACE },
    { "SSH_FX_FAILURE", "Write", RESTIC_NO_SPACE }, /* restic 0.14 does not ask the server why */
    { "repository is already locked", "", RESTIC_LOCKED },
    { "unsupported repository version", "", RESTIC_TOO_OLD },
    { "Access Key Id", "", RESTIC_REFUSED },
    { "signature we calculated", "", RESTIC_REFUSED },
    { "Access Denied", "", RESTIC_REFUSED },
    { "Permission denied (publickey", "", RESTIC_REFUSED },
    { "read-only file system", "/locks/", RESTIC_REFUSED },
    { "Bucket name c", "", RESTIC_REFUSED },
    { "x509: ", "", RESTIC_REFUSED },
    { "bucket does not exist", "", RESTIC_NO_REPOSITORY },
    { "unable to open config file", "does not exist", RESTIC_NO_REPOSITORY },
    { "unable to open config file", "no such file", RESTIC_NO_REPOSITORY },
};

static bool has(const char *line, const char *mark)
{
    return strstr(line, mark) != NULL;
}

static bool has_any(const char *line, const char *const *all)
{
    while (*all != NULL && !has(line, *all))
        all++;
    return *all != NULL;
}
#define HAS_ANY(line, ...) has_any(line, (const char *const[]){ __VA_ARGS__, NULL })

/* Returns what follows `start` at the beginning of the line, or NULL. */
static const char *after(const char *line, const char *start)
{
    return strncmp(line, start, strlen(start)) == 0 ? line + strlen(start) : NULL;
}

static size_t id_len(const char *text)
{
    return strspn(text, "0123456789abcdef");
}

/* --- Damage */

static void note_pack(struct restic_damage *d, const char *id)
{
    if (id_len(id) != RESTIC_ID_LEN) { /* before 0.14 */
        d->is_index_wrong = true;
        return;
    }
    for (size_t i = 0; i < d->pack_count; i++)
        if (strncmp(d->packs[i], id, RESTIC_ID_LEN) == 0)
            return;
    if (d->pack_count < RESTIC_PACKS_MAX)
        memcpy(d->packs[d->pack_count++], id, RESTIC_ID_LEN);
}

/* `rest` is "PATH: WHY", and most paths come twice. */
static void note_file(struct restic_damage *d, const char *rest)
{
    const char *end = strstr(rest, ": "), *path = str_or(after(rest, "/data/"), rest);
    const size_t used = strlen(d->files);
    char name[RESTIC_FILES_LEN / 2], all[RESTIC_FILES_LEN + 5];

    d->lacks_data =
        d->lacks_data || HAS_ANY(rest, "StreamPack", "ReadFull(", "verification failed",
                                 "not found in ", "invalid data", "nknown blob", "<data/");
    if (end == NULL || end <= path)
        return;
    (void)snprintf(name, sizeof(name), ", %.*s, ", (int)MIN(end - path, 300), path);
    for (char *c = name; *c != '\0'; c++)
        *c = *c >= ' ' && *c <= '~' ? *c : '?';
    (void)snprintf(all, sizeof(all), ", %s, ", d->files);
    if (has(all, name))
        return;
    name[strlen(name) - 2] = '\0';
    if (used + strlen(name) > RESTIC_FILES_LEN)
        d->has_more_files = true;
    else
        (void)snprintf(d->files + used, sizeof(d->files) - used, "%s", name + (used == 0 ? 2 : 0));
}

static void note_damage(struct restic_damage *d, const char *line)
{
    const char *pack = after(line, "pack "), *rest;

    if ((rest = after(line, "ignoring error for ")) != NULL)
        note_file(d, rest);
    else if ((rest = after(line, "Pack ID does not match, want ")) != NULL)
        note_pack(d, rest);
    else if (pack != NULL && after(pack + id_len(pack), " contains ") != NULL)
        note_pack(d, pack);
    else if ((pack != NULL && HAS_ANY(pack, ": does not exist", ": unexpected file size")) ||
             HAS_ANY(line, "error loading index", "LoadIndex returned errors", "index is damaged"))
        d->is_index_wrong = true;
    else if (((rest = after(line, "could not load snapshot ")) != NULL ||
              (rest = after(line, "Ignoring \"")) != NULL) &&
             id_len(rest) >= sizeof(d->snapshot) - 1)
        memcpy(d->snapshot, rest, sizeof(d->snapshot) - 1);
    d->is_found = d->is_found || after(line, "Fatal: repository contains errors") != NULL;
    d->lacks_data = d->lacks_data || after(line, "Integrity check failed: Data seems") != NULL;
    d->has_tried_all = d->has_tried_all || after(line, "Fatal: There were ") != NULL;
}

/* restic 0.14 may print this after a message that has no line end. */
static bool is_refused_deletion(const char *line)
{
    return has(line, "Remove(") &&
           HAS_ANY(line, "Access Denied", "ermission denied", "not permitted", "WORM protected");
}

/* --- Causes */

static enum restic_cause cause_of(const char *line)
{
    for (size_t i = 0; i < ARRAY_LEN(marks); i++)
        if (has(line, marks[i].mark) && has(line, marks[i].second_mark))
            return marks[i].cause;
    return RESTIC_OTHER;
}

static void append(char text[RESTIC_WORDS_LEN + 1], const char *more)
{
    size_t len = strlen(text);

    if (len > 0 && len < RESTIC_WORDS_LEN && more[0] != '\0')
        text[len++] = ' ';
    for (; *more != '\0' && len < RESTIC_WORDS_LEN; more++)
        text[len++] = *more >= ' ' && *more <= '~' ? *more : ' ';
    text[len] = '\0';
}

/* "Stat(<config/>) returned error, retrying after 1.3s: WHY". With --json, the last error is an object. */
static void end_line(struct restic_output *o)
{
    json_auto_t *object = NULL;
    const char *line = o->line, *retry;

    o->line[o->line_len] = '\0';
    o->line_len = 0;
    if (line[0] == '{' && (object = json_loads(line, 0, NULL)) != NULL)
        line = str_or(json_string_value(json_object_get(object, "message")), line);
    retry = strstr(line, " returned error, retrying after ");
    note_damage(&o->damage, line);
    if (HAS_ANY(line, "Save(<lock/", "unable to refresh lock"))
        o->cannot_lock = !has(line, " operation successful after ");
    if (is_refused_deletion(line)) {
        o->cannot_delete = true;
    } else if (retry != NULL && (retry = strstr(retry, ": ")) != NULL) {
        o->retry[0] = '\0';
        append(o->retry, retry + 2);
        o->retry_cause = cause_of(retry);
        o->is_retry_new = true;
    } else if (strstr(line, " operation successful after ") != NULL) {
        o->retry[0] = '\0';
        o->retry_cause = RESTIC_OTHER;
    } else if (!HAS_ANY(line, "signal interrupt received", "context canceled")) {
        append(o->words, line);
        o->cause = o->cause == RESTIC_OTHER ? cause_of(line) : o->cause;
    }
}

void restic_output_add(struct restic_output *o, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++)
        if (bytes.ptr[i] == '\n')
            end_line(o);
        else if (o->line_len + 1 < sizeof(o->line) && bytes.ptr[i] != '\0')
            o->line[o->line_len++] = (char)bytes.ptr[i];
}

const char *restic_output_complaint(struct restic_output *o, mono_ns now)
{
    if (o->is_retry_new)
        o->retried_at = now;
    o->is_retry_new = false;
    return now - o->retried_at < RESTIC_COMPLAINT_NS ? o->retry : "";
}

bool restic_output_is_hopeless(const struct restic_output *o, mono_ns elapsed)
{
    return o->retry_cause != RESTIC_OTHER ||
           elapsed >= (o->retry[0] != '\0' ? RESTIC_PROBE_FAILING_NS : RESTIC_PROBE_NS);
}

enum restic_cause restic_output_end(struct restic_output *o, int exit_code, const char **out_words)
{
    enum outside_kind kind = outside_sort(OUTSIDE_RESTIC, exit_code, 0).kind;

    end_line(o);
    if (o->retry[0] != '\0' && (exit_code < 0 || o->words[0] == '\0')) {
        *out_words = o->retry;
        return o->retry_cause;
    }
    *out_words = o->words;
    if (kind == OUTSIDE_REFUSED)
        return exit_code == EXIT_NO_REPOSITORY ? RESTIC_NO_REPOSITORY : RESTIC_WRONG_PASSWORD;
    if (kind == OUTSIDE_WORKING)
        return RESTIC_LOCKED;
    return o->cause == RESTIC_OTHER && o->retry_cause == RESTIC_NO_SPACE ? RESTIC_NO_SPACE
                                                                         : o->cause;
}
