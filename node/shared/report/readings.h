/* node/shared/report/readings.h - Holds what a node knows about the use of memory and processors, beyond the
 * recent samples of usage.h. */
#ifndef NODE_SHARED_REPORT_READINGS_H
#define NODE_SHARED_REPORT_READINGS_H

#include "node/shared/report/timeline.h"

/* The last sample of a running container. The counters begin at its start. */
struct container_reading {
    char id[72], name[256];
    char service[TIMELINE_NAME_LEN_MAX + 1]; /* "": a standalone container */
    struct id task_id, service_id;
    wall_ns started_at, read_at; /* 0: it could not be read */
    uint64_t cpu_ns, throttled_ns, memory_bytes, memory_limit_bytes, processes;
    uint64_t received_bytes, sent_bytes, read_bytes, written_bytes;
    uint64_t slot;           /* of its task; 0: it has none */
    uint64_t oom_kills;      /* processes that were killed for lack of memory */
    uint64_t oom_kills_told; /* those of them that need not be reported again */
};

struct readings {
    struct container_reading *containers;
    size_t container_count;
    struct timeline own;     /* what this node has measured lately */
    struct timeline cluster; /* on a manager; otherwise it has no cluster_id */
};

#endif /* NODE_SHARED_REPORT_READINGS_H */
