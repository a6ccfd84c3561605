/* node/manager/orchestrator/slot_facts.h - Sums up one slot of a replicated service, so that a partial pass
 * can leave that slot out: docs/decisions/partial-passes.md. Pure. */
#ifndef NODE_MANAGER_ORCHESTRATOR_SLOT_FACTS_H
#define NODE_MANAGER_ORCHESTRATOR_SLOT_FACTS_H

#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/prepull.h"

/* In rising order. */
enum slot_need {
    SLOT_NEEDS_NOTHING,
    SLOT_NEEDS_STEP,       /* a reconciler would start, stop or remove one of its tasks */
    SLOT_NEEDS_EARLY_STEP, /* a restart or the end of a replacement, which go before an update */
    SLOT_NEEDS_EACH_PASS,  /* the scheduler has to see one of its tasks */
    SLOT_NEEDS_FULL_PASS, /* a decision about it depends on other slots in a way that no sum shows */
};

/* What the slots of one service add up to on one node. */
struct node_tally {
    size_t tasks;     /* of the slots outside the focus */
    uint64_t fetcher; /* the number of the slot that pre-pulls there; 0: none */
    size_t commands;  /* to pre-pull */
};
static_assert(offsetof(struct node_tally, tasks) == 0, "the scheduler reads a tally as a size_t");

/* They hold until one of the slot's tasks or nodes changes, or the service does, or `wake_at` comes. */
struct slot_facts {
    enum slot_need need;
    enum prepull_role prepull;
    bool has_live, is_dirty, is_unready;
    wall_ns wake_at;       /* 0: never */
    uint64_t routed_index; /* the log index of the last change that the nodes have to confirm */
    wall_ns routed_until;  /* after this time, nothing waits for that confirmation */
    struct node_tally *runs_on[2], *pulls_on;
    struct update_counts update;   /* only while an update or a rollback runs */
    struct outcome_counts outcome; /* only while outcome_is_open() */
    /* Each pass sets this to the number of lower slots that are outside its focus and wait for images. */
    size_t held_before;
};

/* What the slots outside the focus add up to. */
struct other_slots {
    size_t live, dirty;
    struct update_counts update;
    struct outcome_counts outcome;
    bool awaits_routing;
    bool delays_start;              /* allow_delays_start() */
    const struct slot_facts *facts; /* of all slots, by their numbers */
    size_t fact_count;
};

/* Looks at the one slot that is in the plan's focus, and changes no object. `tallies` maps the ids of nodes
 * to struct node_tally, and gets the missing ones. */
struct slot_facts slot_facts_of(struct plan *p, const struct service *s, struct omap *tallies);

/* In a full pass there are no other slots. */
const struct other_slots *other_slots_of(const struct plan *p);

#endif /* NODE_MANAGER_ORCHESTRATOR_SLOT_FACTS_H */
