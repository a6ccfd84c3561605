/* What `service why` answers in a world, and what its nodes report. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_EXPLAIN_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_EXPLAIN_H

#include "node/manager/explain/explain.h"
#include "tests/unit/node/manager/support_cluster.h"

/* The result is owned. */
struct service_why explain(struct world *w, const struct id *service);

/* Compares a sentence with the line "<name>: ..." of sentences.txt; with REWRITE=1 it writes that
 * line instead. Tests assert codes and fields, so a better sentence changes that file only. */
void assert_sentence(const char *name, const char *sentence);

/* The first reason: of the first slot that has not converged, or else of the service. */
void assert_why(struct world *w, const struct id *service, enum why_code code, const char *name);
void assert_converged(struct world *w, const struct id *service);

/* As the task's node reports it. */
void report(struct world *w, const struct task *t, enum task_state state, const char *err);
void report_cause(struct world *w, const struct task *t, enum task_state state, const char *err,
                  enum task_cause cause);
void run_all(struct world *w);

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_EXPLAIN_H */
