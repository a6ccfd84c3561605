/* node/daemon/api/images/pull.h - Pulls an image for a request, and streams the progress to the client as
 * the answer. */
#ifndef NODE_DAEMON_API_IMAGES_PULL_H
#define NODE_DAEMON_API_IMAGES_PULL_H

#include "node/daemon/api/http/server.h"

enum pull_policy { PULL_ALWAYS, PULL_IF_MISSING };

struct pull_client {
    struct api *api;
    struct request *request; /* gets the progress, which opens its stream; held by the caller */
    runtime_progress on_progress; /* if `request` is NULL */
    json_t *credentials;          /* taken; may be NULL */
    struct registry_auth auth;    /* borrows from them */
    api_done done;
    void *owner;
};

/* Looks the tag up again and fetches the image. */
void image_pull_for(const struct pull_client *client, const char *name, enum pull_policy policy);
/* The same with PULL_ALWAYS and the request's credentials. `done` gets `r`. */
void image_pull(struct request *r, const char *name, api_done done);
/* Those of a request for the image `name`, as auth_parse() returns them. */
json_t *pull_credentials(const struct request *r, const char *name, struct registry_auth *out);

/* Ends the answer with an error: a plain one, or the last line if the stream is open. */
void progress_fail(struct request *r, int err, const char *message);

/* A JSON string of any bytes; what is not UTF-8 is replaced. NULL: out of memory */
json_t *text_json(struct slice bytes);

#endif /* NODE_DAEMON_API_IMAGES_PULL_H */
