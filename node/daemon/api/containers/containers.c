/* node/daemon/api/containers/containers.c - Serves the requests below /containers that list, inspect,
 * start, stop and remove the containers of this host. Those of tasks belong to the agent, which
 * replaces what is stopped or removed here. A viewer's orders for a task go to order.c. */
#include "node/daemon/api/containers/containers.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/collections/array.h"
#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "node/daemon/api/containers/ancestors.h"
#include "node/daemon/api/containers/exec.h"
#include "node/daemon/api/containers/json.h"
#include "node/daemon/api/containers/networks.h"
#include "node/daemon/api/containers/order.h"
#include "node/daemon/api/containers/sent.h"
#include "node/daemon/api/containers/shown.h"
#include "node/daemon/api/containers/sizes.h"
#include "node/daemon/api/containers/standalone_json.h"
#include "node/daemon/api/containers/target.h"
#include "node/daemon/api/containers/task_json.h"
#include "node/daemon/api/containers/view_json.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/viewer.h"
#include "node/daemon/api/json/unset.h"
#include "node/worker/logs/json_file.h"

#define GRACE_UNLIMITED_NS (UINT64_MAX / 2)

/* --- Reading -------------------------------------------------------------------------------- */

static const char *const healths[] = { "none", "starting", "healthy", "unhealthy", NULL };

struct listing {
    const struct request *request;
    struct runtime *rt;
    const struct descendants *descendants; /* NULL: no filter by ancestor */
    const struct container_info **wanted;  /* oldest first */
    size_t count, cap;
    int err;
    json_t *link_names;
    struct filters filters;
    bool all;
    wall_ns now;
    wall_ns after, before; /* only what was created between: since= and before= */
    const struct api_backend *backend;
    const struct local *local;
    const struct container_sizes *sizes; /* NULL: not asked for */
};

static bool has_name(const struct filters *f, const struct container_spec *s)
{
    char path[CONTAINER_NAME_LEN_MAX + 2];

    (void)snprintf(path, sizeof(path), "/%s", str_or_empty(s->name));
    return filters_pattern(f, "name", path) || filters_pattern(f, "name", path + 1);
}

/* By name, or by where it is mounted. */
static bool has_volume(const struct filters *f, const struct container_info *info)
{
    const struct container_mount_list *mounts = &info->spec->mounts;

    for (size_t i = 0; i < mounts->count; i++) {
        const struct container_mount *m = &mounts->items[i];

        if (filters_exact(f, "volume", m->target) ||
            (!str_is_empty(m->source) && filters_exact(f, "volume", m->source)))
            return true;
    }
    for (size_t i = 0; info->volumes != NULL && i < info->volumes->count; i++) {
        if (filters_exact(f, "volume", info->volumes->items[i].key) ||
            filters_exact(f, "volume", info->volumes->items[i].value))
            return true;
    }
    return !filters_has(f, "volume");
}

static bool has_state(const struct listing *l, const struct container_info *info)
{
    const struct filters *f = &l->filters;
    bool restarting = local_is_restarting(l->local, info->spec->id);
    bool running =
        restarting || info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED;
    char code[16];

    (void)snprintf(code, sizeof(code), "%d", info->exit_code);
    if (filters_has(f, "exited") &&
        (info->state != CONTAINER_EXITED || !filters_exact(f, "exited", code)))
        return false;
    return (l->all || running || filters_has(f, "status") || filters_has(f, "exited")) &&
           filters_exact(f, "status", restarting ? "restarting" : container_state_text(info)) &&
           filters_exact(f, "health", healths[info->health]);
}

/* All filters but those for volumes and images. */
static bool is_listed(const struct listing *l, const struct container_info *info)
{
    const struct filters *f = &l->filters;
    const struct container_spec *s = info->spec;
    bool is_task = str_map_get(&s->labels, "com.docker.swarm.task.id") != NULL;

    return has_state(l, info) && info->created > l->after && info->created < l->before &&
           filters_prefix(f, "id", s->id) && has_name(f, s) &&
           filters_truth(f, "is-task", is_task) && filters_labels(f, "label", &s->labels);
}

static bool is_wanted(const struct listing *l, const struct container_info *info)
{
    return is_listed(l, info) && has_volume(&l->filters, info) &&
           (l->descendants == NULL || descendants_have(l->descendants, info->image_id));
}

