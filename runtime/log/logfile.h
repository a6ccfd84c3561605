/* runtime/log/logfile.h - Parses and rotates the log files that conmon writes of a container's
 * output.
 *
 * One line per piece of output: "2026-11-23T01:02:03.456789012+00:00 stdout F text". F ends a
 * line of the container, P is a piece of a longer one. STATE/containers/ID/log is being written,
 * log.1 is the one before it, and so on. */
#ifndef RUNTIME_LOG_LOGFILE_H
#define RUNTIME_LOG_LOGFILE_H

#include "base/slice.h"
#include "base/sys/file.h"
#include "runtime/runtime.h"

#define LOG_HEAD_LEN_MAX 64 /* of a record, before its text */

struct log_record {
    enum stream_source source;
    wall_ns time;
    wall_ns line_time; /* see log_streams_pass(); the parser gives `time` */
    bool partial;
    struct slice text; /* without the newline; borrows from the line */
};

/* `line` without its newline.  ERR_MALFORMED */
NODISCARD int log_parse(struct slice line, struct log_record *out);

/* The same for many lines in turn. conmon gives all lines of one read the same time, whose text is
 * then parsed only once. A parser begins as zeros. */
struct log_parser {
    uint8_t time_text[LOG_HEAD_LEN_MAX];
    size_t time_len;
    wall_ns time;
};
NODISCARD int log_parse_next(struct log_parser *p, struct slice line, struct log_record *out);

/* Where both streams are at some place of a log. Begins as zeros. */
struct log_streams {
    struct log_stream {
        bool is_mid_line;
        wall_ns line_time;
    } of[STREAM_STDERR + 1];
};
/* Moves behind the record, and sets its `line_time`. A piece that comes much later has its own time:
 * it belongs to a progress display, or to the next run after a prompt. */
void log_streams_pass(struct log_streams *streams, struct log_record *record);

struct log_rotation {
    const char *state_dir; /* of the container */
    const char *run_dir;   /* conmon's, where it listens */
    uint64_t bytes_max;
    uint32_t count_max;
};
/* Rotates if it is due: renames the files and has conmon open a new one; keeps `count_max` files in
 * total, and marks the closed one to its end (log_marks.h). For a running container. Blocks. */
void log_rotate(const struct log_rotation *rotation);

struct path log_path(const char *state_dir, uint32_t number); /* 0 = log */
uint32_t log_oldest(const char *state_dir); /* number of the oldest file that is there */

#endif /* RUNTIME_LOG_LOGFILE_H */
