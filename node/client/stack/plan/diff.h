/* node/client/stack/plan/diff.h - Lists what differs between two specs of a service. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_DIFF_H
#define NODE_CLIENT_STACK_PLAN_DIFF_H

#include "node/client/stack/file/stack.h"

enum diff_values { DIFF_HIDES_SECRETS, DIFF_SHOWS_ALL };

/* An owned array of lines, "- PATH: VALUE" and "+ PATH: VALUE"; empty if the specs mean the same.
 * Defaults, IDs and the order of lists that are sets do not count.
 *
 * With DIFF_HIDES_SECRETS, a value that the role `read` may not see is only named: "~ Env: KEY (changed)". */
json_t *stack_diff_service(const json_t *before, const json_t *after, enum diff_values values);

/* An owned array of warnings, one for each volume that is local data in one of two stacks and a share in the
 * other. */
json_t *stack_diff_shares(const json_t *before, const json_t *after);

/* An owned array of warnings, one for each mount that the user gives another volume or bind, so that its data
 * stays behind. */
json_t *stack_diff_left_data(const json_t *before, const json_t *after);

/* Whether two references have the same repository and tag: "web" and "docker.io/library/web:latest@..". */
bool stack_is_same_tag(const char *a, const char *b);

#endif /* NODE_CLIENT_STACK_PLAN_DIFF_H */
