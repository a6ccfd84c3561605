/* node/manager/scheduler/schedule.c - Chooses a node for each task that waits for one, by the rules
 * in schedule.h. */
#include "node/manager/scheduler/schedule.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/leave.h"
#include "node/manager/scheduler/impl.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/manager/scheduler/reason.h"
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
static void count_service(struct schedule *s, struct plan *p, const struct id *service)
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

enum marking { MARK, UNMARK };

/* Leaves the running tasks of the slot of `t` out of their nodes' counts (MARK), or counts them
 * again (UNMARK). Otherwise a start-first update would avoid the node of the task that it
 * replaces, and unbalance the service. Tasks of global services have no slot, and never move. */
static void mark_replaced(struct schedule *s, const struct task *t, enum marking how)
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

static void group_nodes(struct schedule *s, struct plan *p, const struct placement *placement)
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
static void count_spec_failures(struct schedule *s, struct plan *p, const struct task_spec *spec)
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

    count_service(s, p, &t->service_id);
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
        count_spec_failures(s, p, &t->spec);
    if (placement != NULL && placement->preferences.count > 0)
        group_nodes(s, p, placement);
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

/* --- Scores */

static int compare_holders(const struct schedule *s, const struct candidate *a,
                           const struct candidate *b)
{
    const struct pair_rating *x = &s->holders[a - s->candidates],
                             *y = &s->holders[b - s->candidates];
    const int order = pair_compare(x, y);

    return order != 0 ? order : (x->held > y->held) - (x->held < y->held);
}

/* Ranks two nodes as schedule.h describes, up to the number of the service's own tasks. The
 * result is negative if `a` is the better node. */
static int compare_shares(const struct schedule *s, const struct candidate *a,
                          const struct candidate *b)
{
    size_t x = a->service_tasks - a->replaced, y = b->service_tasks - b->replaced;
    const int order = s->holders == NULL ? 0 : compare_holders(s, a, b);

    if (candidate_keeps_failing(a) != candidate_keeps_failing(b))
        return candidate_keeps_failing(a) ? 1 : -1;
    if (s->has_members && (x == 0) != (y == 0) &&
        (s->holders == NULL || s->holders[a - s->candidates].holder_lacks_room ==
                                   s->holders[b - s->candidates].holder_lacks_room))
        return x == 0 ? -1 : 1;
    if (order != 0)
        return order;
    for (size_t d = 0; d < s->preferences; d++)
        if (*a->spread[d] != *b->spread[d])
            return *a->spread[d] < *b->spread[d] ? -1 : 1;
    return (x > y) - (x < y);
}

/* Like compare_shares(), but breaks a tie by the number of tasks of all services. */
static int compare_loads(const struct schedule *s, const struct candidate *a,
                         const struct candidate *b)
{
    size_t x = a->tasks - MIN(a->replaced, a->tasks), y = b->tasks - MIN(b->replaced, b->tasks);
    int order = compare_shares(s, a, b);

    return order != 0 ? order : (x > y) - (x < y);
}

static bool is_better(const struct schedule *s, const struct candidate *a,
                      const struct candidate *b)
{
    int order = compare_loads(s, a, b);

    if (a == s->shunned || b == s->shunned)
        return b == s->shunned;
    if (order != 0)
        return order < 0;
    /* The lower ID breaks the last tie; the candidates are sorted by ID. */
    return a->memory_left != b->memory_left ? a->memory_left > b->memory_left : a < b;
}

static struct candidate *best_of_block(const struct schedule *s, struct plan *p,
                                       const struct task *t, struct block *b)
{
    if (b->has_best)
        return b->best;
    b->has_best = true;
    b->has_refused = false;
    b->best = NULL;
    for (struct candidate *c = b->first; c != NULL; c = c->next)
        if ((b->best == NULL || is_better(s, c, b->best)) && refusal(p, t, c) == FILTER_COUNT)
            b->best = c;
    return b->best;
}

/* Makes `c` rank below all other nodes, or no node if `c` is NULL. The cached best nodes of the
 * affected blocks become invalid. */
static void set_shunned(struct schedule *s, const struct candidate *c)
{
    if (s->shunned != NULL)
        s->shunned->block->has_best = false;
    if (c != NULL)
        c->block->has_best = false;
    s->shunned = c;
}

/* Returns the best node that passes the filters, or NULL. `shunned`, which may be NULL, is
 * chosen only if no other node passes. */
