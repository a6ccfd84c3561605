/* Decides what becomes of each file of a project's path: first by its three versions, and then by
 * the signs that an application on the user's computer has written it. */
#include "runtime/spec/sent_compare.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/encoding.h"

/* --- The list */

struct sent_entry *sent_entries_add(struct sent_entries *list, const char *path)
{
    const size_t len = strlen(path) + 1;
    char *copy;

    if (list->count == list->cap) {
        const size_t cap = 2 * list->cap + 16;
        struct sent_entry *items = realloc(list->items, cap * sizeof(*items));

        if (items == NULL)
            return NULL;
        list->items = items;
        list->cap = cap;
    }
    copy = malloc(len);
    if (copy == NULL)
        return NULL;
    memcpy(copy, path, len);
    list->items[list->count] = (struct sent_entry){ .path = copy };
    return &list->items[list->count++];
}

static int compare_with_path(const void *path, const void *entry)
{
    return strcmp(path, ((const struct sent_entry *)entry)->path);
}

static int compare_entries(const void *a, const void *b)
{
    return compare_with_path(((const struct sent_entry *)a)->path, b);
}

const struct sent_entry *sent_entries_find(const struct sent_entries *list, const char *path)
{
    return list->count == 0
               ? NULL
               : bsearch(path, list->items, list->count, sizeof(*list->items), compare_with_path);
}

void sent_entries_clear(struct sent_entries *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->items[i].path);
    free(list->items);
    *list = (struct sent_entries){ 0 };
}

/* --- Names and contents, which only break ties */

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

static size_t folder_len(const char *path)
{
    return name_of(path) == path ? 0 : (size_t)(name_of(path) - path) - 1;
}

/* `words` has a space before and after each word. */
static bool is_among(const char *word, size_t len, const char *words)
{
    char padded[24] = " ";

    if (len == 0 || len + 3 > sizeof(padded))
        return false;
    for (size_t i = 0; i < len; i++)
        padded[i + 1] = (char)tolower((unsigned char)word[i]);
    padded[len + 1] = ' ';
    return strstr(words, padded) != NULL;
}

/* Whether the part of the name after the last `separator`, or else the whole name, is in `words`. */
static bool ends_in(const char *path, char separator, const char *words)
{
    const char *name = name_of(path), *last = strrchr(name, separator);

    name = last == NULL ? name : last + 1;
    return is_among(name, strlen(name), words);
}

bool sent_is_binary(struct slice start)
{
    return start.len > 0 && memchr(start.ptr, 0, start.len) != NULL && !text_is_utf16(start);
}

bool sent_is_asset(const char *path)
{
    return ends_in(path, '.',
                   " png jpg jpeg gif ico webp avif bmp woff woff2 ttf otf eot pdf docx xlsx odt "
                   "mp3 mp4 ogg wav webm zip jar war so wasm mo p12 pfx jks der mmdb ds_store ");
}

bool sent_is_journal(const char *path)
{
    return (strchr(name_of(path), '-') != NULL && ends_in(path, '-', " wal shm journal ")) ||
           (strchr(name_of(path), '.') != NULL && ends_in(path, '.', " wal journal "));
}

/* Among settings, hidden files are those of editors and of Git, and a text named *.db is a DNS zone. */
static bool is_of_database(const struct sent_entry *e, enum sent_caution caution)
{
    if (caution == SENT_PLAIN && strstr(e->path, "/.") != NULL)
        return false;
    return (e->is_binary && !sent_is_asset(e->path)) || sent_is_journal(e->path) ||
           (strchr(name_of(e->path), '.') != NULL &&
            (ends_in(e->path, '.', " sqlite sqlite3 aof rdb ldb log pid ") ||
             (caution > SENT_PLAIN && ends_in(e->path, '.', " db "))));
}

bool sent_is_hand_written(const char *path)
{
    const char *name = name_of(path);

    /* PostgreSQL and MySQL write these two themselves. */
    if (strstr(name, "auto.conf") != NULL || strcmp(name, "auto.cnf") == 0)
        return false;
    return ends_in(path, '.',
                   " yaml yml toml ini conf cfg cnf config env properties hcl htaccess htpasswd "
                   "pem crt html htm css js ts jsx tsx vue php py rb pl lua sh md tmpl tpl j2 "
                   "caddyfile ") ||
           (is_among(name, strcspn(name, "."), " config configuration settings options ") &&
            ends_in(path, '.', " json xml txt settings "));
}

/* --- Verdicts */

static bool differ(const struct digest *a, const struct digest *b)
{
    return strcmp(a->text, b->text) != 0;
}

static enum sent_verdict compare_versions(const struct sent_entry *e)
{
    if (!differ(&e->project, &e->sent) || !differ(&e->project, &e->volume))
        return SENT_LEAVE;
    if (differ(&e->volume, &e->sent))
        return SENT_CONFLICT;
    return e->project.text[0] == '\0' ? SENT_DELETE : SENT_WRITE;
}

