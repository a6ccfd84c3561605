/* Puts the value of an option at its place in the JSON of a spec, in the API's units. */
#include "node/client/cli/spec/value.h"

#include <limits.h>
#include <math.h>
#include <string.h>

#include "base/err.h"
#include "base/fields/jansson_compat.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/client/cli/spec/words.h"

/* --- Places */

/* The object that holds the last name of the path, which `*last` becomes. */
static json_t *holder(json_t *spec, const char *path, const char **last)
{
    const char *dot;

    while ((dot = strchr(path, '.')) != NULL) {
        size_t len = (size_t)(dot - path);
        json_t *child = json_object_getn(spec, path, len);

        if (!json_is_object(child)) {
            child = json_object();
            (void)json_object_setn_new(spec, path, len, child);
        }
        spec = child;
        path = dot + 1;
    }
    *last = path;
    return spec;
}

static json_t *container_at(json_t *spec, const char *path, json_type type)
{
    const char *last;
    json_t *parent = holder(spec, path, &last), *child = json_object_get(parent, last);

    if (child == NULL || json_typeof(child) != type) {
        child = type == JSON_OBJECT ? json_object() : json_array();
        (void)json_object_set_new(parent, last, child);
    }
    return child;
}

json_t *spec_object(json_t *spec, const char *path)
{
    return container_at(spec, path, JSON_OBJECT);
}

json_t *spec_array(json_t *spec, const char *path)
{
    return container_at(spec, path, JSON_ARRAY);
}

json_t *spec_at(json_t *spec, const char *path)
{
    const char *dot;

    while ((dot = strchr(path, '.')) != NULL) {
        spec = json_object_getn(spec, path, (size_t)(dot - path));
        path = dot + 1;
    }
    return json_object_get(spec, path);
}

void spec_put(json_t *spec, const char *path, json_t *value)
{
    const char *last;
    json_t *parent = holder(spec, path, &last);

    if (value == NULL)
        (void)json_object_del(parent, last);
    else
        (void)json_object_set_new(parent, last, value);
}

/* --- Values: NULL is a text that makes no sense */

static json_t *integer_of(const char *text, long long min)
{
    int64_t value;

    return parse_int(text, min, INT64_MAX, &value) ? json_integer(value) : NULL;
}

static json_t *ratio_of(const char *text)
{
    double value;

    return parse_real(text, 0, 1, &value) ? json_real(value) : NULL;
}

static json_t *switch_of(const char *text)
{
    bool on = strcmp(text, "true") == 0 || strcmp(text, "1") == 0;
    bool off = strcmp(text, "false") == 0 || strcmp(text, "0") == 0;

    return on || off ? json_boolean(on) : NULL;
}

static json_t *duration_of(const char *text)
{
    int64_t ns;

    return duration_parse_days(slice_of_str(text), &ns) < 0 || ns < 0 ? NULL : json_integer(ns);
}

static json_t *quantity_of(const char *text, int (*parse)(const char *, int64_t *))
{
    int64_t value;

    return parse(text, &value) < 0 ? NULL : json_integer(value);
}

static json_t *mode_of(const char *text)
{
    uint64_t mode;

    return parse_octal(text, 07777, &mode) ? json_integer((int)mode) : NULL;
}

static json_t *pair_of(const char *text)
{
    size_t len = strcspn(text, "=");
    json_t *pair = json_object();

    if (len > 0 && json_object_setn_new(pair, text, len,
                                        json_string(text[len] == '=' ? text + len + 1 : "")) == 0)
        return pair;
    json_decref(pair);
    return NULL;
}

static json_t *value_of(enum option_kind kind, const char *text)
{
    switch (kind) {
    case OPTION_TEXT:
    case OPTION_FIELD:
        return json_string(text);
    case OPTION_FLAG:
        return switch_of(text);
    case OPTION_COUNT:
        return integer_of(text, 0);
    case OPTION_INTEGER:
        return integer_of(text, LLONG_MIN);
    case OPTION_RATIO:
        return ratio_of(text);
    case OPTION_DURATION:
        return duration_of(text);
    case OPTION_BYTES:
        return quantity_of(text, parse_bytes);
    case OPTION_CPUS:
        return quantity_of(text, parse_cpus);
    case OPTION_MODE:
        return mode_of(text);
    case OPTION_WORDS:
        return spec_words(text);
    case OPTION_PAIR:
        return pair_of(text);
    case OPTION_LIST: /* of list.h */
        break;
    }
    return NULL;
}

static const char *expected_of(enum option_kind kind)
{
    static const char *const expected[] = {
        [OPTION_TEXT] = "must be text in UTF-8",
        [OPTION_FLAG] = "must be true or false",
        [OPTION_COUNT] = "must be a whole number from 0",
        [OPTION_INTEGER] = "must be a whole number",
        [OPTION_RATIO] = "must be a number from 0 to 1, such as 0.25",
        [OPTION_DURATION] = "must be a length of time, such as 500ms, 10s or 1m30s",
        [OPTION_BYTES] = "must be a number of bytes, such as 64m or 1.5g",
        [OPTION_CPUS] = "must be a number of CPUs, such as 0.5",
        [OPTION_MODE] = "must be an octal file mode, such as 0440",
        [OPTION_WORDS] = "has an unclosed quote",
        [OPTION_FIELD] = "must be text in UTF-8",
        [OPTION_PAIR] = "must be KEY=VALUE",
        [OPTION_LIST] = "must be text in UTF-8",
    };

    return expected[kind];
}

const char *spec_quotable(enum option_kind kind, const char *text)
{
    return kind == OPTION_TEXT || kind == OPTION_FIELD || kind == OPTION_WORDS ||
                   kind == OPTION_PAIR
               ? NULL
               : text;
}

int spec_value_set(const struct spec_row *row, const char *text, json_t *spec,
                   const char **expected)
{
    json_t *value = value_of(row->kind, text);

    *expected = expected_of(row->kind);
    if (value == NULL)
        return ERR_INVALID;
    if (row->kind == OPTION_FIELD) {
        (void)json_array_append_new(spec_array(spec, row->path), value);
    } else if (row->kind == OPTION_PAIR) {
        (void)json_object_update(spec_object(spec, row->path), value);
        json_decref(value);
    } else {
        spec_put(spec, row->path, value);
    }
    return 0;
}

int spec_values_apply(const struct spec_row *rows, const struct args *a, json_t *spec)
{
    for (const struct spec_row *row = rows; row->option != NULL; row++) {
        const struct str_list *given = args_list(a, row->option);

        for (size_t i = 0; i < given->count; i++) {
            const char *expected;

            if (spec_value_set(row, given->items[i], spec, &expected) < 0)
                return spec_refuse(row->option, spec_quotable(row->kind, given->items[i]),
                                   expected);
        }
    }
    return 0;
}
