/* chaos/scenario/judge.h - Checks the record of a chaos run against the rules, and computes the
 * figures that a report shows. */
#ifndef CHAOS_SCENARIO_JUDGE_H
#define CHAOS_SCENARIO_JUDGE_H

#include "chaos/scenario/record.h"

/* Every acknowledged write must be there. `has` says whether a write, by client and number, is. */
void judge_writes(struct record *r, size_t probe,
                  bool (*has)(const void *ctx, unsigned client, uint32_t number), const void *ctx);

/* All histories of registers must be linearizable. */
void judge_registers(struct record *r);

/* The same for the registers of one `data` load; checked only if each was read after the end. */
void judge_data_register(struct record *r, size_t probe);

/* Tasks that ran twice, and their volumes. */
void judge_runs(struct record *r);

/* While requests fail for this long, the cluster must report a problem at least once. */
enum { FAILING_LONG_S = 20 };
void judge_health(struct record *r);

/* The owner must be told of each outage of that length, this soon after its start. No all-clear may be
 * false, and nothing may be told twice. */
enum { TOLD_WITHIN_S = 60 };
void judge_owner(struct record *r);

/* Lost requests and outages against what the scenario allows; in a sweep, for each fault. */
void judge_requests(struct record *r);

/* How long services had fewer running tasks than they should, against what the scenario allows. The
 * run is incomplete if that depends on a time in which no manager answered. */
void judge_replicas(struct record *r);

/* How often something happened, such as "elections", against what the scenario allows; -1: any. */
void judge_count(struct record *r, const char *what, size_t count, int64_t allowed);

struct probe_summary {
    size_t sent, ok, failed, unknown;
    mono_ns median, p99, slowest; /* of answered ones */
    mono_ns outage, outage_at;    /* longest time without an answered one, and when it began */
};
/* Operations of one probe that were called in [from, to). */
void summarize(const struct record *r, size_t probe, mono_ns from, mono_ns to,
               struct probe_summary *out);

/* The same without the clients that the fault has put out of reach: a former primary may serve them. */
void summarize_beside(const struct record *r, size_t probe, mono_ns from, mono_ns to,
                      const struct record_fault *f, struct probe_summary *out);

struct gap_summary {
    size_t count;
    mono_ns median, p95, longest;
};
/* From each loss of power under a task of the probe's service to the next acknowledged write, or to the
 * end of the run. `only_single`: of one node, with no other fault meanwhile or just before. */
void summarize_gaps(const struct record *r, size_t probe, bool only_single,
                    struct gap_summary *out);

/* "350 ms", "4.2 s", "3 min 5 s"; "-" for 0. */
const char *time_text(mono_ns t, char out[24]);

/* "http web", "writes"; returns `out`. */
const char *probe_title(const struct scenario *s, size_t probe, char *out, size_t len);

#endif /* CHAOS_SCENARIO_JUDGE_H */
