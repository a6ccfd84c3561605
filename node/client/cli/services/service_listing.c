/* Prints services and their tasks as tables. */
#include "node/client/cli/services/service_listing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/client/cli/output/printable.h"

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

const struct option_def task_list_options[] = {
    { .include = list_options },
    { .name = "filter",
      .letter = 'f',
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "list only the tasks with this id, name, label, node or desired-state" },
    OPTIONS_END,
};

/* As in Docker, "self" is the node that answers. Returns owned; NULL after an error, which has been printed. */
static json_t *node_get(struct invocation *in, const char *name)
{
    json_auto_t *info = strcmp(name, "self") == 0 ? get_json(in, "/info") : NULL;

    return get_json(in, "/nodes/%s", in_url(in, str_or(text_at(info, "Swarm.NodeID"), name)).text);
}

/* Reads --filter into `filters`, in the API's form. Returns an exit status. */
static int read_filters(struct invocation *in, json_t *filters)
{
    const struct str_list *given = args_list(&in->args, "filter");

    for (size_t i = 0; i < given->count; i++) {
        const char *text = str_or_empty(given->items[i]), *equals = strchr(text, '=');
        json_auto_t *node = NULL;
        char key[OPTION_NAME_MAX];

        if (equals == NULL) {
            printable_printf(stderr, "shoal: --filter %s: must be KEY=VALUE\n", text);
            return EXIT_USAGE;
        }
        (void)snprintf(key, sizeof(key), "%.*s", (int)(equals - text), text);
        if (strcmp(key, "node") == 0 && (node = node_get(in, equals + 1)) == NULL)
            return EXIT_ERROR;
        if (json_object_get(filters, key) == NULL)
            (void)json_object_set_new(filters, key, json_array());
        if (json_array_append_new(json_object_get(filters, key),
                                  json_string(str_or(text_at(node, "ID"), equals + 1))) < 0) {
            printable_printf(stderr, "shoal: --filter %s: must be text in UTF-8\n", text);
            return EXIT_USAGE;
        }
    }
    return EXIT_OK;
}

/* Returns the sorted tasks that pass the filters, of the service or node with that ID. It is owned, or
 * NULL after an error, which has been printed. */
static json_t *tasks_get(struct invocation *in, json_t *filters, const char *kind, const char *id)
{
    char *query = json_object_set_new(filters, kind, json_pack("[s]", id)) < 0
                      ? NULL
                      : json_dumps(filters, JSON_COMPACT);
    json_auto_t *tasks =
        query == NULL ? NULL : get_json(in, "/tasks?filters=%s", in_url(in, query).text);
    const bool lacks_memory = query == NULL || (tasks != NULL && !service_tasks_sort(tasks));

    free(query);
    if (lacks_memory)
        (void)fputs("shoal: out of memory\n", stderr);
    return lacks_memory ? NULL : json_incref(tasks);
}

/* `kind` is "service" or "node". */
static int print_tasks(struct invocation *in, const char *kind, char *const *names, size_t count)
{
    static const char *const titles[] = { "ID",      "NAME",  "IMAGE", "NODE",
                                          "DESIRED", "STATE", "ERROR", NULL };
    const bool of_nodes = strcmp(kind, "node") == 0;
    json_auto_t *filters = json_object(), *nodes = NULL, *all = NULL;
    int result = read_filters(in, filters);
    struct listing t;

    if (result == EXIT_OK && json_object_get(filters, kind) != NULL) {
        (void)fprintf(stderr, "shoal: --filter %s: name the %s as an argument instead\n", kind,
                      kind);
        result = EXIT_USAGE;
    }
    if (result == EXIT_OK && ((nodes = get_json(in, "/nodes")) == NULL ||
                              (of_nodes && (all = get_json(in, "/services")) == NULL)))
        result = EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < count && result == EXIT_OK; i++) {
        json_auto_t *owner = of_nodes ? node_get(in, names[i]) : service_get(in, names[i]);
        json_auto_t *tasks =
            owner == NULL ? NULL : tasks_get(in, filters, kind, text_at(owner, "ID"));
        json_auto_t *services = of_nodes ? json_incref(all) : json_pack("[O]", owner);

        if (tasks == NULL)
            result = EXIT_ERROR;
        EACH_ITEM (service, services) {
            EACH_ITEM (task, tasks) {
                if (text_is(task.value, "ServiceID", text_at(service.value, "ID")))
                    add_task(&t, task.value, nodes, service.value, format_of(in));
            }
        }
    }
    if (result == EXIT_OK)
        listing_print(&t, format_of(in));
    listing_deinit(&t);
    return result;
}

int service_listing_print_tasks(struct invocation *in, char *const *names, size_t count)
{
    return print_tasks(in, "service", names, count);
}

int service_listing_run_tasks(struct invocation *in)
{
    return service_listing_print_tasks(in, in->args.positional, in->args.count);
}

int service_listing_run_node_tasks(struct invocation *in)
{
    char self[] = "self", *own[] = { self };

    return print_tasks(in, "node", in->args.count > 0 ? in->args.positional : own,
                       MAX(in->args.count, 1u));
}
