/* node/worker/mirror/program/commands.h - Declares what the program `shoal-mirror` does for its daemon.
 * Each command has a process of its own, which releases what it has opened. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H
#define NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H

#include "base/errmsg.h"

/* Keeps one copy, whose files it is started with, until it is told to exit. */
NODISCARD int serve_copy(struct errmsg *why);

/* These may wait for a flush in a way that no signal ends, which neither the daemon nor the server may do.
 * `dir` is the copy's. `namespace` is the file of the runtime's mount namespace, which may not exist. */
NODISCARD int mount_copy(const char *dir, const char *target, const char *namespace,
                         struct errmsg *why);
NODISCARD int unmount_copy(const char *dir, const char *target, const char *namespace,
                           struct errmsg *why);

/* Mounts a tiny volume and writes to it. `dir` is any directory, which only this process sees covered. */
NODISCARD int self_test(const char *dir, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H */
