/* chaos/scenario/selector.h - Chooses the nodes that a fault hits, by words such as "leader", "2
 * workers", "half nodes" and "node of web".
 *
 * A selector names roles, not machines, and is resolved when its fault starts. */
#ifndef CHAOS_SCENARIO_SELECTOR_H
#define CHAOS_SCENARIO_SELECTOR_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/prng.h"

enum { SELECTOR_TERMS_MAX = 4, SELECTOR_NAME_MAX = 64, CLUSTER_NODES_MAX = 32 };

enum selector_role {
    SELECT_LEADER,
    SELECT_FOLLOWER,
    SELECT_MANAGER,
    SELECT_WORKER,
    SELECT_NODE,
    SELECT_OTHERS, /* what the other selector of the fault left */
    SELECT_NAMED   /* h1 */
};
enum selector_amount {
    AMOUNT_COUNT,
    AMOUNT_PERCENT,
    AMOUNT_MINORITY, /* the most that leave a majority */
    AMOUNT_MAJORITY
};

struct selector_term {
    enum selector_role role;
    enum selector_amount amount;
    unsigned number;                 /* of nodes, or percent */
    unsigned node;                   /* SELECT_NAMED: from 1 */
    char service[SELECTOR_NAME_MAX]; /* only nodes that run a task of it; "" = any */
};

struct selector {
    struct selector_term terms[SELECTOR_TERMS_MAX]; /* their union */
    size_t count;
};

/* The cluster as a selector sees it. */
struct cluster_view {
    size_t count;
    struct {
        bool manager, leader;
    } nodes[CLUSTER_NODES_MAX];
    /* Does the node run a task of the service? */
    bool (*runs)(const void *ctx, size_t node, const char *service);
    const void *ctx;
};

/* Reads a selector from words[*at], and moves *at behind it.  ERR_INVALID */
NODISCARD int selector_parse(struct selector *s, char *const *words, size_t count, size_t *at,
                             struct errmsg *why);

/* Bit i: node i is selected. `without` never is. 0: none fits at the moment. */
uint64_t selector_resolve(const struct selector *s, const struct cluster_view *view,
                          uint64_t without, struct prng *p);

/* Two sets without a common node; `others` in either is what the other one left. Without terms `b` is
 * empty, and so is *out_b. Returns the nodes of `a`. */
uint64_t selector_resolve_both(const struct selector *a, const struct selector *b,
                               const struct cluster_view *view, struct prng *p, uint64_t *out_b);

#endif /* CHAOS_SCENARIO_SELECTOR_H */
