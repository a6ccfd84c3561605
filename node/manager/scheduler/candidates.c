/* node/manager/scheduler/candidates.c - Counts what each node has, and prepares what all tasks of one spec
 * share, before schedule.c compares the nodes. */
#include "node/manager/scheduler/schedule.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "node/manager/claims/claims.h"
#include "node/manager/scheduler/impl.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/programs.h"
#include "node/shared/object/stack.h"

#define RECENT_FAILURE_NS   (INT64_C(5) * 60 * 1000000000)
#define RECENT_FAILURES_MAX 5
#define BLOCK_NODES_MAX     32
#define MIRRORS_TRIED_MAX   32 /* mirrors rated per holder; bounds the work in a large cluster */

/* --- Counting */

void candidate_count_task(struct candidate *c, const struct task *t)
{
    const struct resources *r = reservations(t);

    c->tasks++;
    generic_pool_take(&c->generic, t);
    if (r != NULL) {
        c->cpus_left -= r->nano_cpus;
        c->memory_left -= r->memory_bytes;
    }
}

static void count_stopping(struct candidate *c)
{
    c->tasks -= c->tasks > 0;
}

static int compare_with_candidate(const void *id, const void *candidate)
{
    return id_cmp(id, &((const struct candidate *)candidate)->node->id);
}

struct candidate *schedule_candidate(struct schedule *s, const struct id *node)
{
    return bsearch(node, s->candidates, s->candidate_count, sizeof(*s->candidates),
                   compare_with_candidate);
}

/* Corrects the nodes' loads, which come from the store, for the tasks that have ended in this
 * plan. Nothing has to be added, because the plan has not placed a task yet. */
static void subtract_ended(struct schedule *s, struct plan *p)
{
    for (const struct omap_node *n = omap_first(&p->changed[OBJECT_TASK]); n != NULL;
         n = omap_next(n)) {
        const struct task *t, *stored;
        struct candidate *c;
        struct id id = omap_key_id(n);

        t = plan_get_task(p, &id);
        stored = t != NULL && task_holds_resources(t) ? NULL : store_task(p->store, &id);
        c = stored != NULL && task_holds_resources(stored) ? schedule_candidate(s, &stored->node_id)
                                                           : NULL;
        if (c != NULL)
            node_load_subtract(&c->load, stored);
    }
}

static void count_candidate(struct plan *p, struct candidate *c)
{
    const struct resources *has = &c->node->description.resources;
    struct node_iter it;

    c->is_avoided = node_has_effect(c->node, EFFECT_AVOID);
    c->tasks = c->load.live;
    c->cpus_left = (int64_t)((uint64_t)has->nano_cpus - c->load.nano_cpus);
    c->memory_left = (int64_t)((uint64_t)has->memory_bytes - c->load.memory_bytes);
    generic_pool_init(&c->generic, p, c->node);
    if (c->load.with_generic == 0)
        return;
    for (const struct task *t = candidate_first_task(p, c, &it); t != NULL;
         t = candidate_next_task(p, &it))
        if (task_holds_resources(t))
            generic_pool_take(&c->generic, t);
}

struct schedule *schedule_new(struct plan *p)
{
    struct objects_view nodes = plan_all(p, OBJECT_NODE);
    struct schedule *s = arena_alloc(&p->arena, 1, sizeof(*s));

    if (s != NULL) {
        s->candidates = arena_alloc(&p->arena, nodes.count + 1, sizeof(*s->candidates));
        s->blocks = arena_alloc(&p->arena, nodes.count + 1, sizeof(*s->blocks));
    }
    if (s == NULL || s->candidates == NULL || s->blocks == NULL) {
        p->err = -ENOMEM;
        return NULL;
    }
    for (size_t i = 0; i < nodes.count; i++) {
        s->candidates[i].node = object_node(nodes.items[i]);
        s->candidates[i].load = store_load_of(p->store, &nodes.items[i]->id);
    }
    s->candidate_count = nodes.count;
    subtract_ended(s, p);
    for (size_t i = 0; i < nodes.count; i++)
        count_candidate(p, &s->candidates[i]);
    failover_room_keep(s, p);
    return s;
}

