/* node/worker/logs/json_line.c - Formats a container's output as a line of Docker's log driver json-file. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/time/time_text.h"
#include "base/utf8.h"
#include "node/worker/logs/message.h"

/* NULL: there are none, or no memory. */
static json_t *attributes_of(const struct log_collector *to, const struct log_origin *from)
{
    json_t *all = to->has_tag || from->extra.count > 0 ? json_object() : NULL;

    for (size_t i = 0; i < from->extra.count; i++)
        (void)json_object_set_new(all, from->extra.items[i].key,
                                  json_string(from->extra.items[i].value));
    if (to->has_tag)
        (void)json_object_set_new(all, "tag", json_string(from->tag));
    return all;
}

int json_line_message(const struct log_collector *to, const struct log_origin *from,
                      const struct log_line *line, struct buf *out)
{
    char time[TIME_TEXT_MAX], *text = NULL;
    json_auto_t *object = NULL;
    struct buf clean;
    int rc;

    buf_init(&clean, LOG_MESSAGE_MAX);
    rc = utf8_clean(line->text, &clean);
    if (rc == 0 && !line->is_partial) /* shippers join the parts of a line up to its newline */
        rc = buf_append_byte(&clean, '\n');
    time_format(line->time, time);
    if (rc == 0) {
        object =
            json_pack("{s:s%,s:s,s:o*,s:s}", "log", clean.len == 0 ? "" : (const char *)clean.ptr,
                      clean.len, "stream", line->is_error ? "stderr" : "stdout", "attrs",
                      attributes_of(to, from), "time", time);
        text = json_dumps(object, JSON_COMPACT);
        rc = text == NULL ? -ENOMEM : buf_printf(out, "%s\n", text);
    }
    free(text);
    buf_deinit(&clean);
    return rc;
}
