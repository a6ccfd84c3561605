/* Records the state of a service's update: its beginning, what holds it, and its failure. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/prepull.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/scheduler/successor.h"

bool update_is_unfinished(const struct plan *p, const struct service *s)
{
    enum update_state state = update_state_of(s);
    struct store_iter it;

    if (state != UPDATE_NONE)
        return state != UPDATE_COMPLETED && state != UPDATE_ROLLBACK_COMPLETED;
    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
        if (task_is_live(t) && update_is_dirty(s, t, plan_get_node(p, &t->node_id)))
            return !service_is_job(&s->spec);
    return false;
}

void update_set_status(struct plan *p, const struct id *service_id, enum update_state state,
                       const char *message)
{
    struct service *s = plan_edit_service(p, service_id);

    if (s == NULL)
        return;
    if (s->update_status == NULL)
        s->update_status = calloc(1, sizeof(*s->update_status));
    if (s->update_status == NULL || str_set(&s->update_status->message, message) < 0) {
        p->err = -ENOMEM;
        return;
    }
    s->update_status->obstacle_at = 0;
    s->update_status->awaits_member = false;
    if (state == UPDATE_UPDATING || state == UPDATE_ROLLBACK_STARTED) {
        s->update_status->started_at = p->now.wall;
        s->update_status->completed_at = 0;
        s->update_status->progressed_at = p->now.wall;
    } else {
        s->update_status->completed_at = p->now.wall;
        update_forget_ignored_quorum(p, service_id);
    }
    s->update_status->state = state;
}

/* Restores the previous spec, or pauses the update if there is none. The failed spec is discarded
 * instead of becoming the previous spec, so that no later rollback returns to it. */
static void roll_back(struct plan *p, const struct id *service_id, const char *why)
{
    struct service *s = plan_edit_service(p, service_id);
    struct change_outcome failed = { .state = OUTCOME_ROLLED_BACK };
    struct service_spec *previous;

    if (s == NULL)
        return;
    if (s->previous_spec == NULL) {
        update_set_status(p, service_id, UPDATE_PAUSED, why);
        return;
    }
    outcome_blame(p, s, why, &failed);
    if (revision_begin(s, &failed,
                       (struct revision_start){ .cause = REVISION_REVERT, .at = p->now.wall }) <
        0) {
        p->err = -ENOMEM;
        return;
    }
    if (s->canary != NULL)
        s->canary->is_over = true;
    previous = s->previous_spec;
    s->previous_spec = NULL;
    autoscale_keep_replicas(&s->spec, previous);
    fields_deinit(&service_spec_type, &s->spec);
    s->spec = *previous;
    free(previous);
    update_set_status(p, service_id, UPDATE_ROLLBACK_STARTED, why);
}

static bool is_gone(struct plan *p, unsigned kind, const char *text)
{
    struct id id;

    return id_parse(slice_of_str(text), &id) == 0 && plan_get(p, kind, &id) == NULL;
}

/* Returns whether the spec, which may be NULL, refers to a secret or config that no longer exists.
 * The stored history of an old service can have such a spec. */
static bool uses_deleted_data(struct plan *p, const struct service_spec *spec)
{
    const struct task_container *c = spec == NULL ? NULL : spec->task.container;

    for (size_t i = 0; c != NULL && i < c->secrets.count; i++)
        if (is_gone(p, OBJECT_SECRET, c->secrets.items[i].secret_id))
            return true;
    for (size_t i = 0; c != NULL && i < c->configs.count; i++)
        if (is_gone(p, OBJECT_CONFIG, c->configs.items[i].config_id))
            return true;
    return false;
}

void update_fail(struct plan *p, const struct service *s, enum failure_action action,
                 const char *cause)
{
    struct id id = s->id;
    const char *obstacle = "";
    char why[PREPULL_TEXT_MAX];

    /* A rollback to a spec whose secret or config is gone would replace running tasks with tasks
     * that cannot start, so pause instead. */
    if (action == FAILURE_ROLLBACK && !update_is_rolling_back(s) &&
        uses_deleted_data(p, s->previous_spec)) {
        action = FAILURE_PAUSE;
        obstacle =
            " (cannot roll back: the previous spec uses a secret or config that was removed)";
    }
    (void)snprintf(why, sizeof(why), "%s%s %s",
                   update_is_rolling_back(s)    ? "rollback paused"
                   : action == FAILURE_ROLLBACK ? "update rolled back"
                                                : "update paused",
                   obstacle, cause);
    utf8_repair(why);
    if (!update_is_rolling_back(s) && action != FAILURE_CONTINUE && follow_lacks_image(p, s)) {
        struct service *edited = plan_edit_service(p, &id);

        if (edited == NULL)
            return;
        follow_postpone(edited, p->now.wall);
        s = edited;
    }
    if (update_is_rolling_back(s))
        update_set_status(p, &id, UPDATE_ROLLBACK_PAUSED, why);
    else if (action == FAILURE_PAUSE)
        update_set_status(p, &id, UPDATE_PAUSED, why);
    else if (action == FAILURE_ROLLBACK)
        roll_back(p, &id, why);
}

/* The words in the message of a held update, before the obstacle. */
static const char *lead_of(bool awaits_member)
{
    return awaits_member ? "; the old tasks keep running, because "
                         : "; the old tasks keep running, because a new one would have ";
}

void update_note_obstacle(struct plan *p, const struct service *s, bool awaits_member,
                          const char *obstacle)
{
    const char *message = str_or_empty(s->update_status->message), *former = update_obstacle(s);
    const size_t before = former == NULL ? strlen(message) : (size_t)(former - message);
    const size_t len =
        before - (former == NULL ? 0 : MIN(before, strlen(lead_of(update_awaits_member(s)))));
    const char *lead = *obstacle == '\0' ? "" : lead_of(awaits_member);
    char text[2 * PREPULL_TEXT_MAX];
    struct service *edited;

    if (strcmp(str_or_empty(former), obstacle) == 0)
        return;
    (void)snprintf(text, sizeof(text), "%.*s%s%s", (int)len, message, lead, obstacle);
    utf8_repair(text);
    edited = plan_edit_service(p, &s->id);
    if (edited == NULL)
        return;
    edited->update_status->obstacle_at = *obstacle == '\0' ? 0 : (uint32_t)(len + strlen(lead));
    edited->update_status->awaits_member = awaits_member && *obstacle != '\0';
    if (str_set(&edited->update_status->message, text) < 0)
        p->err = -ENOMEM;
}
