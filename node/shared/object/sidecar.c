/* Reads and writes the sidecars of a task, which are JSON in a label of its main container. */
#include "node/shared/object/sidecar.h"

#include <errno.h>
#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/fields/json_error.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define FILE_PREFIX  "sidecar:"

FIELDS_ENUM_DEFINE(sidecar_start, SIDECAR_START_LIST);
FIELDS_DEFINE(sidecar, SIDECAR_FIELDS);

/* --- The label */

static int read_one(json_t *json, struct sidecar_list *list, struct errmsg *err)
{
    struct sidecar *s = LIST_ADD(list);
    int rc =
        s == NULL ? -ENOMEM : fields_from_json(&sidecar_type, json, FIELDS_JSON_STRICT, s, err);

    if (rc == -ENOMEM)
        return rc;
    if (rc < 0)
        return errmsg_prefix(err, ERR_INVALID, "sidecar %zu", list->count);
    if (strspn(s->name, ALPHANUMERIC) == 0 || s->name[strspn(s->name, ALPHANUMERIC "_-")] != '\0')
        return errmsg_set(
            err, ERR_INVALID,
            "name '%s': must be letters, digits, '_' and '-', and begin with a letter or digit",
            s->name);
    if (sidecars_find(list, slice_of_str(s->name)) != list->count)
        return errmsg_set(err, ERR_INVALID, "name '%s': must be unique", s->name);
    return 0;
}

static int read_all(const char *text, struct sidecar_list *out, struct errmsg *err)
{
    json_error_t why;
    json_t *array;
    int rc = 0;

    if (strlen(text) > SIDECARS_LEN_MAX)
        return errmsg_set(err, ERR_INVALID, "must be at most %d bytes", SIDECARS_LEN_MAX);
    array = json_loads(text, JSON_REJECT_DUPLICATES, &why);
    if (array == NULL)
        return errmsg_set(err, ERR_INVALID, "must be a JSON array: %s", json_error_cause(&why));
    if (!json_is_array(array) || json_array_size(array) > SIDECARS_MAX)
        rc = errmsg_set(err, ERR_INVALID, "must be a JSON array of at most %d sidecars",
                        SIDECARS_MAX);
    for (size_t i = 0; i < json_array_size(array) && rc == 0; i++)
        rc = read_one(json_array_get(array, i), out, err);
    json_decref(array);
    return rc;
}

int sidecars_read(const struct task_spec *spec, struct sidecar_list *out, struct errmsg *err)
{
    const char *text =
        spec->container == NULL ? NULL : str_map_get(&spec->container->labels, LABEL_SIDECARS);
    int rc;

    *out = (struct sidecar_list){ 0 };
    rc = text == NULL ? 0 : read_all(text, out, err);
    if (rc == 0)
        return 0;
    sidecars_clear(out);
    return rc == ERR_INVALID ? errmsg_prefix(err, rc, "label " LABEL_SIDECARS)
                             : errmsg_system(err, rc, "label " LABEL_SIDECARS);
}

int sidecars_write(const struct sidecar_list *list, struct task_spec *spec)
{
    json_t *array = json_array();
    char *text;
    int rc = 0;

    for (size_t i = 0; i < list->count && rc == 0; i++) {
        json_t *one = NULL;

        rc = fields_to_json(&sidecar_type, &list->items[i], FIELDS_JSON_PLAIN, &one);
        if (rc == 0)
            rc = json_array_append_new(array, one);
    }
    text = rc < 0 ? NULL : json_dumps(array, JSON_COMPACT);
    rc = text == NULL ? -ENOMEM : str_map_set(&spec->container->labels, LABEL_SIDECARS, text);
    free(text);
    json_decref(array);
    return rc;
}

void sidecars_clear(struct sidecar_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        fields_deinit(&sidecar_type, &list->items[i]);
    free(list->items);
    *list = (struct sidecar_list){ 0 };
}

/* --- Numbers and names */

const struct sidecar *sidecars_get(const struct sidecar_list *list, unsigned number)
{
    return number == MAIN_CONTAINER || number > list->count ? NULL : &list->items[number - 1];
}

unsigned sidecars_find(const struct sidecar_list *list, struct slice name)
{
    for (unsigned i = 0; i < list->count; i++)
        if (slice_equal(slice_of_str(list->items[i].name), name))
            return i + 1;
    return MAIN_CONTAINER;
}

unsigned sidecars_start_order(const struct sidecar_list *list, unsigned position)
{
    unsigned at = 0;

    for (unsigned i = 0; i < list->count; i++)
        if (list->items[i].start == SIDECAR_BEFORE && at++ == position)
            return i + 1;
    if (at++ == position)
        return MAIN_CONTAINER;
    for (unsigned i = 0; i < list->count; i++)
        if (list->items[i].start == SIDECAR_AFTER && at++ == position)
            return i + 1;
    return position;
}

bool task_images_may_differ(const struct task_spec *a, const struct task_spec *b)
{
    const struct task_container *x = a->container, *y = b->container;

    return x != NULL && y != NULL &&
           (strcmp(str_or_empty(x->image), str_or_empty(y->image)) != 0 ||
            strcmp(str_or_empty(str_map_get(&x->labels, LABEL_SIDECARS)),
                   str_or_empty(str_map_get(&y->labels, LABEL_SIDECARS))) != 0);
}

struct id task_container_id(const struct id *task, unsigned number)
{
    uint8_t input[ID_LEN + 1], hash[crypto_hash_sha256_BYTES];

    if (number == MAIN_CONTAINER)
        return *task;
    memcpy(input, task->text, ID_LEN);
    input[ID_LEN] = (uint8_t)number;
    (void)crypto_hash_sha256(hash, input, sizeof(input)); /* cannot fail */
    return id_from_random(hash);
}

struct slice sidecar_of_file(const char *target, const char **out_path)
{
    size_t skip = strlen(FILE_PREFIX);
    size_t len = strncmp(target, FILE_PREFIX, skip) == 0 ? strcspn(target + skip, ":") : 0;

    *out_path = target;
    if (len == 0 || target[skip + len] != ':')
        return slice_of_str("");
    *out_path = target + skip + len + 1;
    return slice_of(target + skip, len);
}
