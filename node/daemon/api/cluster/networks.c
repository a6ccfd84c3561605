/* node/daemon/api/cluster/networks.c - This file answers /networks. Docker's network JSON is older than the cluster's
 * and differs.
 */
#include <stdio.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/time/time_text.h"
#include "node/daemon/api/cluster/networks_local.h"
#include "node/daemon/api/cluster/networks_tasks.h"
#include "node/daemon/api/containers/standalone_json.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/warnings.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/map.h"
#include "node/manager/allocator/claims.h"
#include "node/shared/object/allow.h"

#define SERIAL_OPTION "com.docker.network.ipam.serial"
#define VNI_OPTION    "com.docker.network.driver.overlay.vxlanid_list"

/* Only the spec has the auxiliary addresses. It has at most one subnet of each family. */
static struct subnet_config with_auxiliary(struct subnet_config c,
                                           const struct subnet_config_list *asked)
{
    for (size_t i = 0; asked != NULL && i < asked->count; i++)
        if ((strchr(str_or_empty(asked->items[i].subnet), ':') == NULL) ==
            (strchr(c.subnet, ':') == NULL))
            c.auxiliary = asked->items[i].auxiliary; /* borrows */
    return c;
}

static json_t *subnets_json(const struct network *n)
{
    const struct subnet_config_list *asked = n->spec.ipam != NULL ? &n->spec.ipam->configs : NULL;
    const struct subnet_config_list *list =
        n->subnets.count > 0 || asked == NULL ? &n->subnets : asked;
    json_t *json = json_array();

    for (size_t i = 0; i < list->count; i++) {
        const struct subnet_config c = with_auxiliary(list->items[i], asked);
        json_t *one = NULL;

        IGNORE(fields_to_json(&subnet_config_type, &c, FIELDS_JSON_PLAIN, &one));
        list_json_add(&json, one); /* NULL: no memory */
    }
    return json;
}

static bool is_bridge(const struct network_spec *s)
{
    return !str_is_empty(s->driver) && strcmp(s->driver, "bridge") == 0;
}

/* As Swarm, it adds to given ones that addresses are given out in turn. */
static json_t *ipam_options_json(const struct network_spec *s)
{
    json_t *json;

    if (s->ipam == NULL || s->ipam->options.count == 0)
        return json_null();
    json = map_json(&s->ipam->options);
    if (!is_bridge(s) && json_object_get(json, SERIAL_OPTION) == NULL &&
        json_object_set_new(json, SERIAL_OPTION, json_string("true")) < 0) {
        json_decref(json);
        return NULL;
    }
    return json;
}

static json_t *network_json(const struct network *n)
{
    struct json_builder b = { 0 };
    const struct network_spec *s = &n->spec;
    json_t *options = map_json(&s->options);
    char created[TIME_TEXT_MAX], vni[16];

    time_format(n->created_at, created);
    (void)snprintf(vni, sizeof(vni), "%u", n->vni);
    if (n->vni > 0 && str_map_get(&s->options, VNI_OPTION) == NULL &&
        json_object_set_new(options, VNI_OPTION, json_string(vni)) < 0) {
        json_decref(options);
        options = NULL;
    }
    json_put_text(&b, "Name", s->name);
    json_put_text(&b, "Id", n->id.text);
    json_put_text(&b, "Created", created);
    json_put_text(&b, "Scope", is_bridge(s) ? "local" : "swarm");
    json_put_text(&b, "Driver", str_or(s->driver, "overlay"));
    json_put_bool(&b, "EnableIPv4", true);
    json_put_bool(&b, "EnableIPv6", s->enable_ipv6);
    json_put_text(&b, "IPAM.Driver", "default");
    json_put(&b, "IPAM.Options", ipam_options_json(s));
    json_put(&b, "IPAM.Config", subnets_json(n));
    json_put_bool(&b, "Internal", s->internal);
    json_put_bool(&b, "Attachable", s->attachable);
    json_put_bool(&b, "Ingress", s->ingress);
    json_put_text(&b, "ConfigFrom.Network", "");
    json_put_bool(&b, "ConfigOnly", false);
    json_put(&b, "Containers", json_null());
    json_put(&b, "Options", options);
    json_put(&b, "Labels", map_json(&s->labels));
    return json_built(&b);
}

/* --- Networks that every host has */

static const struct {
    const char *name, *driver;
} builtins[] = { { "host", "host" }, { "none", "null" } };

/* Their id is their name. NULL: `name` is not one of them. */
static const char *builtin_driver(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(builtins); i++) {
        if (strcmp(builtins[i].name, name) == 0)
            return builtins[i].driver;
    }
    return NULL;
}

