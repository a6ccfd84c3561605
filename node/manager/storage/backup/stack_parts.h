/* node/manager/storage/backup/stack_parts.h - Runs the jobs that back up or restore the volumes of
 * a whole stack. Pure.
 *
 * A "part" is the job for one volume. It cannot outlast the stack's backup or restore.
 *
 * A "replacement" restores the volumes of a stack that exists. Its parts are one set, also across
 * nodes, and need no record in the stack. They name no receiving stack in `part.stack`.
 *
 * The functions with "await" in their names do not block. They return 1 when the work is done, 0
 * while it is in progress, and ERR_UNAVAILABLE if it is held up by a problem that may be
 * temporary. */
#ifndef NODE_MANAGER_STORAGE_BACKUP_STACK_PARTS_H
#define NODE_MANAGER_STORAGE_BACKUP_STACK_PARTS_H

#include "node/manager/plan/plan.h"

/* --- Saving: stack_parts.c */

/* Whether a backup of the stack that began now would save the volume by its claim. */
bool parts_include(struct plan *p, const char *stack, const struct volume *v);
/* The number of slots in which to look for the service's volumes; at least 1. */
uint64_t parts_slots_of(const struct service_spec *spec);
/* Returns the record that has or had the part's job, or NULL. */
const struct volume *part_record(const struct store *s, const struct saved_volume *part);
bool saved_volumes_have(const struct saved_volume_list *all, const char *name);
struct local_copy;
/* Whether the part has the data of that local copy (local_copies.h). */
bool part_has_copy(const struct saved_volume *part, const struct local_copy *c);
/* Returns a part without a claim whose job has failed, and sets *error.
 * NULL: there is none. */
const struct saved_volume *
parts_find_failed_copy(const struct plan *p, const struct stack_saving *saving, const char **error);
/* Fails if a claim lets something replace or unmount that node's volume of this name. */
NODISCARD int part_check_local_source(const struct plan *p, const char *volume,
                                      const struct id *node, struct errmsg *why);

/* Records the stack's volumes in `saving`, and starts a backup job for each. After an error the
 * caller must discard the plan `p`. */
NODISCARD int parts_begin(struct plan *p, const struct stack *st, struct stack_saving *saving,
                          struct errmsg *why);
NODISCARD int parts_await_barrier(const struct plan *p, const struct stack_saving *saving,
                                  enum barrier barrier, struct errmsg *why);
void parts_pass_barrier(struct plan *p, const struct stack_saving *saving, enum barrier barrier);
/* Fails if a volume of the backup is being restored from the stack's newest backup, or by a
 * replacement. */
NODISCARD int parts_check_restores(const struct plan *p, const struct stack_saving *saving,
                                   struct errmsg *why);
/* Whether a part has ended because its volume was unmounted to grow. */
bool parts_have_met_growth(const struct plan *p, const struct stack_saving *saving);
NODISCARD int parts_await_end(const struct plan *p, const struct stack_saving *saving,
                              struct errmsg *why);

/* Fails if the backup or restore of the whole stack, to which the job belongs, has ended. */
NODISCARD int part_check(const struct plan *p, const struct backup_job *job, struct errmsg *why);

/* --- Fetching: stack_fetch.c */

/* Checks that a restore of `stack` may create a volume named `volume`. Returns ERR_CONFLICT if the
 * name is taken. A volume left by an earlier restore or clone into the same stack is not a
 * conflict. */
NODISCARD int part_check_target(struct plan *p, const char *volume, const char *stack,
                                struct errmsg *why);
/* Whether node `n` can run those of `services` that mount the part. */
bool part_may_be_on(const struct stack_service_list *services, const struct saved_volume *part,
                    const struct node *n);
/* Starts to fetch the volume `part` from the backup, or checks the progress of that fetch. `part`
 * is an entry of st->deploy.data.fetch. `wanted` holds the services that the restore will
 * create. */
NODISCARD int part_await_fetch(struct plan *p, struct stack *st, const struct stack_content *wanted,
                               struct saved_volume *part, struct errmsg *why);

/* Ends the claims that were needed only to fetch the volumes, and sends each replica to its own copy. */
void parts_end_fetch(struct plan *p, const struct stack_fetch *fetch);

/* --- Replacing: backup_requests.c */

bool part_replaces(const struct backup_job *job);

/* Begins a replacement, for `volumes` from the backup of `taken_at`. With NULL for `settings` it
 * only checks. After that, and after an error, the caller must discard the plan `p`. */
NODISCARD int parts_replace(struct plan *p, const struct saved_volume_list *volumes,
                            wall_ns taken_at, const struct backup_settings *settings,
                            bool skips_damaged, struct errmsg *why);

#endif /* NODE_MANAGER_STORAGE_BACKUP_STACK_PARTS_H */
