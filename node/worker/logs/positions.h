/* node/worker/logs/positions.h - Saves how far the output of each container has been sent to its log
 * collector, so that a restarted daemon continues there. */
#ifndef NODE_WORKER_LOGS_POSITIONS_H
#define NODE_WORKER_LOGS_POSITIONS_H

#include <uv.h>

#include "base/fields/fields.h"

/* On disk: docs/formats/runtime.md. */
#define LOG_POSITION_FIELDS(X, S)                       \
    X(S, 1, STR, LEN(1, 64), container, NULL, REQUIRED) \
    X(S, 2, TIME, ANY, until, NULL, REQUIRED) /* the time of the last line that was sent */
FIELDS_STRUCT(log_position, LOG_POSITION_FIELDS);

#define LOG_POSITIONS_FIELDS(X, S) X(S, 1, LIST, OF(log_position, 1000000), items, NULL, OPTIONAL)
FIELDS_STRUCT(log_positions, LOG_POSITIONS_FIELDS);

/* 0: nothing was sent, or the file is lost: then lines may be sent twice. */
wall_ns log_positions_find(const struct log_positions *p, const char *container);

/* Without a file: none.  -ENOMEM, negative errno, ERR_MALFORMED */
NODISCARD int log_positions_load(const char *state_dir, struct log_positions *out);

/* Blocks.  -ENOMEM, negative errno */
NODISCARD int log_positions_save(const char *state_dir, const struct log_positions *p);

#endif /* NODE_WORKER_LOGS_POSITIONS_H */
