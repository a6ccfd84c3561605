/* node/shared/object/hooks.h - Hooks are commands that run in a task's container after its start or
 * before its stop: docs/reference/tasks.md.
 *
 * They are JSON in the labels LABEL_POST_START and LABEL_PRE_STOP, because Docker's clients drop
 * fields that they do not know. Pure. */
#ifndef NODE_SHARED_OBJECT_HOOKS_H
#define NODE_SHARED_OBJECT_HOOKS_H

#include "base/fields/fields.h"

struct container_hook_list;

/* Reads the label `key`. The caller owns *out: hooks_clear(). It is empty without the label, and
 * after an error.  ERR_INVALID, -ENOMEM */
NODISCARD int hooks_read(const struct str_map *labels, const char *key,
                         struct container_hook_list *out, struct errmsg *err);
void hooks_clear(struct container_hook_list *list);

bool hooks_are_used(const struct str_map *labels);
/* Also true if a label cannot be read, because the answer decides on permissions. */
bool hooks_are_privileged(const struct str_map *labels);

#endif /* NODE_SHARED_OBJECT_HOOKS_H */
