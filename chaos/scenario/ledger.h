/* chaos/scenario/ledger.h - Tracks the values that clients wrote to the user's service, and what
 * became of each according to the lists that were read meanwhile and at the end.
 *
 * A value must be in every list that was asked for after it was acknowledged or first listed. */
#ifndef CHAOS_SCENARIO_LEDGER_H
#define CHAOS_SCENARIO_LEDGER_H

#include "base/slice.h"
#include "chaos/scenario/record.h"

/* Values are large, so that row numbers and counts in an answer are not taken for them. */
enum { LEDGER_FIRST = 1000001, LEDGER_VALUES_MAX = 4000000 };

struct ledger_value {
    mono_ns called;
    mono_ns due;     /* from then on it must be listed; 0 = it need not */
    mono_ns seen;    /* by the first list that had it; 0 = none, as below */
    mono_ns missed;  /* .. that lacked it although it was due */
    mono_ns back;    /* .. that had it again */
    mono_ns doubled; /* .. that had it twice */
    mono_ns sound;   /* when the last list was asked for that had it once, before any of these */
    uint32_t copies; /* in the last list */
    uint8_t outcome, node;
};

struct ledger { /* all zero: empty */
    struct ledger_value *values;
    size_t count, cap, lists;
    mono_ns listed; /* when the last list was asked for */
};

void ledger_deinit(struct ledger *l);

/* The next value, whose outcome is unknown so far; 0: no room. */
uint64_t ledger_begin(struct ledger *l, size_t node, mono_ns now);
void ledger_end(struct ledger *l, uint64_t value, enum answer_kind outcome, mono_ns now);

/* Takes an answer with the values, in any format. Lists must not overlap in time. */
void ledger_list(struct ledger *l, mono_ns called, mono_ns returned, struct slice answer);

/* Moves `text` behind its next number that can be a value, and returns it; 0: there is none. */
uint64_t ledger_next_value(struct slice *text);

size_t ledger_count_lost(const struct ledger *l); /* according to the last list */

/* Adds findings and totals to the record. The rules count as checked only if a value was
 * acknowledged, and a list was asked for after the last one and after the end of the run. */
void judge_ledger(struct record *r, size_t probe, const struct ledger *l);

#endif /* CHAOS_SCENARIO_LEDGER_H */
