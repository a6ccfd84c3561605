/* chaos/scenario/judge.c - Lost writes, stale reads, lost requests. */
#include "chaos/scenario/judge.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time/time_text.h"
#include "chaos/scenario/linear.h"
#include "chaos/scenario/report.h"

enum { SEARCH_STEPS = 5000000 };

const char *probe_title(const struct scenario *s, size_t probe, char *out, size_t len)
{
    const struct scenario_probe *p = &s->probes[probe];

    if (p->target[0] == '\0')
        (void)snprintf(out, len, "%s", probe_word(p->kind));
    else
        (void)snprintf(out, len, "%s %s", probe_word(p->kind), p->target);
    return out;
}

void judge_writes(struct record *r, size_t probe,
                  bool (*has)(const void *ctx, unsigned client, uint32_t number), const void *ctx)
{
    size_t acknowledged = 0;

    for (size_t i = 0; i < r->op_count; i++) {
        const struct record_op *op = &r->ops[i];

        if (op->probe != probe || op->kind != OP_WRITE || op->outcome != ANSWER_OK)
            continue;
        acknowledged++;
        if (!has(ctx, op->client, op->key))
            record_finding(r, RULE_WRITES, op->returned,
                           "write %u of client %u was acknowledged by h%u, but is lost", op->key,
                           op->client, op->node + 1U);
    }
    if (acknowledged > 0)
        record_checked(r, RULE_WRITES, "%zu configs", acknowledged);
}

/* --- Registers */

static bool to_linear(const struct record_op *op, struct linear_op *out)
{
    *out = (struct linear_op){ .kind = op->kind == OP_READ  ? LINEAR_READ
                                       : op->kind == OP_SET ? LINEAR_WRITE
                                                            : LINEAR_CAS,
                               .value = op->value,
                               .expected = op->expected,
                               .matched = op->matched,
                               .unknown = op->outcome == ANSWER_UNKNOWN,
                               .called = op->called,
                               .returned = op->returned };
    /* What was refused without being carried out says nothing of the register. */
    return op->outcome == ANSWER_OK || (out->unknown && op->kind != OP_READ);
}

static bool is_observed(const struct linear_op *ops, size_t count, uint64_t value)
{
    for (size_t i = 0; i < count; i++)
        if (ops[i].kind == LINEAR_READ ? ops[i].value == value
                                       : ops[i].kind == LINEAR_CAS && ops[i].expected == value)
            return true;
    return false;
}

/* Each change with an unknown outcome doubles the search. One whose value nobody saw can only explain
 * a swap that did not match, so both kinds are left out. Values are never written twice. */
static size_t drop_unobserved(struct linear_op *ops, size_t count)
{
    bool unseen[LINEAR_OPS_MAX], any = false;
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        unseen[i] = ops[i].unknown && !is_observed(ops, count, ops[i].value);
        any = any || unseen[i];
    }
    for (size_t i = 0; i < count; i++)
        if (!unseen[i] && !(any && ops[i].kind == LINEAR_CAS && !ops[i].unknown && !ops[i].matched))
            ops[kept++] = ops[i];
    return kept;
}

/* The earliest answer that no order explains: later operations count as not yet answered. */
static mono_ns first_contradiction(const struct linear_op *ops, size_t count)
{
    struct linear_op *part = calloc(count + 1, sizeof(*part));
    mono_ns at = ops[0].called;

    for (size_t last = 0; part != NULL && last < count; last++) {
        size_t used = 0;

        for (size_t i = 0; i < count; i++) {
            part[used] = ops[i];
            part[used].unknown |= ops[i].returned > ops[last].returned;
            used += ops[i].called <= ops[last].returned;
        }
        if (linear_check(part, used, SEARCH_STEPS / 100) == LINEAR_VIOLATED) {
            at = ops[last].returned;
            break;
        }
    }
    free(part);
    return at;
}

