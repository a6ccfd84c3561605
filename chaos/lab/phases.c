/* chaos/lab/phases.c - Faults in their order, and the wait for the recovery after them. */
#include <stdio.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "chaos/lab/lab_impl.h"

static bool is_unsettled(struct lab *lab, char *why, size_t len)
{
    return cluster_is_unsettled(lab, why, len) || aims_are_unsettled(lab, why, len) ||
           output_is_missing(lab, why, len) ||
           (lab->record->sweep != NULL && clients_are_unserved(lab, why, len));
}

mono_ns settle(struct lab *lab, mono_ns limit, mono_ns stays, char *why, size_t len)
{
    mono_ns until = mono_after(clock_mono(), limit + stays), since = 0;
    struct errmsg gone;

    do {
        mono_ns now = clock_mono();

        if (is_unsettled(lab, why, len))
            since = 0;
        else if (since == 0)
            since = now;
        if (since != 0 && clock_mono() - since >= stays)
            return since;
        if (events_take(lab, LAB_LOOK_MS, &gone) < 0) {
            (void)snprintf(why, len, "%.299s", gone.text);
            return 0;
        }
    } while (clock_mono() < until && !lab_is_interrupted());
    return 0;
}

void phase_begin(struct lab *lab)
{
    struct record *r = lab->record;

    (void)pthread_mutex_lock(&lab->lock);
    r->phases[r->phase_count++].began = clock_mono();
    lab->changed_at = 0;
    (void)pthread_mutex_unlock(&lab->lock);
    if (r->phase_count == 1)
        lab_progress(lab, "the %s begins; times count from here",
                     r->sweep == NULL ? "scenario" : "sweep");
}

bool phase_recover(struct lab *lab)
{
    struct record_phase *p = &lab->record->phases[lab->record->phase_count - 1];
    char missing[300] = "", took[DURATION_TEXT_MAX];
    mono_ns ended;

    p->faults_ended = clock_mono();
    p->recovered = settle(lab, lab->scenario->recovery, NS_PER_S, missing, sizeof(missing));
    if (lab_is_interrupted())
        return false;
    (void)pthread_mutex_lock(&lab->lock);
    p->detected = lab->changed_at;
    if (p->recovered == 0)
        record_finding(lab->record, RULE_RECOVERY, clock_mono(), "%s", missing);
    (void)pthread_mutex_unlock(&lab->lock);
    ended = p->recovered == 0 ? clock_mono() : p->recovered;
    duration_format((int64_t)((ended - p->faults_ended) / NS_PER_MS * NS_PER_MS), took);
    if (p->recovered == 0)
        lab_progress(lab, "not recovered after %s: %s", took, missing);
    else if (lab->record->sweep == NULL)
        lab_progress(lab, "recovered after %s", took);
    return p->recovered != 0;
}

/* Starts the phase's faults in time and waits until all have ended. */
static int carry_out(struct lab *lab, const struct fault_plan *plan, unsigned phase,
                     struct errmsg *why)
{
    mono_ns began = clock_mono(), length = fault_plan_phase_length(plan, lab->scenario, phase);
    size_t next = 0;
    int rc = 0;

    while (rc == 0 && !lab_is_interrupted()) {
        mono_ns passed = clock_mono() - began, wait = LAB_LOOK_MS * NS_PER_MS;

        while (next < plan->count && plan->events[next].phase != phase)
            next++;
        if (next < plan->count && plan->events[next].at <= passed) {
            fault_start(lab, &plan->events[next++]);
            continue;
        }
        if (next == plan->count && passed >= length && !faults_left(lab))
            return 0;
        if (next < plan->count)
            wait = MIN(wait, plan->events[next].at - passed);
        rc = events_take(lab, (int)(wait / NS_PER_MS) + 1, why);
    }
    return rc;
}

int phases_run(struct lab *lab, struct errmsg *why)
{
    struct fault_plan plan;
    int rc = fault_plan_make(lab->scenario, lab->options->seed, &plan);

    if (rc < 0)
        rc = errmsg_system(why, rc, "cannot plan the faults");
    for (unsigned i = 0; i < lab->scenario->phase_count && rc == 0 && !lab_is_interrupted(); i++) {
        phase_begin(lab);
        rc = carry_out(lab, &plan, i, why);
        if (rc == 0)
            (void)phase_recover(lab); /* the record knows; the next faults follow anyway */
    }
    fault_plan_deinit(&plan);
    return rc;
}
