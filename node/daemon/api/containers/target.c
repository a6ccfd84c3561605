/* node/daemon/api/containers/target.c - Finds the container or task that a path below /containers
 * names. */
#include "node/daemon/api/containers/target.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/time/time_text.h"
#include "node/shared/object/sidecar.h"
#include "node/worker/local/local.h"

#define TASK_NAME_MAX 256

/* --- Tasks by name -------------------------------------------------------------------------- */

/* "web.1", or "web.<node>" of a global service. */
static void format_place(const struct task *t, char out[TASK_NAME_MAX])
{
    const char *service = t->service_name;

    if (t->slot != 0)
        (void)snprintf(out, TASK_NAME_MAX, "%.150s.%" PRIu64, service, t->slot);
    else
        (void)snprintf(out, TASK_NAME_MAX, "%.150s.%s", service, t->node_id.text);
}

static bool is_meant_to_run(const struct task *t)
{
    return t->desired_state == TASK_RUNNING || t->desired_state == TASK_COMPLETE;
}

/* Whether `a` is what people mean by a place's name, rather than `b`, which may be NULL. */
static bool is_preferred(const struct task *a, const struct task *b)
{
    bool a_runs = a->status.state == TASK_RUNNING, b_runs;

    if (b == NULL)
        return true;
    b_runs = b->status.state == TASK_RUNNING;
    if (a_runs != b_runs)
        return a_runs;
    if (is_meant_to_run(a) != is_meant_to_run(b))
        return is_meant_to_run(a);
    return a->created_at > b->created_at;
}

/* How `name` names the task: not, by its place, or it alone. */
enum naming { NAMED_NOT, NAMED_BY_PLACE, NAMED_BY_PREFIX, NAMED_WHOLLY };

static enum naming naming_by_id(const struct task *t, const char *text)
{
    size_t len = strlen(text);

    if (len == 0 || strncmp(t->id.text, text, len) != 0)
        return NAMED_NOT;
    return t->id.text[len] == '\0' ? NAMED_WHOLLY : NAMED_BY_PREFIX;
}

static enum naming naming_of(const struct task *t, const char *name)
{
    enum naming by_id = naming_by_id(t, name);
    char place[TASK_NAME_MAX];
    size_t len;

    if (by_id != NAMED_NOT)
        return by_id;
    format_place(t, place);
    len = strlen(place);
    if (strncmp(name, place, len) != 0)
        return NAMED_NOT;
    if (name[len] == '\0')
        return NAMED_BY_PLACE;
    return name[len] == '.' ? naming_by_id(t, name + len + 1) : NAMED_NOT;
}

const struct task *target_find_task(const struct store *s, const char *name, struct errmsg *why)
{
    const struct task *placed = NULL, *prefixed = NULL;
    size_t prefixed_count = 0;
    struct store_iter it;

    errmsg_set(why, ERR_NOT_FOUND, "No such container: %s", name);
    if (name[0] == '\0')
        return NULL;
    STORE_EACH (&it, s, OBJECT_TASK, struct task, t) {
        switch (naming_of(t, name)) {
        case NAMED_WHOLLY:
            return t;
        case NAMED_BY_PLACE:
            if (is_preferred(t, placed))
                placed = t;
            break;
        case NAMED_BY_PREFIX:
            prefixed = t;
            prefixed_count++;
            break;
        case NAMED_NOT:
            break;
        }
    }
    if (placed != NULL)
        return placed;
    if (prefixed_count > 1)
        errmsg_set(why, ERR_NOT_FOUND, "ID prefix %s matches %zu tasks; use a longer one", name,
                   prefixed_count);
    return prefixed_count == 1 ? prefixed : NULL;
}

/* --- For a request -------------------------------------------------------------------------- */

/* False: `name` is not that of a task followed by that of one of its sidecars. */
static bool find_sidecar(const struct store *s, const char *name, struct target *out)
{
    const char *dot = strrchr(name, '.');
    char task_name[TASK_NAME_MAX];
    struct sidecar_list sidecars;
    struct errmsg ignored;
    const struct task *t;
    unsigned number;

    if (dot == NULL)
        return false;
    (void)snprintf(task_name, sizeof(task_name), "%.*s", (int)(dot - name), name);
    t = target_find_task(s, task_name, &ignored);
    if (t == NULL || sidecars_read(&t->spec, &sidecars, &ignored) < 0)
        return false;
    number = sidecars_find(&sidecars, slice_of_str(dot + 1));
    sidecars_clear(&sidecars);
    if (number == MAIN_CONTAINER)
        return false;
    *out = (struct target){ .task = t,
                            .container = task_container_id(&t->id, number),
                            .sidecar = dot + 1 };
    return true;
}

