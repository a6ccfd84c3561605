/* node/daemon/api/http/events.c - Serves GET /events, the stream of what happens in the cluster and to
 * this host's containers.
 *
 * The last API_EVENTS_KEPT are kept for "since", fewer if they are large. A listener that does not read is cut off by
 * its stream's limit instead of growing.
 *
 * Proxies list the containers first, and ask for events afterwards. At a failover their sites start in between,
 * so a viewer's stream begins at its last list. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>

#include "base/fields/json_builder.h"
#include "base/fields/json_each.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "base/text/reference.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/shown.h"
#include "node/daemon/api/http/viewer.h"
#include "node/daemon/api/json/image.h"
#include "node/manager/history/observer.h"

#define REPOSITORY_MAX 512
#define KEPT_BYTES_MAX (STREAM_BUFFER_MAX - STREAM_HIGH_WATER) /* "since" queues them at once */
#define LIST_AGE_MAX   ((wall_ns)(60 * NS_PER_S))              /* at which a stream still begins */
#define VIEWER_FIELD   "viewer" /* of a kept event that only one viewer gets */

struct listener {
    struct filters filters;
    wall_ns until; /* 0: for ever */
    uv_timer_t *timer;
};

void events_deinit(struct events *e)
{
    past_events_deinit(&e->past);
    json_decref(e->listed_at);
    json_decref(e->task_counts);
}

/* Without memory it is not kept. */
static void keep(struct events *e, const json_t *event)
{
    char *text = json_dumps(event, JSON_COMPACT);

    if (text != NULL)
        past_events_add(&e->past, text, KEPT_BYTES_MAX);
    free(text);
}

static wall_ns event_time(const json_t *event)
{
    return (wall_ns)json_integer_value(json_object_get(event, "timeNano"));
}

/* By id or by the name among the attributes; only events of that type can match. */
static bool is_about(const struct filters *f, const char *key, const json_t *event)
{
    const json_t *actor = json_object_get(event, "Actor");
    const json_t *attributes = json_object_get(actor, "Attributes");

    if (!filters_has(f, key))
        return true;
    return strcmp(json_field_text(event, "Type"), key) == 0 &&
           (filters_prefix(f, key, json_field_text(actor, "ID")) ||
            filters_exact(f, key, json_field_text(attributes, "name")));
}

/* "web" for "web:1" and "web@sha256:..."; a port of the registry's host stays. */
static void copy_repository(const char *image, char out[REPOSITORY_MAX])
{
    size_t len = reference_untagged(image).len;

    (void)snprintf(out, REPOSITORY_MAX, "%.*s", (int)MIN(len, (size_t)REPOSITORY_MAX - 1), image);
}

static bool is_repository(const struct filters *f, const char *image)
{
    char repository[REPOSITORY_MAX];

    copy_repository(image, repository);
    return filters_exact(f, "image", repository);
}

/* An event of the image, or of a container that uses it. */
static bool is_about_image(const struct filters *f, const json_t *event)
{
    const json_t *actor = json_object_get(event, "Actor");
    const json_t *attributes = json_object_get(actor, "Attributes");
    bool of_container = strcmp(json_field_text(event, "Type"), "container") == 0;
    const char *name = json_field_text(attributes, of_container ? "image" : "name");

    if (!filters_has(f, "image"))
        return true;
    return (of_container || strcmp(json_field_text(event, "Type"), "image") == 0) &&
           (filters_exact(f, "image", json_field_text(actor, "ID")) ||
            filters_exact(f, "image", name) || is_repository(f, name));
}

/* "health_status" means "health_status: healthy" too. */
static bool is_action(const struct filters *f, const char *action)
{
    char kind[64];

    (void)snprintf(kind, sizeof(kind), "%.*s", (int)MIN(strcspn(action, ":"), (size_t)63), action);
    return filters_exact(f, "event", action) || filters_exact(f, "event", kind);
}

