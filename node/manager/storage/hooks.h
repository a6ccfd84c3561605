/* node/manager/storage/hooks.h - Where the managers' loops hand over to storage: reconcile passes,
 * `doctor`, and the list of operations. Pure. */
#ifndef NODE_MANAGER_STORAGE_HOOKS_H
#define NODE_MANAGER_STORAGE_HOOKS_H

#include "node/manager/findings/report.h"
#include "node/manager/plan/plan.h"
#include "node/manager/plan/request.h"
#include "node/shared/object/operation.h"

/* --- Reconcile passes */

/* After nodes have changed: sizes, volumes that were removed or are missing, and holders with a new id. */
void volumes_follow_nodes(struct plan *p);

/* Before the service is reconciled, which may forget its tasks. A claim is bound once a task has run, and
 * ends if its only task never started. Running writers claim what nobody holds. */
void volumes_follow_tasks(struct plan *p, const struct id *service_id);

/* Whether sizes of volumes are all that has changed, which moves no task. Accepts NULL. */
bool volumes_only_resized(const struct node *before, const struct node *after);

/* Logs data that was given up. True: services may have to be placed differently. */
bool volume_changed(const struct volume *before, const struct volume *after);

void copies_reported(struct plan *p, const struct id *node, const struct copy_report *r);
/* Whether the report counts even if a newer one has come. Its node may be trying again by now, and then no
 * longer tells of the failure. */
bool copies_report_has_failure(const struct copy_report *r);

/* Call it before the services are reconciled. True: tasks have to stop, or may get a node. */
bool copies_reconcile(struct plan *p);

/* The times in the record that a clock which was ahead may have written. An event may be NULL. */
struct volume_times {
    wall_ns *events[3], *deadlines[2];
};
struct volume_times volume_times(struct volume *v);

/* Marks the volume copies on `node` as in doubt. Acts only on the worker of a two-node cluster,
 * because that worker may have continued alone as a new cluster. Call it when a node is marked down
 * without ever having reported to this manager process. */
void two_machines_doubt_copies(struct plan *p, const struct id *node);

/* Pauses the manager's node and kills its tasks, if the worker is known to have continued alone as
 * a new cluster. Also sets the worker's `has_taken_over` flag. The pause lasts at least until a
 * user removes the worker or adds a node.
 *
 * Call it for each node; it acts only when `node` is that worker. */
void two_machines_fence(struct plan *p, const struct id *node);

/* --- The passes over stacks. stacks/impl.h has the steps of a deploy. */

bool backups_concern(const struct store *s, const struct stack *st);
NODISCARD int backups_advance(struct admit *a, const struct stack *st, wall_ns *out_due);
/* Removes what a backup in progress has stored, for a stack that is removed. */
NODISCARD int backups_forget(struct admit *a, const struct stack *st);

/* --- Findings of `doctor`. Those that return int return out->err. */

NODISCARD int health_check_volumes(const struct store *s, wall_ns now, struct cluster_health *out);
NODISCARD int health_check_backups(const struct store *s, wall_ns now, struct cluster_health *out);
NODISCARD int health_check_stack_backups(const struct store *s, wall_ns now,
                                         struct cluster_health *out);
/* Adds a finding wherever labels for backups, standby copies or mirrors are not in force. */
void health_check_protection(const struct store *s, wall_ns now, struct cluster_health *out);
/* Adds a finding for each stack that would not survive, and each forgotten volume. */
void health_check_survival(const struct store *s, wall_ns now, struct cluster_health *out);

/* --- Explanations */

/* What standby copies and moves of a lost volume have left on nodes that are up, each after "; "; else "". */
#define KEPT_TEXT_MAX 1024
void volume_kept_text(const struct store *s, const struct volume *v, char out[KEPT_TEXT_MAX]);

/* What nodes report against the work that keeps the volume's tasks stopped, each after "; "; else "". */
#define PAUSE_ERRORS_MAX 4096
void volume_pause_errors(const struct store *s, const struct volume *v, char out[PAUSE_ERRORS_MAX]);

bool node_holds_volumes(const struct store *s, const struct id *node);

/* --- Records of long operations. Each gets a named record, and may fail with -ENOMEM. */

struct operation_view {
    const struct store *store;
    wall_ns now;
    bool is_listing;
    bool may_quote; /* a backup's error may be shown whole, though it can quote a password */
};

NODISCARD int operation_of_volume(const struct operation_view *w, const struct volume *v,
                                  struct operation *op);
/* A stack's backup or trial restore. */
NODISCARD int operation_of_stack_work(const struct operation_view *w, const struct stack *st,
                                      struct operation *op);
/* Describes the last phase of a drain in `op`. In that phase, mirrors and standby copies move off
 * node `n`. Call this once everything else has left the node. */
NODISCARD int operation_add_copies(const struct operation_view *w, const struct node *n,
                                   struct operation *op);

#endif /* NODE_MANAGER_STORAGE_HOOKS_H */
