/* node/daemon/api/images/pin.h - Pins the image of a service to a digest, and keeps the credentials for
 * its registry in the service's spec.
 *
 * A service that is created or updated runs one digest on all nodes, whatever happens to its tag. */
#ifndef NODE_DAEMON_API_IMAGES_PIN_H
#define NODE_DAEMON_API_IMAGES_PIN_H

#include "node/daemon/api/http/server.h"

/* Puts the credentials for the image's registry into `spec`: those of the request; else, for an update,
 * those that `now` has, or had before with registryAuthFrom=previous-spec. `now` is NULL for a new
 * service. False: `spec` was freed and the request answered. */
bool images_keep_login(struct request *r, const struct service *now, struct service_spec *spec);

/* The same from a value of X-Registry-Auth.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int images_read_login(const char *header, struct service_spec *spec);

/* Finds out which digest the image's tag means now and writes it into `spec`, together with the
 * platforms that the image is for (platforms.h). An image that neither a registry nor a node has
 * keeps its tag, and the answer gets a warning. An update that leaves the tasks as they are, such as
 * another number of replicas, leaves the image, too. `now` is NULL for a new service.
 * False: `spec` was freed, and the request's handler is called again once the digest is known, or the
 * request has been answered. Needs request_state(). */
bool images_pin(struct request *r, const struct service *now, struct service_spec *spec);

/* The digest that a service has for this name, borrowed from the store; "": none, or no manager. The
 * docker client resolves a tag itself before an update, without saying for which service. */
const char *images_digest_in_use(const struct request *r, const char *image);

/* After images_pin(): says which tag of a pulled image its registry has failed to confirm, or returns NULL. An answer has
 * this text as "Unchecked", and `shoal` then fails. */
const char *images_unchecked(const struct request *r);
struct errmsg images_unchecked_text(const char *image, const char *cause);

#endif /* NODE_DAEMON_API_IMAGES_PIN_H */
