/* node/manager/claims/claims.h - What the rest of the managers' code may ask about volumes. Pure.
 *
 * Only claims/, storage/ and the stacks' data/ and backup/ read or change a volume's mirror, points and backups:
 * tests/lint/storage.sh. This folder lies below the scheduler. wanted.h says what a task mounts, mounters.h who may
 * mount a volume, task_group.h which volumes belong together, and copying.h how far a copy is. */
#ifndef NODE_MANAGER_CLAIMS_CLAIMS_H
#define NODE_MANAGER_CLAIMS_CLAIMS_H

#include "node/manager/claims/copying.h"
#include "node/manager/claims/mounters.h"
#include "node/manager/claims/slot_claims.h"
#include "node/manager/claims/task_group.h"
#include "node/manager/claims/wanted.h"

/* --- Where may this task run? */

/* Returns the claim as the plan has it, or NULL. */
const struct volume *volume_named(const struct plan *p, const char *name);

/* A claim that keeps the task's slot on the task's node: a replacement could go nowhere else. NULL: none,
 * as for a task without a node, a cache, and a volume that was unbound or has moved. */
const struct volume *task_tying_volume(const struct plan *p, const struct task *t);

static inline bool task_is_tied(const struct plan *p, const struct task *t)
{
    return task_tying_volume(p, t) != NULL;
}

/* The first mirrored volume that the task mounts, or will mount once it has a node. NULL: none. */
const struct volume *task_mirrored_volume(struct plan *p, const struct task *t);

/* Whether a name without a claim may get one. It may not if
 * a node mounts a volume of that name from elsewhere. */
bool volume_may_be_claimed(const struct plan *p, const char *name);

/* Whether the claim has placed a task of that service, or found one on its holder. A claim that cannot
 * tell says yes. */
bool volume_serves(const struct volume *v, const char *service_name);

/* A live task with a node that mounts `name` as a claim would have it, of another service than that of `t`.
 * A running writer comes first, and of those the one with the largest copy. NULL: none. */
const struct task *volume_other_user(struct plan *p, const struct task *t, const char *name);

/* The size of the copy on the task's node, as far as it is listed. */
uint64_t task_copy_size(const struct plan *p, const struct task *t, const char *name);

/* True if the task runs, and may write to the volume. */
bool task_writes(struct plan *p, const struct task *t, const char *name);

/* A volume is a cache only if every service that mounts it says so. */
bool volume_is_cache(struct plan *p, const struct task *t, const struct wanted_volume *w);

/* True if the task is meant to run, its node is fine, and no task of its service waits for a node. */
bool task_is_settled(const struct store *s, const struct task *t);

/* The volume with that name on the node's own disk, as far as it has listed it; NULL: none. */
const struct node_volume *node_copy(const struct node *n, const char *name);

/* Returns `w`, with the size for its first image on `holder` if Shoal chooses that size and the volume is not
 * mirrored yet. */
struct wanted_volume mirror_size_at_first(const struct plan *p, const struct wanted_volume *w,
                                          const struct node *holder);

/* Returns the minimum size of volume `w` on any node. If Shoal chooses the size, the volume may be
 * created larger on a node with plenty of free space. */
uint64_t mirror_size_at_least(const struct wanted_volume *w);

struct stray_copy {
    const struct node *node; /* the node that has the copy; NULL if no copy was found */
    const char *name;        /* the copy's volume name, of the form NAME.copied-ID; borrowed */
    bool is_pending;         /* the copy is not yet listed by `volume ls` on its node */
};

/* Looks for a stray copy of volume `w` that must keep tasks from starting. If there is none, the
 * result's `node` is NULL. Tasks never wait for a cache, or for a volume of which each node has its
 * own directory.
 *
 * Tasks need not wait either if some node lists a volume with the original name, because they can
 * use that one. However, a copy with `is_pending` always makes them wait: the listed volume may
 * then be just the empty directory on which that copy was mounted. */
struct stray_copy stray_copy_awaited(const struct store *s, const struct wanted_volume *w);

/* Returns a text that says where the copy is and what the user can do. The caller must name the
 * volume before this text. */
struct errmsg stray_copy_advice(const struct stray_copy *c);

/* The scheduler records its answer with the next three. */

/* NULL: out of memory. */
struct volume *volume_create(struct plan *p, const char *name, const struct node *holder);

/* Makes the task's node the holder, and notes the claim in the task. Data on another node is abandoned.
 * NULL: out of memory. */
const struct volume *volume_claim_for(struct plan *p, const struct id *task_id,
                                      const struct wanted_volume *w);

/* Before a task is placed on `n`: claims the volume there and asks for its mirror, if its label says so. */
void volume_follow_label(struct plan *p, const struct wanted_volume *w, const struct node *n);

/* --- Is this volume busy? */

/* True if no task that mounts the volume gets a node: it moves, or its holder is about to put other data of
 * that name aside. */
static inline bool volume_holds_tasks(const struct volume *v)
{
    return v != NULL && (volume_is_paused(v) || volume_has_leftover_on(v, &v->node_id));
}

/* Whether the volume is mounted by a process of an earlier release, which speaks an earlier protocol. */
bool volume_has_old_mount(const struct volume *v);

/* True if a task without a node has to wait for one of its volumes. Its status then says so. */
bool task_wait_for_move(struct plan *p, const struct task *t);

/* The command of the backup job that `node` runs for the volume, or NULL. */
const struct backup_command *volume_job_on(const struct volume *v, const struct id *node);

/* Both may be NULL. */
bool volume_job_has_ended(const struct volume *before, const struct volume *after);

/* Whether its last backup job was a restore. */
bool volume_was_last_restored(const struct volume *v);

