/* node/manager/policy/removed.h - Keeps a removed secret, config or network while an update may
 * roll back to it, or a clone of its removed stack may copy it. Pure.
 *
 *     present -> removed -> deleted    when no update, clone or task needs it
 *                   `-> present        when a rollback has made a service use it again
 *
 * Users do not see a removed object. It is named by its id, so that its name is free. */
#ifndef NODE_MANAGER_POLICY_REMOVED_H
#define NODE_MANAGER_POLICY_REMOVED_H

#include "node/manager/plan/plan.h"
#include "node/manager/plan/request.h"

/* Borrows the newest removed object that had this name; NULL: none. */
const struct object *removed_find_name(const struct store *store, unsigned kind, const char *name);

/* Whether an update that is not done, or a deploy in progress, may return to it. */
bool rollback_needs(const struct store *store, unsigned kind, const struct id *id);

/* Returns the name of the stack that a secret or config belongs to, or "" if it has none. Also
 * works for a removed secret or config. The string is borrowed. */
const char *data_stack(unsigned kind, const struct object *o);

/* Returns whether the secret or config `o` must be kept for cloning a removed stack. Among several
 * removed objects with the same name, only the latest is needed. */
bool clone_needs(const struct store *store, unsigned kind, const struct object *o);

/* Brings back what the service uses, under its former name if that is free. Accepts NULL. */
void removed_restore(struct plan *p, const struct service *s);

/* Whether a service uses the network, or may roll back to it. */
bool removed_network_is_needed(const struct store *store, const struct id *id);

#endif /* NODE_MANAGER_POLICY_REMOVED_H */
