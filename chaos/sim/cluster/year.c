/* chaos/sim/cluster/year.c - Draws a cluster of unequal machines, and compares the verdicts of `shoal survival` with
 * real losses. The rules:
 *   - A stack works again, with all its data, after each loss that is said to cost it at most seconds.
 *   - It also does, whatever the verdict, if the machines would allow that.
 *   - An image that a service needs, and that no registry has, is on two machines.
 *
 * A verdict other than "survives" is needlessly gloomy if the stack has survived every loss. */
#include "chaos/sim/cluster/year.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/sys/clock.h"
#include "chaos/sim/cluster/mirrors.h"
#include "node/manager/operations/operations.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/survival/survival.h"
#include "node/shared/object/volume_mirror.h"

#define REPORTS_NS   (12 * NS_PER_S) /* two ticks of each daemon */
#define OPERATION_NS (90 * NS_PER_S)
#define ROOMY_BYTES  (8 * GIB)
#define FOR_EVER_NS  (UINT64_C(400) * 24 * 3600 * NS_PER_S)

/* --- The machines */

enum year_theme year_theme(const struct cluster_options *o)
{
    return o->seed % 6 == 2 ? THEME_OWN_SITES : o->seed % 6 == 0 ? THEME_SMALL_DISKS : THEME_NONE;
}

void year_narrow(struct cluster_options *o)
{
    static const uint64_t sizes[] = { 1, 2, 3, 3, 3, 3, 4, 4, 4, 5, 5 };
    struct prng root, p;
    uint64_t machines;

    if (o->year == 0)
        return;
    prng_init(&root, o->seed);
    p = prng_fork(&root, "year");
    machines = sizes[prng_below(&p, ARRAY_LEN(sizes))];
    if (year_theme(o) != THEME_NONE)
        machines = 3;
    *o = (struct cluster_options){ .seed = o->seed,
                                   .text = o->text,
                                   .year = o->year,
                                   .computers = machines + YEAR_SPARES,
                                   .joiners = YEAR_SPARES,
                                   .managers = machines < 3 || prng_chance(&p, 0.1)    ? 1
                                               : machines == 5 && prng_chance(&p, 0.4) ? 5
                                                                                       : 3,
                                   .delay_us = o->delay_us,
                                   .disk_us = o->disk_us,
                                   .key_period_s = 12 * 3600 };
}

bool year_chance(struct world *w, double chance)
{
    return prng_chance(&w->year->prng, chance);
}

/* The first machine is open to all, or nobody could join it. */
static void draw_place(struct computer *c)
{
    struct world *w = c->world;

    w->is_behind_nat[c->index] = year_chance(w, 0.45);
    c->machine.site = w->is_behind_nat[c->index] ? (unsigned)prng_range(&w->year->prng, 1, 2) : 0;
    if (year_theme(&w->options) == THEME_OWN_SITES) {
        w->is_behind_nat[c->index] = true;
        c->machine.site = c->index;
    }
    c->machine.is_closed = !w->is_behind_nat[c->index] && year_chance(w, 0.3);
    if (w->is_behind_nat[c->index])
        c->lan.no_carrier_until = MONO_NEVER; /* it is not on the LAN of the floating address */
}

static void draw_machine(struct computer *c)
{
    struct world *w = c->world;
    struct year *y = w->year;

    c->machine.disk = year_chance(w, 0.2) ? prng_range(&y->prng, 400, 1500) * MIB
                                          : prng_range(&y->prng, 10, 80) * GIB;
    if (year_theme(&w->options) == THEME_SMALL_DISKS)
        c->machine.disk = prng_range(&y->prng, 400, 700) * MIB;
    c->machine.memory = year_chance(w, 0.2) ? GIB : prng_range(&y->prng, 4, 8) * GIB;
    c->machine.has_files = c->index == 0 || year_chance(w, 0.5);
    c->machine.has_device = c->index == 0 || year_chance(w, 0.5);
    c->machine.is_far_from_server = c->index != 0 && year_chance(w, 0.4);
    c->options.allows_privileged = c->index == 0 || year_chance(w, 0.5);
    c->options.allowed_devices = year_chance(w, 0.7) ? &y->devices : NULL;
}

void year_build(struct world *w)
{
    struct year *y;
    bool is_scattered;

    if (w->options.year == 0)
        return;
    y = w->year = calloc(1, sizeof(*y));
    CHECK(y != NULL);
    *y = (struct year){ .prng = prng_fork(&w->workload, "year"),
                        .machines_used = w->founder_count,
                        .device = SIM_DEVICE,
                        .device_item = y->device,
                        .devices = { &y->device_item, 1 } };
    is_scattered = year_chance(w, 0.4) || year_theme(&w->options) == THEME_OWN_SITES;
    for (unsigned i = 0; i < w->computer_count; i++) {
        draw_machine(&w->computers[i]);
        if (is_scattered && i > 0 && i < w->founder_count)
            draw_place(&w->computers[i]);
    }
    mirrors_open(w);
}