static bool is_wanted(const struct filters *f, const json_t *event)
{
    static const char *const kinds[] = { "container", "network", "node",   "service", "secret",
                                         "config",    "volume",  "daemon", "plugin" };
    const json_t *attributes = json_object_get(json_object_get(event, "Actor"), "Attributes");

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (!is_about(f, kinds[i], event))
            return false;
    }
    return is_about_image(f, event) && filters_exact(f, "type", json_field_text(event, "Type")) &&
           is_action(f, json_field_text(event, "Action")) &&
           filters_exact(f, "scope", json_field_text(event, "scope")) &&
           filters_json_labels(f, "label", attributes);
}

/* "exec_start: sh -c .." without the command. False: no memory. */
static bool hide_command(json_t *event, const char *field)
{
    const char *action = json_field_text(event, field);
    size_t len = strcspn(action, ":");

    return strncmp(action, "exec_", strlen("exec_")) != 0 || action[len] == '\0' ||
           json_object_set_new(event, field, json_stringn(action, len)) == 0;
}

/* Fields of older APIs, which clients before Docker 25 cannot do without. */
static void add_old_fields(json_t *event)
{
    json_t *actor = json_object_get(event, "Actor");
    bool of_container = strcmp(json_field_text(event, "Type"), "container") == 0;

    if (!of_container && strcmp(json_field_text(event, "Type"), "image") != 0)
        return;
    (void)json_object_set(event, "status", json_object_get(event, "Action"));
    (void)json_object_set(event, "id", json_object_get(actor, "ID"));
    if (of_container)
        (void)json_object_set(event, "from",
                              json_object_get(json_object_get(actor, "Attributes"), "image"));
}

/* Returns owned. NULL: no memory. */
static json_t *shown_event(const struct request *r, json_t *event)
{
    json_t *copy;

    if (role_includes(r->role, ACCESS_ADMIN) && id_is_none(&r->viewer))
        return json_incref(event);
    copy = json_deep_copy(event);
    if (viewer_change_event(r, copy))
        add_old_fields(copy);
    if (role_includes(r->role, ACCESS_ADMIN))
        return copy;
    copy = request_shown(r, &shown_event_type, copy);
    if (hide_command(copy, "Action") && hide_command(copy, "status"))
        return copy;
    json_decref(copy);
    return NULL;
}

/* Filters see what the client sees, so that they do not confirm a guess at the rest. */
static void send_event(struct request *r, json_t *event)
{
    const struct listener *l = r->stream.source;
    json_auto_t *shown = shown_event(r, event);

    if (shown != NULL && is_wanted(&l->filters, shown))
        (void)stream_json(r, json_incref(shown)); /* false: it was cut off */
}

struct replay {
    struct request *request;
    wall_ns since, until;
};

static void replay_event(void *replay, const char *text)
{
    const struct replay *p = replay;
    json_auto_t *event = json_loads(text, JSON_ALLOW_NUL, NULL);
    const char *viewer = json_field_text(event, VIEWER_FIELD);

    if (event == NULL || event_time(event) < p->since ||
        (p->until != 0 && event_time(event) > p->until) ||
        (viewer[0] != '\0' && strcmp(viewer, p->request->viewer.text) != 0))
        return;
    (void)json_object_del(event, VIEWER_FIELD); /* if it has one */
    send_event(p->request, event);
}

/* Takes `attributes`. Returns owned; NULL: no memory. */
static json_t *event_json(const char *type, const char *action, const char *id, const char *scope,
                          json_t *attributes)
{
    wall_ns now = clock_wall();
    struct json_builder b = { 0 };
    json_t *event;

    json_put_text(&b, "Type", type);
    json_put_text(&b, "Action", action);
    json_put_text(&b, "Actor.ID", id);
    json_put(&b, "Actor.Attributes", attributes);
    json_put_text(&b, "scope", scope);
    json_put_int(&b, "time", now / (wall_ns)NS_PER_S);
    json_put_int(&b, "timeNano", now);
    event = json_built(&b);
    if (event != NULL)
        add_old_fields(event);
    return event;
}

/* `viewer` NULL: to all. */
static void send_to(struct api *api, const struct id *viewer, json_t *event)
{
    LIST_EACH_SAFE (it, &api->requests) {
        struct request *r = CONTAINER_OF(it, struct request, link);

        if (r->stream.open && r->route->handle == handle_events &&
            (viewer == NULL || id_equal(viewer, &r->viewer)))
            send_event(r, event);
    }
}

