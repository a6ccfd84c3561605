/* Creates and removes the jobs that run one-off commands, and chooses their nodes.
 *
 * While the client is connected, a manager renews a lease on the job. The job is removed when that
 * lease expires. It is also removed if it would delay a node's drain or an operation on a
 * volume. */
#include "node/manager/orchestrator/one_off.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/handover.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/fit.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/text/template.h"

/* --- The node */

static bool comes_before(const struct task *a, const struct task *b)
{
    if (a->status.primary != b->status.primary)
        return a->status.primary;
    return a->slot != b->slot ? a->slot < b->slot : a->created_at > b->created_at;
}

const struct task *service_first_task(const struct store *store, const struct id *service)
{
    const struct task *first = NULL;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, service, t) {
        const struct node *n = store_node(store, &t->node_id);

        if (t->status.state == TASK_RUNNING && task_is_live(t) && n != NULL && !node_is_down(n) &&
            (first == NULL || comes_before(t, first)))
            first = t;
    }
    return first;
}

/* Returns the first claim that the service uses among the `wanted` volumes, or NULL. Caches are
 * skipped. */
static const struct volume *find_claim(const struct plan *p, const struct service *s,
                                       const struct wanted_volumes *wanted)
{
    for (size_t i = 0; i < wanted->count; i++) {
        const struct volume *v = volume_named(p, wanted->items[i].name);

        if (v != NULL && !wanted->items[i].is_cache && volume_serves(v, s->spec.name))
            return v;
    }
    return NULL;
}

/* Rates a node for the command; higher is better. Having the data counts more than being able to
 * take tasks, because an error is better than a command that runs on empty volumes. */
static unsigned merit_of(const struct plan *p, const struct node *n,
                         const struct wanted_volumes *wanted)
{
    enum { ALLOWED = 1, USABLE = 2, HAS_COPY = 4, HOLDS = 8 };
    unsigned merit = ALLOWED | (node_takes_tasks(n) && node_is_fit(n) ? USABLE : 0);

    for (size_t i = 0; i < wanted->count; i++) {
        const struct volume *v = volume_named(p, wanted->items[i].name);

        if (wanted->items[i].is_cache)
            continue;
        if (v != NULL && id_equal(&v->node_id, &n->id))
            merit |= HOLDS;
        if (node_copy(n, wanted->items[i].name) != NULL)
            merit |= HAS_COPY;
    }
    return merit;
}

static const struct node *best_node(const struct plan *p, const struct service *s,
                                    const struct wanted_volumes *wanted)
{
    const struct node *best = NULL;
    struct store_iter it;
    unsigned most = 0;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n) {
        unsigned merit = schedule_allows(s->spec.task.placement, n) ? merit_of(p, n, wanted) : 0;

        if (merit > most) {
            best = n;
            most = merit;
        }
    }
    return best;
}

/* Chooses the node for the command. `model` is the service's task that the command imitates; it has
 * no node if no task of the service runs. */
static int choose_node(struct plan *p, const struct service *s, const struct task *model,
                       const struct node **out, struct errmsg *why)
{
    const struct wanted_volumes wanted = volumes_of_slot(p, s, model->slot);
    const struct volume *v = find_claim(p, s, &wanted);
    const struct id *node = v != NULL ? &v->node_id : &model->node_id;

    *out = id_is_none(node) ? best_node(p, s, &wanted) : store_node(p->store, node);
    if (p->err < 0)
        return p->err;
    if (*out != NULL && node_takes_tasks(*out))
        return 0;
    if (v != NULL)
        return errmsg_set(why, ERR_CONFLICT,
                          "volume %s of service %s is on node %s, which takes no tasks; see "
                          "`shoal node ls`",
                          v->name, s->spec.name, v->node_name);
    if (*out != NULL)
        return errmsg_set(why, ERR_CONFLICT,
                          "a command of service %s must run on node %s, which takes no tasks; see "
                          "`shoal node ls`",
                          s->spec.name, node_name(*out));
    return errmsg_set(why, ERR_CONFLICT,
                      "no node fits the placement of service %s; see `shoal service why %s`",
                      s->spec.name, s->spec.name);
}

/* --- The spec */

