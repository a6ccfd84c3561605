/* Checks, stops and restarts the services whose bind mounts `stack deploy --as-compose` converts to
 * volumes. */
#include "node/client/stack/plan/convert.h"

#include <unistd.h>

#include "node/client/cli/client/wait.h"
#include "node/client/stack/plan/progress.h"

#define REPLICAS "Mode.Replicated.Replicas"

static json_t *list_tasks(struct stack_api *api, const char *service)
{
    return stack_api_filter(api, "tasks", json_pack("{s:[s]}", "service", service));
}

/* Returns whether the task may still write to its mounts: it is assigned to a node and has not
 * ended. Its desired state does not matter. */
static bool may_write(const json_t *task)
{
    static const char *const ended[] = { "complete", "shutdown", "failed",
                                         "rejected", "remove",   "orphaned" };

    for (size_t i = 0; i < ARRAY_LEN(ended); i++)
        if (text_is(task, "Status.State", ended[i]))
            return false;
    return *text_at(task, "NodeID") != '\0';
}

static bool check_task_is_here(struct stack_api *api, const char *service, const json_t *task)
{
    json_auto_t *node = stack_api_get(api, "nodes", text_at(task, "NodeID"), "");
    char own[256] = "";

    if (node == NULL)
        return false;
    (void)gethostname(own, sizeof(own) - 1);
    return text_is(node, "Description.Hostname", own) ||
           stack_report(
               "service %s has its bind-mounted files on node %s, but this machine is %s. Run this "
               "command on the node that has the files. If the stack's services write to bind "
               "mounts on several nodes, first move their files and tasks to one node",
               service, text_at(node, "Description.Hostname"), own);
}

static bool check_writer(struct stack_api *api, const char *name, const json_t *spec)
{
    json_auto_t *tasks = NULL;
    bool is_here = false;

    if (at(spec, "Mode.Replicated") == NULL)
        return stack_report(
            "service %s must stop while its bind-mounted files are copied, but Shoal cannot scale "
            "it to 0 because its mode is not `replicated`. Remove the service with `shoal service "
            "rm`, and run this command again",
            name);
    if ((tasks = list_tasks(api, name)) == NULL)
        return false;
    EACH_ITEM (t, tasks) {
        if (!may_write(t.value) && !text_is(t.value, "Status.State", "complete"))
            continue;
        if (!check_task_is_here(api, name, t.value))
            return false;
        is_here = true;
    }
    return is_here || stack_report("service %s has no running task, so Shoal cannot tell which "
                                   "machine has its bind-mounted files. Start the service with "
                                   "`shoal service scale`, and run this command again",
                                   name);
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
                         "new volume. To remove the existing volume, run `shoal container prune` "
                         "on its node, and then `shoal volume rm %s`",
                         name, text_at(root, "Path"), name));
}

bool stack_convert_check(struct stack_api *api, const json_t *writers, const json_t *roots)
{
    EACH_FIELD (w, writers) {
        if (!check_writer(api, w.key, w.value))
            return false;
    }
    EACH_FIELD (root, roots) {
        if (at(root.value, "Volume") != NULL && json_is_true(at(root.value, "IsNew")) &&
            !check_volume_is_new(api, root.value))
            return false;
    }
    return true;
}

/* Sets the service's number of replicas. Does nothing if the deploy has already converted the
 * service, because the replica count in the new spec must stay. A converted service is recognized
 * by the label LABEL_STACK_READING. */
static bool scale(struct stack_api *api, const char *name, json_int_t replicas)
{
    int status = HTTP_OUT_OF_SEQUENCE;

    for (int attempt = 0; attempt < 5 && status == HTTP_OUT_OF_SEQUENCE; attempt++) {
        json_auto_t *service = stack_api_get(api, "services", name, "");
        json_t *spec = spec_at(service, "Spec");

        if (service == NULL)
            return false;
        if (number_at(spec, REPLICAS) == replicas ||
            stack_get(spec, "Labels", LABEL_STACK_READING) != NULL)
            return true;
        spec_put(spec, REPLICAS, json_integer(replicas));
        status = stack_api_update(api, "services", service, spec);
    }
    return stack_api_check(api, status, name);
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
        if (may_write(t.value))
            return WAIT_AGAIN;
    }
    return tasks == NULL ? EXIT_ERROR : EXIT_OK;
}

bool stack_convert_stop(struct stack_api *api, const json_t *writers)
{
    EACH_FIELD (w, writers) {
        stack_say(w.key, "stopping, so that its files can be copied into volumes; if this command "
                         "is interrupted, start the service with `shoal service scale`");
        if (!scale(api, w.key, 0))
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
    if (!scale(api, name, number_at(spec, REPLICAS)))
        (void)stack_report("service %s was stopped to copy its files, and could not be started "
                           "again. Start it with `shoal service scale`",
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
        if (stack_get(wanted, "services", w.key) != NULL)
            continue;
        (void)stack_report("warning: service %s is not in the Compose files, so it restarts with "
                           "its old bind mounts. The rest of the stack now uses separate copies of "
                           "those files. To remove the service, run `shoal service rm %s`",
                           w.key, w.key);
        resume(api, w.key, w.value);
    }
}
