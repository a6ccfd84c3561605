/* node/daemon/api/containers/shown.h - Marks the fields in answers about containers and volumes that not
 * every role may see. node/daemon/api/http/shown.h does so for other answers. */
#ifndef NODE_DAEMON_API_CONTAINERS_SHOWN_H
#define NODE_DAEMON_API_CONTAINERS_SHOWN_H

#include "node/daemon/api/containers/create.h"
#include "node/daemon/api/http/shown.h"
#include "runtime/build.h"

#define SHOWN_CHECK_FIELDS(X, S) X(S, 1, STR, ANY, output, "Output", DIAGNOSTIC(ALWAYS))
FIELDS_STRUCT(shown_check, SHOWN_CHECK_FIELDS);

#define SHOWN_HEALTH_FIELDS(X, S) X(S, 1, LIST, OF(shown_check, 0), log, "Log", OPTIONAL)
FIELDS_STRUCT(shown_health, SHOWN_HEALTH_FIELDS);

#define SHOWN_STATE_FIELDS(X, S)                          \
    X(S, 1, STR, ANY, error, "Error", DIAGNOSTIC(ALWAYS)) \
    X(S, 2, STRUCT, shown_health, health, "Health", OPTIONAL)
FIELDS_STRUCT(shown_state, SHOWN_STATE_FIELDS);

/* In a list, and inspected. Config has the request's fields, and those of the image. */
#define SHOWN_CONTAINER_FIELDS(X, S)                              \
    X(S, 1, STR, ANY, command, "Command", SENSITIVE(ALWAYS))      \
    X(S, 2, STR, ANY, path, "Path", SENSITIVE(ALWAYS))            \
    X(S, 3, LIST_STR, COUNT(0), args, "Args", SENSITIVE(ALWAYS))  \
    X(S, 4, MAP_STR, COUNT(0), labels, "Labels", OPTIONAL)        \
    X(S, 5, STRUCT, shown_state, state, "State", OPTIONAL)        \
    X(S, 6, STRUCT, container_create, config, "Config", OPTIONAL) \
    X(S, 7, STRUCT, image_run, image_config, "Config", OPTIONAL)  \
    X(S, 8, STRUCT, create_host, host, "HostConfig", OPTIONAL)
FIELDS_STRUCT(shown_container, SHOWN_CONTAINER_FIELDS);

#define SHOWN_VOLUME_FIELDS(X, S) X(S, 1, MAP_STR, COUNT(0), options, "Options", SENSITIVE(ALWAYS))
FIELDS_STRUCT(shown_volume, SHOWN_VOLUME_FIELDS);

#define SHOWN_USAGE_FIELDS(X, S)                                              \
    X(S, 1, LIST, OF(shown_container, 0), containers, "Containers", OPTIONAL) \
    X(S, 2, LIST, OF(shown_image, 0), images, "Images", OPTIONAL)             \
    X(S, 3, LIST, OF(shown_volume, 0), volumes, "Volumes", OPTIONAL)          \
    X(S, 4, LIST, OF(build_record, 0), build_cache, "BuildCache", OPTIONAL)
FIELDS_STRUCT(shown_usage, SHOWN_USAGE_FIELDS);

#endif /* NODE_DAEMON_API_CONTAINERS_SHOWN_H */
