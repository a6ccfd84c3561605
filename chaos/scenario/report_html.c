/* chaos/scenario/report_html.c - One page that needs nothing besides: verdict, timeline, tables. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report_impl.h"

int put_escaped(struct buf *out, const char *text)
{
    int rc = 0;

    for (; *text != '\0' && rc == 0; text++)
        switch (*text) {
        case '<':
            rc = buf_append_str(out, "&lt;");
            break;
        case '>':
            rc = buf_append_str(out, "&gt;");
            break;
        case '&':
            rc = buf_append_str(out, "&amp;");
            break;
        case '"':
            rc = buf_append_str(out, "&quot;");
            break;
        default: /* XML has no other control characters */
            rc = buf_append_byte(out, (uint8_t)((unsigned char)*text < ' ' ? ' ' : *text));
        }
    return rc;
}

static int put_head(const struct record *r, struct buf *out)
{
    char began[TIME_TEXT_MAX], took[24];
    bool passed = record_passed(r);
    int rc = buf_printf(out, "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">"
                             "<meta name=\"viewport\" content=\"width=device-width\">"
                             "<meta name=\"color-scheme\" content=\"light dark\"><title>");

    if (rc == 0)
        rc = put_escaped(out, r->name);
    if (rc == 0)
        rc = buf_printf(out,
                        "</title><style>%s</style>\n<main><header><span class=\"verdict %s\">%s"
                        "</span><h1>",
                        report_style, passed ? "good" : "bad",
                        passed                  ? "Passed"
                        : r->finding_count == 0 ? "Incomplete"
                                                : "Failed");
    if (rc == 0)
        rc = put_escaped(out, r->scenario->title[0] == '\0' ? r->name : r->scenario->title);
    time_format(r->wall / (wall_ns)NS_PER_S * (wall_ns)NS_PER_S, began);
    if (rc == 0)
        rc = buf_printf(out,
                        "</h1><p>%.10s %.5s UTC &middot; %u manager%s, %u worker%s &middot; %s"
                        " &middot; seed %llu</p></header>\n",
                        began, began + 11, r->scenario->managers,
                        r->scenario->managers == 1 ? "" : "s", r->scenario->workers,
                        r->scenario->workers == 1 ? "" : "s", time_text(r->ended - r->began, took),
                        (unsigned long long)r->seed);
    return rc;
}

/* --- Figures at the top */

static int put_figure(struct buf *out, const char *value, const char *name, bool bad)
{
    return buf_printf(out, "<div%s><b>%s</b><span>%s</span></div>", bad ? " class=\"bad\"" : "",
                      value, name);
}

static int put_figures(const struct record *r, struct buf *out)
{
    mono_ns detected = 0, recovered = 0, outage = 0;
    size_t sent = 0, lost = 0;
    bool lasted = true;
    char text[24];
    int rc = buf_append_str(out, "<section class=\"figures\">");

    for (size_t i = 0; i < r->phase_count; i++) {
        struct phase_summary s;

        summarize_phase(r, i, &s);
        detected = MAX(detected, s.detected);
        recovered = MAX(recovered, s.recovered);
        lasted = lasted && s.lasted;
    }
    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        struct probe_summary s;

        summarize(r, i, record_load_began(r), r->ended, &s);
        if (r->scenario->probes[i].kind == PROBE_WRITES)
            outage = MAX(outage, s.outage);
        if (r->scenario->probes[i].kind < PROBE_WRITES) {
            sent += s.sent;
            lost += s.failed;
        }
    }
    if (rc == 0)
        rc = put_figure(out, time_text(r->ready_in, text), "cluster ready", false);
    if (rc == 0)
        rc = put_figure(out, time_text(detected, text), "slowest detection", false);
    if (rc == 0)
        rc = put_figure(out, lasted ? time_text(recovered, text) : "never", "slowest recovery",
                        !lasted);
    if (rc == 0 && outage > 0)
        rc = put_figure(out, time_text(outage, text), "longest without a write", false);
    (void)snprintf(text, sizeof(text), "%zu", lost);
    if (rc == 0 && sent > 0)
        rc = put_figure(out, text, "requests lost", lost > 0 && r->scenario->lost == 0);
    return rc == 0 ? buf_append_str(out, "</section>\n") : rc;
}

/* --- Rules */

/* What clients saw around a finding. */
static int put_operations(const struct record *r, const struct record_finding *f, struct buf *out)
{
    static const char *const kinds[] = { "request", "write", "read", "change" };
    static const char *const outcomes[] = { "answered", "lost", "unknown" };
    const mono_ns around = 300 * NS_PER_MS;
    size_t shown = 0;
    int rc = buf_append_str(out, "<details><summary>operations around it</summary><table><tr><th>at"
                                 "<th>client<th>operation<th>node<th>result<th>took");

    for (size_t i = 0; i < r->op_count && rc == 0 && shown < 60; i++) {
        const struct record_op *op = &r->ops[i];
        char title[2 * SCENARIO_NAME_MAX], took[24];

        if (op->returned + around < f->at || op->called > f->at + around)
            continue;
        shown++;
        rc = buf_printf(out, "<tr%s><td>%.3f s<td>%s %u<td>%s %u<td>h%u<td>%s<td>%s",
                        op->outcome == OUTCOME_OK ? "" : " class=\"bad\"",
                        (double)(op->called - r->began) / (double)NS_PER_S,
                        probe_title(r->scenario, op->probe, title, sizeof(title)), op->client + 1U,
                        kinds[op->kind], op->key, op->node + 1U, outcomes[op->outcome],
                        time_text(op->returned - op->called, took));
    }
    return rc == 0 ? buf_append_str(out, "</table></details>") : rc;
}

