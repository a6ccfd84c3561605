/* node/shared/object/port_conflict.h - A port conflict is a published port on which a program of a node listens.
 * Pure.
 *
 * Each node decides this for itself: node/worker/agent/ports.h. These are its answers, and their words. */
#ifndef NODE_SHARED_OBJECT_PORT_CONFLICT_H
#define NODE_SHARED_OBJECT_PORT_CONFLICT_H

#include "node/shared/object/labels.h"
#include "node/shared/object/task_spec.h"

#define PORT_RELEASE_MINUTES   5 /* without a listener; a restart or a boot takes less */
#define PORT_PROGRAM_LEN_MAX   31
#define PORT_PROGRAM_CONTAINER "a standalone container" /* as overlaynet/listeners.h names it */
#define PORT_CONFLICTS_MAX     32
#define PORT_RANGES_MAX        256
#define PORT_CONFLICT_TEXT_MAX 384

/* A number on the wire and on disk. */
enum port_use {
    PORT_SERVED = 0,
    PORT_LEFT = 1,             /* to the program */
    PORT_HIDING = 2,           /* served; the program had only clients on its own node */
    PORT_RESERVED = 3,         /* the nodes talk to each other through it, so no label takes it */
    PORT_LEFT_ON_LOOPBACK = 4, /* and served at all other addresses */
};

/* Ports of one service that meet the same program. */
#define PORT_CONFLICT_FIELDS(X, S)                                        \
    X(S, 1, ID, ANY, service_id, "ServiceID", OPTIONAL)                   \
    X(S, 2, STR, LEN(OBJECT_NAME_LEN_MAX), service, "Service", ALWAYS)    \
    X(S, 3, ENUM, port_protocol, protocol, "Protocol", ALWAYS)            \
    X(S, 4, U32, ANY, port, "Port", ALWAYS) /* the lowest */              \
    X(S, 5, U32, ANY, others, "OtherPorts", OPTIONAL)                     \
    X(S, 6, U32, ANY, use, NULL, OPTIONAL) /* enum port_use */            \
    X(S, 7, STR, LEN(PORT_PROGRAM_LEN_MAX), program, "Program", OPTIONAL) \
    X(S, 8, BOOL, ANY, has_stopped, "Stopped", OPTIONAL) /* for a while, at least */
FIELDS_STRUCT(port_conflict, PORT_CONFLICT_FIELDS);

/* Ports that a service is about to publish. */
#define PORT_RANGE_FIELDS(X, S)                                                     \
    X(S, 1, ID, ANY, service_id, NULL, OPTIONAL) /* none: it is a new one */        \
    X(S, 2, STR, LEN(OBJECT_NAME_LEN_MAX), service, NULL, OPTIONAL)                 \
    X(S, 3, STRUCT, port, first, NULL, OPTIONAL)                                    \
    X(S, 4, U32, RANGE(0, 1023), others, NULL, OPTIONAL) /* the numbers after it */ \
    X(S, 5, BOOL, ANY, is_overridden, NULL, OPTIONAL)                               \
    X(S, 6, BOOL, ANY, is_demanded, NULL, OPTIONAL) /* a conflict refuses the change */
FIELDS_STRUCT(port_range, PORT_RANGE_FIELDS);

#define PORT_QUESTION_FIELDS(X, S) \
    X(S, 1, LIST, OF(port_range, PORT_RANGES_MAX), ranges, NULL, OPTIONAL)
FIELDS_STRUCT(port_question, PORT_QUESTION_FIELDS);

bool port_conflict_is_overridden(const struct task_spec *spec);

/* Whether clients on other machines reach the service all the same. */
bool port_conflict_is_served(const struct port_conflict *c);

/* "port 22/tcp is left to sshd, which listens on it". Both return `out`. */
const char *port_conflict_text(const struct port_conflict *c, char out[PORT_CONFLICT_TEXT_MAX]);
const char *port_conflict_remedy(const struct port_conflict *c, char out[PORT_CONFLICT_TEXT_MAX]);

#endif /* NODE_SHARED_OBJECT_PORT_CONFLICT_H */