/* Returns how much a recent failure of the task counts against its node. The scheduler avoids a
 * node whose sum reaches RECENT_FAILURES_MAX. A task that has failed counts 1, since its program
 * may be at fault. A task that the node has rejected counts in full, since the node lacks
 * something, such as room for the image. */
static size_t count_failure(const struct plan *p, const struct task *t)
{
    if (p->now.wall - t->status.timestamp >= RECENT_FAILURE_NS)
        return 0;
    if (!task_has_failed(&t->status))
        return 0;
    /* A node that lacks the source of a bind mount counts in full too. That shows only when the
     * task starts, so the task's state is "failed" rather than "rejected". */
    return t->status.state == TASK_REJECTED || task_lacked_bind_source(&t->status)
               ? RECENT_FAILURES_MAX
               : 1;
}

static int compare_seats(const void *a, const void *b)
{
    const struct seat *x = a, *y = b;

    return (x->slot > y->slot) - (x->slot < y->slot);
}

/* --- The tasks of a node */

void candidate_add_arrival(struct plan *p, struct candidate *c, const struct task *t)
{
    const struct task *stored = store_task(p->store, &t->id);
    struct arrival *a;

    if (stored != NULL && id_equal(&stored->node_id, &c->node->id))
        return;
    a = arena_alloc(&p->arena, 1, sizeof(*a));
    if (a == NULL) {
        p->err = -ENOMEM;
        return;
    }
    *a = (struct arrival){ .task_id = t->id, .next = c->arrivals };
    c->arrivals = a;
}

const struct task *candidate_next_task(struct plan *p, struct node_iter *it)
{
    const struct task *t = NULL;

    for (; t == NULL && it->stored != NULL; it->stored = store_next_task(&it->it))
        t = object_task(plan_current(p, OBJECT_TASK, task_object(it->stored)));
    for (; t == NULL && it->arrival != NULL; it->arrival = it->arrival->next)
        t = plan_get_task(p, &it->arrival->task_id);
    return t;
}

const struct task *candidate_first_task(struct plan *p, const struct candidate *c,
                                        struct node_iter *it)
{
    it->stored = store_first_of_node(p->store, &c->node->id, &it->it);
    it->arrival = c->arrivals;
    return candidate_next_task(p, it);
}

/* --- Counting the tasks of a service */

/* Returns whether this pass has told the task to stop. The nodes' task counts were taken from
 * the store, so they still include such a task. */
static bool stops_in_this_pass(const struct plan *p, const struct task *t)
{
    const struct task *stored =
        task_holds_resources(t) && !task_is_live(t) ? plan_stored_task(p, t) : NULL;

    return stored != NULL && task_is_live(stored);
}

bool schedule_needs_task(struct plan *p, const struct task *t)
{
    if (count_failure(p, t) > 0)
        plan_wake_at(p, t->status.timestamp + RECENT_FAILURE_NS);
    return t->status.state <= TASK_PENDING || count_failure(p, t) > 0 || stops_in_this_pass(p, t);
}

void schedule_forget_service(struct schedule *s)
{
    s->service = (struct id){ "" };
}

/* Both the candidates and the focus have the nodes in the order of their ids. */
static void count_outside_focus(struct schedule *s, const struct focus *focus)
{
    struct candidate *c = s->candidates, *end = c + s->candidate_count;

    for (const struct omap_node *n = omap_first(focus->tasks_on_nodes); n != NULL;
         n = omap_next(n)) {
        const struct id node = omap_key_id(n);

        while (c < end && id_cmp(&c->node->id, &node) < 0)
            c++;
        if (c < end && id_equal(&c->node->id, &node))
            c->service_tasks += *(const size_t *)omap_value(n);
    }
}

/* Counts the service's tasks on each node. The counts are kept until a task of another service
 * is placed. */
