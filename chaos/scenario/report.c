/* chaos/scenario/report.c - What all reports share, and the text for terminals. */
#include "chaos/scenario/report.h"

#include <stdio.h>

#include "chaos/scenario/blame.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report_impl.h"

bool record_passed(const struct record *r)
{
    return r->finding_count == 0 && !r->incomplete;
}

enum verdict verdict_of(const struct record *r, enum rule rule)
{
    return record_findings_of(r, rule) > 0 ? VERDICT_BROKEN
           : r->checked >> rule & 1        ? VERDICT_HELD
                                           : VERDICT_NOT_CHECKED;
}

const char *hit_text(const struct record_fault *f, char *out, size_t len)
{
    char nodes[160];

    (void)snprintf(out, len, f->hit[0] == '\0' ? "%s%s" : "%s (%s)",
                   nodes_text(f->nodes, nodes, sizeof(nodes)), f->hit);
    return out;
}

const char *fault_text(const struct record_fault *f, mono_ns at, char *out, size_t len)
{
    char hit[HIT_TEXT_MAX];

    if (f == NULL)
        (void)snprintf(out, len, "before any fault");
    else
        (void)snprintf(out, len, "%s '%.100s'%s%s",
                       f->ended == 0 || at <= f->ended ? "during" : "after", f->text,
                       f->nodes == 0 ? "" : " on ", hit_text(f, hit, sizeof(hit)));
    return out;
}

const char *cause_text(const struct record *r, mono_ns at, char *out, size_t len)
{
    const struct record_fault *f = record_fault_before(r, at);
    const struct harm now = { .called = at, .acknowledged = at, .from = at, .noticed = at };

    return fault_text(f != NULL && f->is_command ? harm_blame(r, &now) : f, at, out, len);
}

const char *nodes_text(uint64_t nodes, char *out, size_t len)
{
    size_t used = 0;

    out[0] = '\0';
    for (unsigned i = 0; i < CLUSTER_NODES_MAX && used < len; i++)
        if (nodes >> i & 1)
            used += (size_t)snprintf(out + used, len - used, "%sh%u", used == 0 ? "" : ", ", i + 1);
    return out;
}

void summarize_phase(const struct record *r, size_t phase, struct phase_summary *out)
{
    const struct record_phase *p = &r->phases[phase];
    mono_ns first = 0;

    for (size_t i = r->fault_count; i-- > 0;)
        if (r->faults[i].phase == phase)
            first = r->faults[i].began;
    *out = (struct phase_summary){ .lasted = p->recovered != 0 };
    if (p->detected > first && first > 0)
        out->detected = p->detected - first;
    if (p->recovered != 0)
        out->recovered = MAX(p->recovered - p->faults_ended, NS_PER_MS);
}

struct outage longest_outage(const struct record *r)
{
    struct outage of_services = { 0 }, of_loads = { 0 };

    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        struct outage *longest =
            r->scenario->probes[i].target[0] == '\0' ? &of_loads : &of_services;
        struct probe_summary s;

        summarize(r, i, record_load_began(r), r->ended, &s);
        if (s.outage > longest->length)
            *longest = (struct outage){ .length = s.outage, .at = s.outage_at, .probe = i };
    }
    return of_services.length > 0 ? of_services : of_loads;
}

/* --- Text */

static void put_what_clients_saw(const struct record *r, struct buf *out)
{
    const struct outage o = longest_outage(r);
    char title[2 * SCENARIO_NAME_MAX], length[24], cause[240];

    if (o.length > 0)
        buf_putf(out, "  longest outage for clients: %s (%s), %s\n", time_text(o.length, length),
                 probe_title(r->scenario, o.probe, title, sizeof(title)),
                 cause_text(r, o.at + o.length / 2, cause, sizeof(cause)));
    for (size_t i = 0; i < r->scenario->probe_count; i++)
        if (r->values[i].cause != NULL)
            buf_putf(out, "  %s lost %zu of %zu values. Likely cause: %s\n",
                     r->scenario->probes[i].target, r->values[i].lost, r->values[i].acknowledged,
                     r->values[i].cause);
}

static void put_faults(const struct record *r, struct buf *out)
{
    char nodes[160], detected[24], recovered[24];

    if (r->fault_count > 0)
        buf_putf(out, "\n  %-54s %-14s %9s %10s\n", "fault or command", "nodes", "detected",
                 "recovered");
    for (size_t i = 0; i < r->fault_count; i++) {
        const struct record_fault *f = &r->faults[i];
        bool last = i + 1 == r->fault_count || r->faults[i + 1].phase != f->phase;
        struct phase_summary s;

        summarize_phase(r, f->phase, &s);
        buf_putf(out, "  %-54.54s %-14.14s %9s %10s\n", f->text,
                 nodes_text(f->nodes, nodes, sizeof(nodes)),
                 last ? time_text(s.detected, detected) : "",
                 !last      ? ""
                 : s.lasted ? time_text(s.recovered, recovered)
                            : "never");
        if (f->hit[0] != '\0')
            buf_putf(out, "      hit: %s\n", f->hit);
        if (f->failure[0] != '\0')
            buf_putf(out, "      not done: %s\n", f->failure);
    }
}

