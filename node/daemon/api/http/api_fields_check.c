/* node/daemon/api/http/api_fields_check.c - Checks the fields of a request's JSON body against a table: it
 * finds each field's row, and compares the value with the default.
 *
 * A body is walked from the top. Paths of fields do not name the elements of lists: the Type of any
 * element of HostConfig.Mounts is HostConfig.Mounts.Type. */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/attr.h"
#include "base/err.h"
#include "node/daemon/api/http/api_fields.h"

#define PATH_LEN_MAX 512

struct check {
    const struct api_field *table;
    json_t *warnings;
    struct errmsg *err;
};

/* --- Rows */

/* The length of `prefix` in `path` when it is the path itself or one above it, else -1. */
static int covers(const char *prefix, const char *path)
{
    int len = 0;

    if (prefix[0] == '\0')
        return 0;
    for (;;) {
        size_t a = strcspn(prefix, "."), b = strcspn(path + len, ".");

        if (a != b || strncasecmp(prefix, path + len, a) != 0)
            return -1;
        len += (int)b;
        if (prefix[a] == '\0')
            return len;
        if (path[len] == '\0')
            return -1;
        prefix += a + 1;
        len++;
    }
}

/* `*len`: how much of `path` the best row covers. */
static const struct api_field *find_best(const struct api_field *table, const char *path, int *len)
{
    const struct api_field *best = NULL;

    *len = -1;
    for (const struct api_field *m = table; m != NULL && m->path != NULL; m++) {
        int n = covers(m->path, path), below;
        const struct api_field *found = m;

        if (n < 0)
            continue;
        if (m->include != NULL) {
            const char *rest = path + n + (n > 0 && path[n] == '.');

            found = find_best(m->include, rest, &below);
            if (found == NULL)
                continue;
            n = (int)(rest - path) + below;
        }
        if (n > *len) {
            *len = n;
            best = found;
        }
    }
    return best;
}

const struct api_field *api_fields_row(const struct api_field *table, const char *path)
{
    int len;

    return find_best(table, path, &len);
}

/* Whether there are rows for fields below `path`. */
static bool has_rows_below(const struct api_field *table, const char *path)
{
    size_t len = strlen(path);

    for (const struct api_field *m = table; m != NULL && m->path != NULL; m++) {
        int n = covers(m->path, path);

        if (m->include != NULL && n >= 0) {
            const char *rest = path + n + (n > 0 && path[n] == '.');

            if (rest[0] == '\0' || has_rows_below(m->include, rest))
                return true;
        }
        if (strncasecmp(m->path, path, len) == 0 && m->path[len] == '.')
            return true;
    }
    return false;
}

/* --- Values */

static bool is_word_of(const char *words, const char *text)
{
    size_t len = strlen(text);

    for (const char *at = words; at != NULL && *at != '\0'; at += strspn(at, " ")) {
        size_t n = strcspn(at, " ");

        if (n == len && strncmp(at, text, n) == 0)
            return true;
        at += n;
    }
    return false;
}

/* null, false, 0, "", and lists and objects that have nothing else; or a word of the row. */
static bool is_default(const struct api_field *m, json_t *value)
{
    char number[32];
    const char *key;
    json_t *item;
    size_t i;

    switch (json_typeof(value)) {
    case JSON_NULL:
        return true;
    case JSON_FALSE:
        return !m->presence_counts;
    case JSON_TRUE:
        return is_word_of(m->defaults, "true");
    case JSON_REAL:
        return json_real_value(value) == 0;
    case JSON_INTEGER:
        (void)snprintf(number, sizeof(number), "%lld", (long long)json_integer_value(value));
        return (json_integer_value(value) == 0 && !m->presence_counts) ||
               is_word_of(m->defaults, number);
    case JSON_STRING:
        return json_string_value(value)[0] == '\0' ||
               is_word_of(m->defaults, json_string_value(value));
    case JSON_ARRAY:
        if (m->presence_counts)
            return false;
        json_array_foreach (value, i, item) {
            if (!is_default(m, item))
                return false;
        }
        return true;
    case JSON_OBJECT:
        json_object_foreach (value, key, item) {
            if (m->presence_counts || !is_default(m, item))
                return false;
        }
        return true;
    }
    return true;
}

static int judge(const struct check *c, const struct api_field *m, const char *name, json_t *value)
{
    if ((m->class != API_FIELD_REFUSED && m->class != API_FIELD_WARNED) || is_default(m, value))
        return 0;
    if (m->class == API_FIELD_WARNED)
        return json_array_append_new(c->warnings, json_sprintf("%s: %s", name, m->text)) < 0
                   ? -ENOMEM
                   : 0;
    (void)snprintf(c->err->text, sizeof(c->err->text), "%.200s: %s", name, m->text);
    return ERR_UNSUPPORTED;
}

/* --- Bodies */

struct place {
    char path[PATH_LEN_MAX]; /* with "*" for keys of maps */
    char name[PATH_LEN_MAX]; /* as the client wrote it */
};

static int walk(const struct check *c, const struct place *at, json_t *value);

/* Longer ones than the tables have cannot match a row. */
static void enter(const struct place *from, const char *key, bool is_map, struct place *out)
{
    const char *dot = from->path[0] == '\0' ? "" : ".";

    (void)snprintf(out->path, sizeof(out->path), "%.255s%s%.255s", from->path, dot,
                   is_map ? "*" : key);
    (void)snprintf(out->name, sizeof(out->name), "%.255s%s%.255s", from->name, dot, key);
}

static int walk_object(const struct check *c, const struct place *at, json_t *object)
{
    struct place below;
    const char *key;
    json_t *value;
    bool is_map;
    int rc = 0;

    enter(at, "*", /*is_map=*/true, &below);
    is_map = has_rows_below(c->table, below.path);
    json_object_foreach (object, key, value) {
        enter(at, key, is_map, &below);
        rc = walk(c, &below, value);
        if (rc < 0)
            break;
    }
    return rc;
}

static int walk(const struct check *c, const struct place *at, json_t *value)
{
    const struct api_field *m = api_fields_row(c->table, at->path);
    json_t *item;
    size_t i;
    int rc = 0;

    if ((!json_is_object(value) && !json_is_array(value)) || !has_rows_below(c->table, at->path))
        return m == NULL ? 0 : judge(c, m, at->name, value);
    if (json_is_object(value))
        return walk_object(c, at, value);
    json_array_foreach (value, i, item) {
        rc = walk(c, at, item);
        if (rc < 0)
            break;
    }
    return rc;
}

int api_fields_check(const struct api_field *table, json_t *body, json_t *warnings,
                     struct errmsg *err)
{
    const struct check c = { table, warnings, err };

    return json_is_object(body) ? walk_object(&c, &(struct place){ "", "" }, body) : 0;
}

int api_fields_check_text(const struct api_field *table, const char *name, const char *value,
                          json_t *warnings, struct errmsg *err)
{
    static const char *const falses[] = { "0", "no", "false", "none" };
    const struct check c = { table, warnings, err };
    const struct api_field *m = api_fields_row(table, name);
    json_t *text;
    int rc;

    if (m == NULL)
        return 0;
    for (size_t i = 0; i < ARRAY_LEN(falses); i++) {
        if (strcasecmp(value, falses[i]) == 0)
            return 0;
    }
    text = json_string(value);
    rc = text == NULL ? -ENOMEM : judge(&c, m, name, text);
    json_decref(text);
    return rc;
}
