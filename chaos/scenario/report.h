/* chaos/scenario/report.h - Writes the record of a chaos run as a report, for people and for
 * programs. Pure: text goes into a buffer. */
#ifndef CHAOS_SCENARIO_REPORT_H
#define CHAOS_SCENARIO_REPORT_H

#include "base/attr.h"
#include "base/buf.h"
#include "chaos/scenario/record.h"

enum { REPORT_MAX = 64 * 1024 * 1024, HIT_TEXT_MAX = 300 };

bool record_passed(const struct record *r);

/* All append to `out`.  -ENOMEM, ERR_TOO_LARGE */
NODISCARD int report_text(const struct record *r, struct buf *out);
NODISCARD int report_json(const struct record *r, struct buf *out);
NODISCARD int report_junit(const struct record *r, struct buf *out); /* JUnit XML, for CI */
NODISCARD int report_html(const struct record *r, struct buf *out);  /* one page, nothing besides */

/* Two reports of report_json(), of the same scenario, side by side.
 *   ERR_MALFORMED (no such report), ERR_CONFLICT (of different scenarios), -ENOMEM */
NODISCARD int report_compare(struct slice before, struct slice after, struct buf *out);

/* What several reports show. */
struct phase_summary {
    mono_ns detected,
        recovered; /* from the first fault's start, from the last one's end; 0 = none */
    bool lasted;   /* false: it did not recover in time */
};
void summarize_phase(const struct record *r, size_t phase, struct phase_summary *out);

/* "h1, h3"; returns `out`. */
const char *nodes_text(uint64_t nodes, char *out, size_t len);

/* "h3", "h3 (db.2, the primary)"; returns `out`. */
const char *hit_text(const struct record_fault *f, char *out, size_t len);

/* "during 'power leader for 5s' on h1", "after ..", and for NULL "before any fault"; returns `out`. */
const char *fault_text(const struct record_fault *f, mono_ns at, char *out, size_t len);

/* The same for the last fault that had begun by then; a command gives way to a fault that still acts. */
const char *cause_text(const struct record *r, mono_ns at, char *out, size_t len);

#endif /* CHAOS_SCENARIO_REPORT_H */
