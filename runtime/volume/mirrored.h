/* runtime/volume/mirrored.h - Marks a volume whose data is in a mirrored image, by the link `mirrored`
 * beside its data, which leads to the image's directory and ends with it. Such a volume may be used only
 * while the image is mounted on it. Each call takes the mountpoint, and blocks. */
#ifndef RUNTIME_VOLUME_MIRRORED_H
#define RUNTIME_VOLUME_MIRRORED_H

#include <stdint.h>

#include "base/errmsg.h"

#define MIRRORS_DIR    ".mirrors" /* among the volumes; it has a directory for each image */
#define MIRROR_REMOVED "removed"  /* a file in that directory: a user has removed the volume */

NODISCARD int mirrored_set(const char *mountpoint, const char *image_id);
bool mirrored_is_set(const char *mountpoint);
void mirrored_clear(const char *mountpoint);
bool mirrored_by(const char *mountpoint, const char *image_id);

/* A stand-in is an empty volume that lists the image of a removed volume until its files can be copied
 * out. Mark it before it is created, so that it is never seen as an ordinary empty volume. */
NODISCARD int mirrored_set_stand_in(const char *mountpoint, const char *image_id);
bool mirrored_is_stand_in(const char *mountpoint);
void mirrored_clear_stand_in(const char *mountpoint);
uint64_t mirrored_image_len(const char *mountpoint); /* 0: there is no image */
/* Whether a user has removed the stand-in of the image in `image_dir`. */
bool mirrored_is_dismissed(const char *image_dir);

/* ERR_UNAVAILABLE: it is a stand-in, or it has the mark and nothing is mounted on it. */
NODISCARD int mirrored_check(const char *mountpoint, struct errmsg *f);

/* Before the volume is removed: if an image is mounted, notes that there, and unmounts it. The
 * image of a stand-in is dismissed. */
NODISCARD int mirrored_note_removal(const char *mountpoint);

#endif /* RUNTIME_VOLUME_MIRRORED_H */
