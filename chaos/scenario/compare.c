/* chaos/scenario/compare.c - Two JSON reports of the same scenario side by side. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"

static const char *ms_text(double ms, char out[24])
{
    return time_text(ms <= 0 || ms > 1e12 ? 0 : (mono_ns)(ms * 1e6), out);
}

/* "+40%": only what is more than noise. */
static const char *change_text(double before, double after, char out[24])
{
    double change = before <= 0 ? 0 : 100 * (after - before) / before;

    if (change > -20 && change < 20)
        (void)snprintf(out, 24, " ");
    else
        (void)snprintf(out, 24, "%+.0f%%", change > 9999 ? 9999 : change);
    return out;
}

static void put_times(struct buf *out, const char *name, double before, double after)
{
    char a[24], b[24], change[24];

    if (before > 0 || after > 0)
        buf_putf(out, "  %-44.44s %12s %12s %8s\n", name, ms_text(before, a), ms_text(after, b),
                 change_text(before, after, change));
}

static void put_counts(struct buf *out, const char *name, json_int_t before, json_int_t after)
{
    if (before > 0 || after > 0)
        buf_putf(out, "  %-44.44s %12lld %12lld\n", name, (long long)before, (long long)after);
}

static double number(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

static void compare_phases(struct buf *out, const json_t *a, const json_t *b)
{
    char name[64];

    for (size_t i = 0; i < MIN(json_array_size(a), json_array_size(b)); i++) {
        const json_t *x = json_array_get(a, i), *y = json_array_get(b, i);

        (void)snprintf(name, sizeof(name), "phase %zu: detected after", i + 1);
        put_times(out, name, number(x, "detected_ms"), number(y, "detected_ms"));
        (void)snprintf(name, sizeof(name), "phase %zu: recovered after", i + 1);
        put_times(out, name, number(x, "recovered_ms"), number(y, "recovered_ms"));
    }
}

static void compare_clients(struct buf *out, const json_t *a, const json_t *b)
{
    static const char *const times[][2] = { { "median_ms", "median" },
                                            { "p99_ms", "99%" },
                                            { "outage_ms", "longest outage" } };
    char name[200];

    for (size_t i = 0; i < MIN(json_array_size(a), json_array_size(b)); i++) {
        const json_t *x = json_array_get(a, i), *y = json_array_get(b, i);
        const char *client = json_string_value(json_object_get(x, "client"));

        (void)snprintf(name, sizeof(name), "%.150s: lost", str_or_empty(client));
        put_counts(out, name, json_integer_value(json_object_get(x, "lost")),
                   json_integer_value(json_object_get(y, "lost")));
        for (size_t t = 0; t < ARRAY_LEN(times); t++) {
            (void)snprintf(name, sizeof(name), "%.150s: %s", str_or_empty(client), times[t][1]);
            put_times(out, name, number(x, times[t][0]), number(y, times[t][0]));
        }
    }
}

static int compare_reports(struct buf *out, const char *scenario, const json_t *a, const json_t *b)
{
    buf_putf(out, "%-46.46s %12s %12s\n", scenario, "before", "after");
    buf_putf(out, "  %-44s %12s %12s\n", "verdict",
             json_is_true(json_object_get(a, "passed")) ? "passed" : "FAILED",
             json_is_true(json_object_get(b, "passed")) ? "passed" : "FAILED");
    put_times(out, "ready after", number(a, "ready_ms"), number(b, "ready_ms"));
    compare_phases(out, json_object_get(a, "phases"), json_object_get(b, "phases"));
    compare_clients(out, json_object_get(a, "clients"), json_object_get(b, "clients"));
    return buf_error(out);
}

int report_compare(struct slice before, struct slice after, struct buf *out)
{
    json_t *a = json_loadb((const char *)before.ptr, before.len, 0, NULL);
    json_t *b = json_loadb((const char *)after.ptr, after.len, 0, NULL);
    const char *x = json_string_value(json_object_get(a, "scenario"));
    const char *y = json_string_value(json_object_get(b, "scenario"));
    int rc;

    if (x == NULL || y == NULL)
        rc = ERR_MALFORMED;
    else if (strcmp(x, y) != 0)
        rc = ERR_CONFLICT;
    else
        rc = compare_reports(out, x, a, b);
    json_decref(a);
    json_decref(b);
    return rc;
}
