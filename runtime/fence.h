/* runtime/fence.h - Lets another process freeze a container, also while no daemon runs.
 *
 * That process creates the empty file `mark`, and then writes to `freezer`, a file of the container's control group.
 * It deletes the mark when it has thawed the container. While the mark exists, the container gets no commands
 * or checks, and a stop kills it without letting it run again. A mark with content says that it has been killed. */
#ifndef RUNTIME_FENCE_H
#define RUNTIME_FENCE_H

#include "runtime/runtime.h"

struct path;

/* `id` is that of an existing container. */
void runtime_container_fence_paths(struct runtime *rt, const char *id, struct path *out_freezer,
                                   struct path *out_mark);

#endif /* RUNTIME_FENCE_H */
