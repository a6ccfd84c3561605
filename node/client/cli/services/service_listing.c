/* Prints services and their tasks as tables. */
#include "node/client/cli/services/service_listing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time/time_text.h"

json_t *service_get(struct invocation *in, const char *name)
{
    return get_json(in, "/services/%s", in_url(in, name).text);
}

const char *service_mode_text(const json_t *service)
{
    if (at(service, "Spec.Mode.ReplicatedJob") != NULL)
        return "replicated job";
    if (at(service, "Spec.Mode.GlobalJob") != NULL)
        return "global job";
    return at(service, "Spec.Mode.Global") != NULL ? "global" : "replicated";
}

const char *service_replicas_text(const json_t *service, char *out, size_t len)
{
    const json_t *job = at(service, "Spec.Mode.ReplicatedJob");
    long long running = (long long)number_at(service, "ServiceStatus.RunningTasks");
    long long wanted = (long long)number_at(service, "ServiceStatus.DesiredTasks");
    long long completed = (long long)number_at(service, "ServiceStatus.CompletedTasks");
    long long max = (long long)number_at(service, "Spec.TaskTemplate.Placement.MaxReplicas");

    if (job != NULL)
        (void)snprintf(out, len, "%lld/%lld (%lld/%lld completed)", running, wanted, completed,
                       (long long)number_at(job, "TotalCompletions"));
    else if (at(service, "Spec.Mode.GlobalJob") != NULL) /* wanted: what has not completed */
        (void)snprintf(out, len, "%lld/%lld (%lld/%lld completed)", running, wanted, completed,
                       wanted + completed);
    else if (max > 0)
        (void)snprintf(out, len, "%lld/%lld (max %lld per node)", running, wanted, max);
    else
        (void)snprintf(out, len, "%lld/%lld", running, wanted);
    return out;
}

int service_listing_print(struct invocation *in, json_t *services)
{
    static const char *const titles[] = {
        "ID", "NAME", "MODE", "REPLICAS", "IMAGE", "PORTS", NULL
    };
    struct listing t;

    if (services == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(services); i++) {
        const json_t *s = json_array_get(services, i);
        const json_t *ports = at(s, "Endpoint.Ports");
        char text[512];
        size_t used = 0;

        listing_addf(&t, "%.12s", text_at(s, "ID"));
        listing_add(&t, text_at(s, "Spec.Name"));
        listing_add(&t, service_mode_text(s));
        listing_add(&t, service_replicas_text(s, text, sizeof(text)));
        listing_add(&t, text_at(s, "Spec.TaskTemplate.ContainerSpec.Image"));
        text[0] = '\0';
        for (size_t p = 0; p < json_array_size(ports) && used < sizeof(text); p++) {
            const json_t *port = json_array_get(ports, p);

            used += (size_t)snprintf(
                text + used, sizeof(text) - used, "%s%s:%lld->%lld/%s", p > 0 ? ", " : "",
                str_or(text_at(port, "HostIP"), "*"), (long long)number_at(port, "PublishedPort"),
                (long long)number_at(port, "TargetPort"), text_at(port, "Protocol"));
        }
        listing_add(&t, text);
    }
    listing_print(&t, format_of(in));
    listing_deinit(&t);
    json_decref(services);
    return EXIT_OK;
}

int service_listing_run_list(struct invocation *in)
{
    return service_listing_print(in, get_json(in, "/services?status=true"));
}

static const char *host_of(const json_t *nodes, const char *id)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(text_at(json_array_get(nodes, i), "ID"), id) == 0)
            return text_at(json_array_get(nodes, i), "Description.Hostname");
    return id;
}

size_t service_image_short_len(const char *image)
{
    size_t len = strcspn(image, "@");

    for (size_t i = len; i > 0 && image[i - 1] != '/'; i--) /* a colon before a slash: a port */
        if (image[i - 1] == ':')
            return len;
    return strlen(image);
}

static wall_ns created_at(const json_t *task)
{
    wall_ns time;

    return time_parse(slice_of_str(text_at(task, "CreatedAt")), &time) < 0 ? 0 : time;
}

