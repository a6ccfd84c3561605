/* node/shared/object/text/receiver_url.h - Takes the URL of a receiver apart. Pure.
 *
 * The login of a mail server ends at the last "@", so its password may have any character. A web address
 * may have an "@" in its path, so its login must follow RFC 3986. */
#ifndef NODE_SHARED_OBJECT_TEXT_RECEIVER_URL_H
#define NODE_SHARED_OBJECT_TEXT_RECEIVER_URL_H

#include "base/buf.h"

/* The slices borrow from the URL, and are not decoded. */
struct receiver_url {
    bool is_mail, has_tls, has_login;
    struct slice login, password; /* "USER:PASSWORD", and its second part */
    struct slice server;          /* "HOST:PORT" */
    struct slice host;            /* without brackets */
    struct slice rest;            /* the path and the query */
};

/* False: it has no known scheme, no host, or a port that is no number. */
NODISCARD bool receiver_url_parse(const char *text, struct receiver_url *out);

/* Appends the URL of a mail server as libcurl reads it, and a NUL. libcurl greets with the path, which is
 * `greeting` unless the URL has one. */
void receiver_url_put_mail(struct buf *out, const struct receiver_url *url, const char *greeting);

#endif /* NODE_SHARED_OBJECT_TEXT_RECEIVER_URL_H */
