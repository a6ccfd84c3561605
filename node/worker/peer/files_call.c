/* node/worker/peer/files_call.c - Carries out an operation on a container's files that is given as a
 * value. */
#include "node/worker/peer/files_call.h"
#include "base/check.h"

void files_call_run(struct runtime *rt, const char *id, const struct files_call *call)
{
    switch (call->kind) {
    case FILES_STAT:
    case FILES_READ:
        runtime_files_read(rt, id, call->path, call->socket, call->on_found, call->done,
                           call->owner);
        break;
    case FILES_WRITE:
        runtime_files_write(rt, id, call->path, call->socket, call->flags, call->done, call->owner);
        break;
    case FILES_EXPORT:
        runtime_files_export(rt, id, call->socket, call->done, call->owner);
        break;
    case FILES_CHANGES:
        runtime_files_changes(rt, id, call->on_change, call->done, call->owner);
        break;
    case FILES_LIST_POINTS:
    case FILES_READ_POINT:
    case FILES_COPY_POINT:
    case FILES_COMPARE_POINTS:
        UNREACHABLE("the callers pass these to the copier");
    }
}
