/* node/daemon/api/containers/volumes.c - Serves /volumes, the volumes of this host; /nodes/ID/volumes, those of any node; and /system/df, what
 * takes up its disk space. */
#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "node/daemon/api/containers/json.h"
#include "node/daemon/api/containers/networks.h"
#include "node/daemon/api/containers/shown.h"
#include "node/daemon/api/containers/sizes.h"
#include "node/daemon/api/containers/standalone_json.h"
#include "node/daemon/api/http/messages.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/image.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/map.h"
#include "node/daemon/api/json/unset.h"
#include "node/manager/claims/needs.h"
#include "node/manager/plan/nodes.h"
#include "node/worker/peer/node_volume.h"
#include "runtime/volume/retired.h"

static json_t *volume_json(const struct volume_info *v)
{
    struct json_builder b = { 0 };
    static const struct str_map none;
    char created[TIME_TEXT_MAX];

    time_format(v->created, created);
    json_put_text(&b, "CreatedAt", created);
    json_put_text(&b, "Driver", v->driver);
    json_put(&b, "Labels", map_json(v->labels == NULL ? &none : v->labels));
    json_put_text(&b, "Mountpoint", v->mountpoint);
    json_put_text(&b, "Name", v->name);
    json_put(&b, "Options", map_json(v->options == NULL ? &none : v->options));
    json_put_text(&b, "Scope", "local");
    return json_built(&b);
}

/* --- List ----------------------------------------------------------------------------------- */

struct listing {
    json_t *list;
    struct filters filters;
};

static void add_volume(void *owner, const struct volume_info *v)
{
    static const struct str_map none;
    struct request *r = owner;
    struct listing *l = r->state;
    const struct filters *f = &l->filters;

    if (l->list == NULL || !filters_pattern(f, "name", v->name) ||
        !filters_exact(f, "driver", v->driver) ||
        !filters_truth(f, "dangling", v->container_count == 0) ||
        !filters_labels(f, "label", v->labels == NULL ? &none : v->labels) ||
        retired_is_vacant(v->mountpoint))
        return;
    list_json_add(&l->list, volume_json(v));
}

static void on_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct listing *l = r->state;

    filters_deinit(&l->filters);
    reply_result_json(r, err, message, MHD_HTTP_OK,
                      json_pack("{s:o,s:[]}", "Volumes",
                                request_shown(r, &shown_volume_type, l->list), "Warnings"));
}

void handle_volume_list(struct request *r)
{
    static const char *const known[] = { "dangling", "driver", "label", "label!", "name", NULL };
    struct runtime *rt = request_runtime(r);
    struct listing *l = rt != NULL ? request_state(r, sizeof(*l)) : NULL;

    if (l == NULL || !request_filters(r, &l->filters, known) ||
        !request_filter_values(r, &l->filters, "dangling", filters_truth_values))
        return;
    l->list = json_array();
    request_hold(r);
    runtime_volume_list(rt, add_volume, on_listed, r);
}

/* --- One volume ----------------------------------------------------------------------------- */

static void on_created(void *owner, int err, const char *message, const struct volume_info *v)
{
    struct request *r = owner;

    if (err == 0)
        events_volume(r->api, "create", v->name);
    reply_result_json(r, err, message, MHD_HTTP_CREATED, err < 0 ? NULL : volume_json(v));
}

static void on_inspected(void *owner, int err, const char *message, const struct volume_info *v)
{
    struct request *r = owner;

    if (err == 0 && (err = retired_check(v->mountpoint, v->name, &r->err)) < 0)
        message = r->err.text;
    reply_result_json(r, err, message, MHD_HTTP_OK,
                      err < 0 ? NULL : request_shown(r, &shown_volume_type, volume_json(v)));
}

void handle_volume_create(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    struct volume_create msg = { 0 };

    if (rt == NULL || !request_parse(r, &volume_create_type, &msg))
        return;
    if (!str_is_empty(msg.driver) && strcmp(msg.driver, "local") != 0) {
        reply_status(r, MHD_HTTP_NOT_FOUND,
                     "volume driver %s not found: only \"local\" is supported", msg.driver);
    } else {
        request_hold(r);
        runtime_volume_create(rt, str_or(msg.name, NULL), &msg.labels, &msg.options, on_created, r);
    }
    fields_deinit(&volume_create_type, &msg);
}

