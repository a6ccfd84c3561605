/* node/api/images/images.c - /images and /distribution: what is in this host's store. */
#include <fnmatch.h>
#include <stdio.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "node/api/http/server.h"
#include "node/api/images/auth.h"
#include "node/api/images/pin.h"
#include "node/api/json/image.h"
#include "node/api/json/list.h"

struct users {
    const char *image_id;
    json_t *ids;
};

static void add_user(void *owner, const struct container_info *info)
{
    struct users *u = owner;

    if (strcmp(info->image_id, u->image_id) == 0)
        list_json_add(&u->ids, json_string(info->spec->id));
}

/* Adds them if the client has asked for them. Takes `json`; NULL: no memory. */
static json_t *with_manifests(const struct request *r, const struct image_info *image, json_t *json)
{
    struct users users = { .image_id = image->id };

    if (!request_flag(r, "manifests") || !json_is_object(json))
        return json;
    users.ids = json_array();
    runtime_container_list(r->api->cfg.runtime, add_user, &users);
    if (json_object_set_new(json, "Manifests", image_manifests_json(image, users.ids)) == 0)
        return json;
    json_decref(json);
    return NULL;
}

/* --- List ----------------------------------------------------------------------------------- */

struct listing {
    json_t *list;
    struct filters filters;
};

static bool has_reference(const struct filters *f, const struct image_info *image)
{
    for (size_t i = 0; i < filters_count(f, "reference"); i++) {
        const char *pattern = filters_value(f, "reference", i);

        for (const char *const *name = image->names; *name != NULL; name++) {
            const char *familiar = reference_familiar(*name);
            size_t repository = strcspn(familiar, ":");
            char bare[256];

            (void)snprintf(bare, sizeof(bare), "%.*s", (int)repository, familiar);
            if (fnmatch(pattern, familiar, FNM_PATHNAME) == 0 ||
                fnmatch(pattern, bare, FNM_PATHNAME) == 0)
                return true;
        }
    }
    return !filters_has(f, "reference");
}

static void add_image(void *owner, const struct image_info *image)
{
    struct request *r = owner;
    struct listing *l = r->state;
    bool dangling = image->names[0] == NULL;
    json_t *json;

    if (l->list == NULL || !filters_exact(&l->filters, "dangling", dangling ? "true" : "false") ||
        !has_reference(&l->filters, image))
        return;
    json = image_summary_json(image);
    if (!filters_json_labels(&l->filters, "label", json_object_get(json, "Labels"))) {
        json_decref(json);
        return;
    }
    list_json_add(&l->list, with_manifests(r, image, json));
}

static void on_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct listing *l = r->state;

    filters_deinit(&l->filters);
    reply_result_json(r, err, message, MHD_HTTP_OK, l->list);
}

void handle_image_list(struct request *r)
{
    static const char *const known[] = { "dangling", "label", "label!", "reference", NULL };
    struct runtime *rt = request_runtime(r);
    struct listing *l;

    if (rt == NULL)
        return;
    l = request_state(r, sizeof(*l));
    if (l == NULL || !request_filters(r, &l->filters, known))
        return;
    l->list = json_array();
    request_hold(r);
    runtime_image_list(rt, add_image, on_listed, r);
}

/* --- One image ------------------------------------------------------------------------------ */

static void on_inspected(struct request *r, int err, const char *message,
                         const struct image_info *image,
                         json_t *(*to_json)(const struct image_info *))
{
    char absent[MESSAGE_MAX];

    if (err == ERR_NOT_FOUND) { /* clients match on this to offer a pull */
        (void)snprintf(absent, sizeof(absent), "No such image: %s", r->args[0]);
        message = absent;
    }
    reply_result_json(r, err, message, MHD_HTTP_OK,
                      err < 0 ? NULL : with_manifests(r, image, to_json(image)));
}

/* API 1.45 dropped ContainerConfig. docker-compose 1 reads the image's volumes there, whatever the version. */
static json_t *inspection_json(const struct image_info *image)
{
    json_t *json = image_detail_json(image), *config = json_object_get(json, "Config");

    (void)json_object_set_new(json, "ContainerConfig",
                              json_is_object(config) ? json_incref(config) : json_object());
    return json;
}

static void on_detail(void *owner, int err, const char *message, const struct image_info *image)
{
    on_inspected(owner, err, message, image, inspection_json);
}

static void on_history(void *owner, int err, const char *message, const struct image_info *image)
{
    on_inspected(owner, err, message, image, image_history_json);
}

static void inspect(struct request *r, runtime_image_done on_done)
{
    struct runtime *rt = request_runtime(r);

    if (rt == NULL)
        return;
    request_hold(r);
    runtime_image_inspect(rt, r->args[0], on_done, r);
}

void handle_image_inspect(struct request *r)
{
    inspect(r, on_detail);
}

void handle_image_history(struct request *r)
{
    inspect(r, on_history);
}

struct tagging {
    char name[512]; /* the new one */
};

