/* node/client/cli/cluster/bare_machine.h - Sets up a new machine as a manager, so that a backup can
 * be restored on it, and points the client at that machine's cluster. */
#ifndef NODE_CLIENT_CLI_CLUSTER_BARE_MACHINE_H
#define NODE_CLIENT_CLI_CLUSTER_BARE_MACHINE_H

#include "node/client/cli/client/calls.h"

/* The options of `init` that apply to setting up the machine. */
extern const struct option_def bare_machine_options[];
/* Checks the options of a command that names no machine to set up. Prints an error and returns
 * false if the user gave an installation option such as --package. --advertise-addr is allowed,
 * because `shoal restore` also uses it without a new machine. */
bool bare_machine_options_are_unused(const struct invocation *in);

/* Says how to create the cluster on the machine, for example from a backup. If the struct is
 * zeroed, a new, empty cluster is created. */
struct bare_cluster {
    const char *id; /* if the machine is already a manager, its cluster must have this ID */
    int (*create)(void *ctx, const char *advertise); /* returns the exit status */
    void *ctx;
};

/* Installs Shoal on the machine at `url` and makes it a manager, if it is not one yet. Afterwards
 * in->client and later commands connect to its cluster. The saved contexts of other clusters are
 * kept. Returns the exit status. */
int bare_machine_prepare(struct invocation *in, char *url, const struct bare_cluster *cluster);

#endif /* NODE_CLIENT_CLI_CLUSTER_BARE_MACHINE_H */
