/* node/daemon/api/http/object_stream.c - Streams a JSON array of the store's objects as the client reads
 * it. */
#include "node/daemon/api/http/object_stream.h"

#include <stdlib.h>

#include "base/err.h"

#define PIECE_LEN (64 * KIB)

struct object_stream {
    uv_idle_t idle; /* active while the stream has room */
    unsigned kind;
    json_t *ids;
    size_t next;       /* in `ids` */
    char *text;        /* of the latest object; NULL before the first */
    struct slice left; /* of it */
};

static bool write_text(struct request *r, const char *text)
{
    return stream_write(r, slice_of_str(text), slice_of("", 0));
}

static bool encode_next(struct request *r, struct object_stream *s)
{
    const char *text = json_string_value(json_array_get(s->ids, s->next++));
    const struct store *store = request_store(r); /* NULL: demoted meanwhile */
    const struct object *o;
    json_t *json = NULL;
    struct id id;

    if (store == NULL || id_parse(slice_of_str(text), &id) < 0)
        return false;
    o = store_get(store, s->kind, &id);
    if (o == NULL)
        return true;
    if ((s->text != NULL && !write_text(r, ",")) ||
        fields_to_json(object_kind_type(s->kind), o, FIELDS_JSON_PLAIN, &json) < 0)
        return false;
    free(s->text);
    s->text = json_dumps(request_shown(r, object_kind_type(s->kind), json), JSON_COMPACT);
    json_decref(json);
    if (s->text != NULL)
        s->left = slice_of_str(s->text);
    return s->text != NULL;
}

/* False: the answer cannot be completed. */
static bool step(struct request *r, struct object_stream *s)
{
    if (s->left.len > 0) {
        struct slice piece = slice_of(s->left.ptr, MIN(s->left.len, PIECE_LEN));

        s->left = slice_of(s->left.ptr + piece.len, s->left.len - piece.len);
        return stream_write(r, piece, slice_of("", 0));
    }
    if (s->next == 0 && !write_text(r, "["))
        return false;
    if (s->next < json_array_size(s->ids))
        return encode_next(r, s);
    if (!write_text(r, "]\n"))
        return false;
    stream_end(r, 0);
    return true;
}

/* The array stays open, so no client can read the answer as a shorter list. */
static bool tell_failure(struct request *r, const char *why)
{
    return stream_may_just_end(r, why) && write_text(r, "\nthe list is incomplete: ") &&
           write_text(r, why);
}

static void on_idle(uv_idle_t *idle)
{
    struct request *r = idle->data;

    (void)uv_idle_stop(idle); /* cannot fail */
    while (!r->stream.out.is_held && !r->stream.ended) {
        if (!step(r, r->state))
            stream_fail(r, ERR_UNAVAILABLE, "this node is no longer a manager, or lacks memory");
    }
}

static void hold(struct request *r, bool is_held)
{
    struct object_stream *s = r->state;

    if (!is_held)
        (void)uv_idle_start(&s->idle, on_idle); /* has a callback */
}

static void on_closed(uv_handle_t *handle)
{
    request_release(handle->data);
}

static void on_gone(struct request *r)
{
    struct object_stream *s = r->state;

    json_decref(s->ids);
    free(s->text);
    request_hold(r);
    uv_close((uv_handle_t *)&s->idle, on_closed);
}

void object_stream_reply(struct request *r, unsigned kind, json_t *ids)
{
    struct object_stream *s;

    if (json_array_size(ids) == 0) {
        reply_json(r, MHD_HTTP_OK, ids);
        return;
    }
    s = request_state(r, sizeof(*s));
    if (s == NULL || !stream_open(r, "application/json")) {
        json_decref(ids);
        return;
    }
    (void)uv_idle_init(r->api->cfg.loop, &s->idle); /* cannot fail */
    s->idle.data = r;
    s->kind = kind;
    s->ids = ids;
    r->stream.on_hold = hold;
    r->stream.on_gone = on_gone;
    r->stream.tell_failure = tell_failure;
    hold(r, /*is_held=*/false);
}
