/* node/daemon/api/containers/task_json.c - Translates a stored task for clients. */
#include "node/daemon/api/containers/task_json.h"

#include "base/fields/json_builder.h"
#include "node/daemon/api/images/platforms.h"
#include "node/daemon/api/json/list.h"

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

enum task_state task_shown_desire(const struct task *t)
{
    return t->desired_state <= TASK_RUNNING && task_state_is_terminal(t->status.state)
               ? TASK_SHUTDOWN
               : t->desired_state;
}

json_t *task_json(const struct store *store, const struct task *t)
{
    struct json_builder b = { 0 };

    if (fields_to_json(&task_type, t, FIELDS_JSON_PLAIN, &b.root) < 0)
        return NULL;
    image_platforms_hide(json_object_get(b.root, "Spec"));
    /* Clients take a container's id as the sign that they can run commands in it. */
    if (t->status.state < TASK_STARTING)
        (void)json_object_del(json_object_get(b.root, "Status"), "ContainerStatus"); /* if any */
    b.has_failed = set_job_slot(b.root, t) < 0;
    json_put_text(&b, "DesiredState", enum_text(&task_state_names, (int)task_shown_desire(t)));
    if (t->labels.count == 0)
        json_put(&b, "Labels", json_object()); /* Docker always sends the member */
    if (t->attachments.count > 0)
        json_put(&b, "NetworksAttachments", attachments_json(store, t));
    return json_built(&b);
}
