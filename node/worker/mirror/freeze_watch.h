/* node/worker/mirror/freeze_watch.h - Resolves the deadlock that occurs when a program freezes the
 * host's file systems in the wrong order, as a hypervisor's guest agent does before a snapshot.
 *
 * Freezing or thawing a mirrored volume writes to the volume's image file. If the program has
 * already frozen the host file system that stores this file, the write blocks, and the program
 * never gets to thaw anything. So Shoal thaws the host file system itself.
 * docs/decisions/mirrors.md explains why the snapshot is still consistent. */
#ifndef NODE_WORKER_MIRROR_FREEZE_WATCH_H
#define NODE_WORKER_MIRROR_FREEZE_WATCH_H

/* Thaws the host file system that stores the open file `image`, if some thread is in the middle of
 * freezing or thawing the volume mounted on `target`. This function examines every thread on the
 * host, so call it only while the volume's I/O is stalled. It does not block on either file
 * system. */
void freeze_watch_release(int image, const char *target);

#endif /* NODE_WORKER_MIRROR_FREEZE_WATCH_H */
