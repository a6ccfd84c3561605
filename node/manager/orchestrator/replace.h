/* node/manager/orchestrator/replace.h - Gives a slot a new task in place of an old one, whatever the cause. Pure.
 *
 *     choose a node -> [its volumes] -> start and stop in the service's order -> monitor -> outcome
 *
 * Updates (update.c), nodes that do not suit (migrate.c), lost nodes (service.c) and the rebalancer only
 * name a slot and a cause. With stop-first the old task is told to stop at once, and the new one starts
 * after it. Otherwise the old one stays as the slot's `older` task until there is an outcome. The state is
 * in the new task's `succession`, so a new leader continues.
 *
 *   cause          the old task stays until the new one    at the deadline
 *   update         has run for the monitor time            the update fails, by update.c
 *   rebalance      the same                                the new task stops
 *   drain, misfit  the same                                the old task stops
 *   condition      the same; if it does not run, has a node  has none
 *   shutdown       is ready                                the old task stops
 *   lost           was accepted by a node; see leases.h    has none: the old task cannot be stopped
 *
 * When the cause is gone, the new task stops and the old one continues. */
#ifndef NODE_MANAGER_ORCHESTRATOR_REPLACE_H
#define NODE_MANAGER_ORCHESTRATOR_REPLACE_H

#include "node/manager/orchestrator/service.h"

/* Stored in tasks: the numbers never change. */
enum replace_cause {
    REPLACE_NO_CAUSE = 0,
    REPLACE_UPDATE = 1, /* also a rollback, or the rotation of a secret or config */
    REPLACE_REBALANCE = 2,
    REPLACE_DRAIN = 3,
    REPLACE_MISFIT = 4,    /* the node does not meet the constraints any more */
    REPLACE_SHUTDOWN = 5,  /* the node shuts down or leaves */
    REPLACE_LOST = 6,      /* the node is down */
    REPLACE_VOLUME = 7,    /* a volume moves */
    REPLACE_CONDITION = 8, /* the node is up, but has a bad condition */
};

enum replace_outcome {
    REPLACE_OPEN,
    REPLACE_DONE,    /* the old task stops */
    REPLACE_OVERDUE, /* the same, although the new one has not proved itself */
    REPLACE_UNDONE,  /* the old task continues */
    REPLACE_FAILED,  /* the same, because of the new one */
};

struct replacement {
    enum replace_cause cause; /* REPLACE_NO_CAUSE: the slot has no `older` task */
    enum replace_outcome outcome;
    wall_ns deadline;  /* 0: none */
    wall_ns proven_at; /* the end of the monitor time; 0: the new task is not ready */
};

struct replacement replace_state(struct plan *p, const struct service *s, const struct slot *slot);

/* It mounts a named volume or a writable host path. Sets only p->err. */
bool replace_keeps_data(struct plan *p, const struct task_spec *spec);

/* Whether the new task starts before `old` stops. */
bool replace_starts_first(struct plan *p, const struct service *s, const struct task *old,
                          enum replace_cause cause);

/* When the task has run for the monitor time; 0: it is not ready in the store. */
wall_ns replace_proven_at(const struct plan *p, const struct service *s, const struct task *t);

/* When a move that began at `since` is overdue; 0: never. */
wall_ns replace_deadline(const struct service *s, wall_ns since);

/* Whether the task does not run, its node may never start or stop it, and it is harmless if it has
 * started after all. */
bool replace_is_stranded(struct plan *p, const struct service *s, const struct task *t);

/* Whether the task must not start yet, because it would write to a host path while the task that it
 * replaces may still return with its lost node. */
bool replace_awaits_loss(struct plan *p, const struct task *t);

/* Why the task has to leave its node, which is up; REPLACE_NO_CAUSE: it need not. */
enum replace_cause replace_cause_to_leave(struct plan *p, const struct service *s,
                                          const struct task *t);
/* The same, unless it stays for now: for its volumes, or to finish a job. */
enum replace_cause replace_cause_to_begin(struct plan *p, const struct service *s,
                                          const struct task *t);

/* Gives the slot a new task. If one was on its way, that one stops. */
void replace_begin(struct plan *p, const struct service *s, struct slot *slot,
                   enum replace_cause cause);

/* Another attempt in place of the slot's live task. A replacement that is open continues with it. */
void replace_retry(struct plan *p, const struct service *s, struct slot *slot, struct restart when);

/* Carries out the outcomes, and asks for a pass when the next one is due. */
void replace_advance(struct plan *p, const struct service *s, struct slots *slots);

/* After scheduling: an update stops first where only the limit of replicas per node keeps the new task
 * from the old one's place. Accepts NULL as `schedule`. */
void replace_make_room(struct plan *p, const struct service *s, struct schedule *schedule,
                       struct slots *slots);

#endif /* NODE_MANAGER_ORCHESTRATOR_REPLACE_H */
