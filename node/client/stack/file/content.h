/* node/client/stack/file/content.h - Converts a stored revision of a stack to the client's form of a
 * stack (stack.h). Pure. */
#ifndef NODE_CLIENT_STACK_FILE_CONTENT_H
#define NODE_CLIENT_STACK_FILE_CONTENT_H

#include "node/client/stack/file/stack.h"

/* `content` is the JSON of a struct stack_content. The specs are not decoded, so they keep fields
 * that only a newer manager knows. The caller owns the result. */
json_t *stack_from_content(const char *name, const json_t *content);

#endif /* NODE_CLIENT_STACK_FILE_CONTENT_H */
