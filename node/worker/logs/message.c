/* node/worker/logs/message.c - Turns a container's output into the messages of its log driver. */
#include "node/worker/logs/message.h"

#include "base/err.h"

void log_part_advance(struct log_part *part, wall_ns time, bool ends_line)
{
    if (part->number == 0 || part->is_last)
        *part =
            (struct log_part){ .line = MAX((uint64_t)time, part->line + 1), .number = !ends_line };
    else
        part->number++;
    part->is_last = ends_line;
}

static int write_message(const struct log_collector *to, const struct log_origin *from,
                         const struct log_line *line, struct buf *out)
{
    switch (to->driver) {
    case LOG_SYSLOG:
        return syslog_message(to, from, line, out);
    case LOG_JOURNALD:
        return journald_message(from, line, out);
    case LOG_GELF:
        return gelf_message(from, line, out);
    case LOG_FLUENTD:
        return fluentd_message(to, from, line, out);
    case LOG_JSON_FILE:
        return json_line_message(to, from, line, out);
    }
    return ERR_UNSUPPORTED;
}

static int send_gelf(const struct log_collector *to, const struct log_line *line,
                     struct buf *message, void (*each)(void *ctx, struct slice packet), void *ctx)
{
    struct buf compressed;
    int rc;

    if (to->transport == LOG_TCP) {
        rc = buf_append_byte(message, '\0'); /* the end of the object */
        if (rc == 0)
            each(ctx, buf_slice(message));
        return rc;
    }
    if (!to->is_gzip)
        return gelf_packets(buf_slice(message), (uint64_t)line->time, each, ctx);
    buf_init(&compressed, 2 * LOG_MESSAGE_MAX);
    rc = gelf_compress(buf_slice(message), to->gzip_level, &compressed);
    if (rc == 0)
        rc = gelf_packets(buf_slice(&compressed), (uint64_t)line->time, each, ctx);
    buf_deinit(&compressed);
    return rc;
}

int log_message_send(const struct log_collector *to, const struct log_origin *from,
                     const struct log_line *line, void (*each)(void *ctx, struct slice packet),
                     void *ctx)
{
    struct buf message;
    int rc;

    if (to->driver == LOG_GELF && line->text.len == 0)
        return 0; /* Graylog logs an error for each */
    buf_init(&message, LOG_MESSAGE_MAX);
    rc = write_message(to, from, line, &message);
    if (rc == 0 && to->driver == LOG_GELF)
        rc = send_gelf(to, line, &message, each, ctx);
    else if (rc == 0)
        each(ctx, buf_slice(&message));
    buf_deinit(&message);
    return rc;
}
