/* node/manager/storage/volumes/impl.h - Declares what the files of this folder share: groups of volumes,
 * and the interface between the machines and the code that steps them. */
#ifndef NODE_MANAGER_STORAGE_VOLUMES_IMPL_H
#define NODE_MANAGER_STORAGE_VOLUMES_IMPL_H

#include "base/time/timer_scale.h"
#include "node/manager/claims/activity.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/task_group.h"
#include "node/manager/plan/due.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/fit.h"
#include "node/manager/storage/backup/backup_jobs.h"
#include "node/manager/storage/volumes/copies.h"

/* `ids` may be NULL. */
static inline bool is_among(const struct id_list *ids, const struct id *id)
{
    for (size_t i = 0; ids != NULL && i < ids->count; i++)
        if (id_equal(&ids->items[i], id))
            return true;
    return false;
}

#define COPY_RETRY_NS          ((int64_t)timer_scaled(60 * NS_PER_S))
#define GIVE_WAY_NS            (300 * (int64_t)NS_PER_S) /* a copy or backup that waits longer has failed */
#define DRAIN_FAILED_STOPS_MAX 5

#define STAY 0 /* no machine enters the phase of that number by its own decision */

/* The decisions of one kind of work. copies.c asks for them, and passes each volume ready for editing. */
struct machine {
    /* Returns the phase to enter, STAY, or an error that `why` explains. A group takes the least of its
     * volumes' answers: one failure fails all, and none goes on before the others. */
    int (*decide)(struct plan *p, const struct volume *v, struct errmsg *why);
    /* May still refuse the phase that all volumes of a group are ready for. NULL: it never does. */
    int (*confirm)(struct plan *p, const struct group *g, int phase, struct errmsg *why);
    /* Checks the machine's invariants just before `enter`, and refuses the plan if the phase would cost
     * data: see plan/invariants.h. NULL: the machine changes no data. */
    void (*check_entry)(struct plan *p, const struct volume *v, int phase);
    void (*enter)(struct plan *p, struct volume *v, int phase);
    void (*fail)(struct plan *p, struct volume *v, const char *error);
    /* Takes the report that the phase waits for. `error` names the node, and is "" after a success. */
    void (*reported)(struct plan *p, struct volume *v, const struct copy_report *r,
                     const char *error);
};

extern const struct machine move_machine, standby_machine, backup_machine, trial_machine;

/* admission.c: finds the volume and the node, which may be "", and makes a transaction of what `ask` plans. */
typedef int (*volume_request)(struct plan *p, const struct volume *v, const struct node *n,
                              const void *ctx, struct errmsg *why);
NODISCARD int admit_on_volume(struct admit *a, const char *name, const char *node,
                              volume_request ask, const void *ctx);

/* copies.c */
void copy_enter(struct plan *p, struct volume_copy *c, enum copy_phase phase);
/* Call it before a restore or adoption fails, whose node is `node`. If that was removed while it rewrote the
 * volume, the volume is missing from then on. */
void copies_note_lost_install(struct plan *p, struct volume *v, const struct id *node);
/* Whether that may be called for a node that is only down. */
bool copies_may_give_up_install(struct plan *p, const struct volume *v, const struct id *node);

/* Returns a volume to its point from before an installation that was not completed. No task runs until then. */
bool rewind_may_take_back(const struct volume *v);
void rewind_take_back(struct plan *p, struct volume *v);
void copy_set_error(struct plan *p, char **error, const char *text);

/* drain.c */
bool claim_is_cache(const struct store *s, const struct volume *v);
/* Whether every volume of the group has data and is free to move. */
bool group_is_idle(const struct plan *p, const struct group *g);

/* spread.c: begins to move a member that shares its node, if another node has fewer. */
void members_spread(struct plan *p);

/* group.c */
/* The volumes whose refresh or job is in `set`; if that is none, `v` alone. */
struct group group_by_set(struct plan *p, const struct volume *v, const struct volume_set *set);
/* A new set for the group; none for a single volume. */
struct volume_set set_for(struct plan *p, const struct group *g);
/* Fails if a volume has left the set. */
NODISCARD int check_set(struct plan *p, const struct volume *v, const struct volume_set *set,
                        struct errmsg *why);
struct group group_by_move(struct plan *p, const struct id *move_id);
/* Returns a volume of the group for editing; NULL after the last, or if memory is short. */
struct volume *group_edit(struct plan *p, const struct group *g, size_t index);
/* Checks that the activity `wanted` may begin on every volume of the group. `why` names the volume
 * at fault, unless that is the group's first volume. */
NODISCARD int group_check_begin(const struct plan *p, const struct group *g, enum activity wanted,
                                struct errmsg *why);
int64_t group_max_pause(const struct plan *p, const struct group *g);
/* Fails unless the node is up and can take part in a copy. Accepts NULL, for a removed node. */
NODISCARD int check_copies(const struct node *n, struct errmsg *why);
/* Fails unless the scheduler's filters let the group's tasks onto the node. */
NODISCARD int check_fit(struct plan *p, const struct group *g, const struct node *n,
                        enum fit_question question, struct errmsg *why);
/* As check_copies(), and fails unless the node can take the group and its tasks. A full disk or a taken host port
 * does not count: the copy is still worth having. */
NODISCARD int check_target(struct plan *p, const struct group *g, const struct node *n,
                           struct errmsg *why);
/* As check_target(), for a node that gets the group's mirrored volumes as images, and so must mount them. A
 * restore, an adoption and a standby copy bring plain files instead. */