static int put_findings(const struct record *r, enum rule rule, struct buf *out)
{
    size_t shown = 0;
    int rc = 0;

    for (size_t i = 0; i < r->finding_count && rc == 0 && shown < 20; i++) {
        const struct record_finding *f = &r->findings[i];

        if (f->rule != rule)
            continue;
        shown++;
        rc = buf_printf(out, "<div class=\"finding\"><b>%.1f s</b> ",
                        (double)(f->at - r->began) / (double)NS_PER_S);
        if (rc == 0)
            rc = put_escaped(out, f->text);
        if (rc == 0)
            rc = put_operations(r, f, out);
        if (rc == 0)
            rc = buf_append_str(out, "</div>");
    }
    return rc;
}

static int put_rules(const struct record *r, struct buf *out)
{
    int rc = buf_append_str(out, "<section><h2>Rules</h2><ul class=\"rules\">");

    for (int bad = 1; bad >= 0 && rc == 0; bad--)
        for (unsigned rule = 0; rule < RULE_COUNT && rc == 0; rule++) {
            bool broken = record_findings_of(r, (enum rule)rule) > 0;

            if (broken != (bad == 1) || (!broken && (r->checked >> rule & 1) == 0))
                continue;
            rc = buf_printf(out, "<li class=\"%s\">%s", broken ? "bad" : "good",
                            rule_text((enum rule)rule));
            if (rc == 0)
                rc = put_findings(r, (enum rule)rule, out);
        }
    return rc == 0 ? buf_append_str(out, "</ul></section>\n") : rc;
}

/* --- Tables */

static int put_faults(const struct record *r, struct buf *out)
{
    char nodes[160], detected[24], recovered[24];
    int rc;

    if (r->fault_count == 0)
        return 0;
    rc = buf_append_str(
        out, "<section><h2>Faults</h2><table class=\"faults\"><tr><th>began<th>fault<th>nodes"
             "<th>detected after<th>recovered after");
    for (size_t i = 0; i < r->fault_count && rc == 0; i++) {
        const struct record_fault *f = &r->faults[i];
        bool last = i + 1 == r->fault_count || r->faults[i + 1].phase != f->phase;
        struct phase_summary s;

        summarize_phase(r, f->phase, &s);
        rc = buf_printf(out, "<tr%s><td>%.1f s<td>", last ? " class=\"last\"" : "",
                        (double)(f->began - r->began) / (double)NS_PER_S);
        if (rc == 0)
            rc = put_escaped(out, f->text);
        if (rc == 0 && f->failure[0] != '\0')
            rc = buf_append_str(out, "<br><small>not done: ");
        if (rc == 0 && f->failure[0] != '\0')
            rc = put_escaped(out, f->failure);
        if (rc == 0)
            rc = buf_printf(out, "<td>%s<td>%s<td>%s", nodes_text(f->nodes, nodes, sizeof(nodes)),
                            last ? time_text(s.detected, detected) : "",
                            !last      ? ""
                            : s.lasted ? time_text(s.recovered, recovered)
                                       : "<b class=\"bad\">never</b>");
    }
    return rc == 0 ? buf_append_str(out, "</table></section>\n") : rc;
}

static int put_clients(const struct record *r, struct buf *out)
{
    char title[2 * SCENARIO_NAME_MAX], median[24], p99[24], slowest[24], outage[24];
    int rc;

    if (r->scenario->probe_count == 0)
        return 0;
    rc = buf_append_str(out, "<section><h2>Clients</h2><table><tr><th>client<th>sent<th>lost"
                             "<th>unknown<th>median<th>99%<th>slowest<th>longest outage");
    for (size_t i = 0; i < r->scenario->probe_count && rc == 0; i++) {
        struct probe_summary s;

        summarize(r, i, record_load_began(r), r->ended, &s);
        rc = buf_append_str(out, "<tr><td>");
        if (rc == 0)
            rc = put_escaped(out, probe_title(r->scenario, i, title, sizeof(title)));
        if (rc == 0)
            rc = buf_printf(out, "<td>%zu<td>%zu<td>%zu<td>%s<td>%s<td>%s<td>%s", s.sent, s.failed,
                            s.unknown, time_text(s.median, median), time_text(s.p99, p99),
                            time_text(s.slowest, slowest), time_text(s.outage, outage));
    }
    return rc == 0 ? buf_append_str(out, "</table></section>\n") : rc;
}

int report_html(const struct record *r, struct buf *out)
{
    int rc = put_head(r, out);

    if (rc == 0)
        rc = put_figures(r, out);
    if (rc == 0)
        rc = put_timeline(r, out);
    if (rc == 0)
        rc = put_rules(r, out);
    if (rc == 0)
        rc = put_faults(r, out);
    if (rc == 0)
        rc = put_clients(r, out);
    if (rc == 0)
        rc = buf_append_str(out, "<section><h2>Run it again</h2><pre>");
    if (rc == 0)
        rc = put_escaped(out, r->command);
    return rc == 0 ? buf_printf(out, "</pre></section></main><script>%s</script></html>\n",
                                report_script)
                   : rc;
}
