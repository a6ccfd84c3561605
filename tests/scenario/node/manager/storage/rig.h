/* tests/scenario/node/manager/storage/rig.h - Builds the store of one row, and carries out its action. */
#ifndef TESTS_SCENARIO_NODE_MANAGER_STORAGE_RIG_H
#define TESTS_SCENARIO_NODE_MANAGER_STORAGE_RIG_H

#include "tests/scenario/node/manager/storage/notation.h"

void rig_define_terms(void);

/* Writes the outcome of the action to `out`, with a line for each changed volume. */
void rig_run(const char *settings, const char *action, struct text *out);

/* Lets each allocation of the action fail in turn. Ends the program if the action then reports no error, and
 * has another outcome than `expected`. */
void rig_run_without_memory(const char *settings, const char *action, const char *expected);

#endif /* TESTS_SCENARIO_NODE_MANAGER_STORAGE_RIG_H */
