/* chaos/scenario/ledger.c - Lost, resurrected and duplicated values. */
#include "chaos/scenario/ledger.h"

#include <stdlib.h>

#include "base/text/parse.h"
#include "chaos/scenario/blame.h"
#include "chaos/scenario/report.h"

void ledger_deinit(struct ledger *l)
{
    free(l->values);
    *l = (struct ledger){ 0 };
}

uint64_t ledger_begin(struct ledger *l, size_t node, mono_ns now)
{
    if (l->count == l->cap) {
        size_t cap = MAX(2 * l->cap, (size_t)256);
        void *moved = cap > LEDGER_VALUES_MAX ? NULL : realloc(l->values, cap * sizeof(*l->values));

        if (moved == NULL)
            return 0;
        l->values = moved;
        l->cap = cap;
    }
    l->values[l->count] =
        (struct ledger_value){ .called = now, .outcome = ANSWER_UNKNOWN, .node = (uint8_t)node };
    return LEDGER_FIRST + l->count++;
}

void ledger_end(struct ledger *l, uint64_t value, enum answer_kind outcome, mono_ns now)
{
    struct ledger_value *v = &l->values[value - LEDGER_FIRST];

    v->outcome = (uint8_t)outcome;
    if (outcome == ANSWER_OK && v->due == 0)
        v->due = now;
}

uint64_t ledger_next_value(struct slice *text)
{
    while (text->len > 0) {
        size_t len = 0;
        uint64_t value = 0;

        while (len < text->len && text->ptr[len] >= '0' && text->ptr[len] <= '9')
            len++;
        if (len == 7)
            (void)leading_digits(*text, len, &value);
        len = MAX(len, (size_t)1);
        *text = slice_of(text->ptr + len, text->len - len);
        if (value >= LEDGER_FIRST)
            return value;
    }
    return 0;
}

static void set_once(mono_ns *at, bool happened, mono_ns now)
{
    if (happened && *at == 0)
        *at = now;
}

void ledger_list(struct ledger *l, mono_ns called, mono_ns returned, struct slice answer)
{
    uint64_t value;

    for (size_t i = 0; i < l->count; i++)
        l->values[i].copies = 0;
    while ((value = ledger_next_value(&answer)) != 0)
        if (value - LEDGER_FIRST < l->count)
            l->values[value - LEDGER_FIRST].copies++;
    for (size_t i = 0; i < l->count; i++) {
        struct ledger_value *v = &l->values[i];

        set_once(&v->missed, v->copies == 0 && v->due != 0 && v->due < called, returned);
        set_once(&v->back, v->copies > 0 && v->missed != 0, returned);
        set_once(&v->seen, v->copies > 0, returned);
        set_once(&v->due, v->copies > 0, returned);
        set_once(&v->doubled, v->copies > 1, returned);
        v->sound = v->copies == 1 && v->missed == 0 && v->doubled == 0 ? called : v->sound;
    }
    l->listed = called;
    l->lists++;
}

/* --- Verdicts */

enum fate { FATE_LOST, FATE_BACK, FATE_REFUSED, FATE_DOUBLED, FATE_COUNT };

static const struct {
    enum rule rule;
    const char *text;
} fates[FATE_COUNT] = {
    [FATE_LOST] = { RULE_DATA_LOST, "lost" },
    [FATE_BACK] = { RULE_DATA_RESURRECTED, "missing, then listed again" },
    [FATE_REFUSED] = { RULE_DATA_RESURRECTED, "refused, but listed" },
    [FATE_DOUBLED] = { RULE_DATA_DUPLICATED, "listed twice" },
};

/* When a list showed it; 0: it is not this value's fate. */
static mono_ns noticed(const struct ledger_value *v, enum fate fate)
{
    if (fate == FATE_LOST)
        return v->copies == 0 && v->outcome != ANSWER_FAILED ? v->missed : 0;
    if (fate == FATE_REFUSED)
        return v->outcome == ANSWER_FAILED ? v->seen : 0;
    return fate == FATE_BACK ? v->back : v->doubled;
}

size_t ledger_count_lost(const struct ledger *l)
{
    size_t count = 0;

    for (size_t i = 0; i < l->count; i++)
        count += noticed(&l->values[i], FATE_LOST) != 0;
    return count;
}

/* The values of one fate that are blamed on one step. */
struct group {
    size_t count, first, last;
    mono_ns noticed;
    uint64_t nodes;
    const char *advice;
};

