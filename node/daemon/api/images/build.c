/* node/daemon/api/images/build.c - Serves POST /build, as the classic builder's clients send it, and
 * /build/prune. A build has these steps:
 *
 *     open     the body streams to the runtime; errors are plain answers, later ones end the stream
 *     pull     each image that the Dockerfile uses
 *     connect  to the default network, unless RUN is to have the host's or none
 *     run      the builder's output streams to the client; the result follows its last byte
 *
 * A client that disconnects cancels the build. */
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "base/text/reference.h"
#include "base/utf8.h"
#include "node/daemon/api/images/pull.h"
#include "node/daemon/api/images/query.h"
#include "node/worker/local/local_guest.h"
#include "runtime/build.h"
#include "runtime/build/build_args.h"

#define OUTPUT_PIECE_BYTES (16 * KIB)

struct build {
    struct runtime_build *handle; /* NULL: closed */
    struct build_options options;
    const struct str_list *images; /* of the handle */
    size_t pulled_count;
    bool is_quiet;
    struct local_guest *network; /* of RUN; NULL: the host's, or none */

    bool is_running, has_output; /* the answer ends when both are false again */
    uv_poll_t output;
    int output_fd;
    uint8_t piece[OUTPUT_PIECE_BYTES];
    size_t piece_len; /* the start of a character whose rest has not arrived */

    int err; /* its text is the request's `err` */
    char id[80];
};

static void print(struct request *r, json_t *text)
{
    (void)stream_json(r, json_pack("{s:o}", "stream", text)); /* a failure ends the stream */
}

static void close_handle(struct build *b)
{
    if (b->handle != NULL)
        runtime_build_close(b->handle);
    b->handle = NULL;
}

/* Clients look for these lines. */
static void report_image(struct request *r, const struct build *b, const struct image_info *image)
{
    (void)stream_json(r, json_pack("{s:{s:s}}", "aux", "ID", b->id));
    print(r, b->is_quiet ? json_sprintf("%s\n", b->id)
                         : json_sprintf("Successfully built %.12s\n", b->id + strlen("sha256:")));
    for (size_t i = 0; i < b->options.names.count; i++) {
        if (image != NULL) /* else it has been removed already */
            events_image_info(r->api, "tag", image, b->options.names.items[i]);
        if (!b->is_quiet)
            print(r, json_sprintf("Successfully tagged %s\n",
                                  reference_familiar(b->options.names.items[i])));
    }
    stream_end(r, 0);
}

static void release(struct request *r)
{
    struct build *b = r->state;

    close_handle(b);
    local_guest_close(b->network);
    fields_deinit(&build_options_type, &b->options);
    request_release(r);
}

static void on_inspected(void *owner, int err, UNUSED const char *message,
                         const struct image_info *image)
{
    struct request *r = owner;

    report_image(r, r->state, err < 0 ? NULL : image);
    release(r);
}

static void end(struct request *r, int err, const char *message)
{
    const struct build *b = r->state;

    if (err == 0) { /* events have the image's labels */
        runtime_image_inspect(r->api->cfg.runtime, b->id, on_inspected, r);
        return;
    }
    progress_fail(r, err, message);
    release(r);
}

/* --- Output */

static void on_output_closed(uv_handle_t *handle)
{
    struct request *r = handle->data;
    struct build *b = r->state;

    (void)close(b->output_fd); /* was only read */
    b->has_output = false;
    if (!b->is_running)
        end(r, b->err, r->err.text);
}

static bool is_output_open(const struct build *b)
{
    return b->has_output && !uv_is_closing((const uv_handle_t *)&b->output);
}

static void close_output(struct build *b)
{
    if (is_output_open(b))
        uv_close((uv_handle_t *)&b->output, on_output_closed);
}

/* How many bytes at the end may be the start of a longer character. */
static size_t unfinished_len(const uint8_t *bytes, size_t len)
{
    for (size_t n = 1; n <= MIN(len, 3u); n++)
        if (bytes[len - n] >= 0xc0)
            return utf8_sequence_len(slice_of(bytes + len - n, n)) == 0 ? n : 0;
    return 0;
}

