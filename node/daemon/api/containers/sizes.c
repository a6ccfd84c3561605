/* node/daemon/api/containers/sizes.c - Measures the disk space of containers for the answers that show
 * it. */
#include "node/daemon/api/containers/sizes.h"

#include <stdlib.h>

struct search {
    struct request *r;
    void (*then)(struct request *r, const struct container_sizes *sizes);
    struct container_sizes sizes;
};

static void add_written(void *owner, const char *id, uint64_t bytes)
{
    struct search *s = owner;

    (void)json_object_set_new(s->sizes.written, id, json_integer((json_int_t)bytes));
}

static void add_image(void *owner, const struct image_info *image)
{
    struct search *s = owner;

    (void)json_object_set_new(s->sizes.images, image->id, json_integer((json_int_t)image->size));
}

static void finish(void *owner, int err, const char *message)
{
    struct search *s = owner;

    if (err < 0 && !request_is_over(s->r))
        reply_error(s->r, err, message);
    else if (!request_is_over(s->r))
        s->then(s->r, &s->sizes);
    request_release(s->r);
    json_decref(s->sizes.written);
    json_decref(s->sizes.images);
    free(s);
}

static void on_written(void *owner, int err, const char *message)
{
    struct search *s = owner;

    if (err < 0)
        finish(s, err, message);
    else
        runtime_image_list(s->r->api->cfg.runtime, add_image, finish, s);
}

void sizes_find(struct request *r,
                void (*then)(struct request *r, const struct container_sizes *sizes))
{
    struct search *s = calloc(1, sizeof(*s));

    if (s == NULL) {
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    *s = (struct search){ .r = r, .then = then, .sizes = { json_object(), json_object() } };
    request_hold(r);
    runtime_container_sizes(r->api->cfg.runtime, add_written, on_written, s);
}

json_int_t sizes_written(const struct container_sizes *sizes, const char *container)
{
    return json_integer_value(json_object_get(sizes->written, container));
}

json_int_t sizes_total(const struct container_sizes *sizes, const struct container_info *info)
{
    return sizes_written(sizes, info->spec->id) +
           json_integer_value(json_object_get(sizes->images, info->image_id));
}

void sizes_add(const struct container_sizes *sizes, const struct container_info *info,
               json_t *container)
{
    (void)json_object_set_new(container, "SizeRw",
                              json_integer(sizes_written(sizes, info->spec->id)));
    (void)json_object_set_new(container, "SizeRootFs", json_integer(sizes_total(sizes, info)));
}
