/* Builds the stack `blog`, and plays its nodes. */
#include "tests/unit/node/manager/support_stack.h"

#include <stdio.h>
#include <string.h>

#include "node/shared/object/stack.h"
#include "tests/support/unit.h"

void stack_begin(void)
{
    memset(&t, 0, sizeof(t));
    t.l.failing = NODES;
    world_init(&t.l.w, NODES);
    make_all_managers();
}

void stack_report_all(void)
{
    uint64_t key = image_registry_key("web:1");

    for (size_t i = 0; i < NODES; i++) {
        struct node_description d = description_of(i);

        d.observed.direct = (struct id_list){ t.l.w.nodes, NODES };
        d.images = (struct node_images){ .listing = IMAGES_COMPLETE, .in_registry = { &key, 1 } };
        describe_as(i, &d);
    }
}

void stack_run(int seconds)
{
    struct store_iter it;

    for (int i = 0; i < seconds; i++) {
        STORE_EACH (&it, t.l.w.store, OBJECT_VOLUME, struct volume, v)
            answer_for(v);
        pass(&t.l.w, 1);
    }
}

void stack_spec(const struct part *part, char *out, size_t cap)
{
    char mode[64] = "";

    if (strstr(str_or_empty(part->more), "'Mode'") == NULL)
        (void)snprintf(mode, sizeof(mode), ",'Mode':{'Replicated':{'Replicas':%u}}",
                       MAX(part->replicas, 1u));
    assert_true((size_t)snprintf(out, cap,
                                 "'Name':'%s','Labels':{'" STACK_LABEL
                                 "':'blog'%s},'TaskTemplate':{%s}%s%s",
                                 part->name, str_or_empty(part->labels), str_or_empty(part->task),
                                 mode, str_or_empty(part->more)) < cap);
}

struct id stack_add_at_once(struct part part)
{
    char spec[1024];
    struct id id;

    stack_spec(&part, spec, sizeof(spec));
    if (create_from(&t.l.w, spec, &id) != 0)
        fail_msg("%s: %s", part.name, world_error.text);
    return id;
}

struct id stack_add(struct part part)
{
    const struct id id = stack_add_at_once(part);

    stack_run(12);
    return id;
}

size_t holder_of(const char *volume)
{
    return number_of(&t.l, &claim_of(&t.l.w, volume)->node_id);
}

size_t running_on(const struct id *service, size_t node)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, t.l.w.store, service, task)
        count += task_is_live(task) && task->status.state == TASK_RUNNING &&
                 id_equal(&task->node_id, &t.l.w.nodes[node]);
    return count;
}
