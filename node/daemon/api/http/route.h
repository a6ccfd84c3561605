/* node/daemon/api/http/route.h - Declares a route, which joins a method and a path of the API to a
 * handler, and the functions by which the server finds one. */
#ifndef NODE_DAEMON_API_HTTP_ROUTE_H
#define NODE_DAEMON_API_HTTP_ROUTE_H

#include "node/shared/object/role.h"

struct api;
struct api_fields;
struct request;

#define ROUTE_ARGS_MAX 2

enum route_flag {
    ROUTE_LOCAL = 0,      /* about this node: always served */
    ROUTE_MANAGER = 1,    /* needs a manager, and a store that is not stale */
    ROUTE_CLUSTER = 2,    /* as ROUTE_MANAGER where there is a manager, else as ROUTE_LOCAL */
    ROUTE_UPLOAD = 4,     /* handled as soon as the headers are there: the body streams */
    ROUTE_BACKUP = 8,     /* the body is a file, as large as a backup may be */
    ROUTE_PUBLIC = 16,    /* also served on the metrics address */
    ROUTE_UNAUDITED = 32, /* a POST that changes nothing worth logging */
    ROUTE_PROGRESS = 64,  /* clients take the end of the stream for success, as with ROUTE_UPLOAD */
    ROUTE_STREAM = 128,   /* may keep its connection for ever: refused first when there are many */
    ROUTE_TEXT_ERRORS = 256,  /* as dockerd answers on a connection that it has taken over */
    ROUTE_ANY_PLATFORM = 512, /* its parameter "platform" need not be this host's */
};

/* In a pattern "*" stands for one part of a path and "**" for one or more: images have
 * slashes in their names. */
struct route {
    const char *method;
    const char *pattern;
    unsigned flags;
    void (*handle)(struct request *r);
    enum access_role role; /* the least that may use it; below admin, see request_shown() */
};

/* What the server needs from the folders above it. The first three are described in routes/routes.h. */
struct router {
    int (*version)(const char **path, unsigned *minor);
    const struct route *(*find)(const char *method, char *path, char *args[ROUTE_ARGS_MAX],
                                bool *other_method);
    const char *(*unserved)(const char *method, char *path);
    const struct api_fields *(*api_fields)(const char *method, const char *pattern);
    void (*fail_progress)(struct request *r, int err, const char *message);
    void (*on_closed)(struct api *api); /* frees what handlers keep between requests */
};

#endif /* NODE_DAEMON_API_HTTP_ROUTE_H */
