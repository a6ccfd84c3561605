/* mirror/program/device.h - Serves the kernel's reads, writes and flushes from a replica.
 *
 * This is the whole seam to the kernel: the volume is one FUSE file, which mount.c puts under a loop device.
 * The file's time of modification counts the flushes that have arrived. A write is answered only once it is safe, and the
 * file's time of access says so, because the process may be of a release before 0.15.0, where that was not so. */
#ifndef MIRROR_PROGRAM_DEVICE_H
#define MIRROR_PROGRAM_DEVICE_H

#include <fcntl.h>

#include "mirror/ext4.h"
#include "mirror/protocol/replica.h"

#define DEVICE_IO_LEN_MAX (EXT4_REQUEST_KIB * KIB)

/* The FUSE server reports this value as its file's atime, as a signal to the process that mounts
 * the volume. It means that the server answers each write only once it is durable, so that
 * process turns off flushes. The guarantee does not cover descriptors opened with
 * DEVICE_WRITE_BACK. */
#define DEVICE_WRITES_THROUGH 1
/* An open() flag for the FUSE file. Writes through such a descriptor are answered at once, and are
 * durable only after fsync(). */
#define DEVICE_WRITE_BACK O_NONBLOCK

struct fuse_lowlevel_ops;
/* Makes `fd` non-blocking, and returns a session of libfuse that owns it, or NULL. */
struct fuse_session *device_open_session(const struct fuse_lowlevel_ops *ops, int fd);
/* Handles one request. Returns 0, -EAGAIN if none waits, or another error once the last mount is gone. */
NODISCARD int device_handle_request(struct fuse_session *session);

/* Starts to serve the replica on `fd`, a descriptor of /dev/fuse. Takes ownership of `fd`, and
 * closes it on failure. A process can serve only one device. */
void device_attach(struct replica *r, int fd, bool is_thin);
bool device_is_attached(void);

/* Stops serving: no further write is acknowledged, and the next device_step() fails all I/O. May be
 * called from a callback of the replica. */
void device_detach(void);

int device_fd(void); /* returns the descriptor to poll, or -1 while no request can be accepted */
void device_read(void);
/* Answers finished requests; call it after replica_step(). Returns true if the replica needs
 * another step at once. */
bool device_step(void);

#endif /* MIRROR_PROGRAM_DEVICE_H */
