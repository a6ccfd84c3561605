/* runtime/serve/server.h - Serves the image store as a registry, by the OCI distribution API, in
 * threads of its own. */
#ifndef RUNTIME_SERVE_SERVER_H
#define RUNTIME_SERVE_SERVER_H

#include "runtime/image/image.h"
#include "runtime/image/registry_config.h"

#define SERVER_CONNECTIONS_MAX 256
#define SERVER_IDLE_TIMEOUT_S  120

struct server;

/* Copies `config`; borrows `store` and `cancel` until server_stop().  ERR_INVALID, errno */
NODISCARD int server_start(const struct registry_serve *config, struct image_store *store,
                           const atomic_bool *cancel, struct server **out, struct errmsg *f);
void server_expire(struct server *s); /* drops abandoned pushes; blocks. Call it now and then */
void server_stop(struct server *s);   /* waits for its threads: set `cancel` first. Accepts NULL */

/* While it is, uploads are refused. */
void server_set_disk_full(struct server *s, bool is_full);

#endif /* RUNTIME_SERVE_SERVER_H */