/* Services can use the host's: then `scope` is swarm. */
static json_t *builtin_json(const char *name, const char *scope)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "Name", name);
    json_put_text(&b, "Id", name);
    json_put_text(&b, "Created", "0001-01-01T00:00:00Z");
    json_put_text(&b, "Scope", scope);
    json_put_text(&b, "Driver", builtin_driver(name));
    json_put_bool(&b, "EnableIPv4", true);
    json_put_bool(&b, "EnableIPv6", false);
    json_put_text(&b, "IPAM.Driver", "default");
    json_put(&b, "IPAM.Options", json_null());
    json_put(&b, "IPAM.Config", json_array());
    json_put_bool(&b, "Internal", false);
    json_put_bool(&b, "Attachable", false);
    json_put_bool(&b, "Ingress", false);
    json_put_text(&b, "ConfigFrom.Network", "");
    json_put_bool(&b, "ConfigOnly", false);
    json_put(&b, "Containers", json_object());
    json_put(&b, "Options", json_object());
    json_put(&b, "Labels", json_object());
    return json_built(&b);
}

static bool is_builtin_wanted(const struct filters *f, const char *name)
{
    static const struct str_map no_labels;

    return filters_prefix(f, "id", name) && filters_pattern(f, "name", name) &&
           filters_exact(f, "driver", builtin_driver(name)) && filters_exact(f, "scope", "local") &&
           filters_exact(f, "type", "builtin") && filters_labels(f, "label", &no_labels) &&
           filters_exact(f, "dangling", "false");
}

/* --- Lists */

static bool is_used(const struct store *store, const struct network *n)
{
    struct store_iter it;

    STORE_EACH_STORED (&it, store, OBJECT_SERVICE, struct service, s) {
        for (size_t i = 0; i < s->endpoint.virtual_ips.count; i++) {
            if (id_equal(&s->endpoint.virtual_ips.items[i].network_id, &n->id))
                return true;
        }
        for (size_t i = 0; i < s->spec.task.networks.count; i++) {
            const char *target = s->spec.task.networks.items[i].target;

            if (strcmp(target, n->id.text) == 0 || strcmp(target, n->spec.name) == 0)
                return true;
        }
    }
    STORE_EACH (&it, store, OBJECT_TASK, struct task, t) {
        for (size_t i = 0; i < t->attachments.count; i++) {
            if (id_equal(&t->attachments.items[i].network_id, &n->id))
                return true;
        }
    }
    return n->spec.ingress || claims_holder(store, &n->id) != NULL;
}

/* `store` NULL: it is the network of a task on this worker. */
static bool is_wanted(const struct filters *f, const struct store *store, const struct network *n)
{
    const char *driver = str_or(n->spec.driver, "overlay");

    return !n->pending_delete && filters_prefix(f, "id", n->id.text) &&
           filters_pattern(f, "name", n->spec.name) && filters_exact(f, "driver", driver) &&
           filters_exact(f, "scope", "swarm") &&
           filters_exact(f, "type", n->spec.ingress ? "builtin" : "custom") &&
           filters_labels(f, "label", &n->spec.labels) &&
           (!filters_has(f, "dangling") ||
            filters_exact(f, "dangling", store == NULL || is_used(store, n) ? "false" : "true"));
}

static bool is_local_wanted(const struct filters *f, const struct local *l, const struct network *n)
{
    bool is_default = strcmp(n->spec.name, LOCAL_DEFAULT_NETWORK) == 0;

    return filters_prefix(f, "id", n->id.text) && filters_pattern(f, "name", n->spec.name) &&
           filters_exact(f, "driver", "bridge") && filters_exact(f, "scope", "local") &&
           filters_exact(f, "type", is_default ? "builtin" : "custom") &&
           filters_labels(f, "label", &n->spec.labels) &&
           filters_exact(f, "dangling",
                         is_default || local_network_user(l, n) != NULL ? "false" : "true");
}

struct worker_list {
    const struct filters *filters;
    json_t **list;
};

static void list_on_worker(void *ctx, const struct network *n)
{
    const struct worker_list *w = ctx;

    if (is_wanted(w->filters, NULL, n))
        list_json_add(w->list, network_json(n));
}