static bool is_for_sidecar(const struct file_target *file)
{
    const char *path;

    return file != NULL && sidecar_of_file(str_or_empty(file->name), &path).len > 0;
}

void one_off_drop_files_of_sidecars(struct task_container *c)
{
    size_t secrets = 0, configs = 0;

    for (size_t i = 0; i < c->secrets.count; i++)
        if (is_for_sidecar(c->secrets.items[i].file))
            fields_deinit(&secret_ref_type, &c->secrets.items[i]);
        else
            c->secrets.items[secrets++] = c->secrets.items[i];
    c->secrets.count = secrets;
    for (size_t i = 0; i < c->configs.count; i++)
        if (is_for_sidecar(c->configs.items[i].file))
            fields_deinit(&config_ref_type, &c->configs.items[i]);
        else
            c->configs.items[configs++] = c->configs.items[i];
    c->configs.count = configs;
}

static int expand(const struct template_context *context, char **text, struct errmsg *why)
{
    struct buf b;
    int rc;

    if (strstr(str_or_empty(*text), "{{") == NULL)
        return 0;
    buf_init(&b, TASK_ARGUMENT_LEN_MAX + 1);
    rc = template_expand(context, slice_of_str(*text), &b, why);
    if (rc == 0)
        rc = buf_append_byte(&b, '\0');
    if (rc == 0)
        rc = str_set(text, (const char *)b.ptr);
    buf_deinit(&b);
    return rc;
}

/* Expands the templates in the environment and the mounts as for the task `model`. If that were
 * left to the node, it would fill in the job's own name and slot, and so mount other volumes than
 * the service's. */
static int expand_as_model(const struct task *model, const struct node *n, struct task_container *c,
                           struct errmsg *why)
{
    const struct template_context context = { .task = model,
                                              .node_id = &n->id,
                                              .node = &n->description };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->env.count; i++)
        rc = expand(&context, &c->env.items[i], why);
    for (size_t i = 0; rc == 0 && i < c->mounts.count; i++) {
        struct mount *m = &c->mounts.items[i];
        struct driver *d = m->volume_options == NULL ? NULL : m->volume_options->driver_config;

        rc = expand(&context, &m->source, why);
        if (rc == 0)
            rc = expand(&context, &m->target, why);
        for (size_t k = 0; rc == 0 && d != NULL && k < d->options.count; k++)
            rc = expand(&context, &d->options.items[k].value, why);
    }
    return rc;
}

static int set_variable(struct str_list *env, const char *variable)
{
    const size_t len = strcspn(variable, "=");

    /* If several variables have the same name, the last one counts, so search backwards. */
    for (size_t i = env->count; i-- > 0;)
        if (strcspn(env->items[i], "=") == len && strncmp(env->items[i], variable, len) == 0)
            return str_set(&env->items[i], variable);
    return str_list_append(env, variable);
}

/* Copies only the labels that give the container privileges, devices, access to the API or the files of its project. Other
 * labels could add sidecars and checks, or make proxies send requests to the container. */
static int copy_rights(const struct str_map *from, struct str_map *to)
{
    static const char *const kept[] = { LABEL_PRIVILEGED, LABEL_DEVICES, LABEL_API_ACCESS,
                                        LABEL_FILES };
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(kept); i++)
        if (str_map_get(from, kept[i]) != NULL)
            rc = str_map_set(to, kept[i], str_map_get(from, kept[i]));
    return rc;
}

/* The result borrows from its arguments. */
static struct task_container container_for(const struct service *s,
                                           const struct one_off_command *command)
{
    struct task_container c = *s->spec.task.container;

    if (command->entrypoint.count > 0)
        c.command = command->entrypoint;
    c.args = command->args;
    c.user = unconst(str_or(command->user, c.user));
    c.dir = unconst(str_or(command->dir, c.dir));
    c.tty = command->tty;
    c.open_stdin = command->open_stdin;
    c.labels = (struct str_map){ 0 };
    c.hostname = NULL; /* The service's host name is also a name on its networks. */
    return c;
}

/* Without ports and aliases the job gets no requests. It reserves nothing, so that it fits beside the service.
 * Its output, which may be a dump of a database, goes only to its client. */
