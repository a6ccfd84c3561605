/* Decides whether an activity on a volume, such as a move or a backup, may begin while another
 * activity is in progress. */
#include "node/manager/claims/activity.h"

#include <stdio.h>

#include "base/err.h"
#include "node/manager/claims/slot_claims.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"

/* Says what happens when a new activity (the row) is requested while another (the column) is in
 * progress. The letters stand for the values of enum encounter:
 *
 *     .  both run at the same time
 *     q  the new activity is queued
 *     d  the new activity displaces the one in progress
 *     w  the new activity is refused for now, and has to wait */
/* clang-format off */
static const char table[ACTIVITY_COUNT][2 * ACTIVITY_LASTING_COUNT] = {
    /*                           move
     *                           | failover
     *                           | | adoption
     *                           | | | restore
     *                           | | | | restore as
     *                           | | | | | backup
     *                           | | | | | | listing
     *                           | | | | | | | trial
     *                           | | | | | | | | refresh
     *                           | | | | | | | | | mirroring
     *                           | | | | | | | | | | unmirroring
     *                           | | | | | | | | | | | growth
     *                           | | | | | | | | | | | | fsck
     *                           | | | | | | | | | | | | | rewind
     *                           | | | | | | | | | | | | | | verification
     *                           | | | | | | | | | | | | | | | pin
     *                           | | | | | | | | | | | | | | | | clone */
    [ACTIVITY_MOVE] =           "d w d d . . . . d w d d d d . . w",
    [ACTIVITY_FAILOVER] =       "w w w d . . . . d . . . . . . . w",
    [ACTIVITY_ADOPTION] =       "w w w w w w w d d . . . . w . . w",
    [ACTIVITY_RESTORE] =        "w w w w w d w d d . . . . w . . w",
    [ACTIVITY_RESTORE_AS] =     "w w w w w w w d . . . . . w . . w",
    [ACTIVITY_BACKUP] =         "w w w w w w w d . . . . . w . . w",
    [ACTIVITY_LISTING] =        ". . . w w w w d . . . . . . . . .",
    [ACTIVITY_TRIAL] =          ". . w w w w w w . . . . . . . . w",
    [ACTIVITY_REFRESH] =        "w w w w . . . . w . . . . . . . w",
    [ACTIVITY_MIRRORING] =      "w w w w . . . . . . w . . . . . w",
    [ACTIVITY_UNMIRRORING] =    "q q q q . . . . . . . . . q . q w",
    [ACTIVITY_GROWTH] =         "w w . . . . . . . . w . . q . . w",
    [ACTIVITY_FSCK] =           "w w w w . . . . . . w . . q . . w",
    [ACTIVITY_REWIND] =         "w w w w . . . . . . w . . w . . w",
    [ACTIVITY_VERIFICATION] =   ". . . . . . . . . . . . . . . . w",
    [ACTIVITY_PIN] =            ". . . . . . . . . . w . . . . . w",
    [ACTIVITY_CLONE] =          "w w w w w w w w w w w w w w w w w",
    [ACTIVITY_UNASKED_MOVE] =   "w w w w . . . . d w d d d w . . w",
    [ACTIVITY_AT_REST] =        "w w w w . . . . . . . . . . . . w",
    [ACTIVITY_LABELLED_SIZE] =  "w w . . . . . . . . . . . q . . w",
    [ACTIVITY_STANDBY_CHANGE] = ". w . . . . . . d . . . . . . . w",
    [ACTIVITY_POINTS_CHANGE] =  ". . . . . . . . . . . . . w . w w",
    [ACTIVITY_POINTS_FREEING] = ". . . . . . . . . . . . . w . q w",
    [ACTIVITY_UNBINDING] =      ". . w d . . . . . . . . . . . . w",
};
/* clang-format on */

