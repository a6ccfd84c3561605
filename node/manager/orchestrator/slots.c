/* Groups the tasks of a service by slot, and finds the live ones of each. */
#include "node/manager/orchestrator/service.h"

#include <errno.h>
#include <stdlib.h>

/* --- Sorting tasks by slot. A global service has no slot numbers, so its tasks sort by node. */

static int compare_slot(const struct task *a, const struct task *b)
{
    if (a->slot != b->slot)
        return a->slot < b->slot ? -1 : 1;
    return a->slot != 0 ? 0 : id_cmp(&a->node_id, &b->node_id);
}

static int compare_tasks(const void *a, const void *b)
{
    const struct task *x = *(const struct task *const *)a, *y = *(const struct task *const *)b;
    int order = compare_slot(x, y);

    if (order == 0 && x->created_at != y->created_at)
        order = x->created_at < y->created_at ? -1 : 1;
    return order != 0 ? order : id_cmp(&x->id, &y->id);
}

/* Sorts the tasks with a counting sort, which works because slots are numbered from 1 with few
 * gaps. Returns false, and leaves the tasks unsorted, if a slot number is too high or memory runs
 * out. */
static bool sort_by_counting(struct plan *p, struct tasks_view *tasks)
{
    size_t last = 2 * tasks->count;
    size_t *ends = arena_alloc(&p->arena, last + 2, sizeof(*ends));
    const struct task **sorted = arena_alloc(&p->arena, tasks->count, sizeof(*sorted));
    bool fits = ends != NULL && sorted != NULL;

    if (!fits)
        p->err = -ENOMEM;
    for (size_t i = 0; i < tasks->count && fits; i++) {
        fits = tasks->items[i]->slot <= last;
        if (fits)
            ends[tasks->items[i]->slot + 1]++;
    }
    for (size_t slot = 1; slot <= last && fits; slot++)
        /* ends[slot] is the index at which the slot begins, until the next loop advances it. */
        ends[slot] += ends[slot - 1];
    for (size_t i = 0; i < tasks->count && fits; i++)
        sorted[ends[tasks->items[i]->slot]++] = tasks->items[i];
    for (size_t slot = 0, begin = 0; slot <= last && fits; begin = ends[slot++])
        if (ends[slot] - begin > 1)
            qsort(sorted + begin, ends[slot] - begin, sizeof(*sorted), compare_tasks);
    if (fits)
        tasks->items = sorted;
    return fits;
}

struct tasks_view tasks_sort_by_slot(struct plan *p, struct tasks_view tasks)
{
    if (tasks.count > 1 && !sort_by_counting(p, &tasks))
        qsort(tasks.items, tasks.count, sizeof(tasks.items[0]), compare_tasks);
    return tasks;
}

struct tasks_view tasks_by_slot(struct plan *p, const struct id *service_id)
{
    return tasks_sort_by_slot(p, plan_tasks_of_service(p, service_id));
}

size_t slot_end(const struct tasks_view *tasks, size_t begin)
{
    size_t end = begin + 1;

    while (end < tasks->count && compare_slot(tasks->items[begin], tasks->items[end]) == 0)
        end++;
    return end;
}

bool tasks_have_completed(struct tasks_view tasks)
{
    for (size_t i = 0; i < tasks.count; i++)
        if (tasks.items[i]->status.state == TASK_COMPLETE)
            return true;
    return false;
}

/* --- Slots */

/* Returns whether `a` is the newer of a slot's two live tasks. A task normally names its
 * predecessor. If neither does, versions and times decide. */
static bool is_newer(const struct task *a, const struct task *b)
{
    if (id_equal(&a->succession.old_id, &b->id) || id_equal(&b->succession.old_id, &a->id))
        return id_equal(&a->succession.old_id, &b->id);
    if (a->spec_version != b->spec_version)
        return a->spec_version > b->spec_version;
    if (a->created_at != b->created_at)
        return a->created_at > b->created_at;
    return id_cmp(&a->id, &b->id) > 0;
}

static void count_in(struct plan *p, struct slot *slot, const struct task *t)
{
    const struct task *holder = plan_get_task(p, &slot->live);

    slot->count++;
    if (!task_is_live(t))
        return;
    if (holder == NULL) {
        slot->live = t->id;
    } else if (is_newer(t, holder)) {
        slot->older = holder->id;
        slot->live = t->id;
    } else {
        slot->older = t->id;
    }
}

void slot_look_at_live(struct plan *p, const struct service *s, struct slot *slot)
{
    const struct task *live = plan_get_task(p, &slot->live);

    slot->is_done = live != NULL && service_is_job(&s->spec) && live->status.state == TASK_COMPLETE;
    slot->live_is_dead = live != NULL && !slot->is_done && task_is_dead(p, live);
}

struct slots slots_of_sorted(struct plan *p, const struct service *s, struct tasks_view tasks)
{
    struct slots slots = { 0 };

    slots.items = arena_alloc(&p->arena, tasks.count + 1, sizeof(*slots.items));
    if (slots.items == NULL) {
        p->err = -ENOMEM;
        return slots;
    }
    for (size_t i = 0; i < tasks.count; i = slot_end(&tasks, i)) {
        struct slot at = { .number = tasks.items[i]->slot };

        if (service_is_global(&s->spec))
            at.node_id = tasks.items[i]->node_id;
        for (size_t j = i, end = slot_end(&tasks, i); j < end; j++)
            if (task_target(tasks.items[j]) < TASK_REMOVE)
                count_in(p, &at, tasks.items[j]);
        if (at.count == 0)
            continue;
        slot_look_at_live(p, s, &at);
        slots.items[slots.count++] = at;
    }
    return slots;
}

struct slots slots_of(struct plan *p, const struct service *s)
{
    return slots_of_sorted(p, s, tasks_by_slot(p, &s->id));
}

struct slots slots_in_focus(struct plan *p, const struct service *s)
{
    return slots_of_sorted(p, s, tasks_sort_by_slot(p, plan_tasks_in_focus(p, &s->id)));
}
