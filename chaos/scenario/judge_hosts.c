/* chaos/scenario/judge_hosts.c - Rules about what ran on the hosts, whatever the managers believed. */
#include <stdio.h>
#include <string.h>

#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"

static bool is_successor(const struct record_run *old, const struct record_run *next)
{
    return old->slot != 0 && old->slot == next->slot && strcmp(old->service, next->service) == 0 &&
           strcmp(old->task, next->task) != 0;
}

/* Managers replace a task without waiting for it when they cannot reach its node. */
static bool was_out_of_reach(const struct record *r, const struct record_run *run, mono_ns until)
{
    for (size_t i = 0; i < r->state_count; i++) {
        const struct record_state *s = &r->states[i];

        if (s->node == run->node && s->at >= run->began && s->at <= until &&
            (s->state < NODE_WORKER || s->state == NODE_DOWN))
            return true;
    }
    for (size_t i = 0; i < r->fault_count; i++) { /* states are samples, and can miss it */
        const struct record_fault *f = &r->faults[i];

        if (f->hurts && f->nodes >> run->node & 1 && f->began <= until &&
            (f->ended == 0 || f->ended >= run->began))
            return true;
    }
    return false;
}

static const struct record_volume *volume_of(const struct record_run *run, const char *name)
{
    for (size_t i = 0; i < run->volume_count; i++)
        if (strcmp(run->volumes[i].name, name) == 0)
            return &run->volumes[i];
    return NULL;
}

/* Of a task and its successor that were both seen running. Returns whether that was excused. */
static bool judge_overlap(struct record *r, const struct record_run *old,
                          const struct record_run *next)
{
    mono_ns until = MIN(old->seen, next->seen);
    const char *name = service_title(r, old->service);
    bool planned = old->may_overlap || next->may_overlap, has_volume = false, excused;
    char cause[240], took[24];

    (void)cause_text(r, next->began, cause, sizeof(cause));
    (void)time_text(until - next->began, took);
    for (size_t i = 0; i < old->volume_count; i++) {
        if (volume_of(next, old->volumes[i].name) == NULL)
            continue;
        has_volume = true;
        record_finding(
            r, RULE_VOLUME_WRITER, next->began,
            "volume %s: two tasks of %s.%u could write to it for %s, on h%zu and h%zu, %s",
            old->volumes[i].name, name, old->slot, took, old->node + 1, next->node + 1, cause);
    }
    excused = !planned && !has_volume && was_out_of_reach(r, old, until);
    if (!planned && !excused)
        record_finding(r, RULE_TASKS, next->began, "%s.%u ran twice for %s, on h%zu and h%zu, %s",
                       name, old->slot, took, old->node + 1, next->node + 1, cause);
    return excused;
}

static void judge_start(struct record *r, size_t number, const struct record_volume *volume)
{
    const struct record_run *next = &r->runs[number], *holder = NULL;
    char cause[240];

    for (const struct record_run *old = r->runs; old < next; old++) {
        const struct record_volume *had = volume_of(old, volume->name);

        if (had == NULL || !had->has_data)
            continue;
        if (old->node == next->node) /* its files may have been replaced just after the start */
            return;
        holder = is_successor(old, next) ? old : holder;
    }
    if (holder != NULL)
        record_finding(r, RULE_VOLUME_EMPTY, next->began,
                       "%s.%u started on h%zu with an empty volume %s, whose data is on h%zu, %s",
                       service_title(r, next->service), next->slot, next->node + 1, volume->name,
                       holder->node + 1, cause_text(r, next->began, cause, sizeof(cause)));
}

void judge_runs(struct record *r)
{
    size_t tasks = 0, excused = 0, writers = 0, restarts = 0;

    for (size_t k = 0; k < r->run_count; k++) {
        const struct record_run *next = &r->runs[k];
        bool follows = false;

        for (const struct record_run *old = r->runs; old < next; old++) {
            if (!is_successor(old, next))
                continue;
            follows = true;
            if (MIN(old->seen, next->seen) > next->began)
                excused += judge_overlap(r, old, next);
        }
        for (size_t i = 0; i < next->volume_count; i++)
            if (!next->volumes[i].had_data)
                judge_start(r, k, &next->volumes[i]);
        tasks += next->slot != 0;
        writers += next->slot != 0 && next->volume_count > 0;
        restarts += follows && next->volume_count > 0;
    }
    if (tasks > 0)
        record_checked(r, RULE_TASKS, "containers seen on the hosts: %zu", tasks);
    if (excused > 0)
        record_checked(r, RULE_TASKS, "without a volume and out of reach, so allowed: %zu",
                       excused);
    if (writers > 0)
        record_checked(r, RULE_VOLUME_WRITER, "containers with a volume: %zu", writers);
    if (restarts > 0)
        record_checked(r, RULE_VOLUME_EMPTY, "replacements with a volume: %zu", restarts);
}

/* --- What Shoal says of itself while requests fail */

enum { SPELL_GAP_S = 3, SAMPLES_MIN = 3 };

/* Returns whether the cluster was asked often enough to tell. */
static bool judge_spell(struct record *r, size_t probe, mono_ns from, mono_ns to)
{
    size_t asked = 0, doctor = 0, health = 0;
    char title[2 * SCENARIO_NAME_MAX], took[24], cause[240];

    for (size_t i = 0; i < r->opinion_count; i++)
        if (r->opinions[i].at >= from && r->opinions[i].at <= to) {
            asked++;
            doctor += r->opinions[i].doctor_is_content;
            health += r->opinions[i].health_is_content;
        }
    if (to - from < FAILING_LONG_S * NS_PER_S || asked < SAMPLES_MIN)
        return false;
    if (doctor == asked || health == asked)
        record_finding(r, RULE_HEALTH, from, "%s: requests failed for %s, and %s found nothing, %s",
                       probe_title(r->scenario, probe, title, sizeof(title)),
                       time_text(to - from, took),
                       doctor != asked   ? "/health"
                       : health != asked ? "doctor"
                                         : "doctor and /health",
                       cause_text(r, from + SPELL_GAP_S * NS_PER_S, cause, sizeof(cause)));
    return true;
}

void judge_health(struct record *r)
{
    size_t spells = 0;

    for (size_t probe = 0; probe < r->scenario->probe_count; probe++) {
        mono_ns from = 0, to = 0;

        for (size_t i = 0; i < r->op_count; i++) {
            const struct record_op *op = &r->ops[i];

            if (op->probe != probe || op->outcome == OUTCOME_OK ||
                op->called < record_load_began(r))
                continue;
            if (op->called > to + SPELL_GAP_S * NS_PER_S || from == 0) {
                spells += judge_spell(r, probe, from, to);
                from = op->called;
            }
            to = MAX(to, op->returned);
        }
        spells += judge_spell(r, probe, from, to);
    }
    if (spells > 0)
        record_checked(r, RULE_HEALTH, "times of failing requests: %zu", spells);
}
