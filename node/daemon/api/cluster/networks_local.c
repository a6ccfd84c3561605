/* This file creates and removes local networks, and connects and disconnects containers. */
#include "node/daemon/api/cluster/networks_local.h"

#include <stdio.h>

#include "base/err.h"
#include "node/daemon/api/cluster/networks_tasks.h"
#include "node/daemon/api/containers/standalone.h"
#include "node/daemon/api/http/warnings.h"
#include "node/worker/local/local.h"
#include "node/worker/local/subnets.h"

/* --- Networks */

json_t *networks_created_json(const struct request *r, const struct id *id)
{
    const char *warning = json_string_value(json_array_get(r->warnings, 0));

    /* Docker's field has room for only one. */
    return json_pack("{s:s,s:s,s:O*}", "Id", id->text, "Warning", str_or_empty(warning), "Warnings",
                     warning == NULL ? NULL : r->warnings);
}

/* False: answered. */
static bool warn_of_options(struct request *r, const struct str_map *options)
{
    for (size_t i = 0; i < options->count; i++)
        if (subnets_is_foreign_option(options->items[i].key))
            return request_warn(r,
                                "Options: keys that do not begin with com.docker. have no effect");
    return true;
}

static void on_created(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct id *id = r->state;
    const struct network *n = local_network(r->api->cfg.local, id->text);

    if (err == 0 && n != NULL)
        events_network(r->api, "create", id, n->spec.name, NULL);
    reply_result_json(r, err, message, MHD_HTTP_CREATED,
                      err < 0 ? NULL : networks_created_json(r, id));
}

void networks_local_create(struct request *r, const struct network_spec *spec)
{
    struct id *id;

    if (r->api->cfg.local == NULL) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "this daemon has no local networks; use --driver overlay");
        return;
    }
    id = warn_of_options(r, &spec->options) ? request_state(r, sizeof(*id)) : NULL;
    if (id == NULL)
        return;
    IGNORE(warnings_of_labels(r, &spec->labels, LABEL_ON_NETWORK)); /* then there are fewer */
    request_hold(r);
    local_network_create(r->api->cfg.local, spec, id, on_created, r);
}

/* `names` may be NULL. */
static int remove_network(struct request *r, const struct network *n, json_t *names)
{
    char name[NETWORK_NAME_LEN_MAX + 1];
    struct id id = n->id;
    int rc;

    (void)snprintf(name, sizeof(name), "%s", n->spec.name);
    rc = local_network_remove(r->api->cfg.local, n, &r->err);
    if (rc < 0)
        return rc;
    events_network(r->api, "destroy", &id, name, NULL);
    (void)json_array_append_new(names, json_string(name));
    return 0;
}

static void on_removed(void *owner, int err, const char *message)
{
    reply_result_empty(owner, err, message, MHD_HTTP_NO_CONTENT);
}

void networks_local_remove(struct request *r, const struct network *n)
{
    int rc = remove_network(r, n, NULL);

    if (rc < 0) {
        reply_error(r, rc, r->err.text);
        return;
    }
    request_hold(r);
    local_save(r->api->cfg.local, on_removed, r);
}

void networks_local_prune(struct request *r, const struct filters *f, wall_ns until, json_t *names)
{
    const struct network_list *all = local_networks(r->api->cfg.local);

    for (size_t i = all->count; i-- > 0;) {
        const struct network *n = &all->items[i];

        if (n->created_at <= until && filters_labels(f, "label", &n->spec.labels))
            (void)remove_network(r, n, names); /* refused if it is in use */
    }
}

/* --- Containers on them */

struct connection {
    const char *action;
    char container[CONTAINER_ID_LEN_MAX + 1];
};

static void on_changed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct connection *c = r->state;
    const struct network *n = local_network(r->api->cfg.local, r->args[0]);

    if (err == 0 && n != NULL)
        events_network(r->api, c->action, &n->id, n->spec.name, c->container);
    reply_result_empty(r, err, message, MHD_HTTP_OK);
}

static void change(struct request *r, const char *action,
                   void (*call)(struct local *, const char *, struct local_endpoint *, runtime_done,
                                void *))
{
    struct runtime *rt = request_runtime(r);
    struct connection *c = rt == NULL ? NULL : request_state(r, sizeof(*c));
    const struct container_info *info;
    struct network_connect msg;

    if (c == NULL || !request_parse(r, &network_connect_type, &msg))
        return;
    info = runtime_container_inspect(rt, msg.container);
    if (info == NULL) {
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s", msg.container);
    } else if (call == local_disconnect &&
               networks_task_is_leaving(r, info->spec->id, r->args[0])) {
        /* It keeps its address for its grace period, but no longer prevents the network's removal. */
        reply_empty(r, MHD_HTTP_OK);
    } else if (str_set(&msg.endpoint.network, r->args[0]) < 0 ||
               str_is_empty(msg.endpoint.network)) {
        reply_error(r, -ENOMEM, NULL);
    } else {
        c->action = action;
        (void)snprintf(c->container, sizeof(c->container), "%s", info->spec->id);
        request_hold(r);
        call(r->api->cfg.local, c->container, &msg.endpoint, on_changed, r);
    }
    fields_deinit(&network_connect_type, &msg);
}

void handle_network_connect(struct request *r)
{
    change(r, "connect", local_connect);
}

void handle_network_disconnect(struct request *r)
{
    change(r, "disconnect", local_disconnect);
}
