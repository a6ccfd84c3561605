/* This file names each capability, and tells which ones a task needs and a node has. */
#include "node/shared/object/capability.h"

#include <errno.h>
#include <string.h>

#include "node/shared/object/allow.h"
#include "node/shared/object/api_access.h"
#include "node/shared/object/dispatch.h"
#include "node/shared/object/generic.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/mirror_writes.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/text/log_collector.h"

#define PLUGIN_TYPE "Task"

static bool uses_generic(const struct task_spec *spec)
{
    return generic_reserved(spec).count > 0;
}

static bool has_parent(const struct file_target *file)
{
    const char *path;

    if (file == NULL || str_is_empty(file->name))
        return false;
    (void)sidecar_of_file(file->name, &path); /* whichever container it is for */
    return strncmp(path, "../", 3) == 0 || strstr(path, "/../") != NULL;
}

static bool uses_parent_targets(const struct task_spec *spec)
{
    const struct task_container *c = spec->container;

    for (size_t i = 0; c != NULL && i < c->secrets.count; i++)
        if (has_parent(c->secrets.items[i].file))
            return true;
    for (size_t i = 0; c != NULL && i < c->configs.count; i++)
        if (has_parent(c->configs.items[i].file))
            return true;
    return false;
}

static bool uses_log_options(const struct task_spec *spec)
{
    const struct driver *d = spec->log_driver;

    return d != NULL && log_collector_has_new_option(d->name, &d->options);
}

static bool uses_mirrors(const struct task_spec *spec)
{
    const struct task_container *c = spec->container;

    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        if (c->mounts.items[i].volume_options != NULL &&
            str_map_get(&c->mounts.items[i].volume_options->labels, LABEL_VOLUME_MIRROR) != NULL)
            return true;
    return false;
}

static bool uses_sync_writes(const struct task_spec *spec)
{
    const struct task_container *c = spec->container;

    for (size_t i = 0; c != NULL && i < c->mounts.count; i++)
        if (mount_write_mode(&c->mounts.items[i]) == WRITES_SYNC)
            return true;
    return false;
}

static const struct {
    const char *name;                                /* stored: it never changes */
    bool (*is_needed)(const struct task_spec *spec); /* NULL: the table of labels decides */
    bool is_flag; /* sent as 0.1.0 does, in `has_policies` or `confirms`, and not as a plugin */
} capabilities[CAPABILITY_COUNT] = {
    [CAPABILITY_POLICIES] = { .name = "policies", .is_flag = true },
    [CAPABILITY_CONFIRMATION] = { .name = "confirmation", .is_flag = true },
    [CAPABILITY_GENERIC_RESOURCES] = { .name = "generic-resources", .is_needed = uses_generic },
    [CAPABILITY_READINESS] = { .name = "readiness" },
    [CAPABILITY_SIDECARS] = { .name = "sidecars" },
    [CAPABILITY_HEARTBEAT] = { .name = "heartbeat" },
    [CAPABILITY_PATHS] = { .name = "paths" },
    [CAPABILITY_VOLUMES] = { .name = "volumes" },
    [CAPABILITY_CANARIES] = { .name = "canaries" },
    [CAPABILITY_PARENT_TARGETS] = { .name = "parent-targets", .is_needed = uses_parent_targets },
    [CAPABILITY_RAFT_SETTINGS] = { .name = "raft-settings" },
    [CAPABILITY_SCHEDULE_FORMS] = { .name = "schedule-forms" },
    [CAPABILITY_HOST_ACCESS] = { .name = "host-access", .is_needed = host_access_is_used },
    [CAPABILITY_IP_RANGE] = { .name = "ip-range" },
    [CAPABILITY_LOG_OPTIONS] = { .name = "log-options", .is_needed = uses_log_options },
    [CAPABILITY_STACKS] = { .name = "stacks" },
    [CAPABILITY_EXEC_START] = { .name = "exec-start" },
    [CAPABILITY_API_ACCESS] = { .name = "api-access", .is_needed = api_access_is_used },
    [CAPABILITY_MAINTENANCE] = { .name = "maintenance" },
    [CAPABILITY_GRANTS] = { .name = "grants" },
    [CAPABILITY_NETWORK_RULES] = { .name = "network-rules" },
    [CAPABILITY_ADOPTION] = { .name = "adoption" },
    [CAPABILITY_VOLUME_SETS] = { .name = "volume-sets" },
    [CAPABILITY_HISTORY] = { .name = "history" },
    [CAPABILITY_FLOATING] = { .name = "floating-addresses" },
    [CAPABILITY_MIRRORS] = { .name = "mirrors", .is_needed = uses_mirrors },
    [CAPABILITY_PRIMARY] = { .name = "primary" },
    [CAPABILITY_PROTECTION] = { .name = "protection" },
    [CAPABILITY_SKIPPED_RUNS] = { .name = "skipped-runs" },
    [CAPABILITY_IDENTITY] = { .name = "identity" },
    [CAPABILITY_SCOPES] = { .name = "scoped-grants" },
    [CAPABILITY_FOLLOW] = { .name = "followed-tags" },
    [CAPABILITY_ONLINE_MIRRORS] = { .name = "online-mirrors", .is_needed = uses_sync_writes },
    [CAPABILITY_AUXILIARY] = { .name = "auxiliary-addresses" },
    [CAPABILITY_POINTS] = { .name = "points" },
    [CAPABILITY_UNDO] = { .name = "undo-installation" },
    [CAPABILITY_COMPOSE] = { .name = "compose-reading" },
    [CAPABILITY_WRITE_DELAY] = { .name = "write-delay" },
    [CAPABILITY_PINS] = { .name = "pins" },
    [CAPABILITY_LEAN_POINTS] = { .name = "lean-points" },
    [CAPABILITY_STACK_BACKUPS] = { .name = "stack-backups" },
    [CAPABILITY_SPARES] = { .name = "mirror-spares" },
    [CAPABILITY_THIN] = { .name = "thin-images" },
    [CAPABILITY_DIRECT_FILL] = { .name = "direct-fill", .is_needed = task_has_first_fill },
    [CAPABILITY_PREPULL] = { .name = "fetch-ahead" },
};