static int make_spec(const struct service *s, const struct one_off_command *command,
                     const struct id *node, struct service *job)
{
    const struct resource_requirements *resources = s->spec.task.resources;
    char name[OBJECT_NAME_LEN_MAX + 1], here[64], no_check[] = "NONE", no_log[] = "none";
    char *test[] = { no_check }, *constraints[] = { here };
    struct task_container c = container_for(s, command);
    uint64_t one = 1;
    const struct service_spec spec = {
        .name = name,
        .task = { .container = &c,
                  .resources = &(struct resource_requirements){ .limits = resources == NULL
                                                                              ? NULL
                                                                              : resources->limits },
                  .restart = &(struct restart_policy){ .condition = RESTART_NONE },
                  .placement = &(struct placement){ .constraints = { constraints, 1 } },
                  .networks = *service_networks(&s->spec),
                  .log_driver = &(struct driver){ .name = no_log } },
        .mode.replicated_job = &(struct replicated_job){ &one, &one },
        .image_login = s->spec.image_login,
    };
    int rc;

    one_off_name(s->spec.name, &job->id, name);
    (void)snprintf(here, sizeof(here), "node.id==%s", node->text);
    c.health = &(struct health_config){ .test = { test, 1 } };
    rc = fields_copy(&service_spec_type, &spec, &job->spec);
    if (rc < 0)
        return rc;
    one_off_drop_files_of_sidecars(job->spec.task.container);
    for (size_t i = 0; i < job->spec.task.networks.count; i++)
        str_list_clear(&job->spec.task.networks.items[i].aliases);
    return copy_rights(&s->spec.task.container->labels, &job->spec.task.container->labels);
}

int one_off_make(const struct store *store, const struct service *s,
                 const struct one_off_command *command, struct service *job, struct id *out_node,
                 struct errmsg *why)
{
    const struct task next = { .id = job->id, /* borrows */
                               .service_id = s->id,
                               .service_name = s->spec.name,
                               .labels = s->spec.labels,
                               .slot = 1,
                               .spec = s->spec.task };
    const struct task *running = service_first_task(store, &s->id);
    const struct task *model = running != NULL ? running : &next;
    const struct node *n;
    struct plan p;
    int rc;

    if (!id_is_none(&s->checks))
        return errmsg_set(why, ERR_INVALID,
                          "%s is a job that checks canaries; name the service that it checks",
                          s->spec.name);
    plan_init(&p, store, (struct control_time){ 0 }, NULL);
    rc = choose_node(&p, s, model, &n, why);
    plan_deinit(&p);
    if (rc != 0)
        return rc;
    *out_node = n->id;
    job->checks = s->id;
    job->job_status = calloc(1, sizeof(*job->job_status));
    rc = job->job_status == NULL ? -ENOMEM : make_spec(s, command, &n->id, job);
    if (rc == 0)
        rc = expand_as_model(model, n, job->spec.task.container, why);
    for (size_t i = 0; rc == 0 && i < command->env.count; i++)
        rc = set_variable(&job->spec.task.container->env, command->env.items[i]);
    return rc < 0 ? rc : fields_validate(&service_spec_type, &job->spec, why);
}

/* --- The end */

/* Returns whether a one-off command delays a node's drain or an operation on a volume. The caller
 * then ends the command instead of waiting, because the command may be a shell that never exits.
 *
 * A drain leaves a task running if the task mounts a volume that has to stay on the node
 * (HANDOVER_STAY). A command with such a volume therefore does not delay the drain. */
static bool is_in_the_way(struct plan *p, const struct service *job)
{
    const struct tasks_view tasks = plan_tasks_of_service(p, &job->id);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        const enum replace_cause cause = task_state_is_terminal(t->status.state)
                                             ? REPLACE_NO_CAUSE
                                             : replace_cause_to_leave(p, job, t);

        if (cause == REPLACE_VOLUME ||
            (cause == REPLACE_DRAIN && handover_of(p, t) != HANDOVER_STAY))
            return true;
    }
    return false;
}

void one_off_expire(struct plan *p, const struct service *job)
{
    const wall_ns end = job->job_status->last_execution + ONE_OFF_LEASE_NS;

    if (plan_get_service(p, &job->checks) == NULL || p->now.wall >= end || is_in_the_way(p, job))
        plan_remove(p, OBJECT_SERVICE, &job->id);
    else
        plan_wake_at(p, end);
}
