/* node/daemon/api/containers/ancestors.c - Finds the images built on a given one, by their layers and
 * history. */
#include "node/daemon/api/containers/ancestors.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "node/daemon/api/json/list.h"

struct descendants {
    size_t count;
    char ids[][DIGEST_TEXT_LEN + 1];
};

struct search {
    struct request *r;
    void (*then)(struct request *r);
    struct filters filters;
    size_t next;           /* of the filter's values */
    json_t *configs, *ids; /* of the ancestors; of what was found. NULL: no memory */
};

static const json_t *layers_of(const json_t *config)
{
    return json_object_get(json_object_get(config, "rootfs"), "diff_ids");
}

/* Compares `field` of the elements, or without one the elements. */
static bool begins_with(const json_t *list, const json_t *start, const char *field)
{
    for (size_t i = 0; i < json_array_size(start); i++) {
        const json_t *a = json_array_get(list, i), *b = json_array_get(start, i);

        if (a != NULL && field != NULL) {
            a = json_object_get(a, field);
            b = json_object_get(b, field);
        }
        if (a != b && !json_equal(a, b))
            return false;
    }
    return true;
}

static bool descends(const json_t *config, const json_t *ancestor)
{
    const json_t *history = json_object_get(config, "history");
    const json_t *older = json_object_get(ancestor, "history");

    return json_array_size(history) > json_array_size(older) &&
           begins_with(history, older, "created_by") &&
           begins_with(layers_of(config), layers_of(ancestor), NULL);
}

static void add_descendant(void *owner, const struct image_info *image)
{
    struct search *s = owner;
    json_auto_t *config = json_loads(image->config, 0, NULL);

    for (size_t i = 0; i < json_array_size(s->configs); i++) {
        if (descends(config, json_array_get(s->configs, i))) {
            list_json_add(&s->ids, json_string(image->id));
            return;
        }
    }
}

static void add_by_name(void *owner, const struct container_info *info)
{
    struct search *s = owner;
    const char *wanted = reference_familiar(filters_value(&s->filters, "ancestor", s->next));
    const char *name = reference_familiar(info->spec->image);
    size_t len = strlen(wanted);

    if (strncmp(name, wanted, len) == 0 &&
        (name[len] == '\0' || name[len] == '@' || len == reference_untagged(name).len))
        list_json_add(&s->ids, json_string(info->image_id));
}

static void hand_over(const struct search *s)
{
    size_t count = json_array_size(s->ids);
    struct descendants *d = request_state(s->r, sizeof(*d) + count * sizeof(d->ids[0]));

    if (d == NULL)
        return;
    for (d->count = 0; d->count < count; d->count++)
        (void)snprintf(d->ids[d->count], sizeof(d->ids[0]), "%s",
                       json_string_value(json_array_get(s->ids, d->count)));
    s->then(s->r);
}

static void finish(void *owner, int err, const char *message)
{
    struct search *s = owner;

    if (err == 0 && (s->ids == NULL || s->configs == NULL))
        err = -ENOMEM;
    if (err < 0 && !request_is_over(s->r))
        reply_error(s->r, err, message);
    else if (!request_is_over(s->r))
        hand_over(s);
    request_release(s->r);
    filters_deinit(&s->filters);
    json_decref(s->configs);
    json_decref(s->ids);
    free(s);
}

static void find_next(struct search *s);

static void on_ancestor(void *owner, int err, const char *message, const struct image_info *image)
{
    struct search *s = owner;

    if (err == 0) {
        list_json_add(&s->ids, json_string(image->id));
        list_json_add(&s->configs, json_loads(image->config, 0, NULL));
    } else if (err == ERR_NOT_FOUND) {
        runtime_container_list(s->r->api->cfg.runtime, add_by_name, s);
    } else {
        finish(s, err, message);
        return;
    }
    s->next++;
    find_next(s);
}

static void find_next(struct search *s)
{
    const char *name = filters_value(&s->filters, "ancestor", s->next);

    if (name != NULL)
        runtime_image_inspect(s->r->api->cfg.runtime, name, on_ancestor, s);
    else
        runtime_image_list(s->r->api->cfg.runtime, add_descendant, finish, s);
}

void descendants_find(struct request *r, const struct filters *f, void (*then)(struct request *r))
{
    struct search *s = calloc(1, sizeof(*s));

    if (s == NULL) {
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    *s = (struct search){ .r = r,
                          .then = then,
                          .filters = { json_incref(f->map) },
                          .configs = json_array(),
                          .ids = json_array() };
    request_hold(r);
    find_next(s);
}

bool descendants_have(const struct descendants *d, const char *image_id)
{
    for (size_t i = 0; i < d->count; i++) {
        if (strcmp(d->ids[i], image_id) == 0)
            return true;
    }
    return false;
}
