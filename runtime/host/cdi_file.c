/* libyaml reads both formats. Its events become a JSON tree, which the field table reads. */
#include "runtime/host/cdi_file.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <yaml.h>

#include "base/err.h"

#define DEPTH_MAX 16

FIELDS_DEFINE(cdi_device, CDI_DEVICE_FIELDS);
FIELDS_DEFINE(cdi_file, CDI_FILE_FIELDS);

struct tree {
    json_t *open[DEPTH_MAX]; /* open[0] is the list of documents and owns the others */
    size_t depth;
    char key[512]; /* the latest */
    bool has_key;  /* its value comes next */
};

/* In YAML `name: 0` looks like a number too, so the key decides. */
static json_t *scalar_json(const struct tree *t, const yaml_event_t *event)
{
    static const char *const numeric[] = { "major", "minor",   "fileMode",      "uid",
                                           "gid",   "timeout", "additionalGids" };
    const char *text = (const char *)event->data.scalar.value;
    char *end;
    long long number = strtoll(text, &end, 0);

    if (event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
        return json_string(text);
    if (text[0] == '\0' || strcmp(text, "null") == 0)
        return json_null();
    for (size_t i = 0; *end == '\0' && i < ARRAY_LEN(numeric); i++) {
        if (strcmp(t->key, numeric[i]) == 0)
            return json_integer(number);
    }
    return json_string(text);
}

/* Takes `value`. */
static bool add_value(struct tree *t, json_t *value)
{
    json_t *parent = t->open[t->depth];
    int rc = t->has_key ? json_object_set_new(parent, t->key, value)
                        : json_array_append_new(parent, value);

    t->has_key = false;
    return rc == 0;
}

static bool add_event(struct tree *t, const yaml_event_t *event)
{
    if (event->type == YAML_MAPPING_START_EVENT || event->type == YAML_SEQUENCE_START_EVENT) {
        json_t *value = event->type == YAML_MAPPING_START_EVENT ? json_object() : json_array();

        if (!add_value(t, value) || t->depth + 1 == DEPTH_MAX)
            return false;
        t->open[++t->depth] = value;
    } else if (event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT) {
        if (t->depth == 0)
            return false;
        t->depth--;
    } else if (event->type == YAML_SCALAR_EVENT) {
        if (t->has_key || json_is_array(t->open[t->depth]))
            return add_value(t, scalar_json(t, event));
        (void)snprintf(t->key, sizeof(t->key), "%s", (const char *)event->data.scalar.value);
        t->has_key = true;
    }
    return event->type != YAML_ALIAS_EVENT;
}

static int read_tree(yaml_parser_t *parser, struct tree *t, struct errmsg *f)
{
    for (bool is_end = false; !is_end;) {
        yaml_event_t event;
        bool is_added;

        if (!yaml_parser_parse(parser, &event))
            return errmsg_set(f, ERR_MALFORMED, "line %zu: %s", parser->problem_mark.line + 1,
                              parser->problem != NULL ? parser->problem : "out of memory");
        is_end = event.type == YAML_STREAM_END_EVENT;
        is_added = add_event(t, &event);
        yaml_event_delete(&event);
        if (!is_added)
            return errmsg_set(f, ERR_MALFORMED,
                              "line %zu: aliases, complex keys and deep nesting are not supported",
                              parser->mark.line + 1);
    }
    return json_array_size(t->open[0]) == 1 ? 0
                                            : errmsg_set(f, ERR_MALFORMED, "must be one document");
}

int cdi_file_parse(struct slice text, struct cdi_file *out, struct errmsg *f)
{
    struct tree t = { 0 };
    yaml_parser_t parser;
    int rc;

    if (text.len == 0)
        return errmsg_set(f, ERR_MALFORMED, "must not be empty");
    if (!yaml_parser_initialize(&parser))
        return errmsg_system(f, -ENOMEM, "YAML");
    yaml_parser_set_input_string(&parser, text.ptr, text.len);
    t.open[0] = json_array();
    rc = read_tree(&parser, &t, f);
    if (rc == 0)
        rc = fields_from_json(&cdi_file_type, json_array_get(t.open[0], 0), FIELDS_JSON_STRICT, out,
                              f);
    json_decref(t.open[0]);
    yaml_parser_delete(&parser);
    return rc;
}
