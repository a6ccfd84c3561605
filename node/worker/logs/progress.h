/* node/worker/logs/progress.h - Joins the records of a container's log into lines, and knows where a restarted
 * daemon must continue so that it loses no line and repeats as few as possible. Pure.
 *
 * A record is a line, or a piece of one. Records that were printed at once have the same time, so a time alone
 * cannot tell where to continue. Lines are repeated only if they were printed in the middle of an unsent line of
 * the other stream. */
#ifndef NODE_WORKER_LOGS_PROGRESS_H
#define NODE_WORKER_LOGS_PROGRESS_H

#include "node/shared/remote/log_position.h"
#include "runtime/log_lines.h"

/* The place in a log after all older records, and after `count` records with this time. */
struct log_offset {
    wall_ns time;
    uint64_t count;
};

/* If the line is not sent, a restarted daemon must continue at `resume`. */
typedef void (*log_progress_line)(void *owner, enum stream_source source, wall_ns time,
                                  struct slice text, struct log_offset resume);

struct log_progress {
    struct log_position read;
    struct log_lines lines;
    struct log_offset record_start;                   /* of the last record */
    struct log_offset line_starts[STREAM_STDERR + 1]; /* of each stream's unfinished line */
    log_progress_line on_line;
    void *owner;
};

void log_progress_init(struct log_progress *p, struct log_offset from, log_progress_line on_line,
                       void *owner);
void log_progress_deinit(struct log_progress *p);

/* The log is about to be opened. Returns the time from which it must be read. */
wall_ns log_progress_rewind(struct log_progress *p);

/* Ignores the record if it was read before. */
void log_progress_add(struct log_progress *p, enum stream_source source, wall_ns time,
                      struct slice text, bool partial);

/* Reading has ended, so the unfinished lines are given out as they are. */
void log_progress_finish(struct log_progress *p);

/* The container exited at `time`, and its whole log has been read. */
void log_progress_pass_exit(struct log_progress *p, wall_ns time);

/* Where to continue if all lines that were given out have been sent. */
struct log_offset log_progress_offset(const struct log_progress *p);

#endif /* NODE_WORKER_LOGS_PROGRESS_H */
