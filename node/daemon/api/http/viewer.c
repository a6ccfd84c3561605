/* Applies a viewer's limits to its requests, and describes this node's containers for it. */
#include "node/daemon/api/http/viewer.h"

#include "base/fields/json_each.h"
#include "base/text/reference.h"
#include "node/daemon/api/json/map.h"

#define TASK_LABEL "com.docker.swarm.task.id"

bool viewer_is_client(const struct request *r)
{
    return !id_is_none(&r->viewer) || !id_is_none(&r->container);
}

static bool begins_with(const struct route *route, const char *prefix)
{
    return strncmp(route->pattern, prefix, strlen(prefix)) == 0;
}

static bool gives_order(const struct route *route)
{
    static const char *const patterns[] = { "containers/*/stop", "containers/*/start",
                                            "containers/*/restart", "containers/*" };

    for (size_t i = 0; i < ARRAY_LEN(patterns); i++)
        if (strcmp(route->pattern, patterns[i]) == 0)
            return true;
    return false;
}

/* The handlers of commands check that the command is in that container. */
bool viewer_admit(struct request *r)
{
    if (id_is_none(&r->container))
        return true;
    if (r->is_order && !gives_order(r->route))
        return false;
    if (begins_with(r->route, "containers/*") && r->args[1] == NULL) {
        r->args[0] = r->container.text;
        return true;
    }
    return begins_with(r->route, "exec/*") || !id_is_none(&r->viewer);
}

const struct compose_view *viewer_view(const struct request *r)
{
    const struct api_config *cfg = &r->api->cfg;

    return id_is_none(&r->viewer) || r->is_order ? NULL : cfg->view(cfg->ctx, &r->viewer);
}

const struct view_container *viewer_find_elsewhere(const struct request *r)
{
    const struct compose_view *view = viewer_view(r);
    char long_id[CONTAINER_LONG_ID_LEN + 1];

    if (view == NULL || id_is_none(&r->container) ||
        runtime_container_inspect(r->api->cfg.runtime, r->container.text) != NULL)
        return NULL;
    container_long_id(r->container.text, long_id);
    return view_find_id(view, long_id);
}

/* The node's own tasks are described from its assignment, which is never behind its containers. */
static bool describe(const struct request *r, const char *id, const char *task, const char *exposed,
                     struct view_container *out)
{
    const struct api_backend *b = &r->api->cfg.backend;
    char long_id[CONTAINER_LONG_ID_LEN + 1];
    struct view_source from = { .task = !viewer_is_client(r) || str_is_empty(task)
                                            ? NULL
                                            : b->local_task(b->ctx, task),
                                .long_id = long_id,
                                .exposed = exposed,
                                .network = b->local_network,
                                .ctx = b->ctx };

    *out = (struct view_container){ 0 };
    if (from.task == NULL || !view_shows(from.task))
        return false;
    container_long_id(id, long_id);
    for (; from.number < TASK_CONTAINERS_MAX; from.number++)
        if (strcmp(task_container_id(&from.task->id, from.number).text, id) == 0)
            return view_describe(&from, out) == 0;
    return false;
}

/* A container that only the history keeps leaves Compose's name to its successor. */
bool viewer_describe(const struct request *r, const struct container_info *info,
                     struct view_container *out)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const char *task = str_map_get(&info->spec->labels, TASK_LABEL);

    return describe(r, info->spec->id, task, info->exposed, out) &&
           (info->state != CONTAINER_EXITED || task_is_live(b->local_task(b->ctx, task)));
}

json_t *viewer_attributes(const struct view_container *c)
{
    json_t *attributes = map_json(&c->labels);

    (void)json_object_set_new(attributes, "name", json_string(c->name)); /* not vital */
    (void)json_object_set_new(attributes, "image", json_string(reference_familiar(c->image)));
    return attributes;
}

bool viewer_change_event(const struct request *r, json_t *event)
{
    json_t *actor = json_object_get(event, "Actor");
    json_t *attributes = json_object_get(actor, "Attributes");
    struct view_container c;
    const bool is_seen = describe(r, json_field_text(actor, "ID"),
                                  json_field_text(attributes, TASK_LABEL), NULL, &c);

    if (is_seen) {
        (void)json_object_update_new(attributes, viewer_attributes(&c)); /* not vital */
        (void)json_object_set_new(actor, "ID", json_string(c.long_id));
    }
    fields_deinit(&view_container_type, &c);
    return is_seen;
}
