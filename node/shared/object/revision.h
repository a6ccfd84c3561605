/* node/shared/object/revision.h - A revision records one change of a service, and how it ended:
 * docs/guides/updates.md. */
#ifndef NODE_SHARED_OBJECT_REVISION_H
#define NODE_SHARED_OBJECT_REVISION_H

#include "node/shared/object/common.h"

#define REVISIONS_MAX           10          /* of one service, with the present one */
#define REVISION_SPECS_LEN_MAX  (16 * 1024) /* of all their specs together */
#define REVISION_AUTHOR_LEN_MAX 100
#define OUTCOME_REASON_LEN_MAX  320

#define OUTCOME_STATE_LIST(E)                                                               \
    E(OUTCOME_IN_PROGRESS, 0, "in_progress")                                                \
    E(OUTCOME_DONE, 1, "done")                                                              \
    E(OUTCOME_PAUSED, 2, "paused")                                                          \
    E(OUTCOME_ROLLED_BACK, 3, "rolled_back")                                                \
    E(OUTCOME_FAILED, 4, "failed")                                                          \
    E(OUTCOME_AWAITING_PROMOTION, 5, "held") /* its canaries work, and wait for the user */ \
    E(OUTCOME_REPLACED, 6, "replaced")       /* by another change, before it had ended */   \
    E(OUTCOME_UNKNOWN, 7, "unknown")         /* it has left the history; never stored */
FIELDS_ENUM(outcome_state, OUTCOME_STATE_LIST);

/* Continues "the change .."; static. */
const char *outcome_phrase(enum outcome_state state);

#define REVISION_CAUSE_LIST(E)                                                 \
    E(REVISION_UNKNOWN, 0, "unknown") /* made by a manager without history */  \
    E(REVISION_CREATE, 1, "create")                                            \
    E(REVISION_UPDATE, 2, "update")                                            \
    E(REVISION_SCALE, 3, "scale")                                              \
    E(REVISION_ROLLBACK, 4, "rollback")                                        \
    E(REVISION_REVERT, 5, "automatic_rollback") /* of an update that failed */ \
    E(REVISION_ROTATION, 6, "rotation")                                        \
    E(REVISION_ROUTES, 7, "routes") /* of the HTTPS proxy */                   \
    E(REVISION_RESTART, 8, "restart")
FIELDS_ENUM(revision_cause, REVISION_CAUSE_LIST);

/* Of the present revision only the outcome "done" is stored: the others may still improve. */
#define REVISION_FIELDS(X, S)                                                             \
    X(S, 1, U64, ANY, number, "Revision", ALWAYS) /* the service's spec_version */        \
    X(S, 2, TIME, ANY, made_at, "CreatedAt", OPTIONAL)                                    \
    X(S, 3, STR, LEN(REVISION_AUTHOR_LEN_MAX), author, "Author", OPTIONAL)                \
    X(S, 4, ENUM, revision_cause, cause, "Cause", ALWAYS)                                 \
    X(S, 5, ENUM, outcome_state, outcome, "State", ALWAYS)                                \
    X(S, 6, STR, LEN(OUTCOME_REASON_LEN_MAX), reason, "Reason", OPTIONAL)                 \
    X(S, 7, BOOL, ANY, carries_on, NULL, OPTIONAL) /* it includes the change before it */ \
    X(S, 8, BYTES, LEN(REVISION_SPECS_LEN_MAX), spec, NULL, OPTIONAL) /* encoded; empty: gone */
FIELDS_STRUCT(revision, REVISION_FIELDS);

#endif /* NODE_SHARED_OBJECT_REVISION_H */