/* All `load register` lines share their registers; each `data` load has its own. */
static bool is_of_load(const struct record *r, const struct record_op *op, enum rule rule,
                       size_t probe)
{
    return op->kind >= OP_READ &&
           (rule == RULE_REGISTER ? r->scenario->probes[op->probe].kind < PROBE_VALUES
                                  : op->probe == probe);
}

static void judge_register(struct record *r, enum rule rule, size_t probe, uint32_t key,
                           struct linear_op *ops)
{
    enum linear_verdict verdict;
    size_t count = 0;
    char cause[240];

    for (size_t i = 0; i < r->op_count; i++) {
        const struct record_op *op = &r->ops[i];

        if (is_of_load(r, op, rule, probe) && op->key == key && count < LINEAR_OPS_MAX &&
            to_linear(op, &ops[count]))
            count++;
    }
    if (rule == RULE_DATA_REGISTER)
        count = drop_unobserved(ops, count);
    verdict = linear_check(ops, count, SEARCH_STEPS);
    if (verdict == LINEAR_VIOLATED) {
        mono_ns at = first_contradiction(ops, count);

        record_finding(r, rule, at,
                       "register %u%s%s: no order of its %zu operations explains what was read, %s",
                       key, rule == RULE_REGISTER ? "" : " of ",
                       rule == RULE_REGISTER ? "" : r->scenario->probes[probe].target, count,
                       cause_text(r, at, cause, sizeof(cause)));
    }
    if (verdict == LINEAR_GAVE_UP)
        r->incomplete = true;
}

/* Clients leave a key after some operations, so only a read at the end shows that it was wiped. */
static bool is_read_at_end(const struct record *r, size_t probe, uint32_t key)
{
    bool is_used = false;

    for (const struct record_op *op = r->ops; op < r->ops + r->op_count; op++) {
        if (op->probe != probe || op->key != key || op->outcome != ANSWER_OK)
            continue;
        if (op->kind == OP_READ && op->called >= r->ended)
            return true;
        is_used = true;
    }
    return !is_used;
}

static void judge_load(struct record *r, enum rule rule, size_t probe)
{
    struct linear_op *ops = calloc(LINEAR_OPS_MAX, sizeof(*ops));
    size_t reads = 0, changes = 0;
    uint32_t last = 0;
    bool is_complete = true;

    if (ops == NULL) {
        r->incomplete = true;
        return;
    }
    for (const struct record_op *op = r->ops; op < r->ops + r->op_count; op++) {
        if (!is_of_load(r, op, rule, probe))
            continue;
        last = MAX(last, op->key + 1);
        reads += op->outcome == ANSWER_OK && op->kind == OP_READ;
        changes += op->outcome == ANSWER_OK && op->kind != OP_READ;
    }
    for (uint32_t key = 0; key < last; key++) {
        judge_register(r, rule, probe, key, ops);
        is_complete = is_complete && (rule == RULE_REGISTER || is_read_at_end(r, probe, key));
    }
    if (reads > 0 && changes > 0 && is_complete)
        record_checked(r, rule, "%zu reads, %zu changes", reads, changes);
    else if (rule == RULE_DATA_REGISTER)
        r->incomplete = true;
    free(ops);
}

void judge_registers(struct record *r)
{
    judge_load(r, RULE_REGISTER, 0);
}

void judge_data_register(struct record *r, size_t probe)
{
    judge_load(r, RULE_DATA_REGISTER, probe);
}

/* --- Requests */

const char *time_text(mono_ns t, char out[24])
{
    double s = (double)t / (double)NS_PER_S;

    if (t == 0)
        (void)snprintf(out, 24, "-");
    else if (t < 2 * NS_PER_MS)
        (void)snprintf(out, 24, "%.1f ms", s * 1000);
    else if (s < 1)
        (void)snprintf(out, 24, "%.0f ms", s * 1000);
    else if (s < 100)
        (void)snprintf(out, 24, "%.1f s", s);
    else
        (void)snprintf(out, 24, "%u min %u s", (unsigned)s / 60 % 100000, (unsigned)s % 60);
    return out;
}

