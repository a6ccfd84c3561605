/* node/worker/storage/set.h - Keeps the jobs for the volumes of one task in step: docs/decisions/volume-sets.md.
 *
 * Each volume has its own command and thread, and the commands name their set. All threads make the same
 * calls in the same order. One that fails just returns, and the others fail at their next call. A command
 * without a set is a set of one. */
#ifndef NODE_WORKER_STORAGE_SET_H
#define NODE_WORKER_STORAGE_SET_H

#include "node/worker/storage/copier_impl.h"

static inline bool copy_is_in_set(const struct copy *c)
{
    return c->report.command.set.size > 0;
}

/* On the loop, after any change of the commands or jobs: lets the threads continue that can. */
void sets_review(struct copier *copier);

/* --- On the thread */

/* In the same order for all. */
#define SET_MEMBERS_FIELDS(X, S)                                    \
    X(S, 1, LIST_ID, COUNT(COPY_COMMANDS_MAX), ids, NULL, OPTIONAL) \
    X(S, 2, LIST_STR, COUNT(COPY_COMMANDS_MAX), volumes, NULL, OPTIONAL)
FIELDS_STRUCT(set_members, SET_MEMBERS_FIELDS);

/* Does not wait for the others. *out is owned, also after an error. */
NODISCARD int set_find_all(struct copy *c, struct set_members *out);

/* Waits until all have come this far. */
NODISCARD int set_meet(struct copy *c);

/* Runs the `pass` of each under one freeze, and gives all the same `taken_at`. */
NODISCARD int set_freeze_during(struct copy *c, int (*pass)(void *arg), void *arg);

/* Each gives its history, and gets those of all. *out is owned, also after an error. */
NODISCARD int set_share(struct copy *c, struct backup_history *own, struct set_history *out);

/* run_install(), for all of a set or for none. */
int set_install(struct background_job *bg);

#endif /* NODE_WORKER_STORAGE_SET_H */
