/* Chooses the focus of a partial pass from the facts of the slots. The focus has each slot that a full
 * pass could change, and may have more. */
#include "node/manager/reconcile/partial.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/scheduler/successor.h"
#include "node/shared/object/allow.h"

/* One more than can be changed, so that the pass notices that it is unfinished. */
#define CANDIDATES_MAX (PARTIAL_STEPS_MAX + 1)

/* Jobs, canaries, held updates, volumes, members and network rules have rules that span the slots. */
static bool is_plain(struct plan *p, const struct service *s)
{
    return !service_is_job(&s->spec) && !service_is_global(&s->spec) && !s->pending_delete &&
           update_obstacle(s) == NULL && !s->skips_run && s->canary == NULL &&
           !periodic_is_wanted(&s->spec) && allow_mode_of(&s->spec.labels) == ALLOW_OFF &&
           !service_claims_volumes(p, s) && !service_has_members(p, s);
}

/* --- All slots */

static bool is_kept_for_pull(const struct slot_facts *f)
{
    return f->prepull == PREPULL_WANTS || f->prepull == PREPULL_FETCHES ||
           f->prepull == PREPULL_FETCHED;
}

static bool has_command(const struct slot_facts *f)
{
    return f->prepull >= PREPULL_IDLE;
}

/* Finds each node's fetcher as prepull.c does: the slot with the command, or else the highest slot. */
static void tally_fetchers(struct slot_cache *c)
{
    for (const struct omap_node *n = omap_first(&c->tallies); n != NULL; n = omap_next(n))
        *(struct node_tally *)omap_value(n) = (struct node_tally){ 0 };
    for (size_t i = 0; i < c->count; i++) {
        const struct slot_facts *f = &c->facts[i];

        if (f->pulls_on == NULL)
            continue;
        f->pulls_on->commands += has_command(f);
        if (is_kept_for_pull(f) && !has_command(&c->facts[f->pulls_on->fetcher]))
            f->pulls_on->fetcher = i;
    }
}

static bool waits_for_images(const struct slot_cache *c, const struct slot_facts *f)
{
    return is_kept_for_pull(f) && c->facts[f->pulls_on->fetcher].prepull != PREPULL_FETCHED;
}

/* A command that is not the fetcher's has to be withdrawn. */
static bool has_superseded_command(const struct slot_facts *f, size_t number)
{
    return has_command(f) && f->pulls_on->fetcher != 0 && f->pulls_on->fetcher != number;
}

struct totals {
    size_t live, dirty, steps, early_steps;
    size_t busy; /* the least number of busy slots that the update will count */
    bool needs_full_pass;
};

/* Begins the focus with the slots that need something by themselves. */
static struct totals choose_needy(struct slot_cache *c)
{
    struct totals sum = { 0 };

    for (size_t i = 0; i < c->count; i++) {
        const struct slot_facts *f = &c->facts[i];

        sum.live += f->has_live;
        sum.dirty += f->is_dirty;
        sum.needs_full_pass =
            sum.needs_full_pass || f->need == SLOT_NEEDS_FULL_PASS || has_superseded_command(f, i);
        c->slots[i].is_in_focus =
            f->need == SLOT_NEEDS_EACH_PASS ||
            (f->need == SLOT_NEEDS_EARLY_STEP && ++sum.early_steps <= CANDIDATES_MAX) ||
            (f->need == SLOT_NEEDS_STEP && ++sum.steps <= CANDIDATES_MAX);
        if (!c->slots[i].is_in_focus)
            sum.busy += f->update.progress.busy - f->update.stalled.overdue;
    }
    return sum;
}

/* Scaling down compares all slots. So does an update at its deadline, and a completed update that has
 * dirty slots left (catch_up() in update.c). */
static bool needs_full_pass(const struct plan *p, const struct service *s, const struct totals *sum)
{
    const struct update_status *u = s->update_status;

    if (sum->needs_full_pass || sum->live > service_replicas(&s->spec))
        return true;
    if (update_is_running(s))
        return update_deadline(s) != 0 &&
               p->now.wall >= update_later(u->progressed_at, update_deadline(s));
    return sum->dirty > 0 && u != NULL &&
           (u->state == UPDATE_COMPLETED || u->state == UPDATE_ROLLBACK_COMPLETED);
}

/* --- The slots that the service's decisions may pick */

/* A free slot may have ended tasks, by which the scheduler places its next task. */
static void choose_free(struct slot_cache *c, uint64_t count)
{
    for (size_t i = 1; i < c->count && count > 0; i++) {
        if (!c->facts[i].has_live) {
            c->slots[i].is_in_focus = true;
            count--;
        }
    }
}

/* In the order of update_some(). A slot that waits for its images takes a permit, but does not change. */
static void choose_dirty(struct slot_cache *c, size_t permits)
{
    size_t chosen = 0;

    for (int takes_ready = 0; takes_ready <= 1; takes_ready++) {
        for (size_t i = 1; i < c->count && permits > 0 && chosen < CANDIDATES_MAX; i++) {
            const struct slot_facts *f = &c->facts[i];

            if (!f->is_dirty || f->is_unready == (takes_ready == 1) || c->slots[i].is_in_focus)
                continue;
            permits--;
            c->slots[i].is_in_focus = !waits_for_images(c, f);
            chosen += c->slots[i].is_in_focus;
        }
    }
}

