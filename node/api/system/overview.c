#include "node/api/system/overview.h"

#include "node/api/http/server.h"
#include "node/api/json/list.h"
#include "node/clock/clock.h"
#include "node/control/explain/explain.h"
#include "node/control/explain/health.h"
#include "node/control/tasks/update.h"

static json_int_t milliseconds(wall_ns t)
{
    return t / (wall_ns)NS_PER_MS;
}

static json_t *object_json(const struct fields *type, const void *object)
{
    json_t *json = NULL;

    if (object == NULL)
        return json_null();
    return fields_to_json(type, object, FIELDS_JSON_PLAIN, &json) < 0 ? NULL : json;
}

static json_t *node_row(const struct node *n, const struct id *leader)
{
    const struct node_description *d = &n->description;
    const char *role =
        id_equal(&n->id, leader) ? "leader" : enum_text(&node_role_names, (int)n->spec.role);

    /* clang-format off */
    return json_pack("{s:s, s:s, s:s?, s:s?, s:s?, s:s?, s:s?, s:I}",
                     "ID", n->id.text,
                     "Name", d->hostname == NULL ? n->id.text : d->hostname,
                     "Role", role,
                     "State", enum_text(&node_state_names, (int)n->status.state),
                     "Availability", enum_text(&availability_names, (int)n->spec.availability),
                     "Address", n->status.addr,
                     "Version", d->engine.version,
                     "NanoCPUs", (json_int_t)d->resources.nano_cpus);
    /* clang-format on */
}

static const char *mode_of(const struct service_mode *m)
{
    if (m->global_job != NULL || m->replicated_job != NULL)
        return "job";
    return m->global != NULL ? "global" : "replicated";
}

static json_t *why_json(const struct store *store, const struct service *s)
{
    struct service_why why;
    json_t *json;

    if (explain_service(store, clock_wall(), &s->id, &why) < 0)
        return NULL;
    json = object_json(&service_why_type, &why);
    fields_deinit(&service_why_type, &why);
    return json;
}

static json_t *service_row(const struct store *store, const struct service *s)
{
    const struct task_spec *task = &s->spec.task;
    struct service_counts count;

    health_count_tasks(store, s, &count);
    /* clang-format off */
    return json_pack("{s:s, s:s?, s:s?, s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o}",
                     "ID", s->id.text,
                     "Name", s->spec.name,
                     "Image", task->container == NULL ? NULL : task->container->image,
                     "Mode", mode_of(&s->spec.mode),
                     "Running", (json_int_t)count.running,
                     "Desired", (json_int_t)count.desired,
                     "Completed", (json_int_t)count.completed,
                     "Changed", milliseconds(s->updated_at),
                     "Endpoint", object_json(&service_endpoint_type, &s->endpoint),
                     "Update", object_json(&update_status_type, s->update_status),
                     "Why", why_json(store, s));
    /* clang-format on */
}

static bool is_current(const struct task *t)
{
    return t->desired_state <= TASK_COMPLETE;
}

static json_t *task_row(const struct store *store, const struct service *s, const struct task *t)
{
    /* clang-format off */
    return json_pack("{s:s, s:s, s:s, s:I, s:s?, s:I, s:s*, s:b, s:b}",
                     "ID", t->id.text,
                     "ServiceID", t->service_id.text,
                     "NodeID", t->node_id.text,
                     "Slot", (json_int_t)t->slot,
                     "State", enum_text(&task_state_names, (int)t->status.state),
                     "Since", milliseconds(t->status.timestamp),
                     "Err", t->status.err,
                     "Current", is_current(t),
                     "Outdated", update_is_dirty(s, t, store_node(store, &t->node_id)));
    /* clang-format on */
}

/* Current tasks first, so that the limit cuts the history. */
static json_t *task_rows(const struct store *store, json_int_t *left_out)
{
    json_t *rows = json_array();
    struct store_iter it;

    for (int pass = 0; pass < 2; pass++) {
        STORE_EACH (&it, store, OBJECT_TASK, struct task, t) {
            const struct service *s = store_service(store, &t->service_id);

            if (s == NULL || s->pending_delete || is_current(t) != (pass == 0))
                continue;
            if (json_array_size(rows) < OVERVIEW_TASKS_MAX)
                list_json_add(&rows, task_row(store, s, t));
            else
                ++*left_out;
        }
    }
    return rows;
}

json_t *overview_json(const struct request *r, json_t *health)
{
    const struct store *store = request_store(r);
    json_t *nodes, *services, *tasks;
    json_int_t left_out = 0;
    struct api_status status;
    struct store_iter it;

    if (store == NULL) {
        json_decref(health);
        return NULL;
    }
    request_status(r, &status);
    nodes = json_array();
    STORE_EACH (&it, store, OBJECT_NODE, struct node, n)
        list_json_add(&nodes, node_row(n, &status.leader));
    services = json_array();
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s)
        if (!s->pending_delete)
            list_json_add(&services, service_row(store, s));
    tasks = task_rows(store, &left_out);
    return json_pack("{s:I, s:s, s:o, s:o, s:o, s:o, s:I}", "Now", milliseconds(clock_wall()),
                     "NodeID", status.node_id.text, "Health", health, "Nodes", nodes, "Services",
                     services, "Tasks", tasks, "TasksLeftOut", left_out);
}
