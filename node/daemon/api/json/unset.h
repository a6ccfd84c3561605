/* node/daemon/api/json/unset.h - Adds the members that dockerd always sends to an answer that has no value
 * for them. Programs in Python or Ruby index them without a default. Pure. */
#ifndef NODE_DAEMON_API_JSON_UNSET_H
#define NODE_DAEMON_API_JSON_UNSET_H

#include <jansson.h>

enum unset_kind {
    UNSET_OF_CONTAINER,
    UNSET_OF_LISTED_CONTAINER,
    UNSET_OF_STATS,
    UNSET_OF_IMAGE,
    UNSET_OF_INFO,
    UNSET_OF_CLUSTER,
};

/* Takes `answer` and returns it; members that it has stay as they are. NULL, also as the argument: no memory. */
json_t *unset_add(json_t *answer, enum unset_kind kind);

#endif /* NODE_DAEMON_API_JSON_UNSET_H */
