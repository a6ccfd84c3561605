/* node/shared/object/work.h - The daemon notes which service it is working on, so that it can skip one that crashes
 * it.
 *
 * A stored spec that ends the daemon would end it again at each start. So work on one service is
 * enclosed in work_begin() and work_end(), and a crash in between is counted. After
 * WORK_CRASHES_MAX, that part of the daemon skips that version of the service:
 * docs/decisions/managers.md.
 *
 * Pure, in the way of base/log.h: nothing is noted or skipped until the program calls work_setup().
 * Only for the thread of the loop. */
#ifndef NODE_SHARED_OBJECT_WORK_H
#define NODE_SHARED_OBJECT_WORK_H

#include "node/shared/object/node.h"

#define WORK_CRASHES_MAX 2
#define WORK_FORGET_S    3600 /* a crash that follows later is counted as the first */
#define WORK_RECORDS_MAX 32   /* a further one replaces the oldest */

enum work_area {
    WORK_CONTROL,
    WORK_DISPATCH,
    WORK_AGENT,
    WORK_ROUTING, /* its `version` is the hash of a row; the others' is a spec's version */
    WORK_API,
    WORK_EXPLAIN,
    WORK_AREA_COUNT
};

struct work_record {
    uint64_t version;
    uint64_t crashed_at_s; /* the last time, by the wall clock */
    uint32_t area;         /* enum work_area */
    uint16_t crashes;
    struct id service;
};

/* The newest first. Any bytes are valid: ids are only compared. */
struct work_history {
    struct work_record records[WORK_RECORDS_MAX];
};

/* Borrows `history` until the next call; NULL turns it off. */
void work_setup(struct work_history *history);

/* False: it is quarantined; skip it. Calls do not nest. work_end() may follow in either case. */
NODISCARD bool work_begin(enum work_area area, const struct id *service, uint64_t version);
void work_end(void);

/* Adds a crash of the present work to the history. False: there is no such work. Safe in a signal
 * handler. */
bool work_count_crash(uint64_t now_s);

/* "quarantined, because the daemon crashed twice while it .."; static. */
const char *work_quarantine_text(enum work_area area);

/* Appends what work_begin() has refused since work_setup(), except WORK_ROUTING.  -ENOMEM */
NODISCARD int work_list_quarantined(struct service_problem_list *out);

#endif /* NODE_SHARED_OBJECT_WORK_H */
