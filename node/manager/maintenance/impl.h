/* node/manager/maintenance/impl.h - Declares what the files of this folder share during one step of an
 * upgrade or a reboot. */
#ifndef NODE_MANAGER_MAINTENANCE_IMPL_H
#define NODE_MANAGER_MAINTENANCE_IMPL_H

#include "node/manager/maintenance/coordinator.h"
#include "node/manager/plan/nodes.h"

#define MANAGERS_TO_SPARE_ONE 3

/* What the leader has seen of a node step since its phase began. */
struct watch {
    struct id node;
    enum node_step_phase phase;
    mono_ns since;       /* the phase began, or has progressed */
    mono_ns held_since;  /* a manager waits for the others; 0: it does not */
    mono_ns stuck_since; /* none of the tasks that a drain has left is on its way */
    size_t tasks;        /* that a drain had left */
    uint64_t least_left; /* the lowest answer of displaced_left(); 0: none yet */
    mono_ns lacked_at;   /* the last time at which that was not 0 */
    bool awaits_members; /* the step's message says why */
    struct maintenance_answer answer;
    mono_ns heard_at;
};

struct round {
    const struct coordinator_host *host;
    struct admit *admit;
    const struct store *store;
    struct plan view; /* of the store; only for reading */
    struct watch *watches;
    struct maintenance next; /* a copy of the stored run, changed by this pass */
    int err;
};

static inline bool node_manages(const struct node *n)
{
    return n->spec.role == ROLE_MANAGER || n->manager != NULL;
}

static inline bool node_step_is_active(const struct node_step *v)
{
    return v->phase != NODE_STEP_WAITING && v->phase < NODE_STEP_DONE;
}

/* --- round.c */

/* For a message: the first names, and how many more there are. */
struct names {
    char text[256];
    size_t shown, count;
};
void names_add(struct names *n, const char *name);
const char *names_text(struct names *n); /* once */

struct node_step *node_step_find(struct maintenance *m, const struct id *node);
struct node_step *node_step_add(struct maintenance *m, const struct node *n); /* NULL: no memory */

/* The first reason counts. */
void round_halt(struct round *r, const char *format, ...) PRINTF_LIKE(2, 3);
bool round_is_halted(const struct round *r);

/* Enters a phase, with a message that may be "". NODE_STEP_FAILED halts the run. */
void node_step_enter(struct round *r, struct node_step *v, enum node_step_phase phase,
                     const char *message);

const struct node *round_unreachable_manager(const struct round *r); /* NULL: none */

/* --- check.c: from CHECKING to RUNNING or REFUSED */
void check_nodes(struct round *r);

/* --- displaced.c */

/* Before the drain: records the services that are ready on the node, and its mirrors that are in sync. */
void displaced_note(struct round *r, struct node_step *v);
/* Returns 0 if they all work again. Otherwise the number falls as they progress, and `what` names one. */
uint64_t displaced_left(const struct round *r, const struct node_step *v, struct errmsg *what);

/* --- node_step.c */
void node_step_begin(struct round *r, struct node_step *v, const struct node *n);
void node_step_continue(struct round *r, struct node_step *v, struct watch *w);
void node_step_give_up(struct round *r, struct node_step *v, const char *why);
/* Whether it takes part in the cluster again, in the version that the run asks for. */
bool node_step_sees_ready(const struct round *r, const struct watch *w);

#endif /* NODE_MANAGER_MAINTENANCE_IMPL_H */