static void report_group(struct record *r, size_t probe, const struct ledger *l, enum fate fate,
                         const struct record_fault *fault, const struct group *g)
{
    char cause[400], nodes[80];

    record_finding(
        r, fates[fate].rule, g->noticed,
        "%s: %zu %s %s (%zu to %zu, written from %.1f s to %.1f s on %s), %s",
        r->scenario->probes[probe].target, g->count, g->count == 1 ? "value is" : "values are",
        fates[fate].text, LEDGER_FIRST + g->first, LEDGER_FIRST + g->last,
        record_seconds(r, l->values[g->first].called), record_seconds(r, l->values[g->last].called),
        nodes_text(g->nodes, nodes, sizeof(nodes)),
        fault_text(fault, g->noticed, cause, sizeof(cause)));
    if (fault != NULL)
        record_blame(r, fault->began);
}

/* `groups` has one for each step, after one for the time before them. */
static void group_values(struct record *r, size_t probe, const struct ledger *l, enum fate fate,
                         struct group *groups)
{
    struct harm h = {};

    for (size_t i = 0; i < l->count; i++) {
        const struct ledger_value *v = &l->values[i];
        const mono_ns when = noticed(v, fate);
        const struct record_fault *fault;
        struct group *g;

        if (when == 0) {
            h.keeps_older |= v->copies > 0;
            continue;
        }
        harm_next(&h, v->called, MAX(v->due, v->called), v->sound,
                  fate == FATE_BACK ? v->missed : when);
        fault = harm_blame(r, &h);
        g = &groups[fault == NULL ? 0 : 1 + (fault - r->faults)];
        if (g->count == 0)
            *g = (struct group){ .first = i, .noticed = when, .advice = harm_advice(r, &h, fault) };
        g->count++;
        g->last = i;
        g->noticed = MIN(g->noticed, when);
        g->nodes |= UINT64_C(1) << v->node;
        record_harm(r, &(struct record_harm){ .probe = probe, .written = v->called });
        if (fate == FATE_LOST && r->values[probe].cause == NULL)
            r->values[probe].cause = g->advice;
    }
}

/* One finding for each step that is blamed. Returns how many values have this fate. */
static size_t report_fate(struct record *r, size_t probe, const struct ledger *l, enum fate fate)
{
    struct group *groups = calloc(r->fault_count + 1, sizeof(*groups));
    size_t count = 0;

    if (groups == NULL) {
        r->incomplete = true;
        return 0;
    }
    group_values(r, probe, l, fate, groups);
    for (size_t i = 0; i <= r->fault_count; i++) {
        struct record_fault *fault = i == 0 ? NULL : &r->faults[i - 1];

        if (groups[i].count == 0)
            continue;
        count += groups[i].count;
        report_group(r, probe, l, fate, fault, &groups[i]);
        if (fault != NULL && fate == FATE_LOST) {
            fault->lost += groups[i].count;
            fault->advice = groups[i].advice;
        }
    }
    free(groups);
    return count;
}

void judge_ledger(struct record *r, size_t probe, const struct ledger *l)
{
    struct record_values *sum = &r->values[probe];
    const char *service = r->scenario->probes[probe].target;
    mono_ns last = 0;

    for (size_t i = 0; i < l->count; i++) {
        const struct ledger_value *v = &l->values[i];

        sum->acknowledged += v->outcome == ANSWER_OK;
        sum->failed += v->outcome == ANSWER_FAILED;
        sum->unknown += v->outcome == ANSWER_UNKNOWN;
        last = v->outcome == ANSWER_OK ? MAX(last, v->due) : last;
    }
    sum->cause = NULL;
    sum->lost = report_fate(r, probe, l, FATE_LOST);
    sum->resurrected = report_fate(r, probe, l, FATE_BACK);
    sum->resurrected += report_fate(r, probe, l, FATE_REFUSED);
    sum->duplicated = report_fate(r, probe, l, FATE_DOUBLED);
    sum->is_complete = sum->acknowledged > 0 && l->listed >= MAX(last, r->ended);
    if (!sum->is_complete) {
        r->incomplete = true;
        return;
    }
    record_checked(r, RULE_DATA_LOST, "%zu acknowledged by %s", sum->acknowledged, service);
    record_checked(r, RULE_DATA_RESURRECTED, "%zu lists of %s, %zu refused writes", l->lists,
                   service, sum->failed);
    record_checked(r, RULE_DATA_DUPLICATED, "%zu lists of %s", l->lists, service);
}
