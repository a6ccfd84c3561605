/* node/worker/logs/message.h - Formats what a container prints as the messages that its log collector
 * takes. */
#ifndef NODE_WORKER_LOGS_MESSAGE_H
#define NODE_WORKER_LOGS_MESSAGE_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/units.h"
#include "node/shared/object/text/log_collector.h"

#define LOG_MESSAGE_MAX ((size_t)1 << 20) /* bytes of one; the runtime's lines are far shorter */

struct log_origin {
    const char *id, *name; /* of the container */
    const char *image, *image_id;
    const char *command;
    const char *tag;
    const char *hostname;
    wall_ns created;
    struct str_map extra; /* the labels and variables that the user chose */
};

/* Of a line that is sent in several messages. */
struct log_part {
    uint64_t line;   /* the same for all its parts */
    unsigned number; /* from 1; 0: the line is whole */
    bool is_last;
};

/* Moves `part`, which starts as zero, on to the next text of its stream. */
void log_part_advance(struct log_part *part, wall_ns time, bool ends_line);

struct log_line {
    bool is_error;   /* from stderr */
    bool is_partial; /* it had no newline */
    struct log_part part;
    wall_ns time;
    int64_t offset_s;  /* of the local time, east of Greenwich */
    struct slice text; /* without its newline */
};

/* Each appends one message.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int syslog_message(const struct log_collector *to, const struct log_origin *from,
                             const struct log_line *line, struct buf *out);
NODISCARD int journald_message(const struct log_origin *from, const struct log_line *line,
                               struct buf *out);
NODISCARD int gelf_message(const struct log_origin *from, const struct log_line *line,
                           struct buf *out);
NODISCARD int json_line_message(const struct log_collector *to, const struct log_origin *from,
                                const struct log_line *line, struct buf *out);
NODISCARD int fluentd_message(const struct log_collector *to, const struct log_origin *from,
                              const struct log_line *line, struct buf *out);

/* As one packet, or in the form that GELF has for larger messages. `number` differs from that of other
 * messages of the last seconds.  ERR_TOO_LARGE: more than 128 packets */
NODISCARD int gelf_packets(struct slice message, uint64_t number,
                           void (*each)(void *ctx, struct slice packet), void *ctx);
NODISCARD int gelf_compress(struct slice message, int level, struct buf *out);

/* The message in the packets that are sent, or with the end that marks it in a stream. */
NODISCARD int log_message_send(const struct log_collector *to, const struct log_origin *from,
                               const struct log_line *line,
                               void (*each)(void *ctx, struct slice packet), void *ctx);

#endif /* NODE_WORKER_LOGS_MESSAGE_H */