static int compare_times(const void *a, const void *b)
{
    mono_ns x = *(const mono_ns *)a, y = *(const mono_ns *)b;

    return x < y ? -1 : x > y;
}

static void find_outage(const mono_ns *answered, size_t count, mono_ns from, mono_ns to,
                        struct probe_summary *out)
{
    mono_ns last = from;

    for (size_t i = 0; i <= count; i++) {
        mono_ns next = i == count ? to : answered[i];

        if (next > last && next - last > out->outage) {
            out->outage = next - last;
            out->outage_at = last;
        }
        last = MAX(last, next);
    }
}

void summarize(const struct record *r, size_t probe, mono_ns from, mono_ns to,
               struct probe_summary *out)
{
    summarize_beside(r, probe, from, to, &(struct record_fault){}, out);
}

void summarize_beside(const struct record *r, size_t probe, mono_ns from, mono_ns to,
                      const struct record_fault *f, struct probe_summary *out)
{
    mono_ns *took = calloc(r->op_count + 1, sizeof(*took));
    mono_ns *answered = calloc(r->op_count + 1, sizeof(*answered));

    *out = (struct probe_summary){ 0 };
    for (size_t i = 0; took != NULL && answered != NULL && i < r->op_count; i++) {
        const struct record_op *op = &r->ops[i];

        if (op->probe != probe || op->called < from || op->called >= to ||
            (f->hurts && f->nodes >> op->node & 1 && op->called >= f->began &&
             op->called < f->ended))
            continue;
        out->sent++;
        out->failed += op->outcome == ANSWER_FAILED;
        out->unknown += op->outcome == ANSWER_UNKNOWN;
        if (op->outcome == ANSWER_OK) {
            took[out->ok] = op->returned - op->called;
            answered[out->ok++] = op->returned;
        }
    }
    if (out->ok > 0) {
        qsort(took, out->ok, sizeof(*took), compare_times);
        qsort(answered, out->ok, sizeof(*answered), compare_times);
        out->median = took[out->ok / 2];
        out->p99 = took[out->ok * 99 / 100];
        out->slowest = took[out->ok - 1];
    }
    if (took != NULL && answered != NULL && out->sent > 0)
        find_outage(answered, out->ok, from, to, out);
    free(took);
    free(answered);
}

enum { SEEN_LAG_S = 2, QUIET_S = 5 };

static bool ends_task(const struct record *r, const struct record_fault *f, const char *service)
{
    for (const struct record_run *run = r->runs; run < r->runs + r->run_count; run++)
        if (f->nodes >> run->node & 1 && run->began <= f->powerless &&
            run->seen + SEEN_LAG_S * NS_PER_S >= f->began &&
            strcmp(service_title(r, run->service), service) == 0)
            return true;
    return false;
}

static bool is_single(const struct record *r, const struct record_fault *f, mono_ns until)
{
    for (const struct record_fault *o = r->faults; o < r->faults + r->fault_count; o++)
        if (o != f && o->hurts && o->failure[0] == '\0' && o->began < until &&
            (o->ended == 0 || o->ended + QUIET_S * NS_PER_S > f->began))
            return false;
    return (f->nodes & (f->nodes - 1)) == 0;
}

