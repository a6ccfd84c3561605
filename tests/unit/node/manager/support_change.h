/* Changes of one service, and their outcomes. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_CHANGE_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_CHANGE_H

#include "node/manager/orchestrator/outcome.h"
#include "tests/unit/node/manager/support_cluster.h"

/* Time passes in seconds. Tasks do what is desired, but those whose image is "bad" fail a second after
 * their start, "brief" ones exit with 0 then, "slow" ones never start, and "endless" ones never complete. */
void change_run(struct world *w, unsigned seconds);

/* A copy to change. change_submit() takes it, settles, and returns admit's result. */
struct service_spec change_spec(struct world *w, const struct id *service);
int change_submit(struct world *w, const struct id *service, struct service_spec *spec);
/* To the previous spec if `revision` is 0. */
int change_roll_back(struct world *w, const struct id *service, uint64_t revision);

struct change_outcome change_outcome_of(struct world *w, const struct id *service,
                                        uint64_t revision);
#define assert_outcome(w, service, wanted) \
    assert_string_equal(                   \
        enum_text(&outcome_state_names, (int)change_outcome_of(w, service, 0).state), wanted)

/* Tasks that run, and are meant to. */
size_t change_running(struct world *w, const struct id *service, const char *image);

/* Whether a finding has this text. */
bool change_doctor_says(const struct world *w, const char *text);

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_CHANGE_H */
