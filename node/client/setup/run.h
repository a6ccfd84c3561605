/* node/client/setup/run.h - Makes machines nodes of a cluster: it carries out the steps that setup.h
 * decides, and prints the progress. It blocks. */
#ifndef NODE_CLIENT_SETUP_RUN_H
#define NODE_CLIENT_SETUP_RUN_H

#include "node/client/cli/client/cli_context.h"
#include "node/client/cli/client/client.h"
#include "node/client/setup/setup.h"

struct setup_request {
    enum setup_goal goal;
    char *const *urls;
    size_t count;
    bool only_votes; /* SETUP_MANAGERS: the new managers join drained, so they run no tasks */
    bool keeps_firewall;
    const struct str_list
        *labels;           /* KEY=VALUE, for the nodes that join; NULL for the first manager */
    const char *package;   /* a file, folder or URL; NULL: see packages_open_default() */
    const char *advertise; /* "": chosen for each machine */
    const char *manager;   /* the address of the client's node, which the machines join */
    const json_t *info;    /* that node's GET /info; NULL for the first manager */
    json_t *init; /* SETUP_FIRST_MANAGER: the body of POST /swarm/init, modified in place */
    /* If not NULL, called instead of POST /swarm/init. Prints its own errors and returns the exit
     * status. */
    int (*create)(void *ctx, const char *advertise);
    void *ctx;
};

/* `client` calls a manager; for the first manager it is pointed at that. Machines that are ready as
 * managers are added to `known`, and the first manager's cluster is set. Returns the exit status. */
int setup_run(const struct setup_request *request, struct client *client,
              struct cli_context *known);

#endif /* NODE_CLIENT_SETUP_RUN_H */
