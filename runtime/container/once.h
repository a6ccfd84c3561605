/* runtime/container/once.h - Runs a container that lasts only for one call, as a step of a build does.
 *
 * It is made and confined like any other, but has no record, monitor or log, and no list shows it. It ends
 * with the daemon, and the next one removes its files as those of a half-created container. On a thread:
 *
 *     once_open -> the caller sets record.spec, layers and upper_layer -> once_prepare -> once_run -> once_close */
#ifndef RUNTIME_CONTAINER_ONCE_H
#define RUNTIME_CONTAINER_ONCE_H

#include "base/sys/process.h"
#include "runtime/container/runtime_impl.h"

/* Gives it an id and its two directories. The caller may put files into both, and mount on entries of `run_dir`. */
NODISCARD int once_open(struct runtime *rt, struct container **out, struct errmsg *f);
/* Returns a descriptor of its root file system, which the caller closes. */
NODISCARD int once_prepare(struct container *c, struct errmsg *f);
/* Returns its exit code, or the error of on_output. */
NODISCARD int once_run(struct container *c, process_output on_output, void *arg, struct errmsg *f);
void once_close(struct container *c); /* accepts NULL */

#endif /* RUNTIME_CONTAINER_ONCE_H */
