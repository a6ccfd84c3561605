/* Keeps the recent CPU and memory usage of a node's tasks.
 * The tasks are in the order of their last samples. */
#include "node/shared/report/usage.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

FIELDS_DEFINE(task_usage, TASK_USAGE_FIELDS);
FIELDS_DEFINE(node_usage, NODE_USAGE_FIELDS);
FIELDS_DEFINE(usage_request, USAGE_REQUEST_FIELDS);

/* Returns the task, which the caller owns. */
static struct task_usage take_task(struct task_usage_list *tasks, size_t index)
{
    struct task_usage t = tasks->items[index];

    tasks->count--;
    memmove(&tasks->items[index], &tasks->items[index + 1], (tasks->count - index) * sizeof(t));
    return t;
}

static void drop_task(struct task_usage_list *tasks, size_t index)
{
    struct task_usage t = take_task(tasks, index);

    fields_deinit(&task_usage_type, &t);
}

static int add_task(struct task_usage_list *tasks, const struct usage_sample *s)
{
    struct task_usage t = { .task_id = s->task_id,
                            .service_id = s->service_id,
                            .read_at = s->started_at,
                            .milli_cpus.items = calloc(USAGE_SAMPLES_MAX, sizeof(uint64_t)),
                            .memory_kib.items = calloc(USAGE_SAMPLES_MAX, sizeof(uint64_t)) };

    if (t.milli_cpus.items == NULL || t.memory_kib.items == NULL || LIST_ADD(tasks) == NULL) {
        fields_deinit(&task_usage_type, &t);
        return -ENOMEM;
    }
    tasks->items[tasks->count - 1] = t;
    if (tasks->count > USAGE_TASKS_MAX)
        drop_task(tasks, 0);
    return 0;
}

/* add_task() has made room for all samples. */
static void push(struct u64_list *samples, uint64_t value)
{
    if (samples->count == USAGE_SAMPLES_MAX)
        memmove(samples->items, samples->items + 1, --samples->count * sizeof(value));
    samples->items[samples->count++] = MIN(value, UINT32_MAX);
}

int usage_add(struct node_usage *u, const struct usage_sample *sample)
{
    struct task_usage_list *tasks = &u->tasks;
    struct task_usage t;
    size_t i = 0;

    while (i < tasks->count && !id_equal(&tasks->items[i].task_id, &sample->task_id))
        i++;
    if (i == tasks->count) {
        if (add_task(tasks, sample) < 0)
            return -ENOMEM;
        i = tasks->count - 1;
    }
    t = take_task(tasks, i);
    /* There is no rate if the clock or the counter went back. */
    if (sample->read_at - t.read_at >= (wall_ns)NS_PER_MS && sample->cpu_ns >= t.cpu_ns) {
        uint64_t us = (uint64_t)(sample->read_at - t.read_at) / 1000;

        push(&t.milli_cpus, (sample->cpu_ns - t.cpu_ns) / us);
        push(&t.memory_kib, sample->memory_bytes / KIB);
    }
    t.read_at = sample->read_at;
    t.cpu_ns = sample->cpu_ns;
    tasks->items[tasks->count++] = t;
    return 0;
}

void usage_expire(struct node_usage *u, wall_ns now)
{
    const wall_ns kept = USAGE_SAMPLES_MAX * (wall_ns)USAGE_INTERVAL_NS;

    for (size_t i = u->tasks.count; i-- > 0;)
        if (now - u->tasks.items[i].read_at > kept)
            drop_task(&u->tasks, i);
}

int usage_select(const struct node_usage *u, const struct usage_request *request,
                 struct node_usage *out)
{
    for (size_t i = u == NULL ? 0 : u->tasks.count; i > 0 && out->tasks.count < USAGE_ANSWER_MAX;
         i--) {
        const struct task_usage *t = &u->tasks.items[i - 1];
        struct task_usage *copy;

        if (!id_is_none(&request->service_id) && !id_equal(&t->service_id, &request->service_id))
            continue;
        copy = LIST_ADD(&out->tasks);
        if (copy == NULL || fields_copy(&task_usage_type, t, copy) < 0)
            return -ENOMEM;
    }
    return 0;
}
