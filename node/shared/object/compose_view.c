/* Describes tasks as Compose's containers, and decides what a viewer may do with them. */
#include "node/shared/object/compose_view.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "base/text/scan.h"
#include "base/unconst.h"
#include "node/shared/object/api_access.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/one_off.h"
#include "node/shared/object/stack.h"
#include "node/shared/object/task_order.h"

#define ID_PREFIX_MIN 12
#define TEXT_MAX      512

FIELDS_DEFINE(view_endpoint, VIEW_ENDPOINT_FIELDS);
FIELDS_DEFINE(view_mount, VIEW_MOUNT_FIELDS);
FIELDS_DEFINE(view_container, VIEW_CONTAINER_FIELDS);
FIELDS_DEFINE(compose_view, COMPOSE_VIEW_FIELDS);

static const char *project_of(const struct task *t)
{
    return str_or_empty(str_map_get(&t->labels, STACK_LABEL));
}

bool view_shows(const struct task *t)
{
    return t->spec.container != NULL && project_of(t)[0] != '\0' &&
           (label_is_true(&t->labels, LABEL_SURVIVE) ||
            str_map_get(&t->labels, COMPOSE_VIEW_LABEL) != NULL) &&
           !task_is_one_off(t);
}

/* --- Labels */

static bool is_read(const char *key)
{
    return strcmp(key, LABEL_SURVIVE) == 0 ||
           strncmp(key, COMPOSE_LABEL_PREFIX, strlen(COMPOSE_LABEL_PREFIX)) == 0;
}

static bool has_all(const struct str_map *labels, const struct str_map *of)
{
    for (size_t i = 0; i < of->count; i++) {
        const char *value =
            is_read(of->items[i].key) ? str_map_get(labels, of->items[i].key) : of->items[i].value;

        if (value == NULL || strcmp(value, of->items[i].value) != 0)
            return false;
    }
    return true;
}

/* A task whose labels are full stays as it is. */
bool view_labels_differ(const struct str_map *service, const struct str_map *task)
{
    return service->count + task->count <= OBJECT_LABELS_MAX &&
           !(has_all(task, service) && has_all(service, task));
}

int view_labels_follow(const struct str_map *service, struct str_map *task)
{
    int rc = 0;

    for (size_t i = task->count; i-- > 0;)
        if (is_read(task->items[i].key))
            str_map_remove(task, task->items[i].key);
    for (size_t i = 0; rc == 0 && i < service->count; i++)
        if (is_read(service->items[i].key))
            rc = str_map_set(task, service->items[i].key, service->items[i].value);
    return rc;
}

static const char *label_for(const struct task *t, const char *prefix, const char *key)
{
    char label[TEXT_MAX];

    (void)snprintf(label, sizeof(label), "%s%s", prefix, key);
    return str_or_empty(str_map_get(&t->labels, label));
}

const char *compose_restart_of(const struct task *t, const struct sidecar *s)
{
    return s == NULL || s->start != SIDECAR_AFTER ? ""
                                                  : label_for(t, COMPOSE_RESTART_LABEL, s->name);
}

/* --- Access */

bool view_is_socket(const char *source)
{
    return strcmp(source, API_ACCESS_TARGET) == 0 || strcmp(source, "/run/docker.sock") == 0;
}

static bool is_docker_socket(const struct mount *m)
{
    return m->type == MOUNT_BIND && view_is_socket(str_or_empty(m->source));
}

/* A global service has no slots. It is there to look at each node. */
static bool may_view(const struct task *t)
{
    return view_shows(t) && t->slot != 0;
}

bool view_replaces_mount(const struct task *t, const struct mount *m)
{
    return is_docker_socket(m) && may_view(t);
}

static bool container_has(const struct task_container *c, bool (*is_such)(const struct mount *m))
{
    for (size_t i = 0; i < c->mounts.count; i++)
        if (is_such(&c->mounts.items[i]))
            return true;
    return false;
}

bool view_is_wanted(const struct task_spec *spec)
{
    struct sidecar_list sidecars;
    bool has_socket = spec->container != NULL && container_has(spec->container, is_docker_socket);

    IGNORE(sidecars_read(spec, &sidecars, &(struct errmsg){ "" })); /* then there are none */
    for (size_t i = 0; i < sidecars.count; i++)
        has_socket = has_socket || container_has(&sidecars.items[i].container, is_docker_socket);
    sidecars_clear(&sidecars);
    return has_socket;
}

