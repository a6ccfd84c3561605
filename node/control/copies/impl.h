/* node/control/copies/impl.h - Private to this folder. */
#ifndef NODE_CONTROL_COPIES_IMPL_H
#define NODE_CONTROL_COPIES_IMPL_H

#include "node/control/copies/copies.h"
#include "node/control/plan/nodes.h"

#define COPY_RETRY_NS          (60 * (int64_t)NS_PER_S)
#define DRAIN_FAILED_STOPS_MAX 5

/* Volumes that move together, and the services that mount them. From the plan's arena. */
struct group {
    struct id *volumes, *services;
    size_t count, service_count;
};

/* group.c */
struct group group_by_tasks(struct plan *p, const struct volume *v);
struct group group_by_move(struct plan *p, const struct id *move_id);
int64_t group_max_pause(const struct plan *p, const struct group *g);
/* Whether the node can take part in a copy now; whether it can also take the group and its tasks. */
NODISCARD int check_copies(const struct node *n, struct fault *why);
NODISCARD int check_target(struct plan *p, const struct group *g, const struct node *n,
                           struct fault *why);

/* move.c */
struct id fresh_id(struct plan *p);
bool volume_has_tasks(const struct plan *p, const struct volume *v); /* on its holder */
bool volume_has_source(const struct plan *p,
                       const struct volume *v); /* its holder is up, with the data */
void copy_enter(struct plan *p, struct volume_copy *c, enum copy_phase phase);
void copy_set_error(struct plan *p, char **error, const char *text);
struct id move_begin(struct plan *p, const struct group *g, const struct volume_move *like);
void move_end(struct plan *p, const struct group *g, const char *error);
bool move_advance(struct plan *p, const struct group *g); /* as copies_reconcile() */

/* drain.c, standby.c */
void drain_volume(struct plan *p, const struct volume *v);
void standby_advance(struct plan *p, const struct volume *v);
void standby_completed(struct plan *p, struct volume *v, wall_ns taken_at);
void standby_return_to_former(struct plan *p, struct volume *v); /* it has one */
void standby_follow_holder(struct plan *p, struct volume *v, const struct id *former);

#endif /* NODE_CONTROL_COPIES_IMPL_H */
