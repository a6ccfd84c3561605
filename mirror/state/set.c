/* Defines the types of set.h, and the transitions of the in-sync list. The managers
 * and the simulator of the protocol both use these functions. docs/decisions/mirrors.md has the
 * rules.
 *
 * Terms:
 *   - The in-sync list names the copies that have every acknowledged write: always the holder's
 *     copy, and the mirror if `is_in_sync` is set.
 *   - The version rises with each change of the in-sync list, the epoch or the size.
 *   - An epoch is a period in which one holder serves the volume. A mirror accepts writes only from
 *     a holder of its own epoch, which fences a former holder.
 *   - A wish is a holder's request to change the in-sync list.
 *
 * Invariants:
 *   - Every change raises the version, and a wish is granted only for the version that the holder
 *     has seen. So if two changes compete, only one takes effect. For example, the mirror is
 *     either dropped from the list or promoted to holder, but not both.
 *   - Only a mirror in the in-sync list is promoted.
 *   - Every epoch begins with the holder alone in the in-sync list. The copies may differ in writes
 *     that were never acknowledged, so the mirror has to catch up before it is added again. */
#include "mirror/state/set.h"

#include <string.h>

#include "base/byte_order.h"

FIELDS_ENUM_DEFINE(mirror_wish, MIRROR_WISH_LIST);
FIELDS_DEFINE(mirror_copy, MIRROR_COPY_FIELDS);
FIELDS_DEFINE(mirror_set, MIRROR_SET_FIELDS);
FIELDS_ENUM_DEFINE(fsck_outcome, FSCK_OUTCOME_LIST);
FIELDS_DEFINE(fsck_result, FSCK_RESULT_FIELDS);
FIELDS_DEFINE(mirror_command, MIRROR_COMMAND_FIELDS);
FIELDS_DEFINE(mirror_scrub, MIRROR_SCRUB_FIELDS);
FIELDS_DEFINE(mirror_losses, MIRROR_LOSSES_FIELDS);
FIELDS_DEFINE(spare_status, SPARE_STATUS_FIELDS);
FIELDS_DEFINE(mirror_status, MIRROR_STATUS_FIELDS);

bool mirror_copy_is_made(const struct mirror_copy *c)
{
    static const uint8_t zeros[MIRROR_KEY_LEN];

    return memcmp(c->key, zeros, sizeof(zeros)) != 0;
}

/* --- Lost sectors */

static void replace_slot(struct mirror_losses *l, uint64_t old, uint64_t new)
{
    for (size_t i = 0; i < MIRROR_LOSSES_MAX; i++)
        if (be_get(l->slots + 4 * i, 4) == old) {
            (void)be_put(l->slots + 4 * i, new, 4);
            return;
        }
}

bool mirror_losses_have(const struct mirror_losses *l, uint64_t sector)
{
    for (size_t i = 0; i < MIRROR_LOSSES_MAX; i++)
        if (be_get(l->slots + 4 * i, 4) == sector + 1)
            return true;
    return false;
}

void mirror_losses_add(struct mirror_losses *l, uint64_t sector)
{
    if (!mirror_losses_have(l, sector))
        replace_slot(l, 0, sector + 1);
}

void mirror_losses_remove(struct mirror_losses *l, uint64_t sector)
{
    replace_slot(l, sector + 1, 0);
}

bool mirror_losses_get(const struct mirror_losses *l, size_t slot, uint64_t *out_sector)
{
    const uint64_t stored = be_get(l->slots + 4 * slot, 4);

    *out_sector = stored - 1;
    return stored != 0;
}

bool mirror_losses_are_none(const struct mirror_losses *l)
{
    static const struct mirror_losses none;

    return memcmp(l->slots, none.slots, sizeof(none.slots)) == 0;
}

/* --- Generations. mirror/protocol/generation.c defines them. */

/* --- The in-sync list */

bool mirror_set_drop(struct mirror_set *s)
{
    if (!s->is_in_sync)
        return false;
    s->is_in_sync = false;
    s->version++;
    return true;
}