/* CONTAINER/ALIAS; `out` has that container. */
static bool find_linked(struct request *r, struct target *out)
{
    if (out->local != NULL)
        out->local = local_linked(r->api->cfg.local, out->local->spec->id, r->args[1]);
    if (out->local == NULL)
        reply_status(r, MHD_HTTP_NOT_FOUND, "No such container: %s/%s", r->args[0], r->args[1]);
    return out->local != NULL;
}

bool target_find(struct request *r, struct target *out)
{
    struct runtime *rt = r->api->cfg.runtime;
    struct errmsg why = { "" };

    *out = (struct target){ 0 };
    if (rt != NULL)
        out->local = runtime_container_inspect(rt, r->args[0]);
    if (r->args[1] != NULL)
        return find_linked(r, out);
    if (out->local != NULL)
        return true;
    if (request_refresh(r))
        return false;
    errmsg_set(&why, ERR_NOT_FOUND, "No such container: %s", r->args[0]);
    if (request_store(r) != NULL && !find_sidecar(request_store(r), r->args[0], out))
        out->task = target_find_task(request_store(r), r->args[0], &why);
    if (out->task != NULL && out->sidecar == NULL)
        out->container = out->task->id;
    if (out->task != NULL && rt != NULL) /* one of this node, named as a task */
        out->local = runtime_container_inspect(rt, out->container.text);
    if (out->local == NULL && out->task == NULL)
        reply_status(r, MHD_HTTP_NOT_FOUND, "%s", why.text);
    return out->local != NULL || out->task != NULL;
}

/* `id` is one that target_find() accepts, because clients continue with it. */
static json_t *container_json(const struct task *t, const struct task_container *c, const char *id)
{
    struct json_builder b = { 0 };
    const struct container_status *status = c == t->spec.container ? t->status.container : NULL;
    char created[TIME_TEXT_MAX], started[TIME_TEXT_MAX], place[TASK_NAME_MAX];
    bool running = t->status.state == TASK_RUNNING;
    const char *image = c != NULL ? str_or_empty(c->image) : "";
    bool tty = c != NULL && c->tty, open_stdin = c != NULL && c->open_stdin;

    time_format(t->created_at, created);
    time_format(t->running_since, started);
    format_place(t, place);
    json_put_text(&b, "Id", id);
    json_put_text(&b, "Created", created);
    json_put_text(&b, "Platform", "linux");
    json_put(&b, "Name", json_sprintf("/%s.%s", place, id));
    json_put_text(&b, "Path", "");
    json_put_text(&b, "Image", image);
    json_put_text(&b, "State.Status",
                  running ? "running" : enum_text(&task_state_names, (int)t->status.state));
    json_put_bool(&b, "State.Running", running);
    json_put_bool(&b, "State.Paused", false);
    json_put_bool(&b, "State.Restarting", false);
    json_put_int(&b, "State.Pid", status == NULL ? 0 : (int)status->pid);
    json_put_int(&b, "State.ExitCode", status == NULL ? 0 : (int)status->exit_code);
    json_put_text(&b, "State.Error", t->status.err);
    json_put_text(&b, "State.StartedAt", started);
    json_put_text(&b, "Config.Image", image);
    json_put_bool(&b, "Config.Tty", tty);
    json_put_bool(&b, "Config.OpenStdin", open_stdin);
    json_put(&b, "Config.Labels", json_object());
    json_put_text(&b, "HostConfig.NetworkMode", "default");
    json_put_text(&b, "HostConfig.LogConfig.Type", "json-file");
    json_put(&b, "HostConfig.LogConfig.Config", json_object());
    json_put_text(&b, "Node.ID", t->node_id.text);
    return json_built(&b);
}

json_t *target_task_json(const struct target *at)
{
    const struct task *t = at->task;
    struct sidecar_list sidecars;
    const struct sidecar *s;
    char id[TASK_NAME_MAX];
    json_t *json;

    if (at->sidecar == NULL)
        return container_json(t, t->spec.container, t->id.text);
    if (sidecars_read(&t->spec, &sidecars, &(struct errmsg){ "" }) < 0)
        return NULL;
    s = sidecars_get(&sidecars, sidecars_find(&sidecars, slice_of_str(at->sidecar)));
    (void)snprintf(id, sizeof(id), "%s.%s", t->id.text, s->name);
    json = container_json(t, &s->container, id);
    sidecars_clear(&sidecars);
    return json;
}
