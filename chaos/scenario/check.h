/* chaos/scenario/check.h - Checks that a scenario names only what its lab will have, so that a
 * mistake is refused before the lab is built. */
#ifndef CHAOS_SCENARIO_CHECK_H
#define CHAOS_SCENARIO_CHECK_H

#include "chaos/scenario/scenario.h"

#define LAB_STACK "lab" /* the name under which a compose file is deployed */

struct known_service {
    const char *name; /* borrowed */
    uint64_t slots;   /* 0 for a global service */
    bool has_primary_check, has_port;
};

/* What a compose file declares, without the stack's name. All zero: there is no such file. */
struct stack_names {
    const struct known_service *services; /* borrowed */
    size_t service_count;
    struct arguments volumes;
};

/* Checks what holds for any cluster: the scenario does something, and each limit of `expect` applies to
 * a client. `why` says "line 3: ..".  ERR_INVALID */
NODISCARD int scenario_check(const struct scenario *s, struct errmsg *why);

/* Checks the nodes, services, replicas, primaries and volumes that it names for a lab. From a `shoal`
 * command on that may create or change them, only the lab can tell.  ERR_INVALID */
NODISCARD int scenario_check_names(const struct scenario *s, const struct stack_names *stack,
                                   struct errmsg *why);

/* `name` without the stack's name before it; borrowed. */
const char *without_stack(const char *name);

#endif /* CHAOS_SCENARIO_CHECK_H */
