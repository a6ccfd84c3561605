/* chaos/scenario/sweep/table.c - The table of a sweep, for terminals, browsers and programs. */
#include <stdio.h>
#include <string.h>

#include "base/fields/json_builder.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report_impl.h"
#include "chaos/scenario/sweep/sweep.h"

static const char *const verdicts[CELL_VERDICTS] = { "-", "ok", "FAILED", "not checked" };

#define LEGEND                                                                                    \
    "A time is the longest outage that clients saw. With *, the service answered only after the " \
    "fault."
#define NO_VALUES "No values were checked; that needs 'data SERVICE write' and 'list'."

struct cell_text {
    char outage[32], lost[32];
};

static struct cell_text text_of(const struct sweep_cell *c)
{
    struct cell_text text = {};
    char time[24];

    if (c->verdict != CELL_PASSED && c->verdict != CELL_FAILED)
        return text;
    (void)snprintf(text.outage, sizeof(text.outage), "%s%s",
                   c->outage == 0 ? "no outage" : time_text(c->outage, time),
                   c->trial->is_outlasted ? "*" : "");
    if (c->counts_lost)
        (void)snprintf(text.lost, sizeof(text.lost), "%zu lost", c->lost);
    return text;
}

static bool has_values(const struct record *r)
{
    return scenario_has_client(r->scenario, PROBE_VALUES, PROBE_VALUES);
}

/* Makes `out` a text with a NUL: what has gone wrong in the cell, and how to repeat a failure. The caller
 * deinitializes it. */
static const char *explain(const struct record *r, const struct sweep_cell *c, struct buf *out)
{
    buf_init(out, 2 * SCENARIO_TEXT_MAX);
    for (size_t i = 0, shown = 0; c->trial != NULL && i < r->finding_count && shown < 10; i++)
        if (sweep_has_caused(r, c->trial, &r->findings[i]) && ++shown > 0)
            buf_putf(out, "%s\n", r->findings[i].text);
    if (c->note != NULL)
        buf_putf(out, "%s: %s.\n", c->verdict == CELL_FAILED ? "Likely cause" : "Not checked",
                 c->note);
    if (c->verdict == CELL_FAILED) {
        buf_putf(out, "To repeat it, save these lines as again.txt, and run: %s\n\n",
                 r->sweep->command);
        sweep_put_scenario(r, c->trial, out);
    }
    buf_put_byte(out, 0);
    return buf_error(out) < 0 ? "out of memory\n" : (const char *)out->ptr;
}

/* --- Text */

static void put_row(const struct record *r, const struct sweep_role *role, int width,
                    struct buf *out)
{
    struct sweep_cell cells[SWEEP_FAULTS];

    for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++)
        sweep_judge_cell(r, role, f, &cells[f]);
    buf_putf(out, "\n  %-*s", width, role->title);
    for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++) {
        char both[64];

        (void)snprintf(both, sizeof(both), "%s %s", verdicts[cells[f].verdict],
                       text_of(&cells[f]).lost);
        buf_putf(out, " %-15s", both);
    }
    buf_putf(out, "\n  %-*s", width, "");
    for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++)
        buf_putf(out, " %-15s", text_of(&cells[f]).outage);
}

static void put_indented(const char *text, struct buf *out)
{
    while (*text != '\0') {
        const size_t len = strcspn(text, "\r\n");

        buf_putf(out, "%s%.*s\n", len == 0 ? "" : "    ", (int)len, text);
        text += len + (strncmp(text + len, "\r\n", 2) == 0 ? 2 : text[len] != '\0');
    }
}

void put_sweep_text(const struct record *r, struct buf *out)
{
    const struct sweep *s = r->sweep;
    int width = 0;

    for (size_t i = 0; i < s->role_count; i++)
        width = MAX(width, (int)strlen(s->roles[i].title) + 1);
    buf_putf(out, "\n  %-*s", width, "");
    for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++)
        buf_putf(out, " %-15s", sweep_fault_title(f));
    for (size_t i = 0; i < s->role_count; i++)
        put_row(r, &s->roles[i], width, out);
    buf_putf(out, "\n\n  " LEGEND "\n%s", has_values(r) ? "" : "  " NO_VALUES "\n");
    for (const struct sweep_trial *t = s->trials; t < s->trials + s->trial_count; t++) {
        struct sweep_cell c;
        struct buf text;

        sweep_judge_trial(r, t, &c);
        if (c.verdict == CELL_PASSED)
            continue;
        buf_putf(out, "\n  %s: %s\n", verdicts[c.verdict], t->line);
        put_indented(explain(r, &c, &text), out);
        buf_deinit(&text);
    }
}

/* --- HTML */

static void put_html_cell(const struct record *r, const struct sweep_cell *c, struct buf *out)
{
    static const char *const classes[CELL_VERDICTS] = { "open", "good", "bad", "open" };
    const struct cell_text text = text_of(c);
    char hit[HIT_TEXT_MAX];

    buf_putf(out, "<td class=\"%s\" title=\"", classes[c->verdict]);
    if (c->trial != NULL && c->trial->rounds_done > 0)
        put_escaped(out, hit_text(&r->faults[c->trial->first_round], hit, sizeof(hit)));
    if (c->trial != NULL && c->verdict != CELL_PASSED)
        buf_putf(out, "\"><a href=\"#trial%td\"><b>%s</b></a>", c->trial - r->sweep->trials,
                 verdicts[c->verdict]);
    else
        buf_putf(out, "\"><b>%s</b>", verdicts[c->verdict]);
    buf_putf(out, " %s<br><small>%s</small>", text.lost, text.outage);
}

