/* node/worker/host/source_check.h - Checks whether this machine has a source: something that a task
 * needs from its host, such as a bind mount's path or a file server (node/shared/object/sources.h).
 *
 * A path may lie on a disk or a share that hangs, so each check has a thread of its own, which is never joined. */
#ifndef NODE_WORKER_HOST_SOURCE_CHECK_H
#define NODE_WORKER_HOST_SOURCE_CHECK_H

#include "node/shared/object/observed.h"

struct source_check;

/* Starts checking the source `name`, which is copied. The caller must free the check. Returns NULL
 * if memory or a thread cannot be allocated. */
struct source_check *source_check_begin(const char *name);
/* Returns the result, borrowed from the check, or NULL while the check is running. */
const struct source_report *source_check_result(const struct source_check *c);
/* Releases the check. May be called while the check runs; accepts NULL. */
void source_check_free(struct source_check *c);

/* Whether other machines may mount the same files as a file system of this type, as /proc/mounts names it. */
bool source_type_is_shared(const char *type);

#endif /* NODE_WORKER_HOST_SOURCE_CHECK_H */
