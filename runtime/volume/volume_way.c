/* runtime/volume/volume_way.c - Decides how a container gets a volume. */
#include "runtime/volume/volume_way.h"

enum volume_way volume_way_of(const struct volume_case *c)
{
    bool may_change = c->is_own && c->is_share;

    if (c->has_same_options)
        return VOLUME_AS_STORED;
    if (c->wants_share)
        return may_change && !c->is_in_use && !c->is_mounted_beside ? VOLUME_REDEFINED
                                                                    : VOLUME_BESIDE;
    if (!may_change || !c->follows_specs)
        return VOLUME_AS_STORED;
    return c->is_used_as_stored ? VOLUME_REFUSED : VOLUME_REDEFINED;
}
