/* This file collects what is still on a drained node; node/shared/object/operation.c judges it. */
#include "node/client/cli/client/drain_progress.h"

#include <stdlib.h>

#include "base/sys/file.h"
#include "node/client/cli/client/bound_volumes.h"
#include "node/shared/object/task.h"

static bool may_run(const json_t *task)
{
    int state;

    return enum_parse(&task_state_names, text_at(task, "Status.State"), &state) == 0 &&
           state >= TASK_ASSIGNED && state <= TASK_RUNNING;
}

static void note_blocked(struct waiter *w, const json_t *task, struct str_list *blocked)
{
    json_auto_t *why = wait_get(w, "/services/%s/why", text_at(task, "ServiceID"));
    const char *name = text_at(why, "Name");

    EACH_ITEM (r, at(why, "Reasons")) {
        if (!text_is(r.value, "Code", "move_blocked") ||
            !text_is(r.value, "NodeID", text_at(task, "NodeID")))
            continue;
        /* Without memory, the next look finds it again. */
        IGNORE(str_list_append(
            blocked, path_of("service %.256s: %.1024s; `shoal service why %.256s` has the details",
                             name, text_at(r.value, "Message"), name)
                         .text));
        return;
    }
}

/* Asks once for each service. A task that was told to stop is on its way; its service may be gone. */
static bool read_tasks(struct waiter *w, const char *node, struct drain_remains *left)
{
    json_auto_t *asked = json_object();
    json_auto_t *tasks =
        wait_get(w, "/tasks?filters=%%7B%%22node%%22%%3A%%7B%%22%s%%22%%3Atrue%%7D%%7D", node);

    EACH_ITEM (t, tasks) {
        const char *service = text_at(t.value, "ServiceID");

        left->tasks += may_run(t.value);
        if (!may_run(t.value) || text_is(t.value, "DesiredState", "shutdown") ||
            text_is(t.value, "DesiredState", "remove") || json_object_get(asked, service) != NULL)
            continue;
        (void)json_object_set_new(asked, service, json_true()); /* or it is asked twice */
        note_blocked(w, t.value, &left->blocked);
    }
    return tasks != NULL;
}

static bool read_volumes(struct waiter *w, struct invocation *in, const char *node,
                         struct volume_list *out, struct errmsg *why)
{
    json_auto_t *rows = NULL;
    int status = wait_try(w, "/cluster/volumes", 404, &rows); /* 404: a daemon from before claims */
    json_auto_t *names = bound_volumes(rows, node);

    EACH_ITEM (name, names) {
        json_auto_t *json =
            wait_get(w, "/cluster/volumes/%s", in_url(in, text_at(name.value, "")).text);
        struct volume *v = json == NULL ? NULL : LIST_ADD(out);

        if (v == NULL || bound_volume_read(json, v, why) < 0)
            return false;
        v->last_move.ended_at = 0; /* The manager's clock may differ from this one. */
    }
    return status == 200 || status == 404;
}

bool drain_progress_read(struct waiter *w, struct invocation *in, wall_ns *idle,
                         struct operation *op, struct errmsg *why)
{
    json_auto_t *json = wait_get(w, "/nodes/%s", in_url(in, op->target).text);
    const struct node n = { .spec.availability = text_is(json, "Spec.Availability", "drain")
                                                     ? AVAILABILITY_DRAIN
                                                     : AVAILABILITY_ACTIVE,
                            .status.state =
                                text_is(json, "Status.State", "ready") ? NODE_READY : NODE_DOWN };
    struct drain_remains left = { 0 };
    struct volume_list volumes = { 0 };
    bool is_read = json != NULL && read_tasks(w, text_at(json, "ID"), &left) &&
                   (left.tasks > 0 || read_volumes(w, in, text_at(json, "ID"), &volumes, why));

    left.volumes = volumes.items;
    left.volume_count = volumes.count;
    is_read = is_read && operation_of_drain(op, &n, &left, *idle) == 0;
    *idle = left.tasks > 0 ? 0 : *idle + (wall_ns)WAIT_POLL_NS;
    for (size_t i = 0; i < volumes.count; i++) {
        if (volumes.items[i].move != NULL)
            *idle = 0;
        fields_deinit(&volume_type, &volumes.items[i]);
    }
    free(volumes.items);
    str_list_clear(&left.blocked);
    return is_read;
}
