/* node/shared/object/takeover.h - Describes what the survivor of two machines continues with when it takes
 * over: docs/guides/machines.md. It is the answer to GET and POST /swarm/takeover, and the
 * survivor stores it until it is done. */
#ifndef NODE_SHARED_OBJECT_TAKEOVER_H
#define NODE_SHARED_OBJECT_TAKEOVER_H

#include "node/shared/object/volume.h"

#define TAKEOVER_COPIES_MAX  65536
#define TAKEOVER_MESSAGE_MAX 1024

#define TAKEOVER_KIND_LIST(E)                                                         \
    E(TAKEOVER_NO_COPY, 0, "none")      /* only the lost machine has the volume */    \
    E(TAKEOVER_LEFTOVER, 1, "leftover") /* the cluster does not keep it up to date */ \
    E(TAKEOVER_STANDBY, 2, "standby")                                                 \
    E(TAKEOVER_MIRROR, 3, "mirror")                                                   \
    E(TAKEOVER_HOLDER, 4, "holder") /* of a mirrored volume */
FIELDS_ENUM(takeover_kind, TAKEOVER_KIND_LIST);

#define TAKEOVER_STATE_LIST(E)                                          \
    E(TAKEOVER_UNUSED, 0, "unused") /* it stays as a volume `source` */ \
    E(TAKEOVER_CHOSEN, 1, "chosen")                                     \
    E(TAKEOVER_DONE, 2, "done")                                         \
    E(TAKEOVER_FAILED, 3, "failed")
FIELDS_ENUM(takeover_state, TAKEOVER_STATE_LIST);

#define TAKEOVER_COPY_FIELDS(X, S)                                                              \
    X(S, 1, STR, LEN(1, VOLUME_NAME_LEN_MAX), volume, "Volume", REQUIRED)                       \
    X(S, 2, ENUM, takeover_kind, kind, "Kind", ALWAYS)                                          \
    /* The volume NAME.copied-ID that it is or becomes. Empty: the cluster fails over to it. */ \
    X(S, 3, STR, LEN(VOLUME_NAME_LEN_MAX), source, "Source", OPTIONAL)                          \
    X(S, 4, TIME, ANY, time, "Time", OPTIONAL)        /* it has no later write */               \
    X(S, 5, BOOL, ANY, is_behind, "Behind", OPTIONAL) /* a mirror, known to lack writes */      \
    X(S, 6, ENUM, takeover_state, state, "State", ALWAYS)                                       \
    X(S, 7, STR, LEN(TAKEOVER_MESSAGE_MAX), message, "Message", OPTIONAL)                       \
    X(S, 8, ID, ANY, move, NULL, OPTIONAL) /* its failover or adoption, once requested */
FIELDS_STRUCT(takeover_copy, TAKEOVER_COPY_FIELDS);

#define TAKEOVER_FIELDS(X, S)                                                        \
    /* The survivor is a manager. A worker creates a new cluster. */                 \
    X(S, 1, BOOL, ANY, keeps_cluster, "KeepsCluster", ALWAYS)                        \
    X(S, 2, ID, ANY, lost, "LostNodeID", OPTIONAL) /* none: it is removed already */ \
    X(S, 3, LIST, OF(takeover_copy, TAKEOVER_COPIES_MAX), copies, "Copies", ALWAYS)  \
    X(S, 4, LIST_STR, COUNT(TAKEOVER_COPIES_MAX), warnings, "Warnings", OPTIONAL)
FIELDS_STRUCT(takeover, TAKEOVER_FIELDS);

/* A mirror's image or a complete copy of files on a node's disk. Borrows its texts. */
struct disk_copy {
    struct id id;
    const char *volume, *source; /* as in struct takeover_copy */
    wall_ns time;                /* the same; 0 for an image that is not whole */
    bool is_image, is_behind;
};

#endif /* NODE_SHARED_OBJECT_TAKEOVER_H */
