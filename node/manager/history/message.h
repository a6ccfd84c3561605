/* node/manager/history/message.h - Writes notices as a message in a receiver's format. Pure.
 *
 * No text of a user becomes markup, a mention or a header. */
#ifndef NODE_MANAGER_HISTORY_MESSAGE_H
#define NODE_MANAGER_HISTORY_MESSAGE_H

#include "node/shared/object/notice.h"

struct message_content {
    struct id cluster_id;
    const char *sender; /* the manager's name */
    wall_ns now;
    const struct notice *const *notices;
    size_t count;  /* at least one, except for a heartbeat */
    bool is_brief; /* the receiver has refused the texts, so it gets only the codes */
};

/* How many of the notices, from the first, fit into one message; at least one. */
size_t message_capacity(const struct receiver *to, const struct notice *const *notices,
                        size_t count);

/* Appends the lines of HTTP headers, and the body. A mail has its headers in the body.  -ENOMEM */
NODISCARD int message_write(const struct receiver *to, const struct message_content *c,
                            struct str_list *headers, struct buf *body);

#endif /* NODE_MANAGER_HISTORY_MESSAGE_H */
