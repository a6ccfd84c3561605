/* chaos/sim/cluster/year_acts.c - Does what an owner does in a year. Each act ends as its command would.
 *
 * Two rules are here:
 *   - A machine whose drain is done can be removed, and takes no needed image with it.
 *   - A slow writer finds space in its volume while two machines have room for it. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/unconst.h"
#include "chaos/sim/cluster/mirrors.h"
#include "chaos/sim/cluster/year.h"
#include "node/manager/orchestrator/one_off.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/shared/object/volume_mirror.h"

#define PATIENCE_NS (60 * NS_PER_S)

typedef void judge_fn(struct world *w);

static struct year_stack *any_stack(struct world *w)
{
    return &w->year->stacks[prng_below(&w->year->prng, w->year->stack_count)];
}

/* --- The way in */

static int create_address(struct admit *a, UNUSED const void *ctx)
{
    return admit_floating_create(a, &(struct floating_address){ .name = unconst("front"),
                                                                .address = unconst("10.0.0.200") });
}

static int declare_balancer(struct admit *a, UNUSED const void *ctx)
{
    const struct cluster *c = store_the_cluster(a->store);
    struct cluster_spec spec;
    int rc;

    CHECK(fields_copy(&cluster_spec_type, &c->spec, &spec) == 0 &&
          str_map_set(&spec.labels, LABEL_WAY_IN, "balancer") == 0);
    rc = admit_cluster_change(a, c->version.index, &(struct cluster_change){ .spec = &spec });
    fields_deinit(&cluster_spec_type, &spec);
    return rc;
}

/* An owner has one way in. */
static void make_way_in(struct world *w, UNUSED judge_fn *judge)
{
    const struct store *s = leading_store(w);

    if (s == NULL || w->year->has_balancer || store_the_cluster(s)->floating.count > 0)
        return;
    if (year_chance(w, 0.6))
        (void)year_ask(w, "address create", create_address, NULL);
    else
        w->year->has_balancer = year_ask(w, "update --way-in", declare_balancer, NULL);
}

/* --- Stacks */

static void deploy(struct world *w, UNUSED judge_fn *judge)
{
    const struct year_stack *stack = any_stack(w);

    stack_deploy(w, stack, year_chance(w, 0.2));
}

static void roll_back(struct world *w, UNUSED judge_fn *judge)
{
    stack_roll_back(w, any_stack(w));
}

static void add_stack(struct world *w, UNUSED judge_fn *judge)
{
    const struct year_stack *stack = NULL;

    if (w->year->stack_count < YEAR_STACKS_MAX)
        stack = year_chance(w, 0.5) ? stack_clone(w, any_stack(w)) : stack_draw(w);
    if (stack != NULL)
        stack_deploy(w, stack, /*is_broken=*/false);
}

static int create_secret(struct admit *a, UNUSED const void *ctx)
{
    struct secret_spec spec = { .name = unconst(YEAR_SECRET),
                                .data = { .ptr = unconst("good"), .len = 4 } };

    return admit_data_create(a, OBJECT_SECRET, &spec, &(struct id){ "" });
}

static int rotate_secret(struct admit *a, UNUSED const void *ctx)
{
    struct rotated result;
    const int rc = admit_data_rotate(a, OBJECT_SECRET,
                                     &store_find_name(a->store, OBJECT_SECRET, YEAR_SECRET)->id,
                                     slice_of_str("better"), &result);

    fields_deinit(&rotated_type, &result);
    return rc;
}

static void change_secret(struct world *w, UNUSED judge_fn *judge)
{
    if (year_ask(w, "secret update", rotate_secret, NULL))
        drill_wait(w, PATIENCE_NS / 3);
}

/* Its client never returns, so the job stays until its lease ends. */
static int create_one_off(struct admit *a, const void *name)
{
    const struct service *s = object_service(store_find_name(a->store, OBJECT_SERVICE, name));
    char *word = unconst("true");
    uint8_t random[ID_RANDOM_LEN];
    struct service job = { 0 };
    struct id node;
    int rc;

    if (s == NULL)
        return errmsg_set(a->err, ERR_NOT_FOUND, "there is no such service");
    prng_bytes(a->ids, random, sizeof(random));
    job.id = id_from_random(random);
    rc = one_off_make(a->store, s, &(struct one_off_command){ .args = { &word, 1 } }, &job, &node,
                      a->err);
    if (rc == 0) {
        job.job_status->last_execution = a->wall;
        rc = revision_begin(&job, NULL,
                            (struct revision_start){ .cause = REVISION_CREATE, .at = a->wall });
    }
    if (rc == 0)
        rc = transaction_create(a->out, OBJECT_SERVICE, service_object(&job));
    fields_deinit(&service_type, &job);
    return rc;
}

