/* mirror/point_files.h - Gives access to the files point-NUMBER in the directory of a copy.
 * Blocks. */
#ifndef MIRROR_POINT_FILES_H
#define MIRROR_POINT_FILES_H

#include "base/errmsg.h"
#include "mirror/points/point_file.h"

#define POINTS_MAX 4096

/* Gives access to the files that store a volume's rewind points. The last file read and the last
 * file written are kept open. */
struct point_files {
    int dir_fd;
    struct open_point_file {
        int fd;
        uint64_t number;
    } read, written;
};

/* Initialises `f`, and returns an interface for accessing the rewind point files in the directory
 * `dir_fd`. The caller must keep `f` and `dir_fd` valid while that interface is in use. */
struct point_store point_files_open(struct point_files *f, int dir_fd);
void point_files_close(struct point_files *f);

/* Syncs the point files selected by `which` to disk. May be called on any thread. */
NODISCARD int point_files_sync(int dir_fd, struct point_sync which);

/* Lists the points of the copy in `dir`. The caller frees out->items, also after an error. */
NODISCARD int point_files_list(const char *dir, struct point_list *out);

/* Deletes all rewind points of the volume copy in `dir`. The files are deleted in no particular
 * order, so an interruption can leave incomplete points behind. The caller must therefore first
 * mark all points as invalid, by clearing `has_recorded_writes` in the copy's header. */
NODISCARD int point_files_remove(const char *dir);

/* Sets `*out` to the rewind point for `time`, or returns ERR_NOT_FOUND. Either way, sets
 * `*out_newest` to the newest rewind point, if there is one. */
NODISCARD int point_files_find(const char *dir, wall_ns time, struct point *out,
                               struct point *out_newest, struct errmsg *why);

#endif /* MIRROR_POINT_FILES_H */
