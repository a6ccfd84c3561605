/* node/worker/logs/syslog.c - Formats a container's output as syslog messages: by RFC 3164, by RFC 5424,
 * or in the form of the C library, which has no host name. */
#include <inttypes.h>
#include <stdio.h>

#include "base/time/time_text.h"
#include "node/worker/logs/message.h"

#define SEVERITY_ERR  3
#define SEVERITY_INFO 6

/* "Nov 23 00:40:07", local time */
static void format_stamp(const struct log_line *line, char out[16])
{
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    char utc[TIME_TEXT_MAX]; /* "2026-11-23T00:40:07.25Z" */
    int month;

    time_format(line->time + (wall_ns)(line->offset_s * (int64_t)NS_PER_S), utc);
    month = (utc[5] - '0') * 10 + utc[6] - '0';
    (void)snprintf(out, 16, "%.3s %c%c %.8s", months + (ptrdiff_t)(month - 1) * 3,
                   utc[8] == '0' ? ' ' : utc[8], utc[9], utc + 11);
}

static int add_header(const struct log_collector *to, const struct log_origin *from,
                      const struct log_line *line, struct buf *out)
{
    unsigned priority = to->facility * 8 + (line->is_error ? SEVERITY_ERR : SEVERITY_INFO);
    char stamp[16], second[TIME_TEXT_MAX], fraction[16] = "";

    switch (to->format) {
    case SYSLOG_LOCAL:
    case SYSLOG_RFC3164:
        format_stamp(line, stamp);
        return buf_printf(out, "<%u>%s %s%s%s: ", priority, stamp,
                          to->format == SYSLOG_LOCAL ? "" : from->hostname,
                          to->format == SYSLOG_LOCAL ? "" : " ", from->tag);
    case SYSLOG_RFC5424_MICRO:
        (void)snprintf(fraction, sizeof(fraction), ".%06" PRIu64,
                       (uint64_t)line->time % NS_PER_S / 1000);
        break;
    case SYSLOG_RFC5424:
        break;
    }
    time_format(line->time, second);
    return buf_printf(out, "<%u>1 %.19s%sZ %s %s - %s - ", priority, second, fraction,
                      from->hostname, from->tag, from->tag);
}

int syslog_message(const struct log_collector *to, const struct log_origin *from,
                   const struct log_line *line, struct buf *out)
{
    int rc = add_header(to, from, line, out);

    if (rc == 0)
        rc = buf_append_slice(out, line->text);
    return rc == 0 ? buf_append_byte(out, '\n') : rc;
}
