/* node/shared/object/maintenance_command.h - Defines what the leader asks of a node during an upgrade or a
 * reboot, and how the node answers.
 *
 * The leader repeats a command until the answer lets the run continue, and so does the next leader: a node
 * carries out each at most once. */
#ifndef NODE_SHARED_OBJECT_MAINTENANCE_COMMAND_H
#define NODE_SHARED_OBJECT_MAINTENANCE_COMMAND_H

#include "node/shared/object/maintenance.h"

#define COMMAND_VERB_LIST(E)                                       \
    E(COMMAND_DESCRIBE, 1, "describe") /* changes nothing */       \
    E(COMMAND_FETCH, 2, "fetch")       /* `file`, from `source` */ \
    E(COMMAND_INSTALL, 3, "install")   /* what it has fetched */   \
    E(COMMAND_REBOOT, 4, "reboot")     /* if it is in `boot_id` */
FIELDS_ENUM(command_verb, COMMAND_VERB_LIST);

#define MAINTENANCE_COMMAND_FIELDS(X, S)                      \
    X(S, 1, ID, ANY, run, NULL, REQUIRED)                     \
    X(S, 2, ENUM, command_verb, verb, NULL, REQUIRED)         \
    X(S, 3, ENUM, maintenance_action, action, NULL, REQUIRED) \
    X(S, 4, OPT, maintenance_file, file, NULL, OPTIONAL)      \
    X(S, 5, ID, ANY, source, NULL, OPTIONAL)                  \
    X(S, 6, STR, LEN(64), boot_id, NULL, OPTIONAL)            \
    X(S, 7, BOOL, ANY, is_ready, NULL, OPTIONAL) /* the leader sees the new version ready */
FIELDS_STRUCT(maintenance_command, MAINTENANCE_COMMAND_FIELDS);

#define COMMAND_OUTCOME_LIST(E)                            \
    E(COMMAND_PENDING, 0, "pending")                       \
    E(COMMAND_DONE, 1, "done")                             \
    E(COMMAND_FAILED, 2, "failed")     /* see `message` */ \
    E(COMMAND_DECLINED, 3, "declined") /* the node has opted out of this action */
FIELDS_ENUM(command_outcome, COMMAND_OUTCOME_LIST);

#define MAINTENANCE_ANSWER_FIELDS(X, S)                                                       \
    X(S, 1, ID, ANY, run, NULL, REQUIRED) /* these two as in the command */                   \
    X(S, 2, ENUM, command_verb, verb, NULL, REQUIRED)                                         \
    X(S, 3, ENUM, command_outcome, outcome, NULL, OPTIONAL)                                   \
    X(S, 4, STR, LEN(400), message, NULL, OPTIONAL)                                           \
    X(S, 5, STR, LEN(64), version, NULL, OPTIONAL) /* of the daemon that answers */           \
    X(S, 6, STR, LEN(64), boot_id, NULL, OPTIONAL)                                            \
    X(S, 7, U64, ANY, applied, NULL, OPTIONAL)       /* of a manager: how far its store is */ \
    X(S, 8, STR, LEN(1024), machine, NULL, OPTIONAL) /* DESCRIBE: see release_machine_parse() */
FIELDS_STRUCT(maintenance_answer, MAINTENANCE_ANSWER_FIELDS);

/* How a node fetches its file from the source. */
#define FILE_PIECE_MAX (60 * KIB)
#define PIECE_REQUEST_FIELDS(X, S)                  \
    X(S, 1, STR, LEN(1, 128), name, NULL, REQUIRED) \
    X(S, 2, U64, RANGE(0, INT64_MAX), offset, NULL, OPTIONAL)
FIELDS_STRUCT(piece_request, PIECE_REQUEST_FIELDS);

#define PIECE_ANSWER_FIELDS(X, S) \
    X(S, 1, BYTES, LEN(FILE_PIECE_MAX), bytes, NULL, OPTIONAL) /* none: the file has ended */
FIELDS_STRUCT(piece_answer, PIECE_ANSWER_FIELDS);

#endif /* NODE_SHARED_OBJECT_MAINTENANCE_COMMAND_H */
