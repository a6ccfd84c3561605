/* node/daemon/api/images/prune.c - Serves POST /images/prune, which removes the images that neither a
 * container nor a service uses.
 *
 *     ask which images the services have -> list their layers -> list and choose
 *         -> remove, in one call of the runtime */
#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/log.h"
#include "base/text/reference.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/images/query.h"
#include "node/daemon/api/json/image.h"
#include "node/daemon/api/json/list.h"
#include "node/worker/agent/image_report.h"
#include "node/worker/peer/service_images.h"

struct pruning {
    struct filters filters;
    bool takes_named;
    wall_ns until;
    struct service_images services;
    bool are_services_unknown;
    /* The configurations of the images built for services, as a JSON array. They reveal the base
     * (FROM) images, which must not be pruned. */
    json_t *built;

    struct str_list chosen; /* ids of images; spare names of those that containers use */
    json_t *lines;          /* of the answer, by what is chosen */
    struct str_map ids;     /* of their images, the same */
    json_t *deleted;        /* NULL: no memory */
    int err;
};

/* Takes `lines`. */
static void choose(struct pruning *p, const struct image_info *image, const char *what,
                   json_t *lines)
{
    if (json_object_set_new(p->lines, what, lines) < 0 ||
        str_map_set(&p->ids, what, image->id) < 0 || str_list_append(&p->chosen, what) < 0)
        p->err = -ENOMEM;
}

static json_t *untagged(const char *name)
{
    return json_pack("{s:s}", "Untagged", reference_familiar(name));
}

static void choose_image(struct pruning *p, const struct image_info *image)
{
    json_t *lines = json_array();

    for (const char *const *name = image->names; *name != NULL; name++)
        list_json_add(&lines, untagged(*name));
    list_json_add(&lines, json_pack("{s:s}", "Deleted", image->id));
    choose(p, image, image->id, lines);
}

struct name_search {
    const char *name;
    bool is_found;
};

static void find_name(void *owner, const struct container_info *info)
{
    struct name_search *s = owner;
    char full[REFERENCE_TEXT_MAX];
    struct reference ref;
    struct errmsg ignored;

    if (reference_parse(info->spec->image, &ref, &ignored) < 0)
        return;
    reference_format(&ref, full);
    s->is_found |= strcmp(full, s->name) == 0;
}

static bool is_name_used(const struct request *r, const char *name)
{
    struct name_search search = { .name = name };

    runtime_container_list(r->api->cfg.runtime, find_name, &search);
    return search.is_found;
}

/* An image in use keeps the names that containers were created with; else its last one in the alphabet. */
static void choose_spare_names(struct request *r, const struct image_info *image)
{
    const char *kept = NULL;

    for (const char *const *name = image->names; *name != NULL; name++) {
        if (is_name_used(r, *name)) {
            kept = *name;
            break;
        }
        if (kept == NULL || strcmp(*name, kept) > 0)
            kept = *name;
    }
    for (const char *const *name = image->names; *name != NULL; name++)
        if (*name != kept && !is_name_used(r, *name))
            choose(r->state, image, *name, json_pack("[o]", untagged(*name)));
}

static bool may_be_of_service(const struct pruning *p, const struct image_info *image)
{
    return p->are_services_unknown ? image->origin != IMAGE_FROM_REGISTRY
                                   : service_images_have(&p->services, image);
}

static void note_built(void *owner, const struct image_info *image)
{
    struct pruning *p = ((struct request *)owner)->state;
    json_auto_t *config = image_has_built_name(image) && service_images_have(&p->services, image)
                              ? json_loads(image->config, 0, NULL)
                              : NULL;

    if (config != NULL && json_array_append(p->built, config) < 0)
        p->err = -ENOMEM;
}

/* The next deploy builds on it again, and could not fetch it. */
static bool is_base_of_service(const struct pruning *p, const struct image_info *image)
{
    json_auto_t *config = image_may_be_base(image) ? json_loads(image->config, 0, NULL) : NULL;

    EACH_ITEM (built, p->built)
        if (config != NULL && image_is_built_from(built.value, image->id, config))
            return true;
    return false;
}

static void on_image(void *owner, const struct image_info *image)
{
    struct request *r = owner;
    struct pruning *p = r->state;
    json_auto_t *summary = image_summary_json(image);

    if (image->created > p->until || (!p->takes_named && image->names[0] != NULL) ||
        !filters_json_labels(&p->filters, "label", json_object_get(summary, "Labels")) ||
        may_be_of_service(p, image) || is_base_of_service(p, image))
        return;
    if (image->container_count == 0)
        choose_image(p, image);
    else
        choose_spare_names(r, image);
}

static void on_removed(void *owner, const char *what)
{
    struct request *r = owner;
    struct pruning *p = r->state;

    events_removed_image(r->api, str_map_get(&p->ids, what), json_object_get(p->lines, what));
    if (json_array_extend(p->deleted, json_object_get(p->lines, what)) < 0)
        p->err = -ENOMEM;
}

static void on_pruned(void *owner, int err, const char *message, uint64_t freed_bytes)
{
    struct request *r = owner;
    struct pruning *p = r->state;

    str_map_clear(&p->ids);
    str_list_clear(&p->chosen);
    json_decref(p->lines);
    json_decref(p->built);
    fields_deinit(&service_images_type, &p->services);
    filters_deinit(&p->filters);
    reply_result_json(r, err < 0 ? err : p->err, message, MHD_HTTP_OK,
                      json_pack("{s:o,s:I}", "ImagesDeleted", p->deleted, "SpaceReclaimed",
                                (json_int_t)freed_bytes));
}

static void on_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct pruning *p = r->state;

    if (err < 0 || p->err < 0)
        on_pruned(r, err, message, 0);
    else
        runtime_image_prune(r->api->cfg.runtime, &p->chosen, on_removed, on_pruned, r);
}

static void on_layers_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err < 0 || request_is_over(r))
        on_pruned(r, err < 0 ? err : ERR_CLOSED, message, 0);
    else
        runtime_image_list(r->api->cfg.runtime, on_image, on_listed, r);
}

static void on_services(void *owner, int err, const struct service_images *services)
{
    struct request *r = owner;
    struct pruning *p = r->state;

    if (request_is_over(r)) {
        on_pruned(r, ERR_CLOSED, "", 0);
        return;
    }
    if (err == 0)
        err = fields_copy(&service_images_type, services, &p->services);
    p->are_services_unknown = err < 0;
    if (err < 0)
        log_warn("images",
                 "prune: cannot ask a manager which images the services need (%s); only images "
                 "from registries are removed",
                 err_text(err));
    runtime_image_list(r->api->cfg.runtime, note_built, on_layers_listed, r);
}

void handle_image_prune(struct request *r)
{
    static const char *const known[] = { "dangling", "label", "label!", "until", NULL };
    const struct api_backend *b = &r->api->cfg.backend;
    struct pruning *p = request_runtime(r) != NULL ? request_state(r, sizeof(*p)) : NULL;

    if (p == NULL || !query_image_filters(r, known, &p->filters, &p->until))
        return;
    p->takes_named = filters_has(&p->filters, "dangling") && !filters_flag(&p->filters, "dangling");
    p->lines = json_object();
    p->built = json_array();
    p->deleted = json_array();
    request_hold(r);
    if (b->service_images != NULL)
        b->service_images(b->ctx, on_services, r);
    else
        on_services(r, 0, &(struct service_images){ 0 });
}
