/* node/daemon/api/containers/sent.h - Keeps some fields of the request that created a container, so that
 * an inspection returns them as they were sent. Pure.
 *
 * Programs compare an inspection with their request, and replace the container if "10m" has become
 * "10485760". So the fields that have several spellings, or no effect, are stored as text with the
 * spec. Those that can change later, or that the image adds to, are always shown from the spec. */
#ifndef NODE_DAEMON_API_CONTAINERS_SENT_H
#define NODE_DAEMON_API_CONTAINERS_SENT_H

#include <jansson.h>

/* The field at a path such as "HostConfig.Binds", in any case, as the tables read it; borrowed. */
json_t *sent_field(json_t *body, const char *path);

/* Stores the text in a field of an object.  -ENOMEM */
int sent_keep(json_t *body, char **out);

/* The same after the body of an update, of whose fields without an effect Docker shows only BlkioWeight.
 * *out stays as it is if the body has none.  -ENOMEM */
int sent_update(const char *text, json_t *body, char **out);

/* Puts them into the details of a container. `text` is empty for tasks and for containers of older
 * versions, whose details stay as they are. */
void sent_restore(const char *text, json_t *details);

#endif /* NODE_DAEMON_API_CONTAINERS_SENT_H */
