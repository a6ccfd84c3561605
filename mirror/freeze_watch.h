/* mirror/freeze_watch.h - Resolves a deadlock caused by freezing the host's file
 * systems in the wrong order. A hypervisor's guest agent can cause it before a snapshot.
 *
 * Freezing or thawing a mirrored volume writes to the volume's image file, on a host file system.
 * If the agent has frozen that file system first, the write blocks. The agent then hangs and never
 * thaws anything, so Shoal thaws the host file system. docs/decisions/mirrors.md explains why the
 * snapshot is still consistent. */
#ifndef MIRROR_FREEZE_WATCH_H
#define MIRROR_FREEZE_WATCH_H

/* Looks for a thread that is stuck freezing or thawing the volume mounted on `target`. If there is
 * one, unblocks it by thawing the host file system that stores the volume's disk image. `image` is
 * a descriptor of that disk image.
 *
 * This function examines every thread on the host, so call it only while the volume's I/O is
 * stalled. It does not block on either file system. */
void freeze_watch_release(int image, const char *target);

#endif /* MIRROR_FREEZE_WATCH_H */