static void run_command(struct world *w, UNUSED judge_fn *judge)
{
    char name[16];

    (void)snprintf(name, sizeof(name), "%s_0", any_stack(w)->name);
    (void)year_ask(w, "service run", create_one_off, name);
}

/* --- Volumes */

/* Counts the machines that accept connections, and have room for the volume and its next growth. */
static size_t count_machines_for(const struct world *w, const struct sim_mirrored *v)
{
    size_t count = 0;

    for (unsigned i = 0; i < w->computer_count; i++) {
        const struct computer *c = &w->computers[i];

        count += !c->is_outside && !c->machine.is_closed && !w->is_behind_nat[i] &&
                 mirrors_room(c) > 4 * v->size + GIB;
    }
    return count;
}

static bool is_mounted(const struct world *w, const char *name)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        if (mirror_is_mounted(&w->computers[i], name))
            return true;
    return false;
}

static bool has_space(UNUSED struct world *w, const void *volume)
{
    const struct sim_mirrored *v = volume;

    return v->files + v->size / 5 <= v->size;
}

/* The files grow slowly enough for a volume that has room to keep ahead. */
static void grow(struct world *w, UNUSED judge_fn *judge)
{
    const struct year_stack *stack = any_stack(w);
    const char *name = stack->services[0].volume;
    struct sim_mirrored *v = name[0] == '\0' ? NULL : mirrored_of(w, name);

    for (uint64_t steps = prng_range(&w->year->prng, 2, 12); v != NULL && steps > 0; steps--) {
        if (stack->is_to_survive && stack_runs_anywhere(stack) && count_machines_for(w, v) >= 2 &&
            is_mounted(w, name) && !year_await(w, has_space, v, PATIENCE_NS))
            world_fail(w, "volume %s is full, although two machines have room for it", name);
        if (v->files <= v->size)
            v->files += v->size / 5;
        sim_trace_line(&w->trace, w->clock.now, "owner: %s has %llu of %llu MiB", name,
                       (unsigned long long)(v->files / MIB), (unsigned long long)(v->size / MIB));
        drill_wait(w, 4 * NS_PER_S);
    }
}

struct copies {
    const char *volume;
    uint32_t count;
};

static int set_copies(struct admit *a, const void *copies)
{
    const struct copies *c = copies;

    return admit_volume_mirror(a, c->volume, &(struct mirror_request){ .min_copies = c->count });
}

static void try_two_copies(struct world *w, judge_fn *judge)
{
    const char *name = any_stack(w)->services[0].volume;

    if (!volume_is_mirrored_anywhere(w, name) ||
        !year_ask(w, "volume mirror --min-copies 2", set_copies, &(struct copies){ name, 2 }))
        return;
    judge(w);
    (void)year_ask(w, "volume mirror --min-copies 1", set_copies, &(struct copies){ name, 1 });
}

/* --- Machines */

struct node_change {
    const struct computer *computer;
    enum availability availability;
    bool demotes;
};

static int update_node(struct admit *a, const void *change)
{
    const struct node_change *c = change;
    const struct node *n = store_node(a->store, &c->computer->cert.node);
    struct node_spec spec = n->spec; /* borrows */

    spec.availability = c->availability;
    spec.role = c->demotes ? ROLE_WORKER : spec.role;
    return admit_node_update(a, &n->id, n->version.index, &spec);
}

static bool drain(struct computer *c)
{
    return year_ask(c->world, "drain", update_node,
                    &(struct node_change){ c, AVAILABILITY_DRAIN, false }) &&
           year_follow(c->world, "drain", c->hostname);
}

static void activate(struct computer *c)
{
    (void)year_ask(c->world, "activate", update_node,
                   &(struct node_change){ c, AVAILABILITY_ACTIVE, false });
}

static void drain_for_a_while(struct world *w, judge_fn *judge)
{
    struct computer *c = year_any_machine(w);

    (void)drain(c);
    judge(w);
    activate(c);
}

static const struct node *node_of(struct world *w, const struct computer *c)
{
    const struct store *s = leading_store(w);

    return s == NULL || c->is_outside ? NULL : store_node(s, &c->cert.node);
}

static bool is_ready(struct world *w, const void *computer)
{
    const struct computer *c = computer;
    const struct node *n = node_of(w, c);

    return n != NULL && n->status.state == NODE_READY && !n->description.stopped &&
           c->daemon != NULL && !c->daemon->stopping;
}

static bool has_stopped(UNUSED struct world *w, const void *computer)
{
    return ((const struct computer *)computer)->daemon == NULL;
}

static void reboot(struct world *w, UNUSED judge_fn *judge)
{
    struct computer *c = year_any_machine(w);

    daemon_shut_down(c);
    (void)year_await(w, is_ready, c, 3 * PATIENCE_NS);
}