static const struct {
    const char *doing; /* follows the words "the volume" in error messages */
    /* Users see the activity under the operation ID KIND:VOLUME, or KIND:VOLUME:INSTANCE. */
    const char *kind, *instance;
} names[ACTIVITY_LASTING_COUNT] = {
    [ACTIVITY_MOVE] = { "is being moved", "move", "" },
    [ACTIVITY_FAILOVER] = { "is failing over", "failover", "" },
    [ACTIVITY_ADOPTION] = { "is adopting another volume's data", "move", "" },
    [ACTIVITY_RESTORE] = { "is being restored", "restore", "" },
    [ACTIVITY_RESTORE_AS] = { "is being restored under another name", "restore", "" },
    [ACTIVITY_BACKUP] = { "is being backed up", "backup", "" },
    /* `instance` is NULL here, so activity_id() uses the ID of the backup job in its place. */
    [ACTIVITY_LISTING] = { "is busy with a request to list its backups", "backup", NULL },
    [ACTIVITY_TRIAL] = { "is busy with a trial restore of a backup", "trial", "" },
    [ACTIVITY_REFRESH] = { "is being copied to its standby node", "standby", "" },
    [ACTIVITY_MIRRORING] = { "is being converted to a mirrored volume", "mirror", "" },
    [ACTIVITY_UNMIRRORING] = { "is being converted to an unmirrored volume", "mirror", "off" },
    [ACTIVITY_GROWTH] = { "is growing", "mirror", "" },
    [ACTIVITY_FSCK] = { "is having its file system checked", "mirror", "fsck" },
    [ACTIVITY_REWIND] = { "is being rewound", "mirror", "rewind" },
    [ACTIVITY_VERIFICATION] = { "is being verified", "mirror", "verify" },
    [ACTIVITY_PIN] = { .doing = "is in use by a stack clone or rollback" },
    [ACTIVITY_CLONE] = { .doing = "is still receiving its data from `shoal stack clone`" },
};

static bool has_job(const struct volume *v, enum backup_step step)
{
    return v->backup.job != NULL && v->backup.job->step == step;
}

bool volume_is_doing(const struct volume *v, enum activity a)
{
    const struct volume_mirror *m = volume_is_mirrored(v) ? v->mirror : NULL;

    switch ((int)a) {
    case ACTIVITY_MOVE:
        return v->move != NULL && !v->move->is_failover && !volume_is_adopting(v);
    case ACTIVITY_FAILOVER:
        return v->move != NULL && v->move->is_failover;
    case ACTIVITY_ADOPTION:
        return volume_is_adopting(v);
    case ACTIVITY_RESTORE:
        return volume_is_restored(v);
    case ACTIVITY_RESTORE_AS:
        return has_job(v, BACKUP_COPYING);
    case ACTIVITY_BACKUP:
        return has_job(v, BACKUP_SAVING);
    case ACTIVITY_LISTING:
        return has_job(v, BACKUP_LISTING);
    case ACTIVITY_TRIAL:
        return volume_is_tried(v);
    case ACTIVITY_REFRESH:
        return v->standby != NULL && v->standby->copy.phase != PHASE_IDLE;
    case ACTIVITY_MIRRORING:
        return m != NULL && m->phase != MIRROR_ON && !mirror_copy_is_made(&m->set.holder);
    case ACTIVITY_UNMIRRORING:
        return m != NULL && (m->size == 0 || m->phase == MIRROR_EXTRACTING);
    case ACTIVITY_GROWTH:
        return m != NULL && (m->size > m->set.size || m->growth != GROWTH_NONE);
    case ACTIVITY_FSCK:
        return m != NULL && m->fsck_due != 0;
    case ACTIVITY_REWIND:
        return mirror_is_rewound(m);
    case ACTIVITY_VERIFICATION:
        return m != NULL && m->is_verifying;
    case ACTIVITY_PIN:
        return m != NULL && m->points.pins.count > 0;
    case ACTIVITY_CLONE:
        return v->clone.action != COPY_KEEP;
    default:
        return false;
    }
}

struct activity_id activity_id(const struct volume *v, enum activity a)
{
    const char *of_job = v->backup.job == NULL ? "" : v->backup.job->id.text;
    const char *instance = names[a].instance != NULL ? names[a].instance : of_job;
    struct activity_id id;

    (void)snprintf(id.text, sizeof(id.text), "%s:%s%s%s", names[a].kind, v->name,
                   instance[0] == '\0' ? "" : ":", instance);
    return id;
}

const struct installation *volume_installation(const struct volume *v)
{
    if (volume_is_restored(v))
        return &v->backup.job->installation;
    return volume_is_adopting(v) ? &v->move->installation : NULL;
}

/* Returns the node that is putting restored files into the volume. Returns NULL if no restore is at
 * that stage, or if the node has been removed. */
static const struct node *installing_node(const struct store *s, const struct volume *v)
{
    return has_job(v, BACKUP_INSTALLING) ? store_node(s, &v->backup.job->node_id) : NULL;
}

/* Returns whether it is too late to interrupt the activity `present`:
 *   - A move or restore must finish once a node starts to put the new files in place. The old files
 *     may already be gone.
 *   - Work on a mirror, such as removing it, must finish once the volume's tasks are being stopped.
 *     After an interruption, the managers would not know whether the volume is mounted. */
