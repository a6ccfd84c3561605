/* node/worker/peer/files_call.h - Describes an operation on a container's files (runtime/files.h) as a
 * value, so that it can be carried out on any node. */
#ifndef NODE_WORKER_PEER_FILES_CALL_H
#define NODE_WORKER_PEER_FILES_CALL_H

#include "runtime/files.h"

/* Sent to other nodes: never renumbered. */
enum files_kind {
    FILES_STAT = 1,
    FILES_READ,
    FILES_WRITE,
    FILES_EXPORT,
    FILES_CHANGES,
    /* These concern the copy of a mirrored volume instead of a container: storage/rewind/points.c. */
    FILES_LIST_POINTS,
    FILES_READ_POINT,
    FILES_COPY_POINT, /* into the new volume that `path` names */
    FILES_COMPARE_POINTS,
};

struct files_call {
    uv_loop_t *loop; /* of the callbacks; needed for another node */
    enum files_kind kind;
    const char *path; /* STAT, READ, WRITE; borrowed until the call has begun */
    unsigned flags;   /* WRITE: enum files_write_flag */
    /* Selects the point (saved state of the volume) that the call reads. */
    wall_ns time;
    /* FILES_COMPARE_POINTS compares the point at `time` with the point at `later`. If `later` is 0,
     * it compares with the volume's present files. */
    wall_ns later;
    int socket; /* of the archive; -1 for STAT, CHANGES and COPY_POINT */
    void (*on_found)(void *owner,
                     const struct path_info *info); /* STAT, READ, and before bytes of points */
    void (*on_change)(void *owner, const char *path, enum file_change change); /* CHANGES */
    runtime_done done;
    void *owner;
};

/* For a container of this host. Takes the socket. */
void files_call_run(struct runtime *rt, const char *id, const struct files_call *call);

#endif /* NODE_WORKER_PEER_FILES_CALL_H */
