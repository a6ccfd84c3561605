/* runtime/files.h - Reads, writes and compares the files of a container, running or not.
 *
 * Paths are resolved as in the container: no symbolic link leads out of it, its mounts are in place
 * and as writable as they are for it. A start waits for these calls; a removal cancels them.
 * The rules of runtime.h apply. Each call takes its `socket`, a stream socket.
 *   ERR_NOT_FOUND  the container or the path
 *   ERR_UNAVAILABLE  one of its volumes is not here, or was withdrawn (withdrawal.h)
 *   ERR_TIMEOUT    the socket's peer did nothing for COPY_STALL_MS */
#ifndef RUNTIME_FILES_H
#define RUNTIME_FILES_H

#include "runtime/runtime.h"

struct path_info {
    const char *name;        /* the last part of the path as it was given; "/" for the root */
    const char *link_target; /* of a symbolic link: absolute unless it leads nowhere; else "" */
    uint64_t size;
    mode_t mode;
    wall_ns modified;
};

/* Calls on_found, then sends a tar archive whose top entry is info->name, unless `socket` is -1. A
 * symbolic link at the end of `path` is not followed. */
void runtime_files_read(struct runtime *rt, const char *id, const char *path, int socket,
                        void (*on_found)(void *owner, const struct path_info *info),
                        runtime_done done, void *owner);

enum files_write_flag {
    FILES_KEEP_KINDS = 1,    /* no directory replaces a file, and no file a directory */
    FILES_OWNED_BY_USER = 2, /* the container's user, instead of the owners in the archive */
};

/* Extracts a tar archive, which may be compressed, into a directory. After an error the entries before
 * it stay, and no file is half written. After a success, what went into a mount is on disk.
 *   ERR_INVALID (not a directory, FILES_KEEP_KINDS), ERR_MALFORMED, ERR_FORBIDDEN (read-only) */
void runtime_files_write(struct runtime *rt, const char *id, const char *path, int socket,
                         unsigned flags, runtime_done done, void *owner);

/* Sends a tar archive of the root file system without any mounts. */
void runtime_files_export(struct runtime *rt, const char *id, int socket, runtime_done done,
                          void *owner);

enum file_change { FILE_MODIFIED, FILE_ADDED, FILE_DELETED }; /* Docker's numbers */

/* How the root file system differs from the image, sorted by path; `each` comes before `done`.
 *   ERR_TOO_LARGE: CHANGES_BYTES_MAX */
void runtime_files_changes(struct runtime *rt, const char *id,
                           void (*each)(void *owner, const char *path, enum file_change change),
                           runtime_done done, void *owner);

#endif /* RUNTIME_FILES_H */