/* A viewer's filters may use either name, ID and set of labels. */
static bool is_wanted_in_view(const struct listing *l, const struct container_info *info)
{
    struct view_container c;
    struct container_spec spec;
    struct container_info seen;
    bool is = viewer_describe(l->request, info, &c);

    if (is) {
        view_info_of(&c, info, &spec, &seen);
        is = is_wanted(l, &seen);
    }
    fields_deinit(&view_container_type, &c);
    return is;
}

static void note_wanted(void *owner, const struct container_info *info)
{
    struct listing *l = owner;

    if (l->err < 0 || !(is_wanted(l, info) || is_wanted_in_view(l, info)))
        return;
    l->err = ARRAY_RESERVE(l->wanted, l->cap, l->count + 1);
    if (l->err == 0)
        l->wanted[l->count++] = info;
}

static int add_summary(const struct listing *l, const struct container_info *info, json_t *list)
{
    json_t *summary = container_summary_json(info, l->now);

    if (!str_is_empty(info->image_id) &&
        runtime_image_name_has_moved(l->rt, info->spec->image, info->image_id))
        (void)json_object_set_new(summary, "Image",
                                  json_string(info->image_id)); /* else the name */
    networks_add_summary(summary, l->backend, info);
    standalone_add_summary(summary, l->local, info, l->link_names);
    view_change_own(l->request, info, summary);
    if (!networks_match(&l->filters, summary)) {
        json_decref(summary);
        return 0;
    }
    if (l->sizes != NULL)
        sizes_add(l->sizes, info, summary);
    return json_array_append_new(list, unset_add(summary, UNSET_OF_LISTED_CONTAINER)) < 0 ? -ENOMEM
                                                                                          : 0;
}

static json_int_t created_at(const json_t *summary)
{
    return json_integer_value(json_object_get(summary, "Created"));
}

/* Inserts a container of another node at its place. */
static int add_viewed(const struct listing *l, const struct view_container *c, json_t *list)
{
    json_auto_t *summary = NULL;
    struct container_spec spec;
    struct container_info info;
    size_t at = 0;

    view_info_of(c, NULL, &spec, &info);
    if (runtime_container_inspect(l->rt, task_container_id(&c->task_id, c->number).text) != NULL ||
        !is_listed(l, &info) || !view_matches(&l->filters, c))
        return 0;
    summary = view_summary_json(c, l->now);
    if (summary == NULL)
        return -ENOMEM;
    while (at < json_array_size(list) && created_at(json_array_get(list, at)) > created_at(summary))
        at++;
    return networks_match(&l->filters, summary) && json_array_insert(list, at, summary) < 0
               ? -ENOMEM
               : 0;
}

/* Newest first, as people expect it. Returns owned; NULL: no memory. */
static json_t *summaries(struct listing *l, size_t limit)
{
    const struct compose_view *view = viewer_view(l->request);
    json_t *list = json_array();

    runtime_container_list(l->rt, note_wanted, l);
    l->link_names = standalone_link_names(l->local);
    while (l->err == 0 && l->count > 0 && json_array_size(list) < limit)
        l->err = add_summary(l, l->wanted[--l->count], list);
    for (size_t i = 0; l->err == 0 && view != NULL && i < view->containers.count; i++)
        l->err = add_viewed(l, &view->containers.items[i], list);
    while (json_array_size(list) > limit)
        (void)json_array_remove(list, json_array_size(list) - 1); /* it exists */
    json_decref(l->link_names);
    free(l->wanted);
    if (l->err == 0)
        return list;
    json_decref(list);
    return NULL;
}

/* When the container that a filter names was created; `out` stays without the filter. False:
 * answered. */
static bool find_created(struct request *r, const struct filters *f, const char *key, wall_ns *out)
{
    const char *name = filters_value(f, key, 0);
    const struct compose_view *view = viewer_view(r);
    const struct view_container *viewed = NULL;
    const struct container_info *info;

    if (name == NULL)
        return true;
    if (view != NULL)
        viewed = view_find_name(view, name);
    if (view != NULL && viewed == NULL)
        viewed = view_find_id(view, name);
    info = runtime_container_inspect(r->api->cfg.runtime, name);
    if (info == NULL && viewed != NULL)
        info = runtime_container_inspect(r->api->cfg.runtime,
                                         task_container_id(&viewed->task_id, viewed->number).text);
    if (info != NULL)
        *out = info->created;
    else if (viewed != NULL)
        *out = viewed->created;
    else
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s", name);
    return info != NULL || viewed != NULL;
}

