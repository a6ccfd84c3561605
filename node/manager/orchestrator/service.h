/* node/manager/orchestrator/service.h - Decides how many tasks a service has, which of them stop, and which
 * are replaced. Pure.
 *
 * Everything is computed from the store, so a new leader continues where the last one stopped. A
 * replicated service has slots 1 .. n, a global one a slot on every suitable node. A slot has at most
 * one task that is meant to run, and at most one more that is being replaced (replace.h).
 *
 *   READY -> RUNNING   a replacement is prepared, then waits until its predecessor has stopped and
 *                      start_after has come
 *   COMPLETE           instead of RUNNING, for jobs
 *   SHUTDOWN           to be stopped; history keeps some of these tasks
 *   REMOVE             to be deleted once it has stopped */
#ifndef NODE_MANAGER_ORCHESTRATOR_SERVICE_H
#define NODE_MANAGER_ORCHESTRATOR_SERVICE_H

#include "node/manager/allocator/allocate.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/due.h"
#include "node/manager/plan/leave.h"
#include "node/manager/scheduler/schedule.h"

/* One slot of a service. */
struct slot {
    uint64_t number;   /* of a replicated service; 0 for a global one */
    struct id node_id; /* global; none for replicated */
    struct id live;    /* the newest task that is meant to run; or none */
    struct id older;   /* another one, which is being replaced; or none */
    bool live_is_dead; /* `live` has stopped or its node is gone, and it has not completed */
    bool is_done;      /* of a job: the live task has completed */
    size_t count;      /* tasks of this slot that are stored */
};

/* In the order of slots or node ids. */
struct slots {
    struct slot *items;
    size_t count;
};

/* service.c: reconciles one service, which may be gone. Returns nothing: the plan has it all. */
void service_reconcile(struct plan *p, struct allocator *a, struct schedule **s,
                       const struct id *service_id);
/* service.c: starts the prepared tasks whose predecessors have stopped, and whose time has come. */
void service_start_prepared(struct plan *p, const struct service *s);
size_t slots_count_live(const struct slots *slots);

/* slots.c: a service's tasks, ordered by slot and age; the end of the slot that starts at
 * `begin`. */
struct tasks_view tasks_by_slot(struct plan *p, const struct id *service_id);
struct tasks_view tasks_sort_by_slot(struct plan *p, struct tasks_view tasks);
size_t slot_end(const struct tasks_view *tasks, size_t begin);
bool tasks_have_completed(struct tasks_view tasks); /* any of them */
struct slots slots_of(struct plan *p, const struct service *s);
struct slots slots_in_focus(struct plan *p, const struct service *s);
/* The same for a caller that has the result of tasks_by_slot(). */
struct slots slots_of_sorted(struct plan *p, const struct service *s, struct tasks_view tasks);
/* Sets what follows from the slot's live task. */
void slot_look_at_live(struct plan *p, const struct service *s, struct slot *slot);

/* How long a task that has ended ran; the delay before its start does not count. */
static inline int64_t task_run_time(const struct task *t)
{
    return t->running_since == 0 ? 0 : MAX(t->status.timestamp - t->running_since, 0);
}

/* Whether the task is not ready, but may still become ready. `t` may be NULL. */
static inline bool task_is_unready(const struct task *t)
{
    return t != NULL && !task_state_is_terminal(t->status.state) && !task_is_ready(t);
}

/* restart.c: whether and when a slot gets a new task after `dead` has stopped. */
struct restart {
    bool allowed;
    wall_ns at; /* not before */
    uint64_t count;
};
struct restart restart_decide(struct plan *p, const struct service *s, const struct task *dead);
bool restart_is_allowed(const struct service *s, const struct task *ended); /* by the policy */
uint64_t restart_attempts_max(const struct service *s);                     /* 0: no limit */
/* What is left of the delay of a task that is replaced before its start; all zero: nothing. */
struct restart restart_inherit(const struct plan *p, const struct service *s, const struct task *t);
/* The delay is so long that it is the time between runs: one run that succeeds proves a slot. */
bool restart_is_interval(const struct service *s);

/* service.c: what a spec asks for. */
bool service_uses_host_network(const struct service_spec *spec);
bool service_suits_node(const struct service *s, const struct node *n); /* of a global one */

/* service.c: new tasks for the `count` lowest free slots up to `last`. */
void service_open_slots(struct plan *p, const struct service *s, const struct slots *slots,
                        uint64_t last, uint64_t count);

/* history.c: removes tasks with the desired state REMOVE that have stopped, and the oldest stopped
 * tasks of each slot beyond the limit. */
void history_trim(struct plan *p, const struct id *service_id);
size_t history_limit(const struct plan *p);

/* migrate.c: replaces tasks whose node does not suit them any more. */
void migrate_tasks(struct plan *p, const struct service *s, struct slots *slots);
bool migrate_is_due(struct plan *p, const struct service *s, const struct slots *slots);

