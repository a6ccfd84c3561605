/* node/client/cli/cluster/bare_machine.h - Prepares a machine for a restore, and saves the context of its cluster. */
#ifndef NODE_CLIENT_CLI_CLUSTER_BARE_MACHINE_H
#define NODE_CLIENT_CLI_CLUSTER_BARE_MACHINE_H

#include "node/client/cli/client/calls.h"

/* Those of `init` that concern the machine. */
extern const struct option_def bare_machine_options[];
/* False: one of them was given without a machine, which has been printed. */
bool bare_machine_options_are_unused(const struct invocation *in);

/* How the machine gets its cluster. Zeros: it makes a new one. */
struct bare_cluster {
    const char *id; /* the machine may be a manager of no other cluster */
    int (*create)(void *ctx, const char *advertise); /* returns the exit status */
    void *ctx;
};

/* Installs Shoal and makes the machine a manager, unless it is one. Afterwards in->client and later commands go to its
 * cluster. No context of another cluster is overwritten. Returns the exit status. */
int bare_machine_prepare(struct invocation *in, char *url, const struct bare_cluster *cluster);

#endif /* NODE_CLIENT_CLI_CLUSTER_BARE_MACHINE_H */
