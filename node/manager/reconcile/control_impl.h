/* node/manager/reconcile/control_impl.h - Declares the leader's state between reconcile passes.
 * Private to node/manager/reconcile. */
#ifndef NODE_MANAGER_RECONCILE_CONTROL_IMPL_H
#define NODE_MANAGER_RECONCILE_CONTROL_IMPL_H

#include "base/collections/list.h"
#include "node/manager/allocator/allocate.h"
#include "node/manager/control.h"
#include "node/manager/keys/gossip_key.h"
#include "node/manager/liveness/conditions.h"
#include "node/manager/liveness/liveness.h"
#include "node/manager/policy/policies.h"
#include "node/manager/reconcile/slot_cache.h"
#include "node/manager/reconcile/work_queue.h"
#include "node/manager/stacks/stacks.h"

struct queued_report {
    struct list link;
    struct id node;
    struct report report;
};

/* The sequence number of one node's last report that the log has. */
struct reporter {
    struct list untold; /* in the list `untold` of struct control, or in no list */
    struct id node;
    uint64_t in_log;
};

struct control {
    struct control_config cfg;
    struct prng rng;
    struct allocator *allocator;
    struct liveness *liveness;
    struct conditions conditions;
    struct gossip_keys gossip_keys;
    struct policies policies;
    struct stacks stacks;
    bool stacks_went_last; /* they take turns with the plans */
    struct work_queue services;
    struct slot_caches slots;
    bool is_queue_complete; /* it knows all services */
    struct omap awaiting;   /* ids of services that wait for nodes to confirm their routing */
    uint64_t routed;
    struct confirmations confirmations;
    struct omap reporters; /* node id -> struct reporter *, owned */
    struct list untold;    /* reporters whose `in_log` was set since their last acknowledgement */
    struct list reports;
    struct list planned_reports; /* part of the current plan */
    size_t report_count;
    bool
        reports_went_last; /* reports have filled the plan, so the services wait for the next plan */
    bool all_dirty, nodes_dirty, networks_dirty, volumes_dirty;
    bool images_dirty;
    mono_ns images_due; /* the earliest time to choose again which nodes keep which images */
    bool started, planning;
    mono_ns started_at;
    mono_ns nodes_due; /* the first pass from then on decides the states and conditions of nodes */
    mono_ns deadline;  /* the earliest deadline that belongs to no service */
    /* The latest `updated_at` since times were last corrected; INT64_MAX if it is not known. */
    wall_ns latest;
};

/* control_changes.c */
void control_mark_service(struct control *c, const struct id *service);
void control_mark_nodes(struct control *c);

/* control_reports.c */
void control_merge_reports(struct control *c, struct plan *p);
bool plan_is_full_of_reports(const struct plan *p);

#endif /* NODE_MANAGER_RECONCILE_CONTROL_IMPL_H */