static bool has_gone_too_far(const struct store *s, const struct volume *v, enum activity present)
{
    if (present <= ACTIVITY_ADOPTION)
        return v->move->copy.phase == PHASE_INSTALLING;
    if (present == ACTIVITY_RESTORE)
        return installing_node(s, v) != NULL;
    return present >= ACTIVITY_MIRRORING && v->mirror->phase != MIRROR_ON;
}

enum encounter activity_meets(const struct store *s, const struct volume *v, enum activity wanted,
                              enum activity present)
{
    if (!volume_is_doing(v, present))
        return ENCOUNTER_BESIDE;
    /* A deploy that has pinned a rewind point may rewind the volume, even if a user has asked to
     * remove the mirror. That removal waits for the deploy to release the pin. If the deploy's
     * rewind also waited for the removal, neither would ever finish. */
    if (wanted == ACTIVITY_REWIND && present == ACTIVITY_UNMIRRORING &&
        volume_is_doing(v, ACTIVITY_PIN))
        return ENCOUNTER_BESIDE;
    switch (table[wanted][2 * (size_t)present]) {
    case '.':
        return ENCOUNTER_BESIDE;
    case 'q':
        return ENCOUNTER_QUEUED;
    case 'd':
        return has_gone_too_far(s, v, present) ? ENCOUNTER_WAITS : ENCOUNTER_DISPLACES;
    default:
        return ENCOUNTER_WAITS;
    }
}

/* Returns the first activity in progress that blocks `wanted`, ignoring `except`. Returns
 * ACTIVITY_COUNT if there is none. */
static enum activity find_blocker(const struct store *s, const struct volume *v,
                                  enum activity wanted, enum activity except)
{
    for (enum activity present = 0; present < ACTIVITY_LASTING_COUNT; present++)
        if (present != except && activity_meets(s, v, wanted, present) == ENCOUNTER_WAITS)
            return present;
    return ACTIVITY_COUNT;
}

static int explain(const struct store *s, const struct volume *v, enum activity blocker,
                   struct errmsg *why)
{
    const struct node *n = blocker == ACTIVITY_RESTORE ? installing_node(s, v) : NULL;

    if (blocker == ACTIVITY_COUNT)
        return 0;
    /* The cppcheck warning below is a false alarm: find_blocker() returns either ACTIVITY_COUNT or
     * a valid index into names[]. */
    if (blocker >= ACTIVITY_OPERATION_COUNT)
        return errmsg_set(
            why, ERR_CONFLICT,
            "the volume %s. Wait for that operation to finish (see `shoal operation ls`)",
            names[blocker].doing); /* cppcheck-suppress arrayIndexOutOfBoundsCond */
    if (n != NULL && node_is_down(n))
        return errmsg_set(why, ERR_CONFLICT,
                          "the volume is being restored on node %.64s, which is down; wait for "
                          "that node, or remove it with `shoal node rm %.64s`",
                          node_name(n), node_name(n));
    return errmsg_set(why, ERR_CONFLICT,
                      "the volume %s. Wait for that operation to finish (see `shoal operation "
                      "ls`), or stop it with `shoal operation cancel %s`",
                      names[blocker].doing, activity_id(v, blocker).text);
}

static bool is_beyond_folder(const struct volume *v, enum activity wanted)
{
    return volume_is_folder(v) && wanted != ACTIVITY_UNBINDING && wanted != ACTIVITY_AT_REST;
}

bool volume_may_begin(const struct store *s, const struct volume *v, enum activity wanted)
{
    return !is_beyond_folder(v, wanted) &&
           find_blocker(s, v, wanted, ACTIVITY_COUNT) == ACTIVITY_COUNT;
}

int volume_check_begin(const struct store *s, const struct volume *v, enum activity wanted,
                       struct errmsg *why)
{
    if (is_beyond_folder(v, wanted))
        return errmsg_set(why, ERR_CONFLICT,
                          "%.200s is a folder of %.64s, which Shoal does not copy; %s",
                          slot_folder_path(v->name), v->node_name, folder_way_out(v));
    return explain(s, v, find_blocker(s, v, wanted, ACTIVITY_COUNT), why);
}

int volume_check_continue(const struct store *s, const struct volume *v, enum activity own,
                          struct errmsg *why)
{
    return explain(s, v, find_blocker(s, v, own, own), why);
}
