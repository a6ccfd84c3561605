/* node/api/images/prune.c - POST /images/prune: images that no container uses.
 *
 * The answer lists the images that were found before the first is removed. Without further filters the
 * runtime removes them all in one go, and knows what that frees; else they go one after the other. */
#include "base/err.h"
#include "base/text/reference.h"
#include "node/api/http/server.h"
#include "node/api/json/image.h"
#include "node/api/json/list.h"

struct pruning {
    struct filters filters;
    enum image_prune which;
    wall_ns until;
    json_t *ids, *deleted; /* NULL: no memory */
    json_int_t freed;
    size_t next; /* in ids */
};

static void add_image(void *owner, const struct image_info *image)
{
    struct request *r = owner;
    struct pruning *p = r->state;
    json_auto_t *summary = image_summary_json(image);

    if (image->container_count == 0 && image->created <= p->until &&
        (p->which == PRUNE_UNUSED || image->names[0] == NULL) &&
        filters_json_labels(&p->filters, "label", json_object_get(summary, "Labels"))) {
        list_json_add(&p->ids, json_string(image->id));
        for (const char *const *name = image->names; *name != NULL; name++)
            list_json_add(&p->deleted, json_pack("{s:s}", "Untagged", reference_familiar(*name)));
        list_json_add(&p->deleted, json_pack("{s:s}", "Deleted", image->id));
        p->freed += (json_int_t)image->size;
    }
}

static void finish(struct request *r, int err, const char *message)
{
    struct pruning *p = r->state;

    if (err == 0)
        events_removed_images(r->api, p->deleted);
    json_decref(p->ids);
    filters_deinit(&p->filters);
    reply_result_json(
        r, err, message, MHD_HTTP_OK,
        json_pack("{s:o,s:I}", "ImagesDeleted", p->deleted, "SpaceReclaimed", p->freed));
}

static void on_pruned(void *owner, int err, const char *message, uint64_t count, uint64_t freed)
{
    struct request *r = owner;

    (void)count;
    ((struct pruning *)r->state)->freed = (json_int_t)freed;
    finish(r, err, message);
}

/* What came into use meanwhile is kept. */
static void remove_next(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct pruning *p = r->state;

    if (err < 0 && err != ERR_IN_USE && err != ERR_NOT_FOUND)
        finish(r, err, message);
    else if (p->next == json_array_size(p->ids))
        finish(r, 0, "");
    else
        runtime_image_remove(r->api->cfg.runtime,
                             json_string_value(json_array_get(p->ids, p->next++)), remove_next, r);
}

static void on_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct pruning *p = r->state;
    bool by_filter = filters_has(&p->filters, "until") || filters_has(&p->filters, "label") ||
                     filters_has(&p->filters, "label!");

    if (err < 0 || p->ids == NULL || p->deleted == NULL)
        finish(r, err < 0 ? err : -ENOMEM, message);
    else if (by_filter)
        remove_next(r, 0, "");
    else
        runtime_image_prune(r->api->cfg.runtime, p->which, on_pruned, r);
}

void handle_image_prune(struct request *r)
{
    static const char *const known[] = { "dangling", "label", "label!", "until", NULL };
    struct pruning *p = request_runtime(r) != NULL ? request_state(r, sizeof(*p)) : NULL;

    if (p == NULL || !request_filters(r, &p->filters, known) ||
        !prune_until(r, &p->filters, &p->until))
        return;
    p->which = filters_has(&p->filters, "dangling") && !filters_flag(&p->filters, "dangling")
                   ? PRUNE_UNUSED
                   : PRUNE_DANGLING;
    p->ids = json_array();
    p->deleted = json_array();
    request_hold(r);
    runtime_image_list(r->api->cfg.runtime, add_image, on_listed, r);
}
