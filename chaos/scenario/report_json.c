/* chaos/scenario/report_json.c - For programs: JSON, and JUnit XML for CI. Times are milliseconds
 * from the beginning of the run. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/time/time_text.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"
#include "chaos/scenario/report_impl.h"
#include "chaos/scenario/sweep/sweep.h"

static json_t *ms(const struct record *r, mono_ns at)
{
    return at < r->began ? json_null() : json_integer((json_int_t)((at - r->began) / NS_PER_MS));
}

static json_t *length(mono_ns t)
{
    mono_ns microseconds = t / NS_PER_US;

    return json_real((double)microseconds / 1000);
}

static json_t *nodes_json(uint64_t nodes)
{
    json_t *list = json_array();
    char name[16];

    for (unsigned i = 0; i < CLUSTER_NODES_MAX; i++)
        if (nodes >> i & 1) {
            (void)snprintf(name, sizeof(name), "h%u", i + 1);
            IGNORE(json_array_append_new(list, json_string(name)));
        }
    return list;
}

static json_t *faults_json(const struct record *r)
{
    struct json_builder b = { 0 };
    json_t *list = json_array();

    for (size_t i = 0; i < r->fault_count; i++) {
        const struct record_fault *f = &r->faults[i];

        json_put_text(&b, "fault", f->text);
        json_put(&b, "nodes", nodes_json(f->nodes));
        json_put_text(&b, "hit", f->hit);
        json_put_int(&b, "lost", (json_int_t)f->lost);
        json_put_int(&b, "phase", (int)f->phase + 1);
        json_put(&b, "began", ms(r, f->began));
        json_put(&b, "ended", ms(r, f->ended));
        json_put_text(&b, "failure", f->failure);
        IGNORE(json_array_append_new(list, json_built(&b)));
    }
    return list;
}

static json_t *phases_json(const struct record *r)
{
    json_t *list = json_array();

    for (size_t i = 0; i < r->phase_count; i++) {
        struct phase_summary s;

        summarize_phase(r, i, &s);
        IGNORE(json_array_append_new(list, json_pack("{s:o, s:o, s:o, s:b}", "began",
                                                     ms(r, r->phases[i].began), "detected_ms",
                                                     length(s.detected), "recovered_ms",
                                                     length(s.recovered), "recovered", s.lasted)));
    }
    return list;
}

static json_t *states_json(const struct record *r)
{
    json_t *list = json_array();

    for (size_t i = 0; i < r->state_count; i++)
        IGNORE(
            json_array_append_new(list, json_pack("{s:o, s:i, s:s}", "at", ms(r, r->states[i].at),
                                                  "node", (int)r->states[i].node + 1, "state",
                                                  node_state_text(r->states[i].state))));
    return list;
}

static json_t *clients_json(const struct record *r)
{
    struct json_builder b = { 0 };
    json_t *list = json_array();
    char title[2 * SCENARIO_NAME_MAX];

    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        struct probe_summary s;

        summarize(r, i, record_load_began(r), r->ended, &s);
        json_put_text(&b, "client", probe_title(r->scenario, i, title, sizeof(title)));
        json_put_int(&b, "sent", (json_int_t)s.sent);
        json_put_int(&b, "answered", (json_int_t)s.ok);
        json_put_int(&b, "lost", (json_int_t)s.failed);
        json_put_int(&b, "unknown", (json_int_t)s.unknown);
        json_put(&b, "median_ms", length(s.median));
        json_put(&b, "p99_ms", length(s.p99));
        json_put(&b, "outage_ms", length(s.outage));
        IGNORE(json_array_append_new(list, json_built(&b)));
    }
    return list;
}

static json_t *findings_json(const struct record *r)
{
    json_t *list = json_array();

    for (size_t i = 0; i < r->finding_count; i++)
        IGNORE(json_array_append_new(
            list, json_pack("{s:s, s:o, s:s}", "rule", rule_name(r->findings[i].rule), "at",
                            ms(r, r->findings[i].at), "text", r->findings[i].text)));
    return list;
}

static json_t *rules_json(const struct record *r)
{
    static const char *const verdicts[VERDICT_COUNT] = { "broken", "held", "not checked" };
    json_t *list = json_array();

    for (unsigned i = 0; i < RULE_COUNT; i++)
        IGNORE(json_array_append_new(
            list, json_pack("{s:s, s:s, s:s}", "rule", rule_name((enum rule)i), "verdict",
                            verdicts[verdict_of(r, (enum rule)i)], "checked", r->scopes[i])));
    return list;
}

static json_t *values_json(const struct record *r)
{
    struct json_builder b = { 0 };
    json_t *list = json_array();

    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        const struct record_values *v = &r->values[i];

        if (r->scenario->probes[i].kind != PROBE_VALUES)
            continue;
        json_put_text(&b, "service", r->scenario->probes[i].target);
        json_put_bool(&b, "complete", v->is_complete);
        json_put_int(&b, "acknowledged", (json_int_t)v->acknowledged);
        json_put_int(&b, "failed", (json_int_t)v->failed);
        json_put_int(&b, "unknown", (json_int_t)v->unknown);
        json_put_int(&b, "lost", (json_int_t)v->lost);
        json_put_int(&b, "resurrected", (json_int_t)v->resurrected);
        json_put_int(&b, "duplicated", (json_int_t)v->duplicated);
        IGNORE(json_array_append_new(list, json_built(&b)));
    }
    return list;
}

static json_t *tasks_json(const struct record *r)
{
    json_t *list = json_array();

    for (const struct record_run *run = r->runs; run < r->runs + r->run_count; run++)
        IGNORE(json_array_append_new(list, json_pack("{s:s, s:i, s:s, s:i, s:o, s:o}", "service",
                                                     service_title(r, run->service), "slot",
                                                     (int)run->slot, "task", run->task, "node",
                                                     (int)run->node + 1, "began", ms(r, run->began),
                                                     "ended", ms(r, run->seen))));
    return list;
}

int report_json(const struct record *r, struct buf *out)
{
    struct json_builder b = { 0 };
    char began[TIME_TEXT_MAX], *text;
    json_t *all;

    time_format(r->wall, began);
    json_put_text(&b, "scenario", r->name);
    json_put_text(&b, "title", r->scenario->title);
    json_put_bool(&b, "passed", record_passed(r));
    json_put_bool(&b, "incomplete", r->incomplete);
    json_put_text(&b, "began", began);
    json_put_text(&b, "command", r->command);
    json_put_int(&b, "seed", (json_int_t)r->seed);
    json_put_int(&b, "managers", (int)r->scenario->managers);
    json_put_int(&b, "workers", (int)r->scenario->workers);
    json_put(&b, "ready_ms", length(r->ready_in));
    json_put(&b, "length_ms", length(r->ended - r->began));
    if (r->sweep != NULL)
        json_put(&b, "sweep", sweep_json(r));
    json_put(&b, "phases", phases_json(r));
    json_put(&b, "faults", faults_json(r));
    json_put(&b, "clients", clients_json(r));
    json_put(&b, "values", values_json(r));
    json_put(&b, "rules", rules_json(r));
    json_put(&b, "tasks", tasks_json(r));
    json_put(&b, "findings", findings_json(r));
    json_put(&b, "states", states_json(r));
    all = json_built(&b);
    text = json_dumps(all, JSON_INDENT(1) | JSON_REAL_PRECISION(9));
    json_decref(all);
    if (text == NULL)
        return -ENOMEM;
    buf_put_str(out, text);
    buf_put_byte(out, '\n');
    free(text);
    return buf_error(out);
}

/* --- JUnit: the scenario is a suite, each rule and each cell of a sweep a case */

