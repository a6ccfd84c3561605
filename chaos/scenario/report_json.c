/* chaos/scenario/report_json.c - For programs: JSON, and JUnit XML for CI. Times are milliseconds
 * from the beginning of the run. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"
#include "chaos/scenario/report_impl.h"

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
    json_t *list = json_array();

    for (size_t i = 0; i < r->fault_count; i++) {
        const struct record_fault *f = &r->faults[i];

        IGNORE(json_array_append_new(
            list, json_pack("{s:s, s:o, s:i, s:o, s:o, s:s}", "fault", f->text, "nodes",
                            nodes_json(f->nodes), "phase", (int)f->phase + 1, "began",
                            ms(r, f->began), "ended", ms(r, f->ended), "failure", f->failure)));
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
    json_t *list = json_array();
    char title[2 * SCENARIO_NAME_MAX];

    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        struct probe_summary s;

        summarize(r, i, record_load_began(r), r->ended, &s);
        IGNORE(json_array_append_new(
            list,
            json_pack("{s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o}", "client",
                      probe_title(r->scenario, i, title, sizeof(title)), "sent", (json_int_t)s.sent,
                      "answered", (json_int_t)s.ok, "lost", (json_int_t)s.failed, "unknown",
                      (json_int_t)s.unknown, "median_ms", length(s.median), "p99_ms", length(s.p99),
                      "outage_ms", length(s.outage))));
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

int report_json(const struct record *r, struct buf *out)
{
    char began[TIME_TEXT_MAX], *text;
    json_t *all;
    int rc;

    time_format(r->wall, began);
    all =
        json_pack("{s:s, s:s, s:b, s:b, s:s, s:s, s:I, s:i, s:i, s:o, s:o}", "scenario", r->name,
                  "title", r->scenario->title, "passed", record_passed(r), "incomplete",
                  r->incomplete, "began", began, "command", r->command, "seed", (json_int_t)r->seed,
                  "managers", (int)r->scenario->managers, "workers", (int)r->scenario->workers,
                  "ready_ms", length(r->ready_in), "length_ms", length(r->ended - r->began));
    IGNORE(json_object_set_new(all, "phases", phases_json(r)));
    IGNORE(json_object_set_new(all, "faults", faults_json(r)));
    IGNORE(json_object_set_new(all, "clients", clients_json(r)));
    IGNORE(json_object_set_new(all, "findings", findings_json(r)));
    IGNORE(json_object_set_new(all, "states", states_json(r)));
    text = json_dumps(all, JSON_INDENT(1) | JSON_REAL_PRECISION(9));
    json_decref(all);
    if (text == NULL)
        return -ENOMEM;
    rc = buf_append_str(out, text);
    if (rc == 0)
        rc = buf_append_byte(out, '\n');
    free(text);
    return rc;
}

/* --- JUnit: the scenario is a suite, each rule a case */

static int put_case(const struct record *r, enum rule rule, struct buf *out)
{
    size_t found = record_findings_of(r, rule);
    int rc = buf_printf(out, "  <testcase classname=\"chaos.");

    if (rc == 0)
        rc = put_escaped(out, r->name);
    if (rc == 0)
        rc = buf_printf(out, "\" name=\"%s\"%s", rule_text(rule), found == 0 ? "/>\n" : ">\n");
    for (size_t i = 0; i < r->finding_count && rc == 0 && found > 0; i++) {
        if (r->findings[i].rule != rule)
            continue;
        rc = buf_append_str(out, "    <failure message=\"");
        if (rc == 0)
            rc = put_escaped(out, r->findings[i].text);
        if (rc == 0)
            rc = buf_append_str(out, "\"/>\n");
    }
    return rc == 0 && found > 0 ? buf_append_str(out, "  </testcase>\n") : rc;
}

int report_junit(const struct record *r, struct buf *out)
{
    unsigned cases = 0, failed = 0;
    int rc;

    for (unsigned i = 0; i < RULE_COUNT; i++) {
        failed += record_findings_of(r, (enum rule)i) > 0;
        cases += record_findings_of(r, (enum rule)i) > 0 || (r->checked >> i & 1) != 0;
    }
    rc = buf_append_str(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"");
    if (rc == 0)
        rc = put_escaped(out, r->name);
    if (rc == 0)
        rc = buf_printf(out, "\" tests=\"%u\" failures=\"%u\" errors=\"%u\" time=\"%.1f\">\n",
                        cases + r->incomplete, failed, r->incomplete,
                        (double)(r->ended - r->began) / (double)NS_PER_S);
    for (unsigned i = 0; i < RULE_COUNT && rc == 0; i++)
        if (record_findings_of(r, (enum rule)i) > 0 || (r->checked >> i & 1) != 0)
            rc = put_case(r, (enum rule)i, out);
    if (rc == 0 && r->incomplete)
        rc = buf_append_str(out, "  <testcase classname=\"chaos\" name=\"the run is complete\">\n"
                                 "    <error message=\"not everything was checked\"/>\n"
                                 "  </testcase>\n");
    return rc == 0 ? buf_append_str(out, "</testsuite>\n") : rc;
}
