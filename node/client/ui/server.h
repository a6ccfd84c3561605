/* node/client/ui/server.h - Serves the cluster's web page, in the process of `shoal ui`. */
#ifndef NODE_CLIENT_UI_SERVER_H
#define NODE_CLIENT_UI_SERVER_H

#include "base/buf.h"
#include "base/errmsg.h"
#include "base/units.h"

#define UI_ANSWER_MAX (32 * MIB)

struct ui_server;

struct ui_config {
    const char *address; /* "127.0.0.1:2380"; port 0 is any. Borrowed for the call */
    void *ctx;
    /* Appends the API's answer to a GET. Returns its HTTP status, or a negative code. */
    int (*get)(void *ctx, const char *path, struct buf *out);
};

/* The caller owns *out: ui_close().  ERR_INVALID, -ENOMEM, errors of bind(2) */
NODISCARD int ui_open(const struct ui_config *cfg, struct ui_server **out, struct errmsg *why);
void ui_close(struct ui_server *s);

const char *ui_url(const struct ui_server *s); /* of the page, with its token; borrowed */

/* Answers requests, one at a time. Returns only if it cannot wait for them. */
void ui_serve(struct ui_server *s);

#endif /* NODE_CLIENT_UI_SERVER_H */
