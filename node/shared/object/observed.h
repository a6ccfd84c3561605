/* node/shared/object/observed.h - These types record which managers, host paths, devices and file
 * servers a node can reach. The managers use them to tell whether the node could take over from a
 * lost node. Anything that a node does not list counts as unknown. */
#ifndef NODE_SHARED_OBJECT_OBSERVED_H
#define NODE_SHARED_OBJECT_OBSERVED_H

#include "base/fields/fields.h"

#define OBSERVED_MANAGERS_MAX 64
/* The cluster tracks at most this many sources (host paths, devices and file servers). */
#define SOURCES_MAX         1024
#define SOURCE_NAME_LEN_MAX 1024

/* What a node found when it looked for a path, device or server that a service needs.
 *
 * The value is sent as a plain integer (U32), so that later versions can add states. If the
 * field's type were ENUM, an older node would reject values that it does not know. */
enum source_state {
    SOURCE_MISSING = 0, /* does not exist, or the server does not respond */
    SOURCE_EMPTY = 1,   /* a folder without entries */
    SOURCE_FOLDER = 2,
    SOURCE_FILE = 3, /* a file, device or socket */
    SOURCE_SERVER = 4,
};

/* A node reports this for each source that it has checked. A source is a host path, device or
 * file server that a service needs; see sources.h. */
#define SOURCE_REPORT_FIELDS(X, S)                                                      \
    X(S, 1, STR, LEN(SOURCE_NAME_LEN_MAX), name, NULL, OPTIONAL)                        \
    X(S, 2, U32, ANY, state, NULL, OPTIONAL) /* enum source_state */                    \
    /* If the path is on a network share: the address of the share's server. */         \
    X(S, 3, STR, LEN(64), server, NULL, OPTIONAL)                                       \
    /* The path is on a network or cluster file system, which may have no server. */    \
    X(S, 4, BOOL, ANY, is_shared, NULL, OPTIONAL)                                       \
    /* The path is a socket, a pipe or a device, or a folder without any other file. */ \
    X(S, 5, BOOL, ANY, has_no_data, NULL, OPTIONAL)
FIELDS_STRUCT(source_report, SOURCE_REPORT_FIELDS);

/* A node reports its round-trip time to a manager only if the time is at least this long. Such a
 * manager is called distant. */
#define DISTANT_FROM_MS 10
#define DISTANCE_FIELDS(X, S)                 \
    X(S, 1, ID, ANY, node_id, NULL, OPTIONAL) \
    X(S, 2, U32, ANY, round_trip_ms, NULL, OPTIONAL)
FIELDS_STRUCT(distance, DISTANCE_FIELDS);

#define OBSERVED_FIELDS(X, S)                                                                    \
    /* The node has a direct connection to the managers in `direct`. It reaches those in */      \
    /* `relayed` only through another node. */                                                   \
    X(S, 1, LIST_ID, COUNT(OBSERVED_MANAGERS_MAX), direct, NULL, OPTIONAL)                       \
    X(S, 2, LIST_ID, COUNT(OBSERVED_MANAGERS_MAX), relayed, NULL, OPTIONAL)                      \
    /* Some of the node's container traffic has to pass through a relay. */                      \
    X(S, 3, BOOL, ANY, needs_relay, NULL, OPTIONAL)                                              \
    X(S, 4, LIST, OF(source_report, SOURCES_MAX), sources, NULL, OPTIONAL)                       \
    X(S, 5, LIST, OF(distance, OBSERVED_MANAGERS_MAX), distant, NULL, OPTIONAL) /* managers */   \
    /* The ID of a peer that has formed a new cluster with `shoal recover --take-over`. It is */ \
    /* set only after the peer has proved its identity in a handshake. */                        \
    X(S, 6, ID, ANY, replaced_by, NULL, OPTIONAL)                                                \
    /* The `drained_at` of its node, once it has heard of that drain and has then looked for */  \
    /* files in its volumes and sources. */                                                      \
    X(S, 7, TIME, ANY, searched_for, NULL, OPTIONAL)
FIELDS_STRUCT(observed, OBSERVED_FIELDS);

#endif /* NODE_SHARED_OBJECT_OBSERVED_H */
