/* This file checks the spec of a service, and admits its creation and its removal. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/manager/admission/https.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/plan/names.h"
#include "node/manager/policy/removed.h"
#include "node/manager/scheduler/constraint.h"
#include "node/shared/object/slot_data.h"
#include "node/shared/object/text/log_options.h"

#define MEMORY_MIN (INT64_C(4) * 1024 * 1024)
#define CPU_MIN    1000000

/* --- Checks */

int check_limits(struct admit *a, int64_t cpus, int64_t memory, const char *what)
{
    if (cpus != 0 && cpus < CPU_MIN)
        return refuse(a, ERR_INVALID, "invalid cpu value %g of %s: must be at least %g",
                      (double)cpus / 1e9, what, 0.001);
    if (memory != 0 && memory < MEMORY_MIN)
        return refuse(a, ERR_INVALID, "invalid memory value %lld of %s: must be at least 4MiB",
                      (long long)memory, what);
    return 0;
}

static int check_resources(struct admit *a, const struct resource_requirements *r)
{
    int rc = 0;

    if (r != NULL && r->limits != NULL)
        rc = check_limits(a, r->limits->nano_cpus, r->limits->memory_bytes, "limits");
    if (rc == 0 && r != NULL && r->reservations != NULL)
        rc = check_limits(a, r->reservations->nano_cpus, r->reservations->memory_bytes,
                          "reservations");
    return rc;
}

/* The error quotes no more than the name of a variable, because the rest may be secret. */
static int check_lengths(struct admit *a, const struct str_list *list, const char *what)
{
    for (size_t i = 0; i < list->count; i++) {
        const char *text = list->items[i];
        char name[65];

        if (strlen(text) <= TASK_ARGUMENT_LEN_MAX)
            continue;
        if (strcmp(what, "Env") == 0 && strcspn(text, "=") < sizeof(name))
            (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(text, "="), text);
        else
            (void)snprintf(name, sizeof(name), "entry %zu", i + 1);
        return refuse(a, ERR_INVALID,
                      "ContainerSpec.%s: %s: must be at most %d bytes, the limit of Linux; use a "
                      "config or a secret",
                      what, name, TASK_ARGUMENT_LEN_MAX);
    }
    return 0;
}

/* Data on a local disk instead of a shared one would be a bad surprise. */
static int check_volume_driver(struct admit *a, const struct mount *m)
{
    const struct driver *d = m->volume_options == NULL ? NULL : m->volume_options->driver_config;

    if (d == NULL || str_is_empty(d->name) || strcmp(d->name, "local") == 0)
        return 0;
    return refuse(
        a, ERR_INVALID,
        "ContainerSpec.Mounts: %.100s: volume driver '%.60s' is not supported: must be local",
        str_or_empty(m->target), d->name);
}

static int check_mount_labels(struct admit *a, const struct mount *m)
{
    int rc = m->volume_options == NULL
                 ? 0
                 : labels_check(&m->volume_options->labels, LABEL_ON_MOUNT, a->err);

    return rc < 0
               ? errmsg_prefix(a->err, rc, "ContainerSpec.Mounts: %.100s", str_or_empty(m->target))
               : 0;
}

static int check_reference(struct admit *a, unsigned kind, const char *text, enum data_scope scope)
{
    struct id id;
    const struct object *o =
        id_parse(slice_of_str(text), &id) < 0 ? NULL : store_get(a->store, kind, &id);

    if (o != NULL && (scope == DATA_KEPT || !object_is_removed(kind, o)))
        return 0;
    return refuse(a, ERR_INVALID, "%s not found: %.80s", object_kind_text(kind),
                  str_or_empty(text));
}

int check_data_references(struct admit *a, const struct task_container *c, enum data_scope scope)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < c->secrets.count; i++)
        rc = check_reference(a, OBJECT_SECRET, c->secrets.items[i].secret_id, scope);
    for (size_t i = 0; rc == 0 && i < c->configs.count; i++)
        rc = check_reference(a, OBJECT_CONFIG, c->configs.items[i].config_id, scope);
    return rc;
}

