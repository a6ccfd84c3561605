/* node/worker/mirror/point_files.h - Gives access to the files point-NUMBER in the directory of a copy.
 * Blocks. */
#ifndef NODE_WORKER_MIRROR_POINT_FILES_H
#define NODE_WORKER_MIRROR_POINT_FILES_H

#include "base/errmsg.h"
#include "node/worker/mirror/points/point_file.h"

#define POINTS_MAX 4096

/* It keeps the last file open that it has read, and the last that it has written. */
struct point_files {
    int dir_fd;
    struct open_point_file {
        int fd;
        uint64_t number;
    } read, written;
};

/* Borrows `dir_fd`. The store borrows `f`. */
struct point_store point_files_open(struct point_files *f, int dir_fd);
void point_files_close(struct point_files *f);

/* May be called on any thread. */
NODISCARD int point_files_sync(int dir_fd, struct point_sync which);

/* Lists the points of the copy in `dir`. The caller frees out->items, also after an error. */
NODISCARD int point_files_list(const char *dir, struct point_list *out);

/* Deletes all points of the copy in `dir`. Use it when the copy's header lacks
 * `has_recorded_writes`, so that the points cannot be trusted. */
NODISCARD int point_files_remove(const char *dir);

/* Finds the point that covers the time, and in any case the newest point if there is one.
 *   ERR_NOT_FOUND */
NODISCARD int point_files_find(const char *dir, wall_ns time, struct point *out,
                               struct point *out_newest, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_POINT_FILES_H */
