/* node/shared/object/audience.h - A label lists the audiences for which a service's tasks get tokens:
 * docs/guides/secrets.md. Pure. */
#ifndef NODE_SHARED_OBJECT_AUDIENCE_H
#define NODE_SHARED_OBJECT_AUDIENCE_H

#include "node/shared/object/task.h"

#define AUDIENCES_MAX      8
#define AUDIENCE_LEN_MAX   255 /* as a client ID at AWS */
#define TOKEN_NAME_LEN_MAX 32
#define TOKENS_TARGET      "/run/shoal/identity" /* in the container */

struct audiences {
    struct audience {
        char name[TOKEN_NAME_LEN_MAX + 1]; /* of the token's file; it has no '.' or '/' */
        char text[AUDIENCE_LEN_MAX + 1];
    } items[AUDIENCES_MAX];
    size_t count;
};

bool tokens_are_wanted(const struct task_spec *spec);

/* The task wants tokens, is assigned to that node, and should run. Accepts NULL for the task. */
bool tokens_are_granted(const struct task *task, const struct id *node);

/* Takes the first item from a list with commas.  ERR_INVALID: `why` begins with "must be" */
NODISCARD int audience_next(struct slice *list, struct audience *out, struct errmsg *why);

/* Without the label there are none.  ERR_INVALID */
NODISCARD int audiences_read(const struct task_spec *spec, struct audiences *out,
                             struct errmsg *why);

#endif /* NODE_SHARED_OBJECT_AUDIENCE_H */
