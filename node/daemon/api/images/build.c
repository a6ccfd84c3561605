/* node/daemon/api/images/build.c - Serves POST /build, as the classic builder's clients send it, and
 * /build/prune.
 *
 * Errors before the first image or step are plain answers; later ones end the stream.
 * A client that disconnects cancels the build. */
#include <stdio.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/reference.h"
#include "base/utf8.h"
#include "node/daemon/api/images/pull.h"
#include "node/daemon/api/images/query.h"
#include "node/daemon/api/json/list.h"
#include "node/worker/local/local_guest.h"
#include "runtime/build.h"

struct build {
    struct runtime_build *handle; /* NULL: it has ended */
    struct build_options options;
    bool is_quiet, is_streaming;
    struct local_guest *network; /* of RUN; NULL: the host's, or none */
    struct buf output;           /* the start of a character whose rest has not arrived */
    char id[80];
};

static void print(struct request *r, json_t *text)
{
    (void)stream_json(r, json_pack("{s:o}", "stream", text)); /* a failure ends the stream */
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

    buf_deinit(&b->output);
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

static void on_end(void *owner, int err, const char *message, const struct build_result *result)
{
    struct request *r = owner;
    struct build *b = r->state;

    b->handle = NULL;
    if (err == 0) { /* events have the image's labels */
        (void)snprintf(b->id, sizeof(b->id), "%s", result->image_id);
        runtime_image_inspect(r->api->cfg.runtime, b->id, on_inspected, r);
        return;
    }
    progress_fail(r, err, message);
    release(r);
}

/* --- Output */

static void on_gone(struct request *r)
{
    const struct build *b = r->state;

    if (b->handle != NULL)
        runtime_build_cancel(b->handle);
}

static void on_hold(struct request *r, bool is_held)
{
    const struct build *b = r->state;

    if (b->handle != NULL)
        runtime_build_hold(b->handle, is_held);
}

/* False: the client is gone, and the build is cancelled. */
static bool open_stream(struct request *r)
{
    struct build *b = r->state;

    if (!b->is_streaming && !request_is_over(r) && stream_open(r, "application/json")) {
        b->is_streaming = true;
        r->stream.on_gone = on_gone;
        r->stream.on_hold = on_hold;
    }
    if (!b->is_streaming)
        on_gone(r);
    return b->is_streaming;
}

/* How many bytes at the end may be the start of a longer character. */
static size_t unfinished_len(const uint8_t *bytes, size_t len)
{
    for (size_t n = 1; n <= MIN(len, 3u); n++)
        if (bytes[len - n] >= 0xc0)
            return utf8_sequence_len(slice_of(bytes + len - n, n)) == 0 ? n : 0;
    return 0;
}

static void on_event(void *owner, const struct build_event *e)
{
    struct request *r = owner;
    struct build *b = r->state;
    struct buf *out = &b->output;
    size_t len;

    if (!open_stream(r) || b->is_quiet)
        return;
    if (e->kind == BUILD_STEP_BEGINS)
        buf_putf(out, "Step %u/%u : %.100000s\n", e->step, e->step_count, e->instruction);
    else if (e->kind == BUILD_STEP_IS_CACHED)
        buf_put_str(out, " ---> Using cache\n");
    else if (e->kind == BUILD_STEP_PRINTS || e->kind == BUILD_WARNS)
        buf_put(out, e->text.ptr, e->text.len);
    if (e->kind == BUILD_WARNS)
        buf_put_byte(out, '\n');
    len = out->len - (e->kind == BUILD_STEP_PRINTS ? unfinished_len(out->ptr, out->len) : 0);
    if (len > 0)
        print(r, text_json(slice_of(out->ptr, len)));
    buf_consume(out, len);
}

/* --- Needs */

static void on_connected(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct build *b = r->state;

    errmsg_set(&r->err, err, "%s; to build without a network of its own, use --network host",
               message);
    runtime_build_answer(
        b->handle, &(struct build_answer){ .err = err,
                                           .message = r->err.text,
                                           .netns = err < 0 ? NULL : local_guest_netns(b->network),
                                           .name_server = local_guest_name_server() });
}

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
    struct errmsg why;

    errmsg_set(&why, err, "%s%s", str_or_empty(message), advice_for(r, err));
    runtime_build_answer(((struct build *)r->state)->handle,
                         &(struct build_answer){ .err = err, .message = why.text });
}

