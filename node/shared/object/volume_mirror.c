/* Defines the records of a mirrored volume, and changes its in-sync set. */
#include "node/shared/object/volume_mirror.h"

#include <string.h>

FIELDS_ENUM_DEFINE(mirror_wish, MIRROR_WISH_LIST);
FIELDS_DEFINE(mirror_copy, MIRROR_COPY_FIELDS);
FIELDS_DEFINE(mirror_set, MIRROR_SET_FIELDS);
FIELDS_DEFINE(mirror_command, MIRROR_COMMAND_FIELDS);
FIELDS_DEFINE(mirror_status, MIRROR_STATUS_FIELDS);
FIELDS_ENUM_DEFINE(mirror_phase, MIRROR_PHASE_LIST);
FIELDS_DEFINE(mirror_view, MIRROR_VIEW_FIELDS);
FIELDS_DEFINE(volume_mirror, VOLUME_MIRROR_FIELDS);
FIELDS_DEFINE(mirror_request, MIRROR_REQUEST_FIELDS);

void mirror_doubt(struct volume_mirror *m)
{
    m->of_holder.is_in_doubt = true;
    m->of_mirror.is_in_doubt = mirror_copy_is_made(&m->set.mirror);
    m->size = MAX(m->size, m->set.size);
    m->phase = MIRROR_ON;
    m->former = (struct mirror_copy){ 0 }; /* so nothing deletes it */
}

bool mirror_copy_is_made(const struct mirror_copy *c)
{
    static const uint8_t zeros[MIRROR_KEY_LEN];

    return memcmp(c->key, zeros, sizeof(zeros)) != 0;
}

void mirror_set_begin_epoch(struct mirror_set *s)
{
    s->epoch++;
    s->version++;
    s->is_in_sync = false;
}

/* A drop raises the version even if the mirror is not in the set: an "add" may still be under way. */
bool mirror_set_grant(struct mirror_set *s, const struct mirror_status *holder)
{
    if (holder->set.version != s->version || holder->wish == WISH_NONE ||
        holder->wish == WISH_RESIGN)
        return false;
    if (holder->wish == WISH_RESTART) {
        mirror_set_begin_epoch(s);
    } else {
        s->is_in_sync = holder->wish == WISH_ADD;
        s->version++;
    }
    return true;
}

bool mirror_set_promote(struct mirror_set *s)
{
    const struct mirror_copy former = s->holder;

    if (!s->is_in_sync)
        return false;
    s->holder = s->mirror;
    s->mirror = former;
    mirror_set_begin_epoch(s);
    return true;
}

void mirror_set_replace(struct mirror_set *s, const struct mirror_copy *mirror)
{
    s->mirror = *mirror;
    s->is_in_sync = false;
    s->version++;
}
