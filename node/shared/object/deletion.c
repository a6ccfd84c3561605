/* Decides whether a node may delete a volume, a copy or a backup. docs/decisions/volume-sets.md
 * gives the reasons.
 *
 * Terms:
 *   - The cause is why the node considers the deletion.
 *   - The needs are the leader's answer about what the cluster uses the node's volumes for
 *     (node/manager/claims/needs.c).
 *   - A set-aside volume is data that was set aside as NAME.moved-ID, NAME.diverged-ID,
 *     NAME.copied-ID or NAME.removed-ID. It is superseded if the holder of NAME has data that makes
 *     it redundant.
 *
 * Invariants:
 *   - Deleting needs evidence: a user's command, or a newer complete copy that was seen.
 *   - The absence of a command is not evidence. A node may have joined another cluster, or its
 *     managers may have been restored from a backup that does not know the data. */
#include "node/shared/object/deletion.h"

#include <stdio.h>
#include <string.h>

/* The length of the ID suffix in a name such as NAME.moved-ID (see struct kept_name). */
#define KEPT_ID_LEN 8

FIELDS_DEFINE(volume_need, VOLUME_NEED_FIELDS);
FIELDS_DEFINE(volume_needs, VOLUME_NEEDS_FIELDS);

struct kept_name kept_name_of(const char *volume)
{
    static const char *const marks[] = {
        [KEPT_MOVED] = ".moved-",
        [KEPT_DIVERGED] = ".diverged-",
        [KEPT_COPIED] = ".copied-",
        [KEPT_REMOVED] = ".removed-",
    };
    struct kept_name kept = { KEPT_NOT, "" };
    char *dot;

    (void)snprintf(kept.of, sizeof(kept.of), "%s", volume);
    dot = strrchr(kept.of, '.');
    for (unsigned how = KEPT_MOVED; dot != NULL && how < ARRAY_LEN(marks); how++) {
        size_t len = strlen(marks[how]);

        if (strncmp(dot, marks[how], len) == 0 && strlen(dot) == len + KEPT_ID_LEN) {
            kept.how = how;
            *dot = '\0';
        }
    }
    return kept;
}

static struct volume_need need_of(const struct volume_needs *needs, const char *volume)
{
    for (size_t i = 0; needs != NULL && i < needs->list.count; i++)
        if (strcmp(needs->list.items[i].name, volume) == 0)
            return needs->list.items[i];
    return (struct volume_need){ 0 };
}

struct removed_name removed_name_of(const char *volume, const struct id *id)
{
    struct removed_name name = { "" };

    if (!id_is_none(id))
        (void)snprintf(name.text, sizeof(name.text), "%.200s.removed-%.*s", volume, KEPT_ID_LEN,
                       id->text);
    return name;
}

struct removed_name removed_name_of_image(const struct volume_needs *needs, const char *volume)
{
    const struct volume_need need = need_of(needs, volume);

    return removed_name_of(volume, &need.image);
}

const char *volume_protection(const struct volume_needs *needs, const char *volume)
{
    const struct volume_need need = need_of(needs, volume);

    if (need.has_mirror)
        return need.has_standby || need.has_backups ? "its mirror and its other protection"
                                                    : "its mirror";
    if (need.has_standby)
        return need.has_backups ? "its standby copy and its backups" : "its standby copy";
    return need.has_backups ? "its backups" : NULL;
}

/* Decides on a volume that no user has named, and that is being pruned or has expired. Returns NULL
 * if the volume may be deleted, or else the reason to keep it. */
static const char *refusal_of_volume(const struct deletion *d)
{
    const struct volume_need need = need_of(d->needs, d->volume);
    bool needs_newer = d->cause == DELETION_EXPIRED || kept_name_of(d->volume).how != KEPT_NOT;

    /* Without an answer from the leader, the node cannot tell an unused volume from one whose
     * service is merely stopped. */
    if (d->needs == NULL)
        return "no manager has confirmed that the cluster does not need it";
    /* A service needs its volume even while no container uses it, as at a scale of 0. */
    if (need.has_service)
        return "a service mounts it";
    /* Removing the volume would also end its mirror, standby copy or backups. */
    if (need.has_mirror || need.has_standby || need.has_backups)
        return "it is protected";
    /* Data that a restore has replaced is kept for a day, so that the user can undo the restore.
     * Only its expiry may delete it, not a prune. */
    if (need.is_superseded && d->cause == DELETION_PRUNED &&
        kept_name_of(d->volume).how == KEPT_DIVERGED)
        return "it is needed to undo a restore";
    /* The data of a removed volume is kept only so that the removal can be undone. Once that data
     * expires it may be deleted, even if no newer copy exists. */
    if (kept_name_of(d->volume).how == KEPT_REMOVED && !need.may_be_last)
        return d->cause == DELETION_EXPIRED
                   ? NULL
                   : "it holds the data of a removed volume, in case you want that data back";
    /* Old data of volume NAME is kept under a name such as NAME.moved-ID. Containers normally do
     * not mount it, so it looks unused even if it is the last copy. It is therefore deleted only
     * if the node that now holds NAME has newer data. */
    return need.may_be_last || (needs_newer && !need.is_superseded)
               ? "it may be the last copy of its data"
               : NULL;
}

const char *deletion_refusal(const struct deletion *d)
{
    /* Data that is empty, incomplete or still in its repository is no loss. */
    if (d->is_worthless)
        return NULL;
    switch (d->cause) {
    case DELETION_NAMED:
        return NULL;
    case DELETION_PRUNED:
    case DELETION_EXPIRED:
        return refusal_of_volume(d);
    case DELETION_COMMANDED:
        /* A command from an earlier epoch than the data comes from managers that were restored from
         * a backup, and do not know this data. A command without an epoch is obeyed. */
        return d->other != 0 && d->own > d->other ? "it is newer than the managers' record" : NULL;
    case DELETION_REPLACED:
        /* The replacement must be strictly newer. If its time is unknown (0), the data stays. */
        return d->own < d->other ? NULL : "no newer copy is complete";
    case DELETION_UNWANTED:
        break;
    }
    return "it may be the last one";
}
