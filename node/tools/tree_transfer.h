/* node/tools/tree_transfer.h - Packs or extracts a tree of this machine's files while a request of the API
 * carries the archive, without a temporary file. Each function prints its errors and returns an exit code. */
#ifndef NODE_TOOLS_TREE_TRANSFER_H
#define NODE_TOOLS_TREE_TRANSFER_H

#include "node/client/cli/client/client.h"
#include "runtime/copy/tar.h"

#define CONTAINER_TAR_TYPE "Content-Type: application/x-tar"

/* Sends the file or tree `fd` as tar_send() does. */
int tree_transfer_put(struct client *c, const char *url, int fd, const char *top);
int tree_transfer_extract(struct client *c, const char *url, const struct tar_target *target);

#endif /* NODE_TOOLS_TREE_TRANSFER_H */
