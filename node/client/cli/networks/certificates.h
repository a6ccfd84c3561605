/* node/client/cli/networks/certificates.h - Shows the certificates that the HTTPS proxies serve.
 * The data comes from "NodeReports" in the answer to GET /health/cluster. */
#ifndef NODE_CLIENT_CLI_NETWORKS_CERTIFICATES_H
#define NODE_CLIENT_CLI_NETWORKS_CERTIFICATES_H

#include <jansson.h>

#include "node/client/cli/output/listing.h"

/* Two cells, issuer and expiry, of the proxy that is worst off for that name. `reports` may be NULL. */
void certificates_add_worst(struct listing *t, const json_t *reports, const char *host);

/* A row for each proxy and name; nothing if there is none. */
void certificates_print(const json_t *reports);

#endif /* NODE_CLIENT_CLI_NETWORKS_CERTIFICATES_H */