/* A database's file is unchanged while its last commits are in the journal, which fits no other version. */
static bool has_own_journal(const struct sent_entries *list, const struct sent_entry *e)
{
    const size_t len = strlen(e->path);

    for (const struct sent_entry *o = e + 1;
         o < list->items + list->count && strncmp(o->path, e->path, len) == 0; o++)
        if (is_among(o->path + len, strlen(o->path + len), " -wal -journal .wal ") &&
            o->volume.text[0] != '\0' && differ(&o->volume, &o->sent))
            return true;
    return false;
}

/* The sets are objects of which only the keys matter. */
struct signs {
    enum sent_caution caution;
    bool has_run;    /* the application seems to have run on the project's files */
    json_t *touched; /* the folders with a sign of that in or below them */
    json_t *written; /* the folders in which the application has changed the volume */
    json_t *kinds;   /* see kind_of() */
    bool has_failed;
};

static void put(struct signs *s, json_t *set, const char *key, size_t len)
{
    s->has_failed |= json_object_setn_new_nocheck(set, key, len, json_true()) < 0;
}

/* Returns "/a/json" for "/a/b.json", and NULL for a name without an ending. The caller frees it. */
static char *kind_of(const char *path)
{
    const char *name = name_of(path), *dot = strrchr(name, '.');
    const size_t len = (size_t)(name - path);
    char *kind = dot == NULL ? NULL : malloc(len + strlen(dot));

    if (kind != NULL) {
        memcpy(kind, path, len);
        memcpy(kind + len, dot + 1, strlen(dot)); /* NOLINT(bugprone-*): it copies the NUL */
    }
    return kind;
}

static void note_signs(struct signs *s, const struct sent_entry *e)
{
    char *kind = e->sent.text[0] == '\0' ? NULL : kind_of(e->path);

    if (kind != NULL)
        put(s, s->kinds, kind, strlen(kind));
    free(kind);
    if (differ(&e->volume, &e->sent) && differ(&e->volume, &e->project))
        put(s, s->written, e->path, folder_len(e->path));
    if (e->verdict == SENT_LEAVE ||
        !(is_of_database(e, s->caution) ||
          (s->caution >= SENT_NEAR_DATA && e->verdict == SENT_CONFLICT &&
           !sent_is_hand_written(e->path))))
        return;
    s->has_run = true;
    for (const char *slash = e->path; (slash = strchr(slash, '/')) != NULL; slash++)
        put(s, s->touched, e->path, (size_t)(slash - e->path));
}

static bool has_folder_of(const json_t *set, const char *path)
{
    return json_object_getn(set, path, folder_len(path)) != NULL;
}

static bool has_folder_above(const json_t *set, const char *path)
{
    for (const char *slash = path; (slash = strchr(slash, '/')) != NULL; slash++)
        if (json_object_getn(set, path, (size_t)(slash - path)) != NULL)
            return true;
    return false;
}

/* Whether no file with this ending was sent into this folder before. */
static bool is_new_kind(const struct signs *s, const struct sent_entry *e)
{
    char *kind = kind_of(e->path);
    const bool is_known = kind != NULL && json_object_get(s->kinds, kind) != NULL;

    free(kind);
    return e->sent.text[0] == '\0' && !is_known;
}

static bool is_in_doubt(const struct signs *s, const struct sent_entry *e)
{
    if (is_of_database(e, s->caution))
        return true;
    /* A database may create a file of settings beside its data. */
    if (sent_is_hand_written(e->path))
        return s->has_run && e->sent.text[0] == '\0' &&
               (s->caution == SENT_IN_DATA || has_folder_of(s->touched, e->path));
    if (s->has_run || (s->caution >= SENT_NEAR_DATA && e->verdict == SENT_DELETE && e->is_binary))
        return true;
    if (s->caution == SENT_IN_DATA)
        return e->verdict == SENT_DELETE || is_new_kind(s, e) || has_folder_of(s->written, e->path);
    return s->caution == SENT_NEAR_DATA && is_new_kind(s, e) &&
           has_folder_above(s->written, e->path);
}

int sent_compare(struct sent_entries *list, enum sent_caution caution)
{
    json_auto_t *touched = json_object(), *written = json_object(), *kinds = json_object();
    struct signs s = { .caution = caution, .touched = touched, .written = written, .kinds = kinds };

    if (list->count > 1)
        qsort(list->items, list->count, sizeof(*list->items), compare_entries);
    for (size_t i = 0; i < list->count; i++) {
        struct sent_entry *e = &list->items[i];

        e->verdict = compare_versions(e);
        if (e->verdict != SENT_LEAVE && has_own_journal(list, e))
            e->verdict = SENT_CONFLICT;
        note_signs(&s, e);
    }
    for (size_t i = 0; caution != SENT_TRUSTED && i < list->count; i++) {
        struct sent_entry *e = &list->items[i];

        if ((e->verdict == SENT_WRITE || e->verdict == SENT_DELETE) && is_in_doubt(&s, e))
            e->verdict = SENT_DOUBT;
    }
    return s.has_failed ? -ENOMEM : 0;
}