NODISCARD int check_mounting_target(struct plan *p, const struct group *g, const struct node *n,
                                    struct errmsg *why);
/* As check_mounting_target(), and fails unless the tasks would start there at once. */
NODISCARD int check_move_target(struct plan *p, const struct group *g, const struct node *n,
                                struct errmsg *why);

/* move.c */
#define MOVE_HANDED_OVER (PHASE_INSTALLING + 1) /* a last phase that is never stored */
bool volume_has_tasks(const struct plan *p, const struct volume *v); /* on its holder */
bool volume_has_source(const struct plan *p,
                       const struct volume *v); /* its holder is up, and can read the data */
struct id move_begin(struct plan *p, const struct group *g, const struct volume_move *like);

/* adopt.c */
int adoption_decide(const struct plan *p, const struct volume *v, struct errmsg *why);
void adoption_failed(struct plan *p, struct volume *v);

/* installation.c */
struct installation installation_begin(struct plan *p, const struct volume *v,
                                       const struct id *node);
void installation_note_need(struct plan *p, const struct volume *v, const struct copy_report *r);
/* Returns true if the mirrored volume was too small for the files of a restore or `volume adopt`,
 * but has now grown enough or is about to. */
bool installation_gets_room(const struct volume *v);
/* Checks that the files of a restore or `shoal volume adopt` fit into the volume. Returns 1 if they
 * fit, 0 if the volume has to grow first, or ERR_CONFLICT if it cannot grow. */
NODISCARD int installation_check_room(const struct volume *v, struct errmsg *why);
/* Whether a running restore or `shoal volume adopt` may be paused to unmount and enlarge the
 * volume. The holder writes no files into the volume during that pause. */
bool installation_may_remount(const struct plan *p, const struct volume *v);
void installation_reconcile(struct plan *p, const struct volume *v);

/* drain.c, standby.c */
const struct node *standby_choose_node(struct plan *p,
                                       const struct volume *v); /* NULL: none suits */
/* For a standby node that is drained or lost; NULL: the copy has to stay, and `why` says why. */
const struct node *standby_choose_successor(struct plan *p, const struct volume *v,
                                            struct errmsg *why);
void standby_replace_lost(struct plan *p, const struct volume *v);
void standby_forget_copy(struct plan *p, struct volume *v, const struct id *copy_id);
void drain_volume(struct plan *p, const struct volume *v);
/* Returns the target for the group of `v`, or NULL with the reason in `why`. It is none of `leaving`,
 * which may be NULL. */
const struct node *drain_choose_target(struct plan *p, const struct group *g,
                                       const struct volume *v, const struct id_list *leaving,
                                       struct errmsg *why);
void standby_return_to_former(struct plan *p, struct volume *v); /* `v` must have a former copy */
void standby_leave_holder(struct plan *p, struct volume *v, const struct id *former);
void standby_follow_holder(struct plan *p, struct volume *v, const struct id *former);

/* earlier_backups.c. `v` is being edited in `p`, and has its backups from labels. */
void earlier_backups_configure(struct plan *p, struct volume *v, const struct backup_settings *s);
void earlier_backups_list(struct plan *p, struct volume *v);
void earlier_backups_drop_listing(struct volume *v);

/* backup_keys.c
 *
 * backup_keys_follow() tests any new keys (password, credentials, SSH host key) in the backup
 * settings `wanted`. Until the test succeeds, each call replaces the keys in `wanted` with the old
 * ones. The plan owns the substituted strings.
 *
 * `v` must come from plan_edit_volume(), and its backups must be configured by labels. */
void backup_keys_follow(struct plan *p, struct volume *v, struct backup_settings *wanted);
void backup_keys_forget(struct volume *v);

/* backup_jobs.c */
/* Whether the volume's data has been lost or replaced since its backups were made. */
bool backup_has_other_data(const struct volume *v);
/* Returns the volumes to back up together, starting with `v`. Another volume is included if it
 * shares tasks with `v` and can be backed up. */
struct group group_by_backups(struct plan *p, const struct volume *v);
/* Copies `like`, and adds the ids of the secrets and what the volume knows. */
NODISCARD int backup_begin(struct plan *p, const struct id *volume, enum backup_step step,
                           const struct id *node, const struct backup_command *like,
                           struct errmsg *why);
/* Also of the other volumes of its tasks that have backups. */
NODISCARD int backup_begin_saving(struct plan *p, const struct volume *v, struct errmsg *why);
/* Makes one set of the jobs that the volumes have. */
void backup_join(struct plan *p, const struct group *g);
void backup_drop_job(struct volume *v); /* without a result */
/* An error of the next function, and of a job. A stack's backup then begins again. */
#define BACKUP_MET_GROWTH "it is unmounted while it grows; try again in a moment"
NODISCARD int backup_check_source(const struct plan *p, const struct volume *v, struct errmsg *why);
/* Begins a backup that is due, or ends a claim that was made only for a job. True: the claim is removed. */
bool backup_follow_schedule(struct plan *p, const struct volume *v);

/* backup_requests.c */
NODISCARD int backup_claim_for_job(struct plan *p, const char *name, struct volume **out,
                                   struct errmsg *why);

/* trial.c */
void trial_follow_schedule(struct plan *p, const struct volume *v);
void trial_cancel(struct plan *p, const struct volume *v); /* if one runs; it stays due */

#endif /* NODE_MANAGER_STORAGE_VOLUMES_IMPL_H */