void mirror_set_begin_epoch(struct mirror_set *s)
{
    s->epoch++;
    s->version++;
    s->is_in_sync = s->is_spare_in_sync = false;
}

/* Applies the holder's request to change the list of in-sync copies.
 *
 * A request is valid for only one version of the list. A "drop the mirror" request raises the
 * version even if the mirror is already off the list. This invalidates any earlier "add the mirror"
 * request that is still in transit. Granting that late request would be wrong, because the holder
 * is now writing without the mirror. */
bool mirror_set_grant(struct mirror_set *s, const struct mirror_status *holder)
{
    /* A wish for another version was made without knowledge of a change, such as a promotion. */
    if (holder->set.version != s->version ||
        (holder->wish == WISH_NONE && holder->spare.wish == WISH_NONE))
        return false;
    if (holder->wish == WISH_RESIGN) {
        /* The holder asks for a failover, which needs a mirror that is in the in-sync list. This
         * request changes the list in only one case:
         * 1. Mirror B stops replicating from holder A.
         * 2. The managers do not know that yet. They make B the holder and A the mirror.
         * 3. B lacks writes (`is_behind`), so it resigns without having served the volume.
         * A still has every write. Add A to the list, so that it can become the holder again. */
        if (!holder->is_behind || s->is_in_sync)
            return false;
        s->is_in_sync = true;
        s->version++;
    } else if (holder->wish == WISH_RESTART) {
        mirror_set_begin_epoch(s);
    } else {
        if (holder->wish != WISH_NONE)
            s->is_in_sync = holder->wish == WISH_ADD;
        if (holder->spare.wish != WISH_NONE)
            s->is_spare_in_sync = holder->spare.wish == WISH_ADD && mirror_copy_is_made(&s->spare);
        s->version++;
    }
    return true;
}

bool mirror_set_promote(struct mirror_set *s)
{
    const struct mirror_copy former = s->holder;

    /* A mirror outside the in-sync list may lack writes that were acknowledged to the application. */
    if (!s->is_in_sync)
        return false;
    s->holder = s->mirror;
    s->mirror = former;
    mirror_set_begin_epoch(s);
    return true;
}

static bool is_same_copy(const struct mirror_copy *a, const struct mirror_copy *b)
{
    return memcmp(a->key, b->key, MIRROR_KEY_LEN) == 0;
}

const struct mirror_copy *mirror_awaited_peer(const struct mirror_set *saved, bool is_behind,
                                              const struct mirror_set *next, uint64_t chosen_in)
{
    const struct mirror_copy *peer =
        is_same_copy(&saved->holder, &next->holder) ? &saved->mirror : &saved->holder;

    if (!is_behind || next->version <= saved->version || chosen_in > saved->version)
        return NULL;
    return is_same_copy(peer, &next->mirror) ? NULL : peer;
}

void mirror_set_grow(struct mirror_set *s, uint64_t size)
{
    s->size = size;
    s->version++;
}

void mirror_set_replace(struct mirror_set *s, const struct mirror_copy *mirror)
{
    s->mirror = *mirror;
    s->is_in_sync = false;
    s->version++;
}

/* --- The spare */

void mirror_set_replace_spare(struct mirror_set *s, const struct mirror_copy *spare)
{
    s->spare = *spare;
    s->is_spare_in_sync = false;
    s->version++;
}

/* The holder waits for both copies, so the epoch goes on, and a copy can take over at all times. */
bool mirror_set_exchange(struct mirror_set *s)
{
    const struct mirror_copy former = s->mirror;

    if (!s->is_spare_in_sync)
        return false;
    s->mirror = s->spare;
    s->spare = former;
    s->is_spare_in_sync = s->is_in_sync;
    s->is_in_sync = true;
    s->version++;
    return true;
}

struct mirror_set mirror_set_for_spare(const struct mirror_set *s)
{
    return (struct mirror_set){ .epoch = s->epoch,
                                .version = s->version,
                                .size = s->size,
                                .holder = s->holder,
                                .mirror = s->spare };
}