void summarize_gaps(const struct record *r, size_t probe, bool only_single, struct gap_summary *out)
{
    mono_ns *gaps = calloc(r->fault_count + 1, sizeof(*gaps));

    *out = (struct gap_summary){ 0 };
    for (size_t i = 0; gaps != NULL && i < r->fault_count; i++) {
        const struct record_fault *f = &r->faults[i];
        mono_ns next = r->ended;

        if (f->powerless == 0 || !ends_task(r, f, r->scenario->probes[probe].target))
            continue;
        for (const struct record_op *op = r->ops; op < r->ops + r->op_count; op++)
            if (op->probe == probe && op->outcome == ANSWER_OK && op->called >= f->powerless)
                next = MIN(next, op->returned);
        if (!only_single || is_single(r, f, next))
            gaps[out->count++] = next - f->began;
    }
    if (out->count > 0) {
        qsort(gaps, out->count, sizeof(*gaps), compare_times);
        out->median = gaps[out->count / 2];
        out->p95 = gaps[out->count * 95 / 100];
        out->longest = gaps[out->count - 1];
    }
    free(gaps);
}

static void judge_outage(struct record *r, const char *title, const struct probe_summary *s,
                         mono_ns allowed)
{
    char took[DURATION_TEXT_MAX], limit[DURATION_TEXT_MAX];

    if (allowed == 0 || s->outage <= allowed)
        return;
    duration_format((int64_t)(s->outage / NS_PER_MS * NS_PER_MS), took);
    duration_format((int64_t)allowed, limit);
    record_finding(r, RULE_REQUESTS, s->outage_at,
                   "%s: nothing was answered for %s, allowed are %s", title, took, limit);
    record_blame(r, s->outage_at + s->outage / 2);
}

/* When and where the first ones were lost: "at 5.2 s by h3 after 2 s, ..". */
static const char *list_lost(const struct record *r, size_t probe, mono_ns from, char *out,
                             size_t len)
{
    char took[24];
    size_t used = 0, listed = 0;

    out[0] = '\0';
    for (size_t i = 0; i < r->op_count && listed < 5 && used < len; i++) {
        const struct record_op *op = &r->ops[i];

        if (op->probe != probe || op->outcome == ANSWER_OK || op->called < from)
            continue;
        used += (size_t)snprintf(out + used, len - used, "%s%.1f s by h%u after %s",
                                 listed++ == 0 ? "at " : ", ", record_seconds(r, op->called),
                                 op->node + 1U, time_text(op->returned - op->called, took));
    }
    return out;
}

struct limits { /* as in struct scenario */
    int64_t lost;
    mono_ns outage;
};

/* `lost` and `outage` are for the clients of services. They are for the loads of Shoal's own store only if there
 * are no such clients, since services must go on while managers cannot. No limit is left without a client. */
static struct limits limits_of(const struct scenario *s, enum probe_kind kind)
{
    const bool has_probe = scenario_has_client(s, PROBE_HTTP, PROBE_DNS);
    const bool has_data = scenario_has_client(s, PROBE_VALUES, PROBE_DATA_REGISTER);
    struct limits limits = { .lost = s->lost, .outage = s->outage };

    if (kind < PROBE_WRITES)
        return limits;
    if (kind < PROBE_VALUES && (has_probe || has_data))
        return (struct limits){ .lost = -1, .outage = s->write_outage };
    if (s->write_outage > 0)
        limits.outage =
            has_probe || s->outage == 0 ? s->write_outage : MIN(s->outage, s->write_outage);
    return limits;
}

/* Judges the requests from `from` until `to`. `f` is the fault of a sweep's trial, or empty. Returns how many. */
static size_t judge_period(struct record *r, size_t probe, mono_ns from, mono_ns to,
                           const struct record_fault *f)
{
    const struct limits limits = limits_of(r->scenario, r->scenario->probes[probe].kind);
    char title[2 * SCENARIO_NAME_MAX], lost_ones[240];
    struct probe_summary sum;
    size_t lost;

    summarize_beside(r, probe, from, to, f, &sum);
    (void)probe_title(r->scenario, probe, title, sizeof(title));
    judge_outage(r, title, &sum, limits.outage);
    lost = sum.failed + sum.unknown;
    if (limits.lost >= 0 && lost * 1000000 > (uint64_t)limits.lost * sum.sent) {
        record_finding(r, RULE_REQUESTS, to,
                       "%s: %zu of %zu requests were lost (%s), allowed are %.2f%%", title, lost,
                       sum.sent, list_lost(r, probe, from, lost_ones, sizeof(lost_ones)),
                       (double)limits.lost / 10000);
        record_blame(r, from);
    }
    return sum.sent;
}