void handle_network_list(struct request *r)
{
    static const char *const known[] = { "dangling", "driver", "id",   "label", "label!",
                                         "name",     "scope",  "type", NULL };
    const struct network_list *locals = local_networks(r->api->cfg.local);
    const struct store *store = request_store(r);
    struct filters f;
    struct store_iter it;
    json_t *list;

    if (!request_filters(r, &f, known))
        return;
    list = json_array();
    for (const struct object *o = store == NULL ? NULL : store_first(store, OBJECT_NETWORK, &it);
         o != NULL; o = store_next(&it)) {
        const struct network *n = object_network(o);

        if (is_wanted(&f, store, n) && scoped_sees(r, OBJECT_NETWORK, o))
            list_json_add(&list, network_json(n));
    }
    if (store == NULL)
        networks_of_tasks(r, list_on_worker, &(struct worker_list){ &f, &list });
    for (size_t i = 0; i < locals->count && !role_has_scope(r->role); i++) {
        if (is_local_wanted(&f, r->api->cfg.local, &locals->items[i]))
            list_json_add(&list, network_json(&locals->items[i]));
    }
    for (size_t i = 0; i < ARRAY_LEN(builtins); i++) {
        if (is_builtin_wanted(&f, builtins[i].name))
            list_json_add(&list, builtin_json(builtins[i].name, "local"));
    }
    filters_deinit(&f);
    reply_json(r, MHD_HTTP_OK, list);
}

/* --- Creation */

/* Without a driver Docker creates a bridge network, which Compose relies on. For other clients a manager
 * has always created one of the cluster, if the name allows it. */
static bool is_for_host(const struct request *r, const struct network_spec *s)
{
    if (!str_is_empty(s->driver))
        return is_bridge(s);
    return request_store(r) == NULL || strlen(s->name) > OBJECT_NAME_LEN_MAX ||
           str_map_get(&s->labels, "com.docker.compose.network") != NULL ||
           (!str_is_empty(s->scope) && strcmp(s->scope, "local") == 0);
}

static void create_for_host(struct request *r, const struct network_spec *spec)
{
    const struct store *store = request_store(r);

    if (role_has_scope(r->role))
        reply_status(r, MHD_HTTP_FORBIDDEN,
                     "a local network needs the role admin; use the driver overlay");
    else if (builtin_driver(spec->name) != NULL || strcmp(spec->name, LOCAL_DEFAULT_NETWORK) == 0 ||
             strcmp(spec->name, "default") == 0)
        reply_status(r, MHD_HTTP_FORBIDDEN, "operation is not permitted on predefined %s network",
                     spec->name);
    else if (store != NULL && store_find_name(store, OBJECT_NETWORK, spec->name) != NULL)
        reply_status(r, MHD_HTTP_CONFLICT, "network with name %s already exists", spec->name);
    else
        networks_local_create(r, spec);
}

static void create_for_cluster(struct request *r, const struct network_spec *spec)
{
    struct admit a = { 0 };
    struct id id = { 0 };
    int rc;

    request_admit(r, &a);
    if (!str_is_empty(spec->scope) && strcmp(spec->scope, "swarm") != 0)
        rc = errmsg_set(&r->err, ERR_UNSUPPORTED,
                        "Scope: overlay networks always span the cluster; omit the scope");
    else if (local_network(r->api->cfg.local, spec->name) != NULL)
        rc = errmsg_set(&r->err, ERR_EXISTS, "network with name %s already exists", spec->name);
    else
        rc = admit_network_create(&a, spec, &id);
    for (size_t i = 0; rc == 0 && i < spec->options.count; i++) {
        const struct str_map_item *o = &spec->options.items[i];
        const char *problem = allow_option_problem(o->key, str_or_empty(o->value));

        if (problem != NULL)
            rc = errmsg_set(&r->err, ERR_INVALID, "option %.100s: %s", o->key, problem);
    }
    if (rc == 0)
        rc = warnings_of_labels(r, &spec->labels, LABEL_ON_NETWORK);
    if (rc == 0 && str_map_get(&spec->options, VNI_OPTION) != NULL)
        rc = warnings_add(
            r, json_string("Options: " VNI_OPTION
                           " has no effect: the cluster numbers its networks itself; omit it"));
    request_commit(r, rc, MHD_HTTP_CREATED, networks_created_json(r, &id));
}

void handle_network_create(struct request *r)
{
    struct network_spec spec = { 0 };

    if (!request_parse(r, &network_spec_type, &spec))
        return;
    if (is_for_host(r, &spec))
        create_for_host(r, &spec);
    else if (!str_is_empty(spec.driver) && strcmp(spec.driver, "overlay") != 0)
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "network driver %s is not supported in swarm mode or outside it: must be "
                     "bridge or overlay",
                     spec.driver);
    else if (!request_refuse_without_manager(r))
        create_for_cluster(r, &spec);
    fields_deinit(&network_spec_type, &spec);
}

/* --- One network */

static const struct network *find_local(const struct request *r)
{
    return role_has_scope(r->role) ? NULL : local_network(r->api->cfg.local, r->args[0]);
}

