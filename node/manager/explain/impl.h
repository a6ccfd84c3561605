/* node/manager/explain/impl.h - Declares what the files of this folder share; no other folder uses it. */
#ifndef NODE_MANAGER_EXPLAIN_IMPL_H
#define NODE_MANAGER_EXPLAIN_IMPL_H

#include "base/time/time_text.h"
#include "node/manager/explain/explain.h"
#include "node/manager/explain/health.h"
#include "node/manager/orchestrator/service.h"

struct explainer {
    struct plan p; /* only read; p.err: out of memory */
    const struct service *s;
    struct schedule *schedule; /* made when first needed */
    struct tasks_view tasks;   /* of the service, by slot */
    struct service_why *out;
    struct why_reason spare; /* written in place of a reason for which memory was lacking */
    size_t misplaced; /* 1 + index in out->slots of the last without a suitable node; 0: none */
};

/* Sets a text, formatted and cut at a limit; p.err when out of memory. */
void explain_text(struct explainer *e, char **out, const char *format, ...) PRINTF_LIKE(3, 4);

/* How many bytes of a text from outside fit into a sentence, in whole characters. */
int explain_len(const char *text);
#define EXPLAIN_ERR(text) explain_len(text), (text) /* for "%.*s" */

/* In whole seconds, at least one: "1m30s". */
void explain_duration(int64_t ns, char out[DURATION_TEXT_MAX]);

const char *explain_node_name(const struct node *n);

/* placement.c: what each filter excludes. `t` need not be stored. */
void explain_placement(struct explainer *e, struct why_reason *r, const struct task *t);

/* update.c: the progress of an update or a rollback. */
void explain_update(struct explainer *e, const struct slots *slots);

/* leaving.c: tasks that are still on a node which they have to leave. */
void explain_leaving(struct explainer *e, const struct slots *slots);

/* policy.c: rebalancing, the schedule, autoscaling. */
void explain_policies(struct explainer *e, const struct slots *slots);

/* allow.c: rules without effect. */
void explain_rules(struct explainer *e);

/* problems.c: what nodes have quarantined or refused. */
void explain_problems(struct explainer *e);
bool explain_problem_concerns(const struct service_problem *p, const struct service *s);

/* members.c */
void health_check_members(const struct store *store, wall_ns now, const struct service *s,
                          struct cluster_health *out);

/* full_socket.c: adds a finding if a container of the service mounts the daemon's socket. */
void health_check_full_socket(const struct service *s, struct cluster_health *out);

/* labels.c: adds a finding for each label without effect. */
void health_check_labels(const struct store *s, struct cluster_health *out);

/* health.c: adds a finding for each node that has the keys of another. */
void health_check_keys(const struct store *s, struct cluster_health *out);

/* names.c: adds a finding for each name on which services collide. */
void health_check_names(const struct store *s, struct cluster_health *out);
void health_check_floating(const struct store *s, struct cluster_health *out);

/* Adds a reason that concerns the service. Never NULL: without memory it sets p.err and returns `spare`. */
struct why_reason *explain_service_reason(struct explainer *e, enum why_code code);

/* Adds such a reason that has only a message. */
#define explain_reason(e, code, ...) \
    explain_text(e, &explain_service_reason(e, code)->message, __VA_ARGS__)

/* primary.c: which task is the primary, or why connections are refused. */
void explain_primary(struct explainer *e);

#endif /* NODE_MANAGER_EXPLAIN_IMPL_H */
