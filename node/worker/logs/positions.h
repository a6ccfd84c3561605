/* node/worker/logs/positions.h - Saves how far the output of each container has been sent to its log
 * collector, so that a restarted daemon continues there. */
#ifndef NODE_WORKER_LOGS_POSITIONS_H
#define NODE_WORKER_LOGS_POSITIONS_H

#include <uv.h>

#include "base/fields/fields.h"
#include "node/worker/logs/progress.h"

/* On disk: docs/formats/runtime.md. */
#define SENT_POSITION_FIELDS(X, S)                                                        \
    X(S, 1, STR, LEN(1, 64), container, NULL, REQUIRED)                                   \
    X(S, 2, TIME, ANY, until, NULL, REQUIRED) /* all records up to this time were sent */ \
    X(S, 3, U64, ANY, more, NULL, OPTIONAL)   /* and so many of the next nanosecond */
FIELDS_STRUCT(sent_position, SENT_POSITION_FIELDS);

#define LOG_POSITIONS_FIELDS(X, S) X(S, 1, LIST, OF(sent_position, 1000000), items, NULL, OPTIONAL)
FIELDS_STRUCT(log_positions, LOG_POSITIONS_FIELDS);

/* The start of the log, if nothing was sent or the file is lost. Then lines may be sent twice. */
struct log_offset log_positions_find(const struct log_positions *p, const char *container);

/* -ENOMEM */
NODISCARD int log_positions_add(struct log_positions *p, const char *container,
                                struct log_offset sent);

/* Without a file: none.  -ENOMEM, negative errno, ERR_MALFORMED */
NODISCARD int log_positions_load(const char *state_dir, struct log_positions *out);

/* Blocks.  -ENOMEM, negative errno */
NODISCARD int log_positions_save(const char *state_dir, const struct log_positions *p);

#endif /* NODE_WORKER_LOGS_POSITIONS_H */
