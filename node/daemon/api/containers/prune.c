/* node/daemon/api/containers/prune.c - Serves /containers/prune and /volumes/prune, which remove unused
 * containers and volumes.
 *
 * What is to go is drawn up first and then removed one after the other. What has come into use
 * meanwhile the runtime refuses to remove, and the answer does not list it. */
#include "base/log.h"
#include "node/daemon/api/containers/sizes.h"
#include "node/daemon/api/containers/volume_remove.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/warnings.h"
#include "node/daemon/api/json/list.h"
#include "node/shared/object/deletion.h"
#include "node/worker/local/local.h"
#include "runtime/volume/retired.h"
#include "runtime/volume/stranded.h"

struct pruning {
    const struct local *local;
    const char *list_name; /* the answer's list of what was removed */
    void (*remove)(struct runtime *rt, const char *key, runtime_done done, void *owner);
    struct filters filters;
    wall_ns until;       /* only what is older */
    json_t *keys, *gone; /* NULL: no memory */
    size_t next;         /* in keys */
    json_t *written;     /* bytes by container id, or NULL */
    json_int_t freed;
    json_t *named; /* volumes that go unless the cluster needs them: [name, is stranded] */
};

static void add_key(struct pruning *p, const char *key)
{
    list_json_add(&p->keys, json_string(key));
}

static void finish(struct request *r, int err, const char *message)
{
    struct pruning *p = r->state;
    json_t *answer = json_pack("{s:o,s:I}", p->list_name, p->gone, "SpaceReclaimed", p->freed);

    if (json_array_size(r->warnings) > 0)
        (void)json_object_set(answer, "Warnings", r->warnings); /* the log has them too */
    json_decref(p->named);
    json_decref(p->keys);
    json_decref(p->written);
    filters_deinit(&p->filters);
    reply_result_json(r, err, message, MHD_HTTP_OK, answer);
}

static void on_removed(void *owner, int err, const char *message);

static void remove_next(struct request *r)
{
    struct pruning *p = r->state;

    if (p->keys == NULL || request_is_over(r) || p->next == json_array_size(p->keys))
        finish(r, p->keys == NULL ? -ENOMEM : 0, "");
    else
        p->remove(r->api->cfg.runtime, json_string_value(json_array_get(p->keys, p->next)),
                  on_removed, r);
}

static void on_removed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct pruning *p = r->state;

    (void)message; /* in use again */
    if (err == 0 && p->remove == runtime_volume_remove)
        events_volume(r->api, "destroy", json_string_value(json_array_get(p->keys, p->next)));
    if (err == 0)
        p->freed += json_integer_value(
            json_object_get(p->written, json_string_value(json_array_get(p->keys, p->next))));
    if (err == 0)
        list_json_add(&p->gone, json_incref(json_array_get(p->keys, p->next)));
    p->next++;
    remove_next(r);
}

/* NULL: answered. */
static struct pruning *begin(struct request *r, const char *list_name, const char *const *known)
{
    struct pruning *p = request_runtime(r) != NULL ? request_state(r, sizeof(*p)) : NULL;

    if (p == NULL || !request_filters(r, &p->filters, known) ||
        !request_filter_values(r, &p->filters, "all", filters_truth_values) ||
        !request_filter_values(r, &p->filters, "protected", filters_truth_values) ||
        !prune_until(r, &p->filters, &p->until))
        return NULL;
    p->local = r->api->cfg.local;
    p->list_name = list_name;
    p->keys = json_array();
    p->gone = json_array();
    return p;
}

/* --- Containers: those that people made, and those of tasks that have ended */

/* A task that goes on needs its stopped containers, such as that of a sidecar which ran once. */
static bool is_needed_by_task(const struct api_backend *b, const struct container_info *info)
{
    const char *id = str_map_get(&info->spec->labels, "com.docker.swarm.task.id");
    const struct task *t = id == NULL || b->local_task == NULL ? NULL : b->local_task(b->ctx, id);

    return id != NULL && (t == NULL || (!task_state_is_terminal(t->status.state) &&
                                        t->desired_state < TASK_SHUTDOWN));
}

static void add_container(void *owner, const struct container_info *info)
{
    const struct request *r = owner;
    struct pruning *p = r->state;
    const struct str_map *labels = &info->spec->labels;
    wall_ns since = info->finished != 0 ? info->finished : info->created;

    if (info->state != CONTAINER_RUNNING && info->state != CONTAINER_PAUSED && since <= p->until &&
        !local_is_restarting(p->local, info->spec->id) &&
        !is_needed_by_task(&r->api->cfg.backend, info) &&
        filters_labels(&p->filters, "label", labels))
        add_key(p, info->spec->id);
}