static void put_clients(const struct record *r, struct buf *out)
{
    char title[2 * SCENARIO_NAME_MAX], median[24], p99[24], outage[24];

    if (r->scenario->probe_count > 0)
        buf_putf(out, "\n  %-20s %8s %7s %8s %9s %9s %15s\n", "clients", "sent", "failed",
                 "unknown", "median", "99%", "longest outage");
    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        struct probe_summary s;

        summarize(r, i, record_load_began(r), r->ended, &s);
        buf_putf(out, "  %-20s %8zu %7zu %8zu %9s %9s %15s\n",
                 probe_title(r->scenario, i, title, sizeof(title)), s.sent, s.failed, s.unknown,
                 time_text(s.median, median), time_text(s.p99, p99), time_text(s.outage, outage));
    }
}

static void put_gaps(const struct record *r, size_t probe, bool only_single, struct buf *out)
{
    char median[24], p95[24], longest[24];
    struct gap_summary s;

    summarize_gaps(r, probe, only_single, &s);
    if (s.count > 0)
        buf_putf(
            out,
            "    from a power loss%s to the next write (%zu): median %s, 95%% %s, longest %s\n",
            only_single ? " with no other fault" : "", s.count, time_text(s.median, median),
            time_text(s.p95, p95), time_text(s.longest, longest));
}

static void put_values(const struct record *r, struct buf *out)
{
    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        const struct record_values *v = &r->values[i];

        if (r->scenario->probes[i].kind != PROBE_VALUES)
            continue;
        buf_putf(out, "\n  values of %s: %zu acknowledged, %zu failed, %zu unknown; ",
                 r->scenario->probes[i].target, v->acknowledged, v->failed, v->unknown);
        if (v->is_complete)
            buf_putf(out, "%zu lost, %zu resurrected, %zu duplicated\n", v->lost, v->resurrected,
                     v->duplicated);
        else
            buf_put_str(out, "not listed at the end\n");
        put_gaps(r, i, /*only_single=*/false, out);
        put_gaps(r, i, /*only_single=*/true, out);
    }
}

static void put_rule(const struct record *r, enum rule rule, struct buf *out)
{
    size_t found = record_findings_of(r, rule), shown = 0;

    if (verdict_of(r, rule) == VERDICT_NOT_CHECKED) {
        buf_putf(out, "  -       not checked: %s (%s)\n", rule_text(rule), rule_needs(rule));
        return;
    }
    buf_putf(out, "  %-7s %s", found == 0 ? "ok" : "BROKEN", rule_text(rule));
    if (r->scopes[rule][0] != '\0')
        buf_putf(out, " (%s)", r->scopes[rule]);
    buf_put_str(out, "\n");
    for (size_t i = 0; i < r->finding_count; i++)
        if (r->findings[i].rule == rule && shown++ < 10)
            buf_putf(out, "          at %.1f s: %s\n", record_seconds(r, r->findings[i].at),
                     r->findings[i].text);
    if (found > 10)
        buf_putf(out, "          .. and %zu more\n", found - 10);
}

static void put_rules(const struct record *r, struct buf *out)
{
    buf_put_str(out, "\n");
    for (unsigned verdict = 0; verdict < VERDICT_COUNT; verdict++)
        for (unsigned rule = 0; rule < RULE_COUNT; rule++)
            if (verdict_of(r, (enum rule)rule) == verdict)
                put_rule(r, (enum rule)rule, out);
}

int report_text(const struct record *r, struct buf *out)
{
    char ready[24], took[24];

    buf_putf(out, "\n%s: %s\n  %s\n", r->name,
             record_passed(r)        ? "passed"
             : r->finding_count == 0 ? "incomplete"
                                     : "FAILED",
             r->scenario->title[0] == '\0' ? "no title" : r->scenario->title);
    put_what_clients_saw(r, out);
    buf_putf(out, "  ready in %s, ran for %s, seed %llu\n", time_text(r->ready_in, ready),
             time_text(r->ended - r->began, took), (unsigned long long)r->seed);
    topology_describe(&r->scenario->topology, r->nodes, "  ", out);
    if (r->sweep != NULL)
        put_sweep_text(r, out);
    else
        put_faults(r, out);
    put_clients(r, out);
    put_values(r, out);
    put_rules(r, out);
    if (r->incomplete)
        buf_put_str(
            out, "\n  INCOMPLETE: not everything was done or checked, so the run has not passed\n");
    if (r->command[0] != '\0')
        buf_putf(out, "\n  again: %s\n", r->command);
    return buf_error(out);
}