void handle_volume_inspect(struct request *r)
{
    struct runtime *rt = request_runtime(r);

    if (rt == NULL)
        return;
    request_hold(r);
    runtime_volume_inspect(rt, r->args[0], on_inspected, r);
}

/* --- A volume of any node ------------------------------------------------------------------- */

struct asked_node {
    char name[256];
    bool removes;
    const char *protection; /* static; what the removal ends, or NULL */
    struct removed_name of_image;
};

static json_t *answer_json(struct request *r, const struct volume_answer *a)
{
    const struct asked_node *asked = r->state;

    if (asked->removes)
        return json_pack("{s:s*,s:s*}", "Protection", asked->protection, "SetAsideAs",
                         a->sets_aside ? str_or(a->set_aside_as, str_or(asked->of_image.text, NULL))
                                       : NULL);
    return request_shown(r, &shown_volume_type,
                         volume_json(&(struct volume_info){ .name = r->args[1],
                                                            .driver = "local",
                                                            .mountpoint = a->mountpoint,
                                                            .labels = &a->labels,
                                                            .options = &a->options,
                                                            .created = a->created }));
}

static void on_node_answered(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    struct request *r = owner;
    const struct asked_node *asked = r->state;
    const struct volume_answer *a = answer;

    if (err != 0)
        err = errmsg_set(&r->err, ERR_UNAVAILABLE,
                         "volume %s: node %s does not answer (%s); see `shoal node ls`", r->args[1],
                         asked->name, err_text(err));
    else if (a->err < 0)
        err = errmsg_set(&r->err, (int)a->err, "node %s: %s", asked->name, a->message);
    reply_result_json(r, err, r->err.text, MHD_HTTP_OK, err != 0 ? NULL : answer_json(r, a));
}

/* The result only feeds a warning, so a node that has not listed its volumes is no error. */
static void note_protection(const struct request *r, const struct node *n, struct asked_node *out)
{
    struct volume_needs needs = { 0 };

    if (volume_needs_of_node(request_store(r), &n->id, &needs) == 0) {
        out->protection = volume_protection(&needs, r->args[1]);
        out->of_image = removed_name_of_image(&needs, r->args[1]);
    }
    fields_deinit(&volume_needs_type, &needs);
}

static void ask_node(struct request *r, const struct volume_question *q)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct node *n = object_node(request_object(r, OBJECT_NODE));
    struct asked_node *asked = n == NULL ? NULL : request_state(r, sizeof(*asked));
    int rc;

    if (asked == NULL)
        return;
    rc = fields_validate(&volume_question_type, q, &r->err);
    if (rc < 0) {
        reply_error(r, rc, r->err.text);
        return;
    }
    (void)snprintf(asked->name, sizeof(asked->name), "%s", node_name(n));
    asked->removes = q->removes;
    if (q->removes)
        note_protection(r, n, asked);
    request_hold(r);
    rc = b->ask_volume == NULL ? ERR_UNAVAILABLE
                               : b->ask_volume(b->ctx, &n->id, q, on_node_answered, r);
    if (rc < 0)
        on_node_answered(r, &n->id, rc, NULL);
}

void handle_node_volume_inspect(struct request *r)
{
    ask_node(r, &(struct volume_question){ .name = r->args[1] });
}

void handle_node_volume_remove(struct request *r)
{
    ask_node(r, &(struct volume_question){ .name = r->args[1], .removes = true });
}

/* --- /system/df ----------------------------------------------------------------------------- */

/* Of the parameter "type", which may be repeated. */
enum { USE_CONTAINERS = 1, USE_IMAGES = 2, USE_VOLUMES = 4, USE_CACHE = 8 };

struct usage {
    unsigned kinds; /* all without the parameter */
    json_t *images, *containers, *volumes;
    json_int_t layers_size;
    wall_ns now;
    const struct container_sizes *sizes; /* while containers are listed */
};

