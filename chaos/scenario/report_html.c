/* chaos/scenario/report_html.c - One page that needs nothing besides: verdict, timeline, tables. */
#include <stdio.h>

#include "base/time/time_text.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report_impl.h"

void put_escaped(struct buf *out, const char *text)
{
    for (; *text != '\0'; text++)
        switch (*text) {
        case '<':
            buf_put_str(out, "&lt;");
            break;
        case '>':
            buf_put_str(out, "&gt;");
            break;
        case '&':
            buf_put_str(out, "&amp;");
            break;
        case '"':
            buf_put_str(out, "&quot;");
            break;
        default: /* XML has no other control characters */
            buf_put_byte(out, (uint8_t)((unsigned char)*text < ' ' && *text != '\n' ? ' ' : *text));
        }
}

static void put_head(const struct record *r, struct buf *out)
{
    char began[TIME_TEXT_MAX], took[24];
    bool passed = record_passed(r);

    buf_putf(out, "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">"
                  "<meta name=\"viewport\" content=\"width=device-width\">"
                  "<meta name=\"color-scheme\" content=\"light dark\"><title>");
    put_escaped(out, r->name);
    buf_putf(out,
             "</title><style>%s</style>\n<main><header><span class=\"verdict %s\">%s"
             "</span><h1>",
             report_style, passed ? "good" : "bad",
             passed                  ? "Passed"
             : r->finding_count == 0 ? "Incomplete"
                                     : "Failed");
    put_escaped(out, r->scenario->title[0] == '\0' ? r->name : r->scenario->title);
    time_format(r->wall / (wall_ns)NS_PER_S * (wall_ns)NS_PER_S, began);
    buf_putf(out,
             "</h1><p>%.10s %.5s UTC &middot; %u manager%s, %u worker%s &middot; %s"
             " &middot; seed %llu</p></header>\n",
             began, began + 11, r->scenario->managers, r->scenario->managers == 1 ? "" : "s",
             r->scenario->workers, r->scenario->workers == 1 ? "" : "s",
             time_text(r->ended - r->began, took), (unsigned long long)r->seed);
}

/* --- Figures at the top */

static void put_figure(struct buf *out, const char *value, const char *name, bool bad)
{
    buf_putf(out, "<div%s><b>%s</b><span>%s</span></div>", bad ? " class=\"bad\"" : "", value,
             name);
}

static void put_figures(const struct record *r, struct buf *out)
{
    const mono_ns unanswered = longest_outage(r).length;
    mono_ns detected = 0, recovered = 0, outage = 0;
    size_t sent = 0, lost = 0, values = 0, values_lost = 0;
    bool lasted = true;
    char text[24];

    buf_put_str(out, "<section class=\"figures\">");
    if (unanswered > 0)
        put_figure(out, time_text(unanswered, text), "longest outage for clients", false);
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
    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        values += r->values[i].acknowledged;
        values_lost += r->values[i].lost;
    }
    (void)snprintf(text, sizeof(text), "%zu of %zu", values_lost, values);
    if (verdict_of(r, RULE_DATA_LOST) != VERDICT_NOT_CHECKED)
        put_figure(out, text, "of your values lost", values_lost > 0);
    put_figure(out, time_text(r->ready_in, text), "cluster ready", false);
    put_figure(out, time_text(detected, text), "slowest detection", false);
    put_figure(out, lasted ? time_text(recovered, text) : "never", "to settle after a fault ended",
               !lasted);
    if (outage > 0)
        put_figure(out, time_text(outage, text), "longest without a write", false);
    (void)snprintf(text, sizeof(text), "%zu", lost);
    if (sent > 0)
        put_figure(out, text, "requests unanswered", lost > 0 && r->scenario->lost == 0);
    buf_put_str(out, "</section>\n");
}

