/* node/manager/plan/plan.h - A plan is the leader's working view of the store during one reconcile pass.
 *
 * The store, overlaid with the changes of this pass: all reconcilers of a pass see each other's
 * changes, and the result is one transaction with one change per object. Private to control. */
#ifndef NODE_MANAGER_PLAN_PLAN_H
#define NODE_MANAGER_PLAN_PLAN_H

#include "base/collections/arena.h"
#include "base/collections/omap.h"
#include "base/prng.h"
#include "node/manager/control.h"

#define PLAN_STEPS_MAX  256       /* of one service in one pass; see plan_step() */
#define PLAN_EFFORT_MAX 4000      /* then a pass begins nothing more; one is a look at one task */
#define PLAN_LEN_MAX    (2 * MIB) /* of the objects in a plan: a log entry holds 4 MiB */

struct tasks_view {
    const struct task **items;
    size_t count;
};

/* What single nodes have confirmed. */
struct confirmations {
    uint64_t (*routed_by)(void *ctx, const struct id *node); /* as plan.routed; NULL: unknown */
    void *ctx;
    bool (*is_linked)(void *ctx, const struct id *node); /* NULL: all are */
};

/* The slots of one service to which a partial pass is limited: reconcile/partial.h. It borrows everything. */
struct focus {
    struct id service;
    const struct task *const *tasks; /* the stored tasks of those slots */
    size_t task_count;
    bool omits_created;                /* lists leave out the tasks that the plan has created */
    const struct omap *tasks_on_nodes; /* node id -> size_t, the running tasks of the other slots */
    const struct other_slots *others;  /* orchestrator/slot_facts.h */
};

struct plan {
    const struct store *store;
    struct control_time now;
    struct prng *rng;
    struct plan_cache *cache;                 /* NULL: the plan is small */
    struct id listed_service;                 /* the last whose tasks were asked for .. */
    struct tasks_view listed_tasks;           /* .. those that the store has of it .. */
    const struct object **listed_now;         /* .. and each as the plan has it; NULL: removed */
    const struct focus *focus;                /* NULL: the pass is a full one */
    const struct mounters *mounters;          /* claims/mounters.h; NULL: not yet needed */
    const struct busy_node *busy_nodes;       /* storage/replication/fill_turns.c */
    struct arena arena;                       /* lists that live as long as the pass */
    struct omap changed[OBJECT_KIND_MAX + 1]; /* id -> struct plan_entry * */
    bool alters_stored[OBJECT_KIND_MAX + 1];  /* false: `changed` has only new objects */
    mono_ns deadline;                         /* of the next pass, if nothing happens before */
    uint64_t routed;       /* every reachable node routes by this entry, or a later one */
    struct omap *awaiting; /* ids of services that need a pass when `routed` grows; may be NULL */
    struct confirmations confirmations;
    size_t effort;      /* so far; see PLAN_EFFORT_MAX */
    size_t steps;       /* that the current service has left */
    bool is_unfinished; /* it was refused one, and needs another pass */
    int err;            /* -ENOMEM: the plan is invalid */
    bool cut; /* by plan_finish: it does not fit one entry; the next pass decides the rest */
};

void plan_init(struct plan *p, const struct store *s, struct control_time now, struct prng *rng);
void plan_deinit(struct plan *p);

/* The object as of this pass: changed, created or stored. NULL: none, or removed. */
const struct object *plan_get(const struct plan *p, unsigned kind, const struct id *id);
/* The same for an object of the store, without looking it up again. */
const struct object *plan_current(const struct plan *p, unsigned kind, const struct object *stored);
/* The reverse: the store's version of a task that the plan has now. NULL: the plan has created it. */
const struct task *plan_stored_task(const struct plan *p, const struct task *t);
/* As plan_get(), by the object's name. */
const struct object *plan_find_name(const struct plan *p, unsigned kind, const char *name);

/* A copy to change; the same one for the rest of the pass. NULL: no such object, or -ENOMEM. */
struct object *plan_edit(struct plan *p, unsigned kind, const struct id *id);

/* A new object with a fresh id, all else zero. NULL: no memory. */
struct object *plan_create(struct plan *p, unsigned kind);
/* The same with an id that no object of that kind has. */
struct object *plan_create_as(struct plan *p, unsigned kind, const struct id *id);
void plan_remove(struct plan *p, unsigned kind, const struct id *id);

#define PLAN_TYPED(KIND, number, type, text)                                                    \
    static inline const struct type *plan_get_##type(const struct plan *p, const struct id *id) \
    {                                                                                           \
        return (const struct type *)(const void *)plan_get(p, KIND, id);                        \
    }                                                                                           \
    static inline struct type *plan_edit_##type(struct plan *p, const struct id *id)            \
    {                                                                                           \
        return (struct type *)(void *)plan_edit(p, KIND, id);                                   \
    }                                                                                           \
    static inline struct type *plan_create_##type(struct plan *p)                               \
    {                                                                                           \
        return (struct type *)(void *)plan_create(p, KIND);                                     \
    }
OBJECT_KIND_LIST(PLAN_TYPED)
#undef PLAN_TYPED

/* All objects of a kind, or all tasks of a service or node, in id order, created ones last.
 * Borrowed from the arena; an element is outdated after the next plan_edit of it. */
struct objects_view {
    const struct object **items;
    size_t count;
};
struct objects_view plan_all(struct plan *p, unsigned kind);
struct tasks_view plan_tasks_of_service(struct plan *p, const struct id *service);

/* Borrows `focus` until the next call; NULL ends it. */
void plan_set_focus(struct plan *p, const struct focus *focus);
/* Returns the focus if it is on that service, and otherwise NULL. */
const struct focus *plan_focus_on(const struct plan *p, const struct id *service);
/* As plan_tasks_of_service(), but without the slots outside the focus. That is enough for a rule that
 * concerns each slot by itself. */
struct tasks_view plan_tasks_in_focus(struct plan *p, const struct id *service);

/* Whether the current service may begin, start, stop or remove one more task in this pass. A caller that
 * is allowed to must change something, or the service would never be finished. After one refusal all
 * further steps are refused, so none builds on another that was left out. */
bool plan_step(struct plan *p);
/* The same for a step that is free if `t` was made in this pass: what was begun is written whole. */
bool plan_step_with(struct plan *p, const struct task *t);

static inline bool plan_has_time(const struct plan *p)
{
    return p->effort < PLAN_EFFORT_MAX;
}

/* Requests a pass at that time. */
void plan_wake_at(struct plan *p, wall_ns when);

/* Requests a pass for the service when nodes have confirmed their routing. */
void plan_await_routing(struct plan *p, const struct id *service_id);

/* The transaction: everything that differs from the store. If one log entry cannot hold it all, the
 * changes that others depend on come first: volumes before all, networks before services, services before
 * tasks, tasks that stop before tasks that start. */
NODISCARD int plan_finish(struct plan *p, struct transaction *out);

#endif /* NODE_MANAGER_PLAN_PLAN_H */
