/* node/shared/object/receiver.h - A receiver is where the managers send notifications or a heartbeat:
 * docs/reference/operations.md. */
#ifndef NODE_SHARED_OBJECT_RECEIVER_H
#define NODE_SHARED_OBJECT_RECEIVER_H

#include "base/fields/fields.h"

#define RECEIVERS_MAX    16
#define RECEIVER_KEY_LEN 32

#define RECEIVER_FORMAT_LIST(E)       \
    E(RECEIVER_WEBHOOK, 0, "webhook") \
    E(RECEIVER_SLACK, 1, "slack")     \
    E(RECEIVER_DISCORD, 2, "discord") \
    E(RECEIVER_NTFY, 3, "ntfy")       \
    E(RECEIVER_MAIL, 4, "mail")       \
    E(RECEIVER_HEARTBEAT, 5, "heartbeat")
FIELDS_ENUM(receiver_format, RECEIVER_FORMAT_LIST);

#define RECEIVER_FIELDS(X, S)                                                                 \
    X(S, 1, STR, LEN(1, 64), name, "Name", REQUIRED)                                          \
    X(S, 2, ENUM, receiver_format, format, "Type", ALWAYS)                                    \
    X(S, 3, STR, LEN(1, 4096), url, "URL", SECRET(REQUIRED))                                  \
    X(S, 4, STR, LEN(254), from, "From", SECRET(OPTIONAL))                                    \
    X(S, 5, STR, LEN(254), to, "To", SECRET(OPTIONAL))                                        \
    /* The managers set the rest. */                                                          \
    X(S, 6, FIXED, SIZE(RECEIVER_KEY_LEN), key, NULL, SECRET(OPTIONAL)) /* signs a webhook */ \
    X(S, 7, U64, ANY, number, NULL, OPTIONAL) /* the index of the log when it was added */
FIELDS_STRUCT(receiver, RECEIVER_FIELDS);

#endif /* NODE_SHARED_OBJECT_RECEIVER_H */