static struct candidate *best_of_all(struct schedule *s, struct plan *p, const struct task *t,
                                     const struct candidate *shunned)
{
    struct candidate *best = NULL;

    set_shunned(s, shunned);
    for (size_t i = 0; i < s->block_count; i++) {
        struct candidate *c = best_of_block(s, p, t, &s->blocks[i]);

        if (c != NULL && (best == NULL || is_better(s, c, best)))
            best = c;
    }
    set_shunned(s, NULL);
    return best;
}

/* Returns the best node if the task may use the room that nodes keep free for failovers
 * (failover_room.c), or NULL. This is the last resort for a replacement or a job: keeping
 * existing work running matters more than a failover that may never come. */
static struct candidate *best_with_standby_room(struct schedule *s, struct plan *p,
                                                const struct task *t)
{
    struct candidate *best = NULL;

    for (struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++) {
        struct candidate entitled = *c;

        entitled.entitlement = TAKES_STANDBY_ROOM;
        if (refusal(p, t, &entitled) == FILTER_COUNT && (best == NULL || is_better(s, c, best)))
            best = c;
    }
    return best;
}

struct choice {
    struct candidate *candidate; /* NULL: no node suits */
    enum homing how;
    enum filter refusal; /* why the task's home or holder was excluded */
    bool is_held;        /* by its binds, or for a reboot: no other node is considered */
};

/* Returns whether the task should leave its home for the node `to`. It never leaves its volume.
 * If the home has the images already, the tasks of other services are not counted: a lower load
 * alone is not worth fetching the images again. */
static bool is_worth_moving(const struct schedule *s, const struct home *h,
                            const struct candidate *to)
{
    if (h->has_volume || h->returns || to == NULL)
        return false;
    return (h->has_images ? compare_shares(s, to, h->candidate)
                          : compare_loads(s, to, h->candidate)) < 0;
}

/* Returns whether the task waits for its home, rather than run without the files of its binds. */
static bool is_held_by_binds(const struct home *h)
{
    return h->has_binds && h->candidate != NULL && h->candidate->misfit == FILTER_COUNT &&
           !node_is_down(h->candidate->node) && !node_is_drained(h->candidate->node);
}

/* For a task that the rebalancer exchanges for another: returns the best node other than the one that
 * it leaves, also if the task has to wait there until the other task has stopped. */
static struct choice choose_for_exchange(struct schedule *s, struct plan *p, const struct task *t,
                                         const struct id *left)
{
    struct choice best = { .how = MOVES };

    for (struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++) {
        struct choice here = { .candidate = c };

        if (id_equal(&c->node->id, left) ||
            (best.candidate != NULL && !is_better(s, c, best.candidate)))
            continue;
        here.how = room_at_home(p, t, &(struct home){ .candidate = c, .predecessor_stops = true },
                                &here.refusal);
        if (here.how != MOVES)
            best = here;
    }
    return best;
}

/* Chooses the task's node. With a claim, only the holder is possible. The holder of a cache is
 * merely tried first, in the same way as a home. `h` is passed by value because it is changed
 * here. */
static struct choice choose_from(struct schedule *s, struct plan *p, const struct task *t,
                                 struct home h, const struct tying_volumes *tying)
{
    const struct volume *v = tying->volume != NULL ? tying->volume : tying->cache;
    const struct task *old = plan_get_task(p, &h.predecessor_id);
    struct choice c = { .how = MOVES, .refusal = FILTER_READY };

    if (t->rebalanced && v == NULL && old != NULL && !task_is_live(old)) {
        const struct choice other = choose_for_exchange(s, p, t, &old->node_id);

        if (other.candidate != NULL)
            return other;
    }
    /* On another node, a member without a volume might end up beside a second member. */
    if (tying->volume == NULL && s->has_members && old != NULL &&
        node_is_rebooting(p->store, &old->node_id))
        return (struct choice){ .how = MOVES, .refusal = FILTER_READY, .is_held = true };
    if (tying->volume == NULL && is_held_by_binds(&h)) {
        h.has_volume = true;
        c.how = room_at_home(p, t, &h, &c.refusal);
        c.candidate = c.how == MOVES ? NULL : h.candidate;
        c.is_held = true;
        return c;
    }
    if (tying->volume == NULL)
        c.candidate = best_of_all(s, p, t, h.shunned);
    else if (tying->apart != NULL || v->state == VOLUME_MISSING)
        return c;
    if (v != NULL) {
        h.candidate = schedule_candidate(s, &v->node_id);
        h.has_volume = true;
        h.ignores_drain = v == tying->volume && volume_outlasts_drain(v);
    }
    if (h.candidate == NULL || is_worth_moving(s, &h, c.candidate))
        return c;
    c.how = room_at_home(p, t, &h, &c.refusal);
    if (c.how != MOVES)
        c.candidate = h.candidate;
    return c;
}

