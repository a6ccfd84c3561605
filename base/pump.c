#include "base/pump.h"

#include "base/check.h"
#include "base/err.h"

void pump_init(struct pump *p, const struct pump_ops *ops, size_t high, size_t max)
{
    *p = (struct pump){ .ops = ops, .high = high };
    buf_init(&p->queue, max);
}

void pump_deinit(struct pump *p)
{
    p->is_finished = p->is_over = true;
    buf_deinit(&p->queue);
}

static void fail(struct pump *p, int err)
{
    if (p->outcome == 0)
        p->outcome = err;
    p->is_finished = p->is_aborted = true;
}

static void drain(struct pump *p)
{
    size_t at = 0;
    int n = 1;

    while (n > 0 && at < p->queue.len && !p->is_aborted) {
        n = p->ops->write(p, slice_of(p->queue.ptr + at, p->queue.len - at));
        at += n > 0 ? (size_t)n : 0;
    }
    if (at > 0)
        buf_consume(&p->queue, at);
    if (n == 0 && p->is_finished)
        fail(p, ERR_MALFORMED);
    else if (n < 0 && n != ERR_FULL)
        fail(p, n);
}

static void tell_level(struct pump *p)
{
    bool is_high = p->queue.len > p->high;

    if (p->is_finished || !(is_high || (p->is_held && p->queue.len <= p->high / 4)))
        return;
    p->is_held = is_high;
    if (p->ops->hold != NULL)
        p->ops->hold(p, is_high);
}

void pump_run(struct pump *p)
{
    p->is_due = true;
    if (p->is_running || p->is_over)
        return;
    p->is_running = true;
    while (p->is_due) {
        p->is_due = false;
        drain(p);
        tell_level(p);
    }
    p->is_running = false;
    if (p->is_aborted || (p->is_finished && p->queue.len == 0)) {
        pump_deinit(p);
        if (p->ops->end != NULL)
            p->ops->end(p, p->outcome);
    }
}

bool pump_put(struct pump *p, struct slice head, struct slice bytes)
{
    int rc;

    if (p->is_finished)
        return false;
    rc = buf_reserve(&p->queue, head.len + bytes.len);
    if (rc < 0) {
        pump_abort(p, rc);
        return false;
    }
    CHECK(buf_append_slice(&p->queue, head) == 0 && buf_append_slice(&p->queue, bytes) == 0);
    if (p->is_running && p->queue.len > p->high)
        tell_level(p); /* a resumed source must not wait for the outer call to hold it */
    pump_run(p);
    return true;
}

void pump_finish(struct pump *p, int outcome)
{
    if (!p->is_finished)
        p->outcome = outcome;
    p->is_finished = true;
    pump_run(p);
}

void pump_abort(struct pump *p, int err)
{
    CHECK(err < 0);
    if (!p->is_over)
        fail(p, err);
    pump_run(p);
}
