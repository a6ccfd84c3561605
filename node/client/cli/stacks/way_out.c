/* Names the volumes that a removed stack leaves, and waits for the last point of one that has stopped. */
#include "node/client/cli/stacks/way_out.h"

#include <string.h>

#include "node/client/cli/client/answers.h"
#include "node/client/cli/client/wait.h"
#include "node/shared/object/point_marks.h"

/* The last writes of a task may reach the volume this long after its end. */
#define SETTLE_NS (3 * (int64_t)NS_PER_S)
/* A holder takes a point once in each interval, unless it lacks the space. */
#define PATIENCE_NS (2 * POINTS_INTERVAL_NS + SETTLE_NS)

/* Returns whether the service mounts the volume, and adds the project's paths in it to the keys of
 * `paths`. A name with a template stands for all that begin as it does. */
static bool mounts_volume(const json_t *spec, const char *volume, json_t *paths)
{
    json_auto_t *containers = stack_containers(spec);
    bool is_mounted = false;

    EACH_FIELD (c, containers) {
        json_auto_t *entries = json_loads(stack_label(c.value, LABEL_FILES), 0, NULL);

        EACH_ITEM (m, at(c.value, "Mounts")) {
            const char *source = text_at(m.value, "Source");
            const size_t len = strcspn(source, "{");

            if (!text_is(m.value, "Type", "volume") || len == 0 ||
                strncmp(source, volume, source[len] == '\0' ? len + 1 : len) != 0)
                continue;
            EACH_ITEM (e, entries) {
                if (text_is(e.value, "Target", text_at(m.value, "Target")))
                    (void)json_object_set_new(paths, text_at(e.value, "Path"), json_true());
            }
            is_mounted = true;
        }
    }
    return is_mounted;
}

/* Returns whether a service among `others` mounts the volume, after naming each. */
static bool print_users(const json_t *others, const json_t *services, const char *volume)
{
    bool is_used = false;

    EACH_ITEM (s, others) {
        const json_t *spec = at(s.value, "Spec");
        const char *name = text_at(spec, "Name"), *stack = stack_label(spec, STACK_LABEL);
        json_auto_t *paths = json_object();

        if (json_object_get(services, name) != NULL || !mounts_volume(spec, volume, paths))
            continue;
        (void)stack_report("note: service %s%s%s still uses volume %s, so do not delete that", name,
                           *stack == '\0' ? "" : " of stack ", stack, volume);
        is_used = true;
    }
    return is_used;
}

void way_out_print_volumes(struct stack_api *api, const json_t *services)
{
    json_auto_t *json = NULL, *others = NULL;
    struct volume_rows all = { 0 };
    bool has_points = false;

    if (exit_of(stack_api_try(api, "GET", "cluster", "volumes", "", NULL, &json)) == EXIT_OK)
        (void)answer_read(&volume_rows_type, json, &all); /* a failure leaves it empty */
    (void)fflush(stdout);
    for (size_t i = 0; i < all.list.count; i++) {
        const struct volume_row *v = &all.list.items[i];
        json_auto_t *paths = json_object();
        bool is_mounted = false;

        EACH_FIELD (s, services)
            is_mounted = mounts_volume(s.value, v->name, paths) || is_mounted;
        if (!is_mounted || str_is_empty(v->node) || strcmp(str_or_empty(v->state), "copy") == 0)
            continue;
        if (json_object_size(paths) == 0)
            (void)stack_report("note: volume %s keeps its data, on %s", v->name, v->node);
        EACH_FIELD (path, paths)
            (void)stack_report("note: volume %s keeps the data of %s, on %s; your own copy lacks "
                               "what the application has written",
                               v->name, path.key, v->node);
        if (others == NULL)
            (void)stack_api_try(api, "GET", "services", NULL, "", NULL, &others);
        if (!print_users(others, services, v->name))
            has_points = has_points || v->keeps_points;
    }
    if (has_points)
        (void)stack_report("note: `shoal volume extract VOLUME / -o FILE.tar` fetches all files of "
                           "a mirrored volume, and `shoal volume rm` deletes it");
    fields_deinit(&volume_rows_type, &all);
}

/* --- The last point */

enum usage { USAGE_NONE, USAGE_ENDING, USAGE_RUNNING };

struct awaited {
    struct invocation *in;
    const char *volume;
    const struct id *holder;
    wall_ns stopped_at; /* by the holder's clock; 0: a task may still write */
    wall_ns *time;
    bool is_quiet;
};

static enum usage usage_by(const json_t *task, const char *volume)
{
    json_auto_t *spec = json_pack("{s:O}", "TaskTemplate", at(task, "Spec")),
                *paths = json_object();

    if (!stack_task_may_write(task) || !mounts_volume(spec, volume, paths))
        return USAGE_NONE;
    return text_is(task, "DesiredState", "shutdown") || text_is(task, "DesiredState", "remove")
               ? USAGE_ENDING
               : USAGE_RUNNING;
}

static int judge_points(struct awaited *a, const struct point_spans *all)
{
    const struct point_span *last =
        all->spans.count == 0 ? NULL : &all->spans.items[all->spans.count - 1];

    a->stopped_at = a->stopped_at != 0 ? a->stopped_at : all->now;
    if (all->now < a->stopped_at + SETTLE_NS)
        return WAIT_AGAIN;
    if (last != NULL && (last->until == 0 || last->until >= a->stopped_at + SETTLE_NS)) {
        *a->time = last->until == 0 ? all->now : MAX(last->since, a->stopped_at);
        return EXIT_OK;
    }
    if (all->now > a->stopped_at + PATIENCE_NS) {
        (void)stack_report("warning: no point of volume %s has its last writes; `shoal volume "
                           "status` may say why",
                           a->volume);
        return EXIT_OK;
    }
    return WAIT_AGAIN;
}

static int look(struct waiter *w)
{
    struct awaited *a = w->ctx;
    json_auto_t *tasks = stack_api_filter(&(struct stack_api){ .client = a->in->client }, "tasks",
                                          json_pack("{s:[s]}", "node", a->holder->text)),
                *answer = NULL;
    enum usage usage = USAGE_NONE;
    struct point_spans spans = { 0 };
    int result = EXIT_ERROR;

    EACH_ITEM (t, tasks) {
        const enum usage by_task = usage_by(t.value, a->volume);

        usage = MAX(usage, by_task);
    }
    if (tasks == NULL || usage == USAGE_RUNNING)
        return tasks == NULL ? EXIT_ERROR : EXIT_OK;
    answer = get_json(a->in, "/cluster/volumes/%s/points", in_url(a->in, a->volume).text);
    if (answer_read(&point_spans_type, answer, &spans))
        result = usage == USAGE_ENDING ? WAIT_AGAIN : judge_points(a, &spans);
    fields_deinit(&point_spans_type, &spans);
    if (result == WAIT_AGAIN && !a->is_quiet) {
        a->is_quiet = true;
        (void)stack_report("waiting for a point with the last writes to volume %s, for about a "
                           "minute at most",
                           a->volume);
    }
    return result;
}

bool way_out_await_last_point(struct invocation *in, const char *volume, bool is_quiet,
                              wall_ns *time)
{
    struct volume v = { 0 };
    struct awaited a = { in, volume, &v.node_id, .is_quiet = is_quiet };
    bool is_good = get_claim(in, volume, &v);

    a.time = time;
    if (is_good && !id_is_none(&v.node_id))
        is_good = wait_without_id(
                      &(struct waiter){ .client = in->client, .look = look, .ctx = &a }) == EXIT_OK;
    fields_deinit(&volume_type, &v);
    return is_good;
}
