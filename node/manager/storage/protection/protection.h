/* node/manager/storage/protection/protection.h - Gives the volumes of a service the backups, standby copies and
 * mirrors that its labels ask for: docs/guides/backups.md. Pure. */
#ifndef NODE_MANAGER_STORAGE_PROTECTION_PROTECTION_H
#define NODE_MANAGER_STORAGE_PROTECTION_PROTECTION_H

#include "node/manager/claims/wanted.h"
#include "node/manager/plan/plan.h"
#include "node/manager/storage/requests.h"
#include "node/shared/object/stack.h"
#include "node/shared/object/volume_mirror.h"

/* The error message for a new backup password or credentials that do not work. It is a printf
 * format that takes the cause. */
#define KEYS_FAIL                                                                                 \
    "the new password or credentials do not open the backup repository (%.200s). Go back to the " \
    "previous password or credentials, or add the new password to the repository with "           \
    "`restic key add`"

/* --- The labels: protection_labels.c. No error quotes a sensitive value. */

bool protection_is_asked(const struct service_spec *spec);
/* Whether the spec's backup labels configure backups of the whole stack. */
bool protection_is_of_stack(const struct service_spec *spec);
bool protection_differs(const struct service_spec *a, const struct service_spec *b);

/* Whether the command of a hook or trial of `v` may run in a container of that service. One that came from the
 * label `key` may run only in a service that has it, because another may have more rights than its author. */
bool protection_may_run(const struct volume *v, const char *key, const char *command,
                        const struct service_spec *spec);

/* Fails unless the labels can be applied to all named volumes of the service.  ERR_INVALID */
NODISCARD int protection_check(struct plan *p, const struct service *s, struct errmsg *why);
/* *out borrows from the service and the store.  ERR_INVALID */
NODISCARD int protection_read_backups(struct plan *p, const struct service *s,
                                      struct backup_settings *out, struct errmsg *why);

/* What the labels of the volume's mounts ask for. If they disagree, sync wins. */
enum write_mode protection_write_mode(struct plan *p, const struct volume *v);

/* Whether any replica of the service keeps data in the volume. */
bool protection_has_data_in(struct plan *p, const struct service *s, const struct volume *v);

/* Whether the service's labels would apply to the volume, once any replica has used it. */
bool protection_may_reach(struct plan *p, const struct service *s, const struct volume *v);

/* Returns the mount whose labels decide the volume's mirror once these services exist, or zeros. */
struct wanted_volume protection_mirror_wanted_by(struct plan *p,
                                                 const struct stack_service_list *services,
                                                 const struct volume *v);

/* Whether Shoal chooses the mirrored volume's size automatically, because no label fixes it. */
bool protection_chooses_size(struct plan *p, const struct volume *v);

/* --- Requests */

/* Call it before a user's request about the backups of `v`, whose first step is `step`. */
void protection_before_backup(struct plan *p, const struct volume *v, enum backup_step step,
                              const struct backup_request *r);
void protection_before_standby(struct plan *p, const struct volume *v);
/* Ends what commands have overridden.  ERR_CONFLICT: no label is about `v` */
NODISCARD int protection_request(struct plan *p, const struct volume *v, struct errmsg *why);

/* --- Reconcile passes. Call it after the reports, and before the jobs take their steps. */
void protection_reconcile(struct plan *p);

#endif /* NODE_MANAGER_STORAGE_PROTECTION_PROTECTION_H */
