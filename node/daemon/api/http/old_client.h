/* node/daemon/api/http/old_client.h - Refuses Shoal's clients of a release before the last one. */
#ifndef NODE_DAEMON_API_HTTP_OLD_CLIENT_H
#define NODE_DAEMON_API_HTTP_OLD_CLIENT_H

struct errmsg;
struct request;

/* Whether the request names such a release. One that names none counts as of the last release. */
bool old_client_is_named(const struct request *r);

/* The error for such a client, and for a request that only such a client sends. Returns ERR_INVALID. */
int old_client_refuse(struct errmsg *why);

#endif /* NODE_DAEMON_API_HTTP_OLD_CLIENT_H */
