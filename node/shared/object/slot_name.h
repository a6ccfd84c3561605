/* node/shared/object/slot_name.h - Gives each replica (slot) of a service a host name that stays
 * the same when its task is replaced. Pure.
 *
 * Programs such as RabbitMQ need this, because they store their data under the host name. The host
 * name is the container name that Compose would use, such as "shop-web-1", restricted to the
 * characters that DNS and Erlang accept. */
#ifndef NODE_SHARED_OBJECT_SLOT_NAME_H
#define NODE_SHARED_OBJECT_SLOT_NAME_H

#define SLOT_NAME_MAX 80

/* Writes the host name template for a service's tasks, such as "shop-web-{{.Task.Slot}}". `service`
 * is the full name, including the stack's prefix. */
void slot_name_template(const char *service, bool is_global, char out[SLOT_NAME_MAX]);

#endif /* NODE_SHARED_OBJECT_SLOT_NAME_H */