static int compare_tasks(const void *left, const void *right)
{
    const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
    json_int_t slot_a = number_at(a, "Slot"), slot_b = number_at(b, "Slot");
    int by_node = strcmp(text_at(a, "NodeID"), text_at(b, "NodeID"));

    if (slot_a != slot_b)
        return slot_a < slot_b ? -1 : 1;
    if (at(a, "Slot") == NULL && by_node != 0) /* the slot of a global service is its node */
        return by_node;
    if (created_at(a) != created_at(b))
        return created_at(a) > created_at(b) ? -1 : 1;
    return strcmp(text_at(a, "ID"), text_at(b, "ID"));
}

bool service_tasks_sort(json_t *tasks)
{
    size_t count = json_array_size(tasks);
    json_t **sorted = calloc(count + 1, sizeof(json_t *));

    if (sorted == NULL)
        return false;
    for (size_t i = 0; i < count; i++)
        sorted[i] = json_incref(json_array_get(tasks, i));
    qsort(sorted, count, sizeof(json_t *), compare_tasks);
    for (size_t i = 0; i < count; i++)
        (void)json_array_set_new(tasks, i, sorted[i]); /* allocates nothing */
    free(sorted);
    return true;
}

static void add_task(struct listing *t, const json_t *task, const json_t *nodes,
                     const json_t *service, enum listing_format format)
{
    const char *image = text_at(task, "Spec.ContainerSpec.Image");
    const char *name = text_at(service, "Spec.Name");
    /* The API counts the slots of jobs from 0, as Docker's does. */
    long long slot = (long long)number_at(task, "Slot") +
                     (at(service, "Spec.Mode.ReplicatedJob") != NULL ? 1 : 0);
    char when[64];

    listing_addf(t, "%.12s", text_at(task, "ID"));
    if (slot > 0)
        listing_addf(t, "%s.%lld", name, slot);
    else
        listing_addf(t, "%s.%.12s", name, text_at(task, "NodeID"));
    if (format == LISTING_ALIGNED)
        listing_addf(t, "%.*s", (int)service_image_short_len(image), image);
    else
        listing_add(t, image);
    listing_add(t, host_of(nodes, text_at(task, "NodeID")));
    listing_add(t, text_at(task, "DesiredState"));
    listing_addf(t, "%s %s", text_at(task, "Status.State"),
                 ago(text_at(task, "Status.Timestamp"), when, sizeof(when)));
    listing_add(t, text_at(task, "Status.Err"));
}

int service_listing_print_tasks(struct invocation *in, char *const *names, size_t count)
{
    static const char *const titles[] = { "ID",      "NAME",  "IMAGE", "NODE",
                                          "DESIRED", "STATE", "ERROR", NULL };
    json_auto_t *nodes = get_json(in, "/nodes");
    struct listing t;
    int result = nodes == NULL ? EXIT_ERROR : EXIT_OK;

    listing_init(&t, titles);
    for (size_t i = 0; i < count && result == EXIT_OK; i++) {
        json_auto_t *service = service_get(in, names[i]), *tasks = NULL;

        if (service != NULL)
            tasks =
                get_json(in, "/tasks?filters=%%7B%%22service%%22%%3A%%7B%%22%s%%22%%3Atrue%%7D%%7D",
                         text_at(service, "ID"));
        if (tasks == NULL) {
            result = EXIT_ERROR;
        } else if (!service_tasks_sort(tasks)) {
            (void)fputs("shoal: out of memory\n", stderr);
            result = EXIT_ERROR;
        }
        for (size_t j = 0; j < json_array_size(tasks); j++)
            add_task(&t, json_array_get(tasks, j), nodes, service, format_of(in));
    }
    if (result == EXIT_OK)
        listing_print(&t, format_of(in));
    listing_deinit(&t);
    return result;
}

int service_listing_run_tasks(struct invocation *in)
{
    return service_listing_print_tasks(in, in->args.positional, in->args.count);
}
