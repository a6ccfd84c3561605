/* node/manager/storage/backup/backup_jobs.h - Takes users' requests to back up and restore volumes
 * (docs/guides/backups.md). backup_jobs.c describes the steps that follow. Pure. */
#ifndef NODE_MANAGER_STORAGE_BACKUP_BACKUP_JOBS_H
#define NODE_MANAGER_STORAGE_BACKUP_BACKUP_JOBS_H

#include "node/manager/plan/plan.h"

NODISCARD int backup_check_settings(const struct plan *p, const struct backup_settings *s,
                                    struct errmsg *why);
/* Copies settings that are checked; NULL turns backups off. With another repository, all that is known of
 * the last one is forgotten, and any job but a restore in place ends. It begins no backup. */
void backup_configure(struct plan *p, struct volume *v, const struct backup_settings *s);

wall_ns backup_next_time(const char *schedule, wall_ns now); /* 0: never */

/* Returns a hash of the settings that give access to the backups. It covers the repository, the SSH
 * host key, and the version of each secret (the password and the credentials). It is never 0. */
uint64_t backup_keys_hash(const struct store *s, const struct backup_settings *settings);

/* --- Requests. An error is explained in `why`; the plan is then to be dropped. `on` NULL: the holder if
 * it is up, else any node that suits. The job is in the volume. */

NODISCARD int backup_request_save(struct plan *p, const struct volume *v,
                                  const struct backup_request *r, struct errmsg *why);
/* These three make a claim if there is none. That claim ends soon after the job, unless it has a holder. */
NODISCARD int backup_request_list(struct plan *p, const char *name, const struct node *on,
                                  const struct backup_request *r, struct errmsg *why);
NODISCARD int backup_request_restore(struct plan *p, const char *name, const struct node *on,
                                     const struct backup_request *r, struct errmsg *why);
/* A restore into the new volume r->as, which gets no claim. */
NODISCARD int backup_request_copy(struct plan *p, const char *name, const struct node *on,
                                  const struct backup_request *r, struct errmsg *why);

/* As backup_check_source(), but accepts a volume that is unmounted to grow, for which its own backups wait. */
NODISCARD int backup_check_own_source(const struct plan *p, const struct volume *v,
                                      struct errmsg *why);
/* Whether a hook should wait for a task that is starting, as after a growth. */
bool backup_awaits_hook_task(struct plan *p, const struct volume *v, const char *hook);

#endif /* NODE_MANAGER_STORAGE_BACKUP_BACKUP_JOBS_H */
