/* node/worker/local/local_call.c - Runs the calls that change a standalone container, such as create and
 * start, one at a time and step by step. No step runs once the daemon is stopping: the next daemon
 * continues from the file. */
#include <stdlib.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/local/local_impl.h"

struct call *call_new(struct standalone *c, const struct call_kind *kind, runtime_done done,
                      void *owner)
{
    struct call *call = NULL;
    const char *why = err_text(-ENOMEM);
    int err = -ENOMEM;

    if (c == NULL) {
        err = ERR_FORBIDDEN;
        why = LOCAL_NO_RECORD;
    } else if (c->local->phase == LOCAL_OPEN || c->local->phase == LOCAL_CLOSING) {
        err = ERR_UNAVAILABLE;
        why = "the daemon is starting or stopping; try again";
    } else if (c->awaiting != NULL && c->awaiting->deadline == MONO_NEVER && done != NULL &&
               standalone_is_running(c)) {
        err = ERR_UNAVAILABLE;
        why =
            "the container waits for its overlay networks; unlock this node, or stop the container";
    } else {
        call = malloc(sizeof(*call));
    }
    if (call != NULL)
        *call = (struct call){
            .container = c, .kind = kind, .next = kind->steps, .done = done, .owner = owner
        };
    else if (done != NULL)
        done(owner, err, why);
    return call;
}

static void fail(struct call *call, int err, const char *message)
{
    call->next = call->err == 0 ? call->kind->undo : NULL;
    if (call->err == 0)
        call->err =
            errmsg_set(&call->failure, err, "%s", message[0] != '\0' ? message : err_text(err));
}

/* False: a step waits; the call may even have finished inside it. */
static bool run_steps(struct call *call)
{
    while (call->next != NULL && *call->next != NULL) {
        int rc;

        call->why.text[0] = '\0';
        if (call->container->local->phase == LOCAL_CLOSING)
            rc = errmsg_set(&call->why, ERR_CLOSED, "the daemon is stopping");
        else
            rc = (*call->next++)(call);
        if (rc == STEP_WAITS)
            return false;
        if (rc < 0)
            fail(call, rc, call->why.text);
    }
    return true;
}

/* Returns the container's next call, or NULL. */
static struct call *finish(struct call *call)
{
    struct standalone *c = call->container;
    struct local *l = c->local;
    struct list *next;

    if (call->done != NULL)
        call->done(call->owner, call->err, call->failure.text);
    else if (call->err < 0 && call->err != ERR_CLOSED && !c->is_removed)
        log_warn("local", "container %.12s: %s", c->record.id, call->failure.text);
    list_remove(&call->link);
    fields_deinit(&container_spec_type, &call->spec);
    fields_deinit(&local_endpoint_type, &call->endpoint);
    free(call);
    next = list_first(&c->calls);
    standalone_reconcile(c);
    local_release(l);
    return next == NULL ? NULL : CONTAINER_OF(next, struct call, link);
}

static void run(struct call *call)
{
    while (call != NULL && run_steps(call))
        call = finish(call);
}

void call_submit(struct call *call)
{
    struct standalone *c = call->container;
    bool is_first = list_is_empty(&c->calls);

    c->local->pending++;
    list_init(&call->link);
    list_push_back(&c->calls, &call->link);
    if (is_first)
        run(call);
}

void call_continue(void *owner, int err, const char *message)
{
    if (err < 0)
        fail(owner, err, message);
    run(owner);
}
