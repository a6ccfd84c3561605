/* node/manager/history/outbox.h - Decides when a receiver gets which notices. Pure.
 *
 * One cause has several findings, some seconds apart, so they are gathered into one message. A failed message is
 * repeated as it was, and later notices wait for it, unless its content was refused. A new leader sends at
 * once what it inherits: if each gathered anew, a series of short terms would send nothing. */
#ifndef NODE_MANAGER_HISTORY_OUTBOX_H
#define NODE_MANAGER_HISTORY_OUTBOX_H

#include "base/outside.h"
#include "node/manager/history/history.h"

#define MESSAGE_NOTICES_MAX 128

struct outbox {   /* of one receiver; starts as zeros */
    size_t count; /* notices of the next message */
    mono_ns first_at, due_at;
    unsigned failures;
    bool is_brief;      /* the next message has no texts */
    bool has_set_aside; /* the last message was given up */
    bool follows;       /* this manager did not lead at the last call */
};

/* Returns how many notices to send now; they borrow from `h`. */
size_t outbox_take(struct outbox *o, const struct history *h, uint64_t receiver,
                   const struct id *self, bool leads, mono_ns now,
                   const struct notice *out[MESSAGE_NOTICES_MAX]);

/* Returns whether the receiver is no longer owed the notices: it has them, or they are set aside. */
bool outbox_sent(struct outbox *o, struct outside_result result, mono_ns now);

bool outbox_is_failing(const struct outbox *o);

#endif /* NODE_MANAGER_HISTORY_OUTBOX_H */
