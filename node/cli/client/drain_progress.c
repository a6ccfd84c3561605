#include "node/cli/client/drain_progress.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "node/cli/client/held_volumes.h"
#include "node/cli/output/printable.h"

#define POLL_NS 300000000

enum { GOES_ON = -1 };

struct drain {
    struct invocation *in;
    const char *name; /* of the node, as the user gave it */
    size_t shown;     /* the number of tasks that was printed last */
    size_t volumes_shown;
    unsigned idle_looks; /* in a row, at which none of its volumes was being moved */
};

static bool may_run(const json_t *task)
{
    static const char *const states[] = { "assigned", "accepted", "preparing",
                                          "ready",    "starting", "running" };

    for (size_t i = 0; i < ARRAY_LEN(states); i++)
        if (strcmp(text_at(task, "Status.State"), states[i]) == 0)
            return true;
    return false;
}

/* Prints the reason. */
static bool is_blocked(const struct drain *d, const json_t *task)
{
    json_auto_t *why = get_json(d->in, "/services/%s/why", text_at(task, "ServiceID"));
    const json_t *reasons = at(why, "Reasons");

    for (size_t i = 0; i < json_array_size(reasons); i++) {
        const json_t *r = json_array_get(reasons, i);

        if (strcmp(text_at(r, "Code"), "move_blocked") != 0 ||
            strcmp(text_at(r, "NodeID"), text_at(task, "NodeID")) != 0)
            continue;
        printable_printf(stderr, "shoal: service %s: %s; `shoal service why %s` has the details\n",
                         text_at(why, "Name"), text_at(r, "Message"), text_at(why, "Name"));
        return true;
    }
    return false;
}

/* Asks once for each service. A task that was told to stop is on its way; its service may be gone. */
static size_t count_blocked(const struct drain *d, const json_t *tasks)
{
    json_auto_t *asked = json_object();
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(tasks); i++) {
        const json_t *t = json_array_get(tasks, i);
        const char *desired = text_at(t, "DesiredState"), *service = text_at(t, "ServiceID");

        if (!may_run(t) || strcmp(desired, "shutdown") == 0 || strcmp(desired, "remove") == 0 ||
            json_object_get(asked, service) != NULL)
            continue;
        (void)json_object_set_new(asked, service, json_true()); /* or it is asked twice */
        count += is_blocked(d, t);
    }
    return count;
}

/* Prints the reason. */
static bool stays(const struct drain *d, const char *name, bool *is_moving)
{
    json_auto_t *claim = get_json(d->in, "/cluster/volumes/%s", in_url(d->in, name).text);
    const char *obstacle = held_volume_obstacle(claim, d->idle_looks);

    *is_moving = *is_moving || text_at(claim, "Move.Copy.Phase")[0] != '\0';
    if (obstacle != NULL)
        printable_printf(stderr, "shoal: volume %s is still on %s: %s\n", name, d->name, obstacle);
    return claim == NULL || obstacle != NULL;
}

static int judge_held(struct drain *d, const json_t *node, const json_t *names)
{
    size_t left = json_array_size(names), staying = 0;
    bool is_up = strcmp(text_at(node, "Status.State"), "ready") == 0, is_moving = false;

    for (size_t i = 0; i < left; i++) {
        const char *name = json_string_value(json_array_get(names, i));

        if (!is_up)
            printable_printf(stderr, "shoal: volume %s is still on %s, which is down\n", name,
                             d->name);
        else if (left != d->volumes_shown)
            printable_printf(stdout, "waiting for volume %s to leave %s\n", name, d->name);
        staying += !is_up || stays(d, name, &is_moving);
    }
    (void)fflush(stdout); /* people watch it */
    d->volumes_shown = left;
    d->idle_looks = is_moving ? 0 : d->idle_looks + 1;
    return staying > 0 ? EXIT_ERROR : GOES_ON;
}

/* A move stops the tasks before its last pass, and a volume may have no task at all. */
static int judge_volumes(struct drain *d, const json_t *node)
{
    json_auto_t *rows = NULL, *names = NULL;
    char why[512];
    int status =
        client_try(d->in->client, "GET", "/cluster/volumes", NULL, &rows, why, sizeof(why));

    if (status != 200 && status != 404) { /* 404: a daemon from before claims */
        if (status > 0)
            printable_printf(stderr, "shoal: %s\n", why);
        return EXIT_ERROR;
    }
    names = held_volumes(rows, text_at(node, "ID"));
    if (json_array_size(names) > 0)
        return judge_held(d, node, names);
    printable_printf(stdout, "%s runs no task and holds no claimed volume\n", d->name);
    return EXIT_OK;
}

static int judge(struct drain *d, const json_t *node, const json_t *tasks)
{
    size_t left = 0;

    for (size_t i = 0; i < json_array_size(tasks); i++)
        left += may_run(json_array_get(tasks, i));
    if (strcmp(text_at(node, "Spec.Availability"), "drain") != 0) {
        printable_printf(stderr, "shoal: node %s is no longer drained\n", d->name);
        return EXIT_ERROR;
    }
    if (left == 0)
        return judge_volumes(d, node);
    if (strcmp(text_at(node, "Status.State"), "ready") != 0) {
        printable_printf(stderr, "shoal: node %s is down, so its tasks may still run there\n",
                         d->name);
        return EXIT_ERROR;
    }
    if (left != d->shown)
        printable_printf(stdout, "waiting for %zu task%s to leave %s\n", left, left == 1 ? "" : "s",
                         d->name);
    (void)fflush(stdout); /* people watch it */
    d->shown = left;
    return count_blocked(d, tasks) > 0 ? EXIT_ERROR : GOES_ON;
}

static int look(struct drain *d)
{
    json_auto_t *node = get_json(d->in, "/nodes/%s", in_url(d->in, d->name).text), *tasks = NULL;

    if (node != NULL)
        tasks = get_json(d->in, "/tasks?filters=%%7B%%22node%%22%%3A%%7B%%22%s%%22%%3Atrue%%7D%%7D",
                         text_at(node, "ID"));
    return tasks == NULL ? EXIT_ERROR : judge(d, node, tasks);
}

int drain_wait(struct invocation *in, const char *node)
{
    const struct timespec pause = { .tv_nsec = POLL_NS };
    struct drain d = { .in = in, .name = node };
    int status;

    while ((status = look(&d)) == GOES_ON)
        (void)nanosleep(&pause, NULL); /* a signal ends the program anyhow */
    return status;
}
