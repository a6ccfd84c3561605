/* Shows what this manager's own copy of the cluster's state has, also when a majority of
 * the managers is lost; and answers the requests of a takeover. */
#include <errno.h>

#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/backup/state_summary.h"
#include "node/shared/object/takeover.h"

static int add_managers(const struct store *s, struct str_list *names)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const char *name = n->description.hostname;

        if (n->spec.role == ROLE_MANAGER && name[0] != '\0' && str_list_append(names, name) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* Counts the objects of a kind; `newest` becomes the time of the last change. */
static uint64_t count(const struct store *s, unsigned kind, wall_ns *newest)
{
    struct store_iter it;

    for (const struct object *o = store_first(s, kind, &it); o != NULL; o = store_next(&it))
        *newest = MAX(*newest, o->updated_at);
    return store_count(s, kind);
}

void handle_swarm_recovery(struct request *r)
{
    const struct store *s = request_store(r);
    struct state_summary sum = { 0 };
    json_t *json = NULL;

    if (s == NULL) {
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE,
                     "This node is not a manager and has no copy of the cluster's state. If the "
                     "cluster had two machines and the other one is lost, run `shoal recover "
                     "--take-over` to continue with this node's copies of the volumes.");
        return;
    }
    sum.nodes = count(s, OBJECT_NODE, &sum.last_change);
    sum.services = count(s, OBJECT_SERVICE, &sum.last_change);
    sum.tasks = count(s, OBJECT_TASK, &sum.last_change);
    sum.networks = count(s, OBJECT_NETWORK, &sum.last_change);
    sum.secrets = count(s, OBJECT_SECRET, &sum.last_change);
    sum.configs = count(s, OBJECT_CONFIG, &sum.last_change);
    sum.index = store_applied(s);
    if (add_managers(s, &sum.managers) == 0)
        IGNORE(
            fields_to_json(&state_summary_type, &sum, FIELDS_JSON_PLAIN, &json)); /* stays NULL */
    fields_deinit(&state_summary_type, &sum);
    reply_json(r, MHD_HTTP_OK, json);
}

static void on_takeover(void *owner, int err, const char *why, const struct takeover *t)
{
    struct request *r = owner;

    if (!request_is_over(r) && err < 0)
        reply_error(r, err, why);
    else if (!request_is_over(r))
        reply_object(r, &takeover_type, t);
    request_release(r);
}

static void take_over(struct request *r, bool is_dry_run)
{
    const struct api_backend *b = &r->api->cfg.backend;

    if (b->take_over == NULL) {
        reply_error(r, ERR_UNSUPPORTED, NULL);
        return;
    }
    request_hold(r);
    b->take_over(b->ctx, is_dry_run, on_takeover, r);
}

void handle_swarm_takeover_plan(struct request *r)
{
    take_over(r, /*is_dry_run=*/true);
}

void handle_swarm_takeover(struct request *r)
{
    take_over(r, /*is_dry_run=*/false);
}
