/* Finds the node on which each new task would like to stay, which is the node of its predecessor.
 *
 * Terms:
 *   - The predecessor is the earlier task of the same slot that most probably ran last.
 *   - The home is the predecessor's node, if the new task has a reason to stay there: the
 *     predecessor's volumes are on that node, an update replaces the task in place, or a program
 *     starts a container with writable binds again.
 *   - A home is kept if it already counts the new task among the service's tasks. Otherwise other
 *     slots would see the node as free, and take its place.
 *
 * A home is a preference. room.c decides whether the task fits there, and tie.c decides whether a
 * volume binds the task to a node. */
#include <errno.h>
#include <stdlib.h>

#include "node/manager/claims/claims.h"
#include "node/manager/plan/leave.h"
#include "node/manager/scheduler/impl.h"
#include "node/shared/object/sidecar.h"
#include "node/shared/object/sources.h"

/* Of two tasks of one slot, returns whether `a` is more likely than `b` to have written the slot's
 * data last. */
static bool is_later(struct plan *p, const struct task *a, const struct task *b)
{
    if ((a->running_since != 0) != (b->running_since != 0))
        return a->running_since != 0;
    if (task_is_dead(p, a) != task_is_dead(p, b))
        return task_is_dead(p, b);
    return a->created_at != b->created_at ? a->created_at > b->created_at
                                          : a->spec_version > b->spec_version;
}

static int compare_homes(const void *a, const void *b)
{
    const struct home *x = a, *y = b;

    return (x->slot > y->slot) - (x->slot < y->slot);
}

static struct home *find_home(const struct schedule *s, uint64_t slot)
{
    return s->home_count == 0 ? NULL
                              : bsearch(&(struct home){ .slot = slot }, s->homes, s->home_count,
                                        sizeof(*s->homes), compare_homes);
}

static int add_written_paths(const struct str_map *labels, const struct task_container *c,
                             struct str_list *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];
        const char *source = str_or_empty(m->source);

        if (m->type == MOUNT_BIND && mount_place(labels, m, NULL) == DATA_ON_NODE)
            rc = str_list_append(out, source);
    }
    return rc;
}

/* Returns owned: the sources of the writable binds of all its containers. */
static struct str_list written_paths(struct plan *p, const struct task *t)
{
    struct str_list paths = { 0 };
    struct sidecar_list sidecars;
    int rc = sidecars_read(&t->spec, &sidecars, &(struct errmsg){ "" });

    if (rc != -ENOMEM)
        rc = add_written_paths(&t->labels, t->spec.container, &paths);
    for (size_t i = 0; rc == 0 && i < sidecars.count; i++)
        rc = add_written_paths(&t->labels, &sidecars.items[i].container, &paths);
    sidecars_clear(&sidecars);
    if (rc < 0)
        p->err = rc;
    return paths;
}

static bool write_to_same_path(struct plan *p, const struct task *a, const struct task *b)
{
    struct str_list of_a = written_paths(p, a), of_b = written_paths(p, b);
    bool found = false;

    for (size_t i = 0; i < of_a.count && !found; i++)
        found = str_list_has(&of_b, of_a.items[i]);
    str_list_clear(&of_a);
    str_list_clear(&of_b);
    return found;
}

static void settle_home(struct schedule *s, struct plan *p, struct home *h)
{
    const struct task *old = h->predecessor;
    bool mounts = volumes_of_task(p, h->task).count > 0 && volumes_of_task(p, old).count > 0;

    h->predecessor_id = old->id;
    /* A volume without a name, or a folder, may have got its first file after the node's last report. */
    h->has_binds = old->running_since != 0 && write_to_same_path(p, old, h->task);
    h->has_volume =
        old->running_since != 0 && (mounts || h->has_binds || task_has_unnamed_volumes(old));
    h->has_binds = h->has_binds && old->order != TASK_ORDER_NONE;
    /* The predecessor failed before it ran, so it left no data. Avoid its node, which may be the
     * cause of the failure. */
    if (mounts && !h->has_volume && task_has_failed(&old->status))
        h->shunned = schedule_candidate(s, &old->node_id);
    else if (h->has_volume || h->has_binds || old->spec_version != h->task->spec_version)
        h->candidate = schedule_candidate(s, &old->node_id);
    h->has_images = h->candidate != NULL && old->running_since != 0 &&
                    task_images_may_differ(&old->spec, &h->task->spec);
    h->predecessor_stops = !task_is_live(old) && task_holds_resources(old);
    /* Reserve the home by counting the new task there. A predecessor that still runs is counted
     * already, and so reserves the home by itself. */
    h->is_kept = h->candidate != NULL && !(task_is_live(old) && task_holds_resources(old));
    if (h->is_kept)
        h->candidate->service_tasks++;
}

/* Only tasks without a node get a home; a task of a global service has its node from the start. A
 * task of a job gets none, because it does not continue the work of an earlier task. */
void home_find_all(struct schedule *s, struct plan *p, const struct tasks_view *tasks)
{
    for (size_t i = 0; i < tasks->count; i++) {
        const struct task *t = tasks->items[i];

        if (id_is_none(&t->node_id) && task_is_live(t) && t->job_iteration == NULL)
            s->homes[s->home_count++] = (struct home){ .slot = t->slot, .task = t };
    }
    qsort(s->homes, s->home_count, sizeof(*s->homes), compare_homes);
    for (size_t i = 0; i < tasks->count; i++) {
        const struct task *t = tasks->items[i];
        struct home *h = find_home(s, t->slot);

        if (h == NULL || t->status.state < TASK_ASSIGNED)
            continue;
        if (h->predecessor == NULL || is_later(p, t, h->predecessor))
            h->predecessor = t;
    }
    for (size_t i = 0; i < s->home_count; i++)
        if (s->homes[i].predecessor != NULL)
            settle_home(s, p, &s->homes[i]);
}

struct home *home_of(const struct schedule *s, const struct task *t)
{
    return id_is_none(&t->node_id) ? find_home(s, t->slot) : NULL;
}

void home_set_kept(const struct schedule *s, struct home *h, bool is_kept)
{
    struct candidate *c;

    if (h == NULL || h->is_kept == is_kept)
        return;
    c = h->candidate;
    c->service_tasks = c->service_tasks + is_kept - h->is_kept;
    for (size_t d = 0; d < s->preferences; d++)
        *c->spread[d] = *c->spread[d] + is_kept - h->is_kept;
    c->block->has_best = false;
    h->is_kept = is_kept;
}
