/* node/daemon/api/cluster/certificates.h - The API warns when the HTTPS proxy is given a certificate that has
 * expired.
 *
 * An expired one is not refused, because earlier versions took it. Both add to the warnings of the
 * request, and return 0 or -ENOMEM. */
#ifndef NODE_DAEMON_API_CLUSTER_CERTIFICATES_H
#define NODE_DAEMON_API_CLUSTER_CERTIFICATES_H

#include "node/daemon/api/http/server.h"

/* For the new spec of any service. */
NODISCARD int certificates_warn_of_spec(struct request *r, const struct service_spec *spec);

/* For the next version of a secret, which `services` follow. */
NODISCARD int certificates_warn_of_rotation(struct request *r, const char *secret,
                                            struct slice data, const struct str_list *services);

#endif /* NODE_DAEMON_API_CLUSTER_CERTIFICATES_H */
