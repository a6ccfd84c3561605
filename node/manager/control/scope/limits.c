/* Checks that the stacks of a grant stay within its limits of replicas, memory and disk.
 *
 * The check adds up what the services ask for after the change. A change is refused only if it raises
 * a sum that is then above its limit, so a stack that is over a limit can always shrink. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "node/manager/control/scope/impl.h"
#include "node/manager/control/volumes/owner.h"
#include "node/manager/control/volumes/wanted.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/volume_mirror.h"

/* The client chooses the numbers, so sums and products stop at the largest value instead of wrapping around. */
static uint64_t sum(uint64_t a, uint64_t b)
{
    return a > UINT64_MAX - b ? UINT64_MAX : a + b;
}

static uint64_t product(uint64_t a, uint64_t b)
{
    return b != 0 && a > UINT64_MAX / b ? UINT64_MAX : a * b;
}

/* --- One service */

/* The most tasks that the service can have, apart from those that an update starts ahead. */
static uint64_t replicas_of(const struct store *s, const struct service_spec *spec)
{
    const struct service_mode *m = &spec->mode;
    const int64_t scaled = str_map_get(&spec->labels, LABEL_AUTOSCALE_MAX) == NULL
                               ? 0
                               : label_number(&spec->labels, LABEL_AUTOSCALE_MAX);
    const uint64_t *count = m->replicated_job != NULL ? m->replicated_job->max_concurrent
                            : m->replicated != NULL   ? m->replicated->replicas
                                                      : NULL;

    if (m->global != NULL || m->global_job != NULL)
        return store_count(s, OBJECT_NODE);
    /* A job whose MaxConcurrent is 0 may run all its tasks at once. */
    if (m->replicated_job != NULL && count != NULL && *count == 0)
        count = m->replicated_job->total_completions;
    return MAX(count == NULL ? 1 : *count, (uint64_t)MAX(scaled, 0));
}

/* *out is UINT64_MAX if a container has no limit. A reservation keeps memory from others too. */
static int memory_of_task(const struct service_spec *spec, uint64_t *out)
{
    const struct resource_requirements *r = spec->task.resources;
    const int64_t limit = r == NULL || r->limits == NULL ? 0 : r->limits->memory_bytes;
    const int64_t reserved =
        r == NULL || r->reservations == NULL ? 0 : r->reservations->memory_bytes;
    struct sidecar_list sidecars;
    int rc = sidecars_read(&spec->task, &sidecars, &(struct errmsg){ "" });

    *out = limit <= 0 ? UINT64_MAX : (uint64_t)MAX(limit, reserved);
    for (size_t i = 0; i < sidecars.count; i++) {
        const int64_t own = sidecars.items[i].limits.memory_bytes;

        *out = sum(*out, own <= 0 ? UINT64_MAX : (uint64_t)own);
    }
    sidecars_clear(&sidecars);
    return rc == -ENOMEM ? rc : 0;
}

/* --- All services */

struct demand {
    const struct store *store;
    struct grant_limits sums;
    struct omap volumes; /* name -> uint64_t, the bytes that are counted for it */
    uint64_t replicas;   /* of the service that is being added */
};

static int add_size(struct demand *d, const char *name, uint64_t size)
{
    uint64_t *counted = omap_open_record(&d->volumes, slice_of_str(name), sizeof(*counted));

    if (counted == NULL)
        return -ENOMEM;
    d->sums.disk = sum(d->sums.disk, size - MIN(size, *counted));
    *counted = MAX(*counted, size);
    return 0;
}

/* A name with a template stands for a volume of each replica. */
static int add_mount(void *demand, const struct mount *m)
{
    struct demand *d = demand;

    return add_size(
        d, m->source,
        product(mount_mirror_size(m), strchr(m->source, '{') == NULL ? 1 : d->replicas));
}

static int add_service(struct demand *d, const struct service_spec *spec)
{
    uint64_t memory;
    int rc = memory_of_task(spec, &memory);

    d->replicas = replicas_of(d->store, spec);
    d->sums.replicas = sum(d->sums.replicas, d->replicas);
    if (memory != UINT64_MAX)
        d->sums.memory = sum(d->sums.memory, product(memory, d->replicas));
    return rc < 0 ? rc : volumes_each_mount(spec, add_mount, d);
}

