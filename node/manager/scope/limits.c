/* Checks that the stacks of a grant stay within its limits of replicas, memory and disk.
 *
 * The check adds up what the services ask for after the change. A change is refused only if it raises
 * a sum that is then above its limit, so a stack that is over a limit can always shrink. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scope/impl.h"
#include "node/shared/object/points_wish.h"
#include "node/shared/object/sidecar.h"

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
    return MAX(count == NULL ? 1 : *count, (uint64_t)MAX(scaled, 0));
}

struct task_memory {
    uint64_t bytes; /* of the containers that have a limit or a reservation */
    bool lacks_limit;
};

/* Adds up the memory of a task's containers. The main container counts with its limit or its
 * reservation, whichever is larger, since a reservation also keeps memory from other tasks. */
static int memory_of_task(const struct task_spec *task, struct task_memory *out)
{
    const struct resource_requirements *r = task->resources;
    const int64_t limit = r == NULL || r->limits == NULL ? 0 : r->limits->memory_bytes;
    const int64_t reserved =
        r == NULL || r->reservations == NULL ? 0 : r->reservations->memory_bytes;
    struct sidecar_list sidecars;
    int rc = sidecars_read(task, &sidecars, &(struct errmsg){ "" });

    *out = (struct task_memory){ (uint64_t)MAX(MAX(limit, reserved), 0), limit <= 0 };
    for (size_t i = 0; i < sidecars.count; i++) {
        const int64_t own = sidecars.items[i].limits.memory_bytes;

        out->bytes = sum(out->bytes, (uint64_t)MAX(own, 0));
        out->lacks_limit = out->lacks_limit || own <= 0;
    }
    sidecars_clear(&sidecars);
    return rc == -ENOMEM ? rc : 0;
}

/* --- All services */

/* The number of a service's slots whose volumes are read. Each further slot counts as much as the
 * last slot that was read. */
#define SLOTS_READ_MAX 256

struct totals {
    struct grant_limits sums;
    size_t unlimited_count; /* of the specs with a container that has no memory limit */
    const char *unlimited;  /* the service of one of them; borrowed */
};

struct demand {
    struct plan plan; /* only for reading */
    struct omap
        services; /* name -> struct grant_limits, the most replicas and memory that are asked for */
    struct omap volumes; /* name -> uint64_t, the bytes that are counted for it */
    uint64_t disk;
    struct totals totals;
};

/* Raises the size that is counted for the volume `name` to at least `size`. Returns the
 * increase. */
static uint64_t add_size(struct demand *d, const char *name, uint64_t size)
{
    uint64_t *counted = omap_open_record(&d->volumes, slice_of_str(name), sizeof(*counted)), more;

    if (counted == NULL) {
        d->plan.err = -ENOMEM;
        return 0;
    }
    more = size - MIN(size, *counted);
    *counted += more;
    d->disk = sum(d->disk, more);
    return more;
}

/* Returns the most bytes that a copy of the volume takes, with its points. */
static uint64_t size_with_points(const struct service_spec *spec, const struct wanted_volume *w)
{
    struct points_wish wish = points_wish_of(&spec->labels);

    wish.is_to_survive = w->is_to_survive; /* which is false for a cache */
    return w->mirror_size == 0 ? 0 : w->mirror_size + points_wish_space(wish, w->mirror_size);
}

/* A job leaves a volume behind in each slot, also if its tasks run one after the other. */
static void add_mirrors(struct demand *d, const struct service_spec *spec, uint64_t replicas)
{
    const struct replicated_job *job = spec->mode.replicated_job;
    const uint64_t slots =
        job != NULL && job->total_completions != NULL ? *job->total_completions : replicas;
    const struct service service = { .spec = *spec }; /* borrows */
    uint64_t of_slot = 0;

    for (uint64_t slot = 1; slot <= MIN(slots, (uint64_t)SLOTS_READ_MAX); slot++) {
        const struct wanted_volumes all = volumes_of_slot(&d->plan, &service, slot);

        of_slot = 0;
        for (size_t i = 0; i < all.count; i++)
            of_slot =
                sum(of_slot, add_size(d, all.items[i].name, size_with_points(spec, &all.items[i])));
    }
    d->disk = sum(d->disk, product(of_slot, slots - MIN(slots, (uint64_t)SLOTS_READ_MAX)));
}

