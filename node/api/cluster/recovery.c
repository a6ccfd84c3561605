/* node/api/cluster/recovery.c - What this manager's own copy of the cluster's state has, also when a majority of
 * the managers is lost. */
#include "base/fields/json_builder.h"
#include "base/time/time_text.h"
#include "node/api/http/server.h"

static json_t *names_of_managers(const struct store *s)
{
    json_t *names = json_array();
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->spec.role == ROLE_MANAGER)
            (void)json_array_append_new(names,
                                        json_string(n->description.hostname)); /* NULL: none */
    return names;
}

/* Counts the objects of a kind; `newest` becomes the time of the last change. */
static json_int_t count(const struct store *s, unsigned kind, wall_ns *newest)
{
    struct store_iter it;

    for (const struct object *o = store_first(s, kind, &it); o != NULL; o = store_next(&it))
        *newest = MAX(*newest, o->updated_at);
    return (json_int_t)store_count(s, kind);
}

void handle_swarm_recovery(struct request *r)
{
    struct json_builder b = { 0 };
    const struct store *s = request_store(r);
    char text[TIME_TEXT_MAX];
    wall_ns newest = 0;

    if (s == NULL) {
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE,
                     "This node is not a manager and has no copy of the cluster's state.");
        return;
    }
    json_put(&b, "Managers", names_of_managers(s));
    json_put_int(&b, "Nodes", count(s, OBJECT_NODE, &newest));
    json_put_int(&b, "Services", count(s, OBJECT_SERVICE, &newest));
    json_put_int(&b, "Tasks", count(s, OBJECT_TASK, &newest));
    json_put_int(&b, "Networks", count(s, OBJECT_NETWORK, &newest));
    json_put_int(&b, "Secrets", count(s, OBJECT_SECRET, &newest));
    json_put_int(&b, "Configs", count(s, OBJECT_CONFIG, &newest));
    json_put_int(&b, "Index", (json_int_t)store_applied(s));
    time_format(newest, text);
    json_put_text(&b, "LastChange", text);
    reply_json(r, MHD_HTTP_OK, json_built(&b));
}
