/* chaos/scenario/report_impl.h - Declares the helpers that the writers of a chaos run's reports
 * share. Private to chaos/scenario. */
#ifndef CHAOS_SCENARIO_REPORT_IMPL_H
#define CHAOS_SCENARIO_REPORT_IMPL_H

#include <jansson.h>

#include "chaos/scenario/report.h"

/* Text for HTML and XML, in elements and in quoted attributes. */
void put_escaped(struct buf *out, const char *text);

/* In the order in which reports list rules. */
enum verdict { VERDICT_BROKEN, VERDICT_HELD, VERDICT_NOT_CHECKED, VERDICT_COUNT };
enum verdict verdict_of(const struct record *r, enum rule rule);

struct outage {
    mono_ns length, at; /* length 0: no client has sent anything */
    size_t probe;
};
/* The longest time without an answer for the clients of a service; without such clients, for a load. */
struct outage longest_outage(const struct record *r);

/* The drawing of nodes, faults, replicas and clients over time. */
NODISCARD int put_timeline(const struct record *r, struct buf *out);

/* The table of a sweep, in each format. The cases of JUnit are counted, by enum cell_verdict. */
void put_sweep_text(const struct record *r, struct buf *out);
void put_sweep_html(const struct record *r, struct buf *out);
void put_sweep_junit(const struct record *r, struct buf *out, unsigned *counts);
json_t *sweep_json(const struct record *r); /* owned */

extern const char report_style[], report_script[];

#endif /* CHAOS_SCENARIO_REPORT_IMPL_H */
