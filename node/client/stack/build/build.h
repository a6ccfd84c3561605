/* node/client/stack/build/build.h - Gives an image to each service of a compose file that has `build`,
 * before the stack is planned.
 *
 * An image is named shoal.alt/NAME:FINGERPRINT (context.h), so any client can ask any manager whether
 * it exists. If not, the node that the client talks to builds it. No service is changed here. */
#ifndef NODE_CLIENT_STACK_BUILD_BUILD_H
#define NODE_CLIENT_STACK_BUILD_BUILD_H

#include "node/client/stack/plan/api.h"

enum stack_build_policy {
    STACK_BUILD_MISSING, /* neither what is unchanged nor a service whose `image` exists */
    STACK_BUILD_ALWAYS,
    STACK_BUILD_NEVER,
};

struct stack_builds {
    enum stack_build_policy policy;
    bool is_dry;  /* only prints what it would build */
    size_t count; /* result: of the images that were, or would be, built */
};

/* Replaces the "Builds" of `stack` by the names of images in its specs; a dry run also keeps them. False: the reason has been
 * printed. */
bool stack_build(struct stack_api *api, json_t *stack, struct stack_builds *b);

#endif /* NODE_CLIENT_STACK_BUILD_BUILD_H */
