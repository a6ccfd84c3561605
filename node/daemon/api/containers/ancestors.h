/* node/daemon/api/containers/ancestors.h - Finds the images that are built on a given one, for the filter
 * "ancestor" of the list of containers.
 *
 * Images do not name their parents: one descends from another if it continues its layers and its history. */
#ifndef NODE_DAEMON_API_CONTAINERS_ANCESTORS_H
#define NODE_DAEMON_API_CONTAINERS_ANCESTORS_H

#include "node/daemon/api/http/server.h"

struct descendants;

/* Finds the images that the filter names, and those built on them. A value that is no image here means the
 * images of containers that were created with that name, or with any tag of that repository.
 * Calls `then` once, later, unless the request is over; the result is its state. Borrows `f` for the call. */
void descendants_find(struct request *r, const struct filters *f, void (*then)(struct request *r));

bool descendants_have(const struct descendants *d, const char *image_id);

#endif /* NODE_DAEMON_API_CONTAINERS_ANCESTORS_H */