void put_sweep_html(const struct record *r, struct buf *out)
{
    const struct sweep *s = r->sweep;
    struct sweep_cell c;
    struct buf text;

    buf_put_str(out, "<section><h2>Faults and roles</h2><table class=\"sweep\"><tr><th>");
    for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++)
        buf_putf(out, "<th>%s", sweep_fault_title(f));
    for (const struct sweep_role *role = s->roles; role < s->roles + s->role_count; role++) {
        buf_put_str(out, "<tr><td>");
        put_escaped(out, role->title);
        for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++) {
            sweep_judge_cell(r, role, f, &c);
            put_html_cell(r, &c, out);
        }
    }
    buf_putf(out, "</table><small>" LEGEND " %s</small>", has_values(r) ? "" : NO_VALUES);
    for (size_t i = 0; i < s->trial_count; i++) {
        sweep_judge_trial(r, &s->trials[i], &c);
        if (c.verdict == CELL_PASSED)
            continue;
        buf_putf(out, "<h3 id=\"trial%zu\">%s: ", i, verdicts[c.verdict]);
        put_escaped(out, s->trials[i].line);
        buf_put_str(out, "</h3><div class=\"finding\"><pre>");
        put_escaped(out, explain(r, &c, &text));
        buf_put_str(out, "</pre></div>");
        buf_deinit(&text);
    }
    buf_put_str(out, "</section>\n");
}

/* --- JUnit and JSON */

static void put_case(const struct record *r, const struct sweep_role *role, enum sweep_fault f,
                     const struct sweep_cell *c, struct buf *out)
{
    const char *element = c->verdict == CELL_FAILED ? "failure" : "skipped";
    const struct cell_text figures = text_of(c);
    char summary[96];
    struct buf text;

    (void)snprintf(summary, sizeof(summary), "%s%s%s%s%s", verdicts[c->verdict],
                   figures.lost[0] == '\0' ? "" : "; ", figures.lost,
                   figures.outage[0] == '\0' ? ""
                   : c->outage == 0          ? "; "
                                             : "; outage ",
                   figures.outage);
    buf_put_str(out, "  <testcase classname=\"sweep.");
    put_escaped(out, r->name);
    buf_putf(out, "\" name=\"%s: ", sweep_fault_title(f));
    put_escaped(out, role->title);
    if (c->verdict == CELL_PASSED) {
        buf_putf(out, "\">\n    <system-out>%s</system-out>\n  </testcase>\n", summary);
        return;
    }
    buf_putf(out, "\">\n    <%s message=\"%s\">", element, summary);
    put_escaped(out, explain(r, c, &text));
    buf_putf(out, "</%s>\n  </testcase>\n", element);
    buf_deinit(&text);
}

void put_sweep_junit(const struct record *r, struct buf *out, unsigned *counts)
{
    const struct sweep *s = r->sweep;

    for (const struct sweep_role *role = s->roles; role < s->roles + s->role_count; role++)
        for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++) {
            struct sweep_cell c;

            sweep_judge_cell(r, role, f, &c);
            counts[c.verdict]++;
            if (c.verdict != CELL_NONE)
                put_case(r, role, f, &c, out);
        }
}

static json_t *cell_json(const struct record *r, const struct sweep_role *role, enum sweep_fault f,
                         const struct sweep_cell *c)
{
    static const char *const words[CELL_VERDICTS] = { "", "passed", "failed", "not checked" };
    [[gnu::cleanup(buf_deinit)]] struct buf scenario;
    struct json_builder b = {};
    char hit[HIT_TEXT_MAX];

    buf_init(&scenario, 2 * SCENARIO_TEXT_MAX);
    json_put_text(&b, "role", role->title);
    json_put_text(&b, "fault", sweep_fault_title(f));
    json_put_text(&b, "verdict", words[c->verdict]);
    if (c->trial != NULL && c->trial->rounds_done > 0)
        json_put_text(&b, "hit", hit_text(&r->faults[c->trial->first_round], hit, sizeof(hit)));
    if (c->verdict != CELL_UNCHECKED)
        json_put_int(&b, "outage_ms", (json_int_t)(c->outage / NS_PER_MS));
    if (c->counts_lost)
        json_put_int(&b, "lost", (json_int_t)c->lost);
    if (c->note != NULL)
        json_put_text(&b, "note", c->note);
    if (c->verdict == CELL_FAILED) {
        sweep_put_scenario(r, c->trial, &scenario);
        if (buf_append_byte(&scenario, 0) == 0)
            json_put_text(&b, "scenario", (const char *)scenario.ptr);
    }
    return json_built(&b);
}

json_t *sweep_json(const struct record *r)
{
    const struct sweep *s = r->sweep;
    json_t *list = json_array();

    for (const struct sweep_role *role = s->roles; role < s->roles + s->role_count; role++)
        for (enum sweep_fault f = 0; f < SWEEP_FAULTS; f++) {
            struct sweep_cell c;

            sweep_judge_cell(r, role, f, &c);
            if (c.verdict != CELL_NONE)
                IGNORE(json_array_append_new(list, cell_json(r, role, f, &c)));
        }
    return list;
}
