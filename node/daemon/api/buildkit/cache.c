/* node/daemon/api/buildkit/cache.c - Serves `buildx du` and `buildx prune`. */
#include <stdlib.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/daemon/api/buildkit/calls.h"
#include "node/daemon/api/buildkit/order.h"

struct listing {
    struct grpc_call *call;
    struct build_prune filter;
};

/* As a message of its own, or as an item of the list that `out` is. */
static void put_record(struct buf *out, const struct build_record *r, bool is_item)
{
    Bk__Time created = message_time(r->created), used = message_time(r->used);
    Bk__Records list = BK__RECORDS__INIT;
    Bk__Record record = BK__RECORD__INIT;

    record.id = r->id;
    record.type = r->type;
    record.description = r->description;
    record.is_in_use = r->is_in_use;
    record.is_shared = r->is_shared;
    record.size = r->size;
    record.created = &created;
    record.used = &used;
    list.record = &record;
    if (is_item)
        message_pack(out, &list);
    else
        message_frame(out, &record);
}

static void finish(struct grpc_call *call, int err, const char *message, struct buf *frames)
{
    if (err == 0 && (err = buf_error(frames)) == 0)
        grpc_send_frames(call, buf_slice(frames));
    grpc_finish(&call, err, message);
    buf_deinit(frames);
}

static bool is_selected(const struct build_prune *f, const struct build_record *r)
{
    return r->used <= f->until && (f->id[0] == '\0' || strcmp(f->id, r->id) == 0) &&
           (f->type[0] == '\0' || strcmp(f->type, r->type) == 0);
}

static void on_listed(void *owner, int err, const char *message,
                      const struct build_record_list *records)
{
    struct listing *l = owner;
    struct buf list, frame;

    buf_init(&list, GRPC_BACKLOG_MAX);
    buf_init(&frame, GRPC_BACKLOG_MAX);
    for (size_t i = 0; err == 0 && i < records->count; i++)
        if (is_selected(&l->filter, &records->items[i]))
            put_record(&list, &records->items[i], /*is_item=*/true);
    message_frame_head(&frame, list.len);
    buf_put(&frame, list.ptr, list.len);
    finish(l->call, err < 0 ? err : buf_error(&list), message, &frame);
    buf_deinit(&list);
    free(l);
}

static wall_ns until_of(int64_t age)
{
    return age > 0 ? clock_wall() - age : INT64_MAX;
}

void serve_usage(struct api *api, struct grpc_call *call)
{
    Bk__Usage *u = MESSAGE_UNPACK(usage, grpc_message(call));
    struct listing *l = calloc(1, sizeof(*l));
    struct errmsg why = { "" };
    int rc = l == NULL ? -ENOMEM : u == NULL ? ERR_MALFORMED : 0;

    if (rc == 0)
        rc = order_read_filters((struct str_list){ u->filters, u->n_filters }, &l->filter, &why);
    if (rc == 0) {
        l->call = call;
        l->filter.until = until_of(u->age);
        runtime_build_cache(api->cfg.runtime, NULL, on_listed, l);
    } else {
        grpc_finish(&call, rc, why.text);
        free(l);
    }
    message_free(u);
}

static void on_pruned(void *call, int err, const char *message,
                      const struct build_record_list *records)
{
    struct buf frames;

    buf_init(&frames, GRPC_BACKLOG_MAX);
    for (size_t i = 0; err == 0 && i < records->count; i++)
        put_record(&frames, &records->items[i], /*is_item=*/false);
    finish(call, err, message, &frames);
}

static int read_prune(const Bk__Prune *p, struct build_prune *out, struct errmsg *why)
{
    if (p->free_bytes_min > 0)
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "--min-free-space: is not supported; use --max-used-space");
    *out = (struct build_prune){ .until = until_of(p->age),
                                 .keep_bytes = MAX(p->reserved_bytes, p->used_bytes_max) };
    return order_read_filters((struct str_list){ p->filters, p->n_filters }, out, why);
}

void serve_prune(struct api *api, struct grpc_call *call)
{
    Bk__Prune *p = MESSAGE_UNPACK(prune, grpc_message(call));
    struct errmsg why = { "" };
    struct build_prune prune;
    int rc = p == NULL ? ERR_MALFORMED : read_prune(p, &prune, &why);

    if (rc < 0)
        grpc_finish(&call, rc, why.text);
    else
        runtime_build_cache(api->cfg.runtime, &prune, on_pruned, call);
    message_free(p);
}