static void raise_to(struct demand *d, const char *service, uint64_t replicas, uint64_t memory)
{
    struct grant_limits *most =
        omap_open_record(&d->services, slice_of_str(service), sizeof(*most));

    if (most == NULL)
        d->plan.err = -ENOMEM;
    else
        *most =
            (struct grant_limits){ MAX(most->replicas, replicas), MAX(most->memory, memory), 0 };
}

static struct task_memory memory_of(struct demand *d, const struct task_spec *task)
{
    struct task_memory memory;

    if (memory_of_task(task, &memory) < 0)
        d->plan.err = -ENOMEM;
    return memory;
}

static void add_spec(struct demand *d, const struct service_spec *spec)
{
    const uint64_t replicas = replicas_of(d->plan.store, spec);
    const struct task_memory memory = memory_of(d, &spec->task);

    if (memory.lacks_limit && replicas > 0) {
        d->totals.unlimited_count++;
        d->totals.unlimited = spec->name;
    }
    raise_to(d, spec->name, replicas, product(memory.bytes, replicas));
    add_mirrors(d, spec, replicas);
}

/* Counts the service's running tasks, which may need more than its spec asks for. The tasks of an
 * earlier spec stay while an update is paused, or while they are slow to stop. */
static void add_tasks(struct demand *d, const struct service *service)
{
    uint64_t count = 0, memory = 0;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, d->plan.store, &service->id, t) {
        const struct node *n = store_node(d->plan.store, &t->node_id);

        if (t->status.state != TASK_RUNNING || n == NULL || node_is_down(n))
            continue;
        count++;
        memory = sum(memory, memory_of(d, &t->spec).bytes);
    }
    raise_to(d, service->spec.name, count, memory);
}

/* Counts the specs of a deploy in progress, because the leader applies them later, one after the
 * other, without checking the limits again. */
static void add_deploy(struct demand *d, const struct stack *st)
{
    const struct stack_content *c = store_stack_content(d->plan.store, &stack_last(st)->content);

    for (size_t i = 0; c != NULL && i < c->services.count; i++)
        if (c->services.items[i].spec != NULL)
            add_spec(d, c->services.items[i].spec);
}

/* Returns whether the volume belongs to a stack of the grant. A mount need not give its volume the
 * stack's label, so a volume without that label is judged by its name. */
static bool is_of_grant(const struct grant *g, const struct node_volume *v)
{
    for (size_t i = 0; str_is_empty(v->stack) && i < g->scope.stacks.count; i++)
        if (claim_to_object(g->scope.stacks.items[i], v->name) > 0)
            return true;
    return scope_has_stack(g, str_or_empty(v->stack));
}

static void add_volumes(struct demand *d, const struct grant *g)
{
    const struct store *s = d->plan.store;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (scope_has_stack(g, str_or_empty(v->stack)))
            (void)add_size(d, v->name, volume_disk_use(v));
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_volume_list *all = &n->description.volumes.list;

        for (const struct node_volume *v = all->items; v != NULL && v < all->items + all->count;
             v++)
            if (!v->is_removed && is_of_grant(g, v) &&
                store_find_name(s, OBJECT_VOLUME, v->name) == NULL)
                d->disk = sum(d->disk, v->size);
    }
}

static int add_up(const struct store *s, const struct grant *g, const struct scope_request *r,
                  struct totals *out)
{
    struct demand d = { .disk = 0 };
    struct store_iter it;
    int rc;

    plan_init(&d.plan, s, (struct control_time){ 0 }, NULL);
    add_volumes(&d, g);
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        const char *stack = stack_of(&service->spec);

        if (!scope_has_stack(g, stack) || (r->prunes && strcmp(stack, r->stack) == 0) ||
            omap_get(&r->asked, slice_of_str(service->spec.name)) != NULL)
            continue;
        add_spec(&d, &service->spec);
        add_tasks(&d, service);
    }
    STORE_EACH (&it, s, OBJECT_STACK, struct stack, st)
        if (scope_has_stack(g, st->name) && stack_is_deploying(st) &&
            strcmp(st->name, r->stack) != 0)
            add_deploy(&d, st);
    for (const struct omap_node *n = omap_first(&r->asked); n != NULL; n = omap_next(n))
        add_spec(&d, omap_value(n));
    *out = d.totals;
    out->sums.disk = d.disk;
    for (const struct omap_node *n = omap_first(&d.services); n != NULL; n = omap_next(n)) {
        const struct grant_limits *most = omap_value(n);

        out->sums.replicas = sum(out->sums.replicas, most->replicas);
        out->sums.memory = sum(out->sums.memory, most->memory);
    }
    rc = d.plan.err;
    plan_deinit(&d.plan);
    omap_free_records(&d.services);
    omap_free_records(&d.volumes);
    return rc;
}

