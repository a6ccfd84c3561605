/* node/shared/object/slot_name.h - Gives each slot of a service a host name that outlives its tasks. Pure.
 *
 * Programs such as RabbitMQ keep their data under the host name. The name is the one that Compose gives the
 * container, such as "shop-web-1", in the characters that DNS and Erlang accept. */
#ifndef NODE_SHARED_OBJECT_SLOT_NAME_H
#define NODE_SHARED_OBJECT_SLOT_NAME_H

#include <stdbool.h>

#define SLOT_NAME_MAX 80

/* Writes the host name template for a service's tasks, such as "shop-web-{{.Task.Slot}}". `service`
 * is the full name, including the stack's prefix. */
void slot_name_template(const char *service, bool is_global, char out[SLOT_NAME_MAX]);

#endif /* NODE_SHARED_OBJECT_SLOT_NAME_H */