/* --- What would this loss cost? */

/* The node of the volume's mirror, or no ID. Borrowed. */
const struct id *volume_mirror_node(const struct volume *v);

/* Whether a mirror has every write that was acknowledged. */
bool volume_has_two_copies(const struct volume *v);

/* Whether it is to have a mirror, and has none in sync. Accepts NULL. */
bool volume_lacks_copy(const struct volume *v);

/* The same, while the holder reaches the mirror. */
bool volume_is_catching_up(const struct volume *v);

/* The bytes that the mirror of such a volume has yet to compare. */
uint64_t volume_left_to_copy(const struct volume *v);

/* What its last failover may have lost, or "". */
const char *volume_missing_writes(const struct volume *v);

bool volume_keeps_points(const struct volume *v);

bool stack_has_backups(const struct stack *st);

/* Whether one of them has passed a trial. */
bool stack_has_proven_backup(const struct stack *st);

/* Where the stack's backups go, or NULL. Accepts NULL. */
const struct backup_settings *stack_backup_settings(const struct stack *st);

/* Whether any volume has backups in a repository whose name begins with `prefix`. */
bool volumes_have_backups(const struct store *s, const char *prefix);

#define RECOVERY_TEXT_MAX 768
/* The failover and the restore that are possible, each followed by ", or "; else "". With `now` 0 it has
 * times instead of ages, for a text that is stored. */
void volume_recovery_text(const struct store *s, const struct volume *v, wall_ns now,
                          char out[RECOVERY_TEXT_MAX]);

/* Returns the worker of a two-node cluster if it may be running as a separate cluster, or else
 * NULL. That is the case after a known takeover. It is also suspected while the worker is down and
 * a mirrored volume's sync state is in doubt.
 *
 * Such a worker may be using the cluster's floating addresses, so the manager must not assign
 * them. */
const struct node *two_machines_rival(const struct store *s);

/* Whether node `n` is drained, and not merely for a reboot. Only such a drain moves the stored
 * copies off the node: mirrors, standby copies, and data that no other node has. `n` may be
 * NULL. */
bool drain_moves_copies(const struct store *s, const struct node *n);

/* Whether `shoal node reboot` has told the node to reboot, and has not yet seen it return. */
bool node_is_rebooting(const struct store *s, const struct id *node);

/* --- What does this volume take? */

/* Of a mirrored volume. */
struct volume_footprint {
    uint64_t size, wanted_size;
    bool has_used_relay;
    struct {
        const struct id *node; /* borrowed */
        bool is_made;
    } copies[3];
};
struct volume_footprint volume_footprint(const struct volume *v);

/* Whether the volume's tasks may start on a drained holder: its move from there has failed, or it has failed
 * over to that node. */
bool volume_outlasts_drain(const struct volume *v);

/* Whether the holder of a mirrored volume has needed a relay to reach `node`. */
bool volume_was_relayed_to(const struct volume *v, const struct id *node);

/* A mirrored volume takes its whole size and the budget of its points. A plain one takes what its
 * nodes have measured. */
uint64_t volume_disk_use(const struct volume *v);

/* --- Whose is it? */

struct volume_owner {
    bool is_own;       /* its claim or a label says that one of the asking stacks has the volume */
    const char *other; /* a stack outside those that has it; borrowed from the store; NULL: none */
    bool has_unlabelled_copy; /* a node has data of that name, and no record says whose it is */
};

/* `source` is that of a mount, and may end with the template of a task's slot.  -ENOMEM */
NODISCARD int volume_find_owner(const struct store *s, const char *source,
                                const struct str_list *stacks, struct volume_owner *out);

/* Returns 1 if a spec of one of the stacks mounts the volume already, or else 0.  -ENOMEM */
NODISCARD int volume_is_used_by(const struct store *s, const char *source,
                                const struct str_list *stacks);

/* --- For the reconcile passes */

/* After nodes have changed: sizes, volumes that were removed or are missing, and holders with a new id. */
void volumes_follow_nodes(struct plan *p);

/* Before the service is reconciled, which may forget its tasks. A claim is bound once a task has run, and
 * ends if its only task never started. Running writers claim what nobody holds. */
void volumes_follow_tasks(struct plan *p, const struct id *service_id);

/* Whether sizes of volumes are all that has changed, which moves no task. Accepts NULL. */
bool volumes_only_resized(const struct node *before, const struct node *after);

/* Logs data that was given up. True: services may have to be placed differently. */
bool volume_changed(const struct volume *before, const struct volume *after);

/* The times in the record that a clock which was ahead may have written. An event may be NULL. */
struct volume_times {
    wall_ns *events[3], *deadlines[2];
};
struct volume_times volume_times(struct volume *v);

/* Marks the volume copies on `node` as in doubt. Acts only on the worker of a two-node cluster,
 * because that worker may have continued alone as a new cluster. Call it when a node is marked down
 * without ever having reported to this manager process. */
void two_machines_doubt_copies(struct plan *p, const struct id *node);

/* Pauses the manager's node and kills its tasks, if the worker is known to have continued alone as
 * a new cluster. Also sets the worker's `has_taken_over` flag. The pause lasts at least until a
 * user removes the worker or adds a node.
 *
 * Call it for each node; it acts only when `node` is that worker. */
void two_machines_fence(struct plan *p, const struct id *node);

/* What nodes report against the work that keeps the volume's tasks stopped, each after "; "; else "". */
#define PAUSE_ERRORS_MAX 4096
void volume_pause_errors(const struct store *s, const struct volume *v, char out[PAUSE_ERRORS_MAX]);

#endif /* NODE_MANAGER_CLAIMS_CLAIMS_H */
