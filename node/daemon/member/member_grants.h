/* node/daemon/member/member_grants.h - Looks up the grant that gives a client's credential its role in the
 * API, as the leader has it now. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_GRANTS_H
#define NODE_DAEMON_MEMBER_MEMBER_GRANTS_H

#include "node/worker/peer/grants.h"

/* As `find_grant` of node/daemon/api/api.h. The second does not ask another node: ERR_UNAVAILABLE on a worker. */
void member_find_grant(void *member, const struct credential *credential, grant_found done,
                       void *owner);
void member_read_grant(void *member, const struct credential *credential, grant_found done,
                       void *owner);

#endif /* NODE_DAEMON_MEMBER_MEMBER_GRANTS_H */