/* False: answered. */
static bool read_filters(struct request *r, struct filters *out)
{
    static const char *const states[] = { "created", "restarting", "running", "removing",
                                          "paused",  "exited",     "dead",    NULL };
    static const char *const known[] = { "ancestor", "before", "exited",  "expose",
                                         "health",   "id",     "is-task", "label",
                                         "label!",   "name",   "network", "publish",
                                         "since",    "status", "volume",  NULL };
    int64_t code;

    if (!request_filters(r, out, known))
        return false;
    for (size_t i = 0; i < filters_count(out, "exited"); i++) {
        if (parse_int(filters_value(out, "exited", i), INT32_MIN, INT32_MAX, &code))
            continue;
        reply_status(r, MHD_HTTP_BAD_REQUEST, "invalid filter 'exited=%.64s': must be an exit code",
                     filters_value(out, "exited", i));
        filters_deinit(out);
        return false;
    }
    return request_filter_values(r, out, "status", states) &&
           request_filter_values(r, out, "health", healths) &&
           request_filter_values(r, out, "is-task", filters_truth_values);
}

static void answer_list(struct request *r, const struct container_sizes *sizes)
{
    struct listing l = { .request = r,
                         .rt = r->api->cfg.runtime,
                         .descendants = r->state,
                         .all = request_flag(r, "all"),
                         .now = clock_wall(),
                         .before = INT64_MAX,
                         .backend = &r->api->cfg.backend,
                         .local = r->api->cfg.local,
                         .sizes = sizes };
    const char *text = request_query(r, "limit");
    long limit = text != NULL ? leading_int(text) : 0; /* no number: no limit */
    json_t *list;

    if (!read_filters(r, &l.filters))
        return;
    if (!find_created(r, &l.filters, "since", &l.after) ||
        !find_created(r, &l.filters, "before", &l.before)) {
        filters_deinit(&l.filters);
        return;
    }
    l.all = l.all || limit > 0;
    list = summaries(&l, limit > 0 ? (size_t)limit : SIZE_MAX);
    if (viewer_view(r) != NULL)
        events_note_list(&r->api->events, &r->viewer, l.now);
    filters_deinit(&l.filters);
    reply_json(r, MHD_HTTP_OK, request_shown(r, &shown_container_type, list));
}

static void list(struct request *r)
{
    if (request_flag(r, "size"))
        sizes_find(r, answer_list);
    else
        answer_list(r, NULL);
}

void handle_container_list(struct request *r)
{
    struct filters f;

    if (request_runtime(r) == NULL || !read_filters(r, &f))
        return;
    if (filters_has(&f, "ancestor"))
        descendants_find(r, &f, list);
    else
        list(r);
    filters_deinit(&f);
}

const struct container_info *request_container(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    const struct container_info *info;

    if (rt == NULL)
        return NULL;
    info = runtime_container_inspect(rt, r->args[0]);
    if (info == NULL)
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s", r->args[0]);
    return info;
}

/* Of an inspection: the container, which the path may name as a task's. */
struct inspection {
    char id[CONTAINER_ID_LEN_MAX + 1];
    json_int_t written, total; /* -1: not asked for */
};

/* What a service leaves open is null in its task's container, not the default. */
static void show_unset(json_t *details, const struct api_backend *b, const char *id)
{
    const struct task *t = b->local_task == NULL ? NULL : b->local_task(b->ctx, id);
    json_t *host = json_object_get(details, "HostConfig");
    const bool *init;

    if (t == NULL || t->spec.container == NULL || strcmp(t->id.text, id) != 0)
        return;
    init = t->spec.container->init;
    (void)json_object_set_new(host, "Init", init == NULL ? json_null() : json_boolean(*init));
    if (json_integer_value(json_object_get(host, "PidsLimit")) == 0)
        (void)json_object_set_new(host, "PidsLimit", json_null());
}

static void show_runtime(json_t *details, const struct runtime *rt)
{
    const char *version = str_or_empty(runtime_host(rt)->oci_runtime);

    (void)json_object_set_new(json_object_get(details, "HostConfig"), "Runtime",
                              json_stringn(version, strcspn(version, " ")));
}