/* The event needs the image's id. */
static void on_tagged_found(void *owner, int err, const char *message,
                            const struct image_info *image)
{
    struct request *r = owner;

    (void)message;
    if (err == 0 && !request_is_over(r))
        events_image(r->api, "tag", image->id, ((struct tagging *)r->state)->name);
    reply_result_empty(r, 0, "", MHD_HTTP_CREATED); /* it has its name in any case */
}

static void on_tagged(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err < 0)
        reply_result_empty(r, err, message, MHD_HTTP_CREATED);
    else
        runtime_image_inspect(r->api->cfg.runtime, ((struct tagging *)r->state)->name,
                              on_tagged_found, r);
}

void handle_image_tag(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    const char *repo = request_query(r, "repo"), *tag = request_query(r, "tag");
    struct tagging *t;

    if (rt == NULL)
        return;
    if (repo == NULL || repo[0] == '\0') {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "repository name must have at least one component");
        return;
    }
    t = request_state(r, sizeof(*t));
    if (t == NULL)
        return;
    (void)snprintf(t->name, sizeof(t->name), "%s%s%s", repo,
                   tag != NULL && tag[0] != '\0' ? ":" : "", str_or_empty(tag));
    request_hold(r);
    runtime_image_tag(rt, r->args[0], t->name, on_tagged, r);
}

/* --- Removal: the answer is composed before the image is gone ------------------------------- */

struct untagging {
    json_t *removed; /* the answer */
};

static void on_removed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct untagging *s = r->state;

    if (err == 0)
        events_removed_images(r->api, s->removed);
    reply_result_json(r, err, message, MHD_HTTP_OK, s->removed);
}

static size_t name_count(const struct image_info *image)
{
    size_t n = 0;

    while (image->names[n] != NULL)
        n++;
    return n;
}

static void on_found(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    struct untagging *s = r->state;
    bool by_id;

    if (request_is_over(r) || err < 0) {
        on_inspected(r, err, message, image, image_detail_json);
        return;
    }
    by_id = strncmp(r->args[0], "sha256:", 7) == 0 ||
            strncmp(r->args[0], image->id + 7, strlen(r->args[0])) == 0;
    s->removed = json_array();
    for (const char *const *name = image->names; by_id && *name != NULL; name++)
        list_json_add(&s->removed, json_pack("{s:s}", "Untagged", reference_familiar(*name)));
    if (!by_id)
        list_json_add(&s->removed, json_pack("{s:s}", "Untagged", r->args[0]));
    if (by_id || name_count(image) <= 1)
        list_json_add(&s->removed, json_pack("{s:s}", "Deleted", image->id));
    runtime_image_remove(r->api->cfg.runtime, r->args[0], on_removed, r);
}

void handle_image_remove(struct request *r)
{
    struct runtime *rt = request_runtime(r);

    if (rt == NULL || request_state(r, sizeof(struct untagging)) == NULL)
        return;
    request_hold(r);
    runtime_image_inspect(rt, r->args[0], on_found, r);
}

/* --- What a reference means ----------------------------------------------------------------- */

static json_t *distribution_json(const struct distribution_info *info)
{
    struct json_builder b = { 0 };
    json_t *platforms = json_array();

    for (const char *const *p = info->platforms; p != NULL && *p != NULL; p++) {
        size_t os = strcspn(*p, "/");
        const char *arch = (*p)[os] == '/' ? *p + os + 1 : "";

        list_json_add(&platforms, json_pack("{s:s%,s:s%}", "os", *p, os, "architecture", arch,
                                            strcspn(arch, "/")));
    }
    json_put_text(&b, "Descriptor.mediaType", info->media_type);
    json_put_text(&b, "Descriptor.digest", info->digest);
    json_put_int(&b, "Descriptor.size", (int64_t)info->size);
    json_put(&b, "Platforms", platforms);
    return json_built(&b);
}

static void on_distribution(void *owner, int err, const char *message,
                            const struct distribution_info *info)
{
    reply_result_json(owner, err == -EREMOTEIO ? ERR_UNAVAILABLE : err, message, MHD_HTTP_OK,
                      err < 0 ? NULL : distribution_json(info));
}

/* Clients ask this to fix a service's image to a digest, so that a tag must be looked up again each
 * time. Without a cluster, an image that only this host has has no digest that others could use. */
void handle_distribution(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct runtime *rt = request_runtime(r);
    struct registry_auth auth;
    struct api_status st;
    json_t *held;

    if (rt == NULL)
        return;
    held = auth_parse(request_header(r, "X-Registry-Auth"), &auth);
    request_status(r, &st);
    request_hold(r);
    if (b->resolve_image != NULL && st.membership == API_ACTIVE)
        b->resolve_image(b->ctx, r->args[0], images_digest_in_use(r, r->args[0]), &auth,
                         on_distribution, r);
    else
        runtime_image_distribution(rt, r->args[0], &auth, on_distribution, r);
    json_decref(held);
}
