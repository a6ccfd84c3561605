/* node/client/stack/import/group.h - Finds the Compose projects that have to move together, because Docker's
 * networks and volumes do not reach into the cluster. It makes no request and touches no file. */
#ifndef NODE_CLIENT_STACK_IMPORT_GROUP_H
#define NODE_CLIENT_STACK_IMPORT_GROUP_H

#include "node/client/stack/file/stack.h"

/* A group maps each project to why it moves, such as "the network proxy with edge", or to "" if the user has
 * named it. Returns owned: the group `first`, and all that are linked to it. `all` is Docker's list of containers.
 *
 * NULL: a container of no project is a way in to one of them, and `why` names it. */
json_t *import_group_find(const json_t *all, const json_t *first, struct errmsg *why);

/* Returns owned: an array of notes on running containers outside `group` that lose their way to `name`. */
json_t *import_group_notes(const json_t *all, const json_t *group, const char *name);

#endif /* NODE_CLIENT_STACK_IMPORT_GROUP_H */
