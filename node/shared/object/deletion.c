/* Decides whether a node may delete a volume, a copy or a backup. */
#include "node/shared/object/deletion.h"

#include <stdio.h>
#include <string.h>

#define KEPT_ID_LEN 8

FIELDS_DEFINE(volume_need, VOLUME_NEED_FIELDS);
FIELDS_DEFINE(volume_needs, VOLUME_NEEDS_FIELDS);

struct kept_name kept_name_of(const char *volume)
{
    static const char *const marks[] = {
        [KEPT_MOVED] = ".moved-", [KEPT_DIVERGED] = ".diverged-", [KEPT_COPIED] = ".copied-"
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

static const char *refusal_of_volume(const struct deletion *d)
{
    const struct volume_need need = need_of(d->needs, d->volume);
    bool needs_newer = d->cause == DELETION_EXPIRED || kept_name_of(d->volume).how != KEPT_NOT;

    if (d->needs == NULL)
        return "no manager has confirmed that the cluster does not need it";
    if (need.has_service)
        return "a service mounts it";
    if (need.has_mirror || need.has_standby || need.has_backups)
        return "it is protected";
    if (need.is_superseded && d->cause == DELETION_PRUNED &&
        kept_name_of(d->volume).how == KEPT_DIVERGED)
        return "it is the way back from a restore";
    return need.may_be_last || (needs_newer && !need.is_superseded)
               ? "it may be the last copy of its data"
               : NULL;
}

const char *deletion_refusal(const struct deletion *d)
{
    if (d->is_worthless)
        return NULL;
    switch (d->cause) {
    case DELETION_NAMED:
        return NULL;
    case DELETION_PRUNED:
    case DELETION_EXPIRED:
        return refusal_of_volume(d);
    case DELETION_COMMANDED: /* the managers may have gone back to a backup */
        return d->other != 0 && d->own > d->other ? "it is newer than the managers' record" : NULL;
    case DELETION_REPLACED:
        return d->own < d->other ? NULL : "no newer copy is complete";
    case DELETION_UNWANTED:
        break;
    }
    return "it may be the last one";
}
