/* node/daemon/api/system/overview.c - Builds the answer to GET /overview from a manager's store. */
#include "node/daemon/api/system/overview.h"

#include "base/fields/json_builder.h"
#include "base/sys/clock.h"
#include "node/daemon/api/cluster/floating.h"
#include "node/daemon/api/cluster/volumes.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/system/operations.h"
#include "node/daemon/api/system/overview_stacks.h"
#include "node/manager/explain/explain.h"
#include "node/manager/explain/health.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/stacks/stacks.h"
#include "node/shared/https/hosts.h"

#define OVERVIEW_VOLUMES_MAX 5000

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
    struct json_builder b = { 0 };
    const struct node_description *d = &n->description;
    const struct condition *worst = condition_worst(&n->status.conditions);
    const char *role =
        id_equal(&n->id, leader) ? "leader" : enum_text(&node_role_names, (int)n->spec.role);

    json_put_text(&b, "ID", n->id.text);
    json_put_text(&b, "Name", str_or(d->hostname, n->id.text));
    json_put_text_or_null(&b, "Role", role);
    json_put_text_or_null(&b, "State", enum_text(&node_state_names, (int)n->status.state));
    json_put_text_or_null(&b, "Availability",
                          enum_text(&availability_names, (int)n->spec.availability));
    json_put_text_or_null(&b, "Address", str_or(n->status.addr, NULL));
    json_put_text_or_null(&b, "Version", str_or(d->engine.version, NULL));
    json_put_optional_text(&b, "Condition", worst == NULL || worst->is_over ? NULL : worst->kind);
    json_put_int(&b, "NanoCPUs", (json_int_t)d->resources.nano_cpus);
    return json_built(&b);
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

static void put_stack(struct json_builder *b, const struct store *store, const struct service *s)
{
    const char *name = str_map_get(&s->spec.labels, STACK_LABEL);
    const struct stack *st = str_is_empty(name) ? NULL : stack_named(store, name);
    const struct stack_revision *last = st == NULL ? NULL : stack_last(st);

    json_put_optional_text(b, "Stack", str_or(name, NULL));
    if (last != NULL) /* Docker's client deploys without revisions */
        json_put_text_or_null(b, "StackVerdict", enum_text(&outcome_state_names, (int)last->state));
}

/* Ids or names. */
static json_t *network_targets(const struct service_spec *spec)
{
    const struct network_target_list *all = service_networks(spec);
    json_t *targets = json_array();

    for (size_t i = 0; i < all->count; i++)
        list_json_add(&targets, json_string(all->items[i].target));
    return targets;
}

static json_t *mounted_volumes(const struct task_container *c)
{
    json_t *names = json_array();

    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        if (c->mounts.items[i].type == MOUNT_VOLUME && !str_is_empty(c->mounts.items[i].source))
            list_json_add(&names, json_string(c->mounts.items[i].source));
    return names;
}

static json_t *host_names(const struct service_spec *spec)
{
    const char *label = str_map_get(&spec->labels, LABEL_HTTPS_HOSTS);
    json_t *names = json_array();
    struct https_host host;
    struct errmsg why;

    while (https_hosts_next(&label, &host, &why) > 0)
        list_json_add(&names, json_string(host.name));
    return names;
}

static json_t *network_row(const struct network *n)
{
    struct json_builder b = { 0 };
    json_t *subnets = json_array();

    for (size_t i = 0; i < n->subnets.count; i++)
        list_json_add(&subnets, json_string(str_or_empty(n->subnets.items[i].subnet)));
    json_put_text(&b, "ID", n->id.text);
    json_put_text(&b, "Name", n->spec.name);
    json_put_optional_text(&b, "Stack", str_or(str_map_get(&n->spec.labels, STACK_LABEL), NULL));
    json_put_text(&b, "Driver", str_or(n->spec.driver, "overlay"));
    json_put(&b, "Subnets", subnets);
    json_put_bool(&b, "Encrypted", n->encrypted);
    json_put_bool(&b, "Internal", n->spec.internal);
    json_put_bool(&b, "Attachable", n->spec.attachable);
    json_put_bool(&b, "Ingress", n->spec.ingress);
    return json_built(&b);
}