static int check_mounts(struct admit *a, const struct mount_list *mounts)
{
    for (size_t i = 0; i < mounts->count; i++) {
        const char *target = str_or_empty(mounts->items[i].target);
        int rc = check_volume_driver(a, &mounts->items[i]);

        if (rc == 0)
            rc = check_mount_labels(a, &mounts->items[i]);
        if (rc < 0)
            return rc;
        for (size_t j = 0; j < i; j++)
            if (strcmp(target, str_or_empty(mounts->items[j].target)) == 0)
                return refuse(a, ERR_INVALID, "ContainerSpec: duplicate mount point: %.100s",
                              target);
    }
    return 0;
}

int check_container(struct admit *a, const struct task_container *c)
{
    int rc;

    if (c == NULL)
        return refuse(a, ERR_INVALID, "TaskTemplate.ContainerSpec: is required");
    if (str_is_empty(c->image))
        return refuse(a, ERR_INVALID, "ContainerSpec: image reference must be provided");
    rc = check_mounts(a, &c->mounts);
    if (rc == 0)
        rc = check_lengths(a, &c->env, "Env");
    if (rc == 0)
        rc = check_lengths(a, &c->command, "Command");
    if (rc == 0)
        rc = check_lengths(a, &c->args, "Args");
    return rc < 0 ? rc : check_data_references(a, c, a->sees_removed ? DATA_KEPT : DATA_VISIBLE);
}

static int check_placement(struct admit *a, const struct placement *p)
{
    for (size_t i = 0; p != NULL && i < p->constraints.count; i++) {
        struct constraint c;
        int rc = constraint_parse(p->constraints.items[i], &c, a->err);

        if (rc < 0)
            return rc;
    }
    return 0;
}

static bool same_port(const struct port *a, const struct port *b)
{
    return a->published_port != 0 && a->published_port == b->published_port &&
           a->protocol == b->protocol;
}

static int check_port_conflicts(struct admit *a, const struct endpoint_spec *e,
                                const struct id *self)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s) {
        if (id_equal(&s->id, self))
            continue;
        for (size_t i = 0; i < e->ports.count; i++)
            for (size_t j = 0; j < s->endpoint.ports.count; j++)
                if (same_port(&e->ports.items[i], &s->endpoint.ports.items[j]) &&
                    (e->ports.items[i].publish_mode == PUBLISH_INGRESS ||
                     s->endpoint.ports.items[j].publish_mode == PUBLISH_INGRESS))
                    return refuse(
                        a, ERR_INVALID,
                        "port '%u' is already in use by service '%s' (%s) as an ingress port",
                        e->ports.items[i].published_port, s->spec.name, s->id.text);
    }
    return 0;
}

static int check_endpoint(struct admit *a, const struct endpoint_spec *e, const struct id *self)
{
    if (e == NULL || e->ports.count == 0)
        return 0;
    if (e->ports.count > SERVICE_PORTS_MAX)
        return refuse(
            a, ERR_INVALID,
            "EndpointSpec.Ports: a service can publish at most %d ports, not %zu; use host "
            "networking for larger ranges",
            SERVICE_PORTS_MAX, e->ports.count);
    for (size_t i = 0; i < e->ports.count; i++) {
        if (e->mode == ENDPOINT_DNSRR && e->ports.items[i].publish_mode == PUBLISH_INGRESS)
            return refuse(
                a, ERR_INVALID,
                "EndpointSpec: port published with ingress mode can't be used with dnsrr mode");
        for (size_t j = 0; j < i; j++)
            if (same_port(&e->ports.items[i], &e->ports.items[j]))
                return refuse(a, ERR_INVALID, "EndpointSpec: duplicate published ports provided");
    }
    return check_port_conflicts(a, e, self);
}

static int check_mode(struct admit *a, const struct service_spec *spec)
{
    const struct replicated_job *job = spec->mode.replicated_job;
    const uint64_t *replicas =
        spec->mode.replicated == NULL ? NULL : spec->mode.replicated->replicas;

    if (replicas != NULL && *replicas > SERVICE_TASKS_MAX)
        return refuse(a, ERR_INVALID, "Replicated.Replicas: must be at most %d", SERVICE_TASKS_MAX);
    if (job != NULL &&
        ((job->total_completions != NULL && *job->total_completions > SERVICE_TASKS_MAX) ||
         (job->max_concurrent != NULL && *job->max_concurrent > SERVICE_TASKS_MAX)))
        return refuse(a, ERR_INVALID,
                      "ReplicatedJob: TotalCompletions and MaxConcurrent must be at most %d",
                      SERVICE_TASKS_MAX);
    if (job != NULL && job->max_concurrent != NULL && *job->max_concurrent == 0)
        return refuse(a, ERR_INVALID, "ReplicatedJob.MaxConcurrent: must be at least 1");
    if (!service_is_job(spec))
        return 0;
    if (spec->update != NULL || spec->rollback != NULL)
        return refuse(a, ERR_INVALID, "Jobs may not have an update config");
    return 0;
}

