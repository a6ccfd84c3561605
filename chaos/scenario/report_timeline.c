/* chaos/scenario/report_timeline.c - The drawing: a row per node, service and client, one time axis.
 *
 * SVG with fixed coordinates, so it needs no script and prints. Faults are bands over everything,
 * and bars in the rows of the nodes that they are done to. */
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report_impl.h"

constexpr int WIDTH = 1120;
constexpr int LEFT = 118;
constexpr int RIGHT = 1110;
constexpr int TOP = 8;
constexpr int NODE_ROW = 34;
constexpr int SERVICE_ROW = 44;
constexpr int TASK_ROW = 18;
constexpr int VALUES_ROW = 26;
constexpr int CLIENT_ROW = 86;
constexpr int COLUMNS_MAX = 248; /* of the latency charts */

struct drawing {
    const struct record *r;
    struct buf *out;
    double y;
    int rc;
};

static double max_of(double a, double b)
{
    return a > b ? a : b;
}

static void put(struct drawing *d, const char *format, ...) PRINTF_LIKE(2, 3);

static void put(struct drawing *d, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    buf_put_str(d->out, text);
}

static void put_text(struct drawing *d, const char *text)
{
    put_escaped(d->out, text);
}

/* The drawing begins with the load, not with the making of the cluster. */
static mono_ns length_of(const struct record *r)
{
    return MAX(r->ended, record_load_began(r) + NS_PER_MS) - record_load_began(r);
}

static double x_of(const struct record *r, mono_ns at)
{
    mono_ns began = record_load_began(r);
    double part = at <= began ? 0 : (double)(at - began) / (double)length_of(r);

    return LEFT + (RIGHT - LEFT) * (part > 1 ? 1 : part);
}

/* --- Nodes */

static void draw_states(struct drawing *d, size_t node)
{
    const struct record *r = d->r;

    for (size_t i = 0; i < r->state_count; i++) {
        const struct record_state *s = &r->states[i];
        mono_ns until = r->ended;
        double from = x_of(r, s->at);

        if (s->node != node)
            continue;
        for (size_t k = i + 1; k < r->state_count && until == r->ended; k++)
            if (r->states[k].node == node)
                until = r->states[k].at;
        if (until <= record_load_began(r))
            continue;
        put(d,
            "<rect class=\"s%u\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"14\"><title>h%zu: "
            "%s, "
            "%.1f s to %.1f s</title></rect>",
            s->state, from, d->y + 3, max_of(x_of(r, until) - from, 0.8), node + 1,
            node_state_text(s->state), record_seconds(r, s->at), record_seconds(r, until));
    }
}

/* Bars below the states; those that overlap would hide each other, but their titles remain. */
static void draw_faults(struct drawing *d, size_t node)
{
    const struct record *r = d->r;
    double last_label = 0;

    for (size_t i = 0; i < r->fault_count; i++) {
        const struct record_fault *f = &r->faults[i];
        double from = x_of(r, f->began), to = x_of(r, f->ended == 0 ? r->ended : f->ended);
        size_t word = strcspn(f->text, " ");

        if ((f->nodes >> node & 1) == 0 || f->failure[0] != '\0')
            continue;
        put(d,
            "<rect class=\"fault\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"3\" "
            "rx=\"1\"><title>",
            from, d->y + 20, max_of(to - from, 3));
        put_text(d, f->text);
        put(d, "</title></rect>");
        if (from > last_label)
            put(d, "<text class=\"label\" x=\"%.1f\" y=\"%.1f\">%.*s</text>",
                max_of(to + 4, from + 7) > RIGHT - 50 ? from - 6.2 * (double)word - 4
                                                      : max_of(to + 4, from + 7),
                d->y + 28, (int)word, f->text);
        last_label = max_of(last_label, to + 6.5 * (double)word + 8);
    }
}

static void draw_nodes(struct drawing *d)
{
    for (size_t i = 0; i < d->r->nodes; i++) {
        put(d,
            "<text class=\"name\" x=\"0\" y=\"%.1f\">h%zu</text><text x=\"26\" "
            "y=\"%.1f\">%s</text>",
            d->y + 15, i + 1, d->y + 15,
            d->r->managers >> i & 1                    ? "manager"
            : i + d->r->scenario->spares < d->r->nodes ? "worker"
                                                       : "spare");
        draw_states(d, i);
        draw_faults(d, i);
        d->y += NODE_ROW;
    }
    d->y += 10;
}

/* --- Services */

static bool ran_on(const struct record_run *run, const char *service, size_t node)
{
    return run->node == node && strcmp(run->service, service) == 0;
}