/* Without its image, which can be removed by force, the answer has the container's own part. */
/* Before API 1.44, which has DNSNames, a list of aliases includes the short id. */
static void add_id_to_aliases(json_t *details, const char *id)
{
    json_auto_t *short_id = json_sprintf("%.12s", id);

    EACH_FIELD (m, sent_field(details, "NetworkSettings.Networks")) {
        json_t *aliases = json_object_get(m.value, "Aliases");
        bool is_missing = json_array_size(aliases) > 0;

        for (size_t i = 0; i < json_array_size(aliases); i++)
            is_missing &= !json_equal(json_array_get(aliases, i), short_id);
        if (is_missing)
            (void)json_array_append(aliases, short_id);
    }
}

/* A task and its container have one ID, and `docker inspect` asks for a container first. So on a manager
 * the answer has the members of both. Takes `container`. */
static void reply_inspection(struct request *r, const char *id, json_t *container)
{
    const struct store *store = request_store(r);
    struct id task_id;
    const struct task *t = store == NULL || id_parse(slice_of_str(id), &task_id) < 0
                               ? NULL
                               : store_task(store, &task_id);
    json_auto_t *task = t == NULL ? NULL : request_shown(r, &task_type, task_json(store, t));

    container = request_shown(r, &shown_container_type, container);
    (void)json_object_update_missing(container, task); /* if there is one */
    reply_json(r, MHD_HTTP_OK, container);
}

static void on_image(void *owner, int err, UNUSED const char *message,
                     const struct image_info *image)
{
    struct request *r = owner;
    const struct inspection *i = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, i->id);
    json_t *details;

    if (info == NULL && !request_is_over(r)) {
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s", r->args[0]);
    } else if (!request_is_over(r)) {
        details = container_detail_json(info, err < 0 ? NULL : image);
        networks_add_details(details, &r->api->cfg.backend, info);
        standalone_add_details(details, r->api->cfg.local, info);
        if (info->spec->log_json)
            (void)json_object_set_new(
                details, "LogPath", json_string(json_file_path(r->api->cfg.state_dir, info).text));
        (void)json_object_set_new(details, "ExecIDs", execs_ids_json(r->api, i->id));
        show_runtime(details, r->api->cfg.runtime);
        sent_restore(info->spec->request, details);
        if (r->minor < 44 && local_record(r->api->cfg.local, i->id) != NULL)
            add_id_to_aliases(details, i->id);
        show_unset(details, &r->api->cfg.backend, i->id);
        view_change_own(r, info, details);
        if (i->written >= 0)
            (void)json_object_set_new(details, "SizeRw", json_integer(i->written));
        if (i->total >= 0)
            (void)json_object_set_new(details, "SizeRootFs", json_integer(i->total));
        reply_inspection(r, i->id, unset_add(details, UNSET_OF_CONTAINER));
    }
    request_release(r);
}

static void inspect_image(struct request *r)
{
    const struct inspection *i = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, i->id);

    request_hold(r);
    runtime_image_inspect(r->api->cfg.runtime, info == NULL ? "" : info->image_id, on_image, r);
}

static void on_sizes(struct request *r, const struct container_sizes *sizes)
{
    struct inspection *i = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, i->id);

    i->written = sizes_written(sizes, i->id);
    i->total = info == NULL ? 0 : sizes_total(sizes, info);
    inspect_image(r);
}

void handle_container_inspect(struct request *r)
{
    const struct view_container *elsewhere = viewer_find_elsewhere(r);
    struct inspection *i;
    struct target at;

    if (elsewhere != NULL) {
        reply_inspection(r, r->container.text, view_details_json(elsewhere));
        return;
    }
    if (!target_find(r, &at))
        return;
    if (at.local == NULL) {
        reply_inspection(r, at.container.text, target_task_json(&at));
        return;
    }
    i = request_state(r, sizeof(*i));
    if (i == NULL)
        return;
    (void)snprintf(i->id, sizeof(i->id), "%s", at.local->spec->id);
    i->written = i->total = -1;
    if (request_flag(r, "size"))
        sizes_find(r, on_sizes);
    else
        inspect_image(r);
}

/* --- Acting --------------------------------------------------------------------------------- */

static void on_done(void *owner, int err, const char *message)
{
    reply_result_empty(owner, err, message, MHD_HTTP_NO_CONTENT);
}

