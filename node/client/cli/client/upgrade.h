/* node/client/cli/client/upgrade.h - Sends a request whose connection then carries a command's input and output. */
#ifndef NODE_CLIENT_CLI_CLIENT_UPGRADE_H
#define NODE_CLIENT_CLI_CLIENT_UPGRADE_H

#include <jansson.h>

#include "base/attr.h"

struct upgrade {
    const char *socket; /* the node's */
    const char *path;
    const json_t *body; /* NULL: none */
    bool input;         /* standard input is sent, up to its end of file */
    bool tty;           /* output comes bare; else framed as logs are */
    /* The size of our terminal's window: called at the start and after each change. */
    void (*on_resize)(void *ctx, int rows, int columns);
    /* The connection is ready, so the process may start; false: it cannot, give up. NULL: it
     * runs already. */
    bool (*on_open)(void *ctx);
    /* Forwards a signal to the process. NULL: the signal stops this program. */
    void (*on_signal)(void *ctx, int signal);
    void *ctx;
};

/* Returns when the other side closes the connection. ERR_UNAVAILABLE, ERR_INVALID: the
 * reason has been printed. ERR_CLOSED: on_open gave up. */
NODISCARD int upgrade_run(const struct upgrade *u);

/* Only sends the request. Returns the connection after status 101, or an error that has been printed. */
NODISCARD int upgrade_open(const char *socket, const char *path, const json_t *body);

#endif /* NODE_CLIENT_CLI_CLIENT_UPGRADE_H */
