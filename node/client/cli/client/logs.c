/* Prints the frames of Docker's log streams as text. */
#include "node/client/cli/client/logs.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/slice.h"
#include "base/units.h"
#include "node/client/cli/client/by_service.h"
#include "node/client/cli/client/log_follower.h"
#include "node/client/cli/output/printable.h"

#define FRAME_HEADER_LEN 8
#define FRAME_STDERR     2
#define FRAME_FAILURE    3
#define HTTP_NOT_FOUND   404

const struct option_def logs_options[] = {
    { .name = "follow", .letter = 'f', .kind = OPTION_FLAG, .help = "follow new output" },
    { .name = "tail",
      .letter = 'n',
      .placeholder = "N",
      .help = "number of lines to show from the end of the logs (default all)" },
    { .name = "since",
      .placeholder = "TIME",
      .help = "show only output since this time or this long ago, such as 10m" },
    { .name = "timestamps",
      .letter = 't',
      .kind = OPTION_FLAG,
      .help = "show the time of each line" },
    OPTIONS_END,
};

static void print_now(FILE *out, const uint8_t *text, size_t len)
{
    if (len == 0)
        return;
    (void)fwrite(text, 1, len, out);
    (void)fflush(out);
}

/* The texts of frames that follow each other in one stream are moved to the start of the buffer and
 * written at once: a write for each line would take most of the time. */
bool logs_print(struct buf *b, const uint8_t *bytes, size_t len)
{
    FILE *gathered_out = stdout;
    size_t at = 0, gathered_len = 0;

    if (buf_append(b, bytes, len) < 0)
        return false;
    while (b->len - at >= FRAME_HEADER_LEN) {
        const uint8_t *p = b->ptr + at;
        size_t text_len = (size_t)p[4] << 24 | (size_t)p[5] << 16 | (size_t)p[6] << 8 | p[7];
        FILE *out = p[0] == FRAME_STDERR ? stderr : stdout;

        if (b->len - at - FRAME_HEADER_LEN < text_len)
            break;
        if (p[0] == FRAME_FAILURE) {
            print_now(gathered_out, b->ptr, gathered_len);
            printable_printf(stderr, "shoal: %.*s\n", (int)text_len, p + FRAME_HEADER_LEN);
            return false;
        }
        if (out != gathered_out) {
            print_now(gathered_out, b->ptr, gathered_len);
            gathered_out = out;
            gathered_len = 0;
        }
        memmove(b->ptr + gathered_len, p + FRAME_HEADER_LEN, text_len);
        gathered_len += text_len;
        at += FRAME_HEADER_LEN + text_len;
    }
    print_now(gathered_out, b->ptr, gathered_len);
    buf_consume(b, at);
    return true;
}

int logs_run(struct invocation *in, const char *prefix)
{
    struct log_source source;
    char path[URL_CAP];
    int status;

    if (!by_service_locate_log(in, prefix, in->args.positional[0], &source))
        return EXIT_ERROR;
    (void)snprintf(path, sizeof(path), "%s/%s/logs", source.prefix, in_url(in, source.name).text);
    status = log_follower_run(in, path);
    if (status == HTTP_NOT_FOUND)
        (void)fputs("shoal: `shoal logs` is for a service or a container, and `shoal stack logs` "
                    "for a stack\n",
                    stderr);
    return exit_of(status);
}
