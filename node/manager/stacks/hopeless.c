/* Finds the errors of tasks that no retry can mend, so that a deploy does not wait for its timeout.
 *
 * An error is lasting if it comes from the image, which is the same on every attempt, or if the source of a bind
 * is missing wherever the task can go. In doubt it is not: a deploy that would have succeeded must not fail. */
#include <string.h>

#include "node/manager/orchestrator/service.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/impl.h"
#include "node/shared/object/fixed_texts.h"

struct attempts {
    const struct store *store;
    const struct service *service;
    wall_ns since;
};

/* Returns what follows `text` in the error of a task that has never run, or NULL. */
static const char *failed_with(const struct attempts *a, const struct task *t, const char *text)
{
    const char *found = strstr(str_or_empty(t->status.err), text);

    if (found == NULL || !task_has_failed(&t->status) || t->running_since != 0 ||
        t->spec_version != a->service->spec_version || t->created_at < a->since)
        return NULL;
    return found + strlen(text);
}

/* If `text` begins with the path `dir`, or with a path below it, returns what follows `dir`. Otherwise NULL. */
static const char *after_dir(const char *text, const char *dir)
{
    size_t len = strlen(dir);

    while (len > 0 && dir[len - 1] == '/')
        len--;
    return strncmp(text, dir, len) == 0 && strchr("/;\"", text[len]) != NULL ? text + len : NULL;
}

/* --- The image */

/* Another service may yet put a program into a mount. The mounts of a sidecar are not looked at, so its errors
 * do not count. */
static bool may_be_mounted(const struct task *t, const char *path)
{
    const struct task_container *c = t->spec.container;

    if (c == NULL || str_map_get(&c->labels, LABEL_SIDECARS) != NULL)
        return true;
    for (size_t i = 0; i < c->mounts.count; i++)
        if (c->mounts.items[i].type != MOUNT_TMPFS &&
            (path[0] != '/' || after_dir(path, str_or_empty(c->mounts.items[i].target)) != NULL))
            return true;
    return false;
}

static bool is_fault_of_image(const struct attempts *a, const struct task *t)
{
    const char *path = failed_with(a, t, FIXED_TEXT_NO_PROGRAM);

    if (path == NULL)
        path = failed_with(a, t, FIXED_TEXT_NOT_EXECUTABLE);
    if (path == NULL && failed_with(a, t, FIXED_TEXT_NOT_IN_PATH) != NULL)
        path = ""; /* the image's PATH may lead into any mount */
    if (path == NULL && failed_with(a, t, FIXED_TEXT_NO_ACCOUNT) != NULL)
        path = "/etc/passwd";
    return path != NULL && !may_be_mounted(t, path);
}

/* --- Binds */

/* Returns whether another service of the deploy mounts a directory in which it could create `path`, or has the
 * node create it. */
static bool may_be_created(const struct attempts *a, const struct stack_content *wanted,
                           const char *path)
{
    for (size_t i = 0; i < wanted->services.count; i++) {
        const struct stack_service *other = &wanted->services.items[i];
        const struct task_container *c = other->spec == NULL ? NULL : other->spec->task.container;

        if (c == NULL || strcmp(other->name, a->service->spec.name) == 0)
            continue;
        for (const struct mount *m = c->mounts.items;
             m != NULL && m < c->mounts.items + c->mounts.count; m++) {
            const char *rest = after_dir(path, str_or_empty(m->source));
            const bool creates = m->bind_options != NULL && m->bind_options->create_mountpoint;

            if (m->type == MOUNT_BIND && rest != NULL &&
                (creates || (!m->read_only && *rest == '/')))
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
                 failed_with(a, t, FIXED_TEXT_NO_BIND_SOURCE) != NULL;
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
    STORE_EACH_OF_SERVICE (&it, s, &service->id, t) {
        const char *source = failed_with(&a, t, FIXED_TEXT_NO_BIND_SOURCE);
        const bool is_lasting =
            source == NULL ? is_fault_of_image(&a, t)
                           : has_nowhere_to_go(&a, t) && !may_be_created(&a, wanted, source);

        if (is_lasting && !is_overcome(&a, t))
            return t;
    }
    return NULL;
}
