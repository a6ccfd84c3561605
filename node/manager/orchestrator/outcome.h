/* node/manager/orchestrator/outcome.h - Tells whether a change of a service has ended, and how:
 * docs/guides/updates.md. Pure.
 *
 * Computed from the store, so every manager gives the same answer; everything else only displays it.
 * A change leaves "in progress" within the service's progress deadline after its last progress; a job
 * that runs is progress. "Done" is final: what fails later is not the change's fault. "Failed" turns
 * into "done" if the tasks work after all. */
#ifndef NODE_MANAGER_ORCHESTRATOR_OUTCOME_H
#define NODE_MANAGER_ORCHESTRATOR_OUTCOME_H

#include "node/manager/plan/plan.h"

struct change_outcome {
    enum outcome_state state;
    uint64_t revision;                       /* the service's spec_version */
    uint64_t done, wanted;                   /* tasks that are ready; of a job, completed */
    bool may_recover;                        /* it has failed, but its tasks are still tried */
    char reason[OUTCOME_REASON_LEN_MAX + 1]; /* for people; if it is done, a warning or empty */
};

/* Of the last change. Asks for a pass when time alone would change it. p->err: no memory. */
struct change_outcome service_outcome(struct plan *p, const struct service *s);

/* Of the change that made `revision`. Scaling and automatic changes after it carry it on.
 * OUTCOME_UNKNOWN: it has left the history. */
struct change_outcome outcome_of_revision(struct plan *p, const struct service *s,
                                          uint64_t revision);

/* The same outside of a pass; revision 0 is the last.  -ENOMEM */
NODISCARD int outcome_read(const struct store *store, wall_ns now, const struct service *s,
                           uint64_t revision, struct change_outcome *out);

/* The leader's part: stores "done". */
void outcome_record(struct plan *p, const struct id *service_id);
/* Whether the tasks could show now that the last change is done. */
bool outcome_is_open(const struct service *s);

/* What slots add to the question whether a change is done. */
struct outcome_counts {
    size_t done, working;
    size_t settled;             /* slots whose task has run for the monitor time */
    size_t settled_unmonitored; /* slots that count as settled if the monitor time is skipped */
    bool has_proven_task;
    wall_ns progressed_at;
};
struct outcome_counts outcome_count(struct plan *p,
                                    const struct service *s); /* of the plan's focus */
void outcome_counts_add(struct outcome_counts *sum, const struct outcome_counts *more);

/* `cause`, and the error of the last task of the present spec that has failed. */
void outcome_blame(struct plan *p, const struct service *s, const char *cause,
                   struct change_outcome *out);

static inline bool outcome_is_bad(enum outcome_state state)
{
    return state != OUTCOME_IN_PROGRESS && state != OUTCOME_DONE &&
           state != OUTCOME_AWAITING_PROMOTION;
}

/* Why the task has ended or does not start, with its last words. */
struct errmsg outcome_error_of(const struct task *t);

#endif /* NODE_MANAGER_ORCHESTRATOR_OUTCOME_H */