void schedule_count_service(struct schedule *s, struct plan *p, const struct id *service)
{
    struct tasks_view tasks;

    if (id_equal(&s->service, service))
        return;
    s->service = *service;
    s->is_prepared = false;
    s->has_failures = false;
    for (size_t i = 0; i < s->candidate_count; i++) {
        s->candidates[i].service_tasks = 0;
        s->candidates[i].has_failed = false;
    }
    if (plan_focus_on(p, service) != NULL)
        count_outside_focus(s, p->focus);
    tasks = plan_tasks_in_focus(p, service);
    s->seats = arena_alloc(&p->arena, tasks.count + 1, sizeof(*s->seats));
    s->homes = arena_alloc(&p->arena, tasks.count + 1, sizeof(*s->homes));
    s->seat_count = s->home_count = 0;
    if (s->seats == NULL || s->homes == NULL) {
        p->err = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        struct candidate *c = schedule_candidate(s, &t->node_id);

        if (c == NULL)
            continue;
        if (task_is_live(t) && !task_state_is_terminal(t->status.state)) {
            s->seats[s->seat_count++] = (struct seat){ .slot = t->slot, .candidate = c };
            c->service_tasks++;
        }
        if (stops_in_this_pass(p, t))
            count_stopping(c);
        if (count_failure(p, t) > 0)
            c->has_failed = s->has_failures = true;
    }
    qsort(s->seats, s->seat_count, sizeof(*s->seats), compare_seats);
    home_find_all(s, p, &tasks);
}

static void set_replaced(const struct schedule *s, struct candidate *c, size_t count)
{
    for (size_t d = 0; d < s->preferences; d++)
        *c->spread[d] = *c->spread[d] + c->replaced - count;
    c->replaced = count;
    c->block->has_best = false;
}

/* Leaves the running tasks of the slot of `t` out of their nodes' counts (MARK), or counts them
 * again (UNMARK). Otherwise a start-first update would avoid the node of the task that it
 * replaces, and unbalance the service. Tasks of global services have no slot, and never move. */
void schedule_mark_replaced(struct schedule *s, const struct task *t, enum marking how)
{
    size_t first = 0, end = s->seat_count;

    if (t->slot == 0)
        return;
    while (first < end) {
        size_t middle = first + (end - first) / 2;

        if (s->seats[middle].slot < t->slot)
            first = middle + 1;
        else
            end = middle;
    }
    for (; first < s->seat_count && s->seats[first].slot == t->slot; first++) {
        struct candidate *c = s->seats[first].candidate;

        set_replaced(s, c, how == MARK ? c->replaced + 1 : 0);
    }
}

/* A global service's task belongs to one node. */
static bool may_go_to(const struct task *t, const struct candidate *c)
{
    return id_is_none(&t->node_id) || id_equal(&t->node_id, &c->node->id);
}

/* --- Preparation that all tasks of one spec share */

const char *spread_value(const struct placement_preference *preference, const struct node *n)
{
    const char *key = preference->spread == NULL ? NULL : preference->spread->descriptor;
    const char *value = NULL;

    if (str_is_empty(key))
        return "";
    if (strncmp(key, "node.labels.", 12) == 0)
        value = str_map_get(&n->spec.labels, key + 12);
    else if (strncmp(key, "engine.labels.", 14) == 0)
        value = str_map_get(&n->description.engine.labels, key + 14);
    return value == NULL ? "" : value;
}

struct spread_entry {
    size_t parent; /* its group by the earlier preferences */
    const char *value;
    struct candidate *candidate;
};

static int compare_spread(const void *a, const void *b)
{
    const struct spread_entry *x = a, *y = b;

    return x->parent != y->parent ? (x->parent > y->parent) - (x->parent < y->parent)
                                  : strcmp(x->value, y->value);
}

/* Applies the spread preference number `depth`: divides each group of nodes that the earlier
 * preferences have formed by the nodes' values for this preference. Each new group gets a
 * counter of its tasks from `loads`, which must have one zeroed entry for each node. */
static void divide_groups(struct spread_entry *entries, size_t count, size_t depth, size_t *loads)
{
    size_t group = 0;

    qsort(entries, count, sizeof(*entries), compare_spread);
    for (size_t i = 0; i < count; i++) {
        bool is_last = i + 1 == count || compare_spread(&entries[i], &entries[i + 1]) != 0;

        entries[i].candidate->spread[depth] = &loads[group];
        loads[group] += entries[i].candidate->service_tasks;
        entries[i].parent = group;
        group += is_last;
    }
}

static void add_to_block(struct schedule *s, struct candidate *c, bool begins_group)
{
    if (begins_group || s->blocks[s->block_count - 1].count == BLOCK_NODES_MAX)
        s->blocks[s->block_count++] = (struct block){ .first = NULL };
    c->block = &s->blocks[s->block_count - 1];
    c->next = c->block->first;
    c->block->first = c;
    c->block->count++;
}

