/* node/worker/floating/hook.h - Runs the program that has a provider route a floating address to this node.
 *
 * It runs again each minute, because a former holder's late call can take the route back. */
#ifndef NODE_WORKER_FLOATING_HOOK_H
#define NODE_WORKER_FLOATING_HOOK_H

#include "base/sys/process.h"
#include "node/worker/floating/hook_schedule.h"

struct address_hook { /* starts as zeros */
    struct process_child child;
    struct hook_schedule schedule;
};

/* Call it often. `epoch` is 0 while the program must not run, and it is then killed, as it is after `limit`. */
void address_hook_step(struct address_hook *h, const char *program, mono_ns limit,
                       const char *address, const char *public_address, uint64_t epoch,
                       mono_ns now);

#endif /* NODE_WORKER_FLOATING_HOOK_H */
