/* Shows what a command waits for: in place on a terminal, and line by line elsewhere. */
#include "node/client/cli/output/progress_display.h"

#include <string.h>

#include "node/client/cli/output/printable.h"

#define INDENT "  "

static void put_line(struct progress_display *d, const char *indent, const char *text)
{
    size_t width = strlen(indent) + printable_width(text);

    (void)fputs(indent, d->out);
    printable_put(text, d->out);
    (void)fputc('\n', d->out);
    if (d->columns > 0)
        d->rows += (width + d->columns - 1) / d->columns; /* long lines wrap */
}

static void redraw(struct progress_display *d, const char *headline, json_t *reasons)
{
    const char *key;
    const json_t *line;

    if (d->rows > 0)
        (void)fprintf(d->out, "\033[%zuA\033[J", d->rows); /* cursor up, erase below */
    d->rows = 0;
    put_line(d, "", headline);
    json_object_foreach (reasons, key, line) {
        put_line(d, INDENT, json_string_value(line));
    }
}

static void append(struct progress_display *d, const char *headline, json_t *reasons, mono_ns now)
{
    bool is_due = now >= d->printed_at + PROGRESS_REPEAT_NS;
    json_t *printed = json_object(), *line;
    const char *key;

    if (strcmp(headline, d->headline) != 0)
        put_line(d, "", headline);
    (void)snprintf(d->headline, sizeof(d->headline), "%s", headline);
    json_object_foreach (reasons, key, line) {
        json_t *last = json_object_get(d->reasons, key);

        if (last == NULL || (is_due && !json_equal(last, line))) {
            put_line(d, INDENT, json_string_value(line));
            d->printed_at = now;
            last = line;
        }
        (void)json_object_set(printed, key, last); /* without memory it is printed again */
    }
    json_decref(d->reasons);
    d->reasons = printed;
}

void progress_display_show(struct progress_display *d, const char *headline, json_t *reasons,
                           mono_ns now)
{
    if (d->columns > 0)
        redraw(d, headline, reasons);
    else
        append(d, headline, reasons, now);
    (void)fflush(d->out);
}

void progress_display_deinit(struct progress_display *d)
{
    json_decref(d->reasons);
    d->reasons = NULL;
}