/* `signal` 0 is its stop signal. */
static void tell_signal(struct api *api, const struct container_info *info, int signal)
{
    if (info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED)
        events_of_container(api, "kill", info->spec->id,
                            json_pack("{s:o}", "signal",
                                      json_sprintf("%d", signal > 0 ? signal : info->stop_signal)));
}

static void on_stopped(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err == 0)
        events_of_container(r->api, "stop", r->args[0], json_object());
    on_done(r, err, message);
}

/* No request waits for this; the runtime logs failures. */
static void on_dropped(UNUSED void *owner, UNUSED int err, UNUSED const char *message)
{
}

static bool has_auto_remove(const struct container_info *info)
{
    return str_map_get(&info->spec->labels, LABEL_AUTO_REMOVE) != NULL;
}

static void remove_if_over(struct api *api, const struct container_info *info)
{
    if ((info->state == CONTAINER_CREATED || info->state == CONTAINER_EXITED) &&
        has_auto_remove(info))
        runtime_container_remove(api->cfg.runtime, info->spec->id, REMOVE_FORCE_VOLUMES, on_dropped,
                                 NULL);
}

void containers_auto_remove(struct api *api, const struct container_info *info)
{
    if (!info->is_restart_due)
        remove_if_over(api, info);
}

static void on_started(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, r->args[0]);

    if (err < 0 && info != NULL)
        containers_auto_remove(r->api, info);
    on_done(r, err, message);
}

/* Seconds of "t", no limit if that is negative, or the container's own grace. False: answered. */
static bool parse_grace(struct request *r, uint64_t *out)
{
    const char *text = request_query(r, "t");
    int64_t seconds;

    *out = UINT64_MAX;
    if (text == NULL || text[0] == '\0')
        return true;
    if (!parse_int(text, INT64_MIN, 1000000, &seconds)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "invalid t '%.32s': must be in seconds", text);
        return false;
    }
    *out = seconds < 0 ? GRACE_UNLIMITED_NS : (uint64_t)seconds * NS_PER_S;
    return true;
}

/* 0: not given. False: answered. */
static bool parse_signal(struct request *r, int *out)
{
    const char *text = request_query(r, "signal");

    *out = 0;
    if (text == NULL || text[0] == '\0' || container_signal_parse(text, out) == 0)
        return true;
    reply_status(r, MHD_HTTP_BAD_REQUEST, "Invalid signal: %.64s", text);
    return false;
}

/* Keeps its restart policy from starting it again. True: a restart was due or in progress. */
static bool stop_restarts(struct request *r, const struct container_info *info)
{
    bool was_restarting = local_is_restarting(r->api->cfg.local, info->spec->id);

    local_container_stopping(r->api->cfg.local, info->spec->id);
    return was_restarting;
}

static void start(struct api *api, const char *id, runtime_done done, void *owner)
{
    if (local_record(api->cfg.local, id) != NULL)
        local_container_start(api->cfg.local, id, done, owner);
    else
        runtime_container_start(api->cfg.runtime, id, done, owner);
}

/* As request_container(), but serves the request if it is an order. NULL: it is taken care of. */
static const struct container_info *container_or_order(struct request *r, enum order_verb verb)
{
    uint64_t grace_ns;
    int signal;

    if (!r->is_order)
        return request_container(r);
    if (parse_grace(r, &grace_ns) && parse_signal(r, &signal))
        order_serve(r, verb, grace_ns, signal);
    return NULL;
}

void handle_container_stop(struct request *r)
{
    const struct container_info *info = container_or_order(r, ORDER_STOP);
    uint64_t grace_ns;
    int signal;

    if (info == NULL || !parse_grace(r, &grace_ns) || !parse_signal(r, &signal))
        return;
    if (!stop_restarts(r, info) &&
        (info->state == CONTAINER_CREATED || info->state == CONTAINER_EXITED)) {
        reply_empty(r, MHD_HTTP_NOT_MODIFIED);
        return;
    }
    tell_signal(r->api, info, signal);
    request_hold(r);
    runtime_container_stop(r->api->cfg.runtime, info->spec->id, signal, grace_ns, on_stopped, r);
}

/* Only the node's agent starts such a container: a second owner would leave one without its network. */
static bool is_of_task(const struct request *r, const struct container_info *info)
{
    return local_record(r->api->cfg.local, info->spec->id) == NULL &&
           str_map_get(&info->spec->labels, "com.docker.swarm.task.id") != NULL;
}

