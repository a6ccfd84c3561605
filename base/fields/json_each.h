/* base/fields/json_each.h - Defines loops over JSON arrays and objects that declare their own
 * variables, and reads the text of a field. All accept NULL. */
#ifndef BASE_FIELDS_JSON_EACH_H
#define BASE_FIELDS_JSON_EACH_H

#include <jansson.h>

#include "base/slice.h"
#include "base/unconst.h"

/* "" if the field is absent or is not a text. */
static inline const char *json_field_text(const json_t *object, const char *key)
{
    return str_or_empty(json_string_value(json_object_get(object, key)));
}

struct json_item {
    const json_t *array;
    size_t index;
    json_t *value;
};

struct json_member {
    json_t *object;
    void *next;
    const char *key;
    json_t *value;
};

static inline struct json_member json_member_at(json_t *object, void *at)
{
    return (struct json_member){ object, json_object_iter_next(object, at),
                                 json_object_iter_key(at), json_object_iter_value(at) };
}

static inline struct json_member json_member_first(const json_t *object)
{
    return json_member_at(unconst(object), json_object_iter(unconst(object)));
}

#define EACH_ITEM(i, of)                         \
    for (struct json_item i = { .array = (of) }; \
         (i.value = json_array_get(i.array, i.index)) != NULL; i.index++)

/* In the order of insertion. The body may delete the current field. */
#define EACH_FIELD(m, of)                                               \
    for (struct json_member m = json_member_first(of); m.value != NULL; \
         m = json_member_at(m.object, m.next))

#endif /* BASE_FIELDS_JSON_EACH_H */
