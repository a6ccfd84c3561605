/* node/daemon/api/cluster/tasks.c - Answers the requests below /tasks. */
#include <stdio.h>

#include "base/slice.h"
#include "node/daemon/api/containers/task_json.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/orchestrator/update.h"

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

static bool is_name(const struct store *store, unsigned kind, const char *text)
{
    struct store_iter it;

    if (kind != OBJECT_NODE)
        return store_find_name(store, kind, text) != NULL;
    STORE_EACH (&it, store, OBJECT_NODE, struct node, n)
        if (strcmp(str_or_empty(n->description.hostname), text) == 0)
            return true;
    return false;
}

/* Clients give a service or a node by its ID, its name, or a prefix of its ID, in that order: the
 * filter "db" means the service of that name, and none whose ID happens to begin so. */
static bool refers_to(const struct filters *f, const struct store *store, unsigned kind,
                      const struct id *id, const char *name)
{
    const char *key = object_kind_text(kind);

    for (size_t i = 0; i < filters_count(f, key) && !id_is_none(id); i++) {
        const char *value = filters_value(f, key, i);
        const size_t len = strlen(value);

        if (strncmp(id->text, value, len) == 0 && (len == ID_LEN || !is_name(store, kind, value)))
            return true;
    }
    return !filters_has(f, key) || (!str_is_empty(name) && filters_exact(f, key, name));
}

static bool has_service(const struct filters *f, const struct store *store, const struct task *t,
                        const struct service *s)
{
    return refers_to(f, store, OBJECT_SERVICE, &t->service_id, s == NULL ? NULL : s->spec.name);
}

static bool has_node(const struct filters *f, const struct store *store, const struct task *t)
{
    const struct node *n = store_node(store, &t->node_id);

    return refers_to(f, store, OBJECT_NODE, &t->node_id,
                     n == NULL ? NULL : n->description.hostname);
}

static const char *desired_text(const struct task *t)
{
    return task_shown_desire(t) >= TASK_SHUTDOWN ? "shutdown"
           : t->desired_state >= TASK_RUNNING    ? "running"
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
    return filters_prefix(f, "id", t->id.text) && has_name(f, t, s) &&
           has_service(f, store, t, s) && has_node(f, store, t) &&
           filters_exact(f, "desired-state", desired_text(t)) &&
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

static void append(json_t **list, const struct filters *f, const struct request *r,
                   const struct task *t)
{
    const struct store *store = request_store(r);

    if (is_wanted(f, store, t) && scoped_sees(r, OBJECT_TASK, task_object(t)))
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
            append(&list, &f, r, t);
    } else {
        STORE_EACH (&it, store, OBJECT_TASK, struct task, t)
            append(&list, &f, r, t);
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
