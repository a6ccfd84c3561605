/* Keeps the output of an attach for a reader that is behind.
 *
 * conmon writes to each attached socket in turn, and does nothing else while one of them is full. So a held
 * attach blocks the container's output, and also keeps conmon from noticing the exit. That is the
 * back-pressure of a pipe, and it ends in these cases:
 *
 *     the container is being stopped,    the socket is read into the backlog. When that is full, the container
 *     or the stream yields               waits for a reader that reads, and is cut off from one that does not
 *     the program has exited             the rest is read into the backlog, which the reader may take at any time
 *
 * The backlog holds conmon's packets, each after its length. */
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "runtime/change.h"
#include "runtime/container/stream/stream.h"
#include "runtime/spec/spec.h"

#define CONMON_STDERR 3 /* the first byte of a packet */

static void pass_on(const struct runtime_stream *s, struct slice packet)
{
    if (packet.len > 1 && s->callbacks.on_output != NULL)
        s->callbacks.on_output(s->callbacks.owner,
                               packet.ptr[0] == CONMON_STDERR ? STREAM_STDERR : STREAM_STDOUT,
                               slice_of(packet.ptr + 1, packet.len - 1));
}

void stream_backlog_cut(struct runtime_stream *s)
{
    s->err = errmsg_set(&s->errmsg, ERR_FULL,
                        "the output of container %s is incomplete, because the attached client "
                        "stopped reading it; the container's log has the rest",
                        s->id);
    log_warn("runtime", "%s", s->errmsg.text);
    stream_finish(s);
}

bool stream_backlog_has_room(const struct runtime_stream *s)
{
    return s->kind == KIND_ATTACH &&
           (s->exited || (s->patience_ms > 0 && s->backlog.len < ATTACH_BACKLOG_BYTES));
}

void stream_backlog_put(struct runtime_stream *s, struct slice packet)
{
    const uint32_t len = (uint32_t)packet.len;

    if (!s->held && s->backlog.len == 0)
        pass_on(s, packet);
    else if (buf_append(&s->backlog, &len, sizeof(len)) < 0 ||
             buf_append_slice(&s->backlog, packet) < 0)
        stream_backlog_cut(s);
    else
        stream_pace(s);
}

void stream_backlog_pass_on(struct runtime_stream *s)
{
    size_t at = 0;

    if (s->is_passing_on) /* the callback has held and resumed the stream */
        return;
    s->is_passing_on = true;
    for (uint32_t len; at < s->backlog.len && !s->held && s->state == STREAM_OPEN; at += len) {
        memcpy(&len, s->backlog.ptr + at, sizeof(len));
        at += sizeof(len);
        pass_on(s, slice_of(s->backlog.ptr + at, len));
    }
    if (at > 0)
        buf_consume(&s->backlog, at);
    s->is_passing_on = false;
}

static void limit_patience(struct runtime_stream *s, uint64_t ms)
{
    s->patience_ms = s->patience_ms == 0 ? ms : MIN(s->patience_ms, ms);
    stream_pace(s);
}

void runtime_stream_yield(struct runtime_stream *s)
{
    limit_patience(s, ATTACH_STALL_MS);
}

void attach_before_stop(const struct container *c)
{
    struct list *head = list_first(&c->ops);
    const struct op *op = head == NULL ? NULL : CONTAINER_OF(head, struct op, link);
    const uint64_t grace_ns =
        op != NULL && op->kind == OP_STOP ? op->grace_ns : spec_stop_grace_ns(&c->record.spec);

    LIST_EACH (it, &c->rt->streams) {
        struct runtime_stream *s = CONTAINER_OF(it, struct runtime_stream, link);
        const bool awaits_start = list_is_linked(&s->waiting);

        if (s->kind == KIND_ATTACH && !awaits_start && strcmp(s->id, c->record.spec.id) == 0)
            limit_patience(s, MIN(grace_ns / NS_PER_MS / 10 + 1, (uint64_t)ATTACH_STOP_STALL_MS));
    }
}
