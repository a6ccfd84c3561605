/* node/daemon/api/images/images.c - Serves the requests that list, inspect and tag the images in this
 * host's store, and /distribution, which looks up what an image's name means. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "node/daemon/api/http/platform.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/shown.h"
#include "node/daemon/api/images/auth.h"
#include "node/daemon/api/images/pin.h"
#include "node/daemon/api/images/query.h"
#include "node/daemon/api/json/image.h"
#include "node/daemon/api/json/list.h"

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

struct listed {
    wall_ns created;
    json_t *json;
};

struct listing {
    struct filters filters;
    size_t bounds_done;   /* the values of "before", then those of "since" */
    wall_ns since, until; /* images were created between them */
    struct listed *items;
    size_t count;
    int err;
};

static bool matches(const char *pattern, const char *name)
{
    char bare[REFERENCE_TEXT_MAX];

    (void)snprintf(bare, sizeof(bare), "%.*s", (int)reference_untagged(name).len, name);
    return fnmatch(pattern, name, FNM_PATHNAME) == 0 || fnmatch(pattern, bare, FNM_PATHNAME) == 0;
}

static bool is_wanted(const struct filters *f, const char *name)
{
    for (size_t i = 0; i < filters_count(f, "reference"); i++) {
        const char *pattern = filters_value(f, "reference", i);

        if (matches(pattern, reference_familiar(name)) || matches(pattern, name))
            return true;
    }
    return false;
}

/* Scripts remove what is listed, so other names of the image must not appear. Returns how many are left. */
static size_t keep_wanted(const struct filters *f, const char *const *names, json_t *list)
{
    for (size_t i = json_array_size(list); i-- > 0;)
        if (!is_wanted(f, names[i]))
            (void)json_array_remove(list, i); /* it exists */
    return json_array_size(list);
}

static bool passes(const struct listing *l, const struct image_info *image, json_t *json)
{
    const struct filters *f = &l->filters;

    if (image->created <= l->since || image->created >= l->until ||
        (filters_has(f, "dangling") && filters_flag(f, "dangling") != (image->names[0] == NULL)) ||
        !filters_json_labels(f, "label", json_object_get(json, "Labels")))
        return false;
    return !filters_has(f, "reference") ||
           keep_wanted(f, image->names, json_object_get(json, "RepoTags")) +
                   keep_wanted(f, image->repo_digests, json_object_get(json, "RepoDigests")) >
               0;
}

static void add_image(void *owner, const struct image_info *image)
{
    struct request *r = owner;
    struct listing *l = r->state;
    json_auto_t *json = with_manifests(r, image, image_summary_json(image));
    struct listed *items = realloc(l->items, (l->count + 1) * sizeof(*items));

    if (items != NULL)
        l->items = items;
    if (items == NULL || json == NULL)
        l->err = -ENOMEM;
    else if (passes(l, image, json))
        items[l->count++] = (struct listed){ image->created, json_incref(json) };
}

static int compare_newest_first(const void *a, const void *b)
{
    const struct listed *x = a, *y = b;

    return (x->created < y->created) - (x->created > y->created);
}

static void on_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct listing *l = r->state;
    json_t *list = json_array();

    if (l->count > 0)
        qsort(l->items, l->count, sizeof(*l->items), compare_newest_first);
    for (size_t i = 0; i < l->count; i++)
        list_json_add(&list, l->items[i].json);
    free(l->items);
    filters_deinit(&l->filters);
    reply_result_json(r, err < 0 ? err : l->err, message, MHD_HTTP_OK,
                      request_shown(r, &shown_image_type, list));
}

static void find_bounds(struct request *r);

static void on_bound(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    struct listing *l = r->state;

    if (err < 0) {
        on_listed(r, err, message);
        return;
    }
    if (l->bounds_done++ < filters_count(&l->filters, "before"))
        l->until = MIN(l->until, image->created);
    else
        l->since = MAX(l->since, image->created);
    find_bounds(r);
}