static json_t *service_row(const struct store *store, const struct service *s)
{
    struct json_builder b = { 0 };
    const struct task_spec *task = &s->spec.task;
    struct service_counts count;

    health_count_tasks(store, s, &count);
    json_put_text(&b, "ID", s->id.text);
    json_put_text_or_null(&b, "Name", str_or(s->spec.name, NULL));
    json_put_text_or_null(&b, "Image",
                          task->container == NULL ? NULL : str_or(task->container->image, NULL));
    json_put_text(&b, "Mode", mode_of(&s->spec.mode));
    json_put_int(&b, "Running", (json_int_t)count.running);
    json_put_int(&b, "Desired", (json_int_t)count.desired);
    json_put_int(&b, "Completed", (json_int_t)count.completed);
    json_put_int(&b, "Changed", milliseconds(s->updated_at));
    json_put(&b, "Endpoint", object_json(&service_endpoint_type, &s->endpoint));
    json_put(&b, "Update", object_json(&update_status_type, s->update_status));
    json_put(&b, "Why", why_json(store, s));
    json_put(&b, "Limits",
             object_json(&limit_type, task->resources == NULL ? NULL : task->resources->limits));
    json_put(&b, "Networks", network_targets(&s->spec));
    json_put(&b, "Volumes", mounted_volumes(task->container));
    if (str_map_get(&s->spec.labels, LABEL_HTTPS_HOSTS) != NULL)
        json_put(&b, "Hosts", host_names(&s->spec));
    put_stack(&b, store, s);
    return json_built(&b);
}

static bool is_current(const struct task *t)
{
    return t->desired_state <= TASK_COMPLETE;
}

/* By the id of the network. */
static json_t *task_addresses(const struct task *t)
{
    struct json_builder b = { 0 };

    for (size_t i = 0; i < t->attachments.count; i++)
        json_put_text(&b, t->attachments.items[i].network_id.text,
                      str_or_empty(t->attachments.items[i].addr));
    return json_built(&b);
}

/* With templates in their names filled in. */
static json_t *task_volumes(const struct task *t)
{
    json_t *names = json_array();

    for (size_t i = 0; i < t->volumes.count; i++)
        list_json_add(&names, json_string(t->volumes.items[i].name));
    return names;
}

static json_t *task_row(const struct store *store, const struct service *s, const struct task *t)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "ID", t->id.text);
    json_put_text(&b, "ServiceID", t->service_id.text);
    json_put_text(&b, "NodeID", t->node_id.text);
    json_put_int(&b, "Slot", (json_int_t)t->slot);
    json_put_text_or_null(&b, "State", enum_text(&task_state_names, (int)t->status.state));
    json_put_int(&b, "Since", milliseconds(t->status.timestamp));
    json_put_optional_text(&b, "Err", str_or(t->status.err, NULL));
    json_put_bool(&b, "Current", is_current(t));
    json_put_bool(&b, "Outdated", update_is_dirty(s, t, store_node(store, &t->node_id)));
    if (t->attachments.count > 0)
        json_put(&b, "Addresses", task_addresses(t));
    if (t->volumes.count > 0)
        json_put(&b, "Volumes", task_volumes(t));
    return json_built(&b);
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
    struct json_builder b = { 0 };
    const struct store *store = request_store(r);
    json_t *nodes, *services, *networks, *tasks;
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
    networks = json_array();
    STORE_EACH (&it, store, OBJECT_NETWORK, struct network, n)
        if (!n->pending_delete)
            list_json_add(&networks, network_row(n));
    tasks = task_rows(store, &left_out);
    json_put_int(&b, "Now", milliseconds(clock_wall()));
    json_put_text(&b, "NodeID", status.node_id.text);
    json_put(&b, "Health", health);
    json_put(&b, "Nodes", nodes);
    json_put(&b, "Services", services);
    json_put(&b, "Tasks", tasks);
    json_put(&b, "Stacks", overview_stacks_json(store));
    json_put(&b, "Operations", operations_json(r));
    json_put(&b, "Networks", networks);
    json_put(&b, "Volumes", cluster_volumes_json(store, OVERVIEW_VOLUMES_MAX));
    json_put(&b, "Addresses", floating_addresses_json(store));
    json_put_int(&b, "TasksLeftOut", left_out);
    return json_built(&b);
}
