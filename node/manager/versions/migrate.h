/* node/manager/versions/migrate.h - Brings the objects that earlier releases have stored to today's form. Pure.
 *
 * The changes go through Raft, because all managers must have the same store. A restored backup brings
 * old forms back, so each leader looks once. No step changes a spec, since that would restart tasks. */
#ifndef NODE_MANAGER_VERSIONS_MIGRATE_H
#define NODE_MANAGER_VERSIONS_MIGRATE_H

#include "node/manager/plan/plan.h"

/* Call it first in a pass. The last release reads all that it writes. */
void objects_migrate(struct plan *p);

#endif /* NODE_MANAGER_VERSIONS_MIGRATE_H */
