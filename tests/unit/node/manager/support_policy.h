/* tests/unit/node/manager/support_policy.h - Specs as JSON, and time that passes, for tests of policies. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_POLICY_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_POLICY_H

#include "tests/unit/node/manager/support_explain.h"

/* `json` has the members of a service's spec, with ' for ". They are merged into a minimal spec, or into
 * the service's. Both settle; the result is admit's. */
int create_from(struct world *w, const char *json, struct id *out);
int update_from(struct world *w, const struct id *service, const char *json);

int rotate_secret(struct world *w, const struct id *id, const char *data); /* does not settle */

void pass(struct world *w, int seconds); /* agents obey meanwhile */
void change_leader(struct world *w);
void set_node(struct world *w, size_t node, enum availability to);
bool why_says(struct world *w, const struct id *service, const char *text);

/* With `evidence` NULL, the node has no fault. Settles. */
void report_fault(struct world *w, size_t node, enum condition_kind kind, const char *evidence);

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_POLICY_H */
