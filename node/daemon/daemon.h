/* node/daemon/daemon.h - Runs `shoal daemon`, the process of a node, from reading its options to its exit
 * status. */
#ifndef NODE_DAEMON_DAEMON_H
#define NODE_DAEMON_DAEMON_H

#include "node/worker/host/daemon_options.h"
#include "runtime/runtime.h"

/* `commit`: that the program was built from; "" if unknown. Borrowed. */
int daemon_main(int argc, char **argv, const char *commit);

/* Opens the runtime with the directories of the options; `cfg` has the loop and the callbacks. */
NODISCARD int daemon_open_runtime(const struct daemon_options *options, struct runtime_config *cfg,
                                  struct runtime **out);

#endif /* NODE_DAEMON_DAEMON_H */
