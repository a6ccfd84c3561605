/* node/shared/object/condition.h - A condition says what is wrong with a node that is still up.
 *
 * A node reports the faults that only it can see. The leader adds those that it sees, decides their
 * effect, and stores them in the node's status: docs/reference/nodes.md. */
#ifndef NODE_SHARED_OBJECT_CONDITION_H
#define NODE_SHARED_OBJECT_CONDITION_H

#include "node/shared/object/common.h"

#define CONDITIONS_MAX   16
#define EVIDENCE_LEN_MAX 255

/* Stored as their texts, so that a version can skip those that it does not know. */
#define CONDITION_KIND_LIST(E)               \
    E(CONDITION_LINK, 0, "no link")          \
    E(CONDITION_DISK, 1, "disk fails")       \
    E(CONDITION_RUNTIME, 2, "runtime fails") \
    E(CONDITION_NETWORK, 3, "network fails") \
    E(CONDITION_MEMORY, 4, "memory low")     \
    E(CONDITION_STARTS, 5, "starts fail")    \
    E(CONDITION_CLOCK, 6, "clock wrong")
FIELDS_ENUM(condition_kind, CONDITION_KIND_LIST);
#define CONDITION_KINDS (CONDITION_CLOCK + 1)

/* Each includes those before it. Stored: the numbers never change. */
enum condition_effect {
    EFFECT_NONE = 0,
    EFFECT_AVOID = 1,    /* new tasks prefer any other node */
    EFFECT_REFUSE = 2,   /* it gets no new tasks */
    EFFECT_REASSIGN = 3, /* tasks that do not run yet go elsewhere */
    EFFECT_EVACUATE = 4, /* running tasks do too */
};

#define CONDITION_FIELDS(X, S)                                                             \
    X(S, 1, STR, LEN(1, 32), kind, "Kind", REQUIRED)                                       \
    X(S, 2, STR, LEN(EVIDENCE_LEN_MAX), evidence, "Evidence", OPTIONAL)                    \
    X(S, 3, TIME, ANY, since, "Since", OPTIONAL)  /* this and the rest: by the leader */   \
    X(S, 4, BOOL, ANY, is_over, "Over", OPTIONAL) /* it stays listed in case it returns */ \
    X(S, 5, U32, ANY, effect, NULL, OPTIONAL)
FIELDS_STRUCT(condition, CONDITION_FIELDS);

/* Borrows; NULL: the list has none of that kind. */
const struct condition *condition_find(const struct condition_list *all, enum condition_kind kind);

/* Appends one, with as much of `evidence` as fits, and returns it. NULL: no memory. */
struct condition *condition_add(struct condition_list *all, enum condition_kind kind,
                                const char *evidence);

/* Borrows the one with the strongest effect; NULL: there is none. */
const struct condition *condition_worst(const struct condition_list *all);

/* "disk fails since 2026-01-01T10:00:00Z: EVIDENCE" */
struct errmsg condition_text(const struct condition *c);

#endif /* NODE_SHARED_OBJECT_CONDITION_H */