bool view_is_granted(const struct task *t, const struct id *node)
{
    return t != NULL && may_view(t) && id_equal(&t->node_id, node) &&
           t->desired_state <= TASK_COMPLETE && t->status.state <= TASK_RUNNING &&
           view_is_wanted(&t->spec);
}

/* A volume with options can be any folder of its node. */
static bool reaches_host(const struct mount *m)
{
    const char *source = str_or_empty(m->source);

    if (m->type == MOUNT_BIND)
        return !m->read_only ||
               (strcmp(source, "/etc/localtime") != 0 && strcmp(source, "/etc/timezone") != 0);
    return m->volume_options != NULL && m->volume_options->driver_config != NULL &&
           m->volume_options->driver_config->options.count > 0;
}

static bool is_on_host_network(const struct task *t)
{
    return network_targets_have(&t->spec.networks, "host");
}

static bool is_container_confined(const struct task_container *c)
{
    return c->capability_add.count == 0 && !container_has(c, reaches_host);
}

/* Whether root in the task has no way to its node, or to the API. */
static bool is_confined(const struct task *t)
{
    struct sidecar_list sidecars;
    bool is = sidecars_read(&t->spec, &sidecars, &(struct errmsg){ "" }) == 0 &&
              is_container_confined(t->spec.container) && !is_on_host_network(t) &&
              !host_access_is_used(&t->spec) && !api_access_is_used(&t->spec);

    for (size_t i = 0; i < sidecars.count; i++)
        is = is && is_container_confined(&sidecars.items[i].container);
    sidecars_clear(&sidecars);
    return is;
}

/* The socket of a manager controls the cluster in any case. */
enum view_access view_access_of(const struct task *viewer, bool is_on_manager,
                                const struct task *target)
{
    if (is_on_manager || label_is_true(&viewer->spec.container->labels, LABEL_SOCKET_CONTROL))
        return VIEW_CONTROL;
    if (strcmp(project_of(viewer), project_of(target)) != 0)
        return VIEW_DISCOVER;
    return is_confined(target) ? VIEW_CONTROL : VIEW_INSPECT;
}

/* An order is for all containers of a task, so a viewer would stop itself with its own. */
bool view_takes_orders(const struct task *viewer, const struct task *target)
{
    return target->job_iteration == NULL && !id_equal(&viewer->id, &target->id);
}

/* --- Describing */

/* The key of the task's service in its Compose file. */
static const char *key_of(const struct task *t)
{
    const size_t len = strlen(project_of(t));
    const char *name = str_or_empty(t->service_name);

    if (str_map_get(&t->labels, COMPOSE_KEY_LABEL) != NULL)
        return str_map_get(&t->labels, COMPOSE_KEY_LABEL);
    return strncmp(name, project_of(t), len) == 0 && name[len] == '_' ? name + len + 1 : name;
}

static int describe_name(const struct task *t, const char *key, struct view_container *out)
{
    const char *chosen = label_for(t, COMPOSE_NAME_LABEL, key);
    char name[TEXT_MAX];

    if (t->slot == 0)
        (void)snprintf(name, sizeof(name), "%s-%s-%.12s", project_of(t), key, t->node_id.text);
    else
        (void)snprintf(name, sizeof(name), "%s-%s-%" PRIu64, project_of(t), key, t->slot);
    return str_set(&out->name, t->slot == 1 ? str_or(chosen, name) : name);
}

/* Shoal's own labels are left out, since some hold commands and the specs of sidecars. */
static int describe_labels(const struct task *t, const struct task_container *c, const char *key,
                           struct view_container *out)
{
    char number[24];
    const struct {
        const char *key, *value;
    } added[] = {
        { "com.docker.compose.project", project_of(t) },
        { "com.docker.compose.service", key },
        { "com.docker.compose.container-number", number },
        { "com.docker.compose.oneoff", "False" },
        { "com.docker.swarm.node.id", t->node_id.text },
        { "com.docker.swarm.service.id", t->service_id.text },
        { "com.docker.swarm.service.name", str_or_empty(t->service_name) },
        { "com.docker.swarm.task.id", t->id.text },
    };
    int rc = 0;

    (void)snprintf(number, sizeof(number), "%" PRIu64, MAX(t->slot, UINT64_C(1)));
    for (size_t i = 0; rc == 0 && i < c->labels.count; i++)
        if (strncmp(c->labels.items[i].key, LABEL_PREFIX, strlen(LABEL_PREFIX)) != 0)
            rc = str_map_set(&out->labels, c->labels.items[i].key, c->labels.items[i].value);
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(added); i++)
        rc = str_map_set(&out->labels, added[i].key, added[i].value);
    return rc;
}

