/* node/daemon/api/http/events.h - Publishes what happens in the cluster and on this host to the clients of
 * GET /events, and keeps the latest events for those that ask later. */
#ifndef NODE_DAEMON_API_HTTP_EVENTS_H
#define NODE_DAEMON_API_HTTP_EVENTS_H

#include <jansson.h>

#include "base/collections/list.h"
#include "node/daemon/api/api.h"
#include "node/daemon/api/http/past_events.h"
#include "node/shared/object/labels.h"

struct network;
struct store_change;

struct events {
    struct past_events past;
    json_t *listed_at; /* a viewer's ID -> when it last listed the containers; may be NULL */
    /* Since this daemon started: a service's ID -> "failures", "oom_kills", "restarts"; may be NULL. */
    json_t *task_counts;
};

void events_deinit(struct events *e);
size_t events_listener_count(const struct api *api);
/* The viewer has listed the containers, so its next stream begins at `now`. */
void events_note_list(struct events *e, const struct id *viewer, wall_ns now);

/* Of an object of the cluster, unless Docker has no event for this change. */
void events_object(struct api *api, const struct store_change *c);

/* Sends what a request did to a container or a volume of this host; api_on_container() sends what happens by
 * itself. `name` and `value` are one more attribute, or NULL. */
void events_container(struct api *api, const char *action, const struct container_info *info,
                      const char *name, const char *value);
void events_network(struct api *api, const char *action, const struct id *id, const char *name,
                    const char *container);
/* A container joins or leaves a network because it starts or exits. */
void events_endpoint(struct api *api, const char *action, const struct network *n, bool is_overlay,
                     const char *container);
void events_volume(struct api *api, const char *action, const char *volume);
/* One event for each volume in `mounts`, as mounts_json() makes them. Takes `mounts`. */
void events_mounts(struct api *api, const char *action, const struct container_info *info,
                   json_t *mounts);
/* A setting of the running daemon has changed. */
void events_daemon_reload(struct api *api, const char *setting, const char *value);
/* Of the container with that id or name, if it is on this host. Takes `attributes`. */
void events_of_container(struct api *api, const char *action, const char *container,
                         json_t *attributes);

/* Of an image in this host's store; `name` is its new name or its id. */
void events_image(struct api *api, const char *action, const char *id, const char *name);
/* The same with its labels. */
void events_image_info(struct api *api, const char *action, const struct image_info *image,
                       const char *name);
/* Of an image that went to or came from a registry. */
void events_repository(struct api *api, const char *action, const char *reference);
/* `removed` is what the request answers about that image: {"Untagged": NAME} and {"Deleted": ID}. */
void events_removed_image(struct api *api, const char *id, const json_t *removed);

#endif /* NODE_DAEMON_API_HTTP_EVENTS_H */
