/* node/shared/object/saved_folders.h - Names the volumes that a stack's restore makes of data which had no volume
 * of its own. Pure.
 *
 * A "folder" here is a path of a host, or a volume with mount options. Its source is that path or that name. */
#ifndef NODE_SHARED_OBJECT_SAVED_FOLDERS_H
#define NODE_SHARED_OBJECT_SAVED_FOLDERS_H

#include "node/shared/object/volume.h"

/* Follows the name of a volume, and is followed by a host name, if several nodes had a volume of that name. */
#define FURTHER_COPY_INFIX ".on-"

struct folder_name {
    char text[VOLUME_NAME_LEN_MAX + 1];
};

/* Gives a name such as shop_srv-data_folder-1a2b3c4d. Backups have it, so it must never change. */
struct folder_name folder_volume_name(const char *stack, struct slice source);
bool folder_is_volume_name(const char *name);

/* Returns the rest of `source` below `folder`, which is "" for the folder itself. NULL: it lies elsewhere. */
const char *folder_rest(const char *folder, const char *source);

/* Whether a restore of the stack may have mounted `volume` in place of `source`, which is a folder or a volume. */
bool restored_stands_for(const char *stack, const char *volume, const char *source);

#endif /* NODE_SHARED_OBJECT_SAVED_FOLDERS_H */
