/* node/manager/storage/hooks.h - Where the managers' loops hand over to storage: reconcile passes,
 * `doctor`, and the list of operations. Pure. */
#ifndef NODE_MANAGER_STORAGE_HOOKS_H
#define NODE_MANAGER_STORAGE_HOOKS_H

#include "node/manager/findings/report.h"
#include "node/manager/plan/plan.h"
#include "node/manager/plan/request.h"
#include "node/shared/object/operation.h"

/* --- Reconcile passes */

void copies_reported(struct plan *p, const struct id *node, const struct copy_report *r);
/* Whether the report counts even if a newer one has come. Its node may be trying again by now, and then no
 * longer tells of the failure. */
bool copies_report_has_failure(const struct copy_report *r);

/* Call it before the services are reconciled. True: tasks have to stop, or may get a node. */
bool copies_reconcile(struct plan *p);

/* --- Findings of `doctor`. Those that return int return out->err. */

NODISCARD int health_check_volumes(const struct store *s, wall_ns now, struct cluster_health *out);
NODISCARD int health_check_backups(const struct store *s, wall_ns now, struct cluster_health *out);
/* Adds a finding wherever labels for backups, standby copies or mirrors are not in force. */
void health_check_protection(const struct store *s, wall_ns now, struct cluster_health *out);
/* Adds a finding for each stack that would not survive, and each forgotten volume. */
void health_check_survival(const struct store *s, wall_ns now, struct cluster_health *out);

/* --- Explanations */

/* What standby copies and moves of a lost volume have left on nodes that are up, each after "; "; else "". */
#define KEPT_TEXT_MAX 1024
void volume_kept_text(const struct store *s, const struct volume *v, char out[KEPT_TEXT_MAX]);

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