static void find_bounds(struct request *r)
{
    const struct listing *l = r->state;
    size_t before_count = filters_count(&l->filters, "before");
    const char *name = l->bounds_done < before_count
                           ? filters_value(&l->filters, "before", l->bounds_done)
                           : filters_value(&l->filters, "since", l->bounds_done - before_count);

    if (name != NULL)
        runtime_image_inspect(r->api->cfg.runtime, name, on_bound, r);
    else
        runtime_image_list(r->api->cfg.runtime, add_image, on_listed, r);
}

void handle_image_list(struct request *r)
{
    static const char *const known[] = { "dangling", "label", "label!", "reference",
                                         "before",   "since", "until",  NULL };
    struct listing *l = request_runtime(r) != NULL ? request_state(r, sizeof(*l)) : NULL;

    if (l == NULL || !query_image_filters(r, known, &l->filters, &l->until))
        return;
    l->since = INT64_MIN;
    request_hold(r);
    find_bounds(r);
}

/* --- One image ------------------------------------------------------------------------------ */

static bool asks_for_api_48(const struct request *r)
{
    return r->names_version && r->minor >= 48;
}

/* Before API 1.48, the host's platform suits any image. */
static int check_platform(struct request *r, const struct image_info *image)
{
    const char *platform = request_query(r, "platform");

    if (!asks_for_api_48(r) && platform_check(platform, &r->err) == 0)
        return 0;
    return platform_check_image(platform, r->args[0], image->architecture, &r->err);
}

static void on_inspected(struct request *r, int err, const char *message,
                         const struct image_info *image,
                         json_t *(*to_json)(const struct image_info *))
{
    char absent[MESSAGE_MAX];
    json_t *json;

    if (err == ERR_NOT_FOUND) { /* clients match on this to offer a pull */
        (void)snprintf(absent, sizeof(absent), "No such image: %s", r->args[0]);
        message = absent;
    } else if (err == 0 && !request_is_over(r)) {
        err = check_platform(r, image);
        message = r->err.text;
    }
    json = err < 0 ? NULL : request_shown(r, &shown_image_type, to_json(image));
    /* From API 1.48, Compose would take a manifest's id for the image's, and replace its older containers. */
    if (err == 0 && !asks_for_api_48(r))
        json = with_manifests(r, image, json);
    reply_result_json(r, err, message, MHD_HTTP_OK, json);
}

/* API 1.45 dropped ContainerConfig. docker-compose 1 reads the image's volumes there, whatever the version. */
static json_t *inspection_json(const struct image_info *image)
{
    json_t *json = image_detail_json(image);

    (void)json_object_set(json, "ContainerConfig", json_object_get(json, "Config"));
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
static void on_tagged_found(void *owner, int err, UNUSED const char *message,
                            const struct image_info *image)
{
    struct request *r = owner;

    if (err == 0 && !request_is_over(r))
        events_image_info(r->api, "tag", image, ((struct tagging *)r->state)->name);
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
    runtime_image_tag(rt, r->args[0], t->name, image_namer_of(scoped_tenant(r).text), on_tagged, r);
}

/* --- What a reference means ----------------------------------------------------------------- */

static json_t *distribution_json(const struct request *r, const char *message,
                                 const struct distribution_info *info)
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
    if (info->volumes != NULL) {
        json_t *volumes = json_array();

        for (size_t i = 0; i < info->volumes->count; i++)
            list_json_add(&volumes, json_string(info->volumes->items[i]));
        json_put(&b, "Volumes", volumes);
    }
    if (!request_is_over(r) && scoped_distrusts_image(r, r->args[0], info->namer))
        json_put_bool(&b, "BuiltByOther", true);
    if (!request_is_over(r) && info->is_unchecked)
        json_put_text(&b, "Unchecked", images_unchecked_text(r->args[0], message).text);
    return json_built(&b);
}

static void on_distribution(void *owner, int err, const char *message,
                            const struct distribution_info *info)
{
    reply_result_json(owner, err == -EREMOTEIO ? ERR_UNAVAILABLE : err, message, MHD_HTTP_OK,
                      err < 0 ? NULL : distribution_json(owner, message, info));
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
        b->resolve_image(b->ctx, r->args[0], images_digest_in_use(r, r->args[0]),
                         request_flag(r, "nodesOnly") ? NULL : &auth, on_distribution, r);
    else
        runtime_image_distribution(rt, r->args[0], &auth, on_distribution, r);
    json_decref(held);
}
