/* node/agent/runner_prepull.c - Pre-pulls the images of a task's update, one after the other. */
#include "node/agent/runner_prepull.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "node/agent/runner_status.h"

static const struct fetch_order *order_of(const struct unit *u)
{
    if (u->task == NULL || !task_is_live(u->task) || u->cut_off != NULL || unit_is_ending(u))
        return NULL;
    return u->task->prepull != NULL && u->task->prepull->images.count > 0 ? u->task->prepull : NULL;
}

static void drop_answer(struct unit *u)
{
    if (u->status.prepull == NULL)
        return;
    fields_deinit(&fetch_status_type, u->status.prepull);
    free(u->status.prepull);
    u->status.prepull = NULL;
    status_changed(u);
}

/* An answer that the last daemon gave does not count: the image may have been removed since. */
uint64_t runner_prepull_follow(struct unit *u)
{
    const struct fetch_order *order = order_of(u);
    uint64_t token = u->prepull.token;

    if (order != NULL && u->prepull.is_ordered && u->status.prepull != NULL &&
        u->status.prepull->spec_version == order->spec_version)
        return 0;
    drop_answer(u);
    if (order != NULL)
        u->status.prepull =
            calloc(1, sizeof(*u->status.prepull)); /* without memory: in a later turn */
    if (u->status.prepull != NULL)
        u->status.prepull->spec_version = order->spec_version;
    u->prepull = (struct runner_prepull){ .is_ordered = u->status.prepull != NULL };
    return token;
}

static bool is_open(const struct unit *u)
{
    return u->prepull.is_ordered && u->status.prepull != NULL && !u->status.prepull->has_ended;
}

bool runner_prepull_is_due(const struct unit *u, mono_ns now)
{
    return is_open(u) && u->prepull.token == 0 && now >= u->prepull.retry_at &&
           u->prepull.next < u->task->prepull->images.count;
}

void runner_prepull_progress(struct unit *u, const char *message)
{
    if (is_open(u))
        status_set_text(u, &u->status.prepull->message, message);
}

void runner_prepull_result(struct unit *u, const struct agent_result *r, mono_ns now)
{
    const struct fetch_order *order = order_of(u);
    struct fetch_status *answer = u->status.prepull;

    CHECK(r->token == u->prepull.token);
    u->prepull.token = 0;
    if (order == NULL || !is_open(u))
        return;
    status_set_text(u, &answer->message, NULL);
    status_set_text(u, &answer->err, r->err == 0 ? NULL : str_or(r->message, err_text(r->err)));
    if (r->err == 0) {
        u->prepull.attempts = 0;
        answer->has_ended = ++u->prepull.next >= order->images.count;
    } else {
        answer->has_ended = !unit_tries_again(r->err, ++u->prepull.attempts);
        u->prepull.retry_at = mono_after(now, unit_back_off(u->prepull.attempts));
    }
    if (answer->has_ended)
        status_changed(u);
}
