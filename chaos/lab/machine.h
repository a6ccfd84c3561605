/* chaos/lab/machine.h - Starts a machine of the lab, which is a set of namespaces with a process 1
 * of its own, and runs programs in it.
 *
 * Killing process 1 kills everything in the machine, as when its power fails, and with the last
 * process its network, mounts and names are gone: nothing has to be cleaned up. What survives is
 * the node's folder. */
#ifndef CHAOS_LAB_MACHINE_H
#define CHAOS_LAB_MACHINE_H

#include <stddef.h>
#include <sys/types.h>

#include "base/attr.h"
#include "chaos/lab/lab_dir.h"

/* Starts process 1 in new namespaces, without a network (sites/wiring.h). Its parent is the caller,
 * whose end is also its end. Returns its pid.  Errors of clone(2) */
NODISCARD pid_t machine_start(size_t node);

/* Runs a program in the machine; `log` (NULL: none) gets its output, `env` has "NAME=value" texts,
 * added to the environment. Returns its pid, as the caller
 * sees it; it is a child of the nearest subreaper.  Errors of fork(2) and setns(2) */
NODISCARD pid_t machine_spawn(pid_t host, const char *log, char *const *argv, char *const *env);

/* Moves the calling process into the machine's network.  Errors of setns(2) */
NODISCARD int machine_enter_network(pid_t host);
/* .. and this function runs as one of the machine's processes; returns its result. */
NODISCARD int machine_run(pid_t host, int (*run)(void *ctx), void *ctx);

#endif /* CHAOS_LAB_MACHINE_H */
