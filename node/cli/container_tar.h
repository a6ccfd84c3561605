/* node/cli/container_tar.h - Tar archives between this machine's files and a URL of the API, of any size and
 * without a temporary file. Each function prints its errors and returns an exit code. */
#ifndef NODE_CLI_CONTAINER_TAR_H
#define NODE_CLI_CONTAINER_TAR_H

#include <sys/types.h>

#include "node/cli/client/client.h"
#include "runtime/copy/tar.h"

#define CONTAINER_TAR_TYPE "Content-Type: application/x-tar"

/* Sends the file or tree `fd` as tar_send() does. */
int container_tar_put(struct client *c, const char *url, int fd, const char *top);
int container_tar_extract(struct client *c, const char *url, const struct tar_target *target);
/* Writes the archive itself to `fd`, which must not be a terminal. */
int container_tar_save(struct client *c, const char *url, int fd);
/* The file appears, or replaces an earlier one, only when it is complete. */
int container_tar_save_as(struct client *c, const char *url, const char *file, mode_t mode);

#endif /* NODE_CLI_CONTAINER_TAR_H */
