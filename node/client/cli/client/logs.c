/* Prints the frames of Docker's log streams as text. */
#include "node/client/cli/client/logs.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/slice.h"
#include "base/units.h"

#define FRAME_HEADER_LEN 8
#define FRAME_STDERR     2
#define FRAME_ERROR      3
#define HTTP_NOT_FOUND   404
#define DAEMON_ERROR     "error from daemon: "

const struct option_def logs_options[] = {
    { .name = "follow", .letter = 'f', .kind = OPTION_FLAG, .help = "follow new output" },
    { .name = "tail",
      .letter = 'n',
      .placeholder = "N",
      .help = "number of lines to show from the end of the logs (default all)" },
    { .name = "since",
      .placeholder = "TIME",
      .help = "show only output after this time or newer than this, such as 10m" },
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

struct printing {
    struct client *client;
    struct buf rest;
    bool has_begun, is_plain; /* the log of a terminal has no frames */
};

/* A frame begins with the number of its stream and three zeros. */
static bool begins_frame(const uint8_t *bytes, size_t len)
{
    static const uint8_t zeros[3];

    return bytes[0] <= FRAME_ERROR && memcmp(bytes + 1, zeros, MIN(len - 1, sizeof(zeros))) == 0;
}

static bool on_data(void *ctx, const uint8_t *bytes, size_t len)
{
    struct printing *p = ctx;

    if (memmem(bytes, len, DAEMON_ERROR, strlen(DAEMON_ERROR)) != NULL)
        client_expect_cut(p->client, "the logs are incomplete, for the reason above");
    if (!p->has_begun && len > 0) {
        p->has_begun = true;
        p->is_plain = !begins_frame(bytes, len);
    }
    if (p->is_plain)
        print_now(stdout, bytes, len);
    return (p->is_plain || logs_print(&p->rest, bytes, len)) && !ferror(stdout);
}

static int print_all(struct invocation *in, const char *path)
{
    struct printing p = { .client = in->client };
    int status;

    buf_init(&p.rest, 64 * MIB);
    status = client_follow(in->client, path, on_data, &p);
    buf_deinit(&p.rest);
    return status;
}

int logs_run(struct invocation *in, const char *prefix)
{
    char path[URL_CAP];
    int status;

    (void)snprintf(path, sizeof(path),
                   "%s/%s/logs?stdout=1&stderr=1&follow=%d&timestamps=%d&tail=%s&since=%s", prefix,
                   in_url(in, in->args.positional[0]).text, args_flag(&in->args, "follow"),
                   args_flag(&in->args, "timestamps"), args_text(&in->args, "tail", "all"),
                   args_text(&in->args, "since", ""));
    status = print_all(in, path);
    if (status == HTTP_NOT_FOUND)
        (void)fputs(
            "shoal: `shoal logs` is for a container, `shoal service logs` for a service, and "
            "`shoal stack logs` for a stack (since Shoal 0.11)\n",
            stderr);
    return exit_of(status);
}
