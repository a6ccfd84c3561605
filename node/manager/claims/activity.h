/* node/manager/claims/activity.h - Tells which activities (a move, a backup and so on) are
 * in progress on a volume, and which others may begin meanwhile. Pure.
 *
 * Each activity has its own fields in the volume and its own state machine. Request handlers and
 * reconcilers consult the table in activity.c before they begin an activity. To add a kind of
 * activity, add a constant here, and a row and a column to that table. */
#ifndef NODE_MANAGER_CLAIMS_ACTIVITY_H
#define NODE_MANAGER_CLAIMS_ACTIVITY_H

#include "node/manager/plan/plan.h"

#define WAS_CANCELLED "it was cancelled"

enum activity {
    ACTIVITY_MOVE,
    /* The volume is switching to its standby copy, a periodically refreshed copy on another node. A
     * switch to a mirror is instantaneous, so it does not count as an activity. */
    ACTIVITY_FAILOVER,
    ACTIVITY_ADOPTION,
    ACTIVITY_RESTORE,
    ACTIVITY_RESTORE_AS, /* a restore under another volume name */
    ACTIVITY_BACKUP,
    ACTIVITY_LISTING, /* listing the volume's backups */
    ACTIVITY_TRIAL,
    ACTIVITY_REFRESH, /* a refresh of the standby copy */
    /* The conversion to a mirrored volume. A request to change a mirror's settings also counts as
     * this activity. */
    ACTIVITY_MIRRORING,
    ACTIVITY_UNMIRRORING, /* the conversion back to an unmirrored volume */
    ACTIVITY_GROWTH,
    ACTIVITY_FSCK,
    ACTIVITY_REWIND,
    ACTIVITY_VERIFICATION,
    /* A stack clone or rollback is using one of the volume's rewind points, so that point must not
     * be deleted. */
    ACTIVITY_PIN,
    /* The volume is being filled from a rewind point of another volume. */
    ACTIVITY_CLONE,
    ACTIVITY_LASTING_COUNT,

    /* The activities below are never seen in progress: each either finishes at once or turns into
     * one of those above. So the table in activity.c has a row for each, but no column. */
    /* A move that the managers begin on their own, for example to drain a node. */
    ACTIVITY_UNASKED_MOVE = ACTIVITY_LASTING_COUNT,
    /* Stands for any work that is safe only while the volume's data is not being moved or replaced,
     * such as deleting an old copy. */
    ACTIVITY_AT_REST,
    /* Creating or growing a mirror because a label asks for it. The scheduler does this when it
     * places a task that mounts the volume. */
    ACTIVITY_LABELLED_SIZE,
    ACTIVITY_STANDBY_CHANGE,
    /* A change of how long rewind points are kept. */
    ACTIVITY_POINTS_CHANGE,
    /* A user's request to delete surplus rewind points now. After the retention limits are lowered,
     * such points are otherwise kept for a while. */
    ACTIVITY_POINTS_FREEING,
    ACTIVITY_UNBINDING,
    ACTIVITY_COUNT
};

/* The activities before ACTIVITY_PIN are shown to users as separate operations. ACTIVITY_PIN and
 * ACTIVITY_CLONE are only steps of a deploy. */
#define ACTIVITY_OPERATION_COUNT ACTIVITY_PIN

/* What happens to a new activity while another is in progress. */
enum encounter {
    ENCOUNTER_BESIDE, /* both run at the same time */
    ENCOUNTER_QUEUED, /* the request is stored, and the work begins afterwards */
    /* The new activity begins. The one in progress is ended, or is restarted later. */
    ENCOUNTER_DISPLACES,
    /* The new activity cannot begin: a user's request is refused, and a reconciler retries
     * later. */
    ENCOUNTER_WAITS,
};

bool volume_is_doing(const struct volume *v, enum activity a);

struct activity_id {
    char text[VOLUME_NAME_LEN_MAX + 48];
};

/* Returns the operation ID that users see for an activity in progress. */
struct activity_id activity_id(const struct volume *v, enum activity a);

/* Returns the state of the step that replaces the volume's files. This is the last step of an
 * in-place restore and of `shoal volume adopt`. Returns NULL if neither is in progress. */
const struct installation *volume_installation(const struct volume *v);

/* Returns what happens if the activity `wanted` is requested while the activity `present` is in
 * progress. The answer comes from the table in activity.c. However, ENCOUNTER_DISPLACES becomes
 * ENCOUNTER_WAITS once it is too late to interrupt `present`. */
enum encounter activity_meets(const struct store *s, const struct volume *v, enum activity wanted,
                              enum activity present);

bool volume_may_begin(const struct store *s, const struct volume *v, enum activity wanted);

/* Fails with ERR_CONFLICT if activity `wanted` may not begin now. `why` then says what the volume
 * is busy with, such as "the volume is being moved". */
NODISCARD int volume_check_begin(const struct store *s, const struct volume *v,
                                 enum activity wanted, struct errmsg *why);

/* Like volume_check_begin(), but for an activity `own` that is already in progress. Only the other
 * activities can cause ERR_CONFLICT; `own` does not conflict with itself. */
NODISCARD int volume_check_continue(const struct store *s, const struct volume *v,
                                    enum activity own, struct errmsg *why);

#endif /* NODE_MANAGER_CLAIMS_ACTIVITY_H */
