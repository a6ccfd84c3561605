/* node/worker/logs/progress.c - Tracks where in a log each line began. */
#include "node/worker/logs/progress.h"

static struct log_offset earlier(struct log_offset a, struct log_offset b)
{
    return a.time < b.time || (a.time == b.time && a.count < b.count) ? a : b;
}

static struct log_offset read_offset(const struct log_progress *p)
{
    return (struct log_offset){ p->read.time, p->read.count };
}

static bool is_mid_line(const struct log_progress *p, size_t source)
{
    return p->lines.open[source].text.len > 0;
}

struct log_offset log_progress_offset(const struct log_progress *p)
{
    struct log_offset offset = read_offset(p);

    for (size_t i = 0; i < ARRAY_LEN(p->line_starts); i++)
        if (is_mid_line(p, i))
            offset = earlier(offset, p->line_starts[i]);
    return offset;
}

static void give_out(void *progress, enum stream_source source, wall_ns time, struct slice text)
{
    struct log_progress *p = progress;

    p->on_line(p->owner, source, time, text,
               earlier(p->line_starts[source], log_progress_offset(p)));
    /* If the line was cut for its length, the last record begins its next part. */
    p->line_starts[source] = p->record_start;
}

void log_progress_init(struct log_progress *p, struct log_offset from, log_progress_line on_line,
                       void *owner)
{
    *p = (struct log_progress){ .read = { .time = from.time, .count = from.count },
                                .on_line = on_line,
                                .owner = owner };
    log_lines_init(&p->lines, give_out, p);
}

void log_progress_deinit(struct log_progress *p)
{
    log_lines_deinit(&p->lines);
}

wall_ns log_progress_rewind(struct log_progress *p)
{
    log_position_rewind(&p->read);
    return p->read.time;
}

void log_progress_add(struct log_progress *p, enum stream_source source, wall_ns time,
                      struct slice text, bool partial)
{
    p->record_start = read_offset(p);
    if (!log_position_advance(&p->read, time))
        return;
    if (!is_mid_line(p, source))
        p->line_starts[source] = p->record_start;
    log_lines_add(&p->lines, source, time, text, partial);
}

void log_progress_finish(struct log_progress *p)
{
    log_lines_finish(&p->lines);
}

void log_progress_pass_exit(struct log_progress *p, wall_ns time)
{
    if (time >= p->read.time)
        p->read = (struct log_position){ .time = time + 1 };
}