void year_deinit(struct world *w)
{
    free(w->year);
}

struct computer *year_any_machine(struct world *w)
{
    struct computer *c;

    do
        c = &w->computers[prng_below(&w->year->prng, w->year->machines_used)];
    while (c->is_outside);
    return c;
}

/* --- The owner's commands */

bool year_await(struct world *w, bool (*is_met)(struct world *w, const void *ctx), const void *ctx,
                mono_ns within)
{
    const mono_ns limit = w->clock.now + within;

    while (!is_met(w, ctx)) {
        if (w->result.failed || w->clock.now >= limit)
            return false;
        drill_wait(w, 500 * NS_PER_MS);
    }
    return true;
}

bool year_ask(struct world *w, const char *what, int (*admit)(struct admit *a, const void *ctx),
              const void *ctx)
{
    struct errmsg why;
    const bool is_accepted = drill_try(w, admit, ctx, &why);

    sim_trace_line(&w->trace, w->clock.now, "owner: %s: %s", what,
                   is_accepted ? "accepted" : why.text);
    return is_accepted;
}

static wall_ns wall_time(struct daemon *leader)
{
    struct sim_loop *before = loop_enter(&leader->loop);
    const wall_ns now = clock_wall();

    loop_leave(before);
    return now;
}

static enum outcome_state state_of(struct world *w, const char *id)
{
    struct daemon *leader = leading_daemon(w);
    struct operation op = { 0 };
    enum outcome_state state;

    if (leader == NULL)
        return OUTCOME_IN_PROGRESS;
    CHECK(operations_get(leading_store(w), wall_time(leader), ACCESS_ADMIN, id, &op,
                         &(struct errmsg){ "" }) == 0);
    state = op.state;
    fields_deinit(&operation_type, &op);
    return state;
}

static bool has_ended(struct world *w, const void *id)
{
    return state_of(w, id) != OUTCOME_IN_PROGRESS;
}

bool year_follow(struct world *w, const char *kind, const char *target)
{
    char id[64];
    bool is_done;

    (void)snprintf(id, sizeof(id), "%s:%s", kind, target);
    is_done = year_await(w, has_ended, id, OPERATION_NS) && state_of(w, id) == OUTCOME_DONE;
    sim_trace_line(&w->trace, w->clock.now, "owner: %s is %s", id, is_done ? "done" : "not done");
    return is_done;
}

/* --- What the machines would allow */

static bool reaches_all(const struct computer *c)
{
    for (unsigned i = 0; i < c->world->computer_count; i++) {
        const struct computer *other = &c->world->computers[i];

        if (other != c && !other->is_outside && !computer_may_dial(c, other) &&
            !computer_may_dial(other, c))
            return false;
    }
    return true;
}

/* Whether clients would still get to a machine, and writes would not wait for a second copy. */
static bool is_set_up_to_survive(const struct world *w, const struct store *s,
                                 const struct year_stack *stack, size_t on_lan)
{
    const struct volume *v =
        object_volume(store_find_name(s, OBJECT_VOLUME, stack->services[0].volume));
    const bool has_way_in =
        w->year->has_balancer || (store_the_cluster(s)->floating.count > 0 && on_lan >= 2);

    for (size_t i = 0; i < stack->count; i++)
        if (stack->services[i].has_port && !has_way_in)
            return false;
    return stack->is_to_survive && stack_runs_anywhere(stack) &&
           !(v != NULL && volume_is_mirrored(v) && v->mirror->set.needs_both);
}

/* Files that have outgrown their volume need a disk that can hold them. */
static uint64_t room_needed(struct world *w, const struct year_stack *stack)
{
    const char *name = stack->services[0].volume;
    const struct sim_mirrored *v = name[0] == '\0' ? NULL : mirrored_of(w, name);

    return v != NULL && v->files > v->size ? MAX(v->files, ROOMY_BYTES) : ROOMY_BYTES;
}

/* Three managers and two roomy, active machines suffice, if of any two machines one can dial the other. The rest may be
 * tiny, or only vote. This looks at what the owner has chosen, and never at where Shoal has put things. */
static bool could_survive(struct world *w, const struct year_stack *stack)
{
    const struct store *s = leading_store(w);
    size_t roomy = 0, on_lan = 0;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct computer *c = computer_by_id(w, &n->id);
        const bool is_active = n->spec.availability == AVAILABILITY_ACTIVE;

        if (c == NULL || !c->powered || !reaches_all(c))
            return false;
        roomy += is_active && mirrors_room(c) > room_needed(w, stack);
        on_lan += is_active && !w->is_behind_nat[c->index];
    }
    return nodes_count_managers(s) >= 3 && roomy >= 2 && is_set_up_to_survive(w, s, stack, on_lan);
}

/* --- Verdicts */

static const struct stack_survival *row_of(const struct survival *all,
                                           const struct year_stack *stack)
{
    for (size_t i = 0; i < all->stacks.count; i++)
        if (strcmp(all->stacks.items[i].name, stack->name) == 0)
            return &all->stacks.items[i];
    return NULL;
}