/* Adds the fetchers that lack their command. Each slot in the focus also brings its node's fetcher, or
 * prepull.c would take that slot for the fetcher. */
static void choose_fetchers(struct slot_cache *c)
{
    size_t chosen = 0;

    for (const struct omap_node *n = omap_first(&c->tallies); n != NULL && chosen < CANDIDATES_MAX;
         n = omap_next(n)) {
        const struct node_tally *tally = omap_value(n);

        if (tally->fetcher != 0 && tally->commands == 0) {
            c->slots[tally->fetcher].is_in_focus = true;
            chosen++;
        }
    }
    for (size_t i = 1; i < c->count; i++)
        if (c->slots[i].is_in_focus && is_kept_for_pull(&c->facts[i]))
            c->slots[c->facts[i].pulls_on->fetcher].is_in_focus = true;
}

/* --- The result */

static void add_other(struct plan *p, const struct slot_facts *f, struct other_slots *sum)
{
    sum->live += f->has_live;
    sum->dirty += f->is_dirty;
    update_counts_add(&sum->update, &f->update);
    outcome_counts_add(&sum->outcome, &f->outcome);
    for (size_t k = 0; k < ARRAY_LEN(f->runs_on) && f->runs_on[k] != NULL; k++)
        f->runs_on[k]->tasks++;
    if (f->wake_at != 0)
        plan_wake_at(p, f->wake_at);
    sum->awaits_routing |= f->routed_index > p->routed && p->now.wall < f->routed_until;
}

static int compare_ids(const void *a, const void *b)
{
    return id_cmp(&(*(const struct task *const *)a)->id, &(*(const struct task *const *)b)->id);
}

static void describe(struct slot_cache *c, struct plan *p, struct partial_pass *out)
{
    size_t held = 0, count = 0;
    const struct task **tasks;

    for (size_t i = 0; i < c->count; i++) {
        c->facts[i].held_before = held;
        if (c->slots[i].is_in_focus) {
            count += c->slots[i].task_count;
        } else {
            add_other(p, &c->facts[i], &out->others);
            held += waits_for_images(c, &c->facts[i]);
        }
    }
    if ((tasks = arena_alloc(&p->arena, count, sizeof(*tasks))) == NULL) {
        p->err = -ENOMEM;
        return;
    }
    for (size_t i = 0; i < c->count; i++)
        for (size_t k = 0; c->slots[i].is_in_focus && k < c->slots[i].task_count; k++)
            tasks[out->focus.task_count++] = c->slots[i].tasks[k];
    qsort(tasks, count, sizeof(*tasks), compare_ids);
    out->focus.tasks = tasks;
    p->effort += count;
}

static enum pass_kind choose(struct slot_cache *c, struct plan *p, const struct service *s,
                             struct partial_pass *out)
{
    struct totals sum;

    tally_fetchers(c);
    sum = choose_needy(c);
    if (needs_full_pass(p, s, &sum))
        return PASS_FULL;
    choose_free(c, MIN(service_replicas(&s->spec) - sum.live, (uint64_t)CANDIDATES_MAX));
    if (update_is_running(s) && sum.busy < update_parallelism(s))
        choose_dirty(c, update_parallelism(s) - sum.busy);
    choose_fetchers(c);
    *out = (struct partial_pass){
        .focus = { .service = s->id, .tasks_on_nodes = &c->tallies, .others = &out->others },
        .others = { .delays_start = c->basis.delays_start,
                    .facts = c->facts,
                    .fact_count = c->count },
        .leaves_steps = MAX(sum.steps, sum.early_steps) > CANDIDATES_MAX,
    };
    describe(c, p, out);
    if (out->others.awaits_routing)
        plan_await_routing(p, &s->id);
    return PASS_PARTIAL;
}

enum pass_kind partial_prepare(struct slot_caches *all, struct plan *p, const struct id *service,
                               uint64_t from_replicas, struct partial_pass *out)
{
    const struct service *s = plan_get_service(p, service);
    enum slot_freshness freshness;
    struct slot_cache *c;

    if (s == NULL || service_replicas(&s->spec) < from_replicas || !is_plain(p, s)) {
        slot_cache_drop(all, service);
        return PASS_FULL;
    }
    if (s != store_service(p->store, service) || (c = slot_cache_open(all, p, service)) == NULL)
        return PASS_FULL;
    freshness = slot_cache_refresh(c, p, s);
    /* Facts that go stale faster than they are refreshed must not hold the service up for ever. */
    if (freshness == SLOTS_PARTLY_STALE && c->postponed++ <= 2 * c->count / SLOTS_REFRESHED_MAX)
        return PASS_POSTPONED;
    c->postponed = 0;
    return freshness == SLOTS_FRESH && p->err == 0 ? choose(c, p, s, out) : PASS_FULL;
}