static void put_causes(const struct record *r, struct buf *out)
{
    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        if (r->values[i].cause == NULL)
            continue;
        buf_put_str(out, "<p><b>");
        put_escaped(out, r->scenario->probes[i].target);
        buf_putf(out, " lost values.</b> Likely cause: %s.</p>\n", r->values[i].cause);
    }
}

/* --- Rules */

/* What clients saw around a finding. */
static void put_operations(const struct record *r, const struct record_finding *f, struct buf *out)
{
    static const char *const kinds[] = { "request", "write", "read", "change", "set" };
    static const char *const outcomes[] = { "answered", "failed", "unknown" };
    const mono_ns around = 300 * NS_PER_MS;
    size_t shown = 0;

    buf_put_str(out, "<details><summary>operations around it</summary><table><tr><th>at"
                     "<th>client<th>operation<th>node<th>result<th>took");
    for (size_t i = 0; i < r->op_count && shown < 60; i++) {
        const struct record_op *op = &r->ops[i];
        char title[2 * SCENARIO_NAME_MAX], took[24];

        if (op->returned + around < f->at || op->called > f->at + around)
            continue;
        shown++;
        buf_putf(out, "<tr%s><td>%.3f s<td>%s %u<td>%s %u<td>h%u<td>%s<td>%s",
                 op->outcome == ANSWER_OK ? "" : " class=\"bad\"", record_seconds(r, op->called),
                 probe_title(r->scenario, op->probe, title, sizeof(title)), op->client + 1U,
                 kinds[op->kind], op->key, op->node + 1U, outcomes[op->outcome],
                 time_text(op->returned - op->called, took));
    }
    buf_put_str(out, "</table></details>");
}

static void put_findings(const struct record *r, enum rule rule, struct buf *out)
{
    size_t shown = 0;

    for (size_t i = 0; i < r->finding_count && shown < 20; i++) {
        const struct record_finding *f = &r->findings[i];

        if (f->rule != rule)
            continue;
        shown++;
        buf_putf(out, "<div class=\"finding\"><b>%.1f s</b> ", record_seconds(r, f->at));
        put_escaped(out, f->text);
        put_operations(r, f, out);
        buf_put_str(out, "</div>");
    }
}

static void put_rules(const struct record *r, struct buf *out)
{
    static const char *const classes[VERDICT_COUNT] = { "bad", "good", "open" };

    buf_put_str(out, "<section><h2>Rules</h2><ul class=\"rules\">");
    for (unsigned verdict = 0; verdict < VERDICT_COUNT; verdict++)
        for (unsigned i = 0; i < RULE_COUNT; i++) {
            enum rule rule = (enum rule)i;
            bool open = verdict == VERDICT_NOT_CHECKED;

            if (verdict_of(r, rule) != verdict)
                continue;
            buf_putf(out, "<li class=\"%s\">%s%s <small>", classes[verdict],
                     open ? "not checked: " : "", rule_text(rule));
            put_escaped(out, open ? rule_needs(rule) : r->scopes[rule]);
            buf_put_str(out, "</small>");
            put_findings(r, rule, out);
        }
    buf_put_str(out, "</ul></section>\n");
}

/* --- Tables */

static void put_values(const struct record *r, struct buf *out)
{
    size_t rows = 0;

    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        const struct record_values *v = &r->values[i];

        if (r->scenario->probes[i].kind != PROBE_VALUES)
            continue;
        if (rows++ == 0)
            buf_put_str(out, "<section><h2>Your writes</h2><table><tr><th>service<th>acknowledged"
                             "<th>failed<th>unknown<th>lost<th>resurrected<th>duplicated");
        buf_putf(out, "<tr%s><td>",
                 v->lost + v->resurrected + v->duplicated > 0 ? " class=\"bad\"" : "");
        put_escaped(out, r->scenario->probes[i].target);
        buf_putf(out, "<td>%zu<td>%zu<td>%zu", v->acknowledged, v->failed, v->unknown);
        if (v->is_complete)
            buf_putf(out, "<td>%zu<td>%zu<td>%zu", v->lost, v->resurrected, v->duplicated);
        else
            buf_put_str(out, "<td colspan=3>not listed at the end");
    }
    if (rows > 0)
        buf_put_str(out, "</table></section>\n");
}

