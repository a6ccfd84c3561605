/* base/previous/mirror_protocols.h - For the upgrade from 0.16: says what the earlier protocols of mirrored
 * volumes lack. Pure.
 *
 * An upgrade restarts no task, so a mounted volume keeps its process. A cluster of 0.16 can therefore have
 * holders that speak protocol 1 (0.13), 3 (0.14) or 4 (0.15). The cluster's version rises only once they are gone. */
#ifndef BASE_PREVIOUS_MIRROR_PROTOCOLS_H
#define BASE_PREVIOUS_MIRROR_PROTOCOLS_H

static inline bool previous_mirror_is_old(unsigned protocol)
{
    return protocol < 5;
}

#endif /* BASE_PREVIOUS_MIRROR_PROTOCOLS_H */
