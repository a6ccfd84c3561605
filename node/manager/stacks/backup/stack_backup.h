/* node/manager/stacks/backup/stack_backup.h - Backs up and restores whole stacks, and tests the
 * backups with trial restores. See docs/formats/stack-backups.md. Pure.
 *
 * stacks_pass() advances the backup state, which is stored in the stack. Each volume's holder backs
 * up and restores that volume. The list of backups is called the catalog. Jobs in the leader's
 * daemon read and write it. The daemon finds a job with catalog_order_of(), and reports the job's
 * result with admit_catalog_result(). A new leader repeats an unfinished job. See admit.h for the
 * errors of the admit_*() functions. */
#ifndef NODE_MANAGER_STACKS_BACKUP_STACK_BACKUP_H
#define NODE_MANAGER_STACKS_BACKUP_STACK_BACKUP_H

#include "node/manager/admission/admit.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/catalog.h"

/* --- Requests */

enum stack_work { STACK_WORK_BACKUP, STACK_WORK_TRIAL };

/* Requests a backup or trial of the stack. If one is in progress, the new one runs after it. */
NODISCARD int admit_stack_work(struct admit *a, const char *stack, enum stack_work work,
                               uint64_t *out_number);
/* Cancels the running backup or trial restore. `number` must be its sequence number, or 0 for any.
 * A request that is still queued cannot be cancelled. */
NODISCARD int admit_stack_work_cancel(struct admit *a, const char *stack, enum stack_work work,
                                      uint64_t number);

/* --- Reading */

/* Returns why the backup repository could not be opened with the stack's backup secrets, or "" if
 * no failure is recorded. The text is safe to show to users of every role. */
struct errmsg stack_keys_problem(const struct stack *st);

/* Returns when the stack's last restore began, or 0 if its history has none. */
wall_ns stack_restored_at(const struct stack *st);
/* Returns the time of the backup that this restore has used, or 0. */
wall_ns stack_restored_from(const struct stack *st);

/* Appends a sentence for each mount of the service that the stack's backups leave out. -ENOMEM */
NODISCARD int stack_backup_omissions(const struct store *s, const struct service_spec *spec,
                                     struct str_list *out);
/* The same for a spec that is about to be deployed. */
NODISCARD int stack_backup_warn(const struct store *s, const struct service_spec *spec,
                                struct str_list *out);

/* Appends a warning if the deploy would end the stack's backups. -ENOMEM */
NODISCARD int stack_backup_warn_of_end(const struct store *s, const char *stack,
                                       const struct stack_service_list *deploy,
                                       struct str_list *out);
/* Appends a warning if an update takes the service `live` out of its stack's backups. -ENOMEM */
NODISCARD int stack_backup_warn_of_leaving(const struct store *s, const struct service *live,
                                           const struct service_spec *spec, struct str_list *out);

/* --- The leader's jobs */

enum catalog_work { CATALOG_TEST_KEYS, CATALOG_SAVE, CATALOG_TRY, CATALOG_WORK_COUNT };

struct catalog_order {
    struct id id;                           /* the job's ID; empty if no job is needed */
    const struct backup_settings *settings; /* borrowed */
};
struct catalog_order catalog_order_of(const struct stack *st, enum catalog_work work);

struct catalog_result {
    enum catalog_work work;
    struct id id;
    const char *error; /* "": none */
    /* The ID of the backup's snapshot, or "" if no backup was saved. A job may have saved a backup
     * even though it reports an error. */
    const char *snapshot;
    /* The images that a successful backup has left to their registries, or NULL. They are stored as
     * `saving.obstacle` until the next backup begins. */
    const char *left_out;
    const char *remark;  /* about the catalog's repository, or NULL */
    wall_ns rival_at;    /* as in the stack's record */
    const char *missing; /* the same, or NULL */
    bool is_missing_new;
    const char *gap; /* of the manifest, or NULL */
};
/* Records the result of a catalog job in the stack. Does nothing if the stack no longer waits for
 * that job. */
NODISCARD int admit_catalog_result(struct admit *a, const struct stack *st,
                                   const struct catalog_result *result);

/* Copies the repository's address and host key from `settings` into the request `r`. Also adds the
 * password and credentials, from the secrets that `settings` names. Returns ERR_NOT_FOUND if such a
 * secret is missing. */
NODISCARD int catalog_request_take_keys(const struct store *s,
                                        const struct backup_settings *settings,
                                        struct catalog_request *r, struct errmsg *why);

/* Checks a client's request to read backups. If the request has no repository, password,
 * credentials or host key at all, fills them in from the stack's backup settings. */
NODISCARD int catalog_request_complete(const struct store *s, struct catalog_request *r,
                                       struct errmsg *why);

/* Builds the manifest for the backup in progress. A manifest describes the stack fully enough to
 * run it on a new cluster. The daemon adds the snapshots, image digests and certificates later. The
 * caller owns *out, also after an error. */
NODISCARD int manifest_capture(const struct store *s, const struct stack *st,
                               struct stack_manifest *out, struct errmsg *why);
/* Whether a backup succeeds without an image that `leader` cannot get. It does if a registry is
 * known to have the image, and no task of the stack uses it on a node that could supply it.
 * Returns 1, 0 or -ENOMEM. */
NODISCARD int manifest_may_lack(const struct store *s, const struct stack_manifest *m,
                                const struct node *leader, const char *image);
/* Appends the host names of the manifest's services. -ENOMEM */
NODISCARD int manifest_hosts(const struct stack_manifest *m, struct str_list *out);

/* Calls `each` for every volume left over from a trial restore, with the node that must delete it.
 * Skips nodes that are not ready. */
void trial_each_leftover(const struct store *s,
                         void (*each)(void *ctx, const struct node *n, const char *volume),
                         void *ctx);

/* --- A restore. It is a deploy whose parts have to be created first, one transaction after the other.
 * If it replaces the data of a stack that exists, it is a set of jobs on the volumes instead. */

struct restore {
    const struct catalog_request *request;
    /* admit_restore_begin() adapts the manifest in place for the deploy. */
    struct stack_manifest *manifest;
    struct catalog_answer *answer;
    bool replaces; /* set by admit_restore_begin() */
    /* A random key, used if the restore has to create the HTTPS proxy. */
    char proxy_key[2 * HTTPS_KEY_LEN + 1];
    /* The names of the temporary secrets that hold the repository's password and credentials; set
     * by admit_restore_begin(). */
    char password[48], credentials[48];
};

static inline bool restore_has_begun(const struct restore *r)
{
    return r->answer->revision != 0 || r->answer->operations.count > 0;
}

/* Validates and prepares a restore, without changing the cluster's state. Refuses the restore if
 * the checks show that it would fail. If an earlier request has already begun the same restore,
 * r->answer names that restore. */
NODISCARD int admit_restore_begin(struct admit *a, struct restore *r);
/* Appends the changes for the next step of the restore. Call it once per transaction, until
 * restore_has_begun(). */
NODISCARD int admit_restore_step(struct admit *a, struct restore *r);

#endif /* NODE_MANAGER_STACKS_BACKUP_STACK_BACKUP_H */
