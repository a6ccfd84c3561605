/* node/manager/scheduler/impl.h - Declares what the files of the scheduler share while they choose
 * nodes for tasks. Private to node/manager/scheduler. */
#ifndef NODE_MANAGER_SCHEDULER_IMPL_H
#define NODE_MANAGER_SCHEDULER_IMPL_H

#include "node/manager/claims/claims.h"
#include "node/manager/scheduler/schedule.h"
#include "node/shared/store/survey.h"

/* A task that got a node in this pass, or claimed room there. The store's index of the node lacks it. */
struct arrival {
    struct id task_id;
    const struct arrival *next;
};

struct reserved {
    int64_t cpus, memory;
};

/* How much a task may take of the room that a node keeps for failovers: see failover_room.c. */
enum entitlement { TAKES_FREE_ROOM, TAKES_STANDBY_ROOM, TAKES_ANY_ROOM };

struct candidate {
    const struct node *node;
    /* The node has a condition (a recorded fault), so new tasks prefer any other node. */
    bool is_avoided;
    struct node_load load; /* valid only in schedule_new() */
    int64_t cpus_left, memory_left;
    /* The parts of the free resources that are kept for failovers: see failover_room.c. */
    struct reserved awaited, standby;
    struct generic_pool generic;
    const struct arrival *arrivals;
    size_t tasks;         /* of all services, without those that are stopping */
    size_t service_tasks; /* of the service being placed */
    bool has_failed;      /* a task of that service has recently failed here */
    size_t spec_failed;   /* the weighted count of recent failures here with the current spec */
    size_t replaced;      /* how many of service_tasks the task being placed replaces */
    /* The result of filter_misfit() for the current placement; FILTER_COUNT: the node fits. */
    enum filter misfit;
    bool checks_access; /* the current spec may ask for access to the host */
    bool
        lacks_mirrors; /* the current spec asks for a mirrored volume, which the node cannot mount */
    bool lacks_program; /* that the current spec needs */
    /* For each spread preference: the service's tasks, without replaced ones, on all nodes that have this
     * node's values up to that preference. Those nodes share the counter. */
    size_t **spread;
    /* The next three fields are set only in a copy of the candidate, made to filter one task. */
    bool ignores_drain;
    bool ignores_passing; /* host ports, the limit of replicas, and a full disk */
    enum entitlement entitlement;
    struct block *block;
    struct candidate *next; /* in its block */
};

/* A block is a set of nodes that have the same values for all spread preferences. The ranking
 * within a block changes only when one of its nodes changes. So placing a task compares the nodes
 * of the changed block, and only the best node of every other block. */
struct block {
    struct candidate *first;
    size_t count;
    bool has_best;                     /* `best` is up to date */
    struct candidate *best;            /* NULL: none suits */
    bool has_refused;                  /* `refused` is as up to date as `best` */
    uint8_t refused[FILTER_COUNT + 1]; /* how many of its nodes each filter excludes */
};

/* The slot and the node of one task that is counted in service_tasks. */
struct seat {
    uint64_t slot;
    struct candidate *candidate;
};

/* Where a task that has no node yet would like to stay. */
struct home {
    uint64_t slot;
    const struct task *task, *predecessor; /* borrowed during home_find_all() */
    struct candidate *candidate;           /* the predecessor's; NULL: the task goes anywhere */
    struct candidate *shunned;             /* the task goes there only if no other node suits */
    struct id predecessor_id;
    bool has_volume, predecessor_stops;
    /* A program has stopped the predecessor, and expects the files of its binds after the start. */
    bool has_binds;
    /* The node has pre-pulled the task's images: see node/manager/orchestrator/prepull.h. */
    bool has_images;
    bool ignores_drain; /* see volume_outlasts_drain() */
    bool returns; /* it takes back the room of its predecessor, whatever the ranking: see share.h */
    /* The task counts in the home's service_tasks, so that other slots do not take its place. */
    bool is_kept;
};

struct schedule {
    struct candidate *candidates; /* in id order */
    size_t candidate_count;
    struct id service;  /* whose counts are in service_tasks */
    bool has_failures;  /* some candidate has_failed */
    struct seat *seats; /* of that service, by slot */
    size_t seat_count;
    struct home *homes; /* of that service, by slot */
    size_t home_count;
    bool is_prepared; /* `misfit`, `checks_access`, `spread` and `blocks` have been computed */
    /* The version of the service's spec from which those fields were computed. */
    uint64_t spec_version;
    /* One rating per candidate. It says how suitable that node is for holding the service's
     * mirrored volumes. NULL if the service has no mirrored volumes. */
    struct pair_rating *holders;
    bool has_members; /* they get a node each, before any other preference */
    struct block *blocks;
    size_t block_count;
    size_t preferences;
    const struct candidate *shunned;               /* the node that the task being placed avoids */
    struct contender *contenders, *last_contender; /* share.c */
    bool has_served_waiting;
    bool has_standby_room; /* on some candidate */
};