static void put_case(const struct record *r, enum rule rule, struct buf *out)
{
    size_t found = record_findings_of(r, rule);

    buf_putf(out, "  <testcase classname=\"chaos.");
    put_escaped(out, r->name);
    if (verdict_of(r, rule) == VERDICT_NOT_CHECKED) {
        buf_putf(out, "\" name=\"%s\">\n    <skipped message=\"%s\"/>\n  </testcase>\n",
                 rule_text(rule), rule_needs(rule));
        return;
    }
    buf_putf(out, "\" name=\"%s\"%s", rule_text(rule), found == 0 ? "/>\n" : ">\n");
    if (found == 0)
        return;
    for (size_t i = 0, shown = 0; i < r->finding_count; i++) {
        if (r->findings[i].rule != rule)
            continue;
        if (shown++ == 0) { /* a case has one failure */
            buf_put_str(out, "    <failure message=\"");
            put_escaped(out, r->findings[i].text);
            buf_put_str(out, "\">");
        }
        put_escaped(out, r->findings[i].text);
        buf_put_byte(out, '\n');
    }
    buf_put_str(out, "</failure>\n  </testcase>\n");
}

int report_junit(const struct record *r, struct buf *out)
{
    [[gnu::cleanup(buf_deinit)]] struct buf cells;
    unsigned counts[CELL_VERDICTS] = {}, skipped, failed, cases = RULE_COUNT + r->incomplete;

    buf_init(&cells, REPORT_MAX);
    if (r->sweep != NULL)
        put_sweep_junit(r, &cells, counts);
    failed = counts[CELL_FAILED];
    skipped = counts[CELL_UNCHECKED];
    cases += counts[CELL_PASSED] + failed + skipped;
    for (unsigned i = 0; i < RULE_COUNT; i++) {
        failed += record_findings_of(r, (enum rule)i) > 0;
        skipped += verdict_of(r, (enum rule)i) == VERDICT_NOT_CHECKED;
    }
    buf_put_str(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"");
    put_escaped(out, r->name);
    buf_putf(out, "\" tests=\"%u\" failures=\"%u\" errors=\"%u\" skipped=\"%u\" time=\"%.1f\">\n",
             cases, failed, r->incomplete, skipped,
             (double)(r->ended - r->began) / (double)NS_PER_S);
    buf_put(out, cells.ptr, cells.len);
    for (unsigned i = 0; i < RULE_COUNT; i++)
        put_case(r, (enum rule)i, out);
    if (r->incomplete)
        buf_put_str(out, "  <testcase classname=\"chaos\" name=\"the run is complete\">\n"
                         "    <error message=\"not everything was checked\"/>\n"
                         "  </testcase>\n");
    buf_put_str(out, "</testsuite>\n");
    return buf_error(&cells) < 0 ? buf_error(&cells) : buf_error(out);
}
