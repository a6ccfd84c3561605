/* node/manager/orchestrator/periodic.h - Starts the runs of jobs that have a schedule. Pure.
 *
 * A run is an iteration of the job. Its start and the time of the next run are one change of the
 * service, so a new leader neither repeats a run nor forgets one. */
#ifndef NODE_MANAGER_ORCHESTRATOR_PERIODIC_H
#define NODE_MANAGER_ORCHESTRATOR_PERIODIC_H

#include "base/time/cron.h"
#include "node/manager/orchestrator/service.h"

struct periodic {
    struct cron cron;
    struct time_zone zone;
};

struct periodic_summary {
    wall_ns succeeded_at; /* 0: never */
    bool has_failed;      /* the last run that ended by itself */
    uint64_t skipped;     /* because of the run in progress */
};

struct periodic_summary periodic_summarize(const struct schedule_status *status);

bool periodic_is_wanted(const struct service_spec *spec);

/* Of a spec that wants it; *out borrows from it.  ERR_INVALID */
NODISCARD int periodic_read(const struct service_spec *spec, struct periodic *out,
                            struct errmsg *why);

/* A user has set the spec of a job: brings its status in line.  -ENOMEM */
NODISCARD int periodic_admit(struct service *s, wall_ns now);

/* Cancels the run in progress and starts one; `s` has a status.  -ENOMEM */
NODISCARD int periodic_force(struct service *s, wall_ns now);

/* Whether it must get no new tasks: between runs, and until those of the previous run have stopped. */
bool periodic_is_waiting(struct plan *p, const struct service *s);

/* After the service was reconciled: finishes, starts or skips a run. */
void periodic_reconcile(struct plan *p, const struct service *seen);

#endif /* NODE_MANAGER_ORCHESTRATOR_PERIODIC_H */
