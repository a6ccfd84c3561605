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
    return u->task->ahead != NULL && u->task->ahead->images.count > 0 ? u->task->ahead : NULL;
}

static void drop_answer(struct unit *u)
{
    if (u->status.ahead == NULL)
        return;
    fields_deinit(&fetch_status_type, u->status.ahead);
    free(u->status.ahead);
    u->status.ahead = NULL;
    status_changed(u);
}

/* An answer that the last daemon gave does not count: the image may have been removed since. */
uint64_t unit_ahead_follow(struct unit *u)
{
    const struct fetch_order *order = order_of(u);
    uint64_t token = u->ahead.token;

    if (order != NULL && u->ahead.is_ordered && u->status.ahead != NULL &&
        u->status.ahead->spec_version == order->spec_version)
        return 0;
    drop_answer(u);
    if (order != NULL)
        u->status.ahead = calloc(1, sizeof(*u->status.ahead)); /* without memory: in a later turn */
    if (u->status.ahead != NULL)
        u->status.ahead->spec_version = order->spec_version;
    u->ahead = (struct unit_ahead){ .is_ordered = u->status.ahead != NULL };
    return token;
}

static bool is_open(const struct unit *u)
{
    return u->ahead.is_ordered && u->status.ahead != NULL && !u->status.ahead->has_ended;
}

bool unit_ahead_is_due(const struct unit *u, mono_ns now)
{
    return is_open(u) && u->ahead.token == 0 && now >= u->ahead.retry_at &&
           u->ahead.next < u->task->ahead->images.count;
}

void unit_ahead_progress(struct unit *u, const char *message)
{
    if (is_open(u))
        status_set_text(u, &u->status.ahead->message, message);
}

void unit_ahead_result(struct unit *u, const struct agent_result *r, mono_ns now)
{
    const struct fetch_order *order = order_of(u);
    struct fetch_status *answer = u->status.ahead;

    CHECK(r->token == u->ahead.token);
    u->ahead.token = 0;
    if (order == NULL || !is_open(u))
        return;
    status_set_text(u, &answer->message, NULL);
    status_set_text(u, &answer->err, r->err == 0 ? NULL : str_or(r->message, err_text(r->err)));
    if (r->err == 0) {
        u->ahead.attempts = 0;
        answer->has_ended = ++u->ahead.next >= order->images.count;
    } else {
        answer->has_ended = !unit_tries_again(r->err, ++u->ahead.attempts);
        u->ahead.retry_at = mono_after(now, unit_back_off(u->ahead.attempts));
    }
    if (answer->has_ended)
        status_changed(u);
}
