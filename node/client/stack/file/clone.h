/* node/client/stack/file/clone.h - Converts a stack between the client's JSON form (see stack.h)
 * and the managers' struct stack_content. Also makes the specs for `shoal stack clone` if the
 * managers are too old to make them. A function that returns NULL or false has printed the
 * error. */
#ifndef NODE_CLIENT_STACK_FILE_CLONE_H
#define NODE_CLIENT_STACK_FILE_CLONE_H

#include "node/client/stack/file/stack.h"
#include "node/shared/object/stack_clone.h"

/* Converts `content`, the JSON of a struct stack_content, to the client's form of a stack, which
 * the caller owns. The specs are not decoded, so they keep fields that only a newer manager
 * knows. */
json_t *stack_from_content(const char *name, const json_t *content);

/* Converts the stack's services to the managers' form. The caller owns *out, even after an
 * error. */
bool stack_to_content(const json_t *stack, struct stack_content *out);

/* Returns a clone of `stack`, and prints what was left out of it. The caller owns the result. */
json_t *stack_clone(const struct stack_clone *c, const json_t *stack);

#endif /* NODE_CLIENT_STACK_FILE_CLONE_H */