static void put_sites(const struct record *r, struct buf *out)
{
    struct buf text;

    if (!r->scenario->topology.is_given)
        return;
    buf_init(&text, REPORT_MAX);
    topology_describe(&r->scenario->topology, r->nodes, "", &text);
    buf_put_byte(&text, 0);
    buf_put_str(out, "<section><h2>Sites and paths</h2><pre>");
    put_escaped(out, buf_error(&text) < 0 ? "out of memory" : (const char *)text.ptr);
    buf_put_str(out, "</pre></section>");
    buf_deinit(&text);
}

static void put_faults(const struct record *r, struct buf *out)
{
    char hit[HIT_TEXT_MAX], detected[24], recovered[24];

    if (r->fault_count == 0)
        return;
    buf_put_str(out, "<section><h2>Faults and commands</h2><table "
                     "class=\"faults\"><tr><th>began<th>what<th>nodes"
                     "<th>detected after<th>recovered after");
    for (size_t i = 0; i < r->fault_count; i++) {
        const struct record_fault *f = &r->faults[i];
        bool last = i + 1 == r->fault_count || r->faults[i + 1].phase != f->phase;
        struct phase_summary s;

        summarize_phase(r, f->phase, &s);
        buf_putf(out, "<tr%s><td>%.1f s<td>", last ? " class=\"last\"" : "",
                 record_seconds(r, f->began));
        put_escaped(out, f->text);
        if (f->failure[0] != '\0') {
            buf_put_str(out, "<br><small>not done: ");
            put_escaped(out, f->failure);
        }
        buf_put_str(out, "<td>");
        put_escaped(out, hit_text(f, hit, sizeof(hit)));
        buf_putf(out, "<td>%s<td>%s", last ? time_text(s.detected, detected) : "",
                 !last      ? ""
                 : s.lasted ? time_text(s.recovered, recovered)
                            : "<b class=\"bad\">never</b>");
    }
    buf_put_str(out, "</table></section>\n");
}

static void put_clients(const struct record *r, struct buf *out)
{
    char title[2 * SCENARIO_NAME_MAX], median[24], p99[24], slowest[24], outage[24];

    if (r->scenario->probe_count == 0)
        return;
    buf_put_str(out, "<section><h2>Clients</h2><table><tr><th>client<th>sent<th>failed"
                     "<th>unknown<th>median<th>99%<th>slowest<th>longest outage");
    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        struct probe_summary s;

        summarize(r, i, record_load_began(r), r->ended, &s);
        buf_put_str(out, "<tr><td>");
        put_escaped(out, probe_title(r->scenario, i, title, sizeof(title)));
        buf_putf(out, "<td>%zu<td>%zu<td>%zu<td>%s<td>%s<td>%s<td>%s", s.sent, s.failed, s.unknown,
                 time_text(s.median, median), time_text(s.p99, p99), time_text(s.slowest, slowest),
                 time_text(s.outage, outage));
    }
    buf_put_str(out, "</table></section>\n");
}

int report_html(const struct record *r, struct buf *out)
{
    int rc;

    put_head(r, out);
    put_figures(r, out);
    if (r->sweep != NULL)
        put_sweep_html(r, out);
    else
        put_causes(r, out);
    rc = put_timeline(r, out);
    if (rc < 0)
        return rc;
    put_rules(r, out);
    put_values(r, out);
    put_sites(r, out);
    put_faults(r, out);
    put_clients(r, out);
    buf_put_str(out, "<section><h2>Run it again</h2><pre>");
    put_escaped(out, r->command);
    buf_putf(out, "</pre></section></main><script>%s</script></html>\n", report_script);
    return buf_error(out);
}
