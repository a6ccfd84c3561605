/* node/manager/stacks/backup/impl.h - Internal declarations for stack backups. Functions
 * that return int may fail with -ENOMEM. */
#ifndef NODE_MANAGER_STACKS_BACKUP_IMPL_H
#define NODE_MANAGER_STACKS_BACKUP_IMPL_H

#include "base/time/timer_scale.h"
#include "node/manager/stacks/backup/stack_backup.h"
#include "node/manager/stacks/impl.h"
#include "node/manager/storage/hooks.h"

#define BACKUP_RETRY_NS ((int64_t)timer_scaled(300 * NS_PER_S))
/* How often the leader checks on a backup or trial restore that is in progress. */
#define BACKUP_WATCH_NS ((int64_t)NS_PER_S)

/* The working state of one pass, which updates the backup state of one stack. */
struct backup_pass {
    struct admit *a;
    /* A private copy of the stack's record. The pass edits it to produce the next version. */
    struct stack st;
    wall_ns due; /* when the next pass must run */
};

/* --- stack_backup.c */

/* Returns true if `when` has been reached. Otherwise schedules a pass for that time. */
bool backups_are_due(struct backup_pass *b, wall_ns when);

/* --- settings.c */

/* Returns the service whose labels hold the stack's backup settings, or NULL. */
const struct service *settings_find_service(const struct store *s, const struct stack *st);
NODISCARD int settings_follow(struct backup_pass *b);
NODISCARD int settings_end_test(struct backup_pass *b, const char *error);

/* --- saving.c */

NODISCARD int saving_advance(struct backup_pass *b);
/* Fails while a scheduled backup would make a shared volume's older data the stack's newest. */
NODISCARD int saving_check_outdated(const struct store *s, const struct stack *st,
                                    struct errmsg *why);
NODISCARD int saving_end(struct backup_pass *b, const char *error, const char *snapshot,
                         bool has_gap);
NODISCARD int saving_drop_content(struct admit *a, const struct stack_saving *saving);

/* --- trial.c */

NODISCARD int stack_trial_advance(struct backup_pass *b);
NODISCARD int stack_trial_end(struct backup_pass *b, const char *error);
/* Removes the temporary stack `st` once its trial restore (a test of a backup) has ended. Each call
 * does one step of the removal. */
NODISCARD int stack_trial_clean(struct admit *a, const struct stack *st);

/* --- manifest.c */

/* Describes one network, secret or config of a backup. All pointers refer to memory that the
 * backup's manifest owns. */
struct manifest_part {
    unsigned kind;
    const void *spec;
    char **name;
    struct str_map *labels;
    const struct bytes *data; /* NULL for a network */
};
/* Sets *out to the manifest's part at `index`. Returns false if `index` is past the end. */
bool manifest_part_at(const struct stack_manifest *m, size_t index, struct manifest_part *out);
NODISCARD int manifest_add_part(struct stack_manifest *m, unsigned kind,
                                const void *spec); /* copies `spec` */
/* Extends the manifest with the networks, secrets and configs that `spec` uses. Returns
 * ERR_NOT_FOUND if `spec->task` refers to a missing secret or config. */
NODISCARD int manifest_add_references(const struct store *s, const struct service_spec *spec,
                                      struct stack_manifest *m, struct errmsg *why);

/* --- omissions.c */

/* Whether the mount leads to a folder or share of the host, which a disaster takes away. */
bool omissions_is_of_host(const struct mount *m);
/* Names in the manifest what the service mounts and the manifest's volumes lack. */
NODISCARD int omissions_record(const struct store *s, const struct service_spec *spec,
                               struct stack_manifest *m);

/* --- restore.c */

/* Adds the request's password and credentials to the manifest, as temporary secrets. */
NODISCARD int restore_add_keys(struct admit *a, struct restore *r);
struct backup_settings restore_settings(struct restore *r); /* with those secrets; borrows */
/* Compares two passwords or two sets of credentials. White space is ignored, because a password
 * manager may have changed the line endings. */
bool restore_is_same_key(const struct bytes *a, const struct bytes *b);

/* --- replace.c: as admit_restore_begin() and admit_restore_step(), for a stack that exists */

NODISCARD int restore_begin_replacing(struct admit *a, struct restore *r);
NODISCARD int restore_step_replacing(struct admit *a, struct restore *r);

/* Fails if the backup lacks data, unless the request has chosen it by its time. */
NODISCARD int restore_check_gap(struct admit *a, const struct restore *r);

/* --- adapt.c: these change the manifest of a restore, and add warnings to its answer */

/* Mounts the restored volumes in place of the folders and of the other nodes' volumes that they were saved from. */
NODISCARD int adapt_mounts(struct restore *r, struct errmsg *why);
NODISCARD int adapt_to_copy(struct restore *r, struct errmsg *why);
NODISCARD int adapt_to_nodes(const struct store *s, struct restore *r);

/* --- homes.c */

/* Sets `home` and `installed_as` in the manifest's volumes. */
NODISCARD int homes_choose(const struct store *s, struct stack_manifest *m);

/* --- proxy.c: the HTTPS proxy of a stack that has host names */

NODISCARD int proxy_capture(const struct store *s, struct stack_manifest *m, struct errmsg *why);
/* Creates the HTTPS proxy for a restored stack, or adds the backup's certificates to the existing
 * proxy. Does nothing if the existing proxy already has those certificates. */
NODISCARD int proxy_restore(struct admit *a, const struct restore *r);

#endif /* NODE_MANAGER_STACKS_BACKUP_IMPL_H */