static int check_log(struct admit *a, const struct driver *d)
{
    struct log_options o;
    struct errmsg why = { "" };

    if (d == NULL || log_options_read(d->name, &d->options, &o, &why) == 0)
        return 0;
    return refuse(a, ERR_INVALID, "%s", why.text);
}

static int check_networks(struct admit *a, const struct service_spec *spec)
{
    const struct network_target_list *targets =
        spec->task.networks.count > 0 ? &spec->task.networks : &spec->networks;
    size_t count = targets->count + service_uses_ingress(spec);

    for (size_t i = 0; i < targets->count; i++)
        if (str_is_empty(targets->items[i].target))
            return refuse(a, ERR_INVALID,
                          "TaskTemplate.Networks: Target must be the name or ID of a network");
    if (count <= TASK_NETWORKS_MAX)
        return 0;
    return refuse(
        a, ERR_INVALID, "TaskTemplate.Networks: a task can be on at most %d networks, not %zu%s",
        TASK_NETWORKS_MAX, count, service_uses_ingress(spec) ? " (with the ingress network)" : "");
}

int check_service_spec(struct admit *a, const struct service_spec *spec, const struct id *self)
{
    int rc = check_name(a, "service", spec->name);

    if (rc == 0)
        rc = check_mode(a, spec);
    if (rc == 0)
        rc = check_container(a, spec->task.container);
    if (rc == 0)
        rc = check_volume_owners(a, spec);
    if (rc == 0)
        rc = check_mirror_labels(a, spec);
    if (rc == 0)
        rc = check_mirror_nodes(a, spec, self);
    if (rc == 0)
        rc = check_resources(a, spec->task.resources);
    if (rc == 0)
        rc = check_task_features(a, spec);
    if (rc == 0)
        rc = check_log(a, spec->task.log_driver);
    if (rc == 0)
        rc = check_placement(a, spec->task.placement);
    if (rc == 0)
        rc = check_networks(a, spec);
    if (rc == 0)
        rc = check_rules(a, spec);
    if (rc == 0)
        rc = check_canary_labels(a, spec);
    if (rc == 0)
        rc = check_has_ingress(a, spec, self);
    return rc < 0 ? rc : check_endpoint(a, spec->endpoint, self);
}

/* --- Names become ids: a later network of the same name is another network */

static int resolve_targets(struct admit *a, struct network_target_list *targets)
{
    for (size_t i = 0; i < targets->count; i++) {
        const struct object *network;
        int rc;

        if (strcmp(targets->items[i].target, "host") == 0)
            continue;
        rc = admit_resolve(a->store, OBJECT_NETWORK, targets->items[i].target, &network, a->err);
        if (rc == ERR_NOT_FOUND && a->sees_removed) {
            network = removed_find_name(a->store, OBJECT_NETWORK, targets->items[i].target);
            rc = network == NULL ? rc : 0;
        }
        if (rc < 0)
            return rc;
        if (object_network(network)->spec.ingress)
            return refuse(a, ERR_INVALID,
                          "Service cannot be explicitly attached to the ingress network \"%s\"",
                          targets->items[i].target);
        rc = str_set(&targets->items[i].target, network->id.text);
        if (rc < 0)
            return rc;
    }
    return 0;
}

/* Old clients put networks into the service spec, not into the task template. */
static void move_networks(struct service_spec *spec)
{
    if (spec->task.networks.count > 0 || spec->networks.count == 0)
        return;
    spec->task.networks = spec->networks;
    spec->networks = (struct network_target_list){ 0 };
}

static int set_default(uint64_t **member, uint64_t value)
{
    if (*member != NULL)
        return 0;
    *member = malloc(sizeof(**member));
    if (*member == NULL)
        return -ENOMEM;
    **member = value;
    return 0;
}

