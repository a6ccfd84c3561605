/* Finds the errors of tasks that no retry can mend, so that a deploy does not wait for its timeout.
 *
 * An error is lasting if it comes from the image, which is the same on every attempt, or if the source of a bind
 * is missing wherever the task can go. In doubt it is not: a deploy that would have succeeded must not fail. */
#include <string.h>

#include "base/previous/errors.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/impl.h"

struct attempts {
    const struct store *store;
    const struct service *service;
    wall_ns since;
};

/* Returns whether the task is one of the attempts, and has failed before it ran. */
static bool has_failed_to_start(const struct attempts *a, const struct task *t)
{
    return task_has_failed(&t->status) && t->running_since == 0 &&
           t->spec_version == a->service->spec_version && t->created_at >= a->since;
}

static struct slice cause_path_or(const struct task *t, struct slice otherwise)
{
    return str_is_empty(t->status.cause_path) ? otherwise : slice_of_str(t->status.cause_path);
}

enum place { OUTSIDE, SAME, BELOW };

static enum place place_in(struct slice path, const char *dir)
{
    size_t len = strlen(dir);

    while (len > 0 && dir[len - 1] == '/')
        len--;
    if (path.len == 0 || path.len < len || memcmp(path.ptr, dir, len) != 0)
        return OUTSIDE;
    return path.len == len ? SAME : path.ptr[len] == '/' ? BELOW : OUTSIDE;
}

/* --- The image */

/* Another service may yet put a program into a mount. The mounts of a sidecar are not looked at, so its errors
 * do not count. A path that is not absolute may lead into any mount. */
static bool may_be_mounted(const struct task *t, struct slice path)
{
    const struct task_container *c = t->spec.container;

    if (c == NULL || str_map_get(&c->labels, LABEL_SIDECARS) != NULL)
        return true;
    for (size_t i = 0; i < c->mounts.count; i++)
        if (c->mounts.items[i].type != MOUNT_TMPFS &&
            (path.len == 0 || path.ptr[0] != '/' ||
             place_in(path, str_or_empty(c->mounts.items[i].target)) != OUTSIDE))
            return true;
    return false;
}

static bool is_fault_of_image(const struct task *t)
{
    const char *error = str_or_empty(t->status.err);
    const struct slice named = previous_error_program(error);

    if (t->status.cause == TASK_CAUSE_PROGRAM || named.ptr != NULL)
        return !may_be_mounted(t, cause_path_or(t, named));
    return (t->status.cause == TASK_CAUSE_ACCOUNT || previous_error_is_no_account(error)) &&
           !may_be_mounted(t, slice_of_str("/etc/passwd"));
}

/* --- Binds */

/* Returns whether another service of the deploy mounts a directory in which it could create `path`, or has the
 * node create it. */
static bool may_be_created(const struct attempts *a, const struct stack_content *wanted,
                           struct slice path)
{
    for (size_t i = 0; i < wanted->services.count; i++) {
        const struct stack_service *other = &wanted->services.items[i];
        const struct task_container *c = other->spec == NULL ? NULL : other->spec->task.container;

        if (c == NULL || strcmp(other->name, a->service->spec.name) == 0)
            continue;
        for (const struct mount *m = c->mounts.items;
             m != NULL && m < c->mounts.items + c->mounts.count; m++) {
            const enum place place = place_in(path, str_or_empty(m->source));
            const bool creates = m->bind_options != NULL && m->bind_options->create_mountpoint;

            if (m->type == MOUNT_BIND && place != OUTSIDE &&
                (creates || (!m->read_only && place == BELOW)))
                return true;
        }
    }
    return false;
}

/* Counts the tasks that lacked a source on that node; of one slot, or with slot 0 of all. */
static size_t count_on(const struct attempts *a, const struct id *node, uint64_t slot)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_NODE (&it, a->store, node, t)
        count += id_equal(&t->service_id, &a->service->id) && (slot == 0 || t->slot == slot) &&
                 has_failed_to_start(a, t) && task_lacked_bind_source(&t->status);
    return count;
}

static bool has_untried_node(const struct attempts *a)
{
    struct store_iter it;

    STORE_EACH (&it, a->store, OBJECT_NODE, struct node, n)
        if (service_suits_node(a->service, n) && count_on(a, &n->id, 0) == 0)
            return true;
    return false;
}

/* The scheduler avoids a node that lacks the source. So a slot that comes back to one can go nowhere else. */
static bool has_nowhere_to_go(const struct attempts *a, const struct task *t)
{
    return service_is_global(&a->service->spec) || count_on(a, &t->node_id, t->slot) > 1 ||
           !has_untried_node(a);
}

static bool is_lasting(const struct attempts *a, const struct stack_content *wanted,
                       const struct task *t)
{
    const struct slice named = previous_error_bind_source(str_or_empty(t->status.err));

    if (!task_lacked_bind_source(&t->status))
        return is_fault_of_image(t);
    return has_nowhere_to_go(a, t) && !may_be_created(a, wanted, cause_path_or(t, named));
}

/* Returns whether a later task of the slot has got further. */
static bool is_overcome(const struct attempts *a, const struct task *failed)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, a->store, &a->service->id, t)
        if (t->slot == failed->slot && (t->slot != 0 || id_equal(&t->node_id, &failed->node_id)) &&
            t->created_at >= failed->created_at &&
            (t->running_since != 0 || t->status.state == TASK_COMPLETE))
            return true;
    return false;
}

/* An update that watches for failures ends by itself, as its settings say. */
static bool is_left_to_update(const struct service *s)
{
    const struct update_status *u = s->update_status;

    return u != NULL && (u->state == UPDATE_UPDATING || u->state == UPDATE_ROLLBACK_STARTED) &&
           !update_ignores_failures(s);
}

const struct task *hopeless_task(const struct store *s, const struct stack_content *wanted,
                                 const struct service *service, wall_ns since)
{
    const struct attempts a = { s, service, since };
    struct store_iter it;

    if (is_left_to_update(service))
        return NULL;
    STORE_EACH_OF_SERVICE (&it, s, &service->id, t)
        if (has_failed_to_start(&a, t) && is_lasting(&a, wanted, t) && !is_overcome(&a, t))
            return t;
    return NULL;
}
