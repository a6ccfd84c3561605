/* base/fields/json_each.h - Defines loops over JSON arrays and objects that declare their own
 * variables. Both accept NULL. */
#ifndef BASE_FIELDS_JSON_EACH_H
#define BASE_FIELDS_JSON_EACH_H

#include <jansson.h>

#include "base/unconst.h"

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
