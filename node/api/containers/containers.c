/* node/api/containers/containers.c - /containers: those of this host. The tasks' own are the agent's: what is
 * stopped or removed here, it will replace. */
#include "node/api/containers/containers.h"

#include <signal.h>
#include <stdio.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "node/api/containers/create.h"
#include "node/api/containers/json.h"
#include "node/api/containers/networks.h"
#include "node/api/containers/sizes.h"
#include "node/api/containers/standalone_json.h"
#include "node/api/containers/target.h"
#include "node/api/http/server.h"

/* --- Reading -------------------------------------------------------------------------------- */

struct listing {
    json_t *list;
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
    static const char *const healths[] = { "none", "starting", "healthy", "unhealthy" };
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

static bool is_wanted(const struct listing *l, const struct container_info *info)
{
    const struct filters *f = &l->filters;
    const struct container_spec *s = info->spec;
    bool is_task = str_map_get(&s->labels, "com.docker.swarm.task.id") != NULL;

    return has_state(l, info) && info->created > l->after && info->created < l->before &&
           filters_prefix(f, "id", s->id) && has_name(f, s) && has_volume(f, info) &&
           filters_part(f, "ancestor", s->image) &&
           filters_exact(f, "is-task", is_task ? "true" : "false") &&
           filters_labels(f, "label", &s->labels);
}

static void add_container(void *owner, const struct container_info *info)
{
    struct listing *l = owner;
    json_t *summary;

    if (l->list == NULL || !is_wanted(l, info))
        return;
    summary = container_summary_json(info, l->now);
    networks_add_summary(summary, l->backend, info);
    standalone_add_summary(summary, l->local, info);
    if (!networks_match(&l->filters, summary)) {
        json_decref(summary);
        return;
    }
    if (l->sizes != NULL)
        sizes_add(l->sizes, info, summary);
    /* Newest first, as people expect it. */
    if (json_array_insert_new(l->list, 0, summary) < 0) {
        json_decref(l->list);
        l->list = NULL;
    }
}

/* When the container that a filter names was created; `out` stays without the filter. False:
 * answered. */
static bool find_created(struct request *r, const struct filters *f, const char *key, wall_ns *out)
{
    const char *name = filters_value(f, key, 0);
    const struct container_info *info;

    if (name == NULL)
        return true;
    info = runtime_container_inspect(r->api->cfg.runtime, name);
    if (info != NULL)
        *out = info->created;
    else
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s", name);
    return info != NULL;
}

static void answer_list(struct request *r, const struct container_sizes *sizes)
{
    static const char *const known[] = { "ancestor", "before", "exited",  "expose",
                                         "health",   "id",     "is-task", "label",
                                         "label!",   "name",   "network", "publish",
                                         "since",    "status", "volume",  NULL };
    struct listing l = { .all = request_flag(r, "all"),
                         .now = clock_wall(),
                         .before = INT64_MAX,
                         .backend = &r->api->cfg.backend,
                         .local = r->api->cfg.local,
                         .sizes = sizes };
    const char *text = request_query(r, "limit");
    long limit = text != NULL ? leading_int(text) : 0; /* no number: no limit */

    if (!request_filters(r, &l.filters, known))
        return;
    if (!find_created(r, &l.filters, "since", &l.after) ||
        !find_created(r, &l.filters, "before", &l.before)) {
        filters_deinit(&l.filters);
        return;
    }
    l.all = l.all || limit > 0;
    l.list = json_array();
    runtime_container_list(r->api->cfg.runtime, add_container, &l);
    filters_deinit(&l.filters);
    while (limit > 0 && json_array_size(l.list) > (size_t)limit)
        (void)json_array_remove(l.list, json_array_size(l.list) - 1); /* it is there */
    reply_json(r, MHD_HTTP_OK, l.list);
}

void handle_container_list(struct request *r)
{
    if (request_runtime(r) == NULL)
        return;
    if (request_flag(r, "size"))
        sizes_find(r, answer_list);
    else
        answer_list(r, NULL);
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

/* Without its image, which can be removed by force, the answer has the container's own part. */
static void on_image(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    const struct inspection *i = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, i->id);
    json_t *details;

    (void)message;
    if (info == NULL && !request_is_over(r)) {
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s", r->args[0]);
    } else if (!request_is_over(r)) {
        details = container_detail_json(info, err < 0 ? NULL : image);
        networks_add_details(details, &r->api->cfg.backend, info);
        standalone_add_details(details, r->api->cfg.local, info);
        if (i->written >= 0)
            (void)json_object_set_new(details, "SizeRw", json_integer(i->written));
        if (i->total >= 0)
            (void)json_object_set_new(details, "SizeRootFs", json_integer(i->total));
        reply_json(r, MHD_HTTP_OK, details);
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
    struct inspection *i;
    struct target at;

    if (!target_find(r, &at))
        return;
    if (at.local == NULL) {
        reply_json(r, MHD_HTTP_OK, target_task_json(&at));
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

static void on_resized(void *owner, int err, const char *message)
{
    reply_result_empty(owner, err, message, MHD_HTTP_OK);
}

/* An event of the request's container, which is returned; NULL: it is gone. */
static const struct container_info *tell(struct request *r, const char *action, const char *name,
                                         const char *value)
{
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, r->args[0]);

    if (info != NULL)
        events_container(r->api, action, info, name, value);
    return info;
}

static void on_stopped(void *owner, int err, const char *message)
{
    if (err == 0)
        (void)tell(owner, "stop", NULL, NULL);
    on_done(owner, err, message);
}

/* No request waits for this; the runtime logs failures. */
static void on_dropped(void *owner, int err, const char *message)
{
    (void)owner;
    (void)err;
    (void)message;
}

/* Of a request to restart. By id: the container may be renamed meanwhile. */
struct restart {
    char id[CONTAINER_ID_LEN_MAX + 1];
    bool is_over;
};

static bool has_restart_request(struct api *api, const char *id)
{
    LIST_EACH (it, &api->requests) {
        const struct request *r = CONTAINER_OF(it, struct request, link);
        const struct restart *restart = r->state;

        if (restart != NULL && r->route->handle == handle_container_restart && !restart->is_over &&
            strcmp(restart->id, id) == 0)
            return true;
    }
    return false;
}

void containers_auto_remove(struct api *api, const struct container_info *info)
{
    if ((info->state == CONTAINER_CREATED || info->state == CONTAINER_EXITED) &&
        str_map_get(&info->spec->labels, CONTAINER_LABEL_AUTO_REMOVE) != NULL &&
        !has_restart_request(api, info->spec->id))
        runtime_container_remove(api->cfg.runtime, info->spec->id, REMOVE_FORCE_VOLUMES, on_dropped,
                                 NULL);
}

static void on_started(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, r->args[0]);

    if (err < 0 && info != NULL)
        containers_auto_remove(r->api, info);
    on_done(r, err, message);
}

/* Seconds of "t", or the container's own grace. False: answered. */
static bool parse_grace(struct request *r, uint64_t *out)
{
    const char *text = request_query(r, "t");
    int64_t seconds;

    *out = UINT64_MAX;
    if (text == NULL || text[0] == '\0' || text[0] == '-')
        return true;
    if (!parse_int(text, INT64_MIN, 1000000, &seconds)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "invalid t '%.32s': must be in seconds", text);
        return false;
    }
    *out = (uint64_t)seconds * NS_PER_S;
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

static void start(struct request *r, const char *id, runtime_done done)
{
    if (local_record(r->api->cfg.local, id) != NULL)
        local_container_start(r->api->cfg.local, id, done, r);
    else
        runtime_container_start(r->api->cfg.runtime, id, done, r);
}

void handle_container_stop(struct request *r)
{
    const struct container_info *info = request_container(r);
    uint64_t grace_ns;
    int signal;

    if (info == NULL || !parse_grace(r, &grace_ns) || !parse_signal(r, &signal))
        return;
    if (!stop_restarts(r, info) &&
        (info->state == CONTAINER_CREATED || info->state == CONTAINER_EXITED)) {
        reply_empty(r, MHD_HTTP_NOT_MODIFIED);
        return;
    }
    request_hold(r);
    runtime_container_stop(r->api->cfg.runtime, info->spec->id, signal, grace_ns, on_stopped, r);
}

void handle_container_start(struct request *r)
{
    const struct container_info *info = request_container(r);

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
    request_hold(r);
    start(r, info->spec->id, on_started);
}

static void on_restarted(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct restart *restart = r->state;
    const struct container_info *info = runtime_container_inspect(r->api->cfg.runtime, restart->id);

    restart->is_over = true;
    if (info != NULL && err == 0)
        events_container(r->api, "restart", info, NULL, NULL);
    if (info != NULL) /* it may not have started, or have exited again already */
        containers_auto_remove(r->api, info);
    on_done(r, err, message);
}

/* Also if the client has hung up, as in Docker: it did not ask for a stopped container. */
static void start_again(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct restart *restart = r->state;

    if (err < 0 || r->api->closing)
        on_restarted(r, err < 0 ? err : ERR_CLOSED, message);
    else
        start(r, restart->id, on_restarted);
}

void handle_container_restart(struct request *r)
{
    const struct container_info *info = request_container(r);
    struct restart *restart;
    uint64_t grace_ns;
    int signal;

    if (info == NULL || !parse_grace(r, &grace_ns) || !parse_signal(r, &signal))
        return;
    restart = request_state(r, sizeof(*restart));
    if (restart == NULL)
        return;
    (void)snprintf(restart->id, sizeof(restart->id), "%s", info->spec->id);
    request_hold(r);
    (void)stop_restarts(r, info);
    runtime_container_stop(r->api->cfg.runtime, info->spec->id, signal, grace_ns, start_again, r);
}

static void on_signal(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (err == 0)
        (void)tell(r, "kill", "signal", request_query(r, "signal"));
    on_done(r, err, message);
}

/* The answer waits until the container has exited: clients remove it next. */
static void on_killed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct container_info *info = err < 0 ? NULL : tell(r, "kill", "signal", "9");

    if (info != NULL && !request_is_over(r))
        runtime_container_wait(r->api->cfg.runtime, info->spec->id, on_done, r);
    else
        on_done(r, err, message); /* NULL: it was removed by itself */
}

/* Others, such as SIGHUP to reload, leave the restart policy in force. */
static bool is_stop_signal(const struct container_spec *spec, int signal)
{
    int own = SIGTERM;

    if (!str_is_empty(spec->stop_signal))
        IGNORE(container_signal_parse(spec->stop_signal, &own)); /* checked at its creation */
    return signal == 0 || signal == SIGKILL || signal == SIGINT || signal == own;
}

void handle_container_kill(struct request *r)
{
    const struct container_info *info = request_container(r);
    int signal;

    if (info == NULL || !parse_signal(r, &signal))
        return;
    request_hold(r);
    if (is_stop_signal(info->spec, signal) && stop_restarts(r, info))
        runtime_container_stop(r->api->cfg.runtime, info->spec->id, SIGKILL, 0, on_done, r);
    else if (signal == 0 || signal == SIGKILL)
        runtime_container_kill(r->api->cfg.runtime, info->spec->id, SIGKILL, on_killed, r);
    else
        runtime_container_kill(r->api->cfg.runtime, info->spec->id, signal, on_signal, r);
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

void handle_container_resize(struct request *r)
{
    const struct container_info *info = request_container(r);
    uint16_t rows, columns;

    if (info == NULL || !request_window(r, &rows, &columns))
        return;
    request_hold(r);
    runtime_container_resize(r->api->cfg.runtime, info->spec->id, rows, columns, on_resized, r);
}

void handle_container_remove(struct request *r)
{
    const struct container_info *info = request_container(r);
    bool volumes = request_flag(r, "v");
    enum container_remove how = volumes ? REMOVE_STOPPED_VOLUMES : REMOVE_STOPPED;

    if (info == NULL)
        return;
    if (request_flag(r, "force")) {
        how = volumes ? REMOVE_FORCE_VOLUMES : REMOVE_FORCE;
        (void)stop_restarts(r, info);
    } else if (local_is_restarting(r->api->cfg.local, info->spec->id)) {
        reply_status(
            r, MHD_HTTP_CONFLICT,
            "container %s is restarting: stop the container before removing or force remove",
            r->args[0]);
        return;
    }
    request_hold(r);
    runtime_container_remove(r->api->cfg.runtime, info->spec->id, how, on_done, r);
}
