/* runtime/volume/volume_mount.h - Mounts a volume that has the options type, device and o, such as
 * an NFS share. Blocks.
 *
 * The options are given to mount(8), which knows the option words and helpers of every file system.
 * Docker calls the kernel directly, so its users write ":/export" with "addr=SERVER" for NFS and
 * install no helpers. In these cases the server's name is resolved here. */
#ifndef RUNTIME_VOLUME_VOLUME_MOUNT_H
#define RUNTIME_VOLUME_VOLUME_MOUNT_H

#include "base/fields/fields.h"

/*   ERR_INVALID: there is another option */
NODISCARD int volume_mount_check(const struct str_map *options, struct errmsg *f);

/*   ERR_INVALID: the message has the output of mount(8) */
NODISCARD int volume_mount(const struct str_map *options, const char *target, struct errmsg *f);

#endif /* RUNTIME_VOLUME_VOLUME_MOUNT_H */