static void refuse_for_task(struct request *r)
{
    reply_status(r, MHD_HTTP_CONFLICT,
                 "container %s belongs to a task, which runs only once; `docker service update "
                 "--force` starts new tasks",
                 r->args[0]);
}

void handle_container_start(struct request *r)
{
    const struct container_info *info = container_or_order(r, ORDER_START);

    if (info == NULL)
        return;
    if (info->state == CONTAINER_RUNNING) {
        reply_empty(r, MHD_HTTP_NOT_MODIFIED);
        return;
    }
    if (info->state == CONTAINER_PAUSED) {
        reply_status(r, MHD_HTTP_CONFLICT, "cannot start a paused container, try unpause instead");
        return;
    }
    if (is_of_task(r, info)) {
        refuse_for_task(r);
        return;
    }
    request_hold(r);
    start(r->api, info->spec->id, on_started, r);
}

struct restart {
    struct api *api;
    struct request *request;           /* NULL: an earlier daemon began it */
    char id[CONTAINER_ID_LEN_MAX + 1]; /* the container may be renamed meanwhile */
};

static void on_restarted(void *owner, int err, const char *message)
{
    struct restart *s = owner;
    struct api *api = s->api;
    const struct container_info *info = runtime_container_inspect(api->cfg.runtime, s->id);

    if (info != NULL && err == 0)
        events_container(api, "restart", info, NULL, NULL);
    else if (info != NULL && !api->closing && err != ERR_CLOSED) /* else the next daemon goes on */
        remove_if_over(api, info);
    if (s->request != NULL)
        on_done(s->request, err, message);
    else if (err < 0)
        log_warn("api", "container %s: cannot complete its restart: %s", s->id,
                 str_or(message, err_text(err)));
    free(s);
    api_forget(api);
}

/* Also if the client has hung up, as in Docker: it did not ask for a stopped container. */
static void start_again(void *owner, int err, const char *message)
{
    struct restart *s = owner;

    if (err < 0 || s->api->closing)
        on_restarted(s, err < 0 ? err : ERR_CLOSED, message);
    else
        start(s->api, s->id, on_restarted, s);
}

static void on_stopped_to_restart(void *owner, int err, const char *message)
{
    const struct restart *s = owner;

    if (err == 0)
        events_of_container(s->api, "stop", s->id, json_object());
    start_again(owner, err, message);
}

/* False: no memory. The exit of a container with AutoRemove must not look like its end. */
static bool restart(struct api *api, struct request *r, const struct container_info *info,
                    int signal, uint64_t grace_ns)
{
    struct restart *s = calloc(1, sizeof(*s));
    bool runs = info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED;

    if (s == NULL)
        return false;
    *s = (struct restart){ .api = api, .request = r };
    (void)snprintf(s->id, sizeof(s->id), "%s", info->spec->id);
    api->pending++;
    local_container_stopping(api->cfg.local, s->id);
    tell_signal(api, info, signal);
    (has_auto_remove(info) ? runtime_container_stop_to_restart : runtime_container_stop)(
        api->cfg.runtime, s->id, signal, grace_ns, runs ? on_stopped_to_restart : start_again, s);
    /* cppcheck-suppress memleak ; the call above takes s */
    return true;
}

/* Whether a new task is sure to follow if it stops. */
static bool is_replaced(const struct api_backend *b, const struct container_info *info)
{
    const struct task *t = b->local_task == NULL ? NULL : b->local_task(b->ctx, info->spec->id);
    const struct restart_policy *policy = t == NULL ? NULL : t->spec.restart;

    return t != NULL && t->desired_state == TASK_RUNNING && info->state == CONTAINER_RUNNING &&
           (policy == NULL || (policy->condition == RESTART_ANY &&
                               (policy->max_attempts == NULL || *policy->max_attempts == 0)));
}

void handle_container_restart(struct request *r)
{
    const struct container_info *info = container_or_order(r, ORDER_RESTART);
    uint64_t grace_ns;
    int signal;

    if (info == NULL || !parse_grace(r, &grace_ns) || !parse_signal(r, &signal))
        return;
    if (is_of_task(r, info)) {
        if (is_replaced(&r->api->cfg.backend, info))
            handle_container_stop(r);
        else
            refuse_for_task(r);
        return;
    }
    request_hold(r);
    if (!restart(r->api, r, info, signal, grace_ns))
        on_done(r, -ENOMEM, NULL);
}

