/* node/upkeep_options.h - Declares and reads the options of `shoal daemon` that configure its
 * periodic tasks (node/upkeep.h). */
#ifndef NODE_UPKEEP_OPTIONS_H
#define NODE_UPKEEP_OPTIONS_H

#include "node/host/daemon_options.h"
#include "node/options/args.h"

extern const struct option_def upkeep_options[];

/* *out borrows from `a`.  ERR_INVALID: the reason has been printed */
NODISCARD int upkeep_options_read(const struct args *a, struct daemon_options *out);

#endif /* NODE_UPKEEP_OPTIONS_H */
