/* node/shared/report/timeline_report.h - Answers who used what in a period, from a timeline. Pure. */
#ifndef NODE_SHARED_REPORT_TIMELINE_REPORT_H
#define NODE_SHARED_REPORT_TIMELINE_REPORT_H

#include "node/shared/report/timeline.h"

#define TIMELINE_LEADERS_MAX 16

/* The mean is over the time in which the subject ran. */
#define USAGE_FIGURES_FIELDS(X, S)                             \
    X(S, 11, U64, ANY, memory_peak, "MemoryPeakBytes", ALWAYS) \
    X(S, 12, U64, ANY, memory_mean, "MemoryMeanBytes", ALWAYS) \
    X(S, 13, U64, ANY, cpu_ms, "CPUMilliseconds", ALWAYS)      \
    X(S, 14, U64, ANY, milli_cpus, "MeanMilliCPUs", ALWAYS)    \
    X(S, 15, U64, ANY, restarts, "Restarts", ALWAYS)

#define USAGE_STEP_FIELDS(X, S)                   \
    X(S, 1, TIME, ANY, start, "Time", ALWAYS)     \
    X(S, 2, I64, ANY, seconds, "Seconds", ALWAYS) \
    USAGE_FIGURES_FIELDS(X, S)
FIELDS_STRUCT(usage_step, USAGE_STEP_FIELDS);

#define USAGE_SERIES_FIELDS(X, S)                                                       \
    X(S, 1, STR, ANY, kind, "Kind", ALWAYS) /* service, container or node */            \
    X(S, 2, STR, ANY, name, "Name", ALWAYS)                                             \
    USAGE_FIGURES_FIELDS(X, S)                                                          \
    X(S, 16, TIME, ANY, peak_at, "MemoryPeakTime", ALWAYS) /* the start of that step */ \
    X(S, 17, LIST, OF(usage_step, TIMELINE_FRAMES_MAX), steps, "Steps", OPTIONAL)
FIELDS_STRUCT(usage_series, USAGE_SERIES_FIELDS);

#define USAGE_REPORT_FIELDS(X, S)              \
    X(S, 1, TIME, ANY, since, "Since", ALWAYS) \
    X(S, 2, TIME, ANY, until, "Until", ALWAYS) \
    X(S, 3, LIST, OF(usage_series, 1 << 20), series, "Series", ALWAYS) /* the highest peak first */
FIELDS_STRUCT(usage_report, USAGE_REPORT_FIELDS);

struct timeline_query {
    wall_ns since, until; /* frames that overlap this count in full */
    const char *name;     /* NULL: all */
    /* Series have steps if they are among so many of the nodes, or of the rest, with the most memory, processor
     * time or restarts. At most TIMELINE_LEADERS_MAX. */
    unsigned leaders;
};

/* *out is owned, also after an error.  -ENOMEM */
NODISCARD int timeline_report(const struct timeline *t, const struct timeline_query *q,
                              struct usage_report *out);

/* Appends the JSON of `report`, one series at a time: the objects of a whole week would take tens of megabytes.
 *   -ENOMEM, ERR_TOO_LARGE */
NODISCARD int usage_report_write(const struct usage_report *report, struct buf *out);

#endif /* NODE_SHARED_REPORT_TIMELINE_REPORT_H */
