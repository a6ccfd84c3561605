/* node/manager/orchestrator/revisions.h - Keeps the last revisions of a service, oldest first. Pure.
 *
 * They are a part of the service, so one log entry has a change and its record. Nodes are not sent them.
 * A stored service may have none; its next change begins them. */
#ifndef NODE_MANAGER_ORCHESTRATOR_REVISIONS_H
#define NODE_MANAGER_ORCHESTRATOR_REVISIONS_H

#include "node/manager/orchestrator/outcome.h"

/* Borrowed; NULL: there is no record of it. */
const struct revision *revision_find(const struct service *s, uint64_t number);
const struct revision *revision_present(const struct service *s);

static inline bool revision_restarts_one_replica(const struct service *s)
{
    const struct revision *r = revision_present(s);

    return r != NULL && r->cause == REVISION_RESTART && r->carries_on;
}

/* A text that was cut inside a character could not be stored. */
void revision_mend_text(char *text);

struct revision_start {
    enum revision_cause cause;
    const char *author; /* may be NULL */
    wall_ns at;
    bool carries_on;
};

/* Ends the present revision with the outcome `before`, and counts spec_version up. Call it before the
 * spec is changed; for a new service `before` is NULL.  -ENOMEM */
NODISCARD int revision_begin(struct service *s, const struct change_outcome *before,
                             struct revision_start start);

/* The caller owns *out. It has no registry login.  ERR_NOT_FOUND: it is not kept; -ENOMEM */
NODISCARD int revision_spec(const struct service *s, uint64_t number, struct service_spec *out);

#endif /* NODE_MANAGER_ORCHESTRATOR_REVISIONS_H */