static void use_container(void *owner, const struct container_info *info)
{
    struct request *r = owner;
    struct usage *u = r->state;
    json_t *container = container_summary_json(info, u->now);

    networks_add_summary(container, &r->api->cfg.backend, info);
    standalone_add_summary(container, r->api->cfg.local, info, NULL);
    sizes_add(u->sizes, info, container);
    list_json_add(&u->containers, unset_add(container, UNSET_OF_LISTED_CONTAINER));
}

static void use_image(void *owner, const struct image_info *image)
{
    struct request *r = owner;
    struct usage *u = r->state;
    json_t *json = image_summary_json(image);

    u->layers_size += (json_int_t)image->size;
    (void)json_object_set_new(json, "Containers", json_integer((json_int_t)image->container_count));
    (void)json_object_set_new(json, "SharedSize", json_integer(0));
    list_json_add(&u->images, json);
}

static void use_volume(void *owner, const struct volume_info *v)
{
    struct request *r = owner;
    struct usage *u = r->state;
    json_t *json;

    if (retired_is_vacant(v->mountpoint))
        return;
    json = volume_json(v);
    /* -1: its size is not known without walking through it. */
    (void)json_object_set_new(
        json, "UsageData", json_pack("{s:i,s:i}", "Size", -1, "RefCount", (int)v->container_count));
    list_json_add(&u->volumes, json);
}

static void on_cache_used(void *owner, int err, const char *message,
                          const struct build_record_list *records)
{
    json_t *cache = json_array();
    struct request *r = owner;
    struct usage *u = r->state;
    struct json_builder b = { 0 };

    for (size_t i = 0; i < records->count; i++) {
        json_t *record = NULL;

        IGNORE(fields_to_json(&build_record_type, &records->items[i], FIELDS_JSON_PLAIN, &record));
        list_json_add(&cache, record);
    }
    json_put_int(&b, "LayersSize", u->layers_size);
    json_put(&b, "Images", u->images);
    json_put(&b, "Containers", u->containers);
    json_put(&b, "Volumes", u->volumes);
    json_put(&b, "BuildCache", cache);
    reply_result_json(r, err, message, MHD_HTTP_OK,
                      request_shown(r, &shown_usage_type, json_built(&b)));
}

static void on_used(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err < 0 || (((struct usage *)r->state)->kinds & USE_CACHE) == 0)
        on_cache_used(r, err, message, &(struct build_record_list){ 0 });
    else
        runtime_build_cache(r->api->cfg.runtime, NULL, on_cache_used, r);
}

static enum MHD_Result add_kind(void *cls, UNUSED enum MHD_ValueKind kind, const char *name,
                                const char *value)
{
    static const char *const names[] = { "container", "image", "volume", "build-cache" };
    unsigned *kinds = cls;

    for (size_t i = 0; strcmp(name, "type") == 0 && i < ARRAY_LEN(names); i++) {
        if (value != NULL && strcmp(value, names[i]) == 0)
            *kinds |= 1u << i;
    }
    return MHD_YES;
}

static void on_images_used(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err < 0 || (((struct usage *)r->state)->kinds & USE_VOLUMES) == 0)
        on_used(r, err, message);
    else
        runtime_volume_list(r->api->cfg.runtime, use_volume, on_used, r);
}

static void list_used(struct request *r, const struct container_sizes *sizes)
{
    struct usage *u = r->state;

    u->now = clock_wall();
    u->images = json_array();
    u->containers = json_array();
    u->volumes = json_array();
    u->sizes = sizes;
    if (sizes != NULL)
        runtime_container_list(r->api->cfg.runtime, use_container, r);
    request_hold(r);
    if ((u->kinds & USE_IMAGES) != 0)
        runtime_image_list(r->api->cfg.runtime, use_image, on_images_used, r);
    else
        on_images_used(r, 0, "");
}

void handle_df(struct request *r)
{
    struct usage *u = request_runtime(r) != NULL ? request_state(r, sizeof(*u)) : NULL;

    if (u == NULL)
        return;
    (void)MHD_get_connection_values(r->conn, MHD_GET_ARGUMENT_KIND, add_kind, &u->kinds);
    if (u->kinds == 0)
        u->kinds = USE_CONTAINERS | USE_IMAGES | USE_VOLUMES | USE_CACHE;
    if ((u->kinds & USE_CONTAINERS) != 0)
        sizes_find(r, list_used);
    else
        list_used(r, NULL);
}
