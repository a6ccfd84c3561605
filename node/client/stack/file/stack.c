/* Handles the JSON form in which the client holds a stack. */
#include "node/client/stack/file/stack.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fields/json_builder.h"
#include "base/hash.h"

const struct stack_data_kind stack_data_kinds[STACK_DATA_KINDS] = {
    { "secrets", "secret", STACK_CONTAINER ".Secrets", "SecretID", "SecretName" },
    { "configs", "config", STACK_CONTAINER ".Configs", "ConfigID", "ConfigName" },
};

json_t *stack_new(const char *name)
{
    static const char *const parts[] = { "services", "networks", "secrets", "configs", "After" };
    struct json_builder b = { 0 };

    json_put_text(&b, "Name", name);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        json_put(&b, parts[i], json_object());
    return json_built(&b);
}

json_t *stack_get(const json_t *stack, const char *collection, const char *name)
{
    return json_object_get(json_object_get(stack, collection), name);
}

const char *stack_label(const json_t *spec, const char *key)
{
    return text_at(stack_get(spec, "Labels", key), "");
}

bool stack_is_job(const json_t *spec)
{
    return at(spec, "Mode.ReplicatedJob") != NULL || at(spec, "Mode.GlobalJob") != NULL;
}

struct slice stack_mount_target(const json_t *mount)
{
    struct slice target = slice_of_str(text_at(mount, "Target"));

    while (target.len > 1 && target.ptr[target.len - 1] == '/')
        target.len--;
    return target;
}

void stack_add_alias(json_t *network, const char *alias)
{
    if (strcspn(alias, ".") > OBJECT_NAME_LEN_MAX) /* DNS could not ask for it */
        return;
    EACH_ITEM (held, at(network, "Aliases")) {
        if (text_is(held.value, "", alias))
            return;
    }
    (void)json_array_append_new(spec_array(network, "Aliases"), json_string(alias));
}

void stack_drop_autoscaled(json_t *spec)
{
    if (stack_get(spec, "Labels", LABEL_AUTOSCALE_MAX) != NULL)
        (void)json_object_del(spec_at(spec, "Mode.Replicated"), "Replicas");
}

json_t *stack_get_sidecars(const json_t *spec)
{
    return json_loads(stack_label(at(spec, STACK_CONTAINER), LABEL_SIDECARS), 0, NULL);
}

void stack_put_sidecars(json_t *spec, json_t *sidecars)
{
    char *text = json_dumps(sidecars, JSON_COMPACT);

    if (text != NULL)
        (void)json_object_set_new(spec_object(spec, STACK_CONTAINER ".Labels"), LABEL_SIDECARS,
                                  json_string(text));
    free(text);
    json_decref(sidecars);
}

int stack_normalize(const struct fields *type, json_t *spec, struct errmsg *why)
{
    void *object = calloc(1, fields_size(type));
    json_auto_t *normal = NULL;
    int rc;

    if (object == NULL)
        return errmsg_set(why, -ENOMEM, "out of memory");
    rc = fields_from_json(type, spec, FIELDS_JSON_STRICT, object, why);
    if (rc == 0) {
        if (fields_to_json(type, object, FIELDS_JSON_SECRETS, &normal) < 0 ||
            json_object_clear(spec) < 0 || json_object_update(spec, normal) < 0)
            rc = errmsg_set(why, -ENOMEM, "out of memory");
        fields_deinit(type, object);
    }
    free(object);
    return rc;
}

/* The end of a shortened name tells it from others with the same beginning. */
json_t *stack_scoped_name(const char *stack, const char *key)
{
    json_t *whole = json_sprintf("%s_%s", stack, key), *shortened;
    const int kept = OBJECT_NAME_LEN_MAX - (int)strlen("-01234567");

    if (json_string_length(whole) <= OBJECT_NAME_LEN_MAX || strlen(stack) >= (size_t)kept)
        return whole;
    shortened = json_sprintf("%.*s-%08x", kept, text_at(whole, ""),
                             (unsigned)hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(key)));
    json_decref(whole);
    return shortened;
}

json_t *stack_containers(const json_t *spec)
{
    json_auto_t *sidecars = stack_get_sidecars(spec);
    json_t *all = json_object();

    (void)json_object_set_new(all, text_at(spec, "Name"),
                              json_deep_copy(at(spec, STACK_CONTAINER)));
    EACH_ITEM (s, sidecars) {
        json_auto_t *name =
            stack_scoped_name(stack_label(spec, STACK_LABEL), text_at(s.value, "Name"));

        (void)json_object_set(all, text_at(name, ""), spec_at(s.value, "ContainerSpec"));
    }
    return all;
}
