/* node/manager/storage/volumes/first_use.h - Tells before a deploy which volumes will start empty, and where
 * other data has their names. Pure.
 *
 * A first use is a named volume that a spec of the deploy mounts, and that no task uses now. */
#ifndef NODE_MANAGER_STORAGE_VOLUMES_FIRST_USE_H
#define NODE_MANAGER_STORAGE_VOLUMES_FIRST_USE_H

#include "node/shared/report/report.h"
#include "node/shared/store/store.h"

#define FIRST_USES_MAX DOCKER_VOLUMES_MAX /* further ones are left out */

#define FIRST_USE_FIELDS(X, S)                                                                    \
    X(S, 1, STR, ANY, name, "Name", ALWAYS)                                                       \
    X(S, 2, STR, ANY, node, "Node",                                                               \
      OPTIONAL) /* that has the data, or will; empty: not known yet */                            \
    X(S, 3, BOOL, ANY, is_per_node, "PerNode", OPTIONAL) /* each node gets its own directory */   \
    X(S, 4, STR, ANY, facts, NULL, OPTIONAL) /* the size and age of the data; empty: it is new */ \
    X(S, 5, ID, ANY, filled_on, NULL,                                                             \
      OPTIONAL) /* the node on which a user has put the data there */                             \
    X(S, 6, BOOL, ANY, is_external, NULL, OPTIONAL)  /* the stack does not define it */           \
    X(S, 7, BOOL, ANY, is_elsewhere, NULL, OPTIONAL) /* a node has it, but not for this task */   \
    X(S, 8, BOOL, ANY, may_be_empty, NULL, OPTIONAL)                                              \
    X(S, 9, BOOL, ANY, has_data_elsewhere, NULL, OPTIONAL) /* and that one has files */
FIELDS_STRUCT(first_use, FIRST_USE_FIELDS);

#define FIRST_USES_FIELDS(X, S)                                                   \
    X(S, 1, LIST, OF(first_use, FIRST_USES_MAX), list, NULL, OPTIONAL)            \
    X(S, 2, LIST_STR, COUNT(FIRST_USES_MAX), warnings, NULL,                      \
      OPTIONAL) /* of other data on Shoal's nodes */                              \
    /* Not of a stack: only new volumes are asked about, and none is external. */ \
    X(S, 3, BOOL, ANY, is_of_service, NULL, OPTIONAL)
FIELDS_STRUCT(first_uses, FIRST_USES_FIELDS);

static inline bool first_use_is_new(const struct first_use *use)
{
    return str_is_empty(use->facts);
}

/* The caller owns *out, also after an error.  -ENOMEM */
NODISCARD int first_uses_find(const struct store *s, const struct stack_service_list *services,
                              wall_ns now, struct first_uses *out);

/* Adds a probe for each ready node, which asks whether Docker has these volumes.  -ENOMEM */
NODISCARD int survey_plan_docker(const struct store *s, const struct first_uses *uses,
                                 struct survey *out);

/* Lets the volumes with these names start empty. "*" stands for all. */
void first_uses_allow(struct first_uses *uses, const struct str_list *names);

/* Fails with ERR_INVALID if a volume would start empty, although it is external or Docker has data in it. */
NODISCARD int first_uses_check(const struct first_uses *uses, const struct survey *survey,
                               wall_ns now, struct errmsg *why);

/* Appends a warning if those probes have found other data for a volume that has some, or got no answer.  -ENOMEM */
NODISCARD int survey_warn_of_docker(const struct survey *survey, const struct first_uses *uses,
                                    wall_ns now, struct str_list *out);

#endif /* NODE_MANAGER_STORAGE_VOLUMES_FIRST_USE_H */