/* scale_down.c: removes the tasks of `surplus` slots. */
void scale_down(struct plan *p, const struct service *s, struct slots *slots, size_t surplus);

/* jobs.c: removes tasks of earlier iterations; then starts tasks of the current one, as many as may run
 * at a time, until every slot has completed. */
void jobs_retire(struct plan *p, const struct service *s);
void jobs_reconcile(struct plan *p, const struct service *s, struct slots *slots);

/* jobs.c: the task may have begun the work of a job that must not be done twice. */
bool jobs_run_once(const struct service *s, const struct task *t);
/* jobs.c: it may have begun the work of a job, and is left to end it on a node that it should leave. */
bool jobs_may_finish(struct plan *p, const struct service *s, const struct task *t);

/* update.c: replaces dirty tasks, at most `parallelism` slots at a time. */
void update_reconcile(struct plan *p, const struct id *service_id, struct slots *slots);

/* update_status.c: `cause` continues Docker's sentence. */
void update_set_status(struct plan *p, const struct id *service_id, enum update_state state,
                       const char *message);
void update_fail(struct plan *p, const struct service *s, enum failure_action action,
                 const char *cause);

/* update_status.c: puts the obstacle at the end of the update's
 * message. An obstacle of "" removes both. */
void update_note_obstacle(struct plan *p, const struct service *s, bool awaits_member,
                          const char *obstacle);

/* update.c: replaces the slot's task by one of the service's spec, unless its successor would fit nowhere or the
 * budget of members.h refuses. It then notes the obstacle, and returns false. */
bool update_slot(struct plan *p, const struct service *s, struct slot *slot);

/* update_status.c: an update or rollback is in progress or paused, or begins when the service has its turn. */
bool update_is_unfinished(const struct plan *p, const struct service *s);

/* update.c: the settings of its updates, or of its rollback while that lasts. */
const struct update_config *update_config_of(const struct service *s);

/* update_progress.c: whether the slot has to be replaced, and can be now. */
bool update_slot_is_dirty(struct plan *p, const struct service *s, const struct slot *slot);
/* update_progress.c: whether the update tolerates so many failed slots. */
bool update_is_within_ratio(const struct service *s, size_t failed, size_t total);

/* update_progress.c: the task has an earlier spec, and occupied a node when the service's last update began. */
bool update_began_with(struct plan *p, const struct service *s, const struct task *t);

/* update_progress.c: a new task that exits with status 0 sooner than this has failed. 0: the service's tasks are
 * not known to keep running. */
int64_t update_run_expected(struct plan *p, const struct service *s);

static inline bool task_completed_within(const struct task *t, int64_t time)
{
    return t->status.state == TASK_COMPLETE && task_run_time(t) < time;
}

/* update_progress.c: the progress of an update or rollback. */
struct update_progress {
    size_t dirty;    /* slots whose task has to be replaced */
    size_t busy;     /* slots whose new task is monitored */
    size_t unrouted; /* new tasks that some node does not route to yet */
    size_t failed;   /* slots in which a new task has failed */
    size_t total;    /* slots on available nodes */
    size_t serving;  /* dirty slots whose task is ready */
    /* When the first ready task that stays has run for the monitor time; 0: there is none. */
    wall_ns proven_at;
    wall_ns settles_at; /* when the last new task has run for the monitor time; 0 = now */
    wall_ns resumes_at; /* when the last delay ends; 0: there is none */
};
struct update_progress update_measure(struct plan *p, const struct service *s,
                                      const struct slots *slots);

/* The slots that may release their permit although their new task is not ready. Slots without a node
 * are counted rather than identified, because one slot may take the node that another slot has left. */
struct update_stalled {
    size_t unplaced;     /* no node suits the new task */
    size_t never_placed; /* the slot had no node when the update began, and none before */
    size_t displaced;    /* it had no node when the update began, but had one earlier */
    size_t overdue;      /* the new task has a node, and is not ready by the progress deadline */
};

/* update_progress.c: what slots add to the progress, before any permit is released. */
struct update_counts {
    struct update_progress progress;
    struct update_stalled stalled;
};
struct update_counts update_count(struct plan *p, const struct service *s,
                                  const struct slots *slots);
void update_counts_add(struct update_counts *sum, const struct update_counts *more);

/* service.c: restarts tasks that have stopped, by the restart policy. */
void service_restart_dead(struct plan *p, const struct service *s, struct slots *slots);

/* service.c: a new task at a slot. `desired` TASK_RUNNING means COMPLETE for a job. `start_after`
 * 0: as soon as its predecessor has stopped. NULL: no memory. */
struct task *service_new_task(struct plan *p, const struct service *s, const struct slot *at,
                              enum task_state desired, wall_ns start_after, uint64_t restart_count);

#endif /* NODE_MANAGER_ORCHESTRATOR_SERVICE_H */
