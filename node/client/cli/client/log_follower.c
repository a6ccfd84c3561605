/* Prints a log, and keeps the position of each container by the marks of node/shared/remote/log_position.h. A node
 * that sends no marks serves the log of a container; such a log ends with its connection. */
#include "node/client/cli/client/log_follower.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/byte_order.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "node/client/cli/client/logs.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/shared/remote/log_position.h"

#define FRAME_HEADER_LEN 8
#define FRAME_STDERR     2
#define DAEMON_ERROR     "error from daemon: "
#define HTTP_UNAVAILABLE 503
#define RETRY_MS         1000
#define WAIT_MAX_MINUTES 5 /* for a manager */

struct container {
    struct id id;
    struct log_position streams[2];
};

struct follower {
    struct client *client;
    struct buf rest, wanted; /* an incomplete frame; the frames that are to be printed */
    bool has_begun, is_plain, has_marks; /* of this answer; the log of a terminal has no frames */
    bool has_failed;
    bool is_resumed;                                      /* this answer repeats lines */
    wall_ns floor;                                        /* from the first answer */
    struct log_mark mark;                                 /* the last one */
    enum { LINE_UNJUDGED, LINE_NEW, LINE_REPEATED } line; /* that follows it */
    struct container *containers;
    size_t container_count;
};

/* NULL: out of memory. */
static struct container *container_of(struct follower *f, const struct id *id)
{
    struct container *c;

    for (size_t i = f->container_count; i-- > 0;)
        if (id_equal(&f->containers[i].id, id))
            return &f->containers[i];
    c = realloc(f->containers, (f->container_count + 1) * sizeof(*c));
    if (c == NULL)
        return NULL;
    f->containers = c;
    c += f->container_count++;
    *c = (struct container){ *id, { log_position_at(f->floor), log_position_at(f->floor) } };
    return c;
}

static bool take_mark(struct follower *f, struct slice text)
{
    if (!log_mark_parse(text, &f->mark))
        return false;
    if (!f->has_marks && !f->is_resumed)
        f->floor = f->mark.time;
    f->has_marks = true;
    f->line = id_is_none(&f->mark.container) ? LINE_NEW : LINE_UNJUDGED;
    return true;
}

static bool take_frame(struct follower *f, struct slice frame)
{
    if (frame.ptr[0] == LOG_MARK_STREAM)
        return take_mark(f, slice_of(frame.ptr + FRAME_HEADER_LEN, frame.len - FRAME_HEADER_LEN));
    if (f->line == LINE_UNJUDGED) {
        struct container *c = container_of(f, &f->mark.container);

        if (c == NULL)
            return false;
        f->line = log_position_advance(&c->streams[frame.ptr[0] == FRAME_STDERR], f->mark.time)
                      ? LINE_NEW
                      : LINE_REPEATED;
    }
    return f->line == LINE_REPEATED || buf_append_slice(&f->wanted, frame) == 0;
}

static bool take_frames(struct follower *f, const uint8_t *bytes, size_t len)
{
    size_t at = 0;

    if (buf_append(&f->rest, bytes, len) < 0)
        return false;
    while (f->rest.len - at >= FRAME_HEADER_LEN) {
        const uint64_t frame_len = FRAME_HEADER_LEN + be_get(f->rest.ptr + at + 4, 4);

        if (f->rest.len - at < frame_len)
            break;
        if (!take_frame(f, slice_of(f->rest.ptr + at, (size_t)frame_len)))
            return false;
        at += (size_t)frame_len;
    }
    buf_consume(&f->rest, at);
    return f->wanted.len == 0 || logs_print(&f->wanted, bytes, 0);
}

/* A frame begins with the number of its stream and three zeros. */
static bool begins_frame(const uint8_t *bytes, size_t len)
{
    static const uint8_t zeros[3];

    return bytes[0] <= LOG_MARK_STREAM &&
           memcmp(bytes + 1, zeros, MIN(len - 1, sizeof(zeros))) == 0;
}

static bool on_data(void *ctx, const uint8_t *bytes, size_t len)
{
    struct follower *f = ctx;

    if (!f->has_begun && len > 0) {
        f->has_begun = true;
        f->is_plain = !begins_frame(bytes, len);
    }
    if (f->is_plain) {
        (void)fwrite(bytes, 1, len, stdout);
        (void)fflush(stdout);
    } else if (!take_frames(f, bytes, len)) {
        (void)fputs("shoal: the log is malformed, or memory is short\n", stderr);
        f->has_failed = true;
    }
    if (!f->has_marks && memmem(bytes, len, DAEMON_ERROR, strlen(DAEMON_ERROR)) != NULL)
        client_expect_cut(f->client, "the logs are incomplete, for the reason above");
    return !f->has_failed && !ferror(stdout);
}

static int read_log(struct follower *f, struct invocation *in, const char *path)
{
    const bool follows = args_flag(&in->args, "follow");
    char url[2 * URL_CAP], floor[32];

    (void)snprintf(floor, sizeof(floor), "%lld.%09lld", (long long)(f->floor / (wall_ns)NS_PER_S),
                   (long long)(f->floor % (wall_ns)NS_PER_S));
    (void)snprintf(
        url, sizeof(url), "%s?stdout=1&stderr=1&follow=%d&timestamps=%d&tail=%s&since=%s%s", path,
        follows, args_flag(&in->args, "timestamps"),
        f->is_resumed ? "all" : args_text(&in->args, "tail", "all"),
        f->is_resumed
            ? floor
            : in_url(in, moment_for_api(args_text(&in->args, "since", ""), clock_wall()).text).text,
        follows ? "&marks=1" : "");
    buf_consume(&f->rest, f->rest.len);
    f->has_begun = f->has_marks = false;
    f->line = LINE_NEW;
    for (size_t i = 0; i < f->container_count; i++) {
        log_position_rewind(&f->containers[i].streams[0]);
        log_position_rewind(&f->containers[i].streams[1]);
    }
    return client_follow(f->client, url, on_data, f);
}

/* Every role that may read logs may list the nodes, which needs a manager that has a leader. */
static bool await_manager(struct client *client, mono_ns deadline)
{
    char why[512];
    int status;

    do {
        (void)poll(NULL, 0, RETRY_MS);
        status = client_poll(client, "/nodes", NULL, why, sizeof(why));
    } while ((status < 0 || status >= 500) && clock_mono() < deadline);
    if (exit_of(status) != EXIT_OK)
        printable_printf(stderr, "shoal: the log cannot be continued: %s\n", why);
    return exit_of(status) == EXIT_OK;
}

int log_follower_run(struct invocation *in, const char *path)
{
    struct follower f = { .client = in->client };
    int status;

    buf_init(&f.rest, 64 * MIB);
    buf_init(&f.wanted, 64 * MIB);
    status = read_log(&f, in, path);
    while (!f.has_failed && !ferror(stdout) &&
           (f.has_marks || (f.is_resumed && (status < 0 || status == HTTP_UNAVAILABLE)))) {
        (void)fprintf(stderr, "shoal: waiting up to %d minutes for a manager to continue the log\n",
                      WAIT_MAX_MINUTES);
        f.is_resumed = true;
        f.has_failed = !await_manager(f.client, clock_mono() + NS_PER_S * 60 * WAIT_MAX_MINUTES);
        if (!f.has_failed)
            status = read_log(&f, in, path);
    }
    buf_deinit(&f.rest);
    buf_deinit(&f.wanted);
    free(f.containers);
    return f.has_failed ? ERR_UNAVAILABLE : status;
}