/* NULL: it is said to cost nothing. */
static const struct stack_loss *loss_of(const struct stack_survival *row, const struct computer *c)
{
    for (size_t i = 0; i < row->losses.count; i++)
        if (id_equal(&row->losses.items[i].node_id, &c->cert.node))
            return &row->losses.items[i];
    return NULL;
}

/* A row of the table is a promise too, unless something about the whole stack is not known. */
static bool promises(const struct stack_survival *row, const struct computer *c)
{
    return row->unknown.count == 0 &&
           (loss_of(row, c) == NULL || loss_of(row, c)->cost < COST_OUTAGE);
}

static const char *reason_of(const struct stack_survival *row)
{
    for (size_t i = 0; i < row->losses.count; i++)
        if (row->losses.items[i].cost >= COST_OUTAGE)
            return row->losses.items[i].reason;
    return row->unknown.count > 0 ? row->unknown.items[0] : "";
}

static void count_verdict(struct world *w, const struct stack_survival *row, bool has_failed)
{
    const bool is_gloomy = row->verdict != VERDICT_SURVIVES && !has_failed;

    w->result.tallies[TALLY_VERDICTS]++;
    w->result.tallies[TALLY_SURVIVALS] += row->verdict == VERDICT_SURVIVES;
    w->result.tallies[TALLY_GLOOMY] += is_gloomy;
    sim_trace_number(&w->trace, (uint64_t)row->verdict << 1 | has_failed);
    sim_trace_line(&w->trace, w->clock.now, "verdict on %s%s: %s: %s", row->name,
                   is_gloomy ? ", needlessly gloomy" : "",
                   enum_text(&survival_verdict_names, (int)row->verdict), reason_of(row));
}

static void compare(struct world *w, const struct survival *all)
{
    bool has_failed[YEAR_STACKS_MAX] = { false };

    for (unsigned i = 0; i < w->computer_count && !w->result.failed; i++) {
        struct computer *c = &w->computers[i];
        struct trial trial;

        if (c->is_outside)
            continue;
        trial = trial_of_loss(c);
        for (size_t k = 0; k < w->year->stack_count; k++) {
            const struct stack_survival *row = row_of(all, &w->year->stacks[k]);

            if (row == NULL || trial.failures[k].text[0] == '\0')
                continue;
            has_failed[k] = true;
            if (promises(row, c))
                world_fail(w, "the loss of %s is said to cost %s at most seconds, but %s",
                           c->hostname, row->name, trial.failures[k].text);
            else if (could_survive(w, &w->year->stacks[k]))
                world_fail(w, "these machines would let %s survive the loss of %s, but %s: %s",
                           row->name, c->hostname, trial.failures[k].text, reason_of(row));
        }
    }
    for (size_t k = 0; k < w->year->stack_count; k++)
        if (row_of(all, &w->year->stacks[k]) != NULL)
            count_verdict(w, row_of(all, &w->year->stacks[k]), has_failed[k]);
}

static size_t count_holders(const struct world *w, const char *image)
{
    size_t count = 0;

    for (unsigned i = 0; i < w->computer_count; i++)
        count += !w->computers[i].is_outside &&
                 omap_get(&w->computers[i].images, slice_of_str(image)) != NULL;
    return count;
}

/* A machine with less room may rightly get no copy. */
static size_t count_roomy_machines(const struct world *w, const struct store *s)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        count += node_takes_tasks(n) && computer_by_id(w, &n->id) != NULL &&
                 mirrors_room(computer_by_id(w, &n->id)) > GIB;
    return count;
}

static void check_images(struct world *w, const struct store *s)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        const char *image = service->spec.task.container->image;

        if (strstr(image, IMAGE_WITHOUT_REGISTRY) != NULL &&
            count_holders(w, image) < MIN(count_roomy_machines(w, s), (size_t)2))
            world_fail(w, "the image %s of %s is not on two machines", image, service->spec.name);
    }
}

static void judge(struct world *w)
{
    struct survival all = { 0 };
    struct daemon *leader;

    drill_wait(w, REPORTS_NS + prng_below(&w->year->prng, REPORTS_NS));
    leader = leading_daemon(w);
    if (leader == NULL || w->result.failed)
        return; /* the command fails */
    CHECK(survival_rehearse(leading_store(w), wall_time(leader), SURVIVAL_OF_ALL, &all) == 0);
    compare(w, &all);
    check_images(w, leading_store(w));
    fields_deinit(&survival_type, &all);
}

void year_run(struct world *w)
{
    w->healing = true;                          /* nothing goes wrong by chance */
    w->calm_since = w->clock.now + FOR_EVER_NS; /* the rules for a calm cluster do not apply */
    year_prepare(w);
    judge(w);
    for (uint64_t i = 0; i < w->options.year && !w->result.failed; i++) {
        year_act(w, judge);
        judge(w);
    }
}
