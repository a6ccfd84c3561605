/* node/daemon/api/images/pull.h - Pulls an image for a request, and streams the progress to the client as
 * the answer. */
#ifndef NODE_DAEMON_API_IMAGES_PULL_H
#define NODE_DAEMON_API_IMAGES_PULL_H

#include "node/daemon/api/http/server.h"

enum pull_policy { PULL_ALWAYS, PULL_IF_MISSING };

/* Looks the tag up again and fetches the image, with the request's credentials. The stream is opened by
 * the first progress. `done` gets `r`, which the caller holds until then. */
void image_pull(struct request *r, const char *name, enum pull_policy policy, api_done done);

/* Ends the answer with an error: a plain one, or the last line if the stream is open. */
void progress_fail(struct request *r, int err, const char *message);

/* A JSON string of any bytes; what is not UTF-8 is replaced. NULL: out of memory */
json_t *text_json(struct slice bytes);

#endif /* NODE_DAEMON_API_IMAGES_PULL_H */
