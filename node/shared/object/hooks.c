/* Reads the hooks of a container, which are JSON in two of its labels. */
#include "node/shared/object/hooks.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/fields/json_error.h"
#include "node/shared/object/labels.h"
#include "runtime/spec/container_spec.h"

static int read_one(json_t *json, struct container_hook_list *list, struct errmsg *err)
{
    struct container_hook *h = LIST_ADD(list);
    int rc = h == nullptr
                 ? -ENOMEM
                 : fields_from_json(&container_hook_type, json, FIELDS_JSON_STRICT, h, err);

    if (rc == 0 && (h->command.count == 0 || str_is_empty(h->command.items[0])))
        rc = errmsg_set(err, ERR_INVALID, "needs a command");
    if (rc == 0 && !str_is_empty(h->dir) && h->dir[0] != '/')
        rc = errmsg_set(err, ERR_INVALID, "its working directory must be an absolute path");
    return rc == 0 || rc == -ENOMEM ? rc : errmsg_prefix(err, ERR_INVALID, "hook %zu", list->count);
}

int hooks_read(const struct str_map *labels, const char *key, struct container_hook_list *out,
               struct errmsg *err)
{
    const char *text = str_map_get(labels, key);
    json_auto_t *array = nullptr;
    json_error_t why;
    int rc = 0;

    *out = (struct container_hook_list){};
    if (text == nullptr)
        return 0;
    array = json_loads(text, JSON_REJECT_DUPLICATES, &why);
    if (array == nullptr)
        rc = errmsg_set(err, ERR_INVALID, "must be a JSON array: %s", json_error_cause(&why));
    else if (!json_is_array(array) || json_array_size(array) > HOOKS_MAX)
        rc = errmsg_set(err, ERR_INVALID, "must be a JSON array of at most %d hooks", HOOKS_MAX);
    for (size_t i = 0; i < json_array_size(array) && rc == 0; i++)
        rc = read_one(json_array_get(array, i), out, err);
    if (rc == 0)
        return 0;
    hooks_clear(out);
    return rc == ERR_INVALID ? errmsg_prefix(err, rc, "label %s", key)
                             : errmsg_system(err, rc, "label %s", key);
}

void hooks_clear(struct container_hook_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        fields_deinit(&container_hook_type, &list->items[i]);
    free(list->items);
    *list = (struct container_hook_list){};
}

bool hooks_are_used(const struct str_map *labels)
{
    return str_map_get(labels, LABEL_POST_START) != nullptr ||
           str_map_get(labels, LABEL_PRE_STOP) != nullptr;
}

static bool has_privileged(const struct str_map *labels, const char *key)
{
    struct container_hook_list list;
    bool has = hooks_read(labels, key, &list, &(struct errmsg){}) < 0;

    for (size_t i = 0; i < list.count; i++)
        has |= list.items[i].privileged;
    hooks_clear(&list);
    return has;
}

bool hooks_are_privileged(const struct str_map *labels)
{
    return has_privileged(labels, LABEL_POST_START) || has_privileged(labels, LABEL_PRE_STOP);
}
