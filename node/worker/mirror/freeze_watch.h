/* node/worker/mirror/freeze_watch.h - Ends the deadlock of a program that has frozen the host's file systems
 * in the wrong order, as a hypervisor's guest agent does before a snapshot.
 *
 * Freezing or thawing a mirrored volume writes to its image. If the file system of that image is frozen
 * already, the call never returns, and the program never gets to its thaw. So Shoal thaws that file
 * system. docs/decisions/mirrors.md says why the snapshot is consistent all the same. */
#ifndef NODE_WORKER_MIRROR_FREEZE_WATCH_H
#define NODE_WORKER_MIRROR_FREEZE_WATCH_H

/* Thaws the file system of the open file `image`, if a thread is in the middle of freezing or thawing the
 * volume that is mounted on `target`. It reads the state of each thread of the host, so call it only while
 * the volume's I/O stands still. It waits for neither file system. */
void freeze_watch_release(int image, const char *target);

#endif /* NODE_WORKER_MIRROR_FREEZE_WATCH_H */
