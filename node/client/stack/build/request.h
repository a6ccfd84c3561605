/* node/client/stack/build/request.h - Builds one image of a stack on the node that the client talks to. */
#ifndef NODE_CLIENT_STACK_BUILD_REQUEST_H
#define NODE_CLIENT_STACK_BUILD_REQUEST_H

#include "node/client/stack/build/context.h"
#include "node/client/stack/plan/api.h"

/* `query` has parameters of POST /build; the image is also named `image`, which ends with the
 * fingerprint that the context must still have. Prints the builder's output, and errors. */
bool build_request(struct stack_api *api, const struct context *c, const json_t *query,
                   const char *image);

/* Requests an image build from the build context already packed in `tar_fd`. Prints only errors.
 * `is_used_once`: the build cache does not keep the files. */
bool build_request_quietly(struct stack_api *api, int tar_fd, const char *image, bool is_used_once);

/* Asks the other managers to fetch the image, so that the deploy does not depend on one node. Call
 * this before a spec uses the image. If they fail to fetch it, a warning is printed. Returns false
 * only if the request gets no answer. */
bool build_share(struct stack_api *api, const char *image, const json_t *digest);

#endif /* NODE_CLIENT_STACK_BUILD_REQUEST_H */
