/* node/worker/peer/node_volume.c - Answers a manager's request about one volume of this node. */
#include "node/worker/peer/node_volume.h"

#include "base/log.h"
#include "base/unconst.h"
#include "node/worker/peer/requests.h"
#include "runtime/runtime.h"

FIELDS_DEFINE(volume_question, VOLUME_QUESTION_FIELDS);
FIELDS_DEFINE(volume_answer, VOLUME_ANSWER_FIELDS);

static void on_inspected(void *reply, int err, const char *message, const struct volume_info *v)
{
    struct volume_answer a = { .err = err, .message = unconst(message) }; /* borrows */

    if (err == 0 && v != NULL) {
        a.mountpoint = unconst(v->mountpoint);
        a.created = v->created;
        if (v->labels != NULL)
            a.labels = *v->labels;
        if (v->options != NULL)
            a.options = *v->options;
    }
    peer_reply(reply, 0, &a);
}

static void on_removed(void *reply, int err, const char *message)
{
    on_inspected(reply, err, message, NULL);
}

int node_volume_serve(const struct peer_call *call)
{
    const struct volume_question *q = call->request;

    if (q->removes) {
        log_info("volumes", "manager %s asks to remove volume %s", call->from->text, q->name);
        runtime_volume_remove(call->server->runtime, q->name, on_removed, call->reply);
    } else {
        runtime_volume_inspect(call->server->runtime, q->name, on_inspected, call->reply);
    }
    return 0;
}
