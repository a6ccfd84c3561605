/* node/daemon/notify/delivery.h - Sends one message to one receiver, through libcurl on a thread of its own. */
#ifndef NODE_DAEMON_NOTIFY_DELIVERY_H
#define NODE_DAEMON_NOTIFY_DELIVERY_H

#include <uv.h>

#include "node/daemon/notify/answer.h"
#include "node/manager/history/message.h"

struct delivery;

typedef void (*delivery_done)(void *owner, const struct delivery_report *report); /* borrows */

/* Copies its arguments. `done` comes once, later, unless it returns an error; *out is valid until then. */
NODISCARD int delivery_start(uv_loop_t *loop, const struct receiver *to,
                             const struct message_content *content, delivery_done done, void *owner,
                             struct delivery **out);
/* For somebody who waits: a mail server has a minute in all, and not its usual minutes for each step. */
void delivery_hurry(struct delivery *d);
void delivery_cancel(struct delivery *d); /* `done` comes within about a second */

#endif /* NODE_DAEMON_NOTIFY_DELIVERY_H */