static const struct network *find_network(struct request *r)
{
    const char *scope = request_query(r, "scope");

    if (request_store(r) == NULL ||
        (scope != NULL && scope[0] != '\0' && strcmp(scope, "swarm") != 0)) {
        reply_status(r, MHD_HTTP_NOT_FOUND, "network %s not found", r->args[0]);
        return NULL;
    }
    return object_network(request_object(r, OBJECT_NETWORK));
}

struct worker_search {
    const char *key;
    const struct network *found;
};

static void match_on_worker(void *ctx, const struct network *n)
{
    enum { LISTED_ID_LEN = 12 };
    struct worker_search *s = ctx;
    size_t len = strlen(s->key);

    if ((len >= LISTED_ID_LEN && strncmp(n->id.text, s->key, len) == 0) ||
        (s->found == NULL && strcmp(n->spec.name, s->key) == 0))
        s->found = n;
}

static const struct network *find_on_worker(struct request *r, const char *scope)
{
    struct worker_search s = { .key = r->args[0] };

    if (request_store(r) == NULL && strcmp(str_or(scope, "swarm"), "swarm") == 0)
        networks_of_tasks(r, match_on_worker, &s);
    return s.found;
}

void handle_network_inspect(struct request *r)
{
    const char *scope = request_query(r, "scope");
    bool of_service = scope != NULL && strcmp(scope, "swarm") == 0;
    struct json_builder b = { 0 };
    const struct network *n;
    json_t *containers;

    if (builtin_driver(r->args[0]) != NULL && (!of_service || strcmp(r->args[0], "host") == 0)) {
        reply_json(r, MHD_HTTP_OK, builtin_json(r->args[0], of_service ? "swarm" : "local"));
        return;
    }
    n = of_service ? NULL : find_local(r);
    if (n == NULL)
        n = find_on_worker(r, scope);
    if (n == NULL)
        n = find_network(r);
    if (n == NULL)
        return;
    if (role_has_scope(r->role)) { /* other stacks may be on it */
        reply_json(r, MHD_HTTP_OK, network_json(n));
        return;
    }
    containers = standalone_fields_json(r->api->cfg.local, r->api->cfg.runtime, n);
    networks_add_tasks(r, n, containers);
    b.root = network_json(n);
    b.has_failed = b.root == NULL;
    json_put(&b, "Containers", containers);
    if (request_flag(r, "verbose") && !is_bridge(&n->spec) && request_store(r) != NULL)
        json_put(&b, "Services", networks_services_json(request_store(r), n));
    reply_json(r, MHD_HTTP_OK, json_built(&b));
}

void handle_network_remove(struct request *r)
{
    const struct network *n;
    struct api_status status;
    struct admit a = { 0 };

    if (builtin_driver(r->args[0]) != NULL) {
        reply_status(r, MHD_HTTP_FORBIDDEN, "%s is a pre-defined network and cannot be removed",
                     r->args[0]);
        return;
    }
    n = find_local(r);
    if (n != NULL) {
        networks_local_remove(r, n);
        return;
    }
    request_status(r, &status);
    if (status.membership == API_LOCKED && request_refuse_without_manager(r))
        return;
    n = find_network(r);
    if (n == NULL)
        return;
    request_admit(r, &a);
    request_commit(r, admit_network_remove(&a, &n->id), MHD_HTTP_NO_CONTENT, NULL);
}

/* Removes what no service and no task refers to, all in one transaction. */
void handle_network_prune(struct request *r)
{
    static const char *const known[] = { "label", "label!", "until", NULL };
    const struct store *store = request_store(r);
    struct admit a = { 0 };
    struct filters f;
    struct store_iter it;
    wall_ns until;
    json_t *names;
    int rc = 0;

    if (!request_filters(r, &f, known) || !prune_until(r, &f, &until))
        return;
    names = json_array();
    networks_local_prune(r, &f, until, names);
    if (store == NULL) {
        filters_deinit(&f);
        reply_json(r, MHD_HTTP_OK, json_pack("{s:o}", "NetworksDeleted", names));
        return;
    }
    request_admit(r, &a);
    STORE_EACH (&it, store, OBJECT_NETWORK, struct network, n) {
        if (rc < 0 || n->pending_delete || n->created_at > until || is_used(store, n) ||
            !filters_labels(&f, "label", &n->spec.labels))
            continue;
        rc = admit_network_remove(&a, &n->id);
        if (rc == 0 && json_array_append_new(names, json_string(n->spec.name)) < 0)
            rc = -ENOMEM;
    }
    filters_deinit(&f);
    if (rc == 0 && r->txn.changes.count == 0)
        reply_json(r, MHD_HTTP_OK, json_pack("{s:o}", "NetworksDeleted", names));
    else
        request_commit(r, rc, MHD_HTTP_OK, json_pack("{s:o}", "NetworksDeleted", names));
}
