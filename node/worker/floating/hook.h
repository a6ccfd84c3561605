/* node/worker/floating/hook.h - Runs the program that has a provider route a floating address to this node.
 *
 * It runs again each minute, because a former holder's late call can take the route back. */
#ifndef NODE_WORKER_FLOATING_HOOK_H
#define NODE_WORKER_FLOATING_HOOK_H

#include "base/errmsg.h"
#include "base/sys/process.h"
#include "base/units.h"

#define HOOK_FAILURES_MAX 3 /* in a row */

struct address_hook { /* starts as zeros */
    struct process_child child;
    uint64_t epoch, acquired; /* of the last run, and of the last that has succeeded */
    mono_ns due_at;           /* the next run, or the limit of this one */
    unsigned failures;        /* in a row */
    mono_ns unfit_until;      /* another node should try */
};

/* Call it often. `epoch` is 0 while the program must not run, and it is then killed. */
void address_hook_step(struct address_hook *h, const char *program, const char *address,
                       uint64_t epoch, mono_ns now);

#endif /* NODE_WORKER_FLOATING_HOOK_H */