static void on_output(uv_poll_t *poll, int status, UNUSED int events)
{
    struct request *r = poll->data;
    struct build *b = r->state;
    ssize_t n = read(b->output_fd, b->piece + b->piece_len, sizeof(b->piece) - b->piece_len);
    size_t len = b->piece_len + (n > 0 ? (size_t)n : 0);

    (void)status; /* shows at the read */
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    b->piece_len = n > 0 ? unfinished_len(b->piece, len) : 0;
    if (!b->is_quiet && len > b->piece_len)
        print(r, text_json(slice_of(b->piece, len - b->piece_len)));
    memmove(b->piece, b->piece + len - b->piece_len, b->piece_len);
    if (n <= 0)
        close_output(b);
}

static void hold_output(struct request *r, bool is_held)
{
    struct build *b = r->state;

    if (is_output_open(b) && uv_poll_start(&b->output, is_held ? 0 : UV_READABLE, on_output) < 0)
        close_output(b);
}

/* Returns the end that the builder writes to. */
static int open_output(struct request *r)
{
    struct build *b = r->state;
    int far = socket_pair_polled(r->api->cfg.loop, &b->output, &b->output_fd);

    if (far < 0)
        return far;
    b->output.data = r;
    b->has_output = true;
    r->stream.on_hold = hold_output;
    hold_output(r, r->stream.out.is_held);
    return far;
}

/* --- Steps */

static void on_built(void *owner, int err, const char *message, const char *image_id)
{
    struct request *r = owner;
    struct build *b = r->state;

    b->is_running = false;
    b->err = errmsg_set(&r->err, err, "%s", message);
    (void)snprintf(b->id, sizeof(b->id), "%s", image_id);
    if (!b->has_output)
        end(r, err, message);
}

static void run(struct request *r)
{
    struct build *b = r->state;
    int fd = open_output(r);

    if (fd < 0) {
        end(r, fd, NULL);
        return;
    }
    b->is_running = true;
    runtime_build_run(b->handle, fd, on_built);
}

static void on_connected(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct build *b = r->state;

    if (b->handle == NULL) {
        end(r, ERR_CLOSED, NULL);
    } else if (err < 0) {
        errmsg_set(&r->err, err, "%s; to build without a network of its own, use --network host",
                   message);
        end(r, err, r->err.text);
    } else {
        runtime_build_set_network(b->handle, local_guest_netns(b->network),
                                  local_guest_name_server());
        run(r);
    }
}

static void connect_network(struct request *r)
{
    struct build *b = r->state;
    bool is_wanted = strcmp(str_or_empty(request_query(r, "networkmode")), "host") == 0;
    bool is_needed = !b->options.no_network && build_args_need_host(&b->options.args);

    if (is_needed && !is_wanted && !b->is_quiet)
        print(r, json_string(
                     "Using the host's network, because the proxy is on its loopback address\n"));
    if (is_wanted || is_needed || b->options.no_network || r->api->cfg.local == NULL)
        run(r);
    else
        local_guest_open(r->api->cfg.local, &b->network, on_connected, r);
}

static void pull_next(struct request *r);

/* With `pull` only the registry's image will do. */
static const char *advice_for(struct request *r, int err)
{
    if (request_flag(r, "pull") || err == ERR_INVALID || err == -ENOSPC || err == -ENOMEM)
        return "";
    return "; if no registry has it, bring it with `shoal image send NAME`, or from an archive "
           "with `shoal image send --input FILE`";
}

static void on_pulled(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct build *b = r->state;

    if (b->handle == NULL) {
        end(r, ERR_CLOSED, NULL);
    } else if (err < 0) {
        errmsg_set(&r->err, err, "base image %.200s: %s%s", b->images->items[b->pulled_count],
                   message, advice_for(r, err));
        end(r, err, r->err.text);
    } else {
        b->pulled_count++;
        pull_next(r);
    }
}

static void pull_next(struct request *r)
{
    const struct build *b = r->state;

    if (b->pulled_count == b->images->count)
        connect_network(r);
    else
        image_pull(r, b->images->items[b->pulled_count],
                   request_flag(r, "pull") ? PULL_ALWAYS : PULL_IF_MISSING, on_pulled);
}

static void on_gone(struct request *r)
{
    close_handle(r->state);
    close_output(r->state);
}

