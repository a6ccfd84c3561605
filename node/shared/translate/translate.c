/* node/shared/translate/translate.c - Translates a task into the runtime's spec of a container. Fields of
 * the same name are carried over; the others are translated here. What both sides leave empty is
 * the image's or the runtime's default. */
#include "node/shared/translate/translate.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/shared/object/api_access.h"
#include "node/shared/object/audience.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/hooks.h"
#include "node/shared/object/one_off.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/slot_data.h"
#include "node/shared/object/text/log_options.h"
#include "node/shared/translate/translate_access.h"
#include "node/shared/translate/translate_files.h"
#include "node/shared/translate/translate_generic.h"
#include "runtime/spec/carry.h"
#include "runtime/spec/spec.h"

#define EXPANDED_LEN_MAX (TASK_ARGUMENT_LEN_MAX + 1)

/* NULL: the main container is translated. */
static const struct sidecar *sidecar_of(const struct translate_input *in)
{
    return sidecars_get(&in->sidecars, in->container);
}

static int expand(const struct translate_input *in, const char *text, char **out,
                  struct errmsg *err)
{
    struct buf b;
    int rc;

    buf_init(&b, EXPANDED_LEN_MAX);
    rc = str_is_empty(text) ? 0 : template_expand(&in->context, slice_of_str(text), &b, err);
    if (rc == 0)
        rc = buf_append_byte(&b, 0);
    if (rc == 0)
        rc = str_set(out, (const char *)b.ptr);
    buf_deinit(&b);
    return rc;
}

static int copy_strings(struct str_list *to, const struct str_list *from)
{
    for (size_t i = 0; i < from->count; i++)
        if (str_list_append(to, from->items[i]) < 0)
            return -ENOMEM;
    return 0;
}

static int expand_map(const struct translate_input *in, const struct str_map *from,
                      struct str_map *to, struct errmsg *err)
{
    int rc = 0;

    for (size_t i = 0; i < from->count && rc == 0; i++) {
        char *expanded = NULL;

        rc = expand(in, from->items[i].value, &expanded, err);
        if (rc == 0)
            rc = str_map_set(to, from->items[i].key, expanded);
        str_clear(&expanded);
    }
    return rc;
}

static int translate_process(const struct translate_input *in, const struct task_container *c,
                             struct container_spec *out, struct errmsg *err)
{
    int rc = 0;

    for (size_t i = 0; i < c->env.count && rc == 0; i++) {
        char *expanded = NULL;

        rc = expand(in, c->env.items[i], &expanded, err);
        if (rc == 0)
            rc = str_list_append(&out->env, expanded);
        str_clear(&expanded);
    }
    if (rc == 0 && c->stop_grace_period != NULL) {
        out->stop_grace = malloc(sizeof(*out->stop_grace));
        if (out->stop_grace == NULL)
            return -ENOMEM;
        *out->stop_grace = *c->stop_grace_period;
    }
    return rc;
}

static int translate_health(const struct health_config *h, struct container_health_check **out)
{
    if (h == NULL)
        return 0;
    *out = calloc(1, sizeof(**out));
    return *out == NULL ? -ENOMEM : CARRY(health_config, h, container_health_check, *out, NULL);
}

static int translate_checks(const struct task_container *c, struct container_spec *out,
                            struct errmsg *err)
{
    struct health_config readiness, primary = { 0 };
    int rc = readiness_read(&c->labels, &readiness, err);

    if (rc == 0 && readiness.test.count > 0)
        rc = translate_health(&readiness, &out->readiness_check);
    if (rc == 0)
        rc = primary_check_read(&c->labels, &primary, err);
    if (rc == 0 && primary.test.count > 0)
        rc = translate_health(&primary, &out->primary_check);
    fields_deinit(&health_config_type, &primary);
    fields_deinit(&health_config_type, &readiness);
    return rc < 0 ? rc : translate_health(c->health, &out->health_check);
}

/* Docker's form is "IP name.."; the older one of its API is "name:IP". */
static int translate_hosts(const struct translate_input *in, const struct str_list *hosts,
                           struct container_spec *out)
{
    for (size_t i = 0; i < hosts->count; i++) {
        const char *line = hosts->items[i];
        const char *colon = strchr(line, ':');
        char turned[512], resolved[OBJECT_TEXT_LEN_MAX], *blank;

        if (strchr(line, ' ') == NULL && colon != NULL) {
            (void)snprintf(turned, sizeof(turned), "%s %.*s", colon + 1, (int)(colon - line), line);
            line = turned;
        }
        if (in->host_gateway != NULL &&
            strncmp(line, HOST_GATEWAY " ", sizeof(HOST_GATEWAY)) == 0) {
            (void)snprintf(resolved, sizeof(resolved), "%s%s", in->host_gateway,
                           line + strlen(HOST_GATEWAY));
            line = resolved;
        }
        if (str_list_append(&out->hosts, line) < 0)
            return -ENOMEM;
        blank = strchr(out->hosts.items[out->hosts.count - 1], ' ');
        if (blank != NULL)
            *blank = '\t'; /* as Docker writes it: scripts cut the line there */
    }
    return 0;
}