/* These clients have no way to send secrets. */
static void on_need(void *owner, const struct build_need *need)
{
    struct request *r = owner;
    struct build *b = r->state;

    if (need->kind == BUILD_NEEDS_AGENT)
        fd_close(need->fd);
    if (need->kind == BUILD_NEEDS_IMAGE && open_stream(r))
        image_pull(r, need->name, request_flag(r, "pull") ? PULL_ALWAYS : PULL_IF_MISSING,
                   on_pulled);
    else if (need->kind == BUILD_NEEDS_NETWORK && r->api->cfg.local != NULL)
        local_guest_open(r->api->cfg.local, &b->network, on_connected, r);
    else
        runtime_build_answer(
            b->handle,
            &(struct build_answer){ .err = need->kind == BUILD_NEEDS_NETWORK ? 0 : ERR_NOT_FOUND });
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

static bool read_limit(struct request *r, const char *parameter, int64_t *out)
{
    uint64_t value = 0;
    bool is_read = query_number(r, parameter, &value);

    *out = (int64_t)MIN(value, (uint64_t)INT64_MAX);
    return is_read;
}

static bool read_options(struct request *r, struct build_options *o)
{
    /* api_fields.c refuses names of networks */
    const char *network = str_or_empty(request_query(r, "networkmode"));
    int rc;

    if (!query_values(r, "t", &o->names) || !query_values(r, "extrahosts", &o->hosts) ||
        !read_map(r, "buildargs", &o->args) || !read_map(r, "labels", &o->labels) ||
        !read_limit(r, "memory", &o->limits.memory_bytes) ||
        !query_number(r, "shmsize", &o->shm_bytes) ||
        !query_number(r, "cpushares", &o->limits.cpu_shares) ||
        !read_limit(r, "cpuperiod", &o->limits.cpu_period_us) ||
        !read_limit(r, "cpuquota", &o->limits.cpu_quota_us))
        return false;
    o->no_cache = request_flag(r, "nocache");
    o->is_classic = true;
    o->network = strcmp(network, "none") == 0   ? BUILD_NETWORK_NONE
                 : strcmp(network, "host") == 0 ? BUILD_NETWORK_HOST
                                                : BUILD_NETWORK_DEFAULT;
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
    buf_init(&b->output, MIB);
    b->handle = runtime_build_start(rt, &b->options, fd,
                                    &(struct build_callbacks){ r, on_need, on_event, on_end });
}

/* --- The cache */

static void on_pruned(void *owner, int err, const char *message,
                      const struct build_record_list *records)
{
    json_t *ids = json_array();
    uint64_t freed = 0;

    for (size_t i = 0; i < records->count; i++) {
        list_json_add(&ids, json_string(records->items[i].id));
        freed += records->items[i].is_shared ? 0 : records->items[i].size;
    }
    reply_result_json(
        owner, err, message, MHD_HTTP_OK,
        json_pack("{s:o,s:I}", "CachesDeleted", ids, "SpaceReclaimed", (json_int_t)freed));
}

void handle_build_prune(struct request *r)
{
    static const char *const known[] = { "until",  "id",         "type",    "label",
                                         "label!", "unused-for", "parent",  "description",
                                         "inuse",  "shared",     "private", NULL };
    static const char *const limits[] = { "keep-storage", "reserved-space", "max-used-space" };
    struct runtime *rt = request_runtime(r);
    struct build_prune prune = { 0 };
    uint64_t limit;
    struct filters filters;

    if (rt == NULL)
        return;
    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        if (!query_number(r, limits[i], &limit))
            return;
        prune.keep_bytes = MAX(prune.keep_bytes, limit);
    }
    if (!request_filters(r, &filters, known) || !prune_until(r, &filters, &prune.until))
        return;
    if (filters_has(&filters, "id"))
        (void)snprintf(prune.id, sizeof(prune.id), "%s", filters_value(&filters, "id", 0));
    if (filters_has(&filters, "type"))
        (void)snprintf(prune.type, sizeof(prune.type), "%s", filters_value(&filters, "type", 0));
    for (size_t i = 3; known[i] != NULL; i++)
        if (filters_has(&filters, known[i])) /* no record matches these */
            prune.keep_bytes = UINT64_MAX;
    filters_deinit(&filters);
    request_hold(r);
    runtime_build_cache(rt, &prune, on_pruned, r);
}