/* Takes `attributes`. */
static void publish(struct api *api, const char *type, const char *action, const char *id,
                    const char *scope, json_t *attributes)
{
    json_auto_t *event = event_json(type, action, id, scope, attributes);

    if (event == NULL)
        return; /* out of memory: clients look at the state anyway */
    keep(&api->events, event);
    send_to(api, NULL, event);
}

void api_on_view(struct api *api, const struct id *viewer, const char *action,
                 const struct view_container *c)
{
    json_t *attributes = viewer_attributes(c);
    json_auto_t *event = NULL;

    if (strcmp(action, "die") == 0)
        (void)json_object_set_new(attributes, "exitCode", json_sprintf("%d", c->exit_code));
    event = event_json("container", action, c->long_id, "local", attributes);
    if (event == NULL)
        return;
    send_to(api, viewer, event);
    if (json_object_set_new(event, VIEWER_FIELD, json_string(viewer->text)) == 0)
        keep(&api->events, event);
}

/* --- Publishing --------------------------------------------------------------- */

static void add_text(json_t *attributes, const char *name, const char *text)
{
    if (text != NULL)
        (void)json_object_set_new(attributes, name, json_string(text)); /* not vital */
}

static void add_change(json_t *attributes, const char *name, const char *old, const char *new)
{
    char key[64];

    if (strcmp(old, new) == 0)
        return;
    (void)snprintf(key, sizeof(key), "%s.old", name);
    add_text(attributes, key, old);
    (void)snprintf(key, sizeof(key), "%s.new", name);
    add_text(attributes, key, new);
}

/* Docker's attributes of the change. False: not an event. */
static bool describe_node(json_t *attributes, const struct node *old, const struct node *new)
{
    add_text(attributes, "name", str_or(new->description.hostname, NULL));
    if (old == NULL)
        return true;
    add_change(attributes, "state", enum_text(&node_state_names, (int)old->status.state),
               enum_text(&node_state_names, (int)new->status.state));
    add_change(attributes, "availability",
               enum_text(&availability_names, (int)old->spec.availability),
               enum_text(&availability_names, (int)new->spec.availability));
    add_change(attributes, "role", enum_text(&node_role_names, (int)old->spec.role),
               enum_text(&node_role_names, (int)new->spec.role));
    return json_object_size(attributes) > 1 ||
           !fields_equal(&node_spec_type, &old->spec, &new->spec);
}

/* "" unless it is replicated. */
static void format_replicas(const struct service *s, char out[24])
{
    const struct replicated *mode = s->spec.mode.replicated;

    out[0] = '\0';
    if (mode != NULL && mode->replicas != NULL)
        (void)snprintf(out, 24, "%" PRIu64, *mode->replicas);
}

static bool describe_service(json_t *attributes, const struct service *old,
                             const struct service *new)
{
    const struct update_status *a = old != NULL ? old->update_status : NULL;
    const struct update_status *b = new->update_status;
    char before[24], after[24];

    add_text(attributes, "name", str_or(new->spec.name, NULL));
    if (old == NULL)
        return true;
    format_replicas(old, before);
    format_replicas(new, after);
    add_change(attributes, "replicas", before, after);
    add_change(attributes, "updatestate",
               enum_text(&update_state_names, a != NULL ? (int)a->state : 0),
               enum_text(&update_state_names, b != NULL ? (int)b->state : 0));
    if (old->spec.task.container != NULL && new->spec.task.container != NULL)
        add_change(attributes, "image", old->spec.task.container->image,
                   new->spec.task.container->image);
    return json_object_size(attributes) > 1 ||
           !fields_equal(&service_spec_type, &old->spec, &new->spec);
}

/* The attributes of other kinds are only the name. */
static bool describe(json_t *attributes, const struct store_change *c)
{
    const struct object *new = c->after != NULL ? c->after : c->before;
    const struct object *old = c->after != NULL ? c->before : NULL;

    if (c->kind == OBJECT_NODE)
        return describe_node(attributes, object_node(old), object_node(new));
    if (c->kind == OBJECT_SERVICE)
        return describe_service(attributes, object_service(old), object_service(new));
    add_text(attributes, "name", object_name(c->kind, new));
    return true;
}

