/* node/manager/control/stacks/backups/backups.h - Backs up whole stacks, tries their backups, and restores them:
 * docs/formats/stack-backups.md. Pure.
 *
 * stacks_pass() advances the records in the stack. The holders save and fetch the volumes. What concerns the catalog is a job
 * for the leader's daemon, which finds it with catalog_order_of() and ends it with admit_catalog_result(). A new leader
 * repeats such a job. Errors are those of admit.h. */
#ifndef NODE_MANAGER_CONTROL_STACKS_BACKUPS_BACKUPS_H
#define NODE_MANAGER_CONTROL_STACKS_BACKUPS_BACKUPS_H

#include "node/manager/control/admit/admit.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/catalog.h"

/* --- Requests */

enum stack_work { STACK_WORK_BACKUP, STACK_WORK_TRIAL };

/* Asks for the next one, which follows any that is in progress. */
NODISCARD int admit_stack_work(struct admit *a, const char *stack, enum stack_work work,
                               uint64_t *out_number);
/* `number` 0: whichever is in progress. */
NODISCARD int admit_stack_work_cancel(struct admit *a, const char *stack, enum stack_work work,
                                      uint64_t number);

/* --- Reading */

/* Why the keys that the stack's labels name are not in use, in words that every role may see; "": they have not failed. */
struct errmsg stack_keys_problem(const struct stack *st);

/* Appends a sentence for each mount of the service whose data no backup of its stack has.  -ENOMEM */
NODISCARD int stack_backup_omissions(const struct store *s, const struct service_spec *spec,
                                     struct str_list *out);

/* --- The leader's jobs */

enum catalog_work { CATALOG_TEST_KEYS, CATALOG_SAVE, CATALOG_TRY, CATALOG_WORK_COUNT };

struct catalog_order {
    struct id id;                           /* none: there is no such job */
    const struct backup_settings *settings; /* borrowed */
};
struct catalog_order catalog_order_of(const struct stack *st, enum catalog_work work);

struct catalog_result {
    enum catalog_work work;
    struct id id;
    const char *error;    /* "": none */
    const char *snapshot; /* of a backup that is saved, which may also have an error; else "" */
};
/* Appends nothing if the stack no longer has that job. */
NODISCARD int admit_catalog_result(struct admit *a, const struct stack *st,
                                   const struct catalog_result *result);

/* Copies the repository of the settings into the request, with the data of their secrets.  ERR_NOT_FOUND */
NODISCARD int catalog_request_take_keys(const struct store *s,
                                        const struct backup_settings *settings,
                                        struct catalog_request *r, struct errmsg *why);

/* Checks the request of a client. One without a repository gets that of its stack. */
NODISCARD int catalog_request_complete(const struct store *s, struct catalog_request *r,
                                       struct errmsg *why);

/* Describes the backup that is being recorded. The daemon adds the snapshots, the digests of the images and the
 * certificates. The caller owns *out, also after an error. */
NODISCARD int manifest_capture(const struct store *s, const struct stack *st,
                               struct stack_manifest *out, struct errmsg *why);
/* Appends the host names of its services.  -ENOMEM */
NODISCARD int manifest_hosts(const struct stack_manifest *m, struct str_list *out);

/* Calls `each` for the volumes that nodes have to delete, because a trial has left them. */
void trial_each_leftover(const struct store *s,
                         void (*each)(void *ctx, const struct node *n, const char *volume),
                         void *ctx);

/* --- A restore. It is a deploy whose parts have to be created first, one transaction after the other. */

struct restore {
    const struct catalog_request *request;
    struct stack_manifest
        *manifest;                 /* admit_restore_begin() turns it into what is to be deployed */
    struct catalog_answer *answer; /* has a revision once there is a deploy to follow */
    char proxy_key[2 * HTTPS_KEY_LEN + 1]; /* random, for a new proxy */
    char password[48],
        credentials[48]; /* the secrets with the request's keys; set by admit_restore_begin() */
};

/* Refuses what is known to fail, and appends nothing. If this restore has begun already, it sets the revision. */
NODISCARD int admit_restore_begin(struct admit *a, struct restore *r);
/* Appends the next transaction. The last one sets the revision. */
NODISCARD int admit_restore_step(struct admit *a, struct restore *r);

#endif /* NODE_MANAGER_CONTROL_STACKS_BACKUPS_BACKUPS_H */
