/* node/client/cli/images/image_build.h - Implements `shoal image build`: sends a build context to a
 * node and prints the build's output. */
#ifndef NODE_CLIENT_CLI_IMAGES_IMAGE_BUILD_H
#define NODE_CLIENT_CLI_IMAGES_IMAGE_BUILD_H

#include "node/client/cli/client/calls.h"

extern const struct option_def image_build_options[];
int run_image_build(struct invocation *in);

#endif /* NODE_CLIENT_CLI_IMAGES_IMAGE_BUILD_H */