/* NULL: nothing that is worth an event. */
static const char *claim_action(const struct volume *old, const struct volume *new)
{
    if (new == NULL)
        return "release";
    if (old != NULL && new->state == VOLUME_MISSING && old->state != VOLUME_MISSING)
        return "missing";
    return old == NULL || old->epoch != new->epoch ? "claim" : NULL;
}

static void publish_claim(struct api *api, const char *action, const struct volume *v)
{
    publish(api, "volume", action, v->name, "swarm",
            json_pack("{s:s,s:s}", "driver", "local", "node", v->node_name));
}

static void events_protection(struct api *api, const struct volume *v, const char *by, bool worked,
                              bool works)
{
    if (worked != works)
        publish(api, "volume", works ? "protected" : "unprotected", v->name, "swarm",
                json_pack("{s:s,s:s}", "driver", "local", "by", by));
}

static void events_claim(struct api *api, const struct volume *old, const struct volume *new)
{
    const struct volume *v = new != NULL ? new : old;

    events_protection(api, v, "mirror", volume_mirror_works(old), volume_mirror_works(new));
    events_protection(api, v, "standby", volume_standby_works(old), volume_standby_works(new));
    events_protection(api, v, "backup", volume_backups_work(old), volume_backups_work(new));
    if (old != NULL && new != NULL && old->unbound_at != new->unbound_at)
        publish_claim(api, "abandon", old);
    if (claim_action(old, new) != NULL)
        publish_claim(api, claim_action(old, new), v);
}

/* Without memory it is not counted. */
static void count(struct events *e, const struct task *t, const char *what)
{
    json_t *counts;

    if (e->task_counts == NULL)
        e->task_counts = json_object();
    if (json_object_get(e->task_counts, t->service_id.text) == NULL)
        (void)json_object_set_new(e->task_counts, t->service_id.text, json_object());
    counts = json_object_get(e->task_counts, t->service_id.text);
    (void)json_object_set_new(counts, what,
                              json_integer(json_integer_value(json_object_get(counts, what)) + 1));
}

static void count_task(struct events *e, const struct task *old, const struct task *t)
{
    if (t == NULL || old == NULL || old->status.state == t->status.state)
        return;
    if (t->restart_count > 0 && old->status.state < TASK_RUNNING &&
        t->status.state >= TASK_RUNNING && t->status.container != NULL)
        count(e, t, "restarts");
    if (t->status.state == TASK_FAILED || t->status.state == TASK_REJECTED)
        count(e, t, "failures");
    if (t->status.state == TASK_FAILED && task_was_out_of_memory(t))
        count(e, t, "oom_kills");
}

void events_object(struct api *api, const struct store_change *c)
{
    const struct object *o = c->after != NULL ? c->after : c->before;
    const char *action = c->before == NULL ? "create" : c->after == NULL ? "remove" : "update";
    json_t *attributes;

    if (c->kind == OBJECT_TASK)
        count_task(&api->events, object_task(c->before), object_task(c->after));
    if (c->kind == OBJECT_SERVICE && c->after == NULL)
        (void)json_object_del(api->events.task_counts, o->id.text); /* it may have none */
    if (c->kind == OBJECT_VOLUME) {
        events_claim(api, object_volume(c->before), object_volume(c->after));
        return;
    }
    if (c->kind == OBJECT_TASK || c->kind == OBJECT_CLUSTER || c->kind == OBJECT_REMOVAL ||
        c->kind == OBJECT_STACK || c->kind == OBJECT_STACK_CONTENT ||
        c->kind == OBJECT_MAINTENANCE || c->kind == OBJECT_GRANT)
        return;
    attributes = json_object();
    if (describe(attributes, c))
        publish(api, object_kind_text(c->kind), action, o->id.text, "swarm", attributes);
    else
        json_decref(attributes);
}