static void resume_restart(void *owner, const struct container_info *info)
{
    if (info->is_restart_due)
        (void)restart(owner, NULL, info, 0, UINT64_MAX); /* else it stays, and can be started */
}

void api_resume_restarts(struct api *api)
{
    runtime_container_list(api->cfg.runtime, resume_restart, api);
}

/* The answer waits until the container has exited: clients remove it next. */
static void on_killed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct container_info *info =
        err < 0 ? NULL : runtime_container_inspect(r->api->cfg.runtime, r->args[0]);

    if (info != NULL && !request_is_over(r))
        runtime_container_wait(r->api->cfg.runtime, info->spec->id, on_done, r);
    else
        on_done(r, err, message); /* NULL: it was removed by itself */
}

/* Others, such as SIGHUP to reload, leave the restart policy in force. */
static bool is_stop_signal(const struct container_info *info, int signal)
{
    return signal == 0 || signal == SIGKILL || signal == SIGINT || signal == info->stop_signal;
}

void handle_container_kill(struct request *r)
{
    const struct container_info *info = request_container(r);
    int signal;

    if (info == NULL || !parse_signal(r, &signal))
        return;
    tell_signal(r->api, info, signal == 0 ? SIGKILL : signal);
    request_hold(r);
    if (is_stop_signal(info, signal) && stop_restarts(r, info))
        runtime_container_stop(r->api->cfg.runtime, info->spec->id, SIGKILL, 0, on_done, r);
    else if (signal == 0 || signal == SIGKILL)
        runtime_container_kill(r->api->cfg.runtime, info->spec->id, SIGKILL, on_killed, r);
    else
        runtime_container_kill(r->api->cfg.runtime, info->spec->id, signal, on_done, r);
}

static void act(struct request *r,
                void (*action)(struct runtime *, const char *, runtime_done, void *),
                runtime_done on_end)
{
    const struct container_info *info = request_container(r);

    if (info == NULL)
        return;
    request_hold(r);
    action(r->api->cfg.runtime, info->spec->id, on_end, r);
}

void handle_container_pause(struct request *r)
{
    act(r, runtime_container_pause, on_done);
}

void handle_container_unpause(struct request *r)
{
    act(r, runtime_container_unpause, on_done);
}

static void on_resized(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err == 0 && !request_is_over(r))
        events_of_container(r->api, "resize", r->args[0],
                            json_pack("{s:s,s:s}", "height", request_query(r, "h"), "width",
                                      request_query(r, "w")));
    reply_result_empty(r, err, message, MHD_HTTP_OK);
}

void handle_container_resize(struct request *r)
{
    const struct container_info *info = request_container(r);
    uint16_t rows, columns;

    if (info == NULL || !request_window(r, &rows, &columns))
        return;
    request_hold(r);
    runtime_container_resize(r->api->cfg.runtime, info->spec->id, rows, columns, on_resized, r);
}

/* The container was there when the request came, so another removal has taken it. Clean-up code forgives
 * this status and phrase of Docker's. */
static void on_removed(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err == ERR_NOT_FOUND)
        on_done(r,
                errmsg_set(&r->err, ERR_CONFLICT, "removal of container %s is already in progress",
                           r->args[0]),
                r->err.text);
    else
        on_done(r, err, message);
}

/* A service replaces a container that is removed, also one that was stopped. Otherwise an updater, whose copy is
 * refused, would leave it stopped for ever. */
void handle_container_remove(struct request *r)
{
    const struct container_info *info = container_or_order(r, ORDER_RESTART);
    bool volumes = request_flag(r, "v");
    enum container_remove how = volumes ? REMOVE_STOPPED_VOLUMES : REMOVE_STOPPED;

    if (info == NULL)
        return;
    if (request_flag(r, "force")) {
        how = volumes ? REMOVE_FORCE_VOLUMES : REMOVE_FORCE;
        (void)stop_restarts(r, info);
        tell_signal(r->api, info, SIGKILL);
    } else if (local_is_restarting(r->api->cfg.local, info->spec->id)) {
        reply_status(
            r, MHD_HTTP_CONFLICT,
            "container %s is restarting: stop the container before removing or force remove",
            r->args[0]);
        return;
    }
    request_hold(r);
    runtime_container_remove(r->api->cfg.runtime, info->spec->id, how, on_removed, r);
}
