/* base/fields/jansson_compat.h - Supplies functions of the JSON library jansson 2.14 where it is
 * older, as in Ubuntu 22.04. */
#ifndef BASE_FIELDS_JANSSON_COMPAT_H
#define BASE_FIELDS_JANSSON_COMPAT_H

#include <jansson.h>

#if JANSSON_VERSION_HEX < 0x020e00

static inline json_t *json_object_getn(const json_t *object, const char *key, size_t len)
{
    json_t *name = json_stringn(key, len);
    json_t *value = json_object_get(object, json_string_value(name));

    json_decref(name);
    return value;
}

static inline int json_object_setn_new(json_t *object, const char *key, size_t len, json_t *value)
{
    json_t *name = json_stringn(key, len);
    int rc = json_object_set_new(object, json_string_value(name), value);

    json_decref(name);
    return rc;
}

#endif

#endif /* BASE_FIELDS_JANSSON_COMPAT_H */
