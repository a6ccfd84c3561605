/* node/worker/agent/runner_prepull.c - Pre-pulls the images of a task's update, one after the other. */
#include "node/worker/agent/runner_prepull.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "node/worker/agent/runner_status.h"

static const struct fetch_command *command_of(const struct runner *tr)
{
    if (tr->task == NULL || !task_is_live(tr->task) || tr->cut_off != NULL || runner_is_ending(tr))
        return NULL;
    return tr->task->prepull != NULL && tr->task->prepull->images.count > 0 ? tr->task->prepull
                                                                            : NULL;
}

static void drop_answer(struct runner *tr)
{
    if (tr->status.prepull == NULL)
        return;
    fields_deinit(&fetch_status_type, tr->status.prepull);
    free(tr->status.prepull);
    tr->status.prepull = NULL;
    status_changed(tr);
}

/* An answer that the last daemon gave does not count: the image may have been removed since. */
uint64_t runner_prepull_follow(struct runner *tr)
{
    const struct fetch_command *command = command_of(tr);
    uint64_t token = tr->prepull.token;

    if (command != NULL && tr->prepull.has_command && tr->status.prepull != NULL &&
        tr->status.prepull->spec_version == command->spec_version)
        return 0;
    drop_answer(tr);
    if (command != NULL)
        tr->status.prepull =
            calloc(1, sizeof(*tr->status.prepull)); /* without memory: in a later pass */
    if (tr->status.prepull != NULL)
        tr->status.prepull->spec_version = command->spec_version;
    tr->prepull = (struct runner_prepull){ .has_command = tr->status.prepull != NULL };
    return token;
}

static bool is_open(const struct runner *tr)
{
    return tr->prepull.has_command && tr->status.prepull != NULL && !tr->status.prepull->has_ended;
}

bool runner_prepull_is_due(const struct runner *tr, mono_ns now)
{
    return is_open(tr) && tr->prepull.token == 0 && now >= tr->prepull.retry_at &&
           tr->prepull.next < tr->task->prepull->images.count;
}

void runner_prepull_progress(struct runner *tr, const char *message)
{
    if (is_open(tr))
        status_set_text(tr, &tr->status.prepull->message, message);
}

void runner_prepull_result(struct runner *tr, const struct agent_result *r, mono_ns now)
{
    const struct fetch_command *command = command_of(tr);
    struct fetch_status *answer = tr->status.prepull;

    CHECK(r->token == tr->prepull.token);
    tr->prepull.token = 0;
    if (command == NULL || !is_open(tr))
        return;
    status_set_text(tr, &answer->message, NULL);
    status_set_text(tr, &answer->err, r->err == 0 ? NULL : str_or(r->message, err_text(r->err)));
    if (r->err == 0) {
        tr->prepull.attempts = 0;
        answer->has_ended = ++tr->prepull.next >= command->images.count;
    } else {
        answer->has_ended = !runner_tries_again(r->err, ++tr->prepull.attempts);
        tr->prepull.retry_at =
            mono_after(now, runner_back_off(&tr->prepull.attempts, r->retry_after));
    }
    if (answer->has_ended)
        status_changed(tr);
}