/* Takes `attributes`. */
static void publish_container(struct api *api, const char *action,
                              const struct container_info *info, json_t *attributes)
{
    const struct str_map *labels = &info->spec->labels;

    for (size_t i = 0; i < labels->count; i++) {
        if (strcmp(labels->items[i].key, LABEL_AUTO_REMOVE) != 0)
            add_text(attributes, labels->items[i].key, labels->items[i].value);
    }
    add_text(attributes, "name", str_or(info->spec->name, NULL));
    add_text(attributes, "image", reference_familiar(info->spec->image));
    publish(api, "container", action, info->spec->id, "local", attributes);
}

void events_container(struct api *api, const char *action, const struct container_info *info,
                      const char *name, const char *value)
{
    json_t *attributes = json_object();

    if (name != NULL)
        add_text(attributes, name, value);
    publish_container(api, action, info, attributes);
}

void events_of_container(struct api *api, const char *action, const char *container,
                         json_t *attributes)
{
    const struct container_info *info =
        api->cfg.runtime == NULL ? NULL : runtime_container_inspect(api->cfg.runtime, container);

    if (info != NULL)
        publish_container(api, action, info, attributes);
    else
        json_decref(attributes);
}

void events_network(struct api *api, const char *action, const struct id *id, const char *name,
                    const char *container)
{
    publish(api, "network", action, id->text, "local",
            json_pack("{s:s,s:s,s:s*}", "name", name, "type", "bridge", "container", container));
}

void events_endpoint(struct api *api, const char *action, const struct network *n, bool is_overlay,
                     const char *container)
{
    publish(api, "network", action, n->id.text, "local",
            json_pack("{s:s,s:s,s:s}", "name", n->spec.name, "type",
                      is_overlay ? "overlay" : "bridge", "container", container));
}

void events_volume(struct api *api, const char *action, const char *volume)
{
    publish(api, "volume", action, volume, "local", json_pack("{s:s}", "driver", "local"));
}

void events_image(struct api *api, const char *action, const char *id, const char *name)
{
    publish(api, "image", action, id, "local",
            json_pack("{s:s}", "name", reference_familiar(name)));
}

void events_image_info(struct api *api, const char *action, const struct image_info *image,
                       const char *name)
{
    json_auto_t *summary = image_summary_json(image);
    json_t *attributes = json_object();

    (void)json_object_update(attributes, json_object_get(summary, "Labels")); /* may be null */
    add_text(attributes, "name", reference_familiar(name));
    publish(api, "image", action, image->id, "local", attributes);
}

void events_repository(struct api *api, const char *action, const char *reference)
{
    const char *familiar = reference_familiar(reference);
    char repository[REPOSITORY_MAX];

    copy_repository(familiar, repository);
    publish(api, "image", action, familiar, "local", json_pack("{s:s}", "name", repository));
}

void events_removed_image(struct api *api, const char *id, const json_t *removed)
{
    for (size_t i = 0; i < json_array_size(removed); i++) {
        const char *untagged = json_field_text(json_array_get(removed, i), "Untagged");

        events_image(api, untagged[0] != '\0' ? "untag" : "delete", id, str_or(untagged, id));
    }
}

void events_daemon_reload(struct api *api, const char *setting, const char *value)
{
    const struct api_backend *b = &api->cfg.backend;
    const char *name = b->description(b->ctx)->hostname; /* empty outside a cluster */
    struct api_status status = { 0 };
    struct utsname host;

    if (str_is_empty(name) && uname(&host) == 0)
        name = host.nodename;
    b->status(b->ctx, &status);
    publish(api, "daemon", "reload", status.node_id.text, "local",
            json_pack("{s:s*,s:s}", "name", name, setting, value));
}

void events_mounts(struct api *api, const char *action, const struct container_info *info,
                   json_t *mounts)
{
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *m = json_array_get(mounts, i);

        if (strcmp(json_field_text(m, "Type"), "volume") == 0)
            publish(api, "volume", action, json_field_text(m, "Name"), "local",
                    json_pack("{s:s,s:s,s:s,s:s}", "driver", "local", "container", info->spec->id,
                              "destination", json_field_text(m, "Destination"), "read/write",
                              json_is_true(json_object_get(m, "RW")) ? "true" : "false"));
    }
    json_decref(mounts);
}

