/* node/daemon/api/cluster/networks_tasks.c - The inspection of a network of the cluster lists the tasks on it. */
#include "node/daemon/api/cluster/networks_tasks.h"

#include "base/fields/json_builder.h"
#include "node/daemon/api/http/viewer.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/allocator/allocate.h"
#include "node/shared/object/text/template.h"

static const struct attachment *attachment_of(const struct task *t, const struct network *n)
{
    for (size_t i = 0; i < t->attachments.count; i++)
        if (id_equal(&t->attachments.items[i].network_id, &n->id))
            return &t->attachments.items[i];
    return NULL;
}

/* --- On this host */

struct search {
    const struct request *request;
    const struct api_backend *backend;
    const struct network *network;
    json_t *found;
};

static void add_endpoint(const struct search *s, const char *id, const char *name,
                         const struct id *task, const char *addr, const char *addr6)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "Name", name);
    json_put_text(&b, "EndpointID", task->text);
    json_put_text(&b, "MacAddress", "");
    json_put_text(&b, "IPv4Address", str_or_empty(addr));
    json_put_text(&b, "IPv6Address", str_or_empty(addr6));
    (void)json_object_set_new(s->found, id, json_built(&b));
}

/* Sidecars share the endpoint of the main container, which has the task's id. */
static void add_container(void *owner, const struct container_info *info)
{
    const struct search *s = owner;
    const struct task *t = s->backend->local_task(s->backend->ctx, info->spec->id);
    const struct attachment *a = t == NULL ? NULL : attachment_of(t, s->network);
    struct view_container c;

    if (a == NULL || info->pid == 0 || strcmp(info->spec->id, t->id.text) != 0)
        return;
    if (viewer_describe(s->request, info, &c))
        add_endpoint(s, c.long_id, c.name, &t->id, a->addr, a->addr6);
    else
        add_endpoint(s, info->spec->id, info->spec->name, &t->id, a->addr, a->addr6);
    fields_deinit(&view_container_type, &c);
}

static void add_viewed(const struct search *s, const struct view_container *c)
{
    if (c->number != MAIN_CONTAINER || c->state != VIEW_RUNNING ||
        runtime_container_inspect(s->request->api->cfg.runtime, c->task_id.text) != NULL)
        return;
    for (size_t i = 0; i < c->endpoints.count; i++) {
        const struct view_endpoint *e = &c->endpoints.items[i];

        if (id_equal(&e->network_id, &s->network->id))
            add_endpoint(s, c->long_id, c->name, &c->task_id, e->addr, e->addr6);
    }
}

void networks_add_tasks(const struct request *r, const struct network *n, json_t *containers)
{
    struct search s = {
        .request = r, .backend = &r->api->cfg.backend, .network = n, .found = containers
    };
    const struct compose_view *view = viewer_view(r);

    if (r->api->cfg.runtime != NULL && s.backend->local_task != NULL)
        runtime_container_list(r->api->cfg.runtime, add_container, &s);
    for (size_t i = 0; view != NULL && i < view->containers.count; i++)
        add_viewed(&s, &view->containers.items[i]);
}

static bool is_named(const struct api_backend *b, const struct id *id, const char *key)
{
    const struct network *n = b->local_network == NULL ? NULL : b->local_network(b->ctx, id);

    return strncmp(id->text, key, strlen(key)) == 0 ||
           (n != NULL && strcmp(n->spec.name, key) == 0);
}

/* A manager knows of the removal of a service before its own agent does. */
static bool is_to_end(const struct store *store, const struct task *t)
{
    const struct service *s = store == NULL ? NULL : store_service(store, &t->service_id);
    const struct task *stored = store == NULL ? NULL : store_task(store, &t->id);

    return !task_is_live(t) || (store != NULL && (s == NULL || s->pending_delete ||
                                                  stored == NULL || !task_is_live(stored)));
}

