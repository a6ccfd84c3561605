/* mirror/thin_files.h - Allocates and frees the disk space of a thin copy: docs/decisions/mirrors.md. Blocks.
 *
 * Its image and checksums are sparse files. Its file `margin` holds space that they get when the disk is
 * short of it. A copy is thin if it has that file, so an older release cannot make it forget that. */
#ifndef MIRROR_THIN_FILES_H
#define MIRROR_THIN_FILES_H

#include "base/attr.h"
#include "base/units.h"

bool thin_files_exist(const char *dir);

/* Gives the margin that length, and so makes a new copy thin. After a failure it has its former length. */
NODISCARD int thin_files_set_margin(const char *dir, uint64_t len);

struct thin_sizes {
    uint64_t held; /* by the image */
    uint64_t margin;
};
struct thin_sizes thin_files_measure(const char *dir);

/* Returns the margin's descriptor, or -ENOENT if the copy is not thin. */
NODISCARD int thin_files_open_margin(int dir_fd);

struct thin_need {
    int file;
    uint64_t offset, len;
};

/* Returns how much of the range has no space yet; all of it if the file system cannot tell. */
uint64_t thin_files_missing(struct thin_need need);

/* Allocates what the range lacks, and changes no data. Below `floor` free bytes, the margin pays. Once that is
 * spent, only `may_take_all` lets it go below half the floor. Any lack of space is -ENOSPC. */
NODISCARD int thin_files_allocate(struct thin_need need, int margin, uint64_t floor,
                                  bool may_take_all);

/* Makes the range read as zeros, and frees its space. Returns false if it may have done neither. */
bool thin_files_punch(int file, uint64_t offset, uint64_t len);

#endif /* MIRROR_THIN_FILES_H */
