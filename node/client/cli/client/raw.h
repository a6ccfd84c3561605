/* node/client/cli/client/raw.h - Sends a request without libcurl, for callers that go on using its connection. */
#ifndef NODE_CLIENT_CLI_CLIENT_RAW_H
#define NODE_CLIENT_CLI_CLIENT_RAW_H

#include <stddef.h>

#include "base/attr.h"

enum raw_mode {
    RAW_UNTIL_CLOSE, /* the answer ends when the connection closes, without chunked encoding */
    RAW_KEEP,        /* after an answer without a body, the connection takes further requests */
    RAW_UPGRADE,     /* after status 101 the connection carries bytes in both directions */
};

/* The token that all requests carry, from the environment; NULL: none. */
const char *raw_token(void);

/* A connection to the node's socket, or an error that has been printed. */
NODISCARD int raw_connect(const char *socket);

/* Sends a POST and reads the head of the answer, but no byte of what follows. Returns the HTTP status
 * or an error. `out_len`, unless NULL, gets the length that the head announces, or 0. */
NODISCARD int raw_post(int fd, enum raw_mode mode, const char *path, const char *json,
                       size_t *out_len);

#endif /* NODE_CLIENT_CLI_CLIENT_RAW_H */
