/* node/daemon/api/images/share.c - Serves POST /images/NAME/share, GET /images/NAME/files and
 * GET /images/layers, which `shoal stack deploy` and `shoal image send` need beyond Docker's API. */
#include "base/err.h"
#include "base/fields/json_each.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/project_files.h"
#include "runtime/image_files.h"

/* --- POST /images/{name}/share */

static void on_shared(void *owner, int err, const char *message)
{
    reply_result_empty(owner, err, message, MHD_HTTP_NO_CONTENT);
}

void handle_image_share(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;

    if (b->share_image == NULL) {
        reply_error(r, ERR_UNSUPPORTED, NULL);
        return;
    }
    request_hold(r);
    b->share_image(b->ctx, r->args[0], image_namer_of(scoped_tenant(r).text), on_shared, r);
}

/* --- GET /images/{name}/files */

static void on_files(void *owner, int err, const char *message, json_t *answer)
{
    reply_result_json(owner, err, message, MHD_HTTP_OK, json_incref(answer));
}

void handle_image_files(struct request *r)
{
    struct runtime *rt = request_runtime(r);

    if (rt == NULL)
        return;
    request_hold(r);
    runtime_image_files(rt, r->args[0], PROJECT_FILES_ENTRY,
                        str_or_empty(request_query(r, "content")), on_files, r);
}

/* --- GET /images/layers */

struct layers {
    json_t *diff_ids; /* as keys */
};

/* A layer that is missing for lack of memory is only sent again. */
static void add_layers(void *owner, const struct image_info *image)
{
    const struct layers *l = ((struct request *)owner)->state;
    json_auto_t *config = json_loads(image->config, 0, NULL);

    EACH_ITEM (id, json_object_get(json_object_get(config, "rootfs"), "diff_ids"))
        (void)json_object_set_new(l->diff_ids, json_string_value(id.value), json_true());
}

static void on_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;

    reply_result_json(r, err, message, MHD_HTTP_OK, ((struct layers *)r->state)->diff_ids);
}

void handle_image_layers(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    struct layers *l = rt != NULL ? request_state(r, sizeof(*l)) : NULL;

    if (l == NULL)
        return;
    l->diff_ids = json_object();
    request_hold(r);
    runtime_image_list(rt, add_layers, on_listed, r);
}
