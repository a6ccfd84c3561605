/* base/fields/json_builder.h - Builds a JSON object that no field table describes, one field a line.
 *
 *     struct json_builder b = { 0 };
 *
 *     json_put_text(&b, "name", name);
 *     json_put_int(&b, "pids_stats.current", pids);
 *     return json_built(&b);
 *
 * Dots in a path separate the keys of nested objects, which are created as needed. Fields keep the
 * order in which they are put. The builder keeps its first failure, so only the result is checked. */
#ifndef BASE_FIELDS_JSON_BUILDER_H
#define BASE_FIELDS_JSON_BUILDER_H

#include <jansson.h>
#include <stdint.h>

#include "base/attr.h"

struct json_builder {
    json_t *root;
    bool has_failed;
};

/* Takes the reference to `value`, also when it fails. NULL is a failure. */
void json_put(struct json_builder *b, const char *path, json_t *value);
void json_put_optional(struct json_builder *b, const char *path, json_t *value); /* NULL: absent */

/* A text that is not UTF-8 is a failure. They differ in what NULL is: a failure, null, absent. */
void json_put_text(struct json_builder *b, const char *path, const char *text);
void json_put_text_or_null(struct json_builder *b, const char *path, const char *text);
void json_put_optional_text(struct json_builder *b, const char *path, const char *text);

void json_put_int(struct json_builder *b, const char *path, int64_t number);
void json_put_bool(struct json_builder *b, const char *path, bool value);

/* Returns the object, which the caller owns, or NULL after a failure. Leaves an empty builder. */
NODISCARD json_t *json_built(struct json_builder *b);

#endif /* BASE_FIELDS_JSON_BUILDER_H */