void schedule_group_nodes(struct schedule *s, struct plan *p, const struct placement *placement)
{
    size_t count = s->candidate_count, depths = placement->preferences.count;
    struct spread_entry *entries = calloc(count + 1, sizeof(*entries));
    size_t **counters = arena_alloc(&p->arena, count * depths + 1, sizeof(*counters));
    size_t *loads = arena_alloc(&p->arena, count * depths + 1, sizeof(*loads));

    if (entries == NULL || counters == NULL || loads == NULL) {
        free(entries);
        p->err = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < count; i++) {
        entries[i].candidate = &s->candidates[i];
        s->candidates[i].spread = counters + i * depths;
    }
    for (size_t d = 0; d < depths; d++) {
        for (size_t i = 0; i < count; i++)
            entries[i].value =
                spread_value(&placement->preferences.items[d], entries[i].candidate->node);
        divide_groups(entries, count, d, loads + d * count);
    }
    s->block_count = 0;
    for (size_t i = 0; i < count; i++)
        add_to_block(s, entries[i].candidate, i == 0 || entries[i].parent != entries[i - 1].parent);
    s->preferences = depths;
    free(entries);
}

/* Adds up, for each node, the recent failures of tasks with this spec. Failures with another
 * spec are ignored, because that spec may have been the cause, as with a wrong image. */
void schedule_count_failures(struct schedule *s, struct plan *p, const struct task_spec *spec)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, &s->service);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        size_t weight = count_failure(p, t);
        struct candidate *c = weight > 0 ? schedule_candidate(s, &t->node_id) : NULL;

        if (c != NULL && fields_equal(&task_spec_type, &t->spec, spec))
            c->spec_failed += weight;
    }
}

bool candidate_keeps_failing(const struct candidate *c)
{
    return c->spec_failed >= RECENT_FAILURES_MAX || c->lacks_mirrors || c->lacks_program ||
           c->is_avoided;
}

/* Rates candidate node `index` as a volume's holder. Tries up to MIRRORS_TRIED_MAX other nodes as
 * the mirror, and returns the best rating. If no node can take the mirror, the candidate stands in
 * for the mirror too, so that it still gets a rating. */
static struct pair_rating rate_holder(const struct schedule *s, const struct pairs *all,
                                      size_t index)
{
    const struct node *holder = s->candidates[index].node;
    struct pair_rating best = pair_rate(all, holder, holder);
    size_t tried = 0;

    for (size_t i = 1; i < s->candidate_count && tried < MIRRORS_TRIED_MAX; i++) {
        const struct candidate *c = &s->candidates[(index + i) % s->candidate_count];
        struct pair_rating rating;

        if (c->misfit != FILTER_COUNT || c->lacks_mirrors || !node_takes_tasks(c->node))
            continue;
        rating = pair_rate(all, holder, c->node);
        if (tried++ == 0 || pair_compare(&rating, &best) < 0)
            best = rating;
    }
    return best;
}

/* Whether the node lacks a program for the backups of the task's volumes, or for its init. */
static bool lacks_program(const struct node_problems *problems, const struct service *service,
                          const struct wanted_volumes *volumes)
{
    const struct task_container *c = service == NULL ? NULL : service->spec.task.container;

    return c != NULL && problems->missing_programs.count > 0 &&
           ((volumes->count > 0 &&
             outside_programs_include(&problems->missing_programs, PROGRAM_FOR_BACKUPS) &&
             str_map_get(&service->spec.labels, LABEL_BACKUP_REPOSITORY) != NULL) ||
            (outside_programs_include(&problems->missing_programs, PROGRAM_FOR_INIT) &&
             c->init != NULL && *c->init));
}

/* Rates each node as a possible holder of the task's mirrored volumes.
 *
 * With `survive: true`, the rating favours keeping a stack's volumes on one node, and different
 * stacks on different nodes. The loss of one machine then interrupts few stacks. The rating does
 * not try to keep the volumes together if the service has placement preferences, or if each of
 * several replicas has its own volume. */
