/* node/daemon/api/images/platforms.c - Records in a service's placement which platforms its image is
 * for. */
#include "node/daemon/api/images/platforms.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Stored: the texts never change. */
#define MARK_PLATFORMS "(from the image)"
#define MARK_PLACEMENT "(from the image, no placement)" /* the placement was added, too */

static bool is_mark(const char *os)
{
    return os != NULL && (strcmp(os, MARK_PLATFORMS) == 0 || strcmp(os, MARK_PLACEMENT) == 0);
}

static struct platform_list platforms_of(const struct task_spec *task)
{
    return task->placement == NULL ? (struct platform_list){ 0 } : task->placement->platforms;
}

static bool have_same_image(const struct task_spec *a, const struct task_spec *b)
{
    const char *x = strchr(a->container->image, '@'), *y = strchr(b->container->image, '@');

    return x != NULL && y != NULL && strcmp(x, y) == 0;
}

/* Clients send back what they have read, and they have not read these. Borrowed. */
static struct platform_list find_hidden(const struct service *now, const struct task_spec *task)
{
    const struct service_spec *specs[] = { &now->spec, now->previous_spec };

    for (size_t i = 0; i < ARRAY_LEN(specs) && specs[i] != NULL; i++) {
        struct platform_list list = platforms_of(&specs[i]->task);

        if (list.count > 0 && is_mark(list.items[0].os) && have_same_image(&specs[i]->task, task))
            return list;
    }
    return (struct platform_list){ 0 };
}

/* The docker client fills the list in from the image; other clients then send it back with
 * another image. */
static bool are_left_over(const struct service *now, const struct task_spec *task)
{
    const struct placement old = { .platforms = platforms_of(&now->spec.task) };
    const struct placement sent = { .platforms = platforms_of(task) };

    return fields_equal(&placement_type, &old, &sent) && !have_same_image(&now->spec.task, task);
}

/* `mark` NULL: they are shown. */
static int replace(struct platform_list list, const char *mark, struct task_spec *task)
{
    struct placement copy = { 0 };
    int rc = fields_copy(&placement_type, &(struct placement){ .platforms = list }, &copy);

    for (size_t i = 0; rc == 0 && mark != NULL && i < list.count; i++)
        rc = str_set(&copy.platforms.items[i].os, mark);
    if (rc == 0 && task->placement == NULL) {
        task->placement = calloc(1, sizeof(*task->placement));
        rc = task->placement == NULL ? -ENOMEM : 0;
    }
    if (rc == 0) {
        struct platform_list old = task->placement->platforms;

        task->placement->platforms = copy.platforms;
        copy.platforms = old;
    }
    fields_deinit(&placement_type, &copy);
    return rc;
}

int image_platforms_write(const struct platform_list *found, const struct service *now,
                          struct task_spec *task)
{
    struct platform_list sent = platforms_of(task), list = *found;

    if (sent.count > 0 && !is_mark(sent.items[0].os))
        return list.count > 0 && now != NULL && are_left_over(now, task) ? replace(list, NULL, task)
                                                                         : 0;
    if (list.count == 0 && now != NULL)
        list = find_hidden(now, task);
    if (list.count == 0)
        return 0;
    return replace(list, task->placement == NULL ? MARK_PLACEMENT : MARK_PLATFORMS, task);
}

void image_platforms_hide(json_t *task)
{
    json_t *placement = json_object_get(task, "Placement");
    const json_t *first = json_array_get(json_object_get(placement, "Platforms"), 0);
    const char *os = json_string_value(json_object_get(first, "OS"));
    bool was_added;

    if (!is_mark(os))
        return;
    was_added = strcmp(os, MARK_PLACEMENT) == 0;
    (void)json_object_del(placement, "Platforms"); /* it exists */
    if (was_added && json_object_size(placement) == 0)
        (void)json_object_del(task, "Placement");
}
