/* Finds replicas by their names, and admits their restarts. */
#include "node/manager/admission/replica.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/previous/previous.h"
#include "base/text/parse.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/nodes.h"

static bool find_replica(const struct store *s, const struct service *service, const char *text,
                         struct replicas *out)
{
    const struct object *node;
    int64_t slot;

    *out = (struct replicas){ .service_id = service->id };
    if (!service_is_global(&service->spec)) {
        if (!parse_int(text, 1, INT64_MAX, &slot))
            return false;
        out->slot = (uint64_t)slot;
        return true;
    }
    if (text[0] == '\0' || admit_resolve(s, OBJECT_NODE, text, &node, &(struct errmsg){}) < 0)
        return false;
    out->node_id = node->id;
    return true;
}

int replicas_resolve(const struct store *s, const char *name, struct replicas *out,
                     struct errmsg *err)
{
    const struct object *o;
    const int rc = admit_resolve(s, OBJECT_SERVICE, name, &o, err);

    if (rc == 0)
        *out = (struct replicas){ .service_id = o->id };
    /* The names of services and of nodes may both have dots. */
    for (const char *dot = name; rc == ERR_NOT_FOUND && (dot = strchr(dot, '.')) != nullptr;
         dot++) {
        char service[OBJECT_NAME_LEN_MAX + 2];

        (void)snprintf(service, sizeof(service), "%.*s", (int)(dot - name), name);
        o = store_find_name(s, OBJECT_SERVICE, service);
        if (o != nullptr && !object_is_removed(OBJECT_SERVICE, o) &&
            find_replica(s, object_service(o), dot + 1, out))
            return 0;
    }
    return rc;
}

/* A new revision would take an update that is paused or held to the tasks that it has not reached.
 * A restart of all replicas may follow one that has not ended. */
static bool has_unfinished_update(const struct store *store, const struct service *s,
                                  const struct replicas *which)
{
    const enum update_state state =
        s->update_status == nullptr ? UPDATE_NONE : s->update_status->state;
    struct store_iter it;

    if (state == UPDATE_COMPLETED || state == UPDATE_ROLLBACK_COMPLETED)
        return false;
    STORE_EACH_OF_SERVICE (&it, store, &s->id, stored) {
        struct task t = *stored; /* borrows */

        t.is_restart_wanted = false;
        if (replicas_are_all(which))
            t.spec.force_update = s->spec.task.force_update;
        if (task_is_live(&t) && update_is_dirty(s, &t, store_node(store, &t.node_id)))
            return true;
    }
    return canary_is_active(s);
}

static int mark_tasks(struct admit *a, const struct service *s, const struct replicas *which)
{
    int rc = ERR_NOT_FOUND;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, a->store, &s->id, t) {
        struct task next = *t; /* borrows */

        if (!replicas_have(which, t) || !task_is_live(t))
            continue;
        next.is_restart_wanted = true;
        rc = transaction_update(a->out, OBJECT_TASK, task_object(&next));
        if (rc < 0)
            return rc;
    }
    return rc == 0 ? 0
                   : refuse(a, rc, "service %s has no such replica; see `shoal service ps %s`",
                            s->spec.name, s->spec.name);
}

int admit_service_restart(struct admit *a, const struct replicas *which)
{
    const struct service *s = store_service(a->store, &which->service_id);
    int rc;

    if (previous_may_run(cluster_version(a->store)))
        return refuse(a, ERR_CONFLICT,
                      "a restart needs all nodes to be upgraded; finish the upgrade, or run `shoal "
                      "service update --force %s`",
                      s->spec.name);
    if (service_is_job(&s->spec))
        return refuse(a, ERR_CONFLICT,
                      "service %s is a job; `shoal service update --force %s` runs it again",
                      s->spec.name, s->spec.name);
    if (has_unfinished_update(a->store, s, which))
        return refuse(a, ERR_CONFLICT,
                      "service %s has an update or a restart that has not reached all replicas; "
                      "wait for it, promote it or roll it back, as `shoal service why %s` shows",
                      s->spec.name, s->spec.name);
    if (replicas_are_all(which))
        return service_begin_restart(a, s, s->spec.task.force_update + 1);
    rc = mark_tasks(a, s, which);
    return rc < 0 ? rc : service_begin_restart(a, s, s->spec.task.force_update);
}
