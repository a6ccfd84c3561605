/* node/daemon/daemon_config.h - Loads the daemon's configuration file, and remembers which file it was and
 * which options came from it. docs/reference/configuration.md is the manual. */
#ifndef NODE_DAEMON_DAEMON_CONFIG_H
#define NODE_DAEMON_DAEMON_CONFIG_H

#include <stdio.h>

#include "node/shared/options/args.h"

#define DAEMON_CONFIG "/etc/shoal/daemon.conf"

/* Adds to `a` those `settings` that the file of --config has and the command line lacks. Without
 * that option the file is `otherwise`, which may be missing or NULL. Borrows the path until the next
 * call.  ERR_INVALID: the reasons have been printed */
NODISCARD int daemon_config_load(struct args *a, const struct option_def *settings,
                                 const char *otherwise);

const char *daemon_config_path(void); /* of the file that was read; NULL: none */
bool daemon_config_gave(const char *name, const char *value);

/* What stands before the option's name in a message: "FILE:LINE: ", or "--". Valid until the next
 * call. */
const char *daemon_config_origin(const char *name, const char *value);

/* The `settings` that have a value, as a file, each with its origin. */
void daemon_config_print(const struct args *a, const struct option_def *settings, FILE *out);

#endif /* NODE_DAEMON_DAEMON_CONFIG_H */
