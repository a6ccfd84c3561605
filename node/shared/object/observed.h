/* node/shared/object/observed.h - These types record what a node has found out about its surroundings, so that the
 * managers can tell whether it could take over from a lost node. What a node has not listed is not known. */
#ifndef NODE_SHARED_OBJECT_OBSERVED_H
#define NODE_SHARED_OBJECT_OBSERVED_H

#include "base/fields/fields.h"

#define OBSERVED_MANAGERS_MAX 64
#define SOURCES_MAX           1024 /* of all services together */
#define SOURCE_NAME_LEN_MAX   1024

/* A number on the wire, because an older node refuses a constant that it does not know. */
enum source_state {
    SOURCE_MISSING = 0, /* also a server that does not answer */
    SOURCE_EMPTY = 1,   /* a folder without entries */
    SOURCE_FOLDER = 2,
    SOURCE_FILE = 3, /* also a device or a socket */
    SOURCE_SERVER = 4,
};

/* What the node has of one source: sources.h. */
#define SOURCE_REPORT_FIELDS(X, S)                                        \
    X(S, 1, STR, LEN(SOURCE_NAME_LEN_MAX), name, NULL, OPTIONAL)          \
    X(S, 2, U32, ANY, state, NULL, OPTIONAL)      /* enum source_state */ \
    X(S, 3, STR, LEN(64), server, NULL, OPTIONAL) /* the address of the network share that has it */
FIELDS_STRUCT(source_report, SOURCE_REPORT_FIELDS);

#define DISTANT_FROM_MS 10 /* a shorter round trip is not reported */
#define DISTANCE_FIELDS(X, S)                 \
    X(S, 1, ID, ANY, node_id, NULL, OPTIONAL) \
    X(S, 2, U32, ANY, round_trip_ms, NULL, OPTIONAL)
FIELDS_STRUCT(distance, DISTANCE_FIELDS);

#define OBSERVED_FIELDS(X, S)                                                                                \
    /* The managers with which it can make a direct link, and those that it reaches only through another. */ \
    X(S, 1, LIST_ID, COUNT(OBSERVED_MANAGERS_MAX), direct, NULL, OPTIONAL)                                   \
    X(S, 2, LIST_ID, COUNT(OBSERVED_MANAGERS_MAX), relayed, NULL, OPTIONAL)                                  \
    X(S, 3, BOOL, ANY, needs_relay, NULL, OPTIONAL) /* for some traffic of its containers */                 \
    X(S, 4, LIST, OF(source_report, SOURCES_MAX), sources, NULL, OPTIONAL)                                   \
    X(S, 5, LIST, OF(distance, OBSERVED_MANAGERS_MAX), distant, NULL, OPTIONAL) /* managers */
FIELDS_STRUCT(observed, OBSERVED_FIELDS);

#endif /* NODE_SHARED_OBJECT_OBSERVED_H */