static bool has_run_on(const struct record *r, const char *service, size_t node)
{
    for (size_t i = 0; i < r->run_count; i++)
        if (ran_on(&r->runs[i], service, node))
            return true;
    return false;
}

/* A row for each node that ran the service. Tasks of one node overlap, which makes them darker. */
static void draw_tasks(struct drawing *d, const char *service, size_t node)
{
    const struct record *r = d->r;
    double last_label = 0;

    put(d, "<text x=\"%d\" y=\"%.1f\" text-anchor=\"end\">on h%zu</text>", LEFT - 6, d->y + 5,
        node + 1);
    for (const struct record_run *run = r->runs; run < r->runs + r->run_count; run++) {
        double from = x_of(r, run->began), width = max_of(x_of(r, run->seen) - from, 1);
        char name[SCENARIO_NAME_MAX + 16];

        if (!ran_on(run, service, node))
            continue;
        (void)snprintf(name, sizeof(name), "%s.%u", service_title(r, service), run->slot);
        if (run->slot == 0)
            *strrchr(name, '.') = '\0';
        put(d,
            "<rect class=\"task\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"14\" "
            "rx=\"3\"><title>",
            from, d->y - 6, width);
        put_text(d, name);
        put(d, ": %.1f s to %.1f s</title></rect>", record_seconds(r, run->began),
            record_seconds(r, run->seen));
        if (max_of(from, last_label) + 7.0 * (double)strlen(name) > from + width)
            continue;
        put(d, "<text class=\"inside\" x=\"%.1f\" y=\"%.1f\">", max_of(from, last_label) + 4,
            d->y + 5);
        put_text(d, name);
        put(d, "</text>");
        last_label = max_of(from, last_label) + 7.0 * (double)strlen(name) + 4;
    }
    d->y += TASK_ROW;
}

static void draw_service(struct drawing *d, size_t service, const char *name)
{
    const struct record *r = d->r;
    uint32_t most = 1, running = 0, wanted = 0;
    double bottom = d->y + SERVICE_ROW - 12, height = SERVICE_ROW - 18, x = LEFT;
    bool any = false;

    for (size_t i = 0; i < r->replicas_count; i++)
        if (r->replicas[i].service == service)
            most = MAX(most, MAX(r->replicas[i].running, r->replicas[i].wanted));
    for (size_t i = 0; i <= r->replicas_count; i++) {
        bool end = i == r->replicas_count;
        double next = end ? RIGHT : x_of(r, r->replicas[i].at);

        if (!end && r->replicas[i].service != service)
            continue;
        if (any && next > x)
            put(d,
                "<rect class=\"%s\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\"><title>%u "
                "of %u "
                "replicas</title></rect>",
                running < wanted ? "gone" : "high", x, bottom - height * running / most - 1,
                next - x, height * running / most + 1, running, wanted);
        x = next;
        running = end ? 0 : r->replicas[i].running;
        wanted = end ? 0 : r->replicas[i].wanted;
        any = true;
    }
    put(d,
        "<line class=\"grid\" x1=\"%d\" x2=\"%d\" y1=\"%.1f\" y2=\"%.1f\"/><text class=\"name\" "
        "x=\"0\" "
        "y=\"%.1f\">",
        LEFT, RIGHT, bottom + 0.5, bottom + 0.5, d->y + 16);
    put_text(d, service_title(r, name));
    put(d, "</text><text x=\"0\" y=\"%.1f\">replicas</text>", d->y + 30);
    d->y += SERVICE_ROW;
    for (size_t node = 0; node < r->nodes; node++)
        if (has_run_on(r, name, node))
            draw_tasks(d, name, node);
}

/* --- Clients: median as a line, the slowest as an area, on a logarithmic scale */

static double height_of(mono_ns took)
{
    double level = log((double)MAX(took, 100 * NS_PER_US) / 1e5) / log(1e5); /* 0.1 ms to 10 s */

    return (CLIENT_ROW - 24) * (level > 1 ? 1 : level);
}

struct column {
    size_t ok, lost;
    mono_ns slowest, sum;
};

/* As many as there are requests for, so that none is empty only because clients pause. */
static size_t column_count(const struct record *r, size_t probe)
{
    uint64_t wanted = length_of(r) / (2 * r->scenario->probes[probe].every + 1);

    return wanted < 20 ? 20 : wanted > COLUMNS_MAX ? COLUMNS_MAX : (size_t)wanted;
}

static size_t column_at(const struct record *r, mono_ns at, size_t count)
{
    return (size_t)MIN((at - record_load_began(r)) * count / length_of(r), (mono_ns)count - 1);
}

