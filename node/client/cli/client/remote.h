/* node/client/cli/client/remote.h - Makes libcurl use the connections of node/shared/remote/dial.h. */
#ifndef NODE_CLIENT_CLI_CLIENT_REMOTE_H
#define NODE_CLIENT_CLI_CLIENT_REMOTE_H

#include <curl/curl.h>

#include "base/errmsg.h"

struct client_remote {
    const char *url;
    long limit_s;        /* of the transfer, or 0; libcurl cannot interrupt dial() */
    int placeholder;     /* libcurl's newest socket, until it is replaced; else -1 */
    struct errmsg error; /* why the transfer could not connect, or "" */
};

/* Call before each transfer. Borrows `r` and `url` until it is over. */
void client_remote_prepare(struct client_remote *r, CURL *curl, const char *url);

#endif /* NODE_CLIENT_CLI_CLIENT_REMOTE_H */
