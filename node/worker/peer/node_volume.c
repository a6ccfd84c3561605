/* node/worker/peer/node_volume.c - Answers a manager's request about one volume of this node. */
#include "node/worker/peer/node_volume.h"

#include <inttypes.h>
#include <stdio.h>

#include <sodium.h>

#include "base/log.h"
#include "base/sys/clock.h"
#include "base/unconst.h"
#include "node/shared/object/deletion.h"
#include "node/worker/peer/requests.h"
#include "runtime/runtime.h"
#include "runtime/volume/retired.h"

FIELDS_DEFINE(volume_question, VOLUME_QUESTION_FIELDS);
FIELDS_DEFINE(volume_answer, VOLUME_ANSWER_FIELDS);

static void on_inspected(void *reply, int err, const char *message, const struct volume_info *v)
{
    struct volume_answer a = { .err = err, .message = unconst(message) }; /* borrows */
    struct errmsg why;

    if (err == 0 && v != NULL && (a.err = retired_check(v->mountpoint, v->name, &why)) < 0) {
        a.message = why.text;
    } else if (err == 0 && v != NULL) {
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

static void on_set_aside(void *reply, int err, const char *message, const struct volume_info *heir)
{
    struct volume_answer a = { .err = err,
                               .message = unconst(message),
                               .sets_aside = true }; /* borrows */

    if (heir != NULL)
        a.set_aside_as = unconst(heir->name);
    peer_reply(reply, 0, &a);
}

/* Removes a volume, but keeps its data under another name for a day. This guards against a mistake:
 * different nodes can have volumes of the same name, and the user may have picked the wrong
 * node. */
static void set_aside(const struct peer_call *call, const char *volume)
{
    char key[] = LABEL_VOLUME_EXPIRES, expires[24];
    struct str_map_item label = { key, expires };
    uint8_t random[ID_RANDOM_LEN];
    struct id id;

    randombytes_buf(random, sizeof(random));
    id = id_from_random(random);
    (void)snprintf(expires, sizeof(expires), "%" PRIu64,
                   (uint64_t)clock_wall_exact() / NS_PER_S + SET_ASIDE_S);
    runtime_volume_set_aside(call->server->runtime, volume, removed_name_of(volume, &id).text,
                             &(struct str_map){ &label, 1 }, on_set_aside, call->reply);
}

int node_volume_serve(const struct peer_call *call)
{
    const struct volume_question *q = call->request;

    if (q->removes) {
        log_info("volumes", "manager %s asks to remove volume %s", call->from->text, q->name);
        if (kept_name_of(q->name).how != KEPT_REMOVED && !q->is_of_trial)
            set_aside(call, q->name);
        else
            runtime_volume_remove(call->server->runtime, q->name, on_removed, call->reply);
    } else {
        runtime_volume_inspect(call->server->runtime, q->name, on_inspected, call->reply);
    }
    return 0;
}
