/* node/client/cli/container_tar.h - Saves a tar archive that the API sends, of any size, as it is.
 * Each function prints its errors and returns an exit code. */
#ifndef NODE_CLIENT_CLI_CONTAINER_TAR_H
#define NODE_CLIENT_CLI_CONTAINER_TAR_H

#include <sys/types.h>

#include "node/client/cli/client/client.h"

/* Writes the archive itself to `fd`, which must not be a terminal. */
int container_tar_save(struct client *c, const char *url, int fd);
/* The file appears, or replaces an earlier one, only when it is complete. */
int container_tar_save_as(struct client *c, const char *url, const char *file, mode_t mode);

#endif /* NODE_CLIENT_CLI_CONTAINER_TAR_H */
