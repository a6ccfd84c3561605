/* node/daemon/api/http/scoped.h - Holds requests with the role `deploy` or `refresh` to the scope of their grant.
 * node/manager/scope decides. For other roles, every check here passes.
 *
 * Such a role has only the routes that scoped.c lists. Before you add one, see that its handler finds
 * objects by request_object(), lists only what scoped_sees(), and changes things only by request_commit(). */
#ifndef NODE_DAEMON_API_HTTP_SCOPED_H
#define NODE_DAEMON_API_HTTP_SCOPED_H

#include "node/daemon/api/http/server.h"
#include "node/manager/scope/scope.h"

bool role_has_route(enum access_role role, const struct route *route);

/* Borrowed; NULL: it has been revoked, or this node is not a manager. */
const struct grant *scoped_grant(const struct request *r);

bool scoped_sees(const struct request *r, unsigned kind, const struct object *o);
/* The role by which an answer of that type is shown. */
enum access_role scoped_view(const struct request *r, const struct fields *type);

/* ERR_FORBIDDEN, -ENOMEM, with the text in r->err */
NODISCARD int scoped_check_path(struct request *r);
NODISCARD int scoped_check_object(struct request *r, unsigned kind,
                                  const struct object *o); /* or NULL */
NODISCARD int scoped_check_image(struct request *r, const char *image, enum image_use use);
NODISCARD int scoped_check_changes(struct request *r);

/* Readies r->txn, which has passed scoped_check_changes(), and calls `done` once, perhaps before it returns.
 * It guards the grant's limits. For a rollback by any role, it asks the nodes who has built the images.
 *   ERR_CONFLICT, ERR_CLOSED, -ENOMEM, with the text in r->err */
void scoped_prepare_commit(struct request *r, void (*done)(struct request *r, int err));

struct tenant scoped_tenant(const struct request *r);
/* As scope_distrusts_image(), for this client. */
bool scoped_distrusts_image(const struct request *r, const char *image, uint64_t namer);

#endif /* NODE_DAEMON_API_HTTP_SCOPED_H */