static struct choice choose(struct schedule *s, struct plan *p, const struct task *t,
                            struct home *home, const struct tying_volumes *tying)
{
    bool was_kept = home != NULL && home->is_kept;
    struct choice c = { .how = MOVES };

    if (!id_is_none(&t->node_id)) {
        c.candidate = schedule_candidate(s, &t->node_id);
        if (c.candidate != NULL && refusal(p, t, c.candidate) != FILTER_COUNT)
            c.candidate = NULL;
        return c;
    }
    home_set_kept(s, home, /*is_kept=*/false);
    mark_replaced(s, t, MARK);
    c = choose_from(s, p, t, home == NULL ? (struct home){ .slot = t->slot } : *home, tying);
    if (c.candidate == NULL && tying->volume == NULL && !c.is_held && s->has_standby_room &&
        (t->job_iteration != NULL || (home != NULL && !id_is_none(&home->predecessor_id))))
        c.candidate = best_with_standby_room(s, p, t);
    mark_replaced(s, t, UNMARK);
    home_set_kept(s, home, was_kept && (c.how == WAITS || c.how == STOPS_FIRST));
    return c;
}

/* --- The ranking alone */

struct schedule *ranking_new(struct plan *p, const struct service *service)
{
    const struct placement *placement = service->spec.task.placement;
    struct schedule *s = schedule_new(p);

    if (s == NULL)
        return NULL;
    s->service = service->id;
    count_spec_failures(s, p, &service->spec.task);
    if (placement != NULL && placement->preferences.count > 0)
        group_nodes(s, p, placement);
    return s;
}

struct candidate *ranking_add(struct schedule *s, const struct id *node)
{
    struct candidate *c = schedule_candidate(s, node);

    if (c == NULL)
        return NULL;
    c->service_tasks++;
    for (size_t d = 0; d < s->preferences; d++)
        ++*c->spread[d];
    return c;
}

void ranking_subtract(const struct schedule *s, struct candidate *c)
{
    if (c == NULL)
        return;
    c->service_tasks--;
    for (size_t d = 0; d < s->preferences; d++)
        --*c->spread[d];
}

int ranking_compare(const struct schedule *s, const struct candidate *a, const struct candidate *b)
{
    return a == NULL || b == NULL ? (a == NULL) - (b == NULL) : compare_shares(s, a, b);
}

/* --- Placing */

static void place(const struct schedule *s, struct plan *p, const struct id *task_id,
                  struct candidate *c)
{
    struct task *t = plan_edit_task(p, task_id);

    if (t == NULL)
        return;
    CHECK(id_is_none(&t->node_id) || id_equal(&t->node_id, &c->node->id));
    t->node_id = c->node->id;
    generic_pool_assign(&c->generic, p, t);
    t->status.state = TASK_ASSIGNED;
    t->status.timestamp = p->now.wall;
    if (str_set(&t->status.message, "scheduler assigned task to node") < 0 ||
        str_set(&t->status.err, NULL) < 0)
        p->err = -ENOMEM;
    c->service_tasks++;
    for (size_t d = 0; d < s->preferences; d++)
        ++*c->spread[d];
    failover_room_enter(p, c, t);
    candidate_count_task(c, t);
    candidate_add_arrival(p, c, t);
    c->block->has_best = false;
}

/* Lets the task wait for room on its home. If the node has no room for both the old and the new
 * task, the old task is stopped first, even in a start-first update: staying with the data
 * matters more than avoiding a gap. */
static void wait_at_home(struct plan *p, const struct task *t, const struct home *h,
                         const struct choice *c)
{
    const struct task *old = h == NULL ? NULL : plan_get_task(p, &h->predecessor_id);

    schedule_set_waiting(p, &t->id, c->candidate->node);
    if (c->how == STOPS_FIRST && old != NULL && task_is_live(old))
        task_shut(p, &h->predecessor_id, TASK_SHUTDOWN);
}

