/* node/shared/report/usage.h - Keeps the recent use of CPU and memory of a node's tasks. Pure.
 *
 * Each node keeps this in memory and tells it on request; it is never stored. A task that has ended
 * stays until its last sample is too old, since its memory may show why it ended. */
#ifndef NODE_SHARED_REPORT_USAGE_H
#define NODE_SHARED_REPORT_USAGE_H

#include "base/fields/fields.h"
#include "base/units.h"

#define USAGE_INTERVAL_NS (15 * NS_PER_S)
#define USAGE_SAMPLES_MAX 60   /* of a task: 15 minutes */
#define USAGE_TASKS_MAX   1024 /* that a node keeps */
#define USAGE_ANSWER_MAX  80   /* that it tells at once: with 5 bytes a sample they fit 64 KiB */

/* Samples are oldest first; CPU is the mean since the sample before, or since the start. */
#define TASK_USAGE_FIELDS(X, S)                                                    \
    X(S, 1, ID, ANY, task_id, "TaskID", REQUIRED)                                  \
    X(S, 2, ID, ANY, service_id, NULL, OPTIONAL)                                   \
    X(S, 3, TIME, ANY, read_at, "ReadAt", OPTIONAL) /* of the last sample */       \
    X(S, 4, U64, ANY, cpu_ns, NULL, OPTIONAL)       /* the counter at that time */ \
    X(S, 5, LIST_U64, COUNT(USAGE_SAMPLES_MAX), milli_cpus, "MilliCPUs", ALWAYS)   \
    X(S, 6, LIST_U64, COUNT(USAGE_SAMPLES_MAX), memory_kib, "MemoryKiB", ALWAYS)
FIELDS_STRUCT(task_usage, TASK_USAGE_FIELDS);

#define NODE_USAGE_FIELDS(X, S) \
    X(S, 1, LIST, OF(task_usage, USAGE_TASKS_MAX), tasks, "Tasks", ALWAYS)
FIELDS_STRUCT(node_usage, NODE_USAGE_FIELDS);

#define USAGE_REQUEST_FIELDS(X, S) \
    X(S, 1, ID, ANY, service_id, NULL, OPTIONAL) /* none: all tasks */
FIELDS_STRUCT(usage_request, USAGE_REQUEST_FIELDS);

struct usage_sample {
    struct id task_id, service_id;
    wall_ns started_at, read_at;
    uint64_t cpu_ns; /* since the start */
    uint64_t memory_bytes;
};

/* If all places are taken, a new task replaces the one that was read longest ago.  -ENOMEM */
NODISCARD int usage_add(struct node_usage *u, const struct usage_sample *sample);

/* Drops the tasks whose samples are all too old. */
void usage_expire(struct node_usage *u, wall_ns now);

/* Appends copies of the tasks that `request` means: those read last, if they are too many. `u` may be
 * NULL.  -ENOMEM */
NODISCARD int usage_select(const struct node_usage *u, const struct usage_request *request,
                           struct node_usage *out);

#endif /* NODE_SHARED_REPORT_USAGE_H */