/* --- The request ---------------------------------------------------------------------------- */

static void on_timer_closed(uv_handle_t *handle)
{
    free(handle);
}

static void let_go(struct request *r)
{
    struct listener *l = r->stream.source;

    filters_deinit(&l->filters);
    if (l->timer != NULL)
        uv_close((uv_handle_t *)l->timer, on_timer_closed);
    free(l);
    r->stream.source = NULL;
}

static void on_until(uv_timer_t *timer)
{
    stream_end(timer->data, 0);
}

static int start_until(struct request *r, struct listener *l)
{
    wall_ns now = clock_wall();
    uint64_t wait_ms = l->until > now ? (uint64_t)(l->until - now) / NS_PER_MS + 1 : 0;
    int rc;

    l->timer = malloc(sizeof(*l->timer));
    if (l->timer == NULL)
        return -ENOMEM;
    rc = uv_timer_init(r->api->cfg.loop, l->timer);
    if (rc < 0) {
        free(l->timer);
        l->timer = NULL;
        return rc;
    }
    l->timer->data = r;
    return uv_timer_start(l->timer, on_until, wait_ms, 0);
}

/* Without memory the viewer's stream begins when it is opened. */
void events_note_list(struct events *e, const struct id *viewer, wall_ns now)
{
    const char *key;
    json_t *at;
    void *next;

    if (e->listed_at == NULL)
        e->listed_at = json_object();
    json_object_foreach_safe (e->listed_at, next, key, at)
        if (now - json_integer_value(at) > LIST_AGE_MAX)
            (void)json_object_del(e->listed_at, key); /* it exists */
    (void)json_object_set_new(e->listed_at, viewer->text, json_integer(now));
}

/* Only one stream begins at a list. 0: the client has made none lately. */
static wall_ns take_list_time(struct events *e, const struct id *viewer)
{
    const wall_ns at = json_integer_value(json_object_get(e->listed_at, viewer->text));

    (void)json_object_del(e->listed_at, viewer->text); /* if it exists */
    return clock_wall() - at > LIST_AGE_MAX ? 0 : at;
}

size_t events_listener_count(const struct api *api)
{
    size_t count = 0;

    LIST_EACH (it, &api->requests)
        count += CONTAINER_OF(it, struct request, link)->stream.on_gone == let_go;
    return count;
}

void handle_events(struct request *r)
{
    static const char *const known[] = { "config", "container", "daemon", "event",  "image",
                                         "label",  "network",   "node",   "plugin", "scope",
                                         "secret", "service",   "type",   "volume", NULL };
    struct events *e = &r->api->events;
    struct listener *l;
    struct filters f;
    wall_ns since, until;
    bool wants_past =
        !str_is_empty(request_query(r, "since")) || !str_is_empty(request_query(r, "until"));

    if (!request_moment(r, "since", &since) || !request_moment(r, "until", &until)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "invalid since or until: must be seconds, a time such as "
                     "2026-11-23T10:00:00Z, or an age such as 10m");
        return;
    }
    if (until != 0 && since > until) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "`since` time (%.64s) cannot be after `until` time (%.64s)",
                     str_or_empty(request_query(r, "since")), request_query(r, "until"));
        return;
    }
    if (!request_filters(r, &f, known))
        return;
    l = calloc(1, sizeof(*l));
    if (l == NULL) {
        filters_deinit(&f);
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    l->filters = f;
    l->until = until;
    r->stream.source = l;
    r->stream.on_gone = let_go;
    if (until == 0) /* else an end means that this time has come */
        r->stream.tell_failure = stream_may_just_end;
    if (!stream_open(r, "application/json")) {
        let_go(r);
        return;
    }
    if (!wants_past)
        since = take_list_time(e, &r->viewer);
    if (wants_past || since != 0)
        past_events_each(&e->past, replay_event, &(struct replay){ r, since, until });
    if (until > 0 && start_until(r, l) < 0)
        stream_end(r, -ENOMEM);
}
