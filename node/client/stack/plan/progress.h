/* node/client/stack/plan/progress.h - Prints the lines of a deploy, whether the managers or the client run it. */
#ifndef NODE_CLIENT_STACK_PLAN_PROGRESS_H
#define NODE_CLIENT_STACK_PLAN_PROGRESS_H

#include "base/units.h"

#define STACK_EXPLAIN_NS (5 * NS_PER_S) /* until the first explanation; then ever longer */

void stack_say(const char *subject, const char *text);
void stack_say_started(const char *service, bool is_new);
void stack_say_ready(const char *service, bool is_job);

/* Both return false. */
bool stack_report_rolled_back(const char *stack);
bool stack_report_partial(const char *stack, bool is_new);

#endif /* NODE_CLIENT_STACK_PLAN_PROGRESS_H */
