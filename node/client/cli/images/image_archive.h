/* node/client/cli/images/image_archive.h - Shrinks an image archive by leaving out the layers that
 * the receiving node already has.
 *
 * Reads the formats of `docker save` and OCI, plain or compressed. Entries that are not recognized
 * stay in the archive, and the receiving node validates them. */
#ifndef NODE_CLIENT_CLI_IMAGES_IMAGE_ARCHIVE_H
#define NODE_CLIENT_CLI_IMAGES_IMAGE_ARCHIVE_H

#include <jansson.h>
#include <stdint.h>

#include "base/errmsg.h"

struct thinned_archive {
    size_t layers_kept, layers_left_out;
    uint64_t bytes; /* of the members that were kept */
};

/* `known` has diff ids as keys. `from_fd` must be a file; it is read twice, from its start.
 *   ERR_MALFORMED, -EIO, -ENOMEM */
NODISCARD int image_archive_thin(int from_fd, const json_t *known, int to_fd,
                                 struct thinned_archive *out, struct errmsg *f);

#endif /* NODE_CLIENT_CLI_IMAGES_IMAGE_ARCHIVE_H */
