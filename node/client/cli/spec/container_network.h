/* node/client/cli/spec/container_network.h - These functions read the networks, ports and restart policy in the
 * options of `shoal run`. */
#ifndef NODE_CLIENT_CLI_SPEC_CONTAINER_NETWORK_H
#define NODE_CLIENT_CLI_SPEC_CONTAINER_NETWORK_H

#include "node/client/cli/spec/list.h"

extern const struct option_def container_network_options[];

/* Adds them to a creation's body, after spec_options_apply().  ERR_INVALID: the reason has been printed */
NODISCARD int container_network_apply(const struct args *a, json_t *body);

/* Docker's EndpointSettings from --ip, --ip6, --link and the option for aliases: a new value. */
json_t *container_network_endpoint(const struct args *a, const char *alias_option);

/* Adds "[[ADDRESS:]HOST_PORTS:]PORTS[/PROTOCOL]" to a map of PortBindings. False: it is malformed. */
bool container_network_publish(const char *text, json_t *bindings);

#endif /* NODE_CLIENT_CLI_SPEC_CONTAINER_NETWORK_H */
