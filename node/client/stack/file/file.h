/* node/client/stack/file/file.h - The client reads compose files into the JSON of a stack (stack.h).
 *
 * For the keys that `docker stack deploy` serves, the specs are the same as its own, down to the order
 * of lists: either command can take over from the other without replacing a task. */
#ifndef NODE_CLIENT_STACK_FILE_FILE_H
#define NODE_CLIENT_STACK_FILE_FILE_H

#include <jansson.h>

#include "node/client/stack/compose/project.h"

/* Returns owned. NULL: the errors have been printed. */
json_t *stack_file_read(const struct compose_host *host, const struct compose_request *request);

/* Reads just enough of the files to return { "Name", "Survives" }: the stack's name, and whether
 * the top-level `x-shoal` sets `survive`. The caller owns the result. On an error, silently returns
 * NULL; stack_file_read() will report the error. */
json_t *stack_file_outline(const struct compose_host *host, const struct compose_request *request);

#endif /* NODE_CLIENT_STACK_FILE_FILE_H */
