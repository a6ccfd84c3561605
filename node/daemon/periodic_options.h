/* node/daemon/periodic_options.h - Declares and reads the options of `shoal daemon` that configure its
 * periodic tasks (node/daemon/periodic_tasks.h). */
#ifndef NODE_DAEMON_PERIODIC_OPTIONS_H
#define NODE_DAEMON_PERIODIC_OPTIONS_H

#include "node/shared/options/args.h"
#include "node/worker/host/daemon_options.h"

extern const struct option_def periodic_options[];

/* *out borrows from `a`.  ERR_INVALID: the reason has been printed */
NODISCARD int periodic_options_read(const struct args *a, struct daemon_options *out);

#endif /* NODE_DAEMON_PERIODIC_OPTIONS_H */
