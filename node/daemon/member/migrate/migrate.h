/* node/daemon/member/migrate/migrate.h - Brings the files that earlier releases have left on this node to
 * today's form. The last release reads all that this writes. */
#ifndef NODE_DAEMON_MEMBER_MIGRATE_MIGRATE_H
#define NODE_DAEMON_MEMBER_MIGRATE_MIGRATE_H

#include "base/attr.h"
#include "base/errmsg.h"

struct member;

/* Call it under the state's lock, before anything is opened. A failure is logged, and the next start
 * tries again. */
void migrate_state_dir(const char *state_dir);
/* One of its steps. */
NODISCARD int migrate_slot_volumes(const char *state_dir, struct errmsg *why);

/* These two need the node's keys, which a locked manager gets only after its start. */
NODISCARD int migrate_member_file(struct member *m); /* after it was read.  -ENOMEM */
NODISCARD int migrate_store(struct member *m);       /* before it is opened; sets m->error */

#endif /* NODE_DAEMON_MEMBER_MIGRATE_MIGRATE_H */