void judge_requests(struct record *r)
{
    const struct scenario *s = r->scenario;
    char title[2 * SCENARIO_NAME_MAX];

    for (size_t i = 0; i < s->probe_count; i++) {
        const struct limits limits = limits_of(s, s->probes[i].kind);
        size_t sent = 0;

        if (limits.lost < 0 && limits.outage == 0)
            continue;
        if (r->sweep == NULL)
            sent = judge_period(r, i, record_load_began(r), r->ended, &(struct record_fault){});
        for (size_t k = 0; r->sweep != NULL && k < r->fault_count; k++)
            sent += judge_period(r, i, r->phases[k].began,
                                 r->phases[k].recovered == 0 ? r->ended : r->phases[k].recovered,
                                 &r->faults[k]);
        if (sent > 0)
            record_checked(r, RULE_REQUESTS, "%zu of %s", sent,
                           probe_title(s, i, title, sizeof(title)));
        else
            r->incomplete = true;
    }
}

/* --- Replicas */

static void judge_gap(struct record *r, size_t service, mono_ns from, mono_ns to)
{
    char took[DURATION_TEXT_MAX], limit[DURATION_TEXT_MAX];

    if (to - from <= r->scenario->replicas)
        return;
    duration_format((int64_t)((to - from) / NS_PER_MS * NS_PER_MS), took);
    duration_format((int64_t)r->scenario->replicas, limit);
    record_finding(r, RULE_RECOVERY, from, "%s: replicas were missing for %s, allowed are %s",
                   service_title(r, r->services[service]), took, limit);
}

/* Replicas that nobody could count may well have run, so the limit has neither held nor broken. */
static void judge_doubt(struct record *r, size_t service, mono_ns from, mono_ns to)
{
    char took[24];

    if (to <= from + r->scenario->replicas)
        return;
    r->incomplete = true;
    record_checked(r, RULE_RECOVERY, "not the replicas of %s for %s, as no manager answered",
                   service_title(r, r->services[service]), time_text(to - from, took));
}

/* Calls `judge` for each period in which replicas were missing, or with `doubts` may have been. */
static void find_gaps(struct record *r, size_t service, bool doubts,
                      void (*judge)(struct record *r, size_t service, mono_ns from, mono_ns to))
{
    mono_ns missing = 0; /* since then; 0: none are */

    for (size_t i = 0; i < r->replicas_count; i++) {
        const struct record_replicas *c = &r->replicas[i];
        const bool is_whole = c->running >= c->wanted && !(doubts && c->is_unknown);

        if (c->service != service)
            continue;
        if (is_whole && missing != 0)
            judge(r, service, missing, c->at);
        missing = is_whole ? 0 : missing == 0 ? c->at : missing;
    }
    if (missing != 0)
        judge(r, service, missing, r->ended);
}

void judge_replicas(struct record *r)
{
    for (size_t s = 0; s < r->service_count && r->scenario->replicas > 0; s++) {
        const size_t findings = r->finding_count;

        if (data_is_client(r->services[s]))
            continue;
        find_gaps(r, s, /*doubts=*/false, judge_gap);
        if (r->finding_count == findings)
            find_gaps(r, s, /*doubts=*/true, judge_doubt);
    }
}

/* --- Counts */

void judge_count(struct record *r, const char *what, size_t count, int64_t allowed)
{
    if (allowed < 0)
        return;
    if (count > (uint64_t)allowed)
        record_finding(r, RULE_RECOVERY, r->ended, "%s: %zu, allowed are %lld", what, count,
                       (long long)allowed);
    record_checked(r, RULE_RECOVERY, "%s: %zu", what, count);
}
