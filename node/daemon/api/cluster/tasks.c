/* node/daemon/api/cluster/tasks.c - Answers the requests below /tasks. */
#include <stdio.h>

#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/images/platforms.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/control/tasks/update.h"

static json_t *attachments_json(const struct store *store, const struct task *t)
{
    struct json_builder b = { 0 };
    json_t *list = json_array();

    for (size_t i = 0; i < t->attachments.count; i++) {
        const struct attachment *a = &t->attachments.items[i];
        const struct network *n = store_network(store, &a->network_id);
        json_t *addresses = json_array();

        if (!str_is_empty(a->addr))
            list_json_add(&addresses, json_string(a->addr));
        if (!str_is_empty(a->addr6))
            list_json_add(&addresses, json_string(a->addr6));
        json_put_text(&b, "Network.ID", a->network_id.text);
        json_put_int(&b, "Network.Version.Index", (json_int_t)(n != NULL ? n->version.index : 0));
        json_put_optional_text(&b, "Network.Spec.Name",
                               n != NULL ? str_or(n->spec.name, NULL) : NULL);
        json_put_bool(&b, "Network.Spec.Ingress", n != NULL && n->spec.ingress);
        json_put_text(&b, "Network.Spec.Scope", "swarm");
        json_put(&b, "Addresses", addresses);
        list_json_add(&list, json_built(&b));
    }
    return list;
}

/* Docker counts the slots of jobs from 0, and its clients wait for slot 0. JSON leaves 0 out. */
static int set_job_slot(json_t *json, const struct task *t)
{
    if (t->job_iteration == NULL || t->slot == 0)
        return 0;
    if (t->slot == 1)
        return json_object_del(json, "Slot");
    return json_object_set_new(json, "Slot", json_integer((json_int_t)t->slot - 1));
}

static json_t *task_json(const struct store *store, const struct task *t)
{
    struct json_builder b = { 0 };

    if (fields_to_json(&task_type, t, FIELDS_JSON_PLAIN, &b.root) < 0)
        return NULL;
    image_platforms_hide(json_object_get(b.root, "Spec"));
    /* Clients take a container's id as the sign that they can run commands in it. */
    if (t->status.state < TASK_STARTING)
        (void)json_object_del(json_object_get(b.root, "Status"), "ContainerStatus"); /* if any */
    b.has_failed = set_job_slot(b.root, t) < 0;
    if (t->attachments.count > 0)
        json_put(&b, "NetworksAttachments", attachments_json(store, t));
    return json_built(&b);
}

/* "web.1.abc", "web.1" or "web": how people see tasks. */
static bool has_name(const struct filters *f, const struct task *t, const struct service *s)
{
    const char *service = s != NULL ? s->spec.name : t->service_name;
    char name[OBJECT_NAME_LEN_MAX + 64];

    if (t->slot > 0)
        (void)snprintf(name, sizeof(name), "%s.%llu.%s", str_or_empty(service),
                       (unsigned long long)t->slot, t->id.text);
    else
        (void)snprintf(name, sizeof(name), "%s.%s.%s", str_or_empty(service), t->node_id.text,
                       t->id.text);
    return filters_prefix(f, "name", name);
}

/* Clients give a service's or node's name as well as its id. */
static bool has_service(const struct filters *f, const struct task *t, const struct service *s)
{
    return filters_prefix(f, "service", t->service_id.text) ||
           (s != NULL && filters_exact(f, "service", s->spec.name));
}

static bool has_node(const struct filters *f, const struct store *store, const struct task *t)
{
    const struct node *n = store_node(store, &t->node_id);

    if (!filters_has(f, "node"))
        return true;
    return (!id_is_none(&t->node_id) && filters_prefix(f, "node", t->node_id.text)) ||
           (n != NULL && !str_is_empty(n->description.hostname) &&
            filters_exact(f, "node", n->description.hostname));
}

static const char *desired_text(const struct task *t)
{
    return t->desired_state >= TASK_SHUTDOWN  ? "shutdown"
           : t->desired_state >= TASK_RUNNING ? "running"
                                              : "accepted";
}

static bool is_wanted(const struct filters *f, const struct store *store, const struct task *t)
{
    const struct service *s = store_service(store, &t->service_id);

    /* Clients that wait for an update count these tasks. */
    if (filters_has(f, "_up-to-date") && s != NULL &&
        !filters_exact(f, "_up-to-date",
                       update_is_dirty(s, t, store_node(store, &t->node_id)) ? "false" : "true"))
        return false;
    return filters_prefix(f, "id", t->id.text) && has_name(f, t, s) && has_service(f, t, s) &&
           has_node(f, store, t) && filters_exact(f, "desired-state", desired_text(t)) &&
           filters_exact(f, "runtime", "container") &&
           (filters_labels(f, "label", &t->labels) ||
            (t->spec.container != NULL && filters_labels(f, "label", &t->spec.container->labels)));
}

/* Whether the filter names one service exactly: then its tasks are found by index, which is what
 * clients that wait for a service ask five times a second. */
static const struct service *only_service(const struct filters *f, const struct store *store)
{
    struct id id;

    if (filters_count(f, "service") != 1 ||
        id_parse(slice_of_str(filters_value(f, "service", 0)), &id) < 0)
        return NULL;
    return store_service(store, &id);
}

static void append(json_t **list, const struct filters *f, const struct store *store,
                   const struct task *t)
{
    if (is_wanted(f, store, t))
        list_json_add(list, task_json(store, t));
}

void handle_task_list(struct request *r)
{
    static const char *const known[] = { "id",      "label",   "name",          "node",
                                         "service", "runtime", "desired-state", "_up-to-date",
                                         NULL };
    const struct store *store = request_store(r);
    const struct service *only;
    struct filters f;
    struct store_iter it;
    json_t *list;

    if (!request_filters(r, &f, known))
        return;
    list = json_array();
    only = only_service(&f, store);
    if (only != NULL) {
        STORE_EACH_OF_SERVICE (&it, store, &only->id, t)
            append(&list, &f, store, t);
    } else {
        STORE_EACH (&it, store, OBJECT_TASK, struct task, t)
            append(&list, &f, store, t);
    }
    filters_deinit(&f);
    reply_json(r, MHD_HTTP_OK, request_shown(r, &task_type, list));
}

void handle_task_inspect(struct request *r)
{
    const struct object *t = request_object(r, OBJECT_TASK);

    if (t != NULL)
        reply_json(r, MHD_HTTP_OK,
                   request_shown(r, &task_type, task_json(request_store(r), object_task(t))));
}
