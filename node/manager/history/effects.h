/* node/manager/history/effects.h - Says in words what the loss of a node has done to the services. Pure. */
#ifndef NODE_MANAGER_HISTORY_EFFECTS_H
#define NODE_MANAGER_HISTORY_EFFECTS_H

#include "node/manager/explain/health.h"
#include "node/manager/history/history.h"

struct lost_node {
    const struct store *store;
    const struct history *history;
    const struct node *node;
    wall_ns cut_at;  /* when its tasks stopped serving; 0: they have not */
    wall_ns back_at; /* 0: it is still away */
    bool is_undated; /* it may have failed before `cut_at` */
};

enum harm {
    HARM_NONE,   /* a task has served all the time */
    HARM_PASSED, /* the service was away, and serves again */
    HARM_FAILS,  /* a task has started since, but none serves now */
    HARM_LASTS,  /* no task has started since */
};

/* From the loss of the service's last task, which may be on another node, until it served again. */
struct absence {
    wall_ns from, until;
};

/* *away is set for HARM_PASSED. */
enum harm harm_to(const struct lost_node *l, const struct service *service, struct absence *away);

struct effects {
    struct errmsg text;            /* whole sentences, each after a space; "": there is no effect */
    const struct service *waiting; /* one that does not serve now; NULL: all do */
    wall_ns recovered_at;          /* when the last one served again */
    bool is_incomplete; /* memory has run out, so an interrupted service may be missing */
};
struct effects effects_describe(const struct lost_node *l);

/* Adds a service that has no serving task, unless it is a job or was changed after the loss. */
void effects_add_if_away(const struct lost_node *l, const struct service *service,
                         struct effects *to);

/* Says whether the owner must act, and what is at risk while the node is away. */
struct errmsg effects_advise(const struct lost_node *l, const struct effects *effects,
                             const struct cluster_health *health);

#endif /* NODE_MANAGER_HISTORY_EFFECTS_H */