int scope_add_up(const struct store *s, const struct grant *g, struct grant_limits *out)
{
    struct totals now;
    int rc = add_up(s, g, &(struct scope_request){ .stack = "" }, &now);

    *out = now.sums;
    return rc;
}

/* --- The check */

/* A container without a limit could take all memory of its node, whatever the sum says. */
static int refuse_unlimited(const struct scope_check *sc, const char *service)
{
    return errmsg_set(
        sc->why, ERR_FORBIDDEN,
        "service %s: grant %s has --max-memory, so each container needs a memory limit; "
        "set deploy.resources.limits.memory",
        service, sc->grant->name);
}

static int check_memory_limit(const struct scope_check *sc, const struct service_spec *spec)
{
    const struct service *stored =
        object_service(store_find_name(sc->store, OBJECT_SERVICE, spec->name));
    struct task_memory memory;
    int rc = memory_of_task(&spec->task, &memory);

    if (rc < 0 || (stored != NULL && spec == &stored->spec) || replicas_of(sc->store, spec) == 0)
        return rc;
    if (str_map_get(&spec->labels, LABEL_CANARY_CHECK) != NULL)
        return errmsg_set(sc->why, ERR_FORBIDDEN,
                          "service %s: grant %s has --max-memory, and a check of canaries would "
                          "run without a limit; "
                          "use a health check, or promote the canaries by a command",
                          spec->name, sc->grant->name);
    return memory.lacks_limit ? refuse_unlimited(sc, spec->name) : 0;
}

/* Refuses to raise the sum of memory while a service has no memory limit. Such a service may be an
 * admin's work, or older than the grant. A change that lowers the number of such services passes,
 * so that they can get their limits one after the other. */
static int check_unlimited(const struct scope_check *sc, const struct totals *before,
                           const struct totals *after)
{
    if (sc->grant->limits.memory == 0 || after->sums.memory <= before->sums.memory ||
        after->unlimited_count == 0 || after->unlimited_count < before->unlimited_count)
        return 0;
    return refuse_unlimited(sc, after->unlimited);
}

/* Returns 1 if the sum rises and stays within its limit. */
static int check_sum(const struct scope_check *sc, const char *what, uint64_t unit, uint64_t limit,
                     uint64_t before, uint64_t after)
{
    if (limit == 0 || after <= before)
        return 0;
    if (after <= limit)
        return 1;
    return errmsg_set(sc->why, ERR_FORBIDDEN,
                      "the stacks of grant %s would have %" PRIu64 " %s, and its limit is %" PRIu64
                      "; ask for less, or ask an admin for a grant with a higher limit",
                      sc->grant->name, after / unit + (after % unit != 0), what, limit / unit);
}

static int check_sums(const struct scope_check *sc, struct grant_limits before,
                      struct grant_limits after)
{
    const struct grant_limits *max = &sc->grant->limits;
    int replicas, memory, disk;

    replicas = check_sum(sc, "replicas", 1, max->replicas, before.replicas, after.replicas);
    if (replicas < 0)
        return replicas;
    memory = check_sum(sc, "MiB of memory", MIB, max->memory, before.memory, after.memory);
    if (memory < 0)
        return memory;
    disk = check_sum(sc, "MiB of volumes", MIB, max->disk, before.disk, after.disk);
    return disk < 0 ? disk : replicas + memory + disk > 0;
}

int scope_check_limits(const struct scope_check *sc, const struct scope_request *r)
{
    struct totals before = { .unlimited = NULL }, after = before;
    int rc = 0;

    for (const struct omap_node *n = omap_first(&r->asked);
         rc == 0 && sc->grant->limits.memory != 0 && n != NULL; n = omap_next(n))
        rc = check_memory_limit(sc, omap_value(n));
    if (rc == 0)
        rc = add_up(sc->store, sc->grant, &(struct scope_request){ .stack = "" }, &before);
    if (rc == 0)
        rc = add_up(sc->store, sc->grant, r, &after);
    if (rc == 0)
        rc = check_unlimited(sc, &before, &after);
    return rc < 0 ? rc : check_sums(sc, before.sums, after.sums);
}
