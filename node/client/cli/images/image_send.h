/* node/client/cli/images/image_send.h - Sends images of this machine to a node, for `shoal image send`. */
#ifndef NODE_CLIENT_CLI_IMAGES_IMAGE_SEND_H
#define NODE_CLIENT_CLI_IMAGES_IMAGE_SEND_H

#include "node/client/cli/client/calls.h"

extern const struct option_def image_send_options[];
int run_image_send(struct invocation *in);

#endif /* NODE_CLIENT_CLI_IMAGES_IMAGE_SEND_H */
