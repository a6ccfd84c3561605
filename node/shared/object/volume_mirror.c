/* Defines the managers' record of a mirrored volume, and how it follows the copies' reports. */
#include "node/shared/object/volume_mirror.h"

#include "base/check.h"

FIELDS_ENUM_DEFINE(mirror_phase, MIRROR_PHASE_LIST);
FIELDS_ENUM_DEFINE(mirror_growth, MIRROR_GROWTH_LIST);
FIELDS_DEFINE(mirror_view, MIRROR_VIEW_FIELDS);
FIELDS_ENUM_DEFINE(spare_cause, SPARE_CAUSE_LIST);
FIELDS_DEFINE(spare_record, SPARE_RECORD_FIELDS);
FIELDS_DEFINE(volume_mirror, VOLUME_MIRROR_FIELDS);
FIELDS_ENUM_DEFINE(write_mode, WRITE_MODE_LIST);
FIELDS_DEFINE(mirror_request, MIRROR_REQUEST_FIELDS);

void mirror_enter(struct volume_mirror *m, enum mirror_phase phase)
{
    /* A bit for each phase from which one is entered. A failover, a report or a doubt can come in any phase,
     * and so can the end of the mirror. */
    [[maybe_unused]] static const unsigned before[] = {
        [MIRROR_ON] = ~0U,
        [MIRROR_STOPPING] = 1U << MIRROR_OFF | 1U << MIRROR_ON | 1U << MIRROR_STOPPING,
        [MIRROR_FILLING] = 1U << MIRROR_ON | 1U << MIRROR_STOPPING,
        [MIRROR_UNMOUNTING] = ~0U,
        [MIRROR_EXTRACTING] = 1U << MIRROR_UNMOUNTING,
        [MIRROR_OFF] = ~0U,
    };

    DCHECK((before[phase] >> m->phase & 1) != 0);
    m->phase = phase;
}

void mirror_doubt(struct volume_mirror *m)
{
    m->of_holder.is_in_doubt = true;
    /* The managers wait for the holder to confirm which copies are in sync. They also wait for the
     * mirror's node, but only if they know that this node has created its copy. */
    m->of_mirror.is_in_doubt = mirror_copy_is_made(&m->set.mirror);
    /* Raise the requested size to at least the size that the disk images have reached. This also
     * cancels a pending conversion to an unmirrored volume, which is requested as size 0. */
    m->size = MAX(m->size, m->set.size);
    mirror_enter(m, MIRROR_ON);
    /* A pending rewind is cancelled too, because the user requested it for the data as it was
     * before the managers' state was lost. But a rewind that has begun to write must finish, and
     * only the holder knows whether it has finished. */
    if (m->points.rewind.step == REWIND_WRITING) {
        mirror_enter(m, MIRROR_UNMOUNTING);
    } else if (m->points.rewind.step != REWIND_NONE) {
        m->points.rewind.step = REWIND_NONE;
        m->points.rewind.id = (struct id){ 0 }; /* or the rewind would be reported as done */
    }
    /* A requested repair of the file system is cancelled. The user has accepted its risk for the
     * data as it was at that time, and the data may have changed since. */
    m->fsck_due = 0;
    /* The former mirror and the spare are forgotten, so that no command deletes them on outdated
     * evidence. The version stays, or a node's newer list might pass for this one. */
    m->former = m->set.spare = (struct mirror_copy){ 0 };
    m->set.is_spare_in_sync = false;
    fields_deinit(&spare_record_type, &m->spare);
}

void mirror_view_follow_generation(struct mirror_view *view, const struct mirror_status *s)
{
    /* A copy is current if it serves as the holder, or if it is connected to the holder and has all
     * data. A lower generation than the stored one then does not mean a reset disk: a busy copy
     * updates the generation that it reports only now and then. */
    const bool is_current = s->is_serving || (s->is_connected && !s->is_partial && !s->is_behind);
    static const uint8_t no_key[MIRROR_KEY_LEN];

    /* A status without a key comes from the node's daemon, which could not reach the copy's
     * process. Such a status has no generation. */
    if (memcmp(s->key, no_key, sizeof(no_key)) == 0)
        return;
    if (is_current || s->generation >= view->generation) {
        view->generation = s->generation;
        view->went_back = false;
    } else if (!s->is_connected) {
        view->went_back = true;
    }
}
