/* Finds out whether a name means a service, and which of its tasks stands for it. */
#include "node/client/cli/client/by_service.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/client/cli/output/printable.h"

/* A refusal is left to the command's own request, which then explains it. */
static int ask(struct invocation *in, const char *prefix, const char *name, const char *suffix,
               json_t **out)
{
    char path[URL_CAP], why[256];

    (void)snprintf(path, sizeof(path), "%s/%s%s", prefix, in_url(in, name).text, suffix);
    return client_try(in->client, "GET", path, NULL, out, why, sizeof(why));
}

static bool only_begins_with(const json_t *container, const char *name)
{
    const char *id = text_at(container, "Id"), *own = text_at(container, "Name");

    return strlen(id) > strlen(name) && strncmp(id, name, strlen(name)) == 0 &&
           strcmp(own + strspn(own, "/"), name) != 0;
}

int by_service_applies(struct invocation *in, const char *name)
{
    json_auto_t *container = NULL, *service = NULL;
    int status;

    if (name[0] == '\0')
        return 0;
    status = ask(in, "/containers", name, "/json", &container);
    if (status >= 0 && (container == NULL || only_begins_with(container, name)))
        status = ask(in, "/services", name, "", &service);
    return status < 0 ? status : text_is(service, "Spec.Name", name);
}

bool by_service_container(struct invocation *in, const char *name, char out[PATH_MAX_LEN])
{
    const int rc = by_service_applies(in, name);
    json_auto_t *task = rc > 0 ? get_json(in, "/services/%s/task", in_url(in, name).text) : NULL;

    (void)snprintf(out, PATH_MAX_LEN, "%s", task == NULL ? name : text_at(task, "ID"));
    if (number_at(task, "Running") > 1)
        printable_printf(stderr, "shoal: using the task %s on %s, one of %lld\n",
                         text_at(task, "Name"), text_at(task, "Node"),
                         (long long)number_at(task, "Running"));
    return rc == 0 || task != NULL;
}

/* --- Logs */

/* Looks up a task by its ID, an ID prefix, or its full name, and writes its ID to `out`.
 * Returns 1 if the task was found, 0 if not, or a negative error. Uses the /tasks routes, because a
 * client with the role `deploy` may not use /containers. */
static int find_task(struct invocation *in, const char *name, char out[PATH_MAX_LEN])
{
    const char *dot = strchr(name, '.');
    json_auto_t *answer = NULL, *filters = json_pack("{s:[s]}", "name", name);
    char *query = json_dumps(filters, JSON_COMPACT), path[URL_CAP], why[256];
    int status;

    (void)snprintf(path, sizeof(path), dot == NULL ? "/tasks/%s" : "/tasks?filters=%s",
                   in_url(in, dot == NULL ? name : str_or_empty(query)).text);
    status = query == NULL || name[0] == '\0'
                 ? 0
                 : client_try(in->client, "GET", path, NULL, &answer, why, sizeof(why));
    free(query);
    (void)snprintf(
        out, PATH_MAX_LEN, "%s",
        text_at(json_array_size(answer) == 1 ? json_array_get(answer, 0) : answer, "ID"));
    return status < 0 ? status : out[0] != '\0';
}

/* Determines the API route for the log of container `name`, and stores it in *out.
 *
 * The log of a container on another node is read through /tasks, which needs a task ID. A sidecar
 * (an additional container of a task) has the ID TASK.NAME, so ".NAME" is cut off. The task's log
 * includes the sidecar's output. */
static int locate_container(struct invocation *in, const char *name, struct log_source *out)
{
    json_auto_t *container = NULL;
    const int status = name[0] == '\0' ? 0 : ask(in, "/containers", name, "/json", &container);
    const char *id = text_at(container, "Id");

    if (status < 0 || *id == '\0')
        return MIN(status, 0);
    if (at(container, "Node") != NULL) {
        out->prefix = "/tasks";
        (void)snprintf(out->name, sizeof(out->name), "%.*s", (int)strcspn(id, "."), id);
    } else if (strcmp(text_at(container, "Name") + strspn(text_at(container, "Name"), "/"), name) !=
               0) {
        (void)snprintf(out->name, sizeof(out->name), "%s", id);
    }
    return 1;
}

static int locate_service(struct invocation *in, const char *name)
{
    json_auto_t *service = NULL;
    const int status = ask(in, "/services", name, "", &service);

    return status < 0 ? status : service != NULL;
}

/* Whether the name has the form SERVICE.SLOT or SERVICE.NODE. A container with just that name wins. */
static int locate_replica(struct invocation *in, const char *prefix, const char *name)
{
    const char *dot = strrchr(name, '.');
    json_auto_t *service = NULL, *container = NULL;
    char head[PATH_MAX_LEN];
    int status;

    if (dot == NULL || dot == name || strcmp(prefix, "/stacks") == 0)
        return 0;
    (void)snprintf(head, sizeof(head), "%.*s", (int)(dot - name), name);
    status = ask(in, "/services", head, "", &service);
    if (status < 0 || !text_is(service, "Spec.Name", head))
        return MIN(status, 0);
    if (strcmp(prefix, "/containers") == 0)
        status = ask(in, prefix, name, "/json", &container);
    return status < 0 ? status
                      : strcmp(text_at(container, "Name") + strspn(text_at(container, "Name"), "/"),
                               name) != 0;
}

bool by_service_locate_log(struct invocation *in, const char *prefix, const char *name,
                           struct log_source *out)
{
    char task[PATH_MAX_LEN];
    int rc = locate_replica(in, prefix, name);

    out->prefix = rc > 0 ? "/services" : prefix;
    (void)snprintf(out->name, sizeof(out->name), "%s", name);
    if (rc != 0 || strcmp(prefix, "/stacks") == 0)
        return rc >= 0;
    if (strcmp(prefix, "/services") == 0)
        rc = locate_service(in, name);
    else if ((rc = by_service_applies(in, name)) > 0)
        out->prefix = "/services";
    else if (rc == 0)
        rc = locate_container(in, name, out);
    if (rc == 0 && (rc = find_task(in, name, task)) > 0) {
        out->prefix = "/tasks";
        memcpy(out->name, task, sizeof(task));
    }
    return rc >= 0;
}
