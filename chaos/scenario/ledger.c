/* chaos/scenario/ledger.c - Lost, resurrected and duplicated values. */
#include "chaos/scenario/ledger.h"

#include <stdlib.h>

#include "base/text/parse.h"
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

/* One finding for the values of this fate that were noticed after that fault. Returns how many. */
static size_t report_group(struct record *r, size_t probe, const struct ledger *l, enum fate fate,
                           const struct record_fault *fault)
{
    size_t count = 0, first = 0, last = 0;
    mono_ns at = UINT64_MAX;
    char cause[240], nodes[80];
    uint64_t from = 0;

    for (size_t i = 0; i < l->count; i++) {
        mono_ns when = noticed(&l->values[i], fate);

        if (when == 0 || record_fault_before(r, when) != fault)
            continue;
        first = count++ == 0 ? i : first;
        last = i;
        at = MIN(at, when);
        from |= UINT64_C(1) << l->values[i].node;
        record_harm(r, &(struct record_harm){ .probe = probe, .written = l->values[i].called });
    }
    if (count > 0)
        record_finding(
            r, fates[fate].rule, at,
            "%s: %zu %s %s (%zu to %zu, written from %.1f s to %.1f s on %s), %s",
            r->scenario->probes[probe].target, count, count == 1 ? "value is" : "values are",
            fates[fate].text, LEDGER_FIRST + first, LEDGER_FIRST + last,
            record_seconds(r, l->values[first].called), record_seconds(r, l->values[last].called),
            nodes_text(from, nodes, sizeof(nodes)), cause_text(r, at, cause, sizeof(cause)));
    return count;
}

static size_t report_fate(struct record *r, size_t probe, const struct ledger *l, enum fate fate)
{
    size_t count = 0;
    bool any = false;

    for (size_t i = 0; i < l->count && !any; i++)
        any = noticed(&l->values[i], fate) != 0;
    for (size_t i = 0; any && i <= r->fault_count; i++)
        count += report_group(r, probe, l, fate, i == 0 ? NULL : &r->faults[i - 1]);
    return count;
}

/* --- The likely cause of a loss */

enum { WRITE_BACK_S = 65 }; /* by then the kernel or a mirror has flushed a write unasked */

static bool is_just_before_power_cut(const struct record *r, const struct ledger_value *v)
{
    for (const struct record_fault *f = r->faults; f < r->faults + r->fault_count; f++)
        if (v->called <= f->powerless && f->began <= v->missed &&
            f->powerless <= v->due + WRITE_BACK_S * NS_PER_S)
            return true;
    return false;
}

static bool is_during_fault(const struct record *r, mono_ns at)
{
    for (const struct record_fault *f = r->faults; f < r->faults + r->fault_count; f++)
        if (f->hurts && f->began <= at && (f->ended == 0 || at <= f->ended))
            return true;
    return false;
}

/* Judges by the oldest value that is lost; there must be one. */
static const char *likely_cause(const struct record *r, const struct ledger *l)
{
    const struct ledger_value *v = l->values;
    bool keeps_older = false;

    for (; noticed(v, FATE_LOST) == 0; v++)
        keeps_older |= v->copies > 0;
    if (is_just_before_power_cut(r, v))
        return keeps_older ? "the last writes before a power cut were not flushed; call fsync "
                             "before acknowledging"
                           : "even the oldest value went with a power cut; keep the data in a "
                             "volume, and call fsync before acknowledging";
    if (!keeps_older)
        return "the service began again without its data; keep the data in a volume";
    if (is_during_fault(r, v->due))
        return "a replica that was out of reach went on acknowledging; wait for the other replicas "
               "before acknowledging";
    return "the service went back to an older state; write to the volume before acknowledging, and "
           "list from the primary";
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
    sum->lost = report_fate(r, probe, l, FATE_LOST);
    sum->cause = sum->lost > 0 ? likely_cause(r, l) : NULL;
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
