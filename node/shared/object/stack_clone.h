/* node/shared/object/stack_clone.h - Derives the services of a clone from those of a stack. The
 * clone is isolated, so that it cannot disturb or impersonate the original. Pure. */
#ifndef NODE_SHARED_OBJECT_STACK_CLONE_H
#define NODE_SHARED_OBJECT_STACK_CLONE_H

#include "node/shared/object/stack.h"

struct stack_clone {
    const char *from, *to; /* the names of the two stacks */
    bool keeps_egress, keeps_schedules;
};

/* The name that a service, network or volume gets in the clone. If the stack "shop" is cloned as
 * "test", then "shop_db" becomes "test_db". The buffer is longer than any valid name, so that
 * cutting an overlong name to fit cannot turn it into a valid one. */
struct clone_name {
    char text[OBJECT_TEXT_LEN_MAX + 2];
};
struct clone_name stack_clone_name(const struct stack_clone *c, const char *name);

/* Builds the specs of the clone's services and networks in *out. Secrets and configs are not
 * cloned, because both stacks use the same ones. If a job, mount or privilege is left out, a
 * message is appended to `warnings`.
 *
 * The caller owns *out, even after an error. Returns 0, -ENOMEM, or ERR_INVALID if a service has
 * invalid sidecars. */
NODISCARD int stack_clone_content(const struct stack_clone *c, const struct stack_content *original,
                                  struct stack_content *out, struct str_list *warnings,
                                  struct errmsg *why);

#endif /* NODE_SHARED_OBJECT_STACK_CLONE_H */