/* After the lines of the spec, which may give the name another address. */
static int add_own_name(const struct str_list *addresses, struct container_spec *out)
{
    for (size_t i = 0; addresses != NULL && i < addresses->count; i++) {
        char line[512], hostname[64];

        (void)snprintf(line, sizeof(line), "%s %s", addresses->items[i],
                       spec_hostname(out, hostname));
        if (str_list_append(&out->hosts, line) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* Only Shoal's resolver knows the names of services. A task on no network needs none of them, so it
 * may use the name servers of its spec. */
static bool wants_resolver(const struct translate_input *in, const struct task_container *c)
{
    bool names_others = c->dns != NULL && c->dns->nameservers.count > 0;

    return in->resolver != NULL && (!names_others || in->context.task->spec.networks.count > 0);
}

static int translate_names(const struct translate_input *in, const struct task_container *c,
                           struct container_spec *out, struct errmsg *err)
{
    int rc = expand(in, c->hostname, &out->hostname, err);

    if (rc == 0)
        rc = translate_hosts(in, &c->hosts, out);
    if (rc == 0)
        rc = add_own_name(in->addresses, out);
    if (rc == 0 && wants_resolver(in, c))
        rc = str_list_append(&out->dns_servers, in->resolver);
    if (rc == 0 && c->dns != NULL) {
        if (!wants_resolver(in, c))
            rc = copy_strings(&out->dns_servers, &c->dns->nameservers);
        if (rc == 0)
            rc = copy_strings(&out->dns_search, &c->dns->search);
        if (rc == 0)
            rc = copy_strings(&out->dns_options, &c->dns->options);
    }
    if (rc == 0)
        rc = str_set(&out->netns_path, in->netns_path);
    return rc;
}

/* A relative target is below the root. */
static int translate_target(const struct translate_input *in, const char *target, char **out,
                            struct errmsg *err)
{
    char path[EXPANDED_LEN_MAX + 1];
    int rc = expand(in, target, out, err);

    if (rc < 0 || str_is_empty(*out) || (*out)[0] == '/')
        return rc;
    (void)snprintf(path, sizeof(path), "/%s", *out);
    return str_set(out, path);
}

static int translate_mount(const struct translate_input *in, const struct mount *m,
                           struct container_mount *out, struct errmsg *err)
{
    static const enum container_mount_kind kinds[] = {
        [MOUNT_BIND] = CONTAINER_MOUNT_BIND,
        [MOUNT_VOLUME] = CONTAINER_MOUNT_VOLUME,
        [MOUNT_TMPFS] = CONTAINER_MOUNT_TMPFS,
    };
    int rc = expand(in, m->source, &out->source, err);

    out->kind = kinds[m->type];
    out->read_only = m->read_only;
    if (rc == 0 && m->type == MOUNT_VOLUME) {
        const struct task_volume *claim =
            task_volume_find(&in->context.task->volumes, str_or_empty(out->source));

        out->must_exist = claim != NULL && claim->must_exist;
        out->keeps_owner = str_map_get(&in->context.task->labels, LABEL_STACK_READING) != NULL;
    }
    if (rc == 0)
        rc = translate_target(in, m->target, &out->target, err);
    if (rc == 0 && m->bind_options != NULL)
        rc = CARRY(bind_options, m->bind_options, container_mount, out, NULL);
    if (rc == 0 && m->volume_options != NULL) {
        rc = CARRY(volume_options, m->volume_options, container_mount, out, "labels");
        if (rc == 0)
            rc = expand_map(in, &m->volume_options->labels, &out->labels, err);
        if (rc == 0 && m->volume_options->driver_config != NULL)
            rc = expand_map(in, &m->volume_options->driver_config->options, &out->driver_options,
                            err);
    }
    if (rc == 0 && m->tmpfs_options != NULL)
        rc = CARRY(tmpfs_options, m->tmpfs_options, container_mount, out, NULL);
    return rc;
}

static int mount_project_file(const struct translate_input *in, const struct project_file *f,
                              struct container_spec *out, struct errmsg *err)
{
    struct container_mount *m = LIST_ADD(&out->mounts);

    if (m == NULL || str_set(&m->source, f->image) < 0 ||
        str_set(&m->subpath, PROJECT_FILES_ENTRY) < 0)
        return -ENOMEM;
    m->kind = CONTAINER_MOUNT_IMAGE;
    m->read_only = true;
    return translate_target(in, f->target, &m->target, err);
}

/* Arranges for the volume at `f->target` to be filled from `f`, a file or folder of the Compose
 * project. `out->mounts` must begin with the mounts of `c`, in the same order. */
static int fill_from_project(const struct task_container *c, const struct project_file *f,
                             struct container_spec *out, struct errmsg *err)
{
    for (size_t i = 0; i < c->mounts.count; i++) {
        struct container_mount *m = &out->mounts.items[i];

        if (m->kind != CONTAINER_MOUNT_VOLUME || m->driver_options.count > 0 ||
            strcmp(str_or_empty(c->mounts.items[i].target), f->target) != 0)
            continue;
        m->fill = f->use == FILES_DATA ? CONTAINER_FILL_ONCE : CONTAINER_FILL_UPDATE;
        return str_set(&m->fill_image, f->image) < 0 || str_set(&m->fill_whole, f->whole) < 0 ||
                       str_set(&m->fill_subpath, PROJECT_FILES_ENTRY) < 0 ||
                       str_set(&m->fill_name, f->name) < 0
                   ? -ENOMEM
                   : 0;
    }
    return errmsg_set(
        err, ERR_INVALID,
        "cannot copy %.200s from the Compose project into the container, because the service "
        "has no local volume mounted at %.200s. Run `shoal stack deploy` again to add the volume",
        f->path, f->target);
}

static int translate_project_files(const struct translate_input *in, const struct task_container *c,
                                   struct container_spec *out, struct errmsg *err)
{
    struct project_file_list files;
    int rc = project_files_read(c, &files, err);

    for (size_t i = 0; rc == 0 && i < files.count; i++)
        rc = files.items[i].use == FILES_READ_ONLY
                 ? mount_project_file(in, &files.items[i], out, err)
                 : fill_from_project(c, &files.items[i], out, err);
    project_files_clear(&files);
    return rc;
}

static int mount_view(const struct translate_input *in, const struct mount *m,
                      struct container_mount *out, struct errmsg *err)
{
    char source[CONTAINER_PATH_LEN_MAX + 1];

    (void)snprintf(source, sizeof(source), "%s/%s" VIEW_SOCKET_SUFFIX, in->api_socket_dir,
                   task_container_id(&in->context.task->id, in->container).text);
    out->kind = CONTAINER_MOUNT_BIND;
    out->read_only = m->read_only;
    return str_set(&out->source, source) < 0 ? -ENOMEM
                                             : translate_target(in, m->target, &out->target, err);
}

/* The tasks of a slot get the same volumes without a name. A global service has slot 0 on each node. The tasks
 * of a job each get new volumes. */
static int keep_volumes(const struct translate_input *in, const struct task_container *c,
                        struct container_spec *out)
{
    const struct task *t = in->context.task;
    const struct slot_name prefix =
        slot_volume_prefix(str_or_empty(t->service_name), t->service_id.text, t->slot,
                           sidecar_of(in) == NULL ? NULL : sidecar_of(in)->name);
    const char *expected = str_map_get(&t->labels, LABEL_EXPECTED_VOLUMES);
    const size_t len = strlen(prefix.text);
    int rc;

    if (t->job_iteration != NULL || task_is_one_off(t))
        return 0;
    /* The managers let two tasks overlap only while they know of no file in these volumes. */
    out->keeps_volumes_alone =
        t->sharing == TASK_SHARING_BESIDE && !label_is_true(&t->labels, LABEL_VOLUME_TWO_WRITERS);
    rc = str_set(&out->volume_prefix, prefix.text);
    if (rc == 0 && expected != NULL)
        rc = str_map_set(&out->labels, LABEL_EXPECTED_VOLUMES, expected);
    if (rc == 0)
        rc = slot_list_unkept(&t->labels, c, prefix.text, &out->unkept_volumes);
    for (size_t i = 0; rc == 0 && i < t->volumes.count; i++) {
        const struct task_volume *v = &t->volumes.items[i];

        if (v->must_exist && strncmp(v->name, prefix.text, len) == 0 && v->name[len] == '-' &&
            !str_list_has(&out->unkept_volumes, v->name))
            rc = str_list_append(&out->awaited_volumes, v->name);
    }
    return rc;
}

static int translate_mounts(const struct translate_input *in, const struct task_container *c,
                            struct container_spec *out, struct errmsg *err)
{
    for (size_t i = 0; i < c->mounts.count; i++) {
        struct container_mount *m = LIST_ADD(&out->mounts);
        const struct mount *given = &c->mounts.items[i];
        const bool is_view =
            in->api_socket_dir != NULL && view_replaces_mount(in->context.task, given);
        int rc = m == NULL ? -ENOMEM : (is_view ? mount_view : translate_mount)(in, given, m, err);

        if (rc < 0)
            return rc;
    }
    return translate_project_files(in, c, out, err);
}

/* Binds what `dir` has under the task's id. NULL: no memory. */
static struct container_mount *mount_own(const struct task *task, const char *dir,
                                         const char *target, struct container_spec *out)
{
    char source[CONTAINER_PATH_LEN_MAX + 1];
    struct container_mount *m = LIST_ADD(&out->mounts);

    (void)snprintf(source, sizeof(source), "%s/%s", dir, task->id.text);
    if (m == NULL || str_set(&m->source, source) < 0 || str_set(&m->target, target) < 0)
        return NULL;
    m->kind = CONTAINER_MOUNT_BIND;
    return m;
}

/* Sidecars get them with the other mounts of the main container. */
static int mount_socket_and_tokens(const struct translate_input *in, struct container_spec *out)
{
    const struct task *task = in->context.task;
    struct container_mount *tokens;

    if (in->api_socket_dir != NULL && api_access_is_used(&task->spec) &&
        mount_own(task, in->api_socket_dir, API_ACCESS_TARGET, out) == NULL)
        return -ENOMEM;
    if (in->tokens_dir == NULL || !tokens_are_wanted(&task->spec))
        return 0;
    tokens = mount_own(task, in->tokens_dir, TOKENS_TARGET, out);
    if (tokens == NULL)
        return -ENOMEM;
    tokens->read_only = true;
    return 0;
}

static const struct limit *limits_of(const struct translate_input *in)
{
    const struct resource_requirements *r = in->context.task->spec.resources;

    if (sidecar_of(in) != NULL)
        return &sidecar_of(in)->limits;
    return r == NULL ? NULL : r->limits;
}

static int translate_rights(const struct translate_input *in, const struct task_container *c,
                            struct container_spec *out)
{
    const struct limit *limits = limits_of(in);
    int rc = copy_strings(&out->cap_add, &c->capability_add);

    if (rc == 0)
        rc = copy_strings(&out->cap_drop, &c->capability_drop);
    out->no_new_privileges = c->privileges != NULL && c->privileges->no_new_privileges;
    if (rc == 0 && c->privileges != NULL && c->privileges->apparmor.mode == APPARMOR_MODE_DISABLED)
        rc = str_set(&out->apparmor, "unconfined");
    if (rc == 0 && limits != NULL)
        rc = CARRY(limit, limits, container_limits, &out->limits, NULL);
    return rc;
}

static int translate_log(const struct driver *d, struct container_spec *out, struct errmsg *err)
{
    struct log_options o;
    int rc = d == NULL ? 0 : log_options_read(d->name, &d->options, &o, err);

    if (d == NULL || rc < 0)
        return rc == ERR_UNSUPPORTED ? ERR_INVALID : rc;
    out->log_none = o.none;
    out->log_json = o.is_json;
    out->log_file_bytes_max = o.file_bytes_max;
    out->log_file_count_max = o.file_count_max;
    return log_options_keep(&o, d->name, &d->options, &out->log_driver, &out->log_options);
}

/* The labels by which tools find the containers of a service. */
static int translate_labels(const struct translate_input *in, struct container_spec *out)
{
    const struct task *task = in->context.task;
    const struct {
        const char *key, *value;
    } own[] = {
        { "com.docker.swarm.task", "" },
        { "com.docker.swarm.task.id", task->id.text },
        { "com.docker.swarm.task.name", out->name },
        { "com.docker.swarm.node.id", in->context.node_id->text },
        { "com.docker.swarm.service.id", task->service_id.text },
        { "com.docker.swarm.service.name", task->service_name },
    };
    int rc = 0;

    for (size_t i = 0; i < ARRAY_LEN(own) && rc == 0; i++)
        rc = str_map_set(&out->labels, own[i].key, str_or_empty(own[i].value));
    return rc;
}

/* Containers stop in the reverse order of their start. */
static uint32_t stop_round_of(const struct translate_input *in)
{
    unsigned position = 0;

    while (sidecars_start_order(&in->sidecars, position) != in->container)
        position++;
    return (uint32_t)in->sidecars.count - position;
}

static int translate_identity(const struct translate_input *in, struct container_spec *out)
{
    struct id id = task_container_id(&in->context.task->id, in->container);
    struct buf name;
    int rc;

    buf_init(&name, CONTAINER_NAME_LEN_MAX + 1);
    rc = task_full_name(in->context.task, in->context.node_id, &name);
    if (rc == 0)
        rc = buf_append_byte(&name, 0);
    if (rc == 0)
        rc = str_set(&out->name, (const char *)name.ptr);
    buf_deinit(&name);
    if (rc == 0)
        rc = str_set(&out->id, id.text);
    out->stop_round = stop_round_of(in);
    out->stdin_once = task_is_one_off(in->context.task); /* its input ends with its client's */
    /* The managers replace a task that has stopped. */
    out->runs_once = compose_restart_of(in->context.task, sidecar_of(in))[0] == '\0';
    return rc;
}

static int translate_container(const struct translate_input *in, const struct task_container *c,
                               struct container_spec *out, struct errmsg *err)
{
    int rc = CARRY(task_container, c, container_spec, out, "env", "hostname", "hosts", "mounts",
                   "secrets", "configs");

    if (rc == 0)
        rc = translate_identity(in, out);
    if (rc == 0)
        rc = translate_process(in, c, out, err);
    if (rc == 0)
        rc = translate_checks(c, out, err);
    if (rc == 0)
        rc = hooks_read(&c->labels, LABEL_POST_START, &out->hooks.post_start, err);
    if (rc == 0)
        rc = hooks_read(&c->labels, LABEL_PRE_STOP, &out->hooks.pre_stop, err);
    /* After a failover, or in the pause of an import, the service would otherwise stay down for a whole interval of its health check. */
    out->checks_health_early = label_is_true(&in->context.task->labels, LABEL_SURVIVE) ||
                               label_is_true(&in->context.task->labels, LABEL_PORTS_CLOSED);
    if (rc == 0)
        rc = translate_names(in, c, out, err);
    if (rc == 0)
        rc = translate_mounts(in, c, out, err);
    if (rc == 0)
        rc = keep_volumes(in, c, out);
    if (rc == 0)
        rc = translate_files(in, in->context.task->spec.container, out, err);
    if (rc == 0)
        rc = translate_rights(in, c, out);
    if (rc == 0)
        rc = translate_access(c, out);
    if (rc == 0)
        rc = translate_log(in->context.task->spec.log_driver, out, err);
    if (rc == 0)
        rc = translate_labels(in, out);
    return rc;
}

/* It shares the network of the main container, so by default also the names on it. */
static int translate_sidecar(const struct translate_input *in, const struct sidecar *s,
                             struct container_spec *out, struct errmsg *err)
{
    const struct task_container *shared = in->context.task->spec.container;
    struct task_container c = s->container; /* borrowed */
    char hostname[HOSTNAME_ID_LEN + 1], name[CONTAINER_NAME_LEN_MAX + 1];
    int rc;

    (void)snprintf(hostname, sizeof(hostname), "%.*s", HOSTNAME_ID_LEN, in->context.task->id.text);
    if (str_is_empty(c.hostname))
        c.hostname = str_is_empty(shared->hostname) ? hostname : shared->hostname;
    if (c.hosts.count == 0)
        c.hosts = shared->hosts;
    if (c.dns == NULL)
        c.dns = shared->dns;
    rc = translate_container(in, &c, out, err);
    if (rc < 0)
        return rc;
    (void)snprintf(name, sizeof(name), "%s.%s", out->name, s->name);
    rc = str_set(&out->name, name);
    return rc < 0 ? rc : str_map_set(&out->labels, LABEL_SIDECAR, s->name);
}

int translate_task(const struct translate_input *in, struct container_spec *out, struct errmsg *err)
{
    const struct task *task = in->context.task;
    int rc;

    if (task->spec.container == NULL)
        return errmsg_set(err, ERR_INVALID, "the task has no ContainerSpec");
    if (sidecar_of(in) != NULL)
        return translate_sidecar(in, sidecar_of(in), out, err);
    rc = translate_container(in, task->spec.container, out, err);
    if (rc == 0)
        rc = mount_socket_and_tokens(in, out);
    return rc < 0 ? rc : translate_generic(task, out, err);
}