static inline const struct resources *reservations(const struct task *t)
{
    return t->spec.resources == NULL ? NULL : t->spec.resources->reservations;
}

/* candidates.c: returns the candidate for the node, or NULL if there is no such node. */
struct candidate *schedule_candidate(struct schedule *s, const struct id *node);
/* Counts the tasks of the task's service, finds their homes, and rates the nodes for its spec. */
void schedule_prepare(struct schedule *s, struct plan *p, const struct task *t);
bool candidate_keeps_failing(const struct candidate *c); /* it ranks last for that spec */
void candidate_count_task(struct candidate *c, const struct task *t);
void candidate_add_arrival(struct plan *p, struct candidate *c, const struct task *t);

/* candidates.c: the steps of that preparation, for those who rank nodes by themselves. */
void schedule_count_service(struct schedule *s, struct plan *p, const struct id *service);
void schedule_group_nodes(struct schedule *s, struct plan *p, const struct placement *placement);
void schedule_count_failures(struct schedule *s, struct plan *p, const struct task_spec *spec);
enum marking { MARK, UNMARK };
void schedule_mark_replaced(struct schedule *s, const struct task *t, enum marking how);

/* candidates.c: the stored tasks of a node and its arrivals, as the plan has them now. NULL: no more. */
struct node_iter {
    struct store_iter it;
    const struct task *stored;
    const struct arrival *arrival;
};

const struct task *candidate_first_task(struct plan *p, const struct candidate *c,
                                        struct node_iter *it);
const struct task *candidate_next_task(struct plan *p, struct node_iter *it);

/* filter.c: the first filter that excludes the node; FILTER_COUNT: none. */
enum moment { NOW, AFTER_STOPS };
enum filter filter_refusal(struct plan *p, const struct task *t, const struct candidate *c,
                           enum moment when);

static inline enum filter refusal(struct plan *p, const struct task *t, const struct candidate *c)
{
    return filter_refusal(p, t, c, NOW);
}

/* filter.c: FILTER_CONSTRAINT, FILTER_PLATFORM, or FILTER_COUNT if the placement allows the node. */
enum filter filter_misfit(const struct placement *placement, const struct node *n);

/* failover_room.c: failover_room_keep() sets `awaited` and `standby` of all candidates. */
void failover_room_keep(struct schedule *s, struct plan *p);
/* Takes a task that is being placed on `c` out of the candidate's `awaited` room. */
void failover_room_enter(struct plan *p, struct candidate *c, const struct task *t);
struct reserved failover_room_left(const struct candidate *c, const struct task *t);
/* Adds to `awaited` of `c` the tasks that are about to follow a volume to that node, and the tasks
 * that would fail over to it if the node `lost` were lost. The tasks of group `g` are left out.
 * `lost` may be NULL. */
void failover_room_count_others(struct plan *p, struct candidate *c, const struct group *g,
                                const struct id *lost);

/* room.c: returns whether and when `t` fits on its home, h->candidate; MOVES means that it does
 * not. *out_refusal is the filter that excludes the home now. */
enum homing { MOVES, STAYS, WAITS, STOPS_FIRST };
enum homing room_at_home(struct plan *p, const struct task *t, const struct home *h,
                         enum filter *out_refusal);

/* The volumes that tie a task to a node. Each pointer may be NULL. A volume without an ID stands
 * for a copy that the task uses without a claim. */
struct tying_volumes {
    const struct volume *volume;  /* the task can only go to its holder */
    const struct volume *apart;   /* a second such volume, with another holder */
    const struct volume *cache;   /* the task prefers its holder */
    struct wanted_volumes wanted; /* to be claimed on the node that the task gets */
};

/* tie.c: returns the volumes that restrict the task to certain nodes. `h` may be NULL.
 *
 * The managers record the location of each volume in a "claim". If this function finds a volume on
 * a node but no claim for it, it may create the claim. */
struct tying_volumes tying_volumes_of(const struct schedule *s, struct plan *p,
                                      const struct task *t, const struct home *h);

/* home.c: fills s->homes from the tasks of s->service. */
void home_find_all(struct schedule *s, struct plan *p, const struct tasks_view *tasks);

/* home.c: returns the task's home, or NULL if the task has a node or belongs to a job. */
struct home *home_of(const struct schedule *s, const struct task *t);

/* home.c: sets whether the task counts in service_tasks of its home. `h` may be NULL. */
void home_set_kept(const struct schedule *s, struct home *h, bool is_kept);

#endif /* NODE_MANAGER_SCHEDULER_IMPL_H */