/* Clients expect a mode and its numbers. */
static int complete_mode(struct service_mode *mode)
{
    struct replicated_job *job = mode->replicated_job;
    int rc;

    if (job != NULL) {
        rc = set_default(&job->max_concurrent, 1);
        return rc < 0 ? rc : set_default(&job->total_completions, *job->max_concurrent);
    }
    if (mode->global != NULL || mode->global_job != NULL)
        return 0;
    if (mode->replicated == NULL)
        mode->replicated = calloc(1, sizeof(*mode->replicated));
    return mode->replicated == NULL ? -ENOMEM : set_default(&mode->replicated->replicas, 1);
}

/* Every change of a job starts its next iteration, unless a schedule does that. */
int service_begin_iteration(struct admit *a, struct service *s)
{
    if (!service_is_job(&s->spec))
        return 0;
    if (s->schedule != NULL && periodic_is_wanted(&s->spec))
        return periodic_admit(s, a->wall);
    if (s->job_status != NULL) {
        s->job_status->iteration.index++;
    } else {
        s->job_status = calloc(1, sizeof(*s->job_status));
        if (s->job_status == NULL)
            return -ENOMEM;
    }
    if (!a->skips_run)
        s->job_status->last_execution = a->wall;
    return periodic_admit(s, a->wall);
}

int service_take_spec(struct admit *a, const struct service_spec *spec, struct service *s)
{
    int rc = fields_copy(&service_spec_type, spec, &s->spec);

    if (rc < 0)
        return rc;
    s->skips_run = a->skips_run;
    s->is_suspended = false;
    move_networks(&s->spec);
    rc = complete_mode(&s->spec.mode);
    if (rc == 0)
        rc = service_begin_iteration(a, s);
    if (rc == 0)
        rc = admit_policies(a, spec, s);
    if (rc == 0)
        rc = resolve_targets(a, &s->spec.task.networks);
    if (rc == 0)
        rc = admit_https(a, s);
    return rc < 0 ? rc : check_runs(a, s);
}

/* --- Requests */

/* A free name. If another request takes it first, the store refuses this one. */
static void find_name(struct admit *a, char out[OBJECT_NAME_LEN_MAX + 1])
{
    unsigned attempt = 0;

    do {
        name_make(a->ids, attempt++, out);
    } while (store_find_name(a->store, OBJECT_SERVICE, out) != NULL);
}

int admit_service_create(struct admit *a, const struct service_spec *wanted, struct id *out_id)
{
    struct service_spec named = *wanted; /* borrowed */
    const struct service_spec *spec = &named;
    char name[OBJECT_NAME_LEN_MAX + 1];
    struct service s = { .id = admit_fresh_id(a) };
    int rc;

    if (a->id_prefix != NULL)
        memcpy(s.id.text, a->id_prefix, SLOT_ID_LEN);
    if (str_is_empty(wanted->name)) {
        find_name(a, name);
        named.name = name;
    }
    rc = check_service_spec(a, spec, &s.id);
    if (rc == 0)
        rc = check_free_name(a, OBJECT_SERVICE, spec->name);
    if (rc == 0)
        rc = revision_begin(&s, NULL,
                            (struct revision_start){
                                .cause = REVISION_CREATE, .author = a->author, .at = a->wall });
    if (rc == 0)
        rc = service_take_spec(a, spec, &s);
    if (rc == 0)
        rc = follow_note(NULL, follow_digest_of(spec), &s);
    if (rc == 0)
        rc = transaction_create(a->out, OBJECT_SERVICE, service_object(&s));
    *out_id = s.id;
    fields_deinit(&service_type, &s);
    return rc;
}

/* The reconciler removes its tasks. */
int admit_service_remove(struct admit *a, const struct id *id)
{
    const struct service *s = store_service(a->store, id);
    struct store_iter it;
    int rc;

    if (s == NULL)
        return refuse(a, ERR_NOT_FOUND, "service %s not found", id->text);
    rc = transaction_remove(a->out, OBJECT_SERVICE, service_object(s));
    STORE_EACH_STORED (&it, a->store, OBJECT_SERVICE, struct service, job)
        if (rc == 0 && id_equal(&job->checks, id)) /* it would hold networks and secrets */
            rc = transaction_remove(a->out, OBJECT_SERVICE, service_object(job));
    return rc;
}
