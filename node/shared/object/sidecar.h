/* node/shared/object/sidecar.h - Sidecars are further containers of a task: docs/reference/tasks.md.
 *
 * They are JSON in a label of the main container, because Docker's clients drop fields that they do
 * not know. The containers of a task have numbers: the main one is 0, the sidecars follow in the order
 * of the list. Pure. */
#ifndef NODE_SHARED_OBJECT_SIDECAR_H
#define NODE_SHARED_OBJECT_SIDECAR_H

#include "node/shared/object/labels.h"
#include "node/shared/object/task_spec.h"

#define SIDECARS_MAX         8
#define SIDECARS_LEN_MAX     (64 * 1024) /* of the label */
#define SIDECAR_NAME_LEN_MAX 32

#define MAIN_CONTAINER      0u
#define TASK_CONTAINERS_MAX (1 + SIDECARS_MAX)

#define SIDECAR_START_LIST(E)                               \
    E(SIDECAR_BEFORE, 0, "before") /* the main container */ \
    E(SIDECAR_AFTER, 1, "after")
FIELDS_ENUM(sidecar_start, SIDECAR_START_LIST);

#define SIDECAR_FIELDS(X, S)                                              \
    X(S, 1, STR, LEN(1, SIDECAR_NAME_LEN_MAX), name, "Name", REQUIRED)    \
    X(S, 2, STRUCT, task_container, container, "ContainerSpec", REQUIRED) \
    X(S, 3, STRUCT, limit, limits, "Limits", OPTIONAL)                    \
    X(S, 4, ENUM, sidecar_start, start, "Start", OPTIONAL)                \
    X(S, 5, BOOL, ANY, no_volumes, "NoVolumes", OPTIONAL) /* of the main container */
FIELDS_STRUCT(sidecar, SIDECAR_FIELDS);

/* The caller owns *out: sidecars_clear(). It is empty without the label, and after an error.
 *   ERR_INVALID, -ENOMEM */
NODISCARD int sidecars_read(const struct task_spec *spec, struct sidecar_list *out,
                            struct errmsg *err);
/* Sets the label; equal lists give equal texts.  -ENOMEM */
NODISCARD int sidecars_write(const struct sidecar_list *list, struct task_spec *spec);
void sidecars_clear(struct sidecar_list *list);

/* The sidecar with a number; NULL for MAIN_CONTAINER and for numbers beyond the list. */
const struct sidecar *sidecars_get(const struct sidecar_list *list, unsigned number);
/* The number of the sidecar with that name; MAIN_CONTAINER: there is none. */
unsigned sidecars_find(const struct sidecar_list *list, struct slice name);
/* The number of the container that starts at `position`, from 0. Positions beyond the task's
 * containers give the numbers beyond them. */
unsigned sidecars_start_order(const struct sidecar_list *list, unsigned position);

/* Whether a task of `b` may need an image that one of `a` does not. Any change of the sidecars counts. */
bool task_images_may_differ(const struct task_spec *a, const struct task_spec *b);

/* The main container has the id of its task; that of a sidecar is derived from it. */
struct id task_container_id(const struct id *task, unsigned number);

/* A secret or config with the target "sidecar:NAME:PATH" is for that sidecar alone. Returns NAME and
 * sets *out_path; for other targets, an empty name and the whole target. Both borrow. */
struct slice sidecar_of_file(const char *target, const char **out_path);

#endif /* NODE_SHARED_OBJECT_SIDECAR_H */
