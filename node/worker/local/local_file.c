/* node/worker/local/local_file.c - Reads and writes the file with this host's own networks and the records
 * of its standalone containers. There is one write at a time, on a thread; changes that are made
 * meanwhile share the next one. */
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/state_file.h"
#include "node/worker/local/local_impl.h"

#define FILE_NAME      "local"
#define FILE_BYTES_MAX (64 * MIB)

struct waiter {
    struct list link;
    runtime_done done;
    void *owner;
};

/* What the table cannot require, because requests have the name elsewhere. */
static int check_endpoints(const struct local_record *r, struct errmsg *why)
{
    for (size_t i = 0; i < r->endpoints.count; i++)
        if (str_is_empty(r->endpoints.items[i].network))
            return errmsg_set(why, ERR_MALFORMED, "an endpoint has no network");
    return 0;
}

int local_file_read(const struct local *l, struct local_file *out, struct errmsg *why)
{
    struct errmsg cause = { "" };
    struct buf bytes;
    int rc;

    buf_init(&bytes, FILE_BYTES_MAX);
    rc = state_file_read(l->cfg.state_dir, FILE_NAME, &bytes);
    if (rc == 0)
        rc = fields_decode(&local_file_type, buf_slice(&bytes), out, &cause);
    for (size_t i = 0; rc == 0 && i < out->containers.count; i++)
        rc = check_endpoints(&out->containers.items[i], &cause);
    buf_deinit(&bytes);
    if (rc == 0 || rc == -ENOENT)
        return 0;
    return errmsg_set(
        why, rc,
        "cannot read %s/" FILE_NAME
        ": %s; restore it, or remove it and create local networks and standalone containers again",
        l->cfg.state_dir, cause.text[0] != '\0' ? cause.text : err_text(rc));
}

static int encode(const struct local *l, struct buf *out)
{
    struct local_file file = { .networks = l->networks }; /* borrows, as do its records */
    struct map_iter it = { 0 };
    struct errmsg why;
    int rc;

    file.containers.items = calloc(l->containers.count + 1, sizeof(*file.containers.items));
    if (file.containers.items == NULL)
        return -ENOMEM;
    while (map_next(&l->containers, &it))
        file.containers.items[file.containers.count++] =
            ((const struct standalone *)it.value)->record;
    rc = fields_encode(&local_file_type, &file, out, &why);
    free(file.containers.items);
    return rc;
}

static void run_write(uv_work_t *work)
{
    struct local *l = work->data;

    if (l->writer.err == 0)
        l->writer.err = state_file_write(l->cfg.state_dir, FILE_NAME, buf_slice(&l->writer.bytes));
}

static void on_written(uv_work_t *work, int status)
{
    struct local *l = work->data;
    struct local_writer *w = &l->writer;
    struct errmsg why = { "" };

    (void)status; /* it is never cancelled */
    buf_deinit(&w->bytes);
    if (w->err < 0) {
        (void)errmsg_system(&why, w->err, "cannot save %s/" FILE_NAME, l->cfg.state_dir);
        log_error("local", "%s", why.text);
    }
    LIST_EACH_SAFE (it, &w->current) {
        struct waiter *waiter = CONTAINER_OF(it, struct waiter, link);

        waiter->done(waiter->owner, w->err, why.text);
        free(waiter);
    }
    list_init(&w->current);
    w->is_busy = false;
    if (w->is_dirty)
        local_changed(l);
    local_release(l);
}

void local_changed(struct local *l)
{
    struct local_writer *w = &l->writer;

    w->is_dirty = w->is_busy;
    if (w->is_busy)
        return;
    w->is_busy = true;
    l->pending++;
    list_splice_back(&w->current, &w->next);
    buf_init(&w->bytes, FILE_BYTES_MAX);
    w->err = encode(l, &w->bytes);
    w->work.data = l;
    CHECK(uv_queue_work(l->cfg.loop, &w->work, run_write, on_written) == 0); /* has a callback */
}

void local_save(struct local *l, runtime_done done, void *owner)
{
    struct waiter *waiter;

    if (l->phase == LOCAL_CLOSING) {
        done(owner, ERR_CLOSED, "the daemon is stopping");
        return;
    }
    waiter = malloc(sizeof(*waiter));
    if (waiter == NULL) {
        done(owner, -ENOMEM, err_text(-ENOMEM));
        return;
    }
    *waiter = (struct waiter){ .done = done, .owner = owner };
    list_init(&waiter->link);
    list_push_back(&l->writer.next, &waiter->link);
    local_changed(l);
}
