/* node/worker/peer/files_wire.h - Encodes operations on the files of a task of another node as bytes on
 * the EXEC channel. Pure.
 *
 * A stream is one call of node/worker/peer/files_call.h. Its header is a FILES_REQUEST, which is no valid
 * EXEC_REQUEST, so older nodes reset the stream. The frames are those of exec_wire.h:
 *
 *     client -> node   INPUT, INPUT_END   the archive to extract
 *     node -> client   FILES_NOTE_FRAME   FILES_NOTE: the path that was found, or a changed one
 *                      OUTPUT             the archive that was asked for
 *                      RESULT             the last one; the client then resets the stream */
#ifndef NODE_WORKER_PEER_FILES_WIRE_H
#define NODE_WORKER_PEER_FILES_WIRE_H

#include "node/worker/peer/exec_wire.h"

#define FILES_NOTE_FRAME   EXEC_ERRORS
#define FILES_PATH_LEN_MAX 8192

#define FILES_REQUEST_FIELDS(X, S)                                         \
    X(S, 1, ID, ANY, task_id, NULL, REQUIRED)                              \
    X(S, 57, U32, RANGE(1, 9), kind, NULL, REQUIRED) /* enum files_kind */ \
    X(S, 58, STR, LEN(1, FILES_PATH_LEN_MAX), path, NULL, REQUIRED)        \
    X(S, 60, TIME, ANY, time, NULL, OPTIONAL)                              \
    X(S, 61, TIME, ANY, later, NULL, OPTIONAL)                             \
    X(S, 59, U32, RANGE(0, 3), flags, NULL, OPTIONAL) /* enum files_write_flag */
FIELDS_STRUCT(files_request, FILES_REQUEST_FIELDS);

/* Names are bytes, because they can be in any encoding. */
#define FILES_NOTE_FIELDS(X, S)                                          \
    X(S, 1, BYTES, LEN(FILES_PATH_LEN_MAX), name, NULL, OPTIONAL)        \
    X(S, 2, BYTES, LEN(FILES_PATH_LEN_MAX), link_target, NULL, OPTIONAL) \
    X(S, 3, U64, ANY, size, NULL, OPTIONAL)                              \
    X(S, 4, U32, ANY, mode, NULL, OPTIONAL)                              \
    X(S, 5, I64, ANY, modified, NULL, OPTIONAL)                          \
    X(S, 6, U32, RANGE(0, 2), change, NULL, OPTIONAL) /* enum file_change */
FIELDS_STRUCT(files_note, FILES_NOTE_FIELDS);

#endif /* NODE_WORKER_PEER_FILES_WIRE_H */
