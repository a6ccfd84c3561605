/* node/daemon/api/http/filters.c - Parses and applies the "filters" parameter of requests for lists. Its
 * two forms, maps and lists, both become lists, so that the rest knows only one. */
#include "node/daemon/api/http/filters.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/fields/jansson_compat.h"
#include "base/slice.h"
#include "base/sys/pattern.h"

static bool is_known(const char *const *known, const char *key)
{
    for (; *known != NULL; known++) {
        if (strcmp(*known, key) == 0)
            return true;
    }
    return false;
}

/* {"a":true,"b":false} or ["a"] to ["a"]. NULL: see *rc. */
static json_t *values_of(json_t *given, int *rc)
{
    json_t *list = json_array(), *value;
    const char *name;
    size_t i;

    *rc = list == NULL ? -ENOMEM : 0;
    if (json_is_object(given)) {
        json_object_foreach (given, name, value) {
            if (!json_is_boolean(value))
                *rc = ERR_INVALID;
            else if (json_is_true(value) && json_array_append_new(list, json_string(name)) < 0)
                *rc = -ENOMEM;
        }
    } else if (json_is_array(given)) {
        json_array_foreach (given, i, value) {
            if (!json_is_string(value))
                *rc = ERR_INVALID;
            else if (json_array_append(list, value) < 0)
                *rc = -ENOMEM;
        }
    } else {
        *rc = ERR_INVALID;
    }
    if (*rc == 0 && json_array_size(list) > FILTERS_VALUES_MAX)
        *rc = ERR_INVALID;
    if (*rc == 0)
        return list;
    json_decref(list);
    return NULL;
}

int filters_parse(const char *text, const char *const *known, struct filters *out,
                  struct errmsg *err)
{
    json_t *given = NULL, *value;
    const char *key;
    int rc = 0;

    *out = (struct filters){ 0 };
    if (text == NULL || text[0] == '\0')
        return 0;
    if (strlen(text) <= FILTERS_TEXT_LEN_MAX)
        given = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    if (!json_is_object(given) || json_object_size(given) > FILTERS_MAX) {
        (void)snprintf(err->text, sizeof(err->text),
                       "invalid filter: filters must be a JSON map of keys to values, of at most "
                       "%d keys and %d bytes",
                       FILTERS_MAX, FILTERS_TEXT_LEN_MAX);
        json_decref(given);
        return ERR_INVALID;
    }
    out->map = json_object();
    if (out->map == NULL)
        rc = -ENOMEM;
    json_object_foreach (given, key, value) {
        json_t *list;

        if (rc < 0)
            break;
        if (!is_known(known, key)) {
            (void)snprintf(err->text, sizeof(err->text), "invalid filter '%.200s'", key);
            rc = ERR_INVALID;
            break;
        }
        list = values_of(value, &rc);
        if (rc == ERR_INVALID)
            (void)snprintf(err->text, sizeof(err->text),
                           "invalid filter '%.200s': its values must be a map or a list", key);
        if (rc == 0 && json_array_size(list) > 0 && json_object_set(out->map, key, list) < 0)
            rc = -ENOMEM;
        json_decref(list);
    }
    json_decref(given);
    if (rc < 0)
        filters_deinit(out);
    return rc;
}

void filters_deinit(struct filters *f)
{
    json_decref(f->map);
    f->map = NULL;
}

const char *const filters_truth_values[] = { "true", "false", "1", "0", NULL };

int filters_check(const struct filters *f, const char *key, const char *const *values,
                  struct errmsg *err)
{
    for (size_t i = 0; i < filters_count(f, key); i++) {
        if (is_known(values, filters_value(f, key, i)))
            continue;
        (void)snprintf(err->text, sizeof(err->text), "invalid filter '%s=%.64s': must be one of",
                       key, filters_value(f, key, i));
        for (const char *const *v = values; *v != NULL; v++) {
            size_t len = strlen(err->text);

            (void)snprintf(err->text + len, sizeof(err->text) - len, "%s %s",
                           v == values ? "" : ",", *v);
        }
        return ERR_INVALID;
    }
    return 0;
}

bool filters_has(const struct filters *f, const char *key)
{
    return filters_count(f, key) > 0;
}

size_t filters_count(const struct filters *f, const char *key)
{
    return json_array_size(json_object_get(f->map, key));
}

const char *filters_value(const struct filters *f, const char *key, size_t i)
{
    return json_string_value(json_array_get(json_object_get(f->map, key), i));
}

/* Whether any value of `key` satisfies `test` against `value`. */
static bool any(const struct filters *f, const char *key, const char *value,
                bool (*test)(const char *wanted, const char *value))
{
    size_t count = filters_count(f, key);

    for (size_t i = 0; i < count; i++) {
        if (test(filters_value(f, key, i), str_or_empty(value)))
            return true;
    }
    return count == 0;
}

static bool is_equal(const char *wanted, const char *value)
{
    return strcmp(wanted, value) == 0;
}

static bool is_prefix(const char *wanted, const char *value)
{
    return strncmp(wanted, value, strlen(wanted)) == 0;
}

bool filters_exact(const struct filters *f, const char *key, const char *value)
{
    return any(f, key, value, is_equal);
}

bool filters_prefix(const struct filters *f, const char *key, const char *value)
{
    return any(f, key, value, is_prefix);
}

bool filters_pattern(const struct filters *f, const char *key, const char *value)
{
    return any(f, key, value, pattern_matches);
}

bool filters_flag(const struct filters *f, const char *key)
{
    return filters_has(f, key) && filters_truth(f, key, true);
}

bool filters_truth(const struct filters *f, const char *key, bool value)
{
    return filters_exact(f, key, value ? "true" : "false") ||
           filters_exact(f, key, value ? "1" : "0");
}

typedef const char *(*label_value)(const void *labels, const char *name, size_t len);

static const char *value_in_map(const void *labels, const char *name, size_t len)
{
    const struct str_map *map = labels;

    for (size_t i = 0; i < map->count; i++) {
        if (strlen(map->items[i].key) == len && memcmp(map->items[i].key, name, len) == 0)
            return map->items[i].value;
    }
    return NULL;
}

static const char *value_in_json(const void *labels, const char *name, size_t len)
{
    return json_string_value(json_object_getn(labels, name, len));
}

/* "label" or "label=value" */
static bool has_label(const void *labels, label_value value_of, const char *wanted)
{
    size_t len = strcspn(wanted, "=");
    const char *value = value_of(labels, wanted, len);

    return value != NULL && (wanted[len] == '\0' || strcmp(wanted + len + 1, value) == 0);
}

static bool have_labels(const struct filters *f, const char *key, const void *labels,
                        label_value value_of)
{
    for (size_t i = 0; i < filters_count(f, key); i++) {
        if (!has_label(labels, value_of, filters_value(f, key, i)))
            return false;
    }
    for (size_t i = 0; i < filters_count(f, "label!"); i++) {
        if (has_label(labels, value_of, filters_value(f, "label!", i)))
            return false;
    }
    return true;
}

bool filters_labels(const struct filters *f, const char *key, const struct str_map *labels)
{
    return have_labels(f, key, labels, value_in_map);
}

bool filters_json_labels(const struct filters *f, const char *key, const json_t *labels)
{
    return have_labels(f, key, labels, value_in_json);
}