const char *capability_name(enum capability c)
{
    return capabilities[c].name;
}

int capabilities_announce(struct node_description *out)
{
    out->has_policies = true;
    for (enum capability c = 0; c < CAPABILITY_COUNT; c++) {
        struct engine_plugin *p;

        if (capabilities[c].is_flag)
            continue;
        p = LIST_ADD(&out->engine.plugins);
        if (p == NULL || str_set(&p->type, PLUGIN_TYPE) < 0 ||
            str_set(&p->name, capabilities[c].name) < 0)
            return -ENOMEM;
    }
    return 0;
}

void capabilities_announce_in_hello(struct hello *out)
{
    out->confirms = true;
}

bool node_has(const struct node_description *d, enum capability c)
{
    if (c == CAPABILITY_POLICIES && str_is_empty(d->engine.version))
        return true;
    if (capabilities[c]
            .is_flag) /* `confirms` is not stored, but no version has just one of the two */
        return d->has_policies;
    for (size_t i = 0; i < d->engine.plugins.count; i++) {
        const struct engine_plugin *p = &d->engine.plugins.items[i];

        /* Planning asks this for each volume, so most names are ruled out without a call. */
        if (p->name != NULL && p->name[0] == capabilities[c].name[0] &&
            strcmp(p->name, capabilities[c].name) == 0 &&
            strcmp(str_or_empty(p->type), PLUGIN_TYPE) == 0)
            return true;
    }
    return false;
}

bool hello_has(const struct hello *h, enum capability c)
{
    return c == CAPABILITY_CONFIRMATION ? h->confirms : node_has(&h->description, c);
}

static uint64_t needs_of_labels(const struct task_spec *spec)
{
    return spec->container == NULL ? 0 : labels_need(&spec->container->labels, LABEL_ON_CONTAINER);
}

static bool is_needed(const struct task_spec *spec, uint64_t by_labels, enum capability c)
{
    return capabilities[c].is_needed != NULL ? capabilities[c].is_needed(spec)
                                             : (by_labels >> c & 1) != 0;
}

bool task_needs(const struct task_spec *spec, enum capability c)
{
    return is_needed(spec, needs_of_labels(spec), c);
}

const char *capability_missing(const struct task_spec *spec, const struct node_description *d)
{
    uint64_t by_labels = needs_of_labels(spec);

    for (enum capability c = 0; c < CAPABILITY_COUNT; c++)
        if (is_needed(spec, by_labels, c) && !node_has(d, c))
            return capabilities[c].name;
    return NULL;
}

const char *task_capability_missing(const struct task *t, const struct node_description *d)
{
    if (allow_is_used(&t->labels) && !node_has(d, CAPABILITY_NETWORK_RULES))
        return capabilities[CAPABILITY_NETWORK_RULES].name;
    return capability_missing(&t->spec, d);
}

const char *service_capability_missing(const struct service_spec *spec,
                                       const struct node_description *d)
{
    if ((allow_is_used(&spec->labels) || allow_isolates(&spec->labels)) &&
        !node_has(d, CAPABILITY_NETWORK_RULES))
        return capabilities[CAPABILITY_NETWORK_RULES].name;
    return capability_missing(&spec->task, d);
}
