/* node/daemon/api/buildkit/transfer.c - Hands the packets that have come to a worker thread, and sends its answers. */
#include "node/daemon/api/buildkit/transfer.h"

#include "base/check.h"
#include "base/err.h"

static void step_on_worker(uv_work_t *work)
{
    struct transfer *t = work->data;

    t->err = files_step(t->files, buf_slice(&t->frames));
}

static void on_stepped(uv_work_t *work, UNUSED int status)
{
    struct transfer *t = work->data;

    buf_deinit(&t->frames);
    t->is_working = false;
    t->data_len = t->files->data_len;
    t->api->actors->worker_count--;
    actors_wake(t->api);
}

static int start_step(struct transfer *t, struct grpc_call *call)
{
    if (t->api->actors->worker_count == TRANSFER_WORKERS_MAX)
        return 1;
    buf_init(&t->frames, grpc_frames(call).len + 1);
    if (buf_append_slice(&t->frames, grpc_frames(call)) < 0)
        return -ENOMEM;
    grpc_consume(call, t->frames.len);
    t->is_working = true;
    t->api->actors->worker_count++;
    t->work.data = t;
    CHECK(uv_queue_work(t->api->cfg.loop, &t->work, step_on_worker, on_stepped) == 0);
    return 1;
}

static int advance(struct transfer *t, struct grpc_call *call)
{
    struct files *f = t->files;

    if (f->out.len > 0) {
        grpc_send_frames(call, buf_slice(&f->out));
        buf_clear(&f->out);
        if (f->is_complete)
            grpc_shut(call);
    }
    if (call->is_over && call->err < 0)
        return errmsg_set(&f->why, call->err, "%s", call->why.text);
    if (call->is_over)
        return f->is_complete ? 0 : ERR_MALFORMED;
    /* A receiver never waits for room: its sender reads no more while it cannot write. */
    if (f->is_complete || (f->has_more ? grpc_is_backed_up(call) : grpc_frames(call).len == 0))
        return 1;
    return start_step(t, call);
}

int transfer_turn(struct transfer *t, struct grpc_call *call, bool is_cancelled, struct errmsg *why)
{
    int rc;

    if (t->is_working)
        return 1;
    rc = is_cancelled ? ERR_CLOSED : t->err;
    if (rc == 0)
        rc = advance(t, call);
    if (rc > 0)
        return rc;
    errmsg_set(why, rc, "%s", str_or(t->files->why.text, err_text(rc)));
    files_free(t->files);
    t->files = NULL;
    return rc;
}
