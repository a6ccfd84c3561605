/* base/fields/hide.c - Takes marked fields out of JSON.
 *
 * It works on JSON and not on objects, so that it also serves answers that were put together by hand,
 * or kept as a client sent them. It allocates nothing that it depends on: it cannot fail half-way. */
#include <jansson.h>
#include <strings.h>

#include "base/fields/impl.h"
#include "base/fields/json_each.h"

/* NULL: no memory. */
static json_t *empty_like(const json_t *value)
{
    if (json_is_array(value))
        return json_array();
    if (json_is_object(value))
        return json_object();
    return json_is_string(value) ? json_string("") : json_null();
}

static void hide_in_map(const struct field *f, const struct fields_hiding *hiding, json_t *map)
{
    EACH_FIELD (m, map) {
        if (f->kind == FIELD_STRUCT)
            fields_hide(f->type, hiding, m.value);
        else if (hiding->hides_key != NULL && hiding->hides_key(m.key))
            (void)json_object_del(map, m.key); /* it is there */
    }
}

/* False: the field is gone. */
static bool hide_member(const struct field *f, const struct fields_hiding *hiding,
                        const struct json_member *m)
{
    if ((f->presence & hiding->marks) != 0) {
        if (presence_of(f) != FIELD_ALWAYS ||
            json_object_set_new_nocheck(m->object, m->key, empty_like(m->value)) < 0)
            (void)json_object_del(m->object, m->key); /* it is there */
        return false;
    }
    if (f->shape == FIELD_MAP)
        hide_in_map(f, hiding, m->value);
    else if (f->kind == FIELD_STRUCT)
        fields_hide(f->type, hiding, m->value);
    return true;
}

void fields_hide(const struct fields *type, const struct fields_hiding *hiding, json_t *json)
{
    EACH_ITEM (item, json)
        fields_hide(type, hiding, item.value);
    EACH_FIELD (m, json) {
        for (uint32_t i = 0; i < type->count; i++) { /* several rows may describe one field */
            const char *name = json_name(&type->rows[i]);

            if (name != NULL && strcasecmp(name, m.key) == 0 &&
                !hide_member(&type->rows[i], hiding, &m))
                break;
        }
    }
}