/* The daemons restart one after the other, with the same version. */
static void upgrade(struct world *w, UNUSED judge_fn *judge)
{
    for (unsigned i = 0; i < w->computer_count; i++) {
        struct computer *c = &w->computers[i];

        if (c->is_outside)
            continue;
        daemon_stop(c);
        (void)year_await(w, has_stopped, c, PATIENCE_NS);
        daemon_start(c);
        (void)year_await(w, is_ready, c, PATIENCE_NS);
    }
}

static bool is_worker(struct world *w, const void *computer)
{
    const struct node *n = node_of(w, computer);

    return n != NULL && n->manager == NULL &&
           manager_of(((const struct computer *)computer)->daemon) == NULL;
}

static bool is_down(struct world *w, const void *computer)
{
    const struct node *n = node_of(w, computer);

    return n != NULL && n->status.state == NODE_DOWN;
}

static int remove_node(struct admit *a, const void *computer)
{
    return admit_node_remove(a, &((const struct computer *)computer)->cert.node, ADMIT_CAREFUL);
}

static bool is_only_on(const struct computer *c, const char *image)
{
    for (unsigned i = 0; i < c->world->computer_count; i++) {
        const struct computer *other = &c->world->computers[i];

        if (!other->is_outside &&
            (omap_get(&other->images, slice_of_str(image)) != NULL) != (other == c))
            return false;
    }
    return strstr(image, IMAGE_WITHOUT_REGISTRY) != NULL;
}

static void check_images_stay(const struct computer *c, const struct store *s)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (is_only_on(c, service->spec.task.container->image))
            world_fail(c->world, "the drain of %s is done, but only it has the image of %s",
                       c->hostname, service->spec.name);
}

/* The new machine stands where the old one stood. */
static bool add_successor(struct computer *old, struct computer *next)
{
    struct world *w = old->world;

    w->is_behind_nat[next->index] = w->is_behind_nat[old->index];
    next->machine.site = old->machine.site;
    next->machine.is_closed = old->machine.is_closed;
    next->lan.no_carrier_until = old->lan.no_carrier_until;
    joins_as(next, old->is_manager ? ROLE_MANAGER : ROLE_WORKER);
    joins_begin(next, 100);
    return year_await(w, is_ready, next, PATIENCE_NS);
}

static void replace_machine(struct world *w, judge_fn *judge)
{
    struct computer *old = year_any_machine(w);

    if (w->year->machines_used == w->computer_count ||
        !add_successor(old, &w->computers[w->year->machines_used++]))
        return;
    judge(w);
    if (!drain(old) || leading_store(w) == NULL) {
        activate(old);
        return;
    }
    check_images_stay(old, leading_store(w));
    if (!year_ask(w, "demote", update_node,
                  &(struct node_change){ old, AVAILABILITY_DRAIN, true }) ||
        !year_await(w, is_worker, old, PATIENCE_NS))
        return;
    power_off(old, DISK_MEM_KEEP);
    if (!year_await(w, is_down, old, PATIENCE_NS) || !year_ask(w, "node rm", remove_node, old)) {
        power_on(old);
        return;
    }
    old->is_outside = true;
    w->result.tallies[TALLY_REPLACED_MACHINES]++;
}

/* --- The year */

void year_prepare(struct world *w)
{
    drill_wait(w, 6 * NS_PER_S); /* until the nodes have reported their disks */
    drill_request(w, create_secret, NULL);
    if (year_chance(w, 0.8))
        make_way_in(w, NULL);
    for (unsigned i = 0; i < 2 && !w->result.failed; i++)
        stack_deploy(w, stack_draw(w), /*is_broken=*/false);
}

void year_act(struct world *w, judge_fn *judge)
{
    static const struct {
        unsigned weight;
        void (*act)(struct world *w, judge_fn *judge);
    } acts[] = {
        { 4, deploy },         { 2, roll_back },   { 2, add_stack },
        { 1, change_secret },  { 1, run_command }, { 4, grow },
        { 1, try_two_copies }, { 1, make_way_in }, { 2, drain_for_a_while },
        { 2, reboot },         { 1, upgrade },     { 2, replace_machine },
    };
    uint64_t sum = 0, drawn;
    size_t i = 0;

    if (year_theme(&w->options) == THEME_SMALL_DISKS && year_chance(w, 0.5)) {
        grow(w, judge);
        return;
    }
    for (size_t k = 0; k < ARRAY_LEN(acts); k++)
        sum += acts[k].weight;
    for (drawn = prng_below(&w->year->prng, sum); drawn >= acts[i].weight; i++)
        drawn -= acts[i].weight;
    acts[i].act(w, judge);
}