static void count_refusals(const struct schedule *s, struct plan *p, const struct task *t,
                           struct block *b, size_t *refused)
{
    /* This call clears `has_refused` if the block has changed since its refusals were counted. */
    (void)best_of_block(s, p, t, b);
    if (!b->has_refused) {
        b->has_refused = true;
        memset(b->refused, 0, sizeof(b->refused));
        for (const struct candidate *c = b->first; c != NULL; c = c->next)
            b->refused[refusal(p, t, c)]++;
    }
    for (enum filter f = FILTER_READY; f <= FILTER_COUNT; f++)
        refused[f] += b->refused[f];
}

static void refuse_everywhere(struct schedule *s, struct plan *p, const struct task *t)
{
    const struct candidate *own = schedule_candidate(s, &t->node_id);
    size_t refused[FILTER_COUNT + 1] = { 0 };

    if (own != NULL)
        refused[refusal(p, t, own)]++;
    for (size_t i = 0; i < s->block_count && id_is_none(&t->node_id); i++)
        count_refusals(s, p, t, &s->blocks[i], refused);
    schedule_set_reason(p, &t->id, refused);
}

static void decide(struct schedule *s, struct plan *p, const struct task *t)
{
    struct home *home;
    struct choice c;
    struct tying_volumes tying;

    if (task_wait_for_move(p, t))
        return;
    schedule_prepare(s, p, t);
    if (schedule_hold_for_stray(p, t))
        return;
    home = home_of(s, t);
    tying = tying_volumes_of(s, p, t, home);
    c = choose(s, p, t, home, &tying);
    if (c.candidate == NULL && tying.volume != NULL) {
        schedule_set_tied(p, t, tying.volume, tying.apart, c.refusal);
    } else if (c.candidate == NULL && c.is_held) {
        size_t refused[FILTER_COUNT + 1] = { 0 };

        refused[c.refusal] = 1;
        schedule_set_reason(p, &t->id, refused);
    } else if (c.candidate == NULL) {
        refuse_everywhere(s, p, t);
    } else if (c.how == WAITS || c.how == STOPS_FIRST) {
        wait_at_home(p, t, home, &c);
    } else {
        for (size_t i = 0; i < tying.wanted.count; i++) {
            const struct wanted_volume sized =
                mirror_size_at_first(p, &tying.wanted.items[i], c.candidate->node);

            volume_follow_label(p, &sized, c.candidate->node);
        }
        if (tying.wanted.count > 0 && task_wait_for_move(p, t))
            return;
        place(s, p, &t->id, c.candidate);
        for (size_t i = 0; i < tying.wanted.count; i++)
            (void)volume_claim_for(p, &t->id,
                                   &tying.wanted.items[i]); /* p->err says if it failed */
    }
}

static bool waits_for_its_volume(struct plan *p, const struct task *t)
{
    return schedule_is_waiting(t) && task_is_live(t) && volumes_of_task(p, t).count > 0;
}

static void serve(struct schedule *s, struct plan *p, const struct task *stored)
{
    const struct task *t = schedule_is_waiting(stored) ? plan_get_task(p, &stored->id) : NULL;

    if (t != NULL && waits_for_its_volume(p, t) && store_service(p->store, &t->service_id) != NULL)
        decide(s, p, t);
}

/* Schedules the tasks that already wait for room at their volumes, so that they get or reserve
 * that room before any other task of the pass. The service `current` comes last, so that its
 * counts are those that stay cached. The counts of another service would become stale when that
 * service is reconciled later in the pass. */
static void serve_waiting(struct schedule *s, struct plan *p, const struct id *current)
{
    struct store_iter it;

    s->has_served_waiting = true;
    for (const struct object *o = store_first_unassigned(p->store, &it); o != NULL;
         o = store_next(&it))
        if (!id_equal(&object_task(o)->service_id, current))
            serve(s, p, object_task(o));
    count_service(s, p, current);
    for (const struct object *o = store_first_unassigned(p->store, &it); o != NULL;
         o = store_next(&it))
        if (id_equal(&object_task(o)->service_id, current))
            serve(s, p, object_task(o));
}

void schedule_task(struct schedule *s, struct plan *p, const struct id *task_id)
{
    const struct task *t = plan_get_task(p, task_id);

    if (t != NULL && !s->has_served_waiting) {
        serve_waiting(s, p, &t->service_id);
        t = plan_get_task(p, task_id);
    }
    if (t != NULL && t->status.state == TASK_PENDING && !waits_for_its_volume(p, t))
        decide(s, p, t);
}