/* A task is starting until its health check has passed, and only then does a proxy get to see it. */
static void describe_state(const struct task *t, const struct task_container *c,
                           struct view_container *out)
{
    const struct container_status *status = t->status.container;
    const bool is_checked = c->health != NULL && c->health->test.count > 0 &&
                            strcmp(c->health->test.items[0], "NONE") != 0;

    out->created = t->created_at;
    if (task_state_is_terminal(t->status.state) || !task_is_live(t)) {
        out->state = t->running_since != 0 || status != NULL ? VIEW_EXITED : VIEW_CREATED;
        out->exit_code = status == NULL ? 0 : (int32_t)status->exit_code;
        out->started = t->running_since;
        out->finished = t->status.timestamp;
    } else if (t->status.state == TASK_RUNNING) {
        out->state = VIEW_RUNNING;
        out->health = !t->status.healthy ? VIEW_UNHEALTHY
                      : is_checked       ? VIEW_HEALTHY
                                         : VIEW_UNCHECKED;
        out->started = t->running_since;
    } else if (t->status.state == TASK_STARTING && is_checked && status != NULL &&
               status->pid > 0) {
        out->state = VIEW_RUNNING;
        out->health = VIEW_STARTING;
        out->started = t->status.timestamp;
    }
}

static int add_endpoint(const char *network, const struct attachment *a, struct view_container *out)
{
    const struct view_endpoint borrowed = { .network = unconst(network),
                                            .network_id = a->network_id,
                                            .addr = a->addr,
                                            .addr6 = a->addr6,
                                            .aliases = a->aliases };
    struct view_endpoint *e = LIST_ADD(&out->endpoints);

    return e == NULL ? -ENOMEM : fields_copy(&view_endpoint_type, &borrowed, e);
}

/* Without the ingress network: a proxy may choose any address that it is shown. */
static int describe_endpoints(const struct view_source *from, struct view_container *out)
{
    const struct task *t = from->task;
    int rc = 0;

    if (is_on_host_network(t))
        return from->node_addr == NULL
                   ? 0
                   : add_endpoint("host", &(struct attachment){ .addr = unconst(from->node_addr) },
                                  out);
    for (size_t i = 0; rc == 0 && i < t->attachments.count; i++) {
        const struct attachment *a = &t->attachments.items[i];
        const struct network *n = from->network(from->ctx, &a->network_id);

        if (n != NULL && !n->spec.ingress)
            rc = add_endpoint(n->spec.name, a, out);
    }
    return rc;
}

static int add_exposed(const char *list, struct view_container *out)
{
    int rc = 0;

    for (const char *at = list; rc == 0 && *at != '\0'; at += *at == ',') {
        const size_t len = strcspn(at, ",");
        char port[32];

        (void)snprintf(port, sizeof(port), "%.*s%s", (int)MIN(len, (size_t)16), at,
                       memchr(at, '/', len) == NULL ? "/tcp" : "");
        if (len > 0)
            rc = str_map_set(&out->ports, port, "");
        at += len;
    }
    return rc;
}

static int describe_ports(const struct view_source *from, const char *key,
                          struct view_container *out)
{
    const struct task *t = from->task;
    int rc = add_exposed(str_or_empty(from->exposed), out);

    if (rc == 0)
        rc = add_exposed(label_for(t, COMPOSE_EXPOSE_LABEL, key), out);
    for (size_t i = 0; rc == 0 && from->number == MAIN_CONTAINER && i < t->ports.count; i++) {
        const struct port *p = &t->ports.items[i];
        char target[32], published[16] = "";

        (void)snprintf(target, sizeof(target), "%u/%s", p->target_port,
                       enum_text(&port_protocol_names, (int)p->protocol));
        if (p->published_port != 0)
            (void)snprintf(published, sizeof(published), "%u", p->published_port);
        rc = str_map_set(&out->ports, target, published);
    }
    return rc;
}

