/* node/client/cli/client/upload_watch.h - Lets a command follow how much a request has sent. */
#ifndef NODE_CLIENT_CLI_CLIENT_UPLOAD_WATCH_H
#define NODE_CLIENT_CLI_CLIENT_UPLOAD_WATCH_H

#include "node/client/cli/client/client.h"

/* Called as the body leaves, and about once a second until the answer has ended. */
typedef void (*upload_watcher)(void *ctx, uint64_t sent);

/* For the following requests. NULL: none. */
void client_watch_uploads(struct client *c, upload_watcher watch, void *ctx);

#endif /* NODE_CLIENT_CLI_CLIENT_UPLOAD_WATCH_H */