static void remove_container(struct runtime *rt, const char *key, runtime_done done, void *owner)
{
    runtime_container_remove(rt, key, REMOVE_STOPPED, done, owner);
}

static void prune_containers(struct request *r, const struct container_sizes *sizes)
{
    static const char *const known[] = { "label", "label!", "until", NULL };
    struct pruning *p = begin(r, "ContainersDeleted", known);

    if (p == NULL)
        return;
    p->remove = remove_container;
    p->written = json_incref(sizes->written);
    runtime_container_list(r->api->cfg.runtime, add_container, r);
    request_hold(r);
    remove_next(r);
}

void handle_container_prune(struct request *r)
{
    if (request_runtime(r) != NULL)
        sizes_find(r, prune_containers);
}

/* --- Volumes: the anonymous ones, or with the filter all=true every one that has no driver
 * options: those mount data that is kept elsewhere. Before API 1.42 all was meant. Those
 * that the cluster needs go only with protected=true. */

static void add_volume(void *owner, const struct volume_info *v)
{
    static const struct str_map none;
    struct request *r = owner;
    struct pruning *p = r->state;
    bool all =
        r->minor < 42 || filters_flag(&p->filters, "all") || filters_flag(&p->filters, "protected");
    bool has_options = v->options != NULL && v->options->count > 0;

    if (v->container_count == 0 &&
        ((all && !has_options) || v->anonymous ||
         (v->labels != NULL && str_map_get(v->labels, ANONYMOUS_VOLUME_LABEL) != NULL)) &&
        !retired_is_vacant(v->mountpoint) &&
        filters_labels(&p->filters, "label", v->labels != NULL ? v->labels : &none))
        list_json_add(v->anonymous ? &p->keys : &p->named,
                      v->anonymous ? json_string(v->name)
                                   : json_pack("[s,b]", v->name, stranded_is_set(v->mountpoint)));
}

static void choose_named(struct request *r, const struct volume_needs *needs, const json_t *volume)
{
    struct pruning *p = r->state;
    const char *name = json_string_value(json_array_get(volume, 0));
    bool is_forced = filters_flag(&p->filters, "protected");
    const char *ends = volume_protection(needs, name);
    const char *refusal = deletion_refusal(&(struct deletion){
        .cause = is_forced ? DELETION_NAMED : DELETION_PRUNED, .volume = name, .needs = needs });
    struct errmsg warning;

    if (refusal == NULL && !is_forced && json_is_true(json_array_get(volume, 1)))
        refusal = "a cluster that this node has left may still need it";
    if (refusal == NULL)
        add_key(p, name);
    if (refusal != NULL)
        errmsg_set(&warning, 0,
                   "volume %s is kept: %s%s%s; `shoal volume rm` or --protected removes it", name,
                   refusal, ends == NULL ? "" : ", and its removal would end ", str_or_empty(ends));
    else if (ends != NULL)
        errmsg_set(&warning, 0, "the removal of volume %s ends %s", name, ends);
    else
        return;
    log_info("volumes", "prune: %s", warning.text); /* Docker's client shows no warnings here */
    IGNORE(warnings_add(r, json_string(warning.text)));
}

static void on_needs(void *owner, const struct volume_needs *needs)
{
    struct request *r = owner;
    const struct pruning *p = r->state;

    for (size_t i = 0; !request_is_over(r) && i < json_array_size(p->named); i++)
        choose_named(r, needs, json_array_get(p->named, i));
    remove_next(r);
}

static void on_listed(void *owner, int err, const char *message)
{
    struct request *r = owner;
    const struct pruning *p = r->state;

    if (err < 0 || p->named == NULL)
        finish(r, err < 0 ? err : -ENOMEM, message);
    else if (request_is_over(r) || json_array_size(p->named) == 0)
        remove_next(r);
    else
        request_volume_needs(r, NULL, on_needs);
}

void handle_volume_prune(struct request *r)
{
    static const char *const known[] = { "all", "protected", "label", "label!", NULL };
    struct pruning *p = begin(r, "VolumesDeleted", known);

    if (p == NULL)
        return;
    p->remove = runtime_volume_remove;
    p->named = json_array();
    request_hold(r);
    runtime_volume_list(r->api->cfg.runtime, add_volume, on_listed, r);
}
