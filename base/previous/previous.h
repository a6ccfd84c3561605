/* base/previous/previous.h - For the upgrade from 0.16: tells whether that release may still run in
 * the cluster. Pure. */
#ifndef BASE_PREVIOUS_PREVIOUS_H
#define BASE_PREVIOUS_PREVIOUS_H

#include "base/release.h"

#define RELEASE_PREVIOUS RELEASE(0, 16)

/* Takes the cluster's version, a link's or a client's release, or the format of a disk. The last release
 * names none of them, so this returns its number for 0. */
static inline release_number release_or_previous(release_number r)
{
    return r != 0 ? r : RELEASE_PREVIOUS;
}

/* Takes the cluster's version. While this is true, a node may return to the last release. So nothing is
 * stored or sent that the last release cannot read, or that must not be dropped. */
static inline bool previous_may_run(release_number cluster)
{
    return cluster <= RELEASE_PREVIOUS;
}

#endif /* BASE_PREVIOUS_PREVIOUS_H */