bool networks_task_is_leaving(const struct request *r, const char *container, const char *network)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct task *t = b->local_task == NULL ? NULL : b->local_task(b->ctx, container);

    for (size_t i = 0; t != NULL && i < t->attachments.count; i++)
        if (is_named(b, &t->attachments.items[i].network_id, network))
            return is_to_end(request_store(r), t);
    return false;
}

struct visit {
    const struct api_backend *backend;
    void (*each)(void *ctx, const struct network *n);
    void *ctx;
    json_t *seen; /* by id */
};

static void visit_networks(void *owner, const struct container_info *info)
{
    const struct visit *v = owner;
    const struct api_backend *b = v->backend;
    const struct task *t = b->local_task(b->ctx, info->spec->id);

    for (size_t i = 0; t != NULL && i < t->attachments.count; i++) {
        const struct network *n = b->local_network(b->ctx, &t->attachments.items[i].network_id);

        if (n != NULL && json_object_get(v->seen, n->id.text) == NULL &&
            json_object_set_new(v->seen, n->id.text, json_true()) == 0)
            v->each(v->ctx, n);
    }
}

void networks_of_tasks(const struct request *r, void (*each)(void *ctx, const struct network *n),
                       void *ctx)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct visit v = { .backend = b, .each = each, .ctx = ctx, .seen = json_object() };

    if (r->api->cfg.runtime != NULL && b->local_task != NULL && b->local_network != NULL)
        runtime_container_list(r->api->cfg.runtime, visit_networks, &v);
    json_decref(v.seen);
}

/* --- In the cluster */

static json_t *address_json(const char *cidr)
{
    return json_stringn(str_or_empty(cidr), strcspn(str_or_empty(cidr), "/"));
}

static json_t *task_json(const struct store *store, const struct task *t,
                         const struct attachment *a)
{
    const struct node *node = store_node(store, &t->node_id);
    struct json_builder b = { 0 };
    struct buf name;

    buf_init(&name, CONTAINER_NAME_LEN_MAX);
    json_put(&b, "Name",
             task_full_name(t, &t->node_id, &name) < 0
                 ? NULL
                 : json_stringn((const char *)name.ptr, name.len));
    buf_deinit(&name);
    json_put_text(&b, "EndpointID", t->id.text);
    json_put(&b, "EndpointIP", address_json(a->addr));
    json_put_text(&b, "Info.Host IP", node == NULL ? "" : str_or_empty(node->status.addr));
    return json_built(&b);
}

static json_t *tasks_json(const struct store *store, const struct service *s,
                          const struct network *n)
{
    json_t *list = json_array();
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        const struct attachment *a = attachment_of(t, n);

        if (a != NULL && t->status.state == TASK_RUNNING)
            list_json_add(&list, task_json(store, t, a));
    }
    return list;
}

static json_t *ports_json(const struct service *s, const struct network *n)
{
    json_t *list = json_array();

    for (size_t i = 0; n->spec.ingress && i < s->endpoint.ports.count; i++) {
        const struct port *p = &s->endpoint.ports.items[i];

        if (p->publish_mode == PUBLISH_INGRESS)
            list_json_add(
                &list, json_sprintf("Target: %u, Publish: %u", p->target_port, p->published_port));
    }
    return list;
}

json_t *networks_services_json(const struct store *store, const struct network *n)
{
    json_t *services = json_object();
    struct store_iter it;

    STORE_EACH_STORED (&it, store, OBJECT_SERVICE, struct service, s) {
        const struct virtual_ip *vip = service_find_vip(s, &n->id);
        json_auto_t *tasks = tasks_json(store, s, n);
        struct json_builder b = { 0 };

        if (tasks != NULL && json_array_size(tasks) == 0 && vip == NULL)
            continue;
        json_put(&b, "VIP", address_json(vip != NULL ? vip->addr : NULL));
        json_put(&b, "Ports", ports_json(s, n));
        json_put_int(&b, "LocalLBIndex", 0);
        json_put(&b, "Tasks", json_incref(tasks));
        if (json_object_set_new(services, s->spec.name, json_built(&b)) < 0) {
            json_decref(services);
            return NULL;
        }
    }
    return services;
}