/* A lost request counts for as long as its client waited. */
static void fill_columns(const struct record *r, size_t probe, struct column *columns, size_t count)
{
    for (size_t i = 0; i < r->op_count; i++) {
        const struct record_op *op = &r->ops[i];
        struct column *c;

        if (op->probe != probe || op->called < record_load_began(r))
            continue;
        c = &columns[column_at(r, op->called, count)];
        if (op->outcome != ANSWER_OK)
            for (struct column *k = c; k <= &columns[column_at(r, op->returned, count)]; k++)
                k->lost++;
        if (op->outcome == ANSWER_OK) {
            c->ok++;
            c->sum += op->returned - op->called;
            c->slowest = MAX(c->slowest, op->returned - op->called);
        }
    }
}

static void draw_scale(struct drawing *d, double bottom)
{
    static const struct {
        mono_ns took;
        const char *text;
    } lines[] = { { NS_PER_MS, "1 ms" },
                  { 10 * NS_PER_MS, "" },
                  { 100 * NS_PER_MS, "100 ms" },
                  { NS_PER_S, "" } };

    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        double y = bottom - height_of(lines[i].took);

        put(d,
            "<line class=\"grid\" x1=\"%d\" x2=\"%d\" y1=\"%.1f\" y2=\"%.1f\"/><text x=\"%d\" "
            "y=\"%.1f\" "
            "text-anchor=\"end\">%s</text>",
            LEFT, RIGHT, y, y, LEFT - 6, y + 4, lines[i].text);
    }
}

static void draw_columns(struct drawing *d, const struct column *columns, size_t count,
                         double bottom)
{
    double width = (double)(RIGHT - LEFT) / (double)count;
    bool drawing = false;

    for (size_t i = 0; i < count; i++) {
        double x = LEFT + width * (double)i;

        if (columns[i].ok > 0)
            put(d, "<rect class=\"high\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"%.1f\"/>", x,
                bottom - height_of(columns[i].slowest), width, height_of(columns[i].slowest));
        if (columns[i].lost > 0)
            put(d,
                "<rect class=\"gone\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"7\"><title>%zu "
                "unanswered, "
                "%zu answered</title></rect>",
                x, bottom + 2, max_of(width - 1, 2), columns[i].lost, columns[i].ok);
    }
    put(d, "<path class=\"mid\" d=\"");
    for (size_t i = 0; i < count; i++) {
        if (columns[i].ok > 0)
            put(d, "%c%.1f %.1f", drawing ? 'L' : 'M', LEFT + width * ((double)i + 0.5),
                bottom - height_of(columns[i].sum / columns[i].ok));
        drawing = columns[i].ok > 0;
    }
    put(d, "\"/>");
}

/* When values were acknowledged: green if all were kept, red if one was harmed. */
static void draw_values(struct drawing *d, size_t probe, const struct column *columns, size_t count)
{
    const struct record *r = d->r;
    double width = (double)(RIGHT - LEFT) / (double)count;
    size_t harmed[COLUMNS_MAX] = { 0 };

    for (const struct record_harm *h = r->harms; h < r->harms + r->harm_count; h++)
        if (h->probe == probe)
            harmed[column_at(r, MAX(h->written, record_load_began(r)), count)]++;
    put(d, "<text x=\"%d\" y=\"%.1f\" text-anchor=\"end\">your writes</text>", LEFT - 6, d->y + 13);
    for (size_t i = 0; i < count; i++)
        if (harmed[i] > 0 || (columns[i].ok > 0 && r->values[probe].is_complete))
            put(d,
                "<rect class=\"%s\" x=\"%.1f\" y=\"%.1f\" width=\"%.1f\" height=\"14\"><title>%zu "
                "lost, resurrected or duplicated</title></rect>",
                harmed[i] > 0 ? "gone" : "kept", LEFT + width * (double)i, d->y + 2,
                max_of(width - 1, 2), harmed[i]);
    d->y += VALUES_ROW;
}

static void draw_client(struct drawing *d, size_t probe)
{
    double bottom = d->y + CLIENT_ROW - 14;
    size_t count = column_count(d->r, probe);
    struct column *columns = calloc(count, sizeof(*columns));
    char title[2 * SCENARIO_NAME_MAX];

    if (columns == NULL) {
        d->rc = -ENOMEM;
        return;
    }
    fill_columns(d->r, probe, columns, count);
    draw_scale(d, bottom);
    draw_columns(d, columns, count, bottom);
    put(d, "<text class=\"name\" x=\"0\" y=\"%.1f\">", d->y + 16);
    put_text(d, probe_title(d->r->scenario, probe, title, sizeof(title)));
    put(d, "</text>");
    d->y += CLIENT_ROW;
    if (d->r->scenario->probes[probe].kind == PROBE_VALUES)
        draw_values(d, probe, columns, count);
    free(columns);
}