static void rate_holders(struct schedule *s, struct plan *p, const struct task *t)
{
    const struct wanted_volumes wanted = volumes_of_task(p, t);
    const struct service *service = plan_get_service(p, &t->service_id);
    struct pair_needs needs = { .is_spread = t->spec.placement != NULL &&
                                             t->spec.placement->preferences.count > 0 };
    const struct pairs *all;
    bool is_left_to_shoal = false;

    for (const struct wanted_volume *w = wanted.items; w != NULL && w < wanted.items + wanted.count;
         w++) {
        needs.bytes += mirror_size_at_least(w);
        is_left_to_shoal = is_left_to_shoal || w->is_sized_by_shoal;
        if (w->mirror_size != 0 && !w->is_of_replicas && service != NULL &&
            service_replicas(&service->spec) > 1)
            needs.is_spread = true;
    }
    if (is_left_to_shoal && !needs.is_spread && service != NULL)
        needs.stack = stack_of(&service->spec);
    all = needs.bytes == 0 ? NULL : pairs_survey(p, needs);
    for (struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++) {
        const struct node_problems *problems = &c->node->description.problems;

        c->lacks_mirrors =
            needs.bytes > 0 && (!str_is_empty(problems->mirror_failure) || problems->lacks_rsync);
        c->lacks_program = lacks_program(problems, service, &wanted);
    }
    s->holders =
        all == NULL ? NULL : arena_alloc(&p->arena, s->candidate_count + 1, sizeof(*s->holders));
    if (all != NULL && s->holders == NULL)
        p->err = -ENOMEM;
    for (size_t i = 0; i < s->candidate_count && s->holders != NULL; i++) {
        s->holders[i] = rate_holder(s, all, i);
        if (!is_left_to_shoal)
            s->holders[i].held = 0;
    }
}

/* A new volume stays where its first task was placed, so a node that lacks a bind must not get that task. */
static void avoid_listed_nodes(struct schedule *s, const struct service *service)
{
    const char *ids =
        service == NULL ? NULL : str_map_get(&service->spec.labels, COMPOSE_AVOID_LABEL);

    for (size_t i = 0; ids != NULL && i < s->candidate_count; i++)
        if (strstr(ids, s->candidates[i].node->id.text) != NULL)
            s->candidates[i].spec_failed += RECENT_FAILURES_MAX;
}

void schedule_prepare(struct schedule *s, struct plan *p, const struct task *t)
{
    const struct placement *placement = t->spec.placement;
    bool uses_access;

    schedule_count_service(s, p, &t->service_id);
    if (s->is_prepared && s->spec_version == t->spec_version)
        return;
    s->is_prepared = true;
    s->spec_version = t->spec_version;
    s->preferences = s->block_count = 0;
    p->effort += s->candidate_count / 2;
    uses_access = host_access_is_used(&t->spec);
    for (size_t i = 0; i < s->candidate_count; i++) {
        s->candidates[i].misfit = filter_misfit(placement, s->candidates[i].node);
        s->candidates[i].checks_access = uses_access;
        s->candidates[i].spec_failed = 0;
        add_to_block(s, &s->candidates[i], i == 0);
    }
    s->has_members = service_has_members(p, plan_get_service(p, &t->service_id));
    rate_holders(s, p, t);
    avoid_listed_nodes(s, plan_get_service(p, &t->service_id));
    if (s->has_failures)
        schedule_count_failures(s, p, &t->spec);
    if (placement != NULL && placement->preferences.count > 0)
        schedule_group_nodes(s, p, placement);
}

struct filter_results schedule_filter_results(struct schedule *s, struct plan *p,
                                              const struct task *t)
{
    struct filter_results v = { .items = arena_alloc(&p->arena, s->candidate_count + 1,
                                                     sizeof(*v.items)) };

    if (v.items == NULL) {
        p->err = -ENOMEM;
        return v;
    }
    schedule_prepare(s, p, t);
    home_set_kept(s, home_of(s, t), /*is_kept=*/false);
    for (size_t i = 0; i < s->candidate_count; i++) {
        const struct candidate *c = &s->candidates[i];
        const struct reserved left = failover_room_left(c, t);

        if (may_go_to(t, c))
            v.items[v.count++] =
                (struct filter_result){ .node = c->node,
                                        .filter = refusal(p, t, c),
                                        .keeps_failing = candidate_keeps_failing(c),
                                        .generic = c->generic,
                                        .cpus_left = left.cpus,
                                        .memory_left = left.memory };
    }
    return v;
}
