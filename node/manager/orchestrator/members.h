/* node/manager/orchestrator/members.h - The budget for planned stops, which lets clustered software keep its
 * majority: docs/reference/members.md. Pure.
 *
 * service_has_members() says whether the slots of a service are members.
 * Whatever wants to stop a member's task by choice asks members_allow_stop() first.
 * The answer follows from the plan alone, so no operation counts its own stops. */
#ifndef NODE_MANAGER_ORCHESTRATOR_MEMBERS_H
#define NODE_MANAGER_ORCHESTRATOR_MEMBERS_H

#include "node/manager/claims/claims.h"
#include "node/manager/plan/plan.h"

/* Whether the service's label lifts the budget for good. */
bool service_ignores_quorum(const struct service *s);
/* Whether it lets the present update pass over missing members. The label is removed when no update is left. */
bool update_ignores_quorum(const struct service *s);
void update_forget_ignored_quorum(struct plan *p, const struct id *service_id);

enum member_state {
    MEMBER_NEW, /* it has never run, so the others do not count on it */
    MEMBER_MISSING,
    MEMBER_LEAVING,  /* it serves, but is being replaced, moved or rebooted */
    MEMBER_SETTLING, /* it serves, but has not run for the monitor time */
    MEMBER_SERVING,
};

struct member {
    const struct task *task; /* the slot's newest task that is meant to run, or else its last one */
    const struct volume *volume; /* the claim that ties the slot to a node, or nullptr */
    const struct node *node;     /* of that claim, or else of the task; may be nullptr */
    enum member_state state;
};

/* In the order of the slots. Borrowed from the plan's arena, and outdated after the next change of a task. */
struct members {
    struct member *items;
    size_t count;
};

/* Is empty if the service has no members. */
struct members members_of(struct plan *p, const struct service *s);

/* Returns "db.2", or for a global service "db on h2". */
struct errmsg member_name(const struct member *m);

/* Counts the members that are on the node, or whose volumes are moving there. */
size_t members_on(const struct members *all, const struct id *node);
/* The same for the services of a group of volumes. */
size_t members_of_group_on(struct plan *p, const struct group *g, const struct id *node);

bool members_have_majority(const struct members *all);

/* Whether the task's member has its volume on a node that is down. `why` then says so. */
bool member_is_away(struct plan *p, const struct task *t, struct errmsg *why);

/* The last two count against the operation's deadline. */
enum stop_answer {
    STOP_ALLOWED,
    STOP_SOON,    /* the wait ends within the monitor time, or with the next member's move */
    STOP_WAITS,   /* another planned stop is under way */
    STOP_REFUSED, /* a member is missing */
};

/* Whether task `t` may be stopped now. Unless it may, `why` says which member is in the way. */
enum stop_answer members_allow_stop(struct plan *p, const struct task *t, struct errmsg *why);
/* The same for an update. */
enum stop_answer members_allow_update(struct plan *p, const struct task *t, struct errmsg *why);

/* The same for all tasks on a node that mount `v`, or for all its tasks if `v` is nullptr. *out_service is the
 * service that objects. */
enum stop_answer members_allow_stops_on(struct plan *p, const struct id *node,
                                        const struct volume *v, const struct service **out_service,
                                        struct errmsg *why);

/* Whether it stays on a node that is drained only for a reboot. One member of each service does, with its volumes
 * and their other users. */
bool task_reboots_in_place(struct plan *p, const struct task *t);
bool volume_reboots_in_place(struct plan *p, const struct volume *v);

#endif /* NODE_MANAGER_ORCHESTRATOR_MEMBERS_H */
