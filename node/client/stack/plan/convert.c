/* Checks, stops and restarts the services whose bind mounts a deploy converts to volumes. */
#include "node/client/stack/plan/convert.h"

#include <unistd.h>

#include "node/client/cli/client/wait.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/plan/progress.h"

static json_t *list_tasks(struct stack_api *api, const char *service)
{
    return stack_api_filter(api, "tasks", json_pack("{s:[s]}", "service", service));
}

/* --- Checking */

/* Adds the node on which the service has its files to `places`. A job without tasks has none. */
static bool find_place(struct stack_api *api, const char *name, const json_t *spec, json_t *places)
{
    json_auto_t *tasks = list_tasks(api, name), *node = NULL;
    const json_t *found = NULL;

    if (tasks == NULL)
        return false;
    EACH_ITEM (t, tasks) {
        if (!stack_task_may_write(t.value) && !text_is(t.value, "Status.State", "complete"))
            continue;
        if (found != NULL && !text_is(found, "NodeID", text_at(t.value, "NodeID")))
            return stack_report(
                "service %s writes to bind mounts on several nodes, but each path "
                "can get only one volume. First move its files and tasks to one node",
                name);
        if (found == NULL || *text_at(t.value, "Status.ContainerStatus.ContainerID") != '\0')
            found = t.value;
    }
    if (found == NULL)
        return stack_is_job(spec) ||
               stack_report("service %s has no running task, so Shoal cannot tell which machine "
                            "has its bind-mounted files. Start the service with `shoal service "
                            "update --force --replicas 1`, and run this command again. If it has "
                            "no files to keep, remove it with `shoal service rm` instead",
                            name);
    node = stack_api_get(api, "nodes", text_at(found, "NodeID"), "");
    return node != NULL &&
           json_object_set_new(places, name,
                               json_pack("{s:s, s:s, s:s}", "NodeID", text_at(found, "NodeID"),
                                         "Node", text_at(node, "Description.Hostname"), "Task",
                                         text_at(found, "ID"))) == 0;
}

/* Checks that the volume for the bind-mounted path `root` does not exist yet. Shoal copies files
 * only into a new volume, so a volume left over from an earlier attempt would keep its outdated
 * files. */
static bool check_volume_is_new(struct stack_api *api, const json_t *root)
{
    const char *name = text_at(root, "Volume");
    const int status = stack_api_try(api, "GET", "cluster/volumes", name, "", NULL, NULL);

    return status == HTTP_NOT_FOUND ||
           (stack_api_check(api, status, name) &&
            stack_report("volume %s already exists, but the files of %s can be copied only into a "
                         "new volume. It may have newer data than the folder: save that with "
                         "`shoal volume extract %s / -o FILE.tar`. "
                         "Then run `shoal container prune` on its node, and `shoal volume rm %s`",
                         name, text_at(root, "Path"), name, name));
}

bool stack_convert_check(struct stack_api *api, const json_t *wanted, const json_t *writers,
                         bool is_whole_stack, json_t *roots)
{
    json_auto_t *places = json_object();
    char own[256] = "";

    (void)gethostname(own, sizeof(own) - 1);
    EACH_FIELD (w, writers) {
        if (!find_place(api, w.key, w.value, places))
            return false;
    }
    EACH_FIELD (root, roots) {
        if (at(root.value, "Volume") == NULL || !json_is_true(at(root.value, "IsNew")) ||
            (!is_whole_stack && at(root.value, "Binds") == NULL))
            continue;
        if (!stack_paths_choose_origin(
                places, own, stack_get(wanted, "PathSettings", root.key) != NULL, root.value) ||
            !check_volume_is_new(api, root.value))
            return false;
    }
    return true;
}

/* --- Stopping and starting */

/* A job is neither stopped nor started, because it would run once more. */
static bool set_stopped(struct stack_api *api, const char *name, const json_t *spec, bool stops)
{
    int status;

    if (stack_is_job(spec))
        return true;
    status =
        stack_api_try(api, "POST", "services", name, stops ? "/suspend" : "/resume", NULL, NULL);
    return status == HTTP_NOT_FOUND ||
           stack_api_check(api, status, name); /* it may have been pruned */
}

struct stopping {
    struct stack_api *api;
    const char *service;
};

static int look_for_end(struct waiter *w)
{
    const struct stopping *s = w->ctx;
    json_auto_t *tasks = list_tasks(s->api, s->service);

    EACH_ITEM (t, tasks) {
        if (stack_task_may_write(t.value))
            return WAIT_AGAIN;
    }
    return tasks == NULL ? EXIT_ERROR : EXIT_OK;
}

bool stack_convert_stop(struct stack_api *api, const json_t *writers)
{
    EACH_FIELD (w, writers) {
        stack_say(w.key, "stopping, so that its files can be copied into volumes; if this command "
                         "is interrupted, start the service with `shoal service update --force`");
        if (!set_stopped(api, w.key, w.value, true))
            return false;
    }
    EACH_FIELD (w, writers) {
        struct stopping s = { api, w.key };

        if (wait_without_id(&(struct waiter){
                .client = api->client, .look = look_for_end, .ctx = &s }) != EXIT_OK)
            return false;
    }
    return true;
}

static void resume(struct stack_api *api, const char *name, const json_t *spec)
{
    if (!set_stopped(api, name, spec, false))
        (void)stack_report("service %s was stopped to copy its files, and could not be started "
                           "again. Start it with `shoal service update --force`",
                           name);
}

void stack_convert_resume(struct stack_api *api, const json_t *writers)
{
    EACH_FIELD (w, writers)
        resume(api, w.key, w.value);
}

void stack_convert_resume_others(struct stack_api *api, const json_t *writers, const json_t *wanted)
{
    EACH_FIELD (w, writers) {
        json_auto_t *service = NULL;

        if (stack_get(wanted, "services", w.key) == NULL &&
            stack_api_find(api, "services", w.key, &service) && service != NULL)
            (void)stack_report(
                "warning: service %s is not in the Compose files, so it restarts with its old bind "
                "mounts. The rest of the stack now uses separate copies of those files. To remove "
                "the service, run `shoal service rm %s`",
                w.key, w.key);
        resume(api, w.key, w.value);
    }
}
