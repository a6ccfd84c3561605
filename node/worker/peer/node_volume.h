/* node/worker/peer/node_volume.h - Inspects or removes a volume of this node for a manager. */
#ifndef NODE_WORKER_PEER_NODE_VOLUME_H
#define NODE_WORKER_PEER_NODE_VOLUME_H

#include "base/fields/fields.h"

#define VOLUME_QUESTION_FIELDS(X, S)                                                             \
    X(S, 1, STR, LEN(1, 255), name, NULL, REQUIRED)                                              \
    X(S, 2, BOOL, ANY, removes, NULL, OPTIONAL)                                                  \
    /* True if the volume was only created to test a restore. A removal then deletes its data */ \
    /* at once, instead of keeping it for a day. */                                              \
    X(S, 3, BOOL, ANY, is_of_trial, NULL, OPTIONAL)
FIELDS_STRUCT(volume_question, VOLUME_QUESTION_FIELDS);

/* The answer to a volume_question. `err` and `message` are the container runtime's error, if any.
 * Fields 3 to 6 describe the volume, unless it was removed. */
#define VOLUME_ANSWER_FIELDS(X, S)                                                              \
    X(S, 1, I64, RANGE(-100000, 0), err, NULL, OPTIONAL)                                        \
    X(S, 2, STR, LEN(1024), message, NULL, OPTIONAL)                                            \
    X(S, 3, STR, LEN(4095), mountpoint, NULL, OPTIONAL)                                         \
    X(S, 4, MAP_STR, COUNT(1024), labels, NULL, OPTIONAL)                                       \
    X(S, 5, MAP_STR, COUNT(1024), options, NULL, OPTIONAL)                                      \
    X(S, 6, TIME, ANY, created, NULL, OPTIONAL)                                                 \
    /* Whether a removal keeps the data for a day. Older versions delete it at once. */         \
    X(S, 7, BOOL, ANY, sets_aside, NULL, OPTIONAL)                                              \
    /* After a removal, the new name under which the volume's plain files are kept. The disk */ \
    /* image of a mirrored volume is set aside separately. */                                   \
    X(S, 8, STR, LEN(255), set_aside_as, NULL, OPTIONAL)
FIELDS_STRUCT(volume_answer, VOLUME_ANSWER_FIELDS);

struct peer_call;

NODISCARD int node_volume_serve(const struct peer_call *call);

#endif /* NODE_WORKER_PEER_NODE_VOLUME_H */
