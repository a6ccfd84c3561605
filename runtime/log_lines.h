/* runtime/log_lines.h - Joins the pieces in which programs print their output into whole lines.
 *
 * Log drivers send one message per line, so they need whole lines. A line that is longer than LOG_LINE_LEN_MAX
 * comes in pieces, as with Docker. One that its program has not finished waits. */
#ifndef RUNTIME_LOG_LINES_H
#define RUNTIME_LOG_LINES_H

#include "base/buf.h"
#include "base/units.h"
#include "runtime/stream_source.h"

#define LOG_LINE_LEN_MAX 16384

struct log_lines {
    /* `text` is borrowed for the call and has its newline, unless the line is not finished. */
    void (*each)(void *owner, enum stream_source source, wall_ns time, struct slice text);
    void *owner;
    struct log_open_line {
        struct buf text;
        wall_ns time;
    } open[STREAM_STDERR + 1];
};

void log_lines_init(struct log_lines *l,
                    void (*each)(void *owner, enum stream_source source, wall_ns time,
                                 struct slice text),
                    void *owner);
void log_lines_deinit(struct log_lines *l);

/* A record as runtime_logs_open() gives it out. */
void log_lines_add(struct log_lines *l, enum stream_source source, wall_ns time, struct slice text,
                   bool partial);
void log_lines_finish(struct log_lines *l); /* nothing more comes */

#endif /* RUNTIME_LOG_LINES_H */