static int describe_mounts(const struct task_container *c, struct view_container *out)
{
    for (size_t i = 0; i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];
        const struct view_mount borrowed = { .is_volume = m->type == MOUNT_VOLUME,
                                             .source = m->source,
                                             .target = m->target,
                                             .read_only = m->read_only };
        struct view_mount *added;

        if (m->type != MOUNT_VOLUME && m->type != MOUNT_BIND)
            continue;
        added = LIST_ADD(&out->mounts);
        if (added == NULL || fields_copy(&view_mount_type, &borrowed, added) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int describe(const struct view_source *from, const struct task_container *c, const char *key,
                    struct view_container *out)
{
    const struct task *t = from->task;
    int rc = describe_name(t, key, out);

    out->task_id = t->id;
    out->number = from->number;
    out->node_id = t->node_id;
    out->access = from->access;
    out->takes_orders = from->takes_orders;
    out->is_stopped = task_is_kept_stopped(t);
    out->tty = c->tty;
    describe_state(t, c, out);
    if (rc == 0)
        rc = str_set(&out->long_id, from->long_id);
    if (rc == 0)
        rc = str_set(&out->image, c->image);
    if (rc == 0)
        rc = describe_labels(t, c, key, out);
    for (size_t i = 0; rc == 0 && from->access >= VIEW_INSPECT && i < c->env.count; i++)
        rc = str_list_append(&out->env, c->env.items[i]);
    if (rc == 0)
        rc = describe_mounts(c, out);
    if (rc == 0)
        rc = describe_endpoints(from, out);
    return rc < 0 ? rc : describe_ports(from, key, out);
}

int view_describe(const struct view_source *from, struct view_container *out)
{
    const struct task *t = from->task;
    struct sidecar_list sidecars;
    const struct sidecar *s;
    int rc;

    *out = (struct view_container){ 0 };
    if (from->number == MAIN_CONTAINER)
        return describe(from, t->spec.container, key_of(t), out);
    rc = sidecars_read(&t->spec, &sidecars, &(struct errmsg){ "" });
    s = sidecars_get(&sidecars, from->number);
    if (rc != -ENOMEM)
        rc = s == NULL ? ERR_NOT_FOUND : describe(from, &s->container, s->name, out);
    sidecars_clear(&sidecars);
    return rc;
}

/* --- Reading a view */

static bool is_preferred(const struct view_container *a, const struct view_container *b)
{
    if ((a->state == VIEW_RUNNING) != (b->state == VIEW_RUNNING))
        return a->state == VIEW_RUNNING;
    return a->created > b->created;
}

const struct view_container *view_find_name(const struct compose_view *v, const char *name)
{
    const struct view_container *found = NULL;

    for (size_t i = 0; i < v->containers.count; i++) {
        const struct view_container *c = &v->containers.items[i];

        if (strcmp(c->name, name) == 0 && (found == NULL || is_preferred(c, found)))
            found = c;
    }
    return found;
}

const struct view_container *view_find_id(const struct compose_view *v, const char *prefix)
{
    const size_t len = strlen(prefix);

    for (size_t i = 0; len >= ID_PREFIX_MIN && i < v->containers.count; i++) {
        const struct view_container *c = &v->containers.items[i];

        if (strncmp(c->long_id, prefix, len) == 0 ||
            (c->number == MAIN_CONTAINER && strncmp(c->task_id.text, prefix, len) == 0))
            return c;
    }
    return NULL;
}

const struct view_container *view_find_former(const struct compose_view *v, const char *prefix)
{
    const size_t len = strlen(prefix);

    for (size_t i = 0; len >= ID_PREFIX_MIN && i < v->former.count; i++)
        if (strncmp(v->former.items[i].key, prefix, len) == 0)
            return view_find_name(v, v->former.items[i].value);
    return NULL;
}

bool view_has_image(const struct view_container *c, const char *reference)
{
    struct slice rest = slice_of_str(reference_familiar(c->image));

    return slice_strip(&rest, reference_familiar(reference)) &&
           (rest.len == 0 || rest.ptr[0] == '@' ||
            (slice_strip(&rest, ":latest") && (rest.len == 0 || rest.ptr[0] == '@')));
}

/* A run that began and ended between two views still gets its events. */
size_t view_actions(const struct view_container *old, const struct view_container *new,
                    const char *out[VIEW_ACTIONS_MAX])
{
    const uint32_t was = old == NULL ? VIEW_CREATED : old->state;
    const uint32_t health = old == NULL ? VIEW_UNCHECKED : old->health;
    size_t count = 0;

    if (old == NULL && new != NULL)
        out[count++] = "create";
    if (new != NULL && was == VIEW_CREATED &&new->state != VIEW_CREATED)
        out[count++] = "start";
    if (new != NULL &&new->state == VIEW_RUNNING &&new->health != health) {
        if (new->health == VIEW_UNHEALTHY)
            out[count++] = "health_status: unhealthy";
        else if (new->health != VIEW_STARTING)
            out[count++] = "health_status: healthy";
    }
    if (new == NULL ? was == VIEW_RUNNING : was != VIEW_EXITED &&new->state == VIEW_EXITED)
        out[count++] = "die";
    if (old != NULL && new == NULL)
        out[count++] = "destroy";
    return count;
}
