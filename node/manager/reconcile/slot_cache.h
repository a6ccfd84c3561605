/* node/manager/reconcile/slot_cache.h - Keeps the facts of each slot of the large services from one pass to
 * the next, and knows which of them are stale: docs/decisions/partial-passes.md. Pure.
 *
 * Invariants:
 *   - A cache has all stored tasks of its service, each in its slot.
 *   - Facts that are not stale equal what slot_facts_of() would return now.
 *   - Facts that were computed from the changes of a plan stay stale, because that plan may not be applied.
 *   - A cache that runs out of memory is dropped. That costs only time. */
#ifndef NODE_MANAGER_RECONCILE_SLOT_CACHE_H
#define NODE_MANAGER_RECONCILE_SLOT_CACHE_H

#include "node/manager/orchestrator/slot_facts.h"

struct cached_slot {
    const struct task **tasks; /* borrowed from the store */
    size_t task_count;
    bool is_fresh;    /* its facts are not stale */
    bool is_planned;  /* the present plan has changed one of its tasks or nodes */
    bool is_in_focus; /* of the present pass */
};

/* What the facts of all slots rest on. */
struct slot_basis {
    struct service service; /* without the times that change during an update */
    size_t history_limit;
    struct id isolated_network;
    bool delays_start;
    wall_ns seen_at;
    uint64_t routed;
};

struct slot_cache {
    struct slot_basis basis;
    /* Both arrays are indexed by the number of the slot, so their first entries are unused. */
    struct cached_slot *slots;
    struct slot_facts *facts;
    size_t count;
    struct omap tallies; /* node id -> struct node_tally */
    size_t postponed;    /* passes in a row that have only refreshed facts */
};

struct slot_caches {
    struct omap of_service;    /* id -> struct slot_cache */
    struct omap changed_nodes; /* ids, since the last pass */
};

void slot_caches_clear(struct slot_caches *all);
void slot_caches_changed(struct slot_caches *all, const struct store_change *change);
/* Once in each pass, after its changes to nodes and before its first service. */
void slot_caches_follow_nodes(struct slot_caches *all, const struct plan *p);

/* Returns the service's cache, which it makes if there is none. NULL: none can be made. */
struct slot_cache *slot_cache_open(struct slot_caches *all, struct plan *p,
                                   const struct id *service);
void slot_cache_drop(struct slot_caches *all, const struct id *service);

enum slot_freshness {
    SLOTS_FRESH,
    SLOTS_PARTLY_STALE, /* more are stale than one pass may look at */
    SLOTS_UNKNOWN,      /* the plan has created a task of the service, which the cache lacks */
};

enum slot_freshness slot_cache_refresh(struct slot_cache *c, struct plan *p,
                                       const struct service *s);

/* The most slots that one pass refreshes. It exceeds what the reports of two passes and the steps of one pass can make stale. */
#define SLOTS_REFRESHED_MAX 700

#endif /* NODE_MANAGER_RECONCILE_SLOT_CACHE_H */