/* A mirrored volume takes its whole size, and a plain one what its nodes have measured. */
static int add_volumes(struct demand *d, const struct grant *g)
{
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, d->store, OBJECT_VOLUME, struct volume, v)
        if (rc == 0 && scope_has_stack(g, str_or_empty(v->stack)))
            rc = add_size(d, v->name, v->mirror == NULL ? v->size : MAX(v->size, v->mirror->size));
    STORE_EACH (&it, d->store, OBJECT_NODE, struct node, n) {
        const struct node_volume_list *all = &n->description.volumes.list;

        for (const struct node_volume *v = all->items; v != NULL && v < all->items + all->count;
             v++)
            if (!v->is_removed && scope_has_stack(g, str_or_empty(v->stack)) &&
                store_find_name(d->store, OBJECT_VOLUME, v->name) == NULL)
                d->sums.disk = sum(d->sums.disk, v->size);
    }
    return rc;
}

/* `asked` maps the name of a service to its new spec, which replaces the stored one. */
static int add_up(const struct store *s, const struct grant *g, const struct omap *asked,
                  const char *pruned_stack, struct grant_limits *out)
{
    struct demand d = { .store = s };
    struct store_iter it;
    int rc = add_volumes(&d, g);

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        const char *stack = stack_of(&service->spec);

        if (rc == 0 && scope_has_stack(g, stack) && strcmp(stack, pruned_stack) != 0 &&
            omap_get(asked, slice_of_str(service->spec.name)) == NULL)
            rc = add_service(&d, &service->spec);
    }
    for (const struct omap_node *n = omap_first(asked); rc == 0 && n != NULL; n = omap_next(n))
        rc = add_service(&d, omap_value(n));
    omap_free_records(&d.volumes);
    *out = d.sums;
    return rc;
}

int scope_add_up(const struct store *s, const struct grant *g, struct grant_limits *out)
{
    return add_up(s, g, &(struct omap){ 0 }, "", out);
}

/* --- The check */

/* A container without a limit could take all memory of its node, whatever the sum says. */
static int check_memory_limit(const struct scope_check *sc, const struct service_spec *spec)
{
    uint64_t memory;
    int rc = memory_of_task(spec, &memory);

    if (rc < 0 || memory != UINT64_MAX || replicas_of(sc->store, spec) == 0)
        return rc;
    return errmsg_set(
        sc->why, ERR_FORBIDDEN,
        "service %s: grant %s has --max-memory, so each container needs a memory limit; "
        "set deploy.resources.limits.memory",
        spec->name, sc->grant->name);
}

static int check_sum(const struct scope_check *sc, const char *what, uint64_t unit, uint64_t limit,
                     uint64_t before, uint64_t after)
{
    if (limit == 0 || after <= limit || after <= before)
        return 0;
    return errmsg_set(sc->why, ERR_FORBIDDEN,
                      "the stacks of grant %s would have %" PRIu64 " %s, and its limit is %" PRIu64
                      "; ask for less, or ask an admin for a grant with a higher limit",
                      sc->grant->name, after / unit + (after % unit != 0), what, limit / unit);
}

int scope_check_limits(const struct scope_check *sc, const struct omap *asked,
                       const char *pruned_stack)
{
    const struct grant_limits *max = &sc->grant->limits;
    struct grant_limits before, after;
    int rc = 0;

    for (const struct omap_node *n = omap_first(asked); rc == 0 && max->memory != 0 && n != NULL;
         n = omap_next(n))
        rc = check_memory_limit(sc, omap_value(n));
    if (rc == 0)
        rc = scope_add_up(sc->store, sc->grant, &before);
    if (rc == 0)
        rc = add_up(sc->store, sc->grant, asked, pruned_stack, &after);
    if (rc == 0)
        rc = check_sum(sc, "replicas", 1, max->replicas, before.replicas, after.replicas);
    if (rc == 0)
        rc = check_sum(sc, "MiB of memory", MIB, max->memory, before.memory, after.memory);
    return rc < 0 ? rc : check_sum(sc, "MiB of volumes", MIB, max->disk, before.disk, after.disk);
}
