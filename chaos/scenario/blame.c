/* chaos/scenario/blame.c - From the times of a value to a step. */
#include "chaos/scenario/blame.h"

#include <string.h>

/* By then the kernel or a mirror has flushed a write unasked. */
constexpr mono_ns WRITE_BACK = 65 * NS_PER_S;
/* A former primary may serve for this long after a step has replaced it. */
constexpr mono_ns HANDOVER = 20 * NS_PER_S;

void harm_next(struct harm *h, mono_ns called, mono_ns acknowledged, mono_ns seen, mono_ns noticed)
{
    if (called > h->noticed + NS_PER_S)
        h->run_began = called;
    h->called = called;
    h->acknowledged = acknowledged;
    h->from = MAX(called, seen);
    h->noticed = noticed;
}

/* A step has effects until the cluster has recovered from it. */
static bool acts_between(const struct record *r, const struct record_fault *f, mono_ns from,
                         mono_ns to)
{
    return f->failure[0] == '\0' && f->began <= to &&
           (f->ended == 0 || MAX(f->ended, r->phases[f->phase].recovered) >= from);
}

static bool takes_unflushed(const struct record_fault *f, const struct harm *h)
{
    return h->called <= f->powerless && f->powerless <= h->acknowledged + WRITE_BACK;
}

/* How well a step explains the harm; 0: not at all. */
static unsigned rank(const struct record *r, const struct record_fault *f, const struct harm *h)
{
    const bool is_between = acts_between(r, f, h->from, h->noticed);

    if (is_between && !f->is_command)
        return takes_unflushed(f, h) ? 5 : f->began <= h->acknowledged ? 4 : 3;
    /* The service has forked right after this step, and listed the lost side for a while. */
    if (h->keeps_older && f == record_fault_before(r, h->run_began) &&
        acts_between(r, f, h->from - MIN(h->from, HANDOVER), h->noticed))
        return 2;
    return is_between;
}

const struct record_fault *harm_blame(const struct record *r, const struct harm *h)
{
    const struct record_fault *blamed = record_fault_before(r, h->noticed);
    unsigned best = 0;

    for (size_t i = 0; i < r->fault_count; i++) {
        const unsigned its = rank(r, &r->faults[i], h);

        blamed = its > best ? &r->faults[i] : blamed;
        best = MAX(best, its);
    }
    return blamed;
}

/* --- Advice */

static bool ran_until(const struct record_run *run, mono_ns at)
{
    return run->began <= at && run->seen + 2 * NS_PER_S >= at; /* runs are sampled */
}

static bool is_hit_with_volume(const struct record_run *run, const struct record_fault *f)
{
    return f->nodes >> run->node & 1 && run->volume_count > 0 && ran_until(run, f->began);
}

static bool hits_a_volume(const struct record *r, const struct record_fault *f)
{
    for (size_t i = 0; i < r->run_count; i++)
        if (is_hit_with_volume(&r->runs[i], f))
            return true;
    return false;
}

/* Whether the fault has hit a replica with a volume, and spared another one of that service. */
static bool spares_a_replica(const struct record *r, const struct record_fault *f)
{
    for (const struct record_run *hit = r->runs; hit < r->runs + r->run_count; hit++) {
        if (!is_hit_with_volume(hit, f))
            continue;
        for (const struct record_run *run = r->runs; run < r->runs + r->run_count; run++)
            if ((f->nodes >> run->node & 1) == 0 && ran_until(run, f->began) &&
                run->slot != hit->slot && strcmp(run->service, hit->service) == 0)
                return true;
    }
    return false;
}

static const char *advise_on_power(const struct record *r, const struct harm *h,
                                   const struct record_fault *f)
{
    if (!h->keeps_older)
        return "even the oldest value went with a power cut; keep the data in a volume, and call "
               "fsync before acknowledging";
    return spares_a_replica(r, f)
               ? "the last writes before a power cut had not reached the other replicas; wait for "
                 "them before acknowledging"
               : "the last writes before a power cut were not flushed; call fsync before "
                 "acknowledging";
}

const char *harm_advice(const struct record *r, const struct harm *h, const struct record_fault *f)
{
    const bool is_after = f != NULL && f->began <= h->acknowledged;
    const bool is_recent = f != NULL && !f->is_command && f->began <= h->acknowledged + WRITE_BACK;

    if (f != NULL && takes_unflushed(f, h))
        return advise_on_power(r, h, f);
    if (!h->keeps_older && !(is_recent && hits_a_volume(r, f)))
        return "the service began again without its data; keep the data in a volume";
    if (is_after && f->hurts && (f->ended == 0 || h->called <= f->ended))
        return "a replica that was out of reach went on acknowledging; wait for the other replicas "
               "before acknowledging";
    if (is_after && rank(r, f, h) > 1)
        return "a former primary still acknowledged while another replica took over; wait for the "
               "other replicas before acknowledging";
    if (is_recent)
        return "the last writes before the fault were only in the memory of one replica; write to "
               "the volume, and wait for any other replicas, before acknowledging";
    return "the service went back to an older state; write to the volume before acknowledging, and "
           "list from the primary";
}
