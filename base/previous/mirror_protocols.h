/* base/previous/mirror_protocols.h - For the upgrade from 0.16: says what the earlier protocols of mirrored
 * volumes lack. Pure.
 *
 * An upgrade restarts no task, so a mounted volume keeps its process. A cluster of 0.16 can therefore have
 * holders that speak protocol 1 (0.13), 3 (0.14) or 4 (0.15). The cluster's version rises only once they are gone. */
#ifndef BASE_PREVIOUS_MIRROR_PROTOCOLS_H
#define BASE_PREVIOUS_MIRROR_PROTOCOLS_H

#define PREVIOUS_MIRROR_PROTOCOL_MIN 1

/* It keeps no checksums, so it cannot verify a copy, supply a block for a repair, or grow while mounted. */
static inline bool previous_mirror_lacks_checksums(unsigned protocol)
{
    return protocol < 2;
}

/* It announces no generation, so nobody can tell whether its disk has gone back in time. */
static inline bool previous_mirror_lacks_generations(unsigned protocol)
{
    return protocol < 2;
}

/* It does not know MESSAGE_LEAVE. */
static inline bool previous_mirror_lacks_leaving(unsigned protocol)
{
    return protocol < 2;
}

/* It keeps no points. */
static inline bool previous_mirror_lacks_points(unsigned protocol)
{
    return protocol < 3;
}

/* It neither asks for the points of the other copy, nor sends its own. */
static inline bool previous_mirror_keeps_past_to_itself(unsigned protocol)
{
    return protocol < 4;
}

/* The data that a rewind overwrites must fit into its budget for points. */
static inline bool previous_mirror_limits_undo(unsigned protocol)
{
    return protocol < 4;
}

/* It can deadlock when a hypervisor freezes the machine for a snapshot. */
static inline bool previous_mirror_may_deadlock(unsigned protocol)
{
    return protocol < 4;
}

/* It does not know MESSAGE_ZEROS, and takes no more than BLANK_RUN_MAX blank extents in one message. */
static inline bool previous_mirror_lacks_holes(unsigned protocol)
{
    return protocol < 5;
}

/* It does not know MESSAGE_DEPLOYED. */
static inline bool previous_mirror_lacks_deploys(unsigned protocol)
{
    return protocol < 5;
}

/* It does not report that it has too little space for points. */
static inline bool previous_mirror_hides_shortage(unsigned protocol)
{
    return protocol < 5;
}

#endif /* BASE_PREVIOUS_MIRROR_PROTOCOLS_H */
