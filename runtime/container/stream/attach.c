/* Attaching to a container's own input and output, which is a connection to conmon's socket.
 *
 * Before a start there is no socket, and after it the first output may be lost. So streams wait in
 * the container, and the thread that starts it connects them when conmon runs and the process does
 * not yet:
 *
 *     attaches --the start begins--> attaching --connected, started--> open
 *
 * Streams that arrive during a start connect after it, like any other. */

#include "base/err.h"
#include "runtime/container/container.h"
#include "runtime/container/stream/stream.h"

static struct runtime_stream *take(struct list *from)
{
    struct list *link = list_pop_front(from);

    return link == NULL ? NULL : CONTAINER_OF(link, struct runtime_stream, waiting);
}

struct runtime_stream *runtime_attach(struct runtime *rt, const char *id,
                                      const struct stream_callbacks *callbacks)
{
    struct runtime_stream *s = stream_new(rt, id, KIND_ATTACH, callbacks);

    s->open_stdin = true;
    stream_begin(s, runtime_find_id(rt, id), 0);
    return s;
}

struct runtime_stream *runtime_attach_start(struct runtime *rt, const char *id,
                                            const struct stream_callbacks *callbacks)
{
    struct runtime_stream *s = stream_new(rt, id, KIND_ATTACH, callbacks);
    struct container *c = runtime_find_id(rt, id);
    int rc = 0;

    s->open_stdin = true;
    if (atomic_load(&rt->closing))
        rc = errmsg_set(&s->errmsg, ERR_CLOSED, "the runtime is closing");
    else if (c == NULL)
        rc = errmsg_set(&s->errmsg, ERR_NOT_FOUND, "No such container: %s", id);
    else if (container_is_running(c) && !c->collecting)
        rc = errmsg_set(&s->errmsg, ERR_CONFLICT, "container %s is already running", id);
    if (rc < 0)
        stream_refuse(s, rc);
    else
        list_push_back(&c->attaches, &s->waiting);
    return s;
}

void attach_leave(struct runtime_stream *s)
{
    if (!list_is_linked(&s->waiting) || s->container != NULL)
        return; /* a thread uses it: it is closed when the start has finished */
    list_remove(&s->waiting);
    stream_finish(s);
}

void attach_before_start(struct container *c)
{
    list_splice_back(&c->attaching, &c->attaches);
    LIST_EACH (it, &c->attaching)
        CONTAINER_OF(it, struct runtime_stream, waiting)->container = c;
}

void attach_created(struct container *c)
{
    LIST_EACH (it, &c->attaching) {
        struct runtime_stream *s = CONTAINER_OF(it, struct runtime_stream, waiting);

        for (int i = 0; i < 3; i++)
            s->fds[i] = -1;
        s->err = stream_open_attach(s);
    }
}

void attach_after_start(struct container *c, int err)
{
    struct runtime_stream *s;

    while ((s = take(&c->attaching)) != NULL) {
        if (err < 0) /* the same text as the start's own */
            s->err = errmsg_set(&s->errmsg, err, "%s",
                                c->info.error[0] == '\0' ? "the container did not start"
                                                         : c->info.error);
        stream_opened(s);
    }
    while (err == 0 && (s = take(&c->attaches)) != NULL)
        stream_begin(s, c, 0);
}

void attach_forget(struct container *c)
{
    struct runtime_stream *s;

    while ((s = take(&c->attaches)) != NULL)
        stream_refuse(s, errmsg_set(&s->errmsg, ERR_NOT_FOUND,
                                    "container %s was removed before it started", s->id));
}
