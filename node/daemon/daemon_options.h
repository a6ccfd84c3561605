/* node/daemon/daemon_options.h - Reads the command line and the configuration file of `shoal daemon`. */
#ifndef NODE_DAEMON_DAEMON_OPTIONS_H
#define NODE_DAEMON_DAEMON_OPTIONS_H

#include "base/attr.h"
#include "node/worker/host/daemon_options.h"

struct command;

/* Its options are what --help, shoal-daemon(8) and the parser know. */
extern const struct command daemon_command;

#define DAEMON_OPTIONS_VERSION 2

/* argv[0] is "daemon". `config` is the default of --config. Texts in *out are valid until the next
 * call. Prints help and errors itself.
 *   returns 0: run; 1: help or the result of --check was printed, exit 0;
 *   DAEMON_OPTIONS_VERSION: print the version, exit 0; ERR_INVALID: exit 2; -ENOMEM */
NODISCARD int daemon_options_parse(int argc, char **argv, const char *config,
                                   struct daemon_options *out);

#endif /* NODE_DAEMON_DAEMON_OPTIONS_H */
