/* chaos/scenario/selector.h - Chooses the nodes that a fault hits, by words such as "leader", "2
 * workers", "half nodes", "node of web", "db.2" and "primary of db".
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

enum aim_kind {
    AIM_NONE,
    AIM_ANY,       /* any replica of the service */
    AIM_SLOT,      /* db.2 */
    AIM_PRIMARY,   /* primary of db */
    AIM_SECONDARY, /* secondary of db: any replica but the primary */
    AIM_HOLDER,    /* holder of data, which is a volume */
};

struct aim {
    enum aim_kind kind;
    char name[SELECTOR_NAME_MAX];
    unsigned slot;
};

struct selector_term {
    enum selector_role role;
    enum selector_amount amount;
    unsigned number; /* of nodes, or percent */
    unsigned node;   /* SELECT_NAMED: from 1 */
    struct aim aim;  /* only nodes that have it */
};

struct selector {
    struct selector_term terms[SELECTOR_TERMS_MAX]; /* their union */
    size_t count;
};

enum placed_kind { PLACED_REPLICA, PLACED_VOLUME, PLACED_MIRRORED_VOLUME };

/* A running replica, or a volume on its holder. */
struct placed {
    enum placed_kind kind;
    char name[SELECTOR_NAME_MAX];      /* as in the compose file */
    char full_name[SELECTOR_NAME_MAX]; /* as in the cluster */
    unsigned slot;                     /* of a replica; 0 = none */
    size_t node;
    bool is_primary;
    bool is_of_slot; /* each replica has such a volume */
    char container[72];
};

/* The cluster as a selector sees it. */
struct cluster_view {
    size_t count;
    struct {
        bool manager, leader;
    } nodes[CLUSTER_NODES_MAX];
    uint64_t spares;             /* bit per machine that is no member */
    const struct placed *placed; /* borrowed */
    size_t placed_count;
};

/* Reads "db", "db.2", "primary of db", "secondary of db" or "holder of data" from words[*at], and moves
 * *at behind it.  ERR_INVALID */
NODISCARD int aim_parse(struct aim *a, char *const *words, size_t count, size_t *at,
                        struct errmsg *why);

bool aim_fits(const struct aim *a, const struct placed *p);

/* The nodes that have what `a` aims at. The node of the primary is not that of a secondary. */
uint64_t aim_nodes(const struct aim *a, const struct cluster_view *view);

/* Draws one of the replicas that fit, borrowed from the view; NULL: there is none. */
const struct placed *aim_draw(const struct aim *a, const struct cluster_view *view, struct prng *p);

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
