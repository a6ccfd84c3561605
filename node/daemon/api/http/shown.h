/* node/daemon/api/http/shown.h - Marks the fields that not every role may see in answers that are built by
 * hand. request_shown() hides them by these tables.
 *
 * They have only the fields that lead to something that a role may not see. */
#ifndef NODE_DAEMON_API_HTTP_SHOWN_H
#define NODE_DAEMON_API_HTTP_SHOWN_H

#include "node/shared/object/cluster.h"
#include "runtime/spec/image_config.h"

#define SHOWN_ACTOR_FIELDS(X, S) X(S, 1, MAP_STR, COUNT(0), labels, "Attributes", OPTIONAL)
FIELDS_STRUCT(shown_actor, SHOWN_ACTOR_FIELDS);

#define SHOWN_EVENT_FIELDS(X, S) X(S, 1, STRUCT, shown_actor, actor, "Actor", OPTIONAL)
FIELDS_STRUCT(shown_event, SHOWN_EVENT_FIELDS);

#define SHOWN_SWARM_FIELDS(X, S)                          \
    X(S, 1, STRUCT, cluster_spec, spec, "Spec", OPTIONAL) \
    X(S, 2, MAP_STR, COUNT(0), tokens, "JoinTokens", SENSITIVE(ALWAYS))
FIELDS_STRUCT(shown_swarm, SHOWN_SWARM_FIELDS);

#define SHOWN_IMAGE_FIELDS(X, S)                                        \
    X(S, 1, MAP_STR, COUNT(0), labels, "Labels", OPTIONAL)              \
    X(S, 2, STRUCT, image_run, config, "Config", OPTIONAL)              \
    X(S, 3, STRUCT, image_run, old_config, "ContainerConfig", OPTIONAL) \
    X(S, 4, STR, ANY, comment, "Comment", SENSITIVE(ALWAYS)) /* builders put a command there */
FIELDS_STRUCT(shown_image, SHOWN_IMAGE_FIELDS);

#endif /* NODE_DAEMON_API_HTTP_SHOWN_H */
