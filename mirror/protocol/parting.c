/* Saves two copies a comparison if they were equal when their last connection ended, as at the handover of a
 * move. replica.c defines the terms.
 *
 * The marks name all extents that were written in the last minute, and those of a new copy may be the whole
 * volume. No failover is possible while they are compared. So each copy remembers the connection's salt, and how many
 * writes it has sent or applied on it. If both remember the same, they had the same image at that moment.
 *
 * Invariants:
 *   - A parting is only in memory, because a process that ends may lose writes.
 *   - A mirror names a parting only if its image has not changed since. What a holder has written since is in
 *     `recent`, which is cleared only during a later connection. */
#include "base/byte_order.h"
#include "mirror/protocol/impl.h"

/* Call this when the connection to the peer ends. */
void parting_note(struct replica *r)
{
    const struct session *s = &r->session;

    if (!session_is_open(s))
        return;
    r->parting = (struct parting){ .is_known = s->stage == STAGE_CAUGHT_UP };
    memcpy(r->parting.name, s->salt, REPLICA_SALT_LEN);
    (void)be_put(r->parting.name + REPLICA_SALT_LEN, s->write_count, 8);
}

struct slice parting_name(const struct replica *r)
{
    return slice_of(r->parting.name,
                    r->parting.is_known && !r->parting.has_written_since ? PARTING_LEN : 0);
}

bool parting_is_shared(const struct replica *r, struct slice name)
{
    return r->parting.is_known && name.len == PARTING_LEN &&
           memcmp(name.ptr, r->parting.name, PARTING_LEN) == 0;
}
