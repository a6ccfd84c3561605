/* node/client/cli/client/docker_context.h - Reads the contexts of Docker's client, and never changes them. */
#ifndef NODE_CLIENT_CLI_CLIENT_DOCKER_CONTEXT_H
#define NODE_CLIENT_CLI_CLIENT_DOCKER_CONTEXT_H

#include "base/fields/fields.h"
#include "base/sys/file.h"

/* Its URL; "": Docker has no such context. */
struct path docker_context_host(const char *name);

/* The directory of its certificates, which may not exist. */
struct path docker_context_certificates(const char *name);

/* The name that `docker context use` has set; "": none. */
struct path docker_context_current(void);

/* Adds the name and the URL of each.  -ENOMEM, errors of reading the directory */
NODISCARD int docker_context_list(struct str_map *out);

#endif /* NODE_CLIENT_CLI_CLIENT_DOCKER_CONTEXT_H */
