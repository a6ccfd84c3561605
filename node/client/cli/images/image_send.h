/* node/client/cli/images/image_send.h - Implements `shoal image send`, which uploads local
 * container images to a node. */
#ifndef NODE_CLIENT_CLI_IMAGES_IMAGE_SEND_H
#define NODE_CLIENT_CLI_IMAGES_IMAGE_SEND_H

#include "node/client/cli/client/calls.h"

extern const struct option_def image_send_options[];
int run_image_send(struct invocation *in);

#endif /* NODE_CLIENT_CLI_IMAGES_IMAGE_SEND_H */