static void on_opened(void *owner, int err, const char *message, const struct str_list *images)
{
    struct request *r = owner;
    struct build *b = r->state;

    if (err < 0 || request_is_over(r) || !stream_open(r, "application/json")) {
        end(r, err < 0 ? err : ERR_CLOSED, message);
        return;
    }
    r->stream.on_gone = on_gone;
    b->images = images;
    pull_next(r);
}

/* --- Parameters. False: answered. */

/* A null stands for `--build-arg NAME` when the client's environment does not have NAME. */
static bool read_map(struct request *r, const char *parameter, struct str_map *out)
{
    const char *text = request_query(r, parameter), *key;
    json_t *value, *map = text == NULL || text[0] == '\0' ? json_null()
                                                          : json_loads(text, JSON_DECODE_ANY, NULL);
    int rc = json_is_object(map) || json_is_null(map) ? 0 : ERR_INVALID;

    json_object_foreach (map, key, value) {
        if (rc == 0 && !json_is_null(value))
            rc = json_is_string(value) ? str_map_set(out, key, json_string_value(value))
                                       : ERR_INVALID;
    }
    json_decref(map);
    if (rc == ERR_INVALID)
        reply_status(r, MHD_HTTP_BAD_REQUEST, "%s: must be a JSON object of strings", parameter);
    else if (rc < 0)
        reply_error(r, rc, NULL);
    return rc == 0;
}

static bool read_options(struct request *r, struct build_options *o)
{
    /* api_fields.c refuses names of networks */
    const char *network = request_query(r, "networkmode");
    int rc;

    if (!query_values(r, "t", &o->names) || !query_values(r, "extrahosts", &o->hosts) ||
        !read_map(r, "buildargs", &o->args) || !read_map(r, "labels", &o->labels) ||
        !query_number(r, "memory", &o->memory) || !query_number(r, "shmsize", &o->shm_bytes) ||
        !query_number(r, "cpushares", &o->cpu_shares) ||
        !query_number(r, "cpuperiod", &o->cpu_period_us) ||
        !query_number(r, "cpuquota", &o->cpu_quota_us))
        return false;
    o->no_cache = request_flag(r, "nocache");
    o->no_network = network != NULL && strcmp(network, "none") == 0;
    rc = str_set(&o->dockerfile, request_query(r, "dockerfile"));
    if (rc == 0)
        rc = str_set(&o->target, request_query(r, "target"));
    if (rc == 0)
        rc = fields_validate(&build_options_type, o, &r->err);
    if (rc < 0)
        reply_error(r, rc, r->err.text);
    return rc == 0;
}

void handle_build(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    struct build *b = rt != NULL ? request_state(r, sizeof(*b)) : NULL;
    int fd;

    if (b == NULL)
        return;
    fd = read_options(r, &b->options) ? upload_open(r) : -1;
    if (fd < 0) {
        fields_deinit(&build_options_type, &b->options);
        return;
    }
    b->is_quiet = request_flag(r, "q");
    request_hold(r);
    b->handle = runtime_build_open(rt, &b->options, fd, on_opened, r);
}

/* --- The cache */

static void on_pruned(void *owner, int err, const char *message, uint64_t freed_bytes)
{
    reply_result_json(
        owner, err, message, MHD_HTTP_OK,
        json_pack("{s:[],s:I}", "CachesDeleted", "SpaceReclaimed", (json_int_t)freed_bytes));
}

void handle_build_prune(struct request *r)
{
    static const char *const known[] = { "until", "label",  "label!",  "unused-for",
                                         "id",    "parent", "type",    "description",
                                         "inuse", "shared", "private", NULL };
    static const char *const limits[] = { "keep-storage", "reserved-space", "max-used-space" };
    struct runtime *rt = request_runtime(r);
    uint64_t keep_bytes = 0, limit;
    struct filters filters;
    wall_ns until;

    if (rt == NULL)
        return;
    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        if (!query_number(r, limits[i], &limit))
            return;
        keep_bytes = MAX(keep_bytes, limit);
    }
    if (!request_filters(r, &filters, known) || !prune_until(r, &filters, &until))
        return;
    for (size_t i = 1; known[i] != NULL; i++)
        if (filters_has(&filters, known[i])) /* these select parts, and the cache has none */
            keep_bytes = UINT64_MAX;
    filters_deinit(&filters);
    request_hold(r);
    runtime_build_prune(rt, until, keep_bytes, on_pruned, r);
}