/* --- Time */

static unsigned tick_seconds(const struct record *r)
{
    static const unsigned steps[] = { 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600 };
    size_t i = 0;

    while (i + 1 < ARRAY_LEN(steps) && length_of(r) / NS_PER_S / steps[i] > 14)
        i++;
    return steps[i];
}

static void draw_axis(struct drawing *d)
{
    unsigned step = tick_seconds(d->r);

    for (mono_ns s = 0; s * NS_PER_S <= length_of(d->r); s += step) {
        double x = x_of(d->r, record_load_began(d->r) + s * NS_PER_S);

        put(d,
            "<line class=\"grid\" x1=\"%.1f\" x2=\"%.1f\" y1=\"%.1f\" y2=\"%.1f\"/><text "
            "x=\"%.1f\" "
            "y=\"%.1f\" text-anchor=\"middle\">%u%s</text>",
            x, x, d->y - 4, d->y, x, d->y + 13, (unsigned)(step >= 60 ? s / 60 : s),
            step >= 60 ? " min" : " s");
    }
    put(d, "<line id=\"at\" y1=\"%d\" y2=\"%.1f\"/><text id=\"when\" y=\"%.1f\"></text>", TOP, d->y,
        d->y - 6);
    d->y += 20;
}

static void draw_bands(struct drawing *d, double bottom)
{
    for (size_t i = 0; i < d->r->fault_count; i++) {
        const struct record_fault *f = &d->r->faults[i];
        double from = x_of(d->r, f->began), to = x_of(d->r, f->ended == 0 ? d->r->ended : f->ended);

        if (f->failure[0] == '\0' && !f->is_command && d->r->fault_count < 60)
            put(d, "<rect class=\"band\" x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"%.1f\"/>",
                from, TOP, max_of(to - from, 1), bottom - TOP);
    }
}

static void draw_legend(struct drawing *d)
{
    static const char *const colours[NODE_STATE_COUNT] = {
        "off", "stopped", "silent", "lost", "worker", "follower", "leader", "down", "line",
    };
    uint32_t seen = 0;

    for (size_t i = 0; i < d->r->state_count; i++)
        seen |= 1U << d->r->states[i].state;
    put(d, "<section><h2>What happened</h2><p class=\"legend\">");
    for (unsigned s = NODE_STATE_COUNT; s-- > 0;)
        if (seen >> s & 1)
            put(d, "<span><i style=\"background:var(--%s)\"></i>%s</span>", colours[s],
                node_state_text((enum node_state)s));
    if (verdict_of(d->r, RULE_DATA_LOST) != VERDICT_NOT_CHECKED)
        put(d, "<span><i style=\"background:var(--good)\"></i>writes that were kept</span>");
    put(d, "<span><i style=\"background:var(--bad)\"></i>fault, request without an "
           "answer, or harmed write</span></p>");
}

static double rows_height(const struct record *r)
{
    double height = NODE_ROW * (double)r->nodes + 10;

    for (size_t i = 0; i < r->service_count; i++) {
        if (data_is_client(r->services[i]))
            continue;
        height += SERVICE_ROW;
        for (size_t node = 0; node < r->nodes; node++)
            height += has_run_on(r, r->services[i], node) ? TASK_ROW : 0;
    }
    for (size_t i = 0; i < r->scenario->probe_count; i++)
        height += CLIENT_ROW + (r->scenario->probes[i].kind == PROBE_VALUES ? VALUES_ROW : 0);
    return height;
}

int put_timeline(const struct record *r, struct buf *out)
{
    const struct scenario *s = r->scenario;
    struct drawing d = { .r = r, .out = out, .y = TOP };
    double bottom = TOP + rows_height(r);

    draw_legend(&d);
    put(&d,
        "<svg id=\"time\" viewBox=\"0 0 %d %.0f\" data-from=\"%d\" data-to=\"%d\" "
        "data-start=\"0\" data-length=\"%llu\">",
        WIDTH, bottom + 20, LEFT, RIGHT, (unsigned long long)(length_of(r) / NS_PER_MS));
    draw_bands(&d, bottom);
    draw_nodes(&d);
    for (size_t i = 0; i < r->service_count; i++)
        if (!data_is_client(r->services[i]))
            draw_service(&d, i, r->services[i]);
    for (size_t i = 0; i < s->probe_count; i++)
        draw_client(&d, i);
    draw_axis(&d);
    put(&d, "</svg></section>\n");
    return d.rc < 0 ? d.rc : buf_error(out);
}
