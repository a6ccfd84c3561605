/* chaos/scenario/judge_hosts.c - Rules about what ran on the hosts, whatever the managers believed. */
#include <string.h>

#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"

static bool is_successor(const struct record_run *old, const struct record_run *next)
{
    return old->slot != 0 && old->slot == next->slot && strcmp(old->service, next->service) == 0 &&
           strcmp(old->task, next->task) != 0;
}

/* A replacement that was ordered during an outage can start a moment after it. */
enum { START_LAG_S = 5 };

/* Managers replace a task without waiting for it when they cannot reach its node. */
static bool was_out_of_reach(const struct record *r, size_t node, mono_ns began, mono_ns until)
{
    mono_ns from = began - MIN(began, START_LAG_S * NS_PER_S);
    bool away = false;

    for (const struct record_state *s = r->states; s < r->states + r->state_count; s++)
        if (s->node == node && s->at <= until) /* one from before lasts until the next */
            away = (away && s->at > from) || s->state < NODE_WORKER || s->state == NODE_DOWN;
    for (size_t i = 0; i < r->fault_count && !away; i++) { /* states are samples, and can miss it */
        const struct record_fault *f = &r->faults[i];

        away = f->hurts && f->nodes >> node & 1 && f->began <= until &&
               (f->ended == 0 || f->ended >= from);
    }
    return away;
}

static const struct record_volume *volume_of(const struct record_run *run, const char *name)
{
    for (size_t i = 0; i < run->volume_count; i++)
        if (strcmp(run->volumes[i].name, name) == 0)
            return &run->volumes[i];
    return NULL;
}

static bool gives_up_volume(const char *command, const struct record_run *run)
{
    struct arguments a = { 0 };
    bool is_named = false, is_meant;

    if (arguments_parse(&a, command, &(struct errmsg){ "" }) < 0 ||
        strcmp(arguments_at(&a, 1), "volume") != 0)
        return false;
    is_meant =
        strcmp(arguments_at(&a, 2), "abandon") == 0 || strcmp(arguments_at(&a, 2), "unbind") == 0;
    for (size_t i = 3; i < a.count; i++) {
        const char *word = arguments_at(&a, i);

        is_named = is_named || volume_of(run, word) != NULL;
        is_meant = is_meant || (strcmp(arguments_at(&a, 2), "failover") == 0 &&
                                (strcmp(word, "--yes") == 0 || strcmp(word, "-y") == 0));
    }
    return is_named && is_meant;
}

/* Whether the user has let `next` go on without the data of `old`. */
static bool was_given_up(const struct record *r, const struct record_run *old,
                         const struct record_run *next)
{
    for (const struct record_fault *f = r->faults; f < r->faults + r->fault_count; f++)
        if (f->is_command && f->failure[0] == '\0' && f->began >= old->began &&
            f->began <= next->began && gives_up_volume(f->text, old))
            return true;
    return false;
}

static bool is_claimed(const struct record_run *run, const struct record_volume *v)
{
    return run->slot != 0 && !v->is_unclaimed;
}

/* Whether docs/guides/volumes.md promises that only one of the two has this volume of `old`. */
static bool is_exclusive(const struct record *r, const struct record_run *old,
                         const struct record_run *next, const struct record_volume *v)
{
    const struct record_volume *same = volume_of(next, v->name);

    if (same == NULL)
        return false;
    if (old->node == next->node)
        return !old->starts_first && !next->starts_first;
    if (v->is_mirrored && was_out_of_reach(r, old->node, next->began, MIN(old->seen, next->seen)))
        return false; /* it runs on, but can acknowledge nothing */
    return is_claimed(old, v) && is_claimed(next, same) && !was_given_up(r, old, next);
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
        if (!is_exclusive(r, old, next, &old->volumes[i]))
            continue;
        has_volume = true;
        record_finding(
            r, RULE_VOLUME_WRITER, next->began,
            "volume %s: two tasks of %s.%u could write to it for %s, on h%zu and h%zu, %s",
            old->volumes[i].name, name, old->slot, took, old->node + 1, next->node + 1, cause);
    }
    excused = !planned && !has_volume && was_out_of_reach(r, old->node, next->began, until);
    if (!planned && !excused)
        record_finding(r, RULE_TASKS, next->began, "%s.%u ran twice for %s, on h%zu and h%zu, %s",
                       name, old->slot, took, old->node + 1, next->node + 1, cause);
    return excused;
}

/* The data is where the latest task before this one had it. */
static void judge_start(struct record *r, const struct record_run *next,
                        const struct record_volume *volume)
{
    const struct record_run *holder = NULL;
    mono_ns outdated = 0; /* a copy on this node from before then lacks writes */
    char cause[240];

    for (const struct record_run *old = r->runs; old < next; old++) {
        const struct record_volume *had = volume_of(old, volume->name);

        if (had == NULL || !had->has_data)
            continue;
        holder = is_claimed(old, had) ? old : NULL;
        if (old->node == next->node)
            outdated = 0;
        else if (had->was_written && !had->is_mirrored) /* a failover drops unflushed writes */
            outdated = old->began;
    }
    /* On the holder itself, files may have been replaced just after the start. */
    if (holder == NULL || holder->node == next->node || was_given_up(r, holder, next) ||
        (volume->had_data && volume->filled >= outdated))
        return;
    record_finding(r, RULE_VOLUME_EMPTY, next->began,
                   "%s.%u started on h%zu with %s volume %s, whose data is on h%zu, %s",
                   service_title(r, next->service), next->slot, next->node + 1,
                   volume->had_data ? "an old copy of" : "an empty", volume->name, holder->node + 1,
                   cause_text(r, next->began, cause, sizeof(cause)));
}

void judge_runs(struct record *r)
{
    size_t tasks = 0, excused = 0, writers = 0, restarts = 0;

    for (size_t k = 0; k < r->run_count; k++) {
        const struct record_run *next = &r->runs[k];
        bool follows = false, claims = false;

        for (const struct record_run *old = r->runs; old < next; old++) {
            if (!is_successor(old, next))
                continue;
            follows = true;
            if (MIN(old->seen, next->seen) > next->began)
                excused += judge_overlap(r, old, next);
        }
        for (size_t i = 0; i < next->volume_count; i++)
            if (is_claimed(next, &next->volumes[i])) {
                claims = true;
                judge_start(r, next, &next->volumes[i]);
            }
        tasks += next->slot != 0;
        writers += next->slot != 0 && next->volume_count > 0 && (claims || !next->starts_first);
        restarts += follows && claims;
    }
    if (tasks > 0)
        record_checked(r, RULE_TASKS, "containers seen on the hosts: %zu", tasks);
    if (excused > 0)
        record_checked(r, RULE_TASKS,
                       "out of reach and without a claimed plain volume, so allowed: %zu", excused);
    if (writers > 0)
        record_checked(r, RULE_VOLUME_WRITER, "containers with a volume: %zu", writers);
    if (restarts > 0)
        record_checked(r, RULE_VOLUME_EMPTY, "replacements with a volume: %zu", restarts);
}
